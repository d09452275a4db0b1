//! SAFE TO START.

use std::fs;
use std::path::Path;
use std::process::Command;

use test_support::namespace::{inside, mount, needs_root};

use super::host::{Blindness, CONFIG, METADATA_LOG, SERVER_LOG, TestHost, WATERMARKS, file};
use super::{AllClear, Fault};

const ACTIVE_SEGMENT: &str = "d1/t-0/00000000000000003000.log";
const EPOCHS: &str = "d1/t-0/leader-epoch-checkpoint";

const LAST_COPY: Fault = Fault {
    name: "the leader lacks acknowledged records",
    cause: |host| {
        host.cluster.script().epoch_end = Some(3900);
        host.cluster.tree.write(WATERMARKS, "0\n1\nt 0 4000\n");
    },
    shown_by: &[
        Blindness::FrozenBroker(3),
        Blindness::NoEpochs,
        Blindness::HiddenTopics,
        Blindness::OtherCluster,
        file(METADATA_LOG),
        file(WATERMARKS),
        file(EPOCHS),
    ],
};

const FAULTS: &[Fault] = &[
    LAST_COPY,
    Fault {
        name: "a corrupt batch",
        cause: |host| host.cluster.tree.edit(&host.path(ACTIVE_SEGMENT), |bytes| bytes[100] ^= 1),
        shown_by: &[file(ACTIVE_SEGMENT)],
    },
    Fault {
        name: "a malformed checkpoint",
        cause: |host| host.cluster.tree.write(EPOCHS, "x"),
        shown_by: &[file(EPOCHS)],
    },
    Fault {
        name: "an invalid setting",
        cause: |host| host.configure("num.io.threads=none"),
        shown_by: &[file(CONFIG), Blindness::NoConfiguration],
    },
    Fault {
        name: "a fatal error in the last run",
        cause: |host| {
            host.log("ERROR Exiting Kafka due to fatal exception (kafka.Kafka$)\njava.lang.IllegalStateException: no");
        },
        shown_by: &[file(SERVER_LOG), Blindness::NoConfiguration],
    },
];

#[test]
fn a_crashed_broker_with_a_fault_is_never_safe_to_start() {
    AllClear { command: "preflight", label: "SAFE TO START", healthy_host: TestHost::stopped }.check(FAULTS);
}

#[test]
fn a_clean_shutdown_does_not_replace_the_answer_of_the_leader() {
    let healthy_host = || {
        let host = TestHost::stopped();
        host.cluster.tree.write("d1/.kafka_cleanshutdown", r#"{"version":0,"brokerEpoch":5}"#);
        host
    };
    AllClear { command: "preflight", label: "SAFE TO START", healthy_host }.check(&[LAST_COPY]);
    let summary = healthy_host().run_blind("preflight --json", &Blindness::NoEpochs).exits(0).summary();
    assert!(summary["not_checked"][0].as_str().unwrap().contains("broker 3"), "{summary}");

    let first_to_start = healthy_host();
    first_to_start.stop_peer(2, 5);
    first_to_start.stop_peer(3, 6);
    assert_eq!(first_to_start.run("preflight --json").summary()["verdict"], "safe_to_start");
}

#[test]
fn a_disk_that_volumes_calls_failing_gets_no_all_clear() {
    if !(needs_root() && inside()) {
        return;
    }
    let mut host = TestHost::stopped();
    let home = host.path(".");
    let shell =
        |script| assert!(Command::new("sh").args(["-ec", script]).current_dir(&home).status().unwrap().success());
    shell(
        "truncate -s 1G image; mkfs.ext4 -q image; mv d1 source; mkdir d1; mount image d1; rmdir d1/lost+found; cp -a source/. d1",
    );
    let device = fs::read_to_string("/proc/self/mounts").unwrap();
    let device = device.lines().last().unwrap().split([' ', '/']).nth(2).unwrap();
    host.cluster.tree.write("kmsg", "3,1,1,-;I/O error, dev sdzz, sector 8\n");
    mount(&["--bind", host.path("kmsg").to_str().unwrap()], Path::new("/dev/kmsg"));
    assert_eq!(host.run("preflight --json").summary()["verdict"], "safe_to_start");

    host.append("kmsg", format!("3,2,{},-;I/O error, dev {device}, sector 8\n", u64::MAX).as_bytes());
    assert!(host.run("volumes --json").out.contains(r#""state":"failing""#));
    let ran = host.run("preflight --json").exits(3);
    assert_eq!(ran.finding("failed_disk")["severity"], "warning");
    assert_eq!(ran.summary()["verdict"], "start_with_care");
    assert_eq!(host.run_blind("preflight --json", &file("/dev/kmsg")).summary()["verdict"], "start_with_care");

    super::health::serve_as_broker_2(&mut host);
    assert!(host.run("status").exits(3).out.starts_with("DEGRADED"));
    assert!(host.run_blind("status", &file("/dev/kmsg")).out.starts_with("UNKNOWN"));
    shell("umount d1");
}

/// Returns a host whose peers need its login, and give no answer without it.
fn secured() -> TestHost {
    let host = TestHost::stopped();
    host.cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAAAAg";
    host.configure(&format!(
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n\
         sasl.mechanism.inter.broker.protocol=PLAIN\nlistener.name.plaintext.plain.sasl.jaas.config={}",
        test_support::security::login_module("PLAIN", "secret")
    ));
    host
}

#[test]
fn the_login_comes_before_a_repair_that_the_leaders_may_make_needless() {
    let host = secured();
    host.cluster.tree.edit(&host.path(ACTIVE_SEGMENT), |bytes| bytes[100] ^= 1);
    let code = |line: &str| host.run(line).exits(3).summary()["next_code"].clone();
    assert_eq!(code("preflight --json"), "broker_login");
    assert_ne!(code("--broker-login preflight --json"), "broker_login");
}

#[test]
fn the_login_key_works_in_the_dialog_of_the_route() {
    let host = secured();
    host.cluster.tree.write(EPOCHS, "x");
    let words = ["--config", CONFIG, "--kafka-version", "4.4.0"];
    let mut terminal = test_support::program::open_terminal(&words, &host.path("."), (140, 40));
    terminal.see("press R");
    terminal.type_keys("R");
    terminal.see("L Log in");
    terminal.type_keys("L");
    terminal.wait_for("the login", |screen| screen.lines().next().is_some_and(|line| line.contains("as anna")));
}
