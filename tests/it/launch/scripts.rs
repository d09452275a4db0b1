//! Start scripts on a host with a stale log dir. bash shows which log dir each one gives the broker.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use super::host::{Chroot, ROOT, log_dirs_in};

const UNIT: &str = "/etc/systemd/system/kafka.service";

/// Stands in for Kafka's start script, and prints the last log dir of its configuration and arguments.
const BROKER: &str =
    "#!/bin/bash\n[ $1 = -daemon ] && shift\nall=\"$(<$1) $*\"; last=${all##*log.dirs=}; echo ${last%% *}\n";

fn in_dir(dir: &str, text: &str) -> String {
    text.replace("START", "DIR/bin/kafka-server-start.sh")
        .replace("OLD", "DIR/old.properties")
        .replace("NEW", "DIR/new.properties")
        .replace("MOVE", "--override log.dirs=DIR/real")
        .replace("DIR", dir)
}

fn install(dir: &str, script: &str) {
    for (name, text) in [
        ("bin/kafka-server-start.sh", BROKER),
        ("old.properties", "log.dirs=DIR/stale"),
        ("new.properties", "log.dirs=DIR/real"),
        // The real log dir is not mounted, so only the stale one looks used.
        ("stale/meta.properties", "version=0\nbroker.id=1\n"),
        ("env.d/a.env", "C=NEW\n"),
        ("inner.sh", "#!/bin/bash\nexec START ${C:-OLD} \"$@\"\n"),
        ("run.sh", script),
    ] {
        let path = std::path::Path::new(dir).join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, in_dir(dir, text)).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
}

/// Returns each script, and whether krescue must understand it.
fn scripts() -> impl Iterator<Item = (bool, &'static str)> {
    let cases = include_str!("scripts.txt").split("\n== ").skip(1);
    cases.map(|case| (case.starts_with("known"), case.split_once('\n').unwrap().1))
}

#[test]
fn bash_starts_every_script_on_the_real_log_dir() {
    // In a process of its own, no child of another test can hold a new script open for writing.
    if !test_support::namespace::inside() {
        return;
    }
    for (_, script) in scripts() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().to_str().unwrap();
        install(dir, script);
        let mut bash = Command::new("/bin/bash");
        let ran = bash.arg(format!("{dir}/run.sh")).env_clear().output().unwrap();
        assert_eq!(ran.stdout, format!("{dir}/real\n").as_bytes(), "{script}\n{ran:?}");
    }
}

/// Checks that krescue takes the real log dir, or else asks if it may.
fn assert_real_or_asks(host: &Chroot, is_known: bool, case: &str) {
    let ran = host.krescue(ROOT, &["preflight", "--json"]);
    if ran.exit == 2 && !is_known {
        assert!(ran.err.contains("--config"), "{case}\n{ran:?}");
    } else {
        assert!(ran.exit != 2 && ran.out.contains("/app/real") && !ran.out.contains("/app/stale"), "{case}\n{ran:?}");
    }
}

#[test]
#[ignore = "slow"]
fn no_script_leads_to_the_stale_log_dir() {
    let Some(host) = Chroot::enter() else { return };
    host.link("/etc/kafka/server.properties", "/app/old.properties").unit(UNIT, "ExecStart=/app/run.sh");
    for (is_known, script) in scripts() {
        install("/app", script);
        assert_real_or_asks(&host, is_known, script);
    }
}

#[test]
fn no_service_file_leads_to_the_stale_log_dir() {
    let Some(host) = Chroot::enter() else { return };
    install("/app", "exec \"$@\" MOVE");
    host.link("/etc/kafka/server.properties", "/app/old.properties")
        .link("/etc/conf.d/kafka", "/app/env.d/a.env")
        .write("/app/real/meta.properties", "version=0\nbroker.id=1\n")
        .write("/app/my-kafka-server-start.sh", &in_dir("/app", "START \"$@\" MOVE"));
    for (is_known, file, text) in [
        (true, UNIT, "[Service]\nExecStart=START OLD --override=log.dirs=DIR/real"),
        (true, UNIT, "[Service]\nEnvironment=C=OLD\nExecStart=/bin/sh -c '. DIR/env.d/a.env; START $C'"),
        (false, UNIT, "[Service]\nExecStart=START OLD --over log.dirs=DIR/real"),
        (false, UNIT, "[Service]\nExecStart=DIR/run.sh START OLD"),
        (false, UNIT, "[Service]\nExecStartPre=/bin/cp NEW OLD\nExecStart=START OLD"),
        (false, UNIT, "[Service]\nExecStartPre=/bin/mount --bind DIR/real DIR/stale\nExecStart=START OLD"),
        (true, UNIT, "[Service]\nExecStartPre=DIR/bin/kafka-storage.sh format -g -c NEW\nExecStart=START NEW"),
        (false, UNIT, "[Service]\nExecStart=DIR/my-kafka-server-start.sh OLD"),
        (true, "/etc/init.d/kafka", "#!/sbin/openrc-run\ncommand=START\ncommand_args=${C:-OLD}"),
        (true, "/etc/init/kafka.conf", "start on runlevel [2345]\nexec START ${C:-OLD}\nenv C=NEW"),
        (true, "/etc/cron.d/jobs", "C=NEW\n* * * * * kafka pgrep -f kafka.Kafka || DIR/inner.sh"),
        (false, "/etc/supervisord.d/kafka.ini", "[program:kafka]\ncommand=DIR/inner.sh\nenvironment=C=NEW"),
    ] {
        host.write(file, &in_dir("/app", text));
        assert_real_or_asks(&host, is_known, text);
        fs::remove_file(file).unwrap();
    }
}

#[test]
fn a_named_configuration_is_safe_only_with_its_log_dirs_if_the_script_may_override_them() {
    let Some(host) = Chroot::enter() else { return };
    let config = "/opt/kafka/config/server.properties";
    host.tarball("/opt/kafka").log_dirs("/d").config(config, "/d").unit(UNIT, "ExecStart=/app/run.sh");
    let verdict = |more: &[&str]| {
        let arguments = [&["preflight", "--json", "--config", config], more].concat();
        host.krescue(ROOT, &arguments).summary()["verdict"].clone()
    };
    for setup in ["A=$(cat /app/arguments)", "A='--override log.dirs=/new'; is-old && A="] {
        host.write("/app/run.sh", &format!("#!/bin/sh\n{setup}\n/opt/kafka/bin/kafka-server-start.sh {config} $A\n"));
        assert_eq!(verdict(&[]), "start_with_care");
        assert_eq!(verdict(&["--log-dirs", &log_dirs_in("/d").join(",")]), "safe_to_start");
    }
}
