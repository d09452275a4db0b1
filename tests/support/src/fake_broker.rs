//! A process that looks like a broker.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::test_host::{isolated, preload};

/// A process that looks like a broker, ended when dropped.
pub struct FakeBroker(Child);

impl FakeBroker {
    /// Starts a fake broker with this config file.
    pub fn start(config: &Path) -> Self {
        Self::writing(config, Stdio::inherit())
    }

    /// Starts one whose log goes to `out`.
    pub fn writing(config: &Path, out: impl Into<Stdio>) -> Self {
        Self::spawn(config, &[], out.into())
    }

    /// Starts one with `--override SETTING` on its command line.
    pub fn with_override(config: &Path, setting: &str) -> Self {
        Self::spawn(config, &["--override", setting], Stdio::null())
    }

    /// Starts one that also has `files` open for writing, as log4j has.
    pub fn with_open_files(config: &Path, out: impl Into<Stdio>, files: &[&Path]) -> Self {
        let opens = files.iter().zip(3..).map(|(file, fd)| format!("exec {fd}>>'{}'; ", file.display()));
        Self::run(&(opens.collect::<Vec<_>>().concat() + "read line"), config, &[], out.into())
    }

    /// Starts one with a second thread, from which krescue takes the start time of a JVM.
    pub fn with_jvm_thread(config: &Path) -> Self {
        let mut shell = isolated(Command::new("sh"));
        preload(&mut shell, "thread_libc.rs");
        let broker = Self::run_in(shell, "read line", config, &[], Stdio::null());
        while std::fs::read_dir(format!("/proc/{}/task", broker.id())).unwrap().count() < 2 {
            std::thread::yield_now();
        }
        broker
    }

    fn spawn(config: &Path, arguments: &[&str], out: Stdio) -> Self {
        Self::run("read line", config, arguments, out)
    }

    fn run(script: &str, config: &Path, arguments: &[&str], out: Stdio) -> Self {
        Self::run_in(isolated(Command::new("sh")), script, config, arguments, out)
    }

    fn run_in(mut shell: Command, script: &str, config: &Path, arguments: &[&str], out: Stdio) -> Self {
        let child = shell
            .arg0("java")
            .args(["-c", script, "-cp", "/opt/kafka/libs/kafka_2.13-4.1.2.jar", "kafka.Kafka"])
            .arg(config)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(out)
            .spawn()
            .unwrap();
        // The kernel reports a successful exec before the new command line can be read.
        let cmdline = format!("/proc/{}/cmdline", child.id());
        while std::fs::read(&cmdline).is_ok_and(|bytes| bytes.is_empty()) {
            std::thread::yield_now();
        }
        Self(child)
    }

    pub fn id(&self) -> u32 {
        self.0.id()
    }
}

impl Drop for FakeBroker {
    fn drop(&mut self) {
        // The process exits when its stdin is closed.
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

/// Writes a client configuration for `--command-config` into `folder`, and returns its path.
///
/// The dashboard polls the cluster as soon as it opens. With this file it polls a port of this process that closes every
/// connection, and not whatever listens on the ports of the broker's configuration.
pub fn unreachable_cluster(folder: &Path) -> String {
    let address = super::ports::closing_port();
    let path = folder.join("client.properties");
    std::fs::write(&path, format!("bootstrap.servers={address}\n")).unwrap();
    path.display().to_string()
}
