//! Plain `krescue preflight` and `krescue status` on hosts that were set up in different ways.

macro_rules! layout {
    ($name:ident, $install:expr) => {
        #[test]
        fn $name() {
            if let Some(host) = Chroot::enter() {
                let install: fn(&Chroot) -> Layout = $install;
                install(&host).check(&host);
            }
        }
    };
}

mod backup_room;
mod broker_user;
mod choices;
mod containerd;
mod engine_clients;
mod engines;
pub(crate) mod host;
mod layouts;
mod lost_identity;
mod removal;
mod roles;
mod scripts;
mod several;
mod shipped;

use serde_json::{Value, json};
use test_support::sweep;

use self::host::{Chroot, KAFKA, ROOT, log_dirs_in};

/// What krescue must find.
#[derive(Clone, Copy)]
enum Finds {
    /// The configuration at this path, its log dirs and the Kafka version.
    Config(&'static str),
    /// The configuration and its log dirs. The version is marked as a guess.
    NoVersion(&'static str),
    /// The configuration, the log dirs and the version, at the paths of the container below `/proc/PID/root`.
    Inside(&'static str),
    /// Only the log dirs.
    LogDirs,
    /// Nothing, but the error has this text and names `--config`.
    Asks(&'static str),
}

/// Where a healthy broker is.
struct Layout {
    /// The directory of the jars and the configuration, as the broker's process names them.
    command: [&'static str; 2],
    /// The directory with the log dirs.
    data: &'static str,
    /// The root directory of the broker's container.
    container: Option<&'static str>,
    /// What root and the broker's user find while the broker is stopped.
    stopped: [Finds; 2],
    /// The same while it runs.
    running: [Finds; 2],
    /// The file that shows a failed startup.
    log: Option<&'static str>,
    /// Whether only running its start script would show the broker's command.
    is_unclear: bool,
}

impl Layout {
    /// Installs the log dirs and the configuration of a broker that everyone finds.
    fn new(host: &Chroot, jars: &'static str, config: &'static str, data: &'static str) -> Self {
        host.log_dirs(data).config(config, data);
        Self {
            command: [jars, config],
            data,
            container: None,
            stopped: [Finds::Config(config); 2],
            running: [Finds::Config(config); 2],
            log: None,
            is_unclear: false,
        }
    }

    fn stopped(self, stopped: [Finds; 2]) -> Self {
        Self { stopped, ..self }
    }

    fn logs_to(self, log: &'static str) -> Self {
        Self { log: Some(log), ..self }
    }

    /// Checks that each user who finds the configuration sees a failure in `log`.
    fn check_log(&self, host: &Chroot, log: &str) {
        let now = jiff::Timestamp::now().strftime("%Y-%m-%d %H:%M:%S");
        let failure = format!(
            "[{now},000] ERROR Exiting Kafka due to fatal exception during startup. (kafka.Kafka$)\n\
             java.io.IOException: keystore password was incorrect\n"
        );
        host.write(log, &failure);
        for (user, finds) in [ROOT, KAFKA].into_iter().zip(self.stopped) {
            if matches!(finds, Finds::Config(_)) {
                let ran = host.krescue(user, &["preflight"]).exits(3);
                assert!(ran.out.contains("password was incorrect"), "{ran:?}");
            }
        }
        std::fs::remove_file(log).unwrap();
    }

    /// Checks the broker before it runs, while it runs, and after krescue has seen it run.
    fn check(&self, host: &Chroot) {
        let users: Vec<u32> = sweep::slice([ROOT, KAFKA], 2).collect();
        self.check_users(host, &users, self.stopped, None);
        if let Some(log) = self.log {
            self.check_log(host, log);
        }
        let [jars, config] = self.command;
        let broker = host.start([jars, config, self.data], self.container);
        self.check_users(host, &users, self.running, Some(broker.id()));
        drop(broker);
        if self.container.is_none() {
            self.check_users(host, &users, self.running, None);
        }
    }

    fn check_users(&self, host: &Chroot, users: &[u32], finds: [Finds; 2], pid: Option<u32>) {
        let is_running = pid.is_some();
        for (user, finds) in [ROOT, KAFKA].into_iter().zip(finds).filter(|(user, _)| users.contains(user)) {
            let preflight = host.krescue(user, &["preflight", "--json"]);
            let status = host.krescue(user, &["status", "--json"]);
            let case = format!("user {user}, running: {is_running}\n{preflight:#?}\n{status:#?}");
            let mut data = self.data.to_owned();
            let (config, has_version) = match finds {
                Finds::Inside(inside) => {
                    let root = format!("/proc/{}/root", pid.unwrap());
                    data = format!("{root}{inside}");
                    (json!(format!("{root}{}", self.command[1])), true)
                }
                Finds::Config(path) => (json!(path), true),
                Finds::NoVersion(path) => (json!(path), false),
                Finds::LogDirs => (Value::Null, false),
                Finds::Asks(text) => {
                    for ran in [&preflight, &status] {
                        assert!(ran.exit == 2 && ran.err.contains(text) && ran.err.contains("--config"), "{case}");
                    }
                    continue;
                }
            };
            assert_eq!(status.exit, 0, "{case}");
            for line in [&preflight.kind("run")[0], &status.lines()[0]] {
                assert_eq!(line["config"], config, "{case}");
                assert_eq!(line["log_dirs"], json!(log_dirs_in(&data)), "{case}");
                assert_eq!(line["broker"], if is_running { "running" } else { "down" }, "{case}");
                let source = line["version_source"].as_str().unwrap();
                assert_eq!(source.contains(".jar"), has_version, "{case}");
                assert_eq!(line["kafka_version"], "4.4.0", "{case}");
            }
            let findings = preflight.kind("finding");
            let serious = findings.iter().filter(|finding| finding["severity"] != "routine");
            let serious: Vec<&Value> = serious.map(|finding| &finding["code"]).collect();
            if is_running {
                assert_eq!(serious, ["lock_held"], "{case}");
                let text = host.krescue(user, &["preflight"]).exits(3).out;
                assert!(text.starts_with("The broker is running"), "{text}");
                assert!(!text.contains("Warning"), "{text}");
            } else {
                let verdict = if has_version && !self.is_unclear { "safe_to_start" } else { "start_with_care" };
                assert_eq!((preflight.exit, &preflight.summary()["verdict"]), (0, &json!(verdict)), "{case}");
            }
        }
    }
}
