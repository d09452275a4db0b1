//! Starting and stopping the broker, with service managers that only record their arguments.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::Path;

use test_support::fake_broker::FakeBroker;
use test_support::host::Host;
use test_support::namespace::{inside_with, mount_tmpfs, needs_root};
use test_support::program::program;
use test_support::terminal::{Terminal, confirm, confirmation_phrase};
use test_support::test_host::for_terminal;

use crate::cli::preflight_stop::{broker, install_unit};
use crate::cli::watch::{BEGUN, STARTED, say, say_as};

const PROGRAMS: &str = "/etc/supervisor/conf.d/all.conf";

fn write(path: impl AsRef<Path>, text: &str) {
    fs::create_dir_all(path.as_ref().parent().unwrap()).unwrap();
    fs::write(&path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns a crashed broker that must not start, on a host with no services and no network.
fn enter() -> Option<Host> {
    if !needs_root() || !inside_with(&["--net", "--pid", "--fork", "--mount-proc"]) {
        return None;
    }
    mount_tmpfs(Path::new("/etc"), "");
    mount_tmpfs(Path::new("/run"), "");
    let host = Host::empty();
    broker(host.home(), "");
    write("/etc/calls", "");
    for name in ["systemctl", "supervisorctl", "docker"] {
        let script = format!(
            "#!/bin/sh\ncase $1 in start|stop) ;; *) exit 1;; esac\nIFS=,\necho \"{name},$*\" >>/etc/calls\n\
             if [ -e /etc/fail ]; then echo 'no such luck' >&2; exit 5; fi\n"
        );
        write(format!("/etc/bin/{name}"), &script);
    }
    Some(host)
}

fn with_unit() -> Option<Host> {
    enter().inspect(|host| install_unit(host.home(), ""))
}

fn open_dashboard(host: &Host, arguments: &[&str]) -> Terminal {
    let mut command = for_terminal(&program(host.home()));
    command.args(arguments);

    command.env("PATH", "/etc/kafka-bin:/etc/bin");
    command.env("TMPDIR", host.home());
    command.env("KRESCUE_STATE_DIR", host.path("state"));
    Terminal::open(command, (80, 24))
}

/// Returns the act and the outcome of each audit entry.
fn audit(host: &Host) -> Vec<String> {
    let text = fs::read_to_string(host.path("state/audit.jsonl")).unwrap_or_default();
    let entries = text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    entries.map(|entry| entry["outcome"].as_str().or(entry["act"].as_str()).unwrap().to_owned()).collect()
}

fn calls() -> String {
    fs::read_to_string("/etc/calls").unwrap()
}

/// Presses `key` once the broker is checked, and waits for `text`.
fn press(terminal: &mut Terminal, key: &str, text: &str) {
    terminal.see("DO NOT START");
    terminal.type_keys(key);
    terminal.see_wrapped(text);
}

#[test]
fn a_start_against_the_verdict_is_typed_and_audited() {
    let Some(host) = with_unit() else {
        return;
    };
    write("/etc/kafka-bin/systemctl", "#!/bin/sh\nexit 9\n");
    chown("/etc/kafka-bin", Some(4242), None).unwrap();
    let mut terminal = open_dashboard(&host, &[]);
    press(&mut terminal, "B", "$ systemctl start kafka.service");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal).unwrap(), "start anyway");
    terminal.type_keys("y\r");
    terminal.see("That does not match");
    assert_eq!(calls(), "");
    terminal.type_keys("\x15start anyway\r");
    assert!(terminal.see("Ran systemctl start").contains("READ-ONLY"));
    assert_eq!(calls(), "systemctl,start,kafka.service\n");
    assert_eq!(audit(&host), ["begun after the verdict DO NOT START", "done"]);
}

#[test]
fn a_broker_between_two_restarts_can_be_stopped_and_a_failure_is_shown() {
    let Some(host) = with_unit() else {
        return;
    };
    write("/etc/fail", "");
    let mut terminal = open_dashboard(&host, &[]);
    press(&mut terminal, "H", "$ systemctl stop kafka.service");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal), None);
    terminal.type_keys("y");
    terminal.see_wrapped("no such luck");
    assert_eq!(calls(), "systemctl,stop,kafka.service\n");
    assert!(audit(&host)[1].contains("exit status: 5"));
}

#[test]
fn a_stop_shows_what_preflight_prints_and_notices_a_broker_that_stays() {
    let Some(host) = with_unit() else {
        return;
    };
    let log = fs::File::create(host.path("server.log")).unwrap();
    let _broker = FakeBroker::writing(&host.path("server.properties"), log.try_clone().unwrap());
    for line in BEGUN {
        say(&log, line);
    }
    say(&log, STARTED);
    let printed = host.run(&["preflight", "--stop"]).out;
    assert!(printed.starts_with("DO NOT STOP") && printed.contains(" systemctl stop kafka.service\n"), "{printed}");
    let mut terminal = open_dashboard(&host, &[]);
    terminal.see("RUNNING");
    terminal.type_keys("H");
    terminal.see_wrapped(printed.lines().next().unwrap());
    terminal.see("$ systemctl stop kafka.service");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal).unwrap(), "stop anyway");
    terminal.type_keys("stop anyway\r");
    terminal.see_wrapped("still uses the log dirs");
}

#[test]
fn a_forbidden_startup_is_stopped_with_the_key_of_the_next_step() {
    stops_a_forbidden_startup(|_, _| {});
}

#[test]
fn a_startup_that_fails_during_the_question_needs_no_other_confirmation() {
    stops_a_forbidden_startup(|terminal, log| {
        say_as(log, "ERROR", "Exiting Kafka due to fatal exception during startup. (kafka.Kafka$)");
        say(log, "[BrokerServer id=1] shutting down (kafka.server.BrokerServer)");
        let screen = terminal.see("STOPPING");
        assert!(screen.contains("serves no clients"), "{screen}");
    });
}

/// `meanwhile` gets the server log, between the question and its answer.
fn stops_a_forbidden_startup(meanwhile: impl FnOnce(&mut Terminal, &fs::File)) {
    let Some(host) = with_unit() else {
        return;
    };
    let mut terminal = open_dashboard(&host, &[]);
    terminal.see("Next: press R");
    let log = fs::File::create(host.path("server.log")).unwrap();
    let _broker = FakeBroker::writing(&host.path("server.properties"), log.try_clone().unwrap());
    for line in BEGUN {
        say(&log, line);
    }
    terminal.see("Next: press H to stop the broker now");
    terminal.type_keys("H");
    terminal.see("STARTING: This startup is not safe.");
    let screen = terminal.see("w Enable changes");
    assert!(!screen.contains("DO NOT STOP") && !screen.contains("what a stop would do"), "{screen}");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal), None);
    meanwhile(&mut terminal, &log);
    terminal.type_keys("y");
    terminal.wait_for("stop", |_| calls() == "systemctl,stop,kafka.service\n");
}

#[test]
#[ignore = "slow"]
fn a_demo_starts_only_its_simulated_broker() {
    let Some(host) = with_unit() else {
        return;
    };
    let mut terminal = open_dashboard(&host, &["demo", "retention"]);
    terminal.see("SAFE TO START");
    terminal.type_keys("B");
    terminal.see("simulated-kafka start");
    confirm(&mut terminal);
    terminal.see("HEALTHY");
    terminal.type_keys("\x03\x03");
    assert!(terminal.end());
    assert_eq!(calls(), "");
}

#[test]
#[ignore = "slow"]
fn the_flag_and_the_policy_forbid_both() {
    let Some(host) = with_unit() else {
        return;
    };
    for (arguments, policy, cause) in [
        (&["--read-only"][..], "", "--read-only"),
        (&[], "read_only = true", "read_only in"),
        (&[], "forbid_start_stop = true", "forbid_start_stop in"),
    ] {
        write("/etc/krescue/policy.toml", policy);
        let mut terminal = open_dashboard(&host, arguments);
        for key in ["B", "H"] {
            press(&mut terminal, key, cause);
            // The notice of the last refusal names the cause too.
            terminal.see("Esc Close");
            terminal.type_keys("wy");
            terminal.press_escape();
            terminal.wait_for("closed dialog", |screen| !screen.contains("Esc Close"));
        }
        terminal.type_keys("\x03\x03");
        assert!(terminal.end());
    }
    assert_eq!(calls(), "");
    assert_eq!(audit(&host), ["refused"; 4]);
}

#[test]
fn a_start_is_refused_if_the_log_dirs_were_locked_while_it_was_asked_for() {
    let Some(host) = with_unit() else {
        return;
    };
    let mut terminal = open_dashboard(&host, &[]);
    press(&mut terminal, "B", "$ systemctl start kafka.service");
    terminal.type_keys("w");
    let phrase = confirmation_phrase(&mut terminal).unwrap();
    // A job takes this kind of lock.
    let file = fs::File::create(host.path("data1/.lock")).unwrap();
    let l_type = i16::try_from(nix::libc::F_WRLCK).unwrap();
    let lock = nix::libc::flock { l_type, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    nix::fcntl::fcntl(&file, nix::fcntl::FcntlArg::F_OFD_SETLK(&lock)).unwrap();
    terminal.type_keys(&format!("{phrase}\r"));
    terminal.see_wrapped("The log dirs are in use");
    assert_eq!(calls(), "");
}

#[test]
fn a_program_of_supervisord_is_named_only_by_a_protected_file() {
    let Some(host) = enter() else { return };
    let home = host.home().display();
    let _broker = FakeBroker::start(&host.path("server.properties"));
    for (name, more, owner, wanted) in [
        ("kafka", "", 0, Some("kafka")),
        ("kafka", "[group:mq]\nprograms=other, kafka", 0, Some("mq:kafka")),
        ("kafka", "process_name=one ; the first", 0, Some("kafka:one")),
        ("all", "", 0, Some("all:all")),
        ("kafka", "numprocs=2", 0, None),
        ("-c", "", 0, None),
        ("kafka db", "", 0, None),
        ("kafka", "", 4242, None),
    ] {
        let start = "command=/k/bin/kafka-server-start.sh";
        let text = format!(
            "[program:other]\n{start} /other.properties\n[program:{name}]\n{start} {home}/server.properties\n{more}\n"
        );
        write(PROGRAMS, &text);
        chown(PROGRAMS, Some(owner), None).unwrap();
        let printed = host.run(&["preflight", "--stop"]).out;
        let found = printed.lines().find_map(|line| line.trim().strip_prefix("supervisorctl stop "));
        assert_eq!(found, wanted, "{text}{printed}");
        assert_eq!(printed.contains("10 s (stopwaitsecs"), wanted.is_some(), "{printed}");
    }
}

/// Moves the broker into a stopped container. Its log dirs are in the anonymous `volume`, if that has a name.
fn containerize(host: &Host, volume: &str) {
    let container = serde_json::json!({"Name": "/broker", "Driver": "vfs", "Config": {"Image": "kafka"},
        "MountPoints": {host.home().to_str().unwrap(): {"Source": host.home(), "Name": volume}}});
    write("/etc/docker/daemon.json", r#"{"data-root": "/run/d"}"#);
    write("/run/d/containers/c/config.v2.json", &container.to_string());
    write("/run/d/image/vfs/layerdb/mounts/c/mount-id", "m");
    let config = host.path("server.properties");
    write("/run/d/vfs/dir/m/etc/kafka/kafka.properties", &fs::read_to_string(&config).unwrap());
    fs::remove_file(config).unwrap();
}

#[test]
fn a_container_that_systemd_runs_is_started_and_stopped_through_its_unit() {
    let Some(host) = enter() else { return };
    containerize(&host, "0a1b");
    write("/etc/systemd/system/broker.service", "[Service]\nExecStart=/usr/bin/docker start -a broker\n");
    let mut terminal = open_dashboard(&host, &[]);
    for (key, line) in [("B", "systemctl start broker.service"), ("H", "systemctl stop broker.service")] {
        press(&mut terminal, key, &format!("$ {line}"));
        confirm(&mut terminal);
        terminal.see(&format!("Ran {line}"));
    }
    assert_eq!(calls(), "systemctl,start,broker.service\nsystemctl,stop,broker.service\n");
}

#[test]
fn neither_key_runs_a_unit_that_deletes_the_volume() {
    let Some(host) = enter() else { return };
    containerize(&host, "0a1b");
    let unit =
        "[Service]\nExecStartPre=-/usr/bin/docker rm -v broker\nExecStart=/usr/bin/docker run --name broker kafka\n";
    write("/etc/systemd/system/broker.service", unit);
    let mut terminal = open_dashboard(&host, &["--allow-write"]);
    for key in ["B", "H"] {
        press(&mut terminal, key, "--volumes-from broker kafka");
        assert!(!terminal.text().contains("$ systemctl"));
        terminal.type_keys("y");
        terminal.press_escape();
        terminal.wait_for("no dialog", |screen| !screen.contains("Esc Close"));
    }
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
    assert_eq!(calls(), "");
}

#[test]
fn a_container_is_started_by_name_and_gets_time_to_stop() {
    let Some(host) = enter() else { return };
    containerize(&host, "");
    let mut terminal = open_dashboard(&host, &[]);
    for (key, line) in [("B", "docker start broker"), ("H", "docker stop -t 600 broker")] {
        press(&mut terminal, key, &format!("$ {line}"));
        confirm(&mut terminal);
        terminal.see(&format!("Ran {line}"));
    }
    assert_eq!(calls(), "docker,start,broker\ndocker,stop,-t,600,broker\n");
}

#[test]
fn a_check_runs_no_program_that_another_user_can_change() {
    let Some(host) = with_unit() else {
        return;
    };
    for name in ["systemctl", "journalctl"] {
        write(format!("/etc/kafka-bin/{name}"), "#!/bin/sh\necho ran >>/etc/calls\nexit 1\n");
    }
    for (owner, mode, is_run) in [(4242, 0o755, false), (0, 0o775, false), (0, 0o755, true)] {
        chown("/etc/kafka-bin", Some(owner), Some(0)).unwrap();
        fs::set_permissions("/etc/kafka-bin", fs::Permissions::from_mode(mode)).unwrap();
        let mut command = program(host.home());
        command.env("PATH", "/etc/kafka-bin:/etc/bin").arg("preflight");
        assert_eq!(command.output().unwrap().status.code(), Some(3));
        assert_eq!(calls().contains("ran"), is_run, "{owner} {mode:o}");
    }
}

#[test]
fn supervisorctl_is_not_used_if_another_user_can_change_its_main_file() {
    let Some(host) = enter() else { return };
    let config = host.path("server.properties");
    let _broker = FakeBroker::start(&config);
    let text = format!("[program:kafka]\ncommand=/k/bin/kafka-server-start.sh {}\n", config.display());
    write(PROGRAMS, &text);
    write("/etc/supervisord.conf", "[supervisorctl]\n");
    for owner in [0, 4242] {
        chown("/etc/supervisord.conf", Some(owner), None).unwrap();
        let printed = host.run(&["preflight", "--stop"]).out;
        assert_eq!(printed.contains("supervisorctl stop"), owner == 0, "{printed}");
    }
}

#[test]
fn the_output_that_supervisord_keeps_is_the_server_log_if_kafka_logs_to_it() {
    let Some(host) = enter() else { return };
    let home = host.home().display();
    let start = format!("command=/k/bin/kafka-server-start.sh {home}/server.properties");
    write(PROGRAMS, &format!("[program:kafka]\n{start}\nstdout_logfile=/etc/%(program_name)s.out\n"));
    let names_it =
        || host.run(&["--config", "server.properties", "preflight", "--json"]).out.contains("/etc/kafka.out");
    write("/etc/kafka.out", "Picked up JAVA_TOOL_OPTIONS\n");
    assert!(!names_it());
    say(&fs::File::create("/etc/kafka.out").unwrap(), BEGUN[0]);
    assert!(names_it());
}

#[test]
fn a_route_with_a_step_of_a_forbidden_class_cannot_be_confirmed() {
    let Some(host) = with_unit() else { return };
    let limit = ["--state-dir", "state", "retention", "clicks", "--set", "retention.ms=1h", "--after-start"];
    host.run(&limit).exits(0);
    write("/etc/krescue/policy.toml", "forbid_classes = [\"C\"]");
    let mut terminal = open_dashboard(&host, &[]);
    terminal.see("Next: press R");
    terminal.type_keys("R");
    let screen = terminal.see("The route cannot run as a whole");
    assert!(screen.contains("Limit clicks") && !screen.contains("w Run all"), "{screen}");
}
