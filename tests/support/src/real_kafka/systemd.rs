//! A real systemd in namespaces of its own.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use super::broker::STARTUP_TIMEOUT;
use super::kafka::{Kafka, run, target};
use super::krescue::{Answer, binary};

/// systemd as process 1 of its own namespaces, which end when this is dropped.
pub struct Systemd {
    supervisor: Child,
    pub init: String,
    pub home: PathBuf,
}

impl Systemd {
    pub fn boot(home: &Path) -> Self {
        let mut supervisor = Command::new("bash")
            .arg(concat!(env!("REPOSITORY"), "/tests/support/src/real_kafka/systemd.sh"))
            .arg(home)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(supervisor.stdout.take().unwrap()).lines();
        let init = lines.next().unwrap_or_else(|| panic!("this test needs root, cgroup2 and systemd")).unwrap();
        let this = Self { supervisor, init, home: home.to_owned() };
        // Until the script has hidden the host's /run, systemctl would talk to the host's systemd.
        this.wait_until(
            "grep -qx systemd /proc/1/comm && test -e /run/systemd/krescue-test && systemctl is-active test.target",
        );
        this
    }

    /// Boots with a formatted, stopped broker as `kafka.service` in `unit_dir`.
    pub fn with_broker(name: &str, unit_dir: &str) -> Self {
        let kafka = Kafka::resolve("4.4.0");
        let home = target().join(format!("kafka/systemd-{name}"));
        let _ = fs::remove_dir_all(&home);
        fs::create_dir_all(&home).unwrap();
        let config = home.join("server.properties");
        let settings = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n\
         listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs={}\n",
            home.join("data").display()
        );
        fs::write(&config, settings).unwrap();
        let mut format = kafka.java("256m", "kafka.tools.StorageTool");
        run(format.args(["format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c"]).arg(&config), "formatting");
        let java = kafka.java("1g", "kafka.Kafka");
        let arguments: Vec<&str> = java.get_args().map(|arg| arg.to_str().unwrap()).collect();
        let unit = format!(
            "[Service]\nExecStart={} -XX:-UseContainerSupport {} {}\n",
            java.get_program().display(),
            arguments.join(" ").replace('%', "%%"),
            config.display()
        );
        fs::write(home.join("kafka.service"), unit).unwrap();

        let host = Self::boot(&home);
        host.run(&format!("cp '{}/kafka.service' {unit_dir} && systemctl daemon-reload", home.display()));
        host
    }

    pub fn shell(&self, script: &str) -> Output {
        let mut command = Command::new("nsenter");
        command.args(["--all", "--target", &self.init, "bash", "-c", script]);
        command.env("KRESCUE", binary());
        command.env("KRESCUE_STATE_DIR", self.home.join("state"));
        command.stdin(Stdio::null()).output().unwrap()
    }

    #[track_caller]
    pub fn run(&self, script: &str) {
        let output = self.shell(script);
        assert!(output.status.success(), "{script}: {output:?}");
    }

    #[track_caller]
    pub fn wait_until(&self, script: &str) {
        let deadline = std::time::Instant::now() + STARTUP_TIMEOUT;
        while !self.shell(script).status.success() {
            assert!(std::time::Instant::now() < deadline, "{script}: {:?}", self.shell("journalctl -n 30"));
            std::thread::sleep(std::time::Duration::from_millis(500));
        }
    }

    pub fn wait_for_startup(&self, number: u32) {
        self.wait_until(&format!("test $(journalctl -u kafka | grep -c 'Kafka Server started') = {number}"));
    }

    pub fn krescue(&self, command: &str) -> Answer {
        Answer::new(&self.shell(&format!("\"$KRESCUE\" {command} --json")))
    }

    /// Returns the rest of the line after `label` in what krescue prints.
    pub fn printed(&self, command: &str, label: &str) -> String {
        let output = self.shell(&format!("\"$KRESCUE\" {command} 2>&1")).stdout;
        let text = String::from_utf8(output).unwrap();
        let (_, rest) = text.split_once(label).unwrap_or_else(|| panic!("{text}"));
        rest.lines().next().unwrap().to_owned()
    }
}

impl Drop for Systemd {
    fn drop(&mut self) {
        drop(self.supervisor.stdin.take());
        self.supervisor.wait().unwrap();
    }
}
