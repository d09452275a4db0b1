//! A real broker under a real systemd: the printed commands hold and start the unit, and the journal explains its stops.

use std::fs;

use serde_json::Value;
use test_support::golden_archive::unpack;
use test_support::real_kafka::kafka::target;
use test_support::real_kafka::systemd::Systemd;

#[test]
fn a_unit_of_the_administrator_is_held_and_explained() {
    held_and_explained("etc", "/etc/systemd/system");
}

#[test]
fn a_unit_of_a_package_is_held_and_explained() {
    held_and_explained("package", "/lib/systemd/system");
}

fn held_and_explained(name: &str, unit_dir: &str) {
    let host = Systemd::with_broker(name, unit_dir);
    let home = host.home.clone();
    host.run(&host.printed("preflight", "Start the broker: "));
    host.wait_for_startup(1);
    let status = host.krescue("status");
    assert_eq!((status.exit, &status.lines[0]["broker"]), (0, &"running".into()), "{}", status.tail());

    host.run(&host.printed("preflight --fix", "Stop the broker first: "));
    assert!(!host.shell("systemctl start kafka").status.success());
    assert!(!host.shell("systemctl is-active kafka").status.success());
    let stopped = host.krescue("preflight");
    let summary = stopped.lines.last().unwrap();
    assert_eq!(summary["verdict"], "safe_to_start", "{}", stopped.tail());
    assert!(summary["last_stop"].to_string().contains("SIGTERM"), "{summary}");

    // The JVM refuses this option before Kafka logs anything.
    let start = host.printed("preflight", "Start the broker: ");
    host.run(&format!("systemctl set-environment JAVA_TOOL_OPTIONS=-XX:+NoSuchOption && {start}"));
    host.wait_until("journalctl -u kafka | grep -q status=1/FAILURE");
    let failed = host.krescue("preflight");
    let summary = failed.lines.last().unwrap();
    assert_eq!((failed.exit, &summary["verdict"]), (3, &"start_with_care".into()), "{summary}");
    assert!(summary["last_stop"].to_string().contains("NoSuchOption"), "{summary}");

    host.run("systemctl unset-environment JAVA_TOOL_OPTIONS && systemctl start kafka");
    host.wait_for_startup(2);
    host.run("systemctl stop kafka");
    assert_eq!(host.krescue("preflight").exit, 0);
    drop(host);
    fs::remove_dir_all(home).unwrap();
}

const SAFE: &str = "safe_to_start";
const CARE: &str = "start_with_care";
const FORBIDDEN: &str = "do_not_start";

/// Boots with the log dirs of a cleanly stopped broker. The unit has `lines`, and a start script that needs no JVM.
fn without_jvm(name: &str, lines: &str) -> Systemd {
    let home = target().join(format!("kafka/systemd-{name}"));
    let _ = fs::remove_dir_all(&home);
    fs::create_dir_all(&home).unwrap();
    let files = unpack(include_bytes!("../golden/retention/node-4.4.0-clean.tar.zst"));
    for (name, bytes) in files.iter().filter(|(name, _)| name.starts_with("data")) {
        if name.ends_with('/') {
            fs::create_dir_all(home.join(name)).unwrap();
        } else {
            fs::write(home.join(name), bytes).unwrap();
        }
    }
    let host = Systemd::boot(&home);
    let settings = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n\
         listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\n\
         log.dirs={0}/data1,{0}/data2,{0}/data3",
        home.display()
    );
    host.run(&format!(
        "mkdir -p /etc/kafka/{{bin,libs}} && cd /etc/kafka && touch libs/kafka_2.13-4.4.0.jar && echo '{settings}' > server.properties \
         && printf '#!/bin/sh\ntest ! -e /run/crash && exec sleep infinity\n' > bin/kafka-server-start.sh && chmod +x bin/*"
    ));
    let command = "/etc/kafka/bin/kafka-server-start.sh /etc/kafka/server.properties";
    install(&host, "kafka.service", &format!("[Service]\nExecStart={command}\n{lines}"));
    host
}

fn install(host: &Systemd, file: &str, text: &str) {
    host.run(&format!(
        "cd /etc/systemd/system && mkdir -p kafka.service.d && echo '{text}' > {file} && systemctl daemon-reload"
    ));
}

/// Asserts the verdict and a part of the next step. Returns the summary.
#[track_caller]
fn expect(host: &Systemd, verdict: &str, step: &str) -> Value {
    let answer = host.krescue("preflight");
    let summary = answer.lines.last().unwrap();
    assert_eq!(summary["verdict"], verdict, "{}", answer.tail());
    assert!(summary["next_text"].as_str().unwrap().contains(step), "{summary}");
    summary.clone()
}

/// Runs the command with which the next step ends.
#[track_caller]
fn follow(host: &Systemd, summary: &Value) {
    host.run(summary["next_text"].as_str().unwrap().rsplit_once(": ").unwrap().1);
    host.run("journalctl --sync");
}

/// Writes the timeout of the next step where `systemctl edit` does.
fn raise_timeout(host: &Systemd, summary: &Value) {
    let mut words = summary["next_text"].as_str().unwrap().split(' ');
    let setting = words.find(|word| word.contains("Sec=")).unwrap();
    install(host, "kafka.service.d/override.conf", &format!("[Service]\n{setting}"));
}

#[track_caller]
fn assert_start_fails(host: &Systemd) {
    host.run("! systemctl start kafka && journalctl --sync");
}

/// Asserts that no alarm is left, and that systemd agrees.
#[track_caller]
fn assert_cured(host: &Systemd) {
    follow(host, &expect(host, SAFE, "systemctl start kafka"));
    host.run("systemctl is-active kafka && systemctl stop kafka && journalctl --sync");
}

#[test]
fn a_missing_environment_file_forbids_the_start() {
    let host = without_jvm("environment", "EnvironmentFile=-/etc/optional\nEnvironmentFile=/etc/%p.env");
    expect(&host, FORBIDDEN, "/etc/kafka.env");
    assert_start_fails(&host);
    expect(&host, FORBIDDEN, "/etc/kafka.env");
    host.run("touch /etc/kafka.env");
    assert_cured(&host);
}

#[test]
fn a_missing_environment_file_that_names_the_configuration_forbids_the_start() {
    let lines = "EnvironmentFile=/etc/kafka.env\nExecStart=\nExecStart=/etc/kafka/bin/kafka-server-start.sh ${DIR}/server.properties";
    let host = without_jvm("command", lines);
    assert_start_fails(&host);
    // krescue does not guess the configuration.
    let unnamed = host.krescue("preflight");
    assert!(unnamed.exit == 2 && unnamed.tail().contains("/etc/kafka.env"));
    let named = host.krescue("--config /etc/kafka/server.properties preflight");
    assert_eq!(named.lines.last().unwrap()["verdict"], FORBIDDEN);
    host.run("echo DIR=/etc/kafka > /etc/kafka.env");
    assert_cured(&host);
}

#[test]
fn an_environment_file_that_a_dependency_writes_allows_the_start() {
    let host = without_jvm("provider", "EnvironmentFile=/run/env\n[Unit]\nWants=env.service\nAfter=env.service");
    install(&host, "env.service", "[Service]\nType=oneshot\nExecStart=touch /run/env");
    follow(&host, &expect(&host, CARE, "systemctl start kafka"));
}

#[test]
fn a_failed_dependency_is_named_through_the_units_between() {
    let host = without_jvm("dependency", "[Unit]\nRequires=disks.target\nAfter=disks.target");
    assert_start_fails(&host);
    expect(&host, FORBIDDEN, "disks.target");
    install(&host, "disks.target", "[Unit]\nRequires=un\\x2dlock.service\nAfter=un\\x2dlock.service");
    install(&host, r"'un\x2dlock.service'", "[Service]\nType=oneshot\nExecStart=test -e /run/key");
    assert_start_fails(&host);
    let summary = expect(&host, FORBIDDEN, "lock.service");
    host.run("touch /run/key");
    follow(&host, &summary);
    assert_cured(&host);
}

#[test]
fn a_masked_dependency_forbids_the_start_and_a_killed_one_does_not() {
    let host = without_jvm("masked", "[Unit]\nRequires=other.service\nAfter=other.service");
    install(&host, "/lib/systemd/system/other.service", "[Service]\nExecStart=sleep infinity");
    host.run("systemctl mask --runtime other");
    assert_start_fails(&host);
    follow(&host, &expect(&host, FORBIDDEN, "unmask"));
    host.run("systemctl start other && systemctl kill -s KILL other");
    host.wait_until("systemctl is-failed other && journalctl --sync");
    assert_cured(&host);
}

#[test]
fn a_timeout_in_exec_start_pre_warns_until_it_is_raised() {
    let host = without_jvm("pre", "TimeoutStartSec=1\nExecStartPre=sleep 4");
    assert_start_fails(&host);
    let summary = expect(&host, CARE, "ExecStartPre");
    assert_eq!(summary["last_stop"]["outcome"], "startup_failed");
    raise_timeout(&host, &summary);
    assert_cured(&host);
}

#[test]
fn a_reached_start_limit_is_reset_by_the_start_command() {
    let host = without_jvm("limit", "Restart=always\n[Unit]\nStartLimitBurst=2\nStartLimitIntervalSec=1h");
    host.run("touch /run/crash && systemctl start kafka");
    host.wait_until("journalctl -u kafka | grep -q 'too quickly'");
    host.run("rm /run/crash");
    assert_start_fails(&host);
    assert!(host.krescue("preflight").lines.iter().any(|line| line["rule"] == "systemd_start_limit"));
    follow(&host, &expect(&host, CARE, "reset-failed"));
    host.run("systemctl is-active kafka && systemctl stop kafka && journalctl --sync");
    expect(&host, SAFE, ": systemctl start kafka");
}

#[test]
fn a_kill_by_the_stop_timeout_warns_until_it_is_raised() {
    let host = Systemd::with_broker("stop", "/etc/systemd/system");
    // The JVM ignores this signal, so the stop is too slow on any machine.
    install(&host, "kafka.service.d/override.conf", "[Service]\nTimeoutStopSec=1\nKillSignal=SIGWINCH");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    host.run("systemctl stop kafka && journalctl --sync");
    let summary = expect(&host, CARE, "TimeoutStopSec");
    assert_eq!(summary["next_code"], "stop_too_slow");
    assert_eq!(summary["last_stop"]["outcome"], "killed");
    raise_timeout(&host, &summary);
    follow(&host, &expect(&host, SAFE, "systemctl start kafka"));
    host.wait_for_startup(2);
    host.run("systemctl stop kafka && journalctl --sync");
    let summary = expect(&host, SAFE, "systemctl start kafka");
    assert_eq!(summary["last_stop"]["outcome"], "stopped");
}

#[test]
fn a_mask_hides_no_obstacle() {
    let host = without_jvm("held", "EnvironmentFile=/run/env\n[Unit]\nRequires=disks.target");
    host.run("mv /etc/systemd/system/kafka.service /lib/systemd/system && systemctl mask --runtime kafka");
    expect(&host, FORBIDDEN, "disks.target");
    install(&host, "disks.target", "[Unit]");
    expect(&host, FORBIDDEN, "/run/env");
    host.run("touch /run/env");
    assert_cured(&host);
}
