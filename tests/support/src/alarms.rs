//! Runs every checking command on an undamaged node, and collects its claims of damage or loss.

use std::collections::BTreeSet;

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

/// What is true of a node, from the test's own actions and from Kafka's files.
#[derive(Debug, Clone, Copy)]
pub struct Moment<'a> {
    /// Holds `config/server.properties`, `metadata`, and the log dirs `disks/a/data` and `disks/b/data`.
    pub node: &'a Path,
    pub version: &'a str,
    pub is_running: bool,
    /// The time at which the whole cluster went down, in Unix ms. `None` while node 1, the controller, runs.
    pub down_at: Option<&'a str>,
}

impl Moment<'_> {
    /// Returns the false alarms, each as a command and its claim. The answers and the state dirs go to `output`.
    pub fn false_alarms(&self, krescue: &(dyn Fn() -> Command + Sync), output: &Path) -> BTreeSet<String> {
        fs::create_dir_all(output).unwrap();
        std::thread::scope(|scope| {
            let commands = self.commands().into_iter();
            let runs: Vec<_> =
                commands.map(|command| scope.spawn(move || self.run(krescue, command, output))).collect();
            runs.into_iter().flat_map(|run| run.join().unwrap()).collect()
        })
    }

    /// Checks whether a kill fell between the two renames that end a move. Kafka does not start on that.
    pub fn has_duplicate(&self) -> bool {
        !self.is_running && self.log_dirs_with("moved-0") == 2
    }

    fn log_dirs_with(&self, name: &str) -> usize {
        let dirs = ["disks/a/data", "disks/b/data"].into_iter();
        dirs.filter(|dir| self.node.join(dir).join(name).exists()).count()
    }

    fn lacks_controller(&self) -> bool {
        self.down_at.is_some() && !self.node.ends_with("node1")
    }

    fn commands(&self) -> Vec<&'static str> {
        let mut commands =
            vec!["status", "preflight", "scan", "verify", "metadata check", "segments", "volumes", "groups"];
        if self.log_dirs_with("changelog-0") > 0 {
            commands.push("export changelog");
        }
        if self.down_at.is_none() {
            commands.extend(["replicas", "transactions"]);
        }
        if self.is_running {
            commands.extend(["preflight --stop", "watch"]);
        } else {
            commands.push("recover");
        }
        commands
    }

    fn run(&self, krescue: &(dyn Fn() -> Command + Sync), command: &str, output: &Path) -> Vec<String> {
        let file = output.join(command.replace(' ', "_"));
        let mut program = krescue();
        program.arg("--config").arg(self.node.join("config/server.properties"));
        program.arg("--state-dir").arg(file.with_extension("state"));
        program.args(["--kafka-version", self.version]);
        program.args(self.down_at.into_iter().flat_map(|time| ["--now", time]));
        let answer = program.args(command.split(' ')).arg("--json").output().unwrap();
        let text = String::from_utf8([answer.stdout, answer.stderr].concat()).unwrap();
        fs::write(file, &text).unwrap();
        let lines: Vec<Value> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let mut claims: Vec<_> = lines.iter().flat_map(|line| self.claims(command, line)).collect();
        let is_explained = match answer.status.code() {
            Some(0) => !lines.is_empty(),
            Some(3) => !claims.is_empty() || self.may_exit_with_3(command, &lines),
            _ => false,
        };
        claims.extend((!is_explained).then(|| answer.status.to_string()));
        claims.iter().map(|claim| format!("{command}: {claim}")).collect()
    }

    fn may_exit_with_3(&self, command: &str, lines: &[Value]) -> bool {
        match command {
            _ if self.has_duplicate() => true,
            "status" => lines.iter().any(|line| line["health"] == "catching_up" || line["health"] == "starting"),
            "recover" => self.log_dirs_with(".kafka_cleanshutdown") < 2,
            // Their findings and verdicts are judged one by one.
            "preflight" | "preflight --stop" | "replicas" | "volumes" | "groups" | "transactions" => true,
            _ => false,
        }
    }

    fn claims(&self, command: &str, line: &Value) -> Vec<String> {
        let field = |name: &str| line[name].as_str().unwrap_or_default();
        let mut claims = Vec::new();
        if field("kind") == "finding" && field("severity") != "routine" && !self.is_true(command, line) {
            claims.push(format!("{} {}", field("severity"), field("code")));
        }
        let cannot_start = self.has_duplicate() || self.lacks_controller() && matches!(command, "preflight" | "verify");
        if !cannot_start && matches!(field("verdict"), "do_not_start" | "ask" | "refused" | "unreadable") {
            claims.push(format!("verdict {}", field("verdict")));
        }
        if matches!(field("health"), "degraded" | "crash_loop" | "do_not_start") {
            claims.push(format!("health {}", field("health")));
        }
        if matches!(field("state"), "hanging" | "beyond_cut" | "failing") {
            claims.push(format!("{} {}", field("kind"), field("state")));
        }
        for entry in line["loss_account"]["entries"].as_array().into_iter().flatten() {
            if entry["state"] != "expired" && !self.was_never_replicated(entry) {
                claims.push(format!("loss {} {}", entry["cause"], entry["state"]));
            }
            if entry["groups"].as_array().unwrap().iter().any(|group| group["effect"] == "beyond_end") {
                claims.push("a commit beyond the end".to_owned());
            }
        }
        claims
    }

    fn is_true(&self, command: &str, finding: &Value) -> bool {
        match finding["code"].as_str().unwrap() {
            "lock_held" => self.is_running,
            "controller_away" => self.lacks_controller(),
            "duplicate_partition" => self.has_duplicate(),
            // Some topics have one replica.
            "below_min_isr" => command == "preflight --stop",
            // Both log dirs are on one volume.
            "volume" => command == "volumes",
            // Leaders move, or are down. These commands say what they left out.
            "cluster_not_asked" => matches!(command, "groups" | "transactions"),
            // It quotes a line of the server log, and claims no loss.
            "error" => command == "watch" && finding["severity"] == "warning",
            _ => false,
        }
    }

    /// Checks whether a killed leader really truncates at this entry: node 1 has logged that it took over there.
    fn was_never_replicated(&self, entry: &Value) -> bool {
        entry["cause"] == "startup_truncation" && {
            let log = fs::read_to_string(self.node.with_file_name("node1/logs/server.log")).unwrap();
            let leader = format!("Leader {} ", entry["partition"].as_str().unwrap());
            let offset = format!(" from offset {} ", entry["first_offset"]);
            log.lines().any(|line| line.contains(&leader) && line.contains(&offset))
        }
    }
}
