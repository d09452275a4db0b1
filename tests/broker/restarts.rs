//! The advice while a real systemd restarts a real broker that must not start.

use test_support::real_kafka::systemd::Systemd;

#[test]
fn a_forbidden_startup_and_its_restart_are_stopped() {
    let host = Systemd::with_broker("restarts", "/etc/systemd/system");
    std::fs::create_dir(host.home.join("data/lost+found")).unwrap();
    host.run(
        r"printf 'Type=exec\nRestart=always\nRestartSec=1h\n' >>/etc/systemd/system/kafka.service &&
          systemctl daemon-reload && systemctl start kafka && kill -STOP $(systemctl show --value -p MainPID kafka)",
    );
    let stop = "systemctl stop kafka.service";
    let assert_stop = || {
        for command in ["status", "preflight"] {
            assert_eq!(host.printed(command, "Stop the broker now: "), stop);
        }
    };
    assert_stop();
    host.run("kill -CONT $(systemctl show --value -p MainPID kafka)");
    host.wait_until("systemctl show -p SubState kafka | grep auto-restart");
    assert_stop();

    // With the packaged drop-in, the next start waits for a recovery.
    host.run(stop);
    host.run(concat!(
        "set -e; cd /etc/systemd/system; install -D -m 644 -t kafka.service.d '",
        env!("CARGO_MANIFEST_DIR"),
        r"/packaging/krescue-recover.conf'
          printf '[Service]\nType=oneshot\nExecStart=/bin/sleep infinity\n' >krescue-recover.service
          systemctl daemon-reload; systemctl start --no-block kafka"
    ));
    assert_stop();

    host.run(stop);
    let summary = host.krescue("preflight").lines.pop().unwrap();
    assert!(summary["next_command"].to_string().contains("--fix"), "{summary}");
}
