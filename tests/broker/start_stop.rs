//! The dashboard starts and stops a real broker under a real systemd, and under a real supervisord.

use portable_pty::CommandBuilder;
use test_support::real_kafka::systemd::Systemd;
use test_support::terminal::{Terminal, confirm};

fn dashboard(host: &Systemd) -> Terminal {
    let mut command = CommandBuilder::new("nsenter");
    command.args(["--all", "--target", &host.init, env!("CARGO_BIN_EXE_krescue")]);
    command.env("KRESCUE_STATE_DIR", host.home.join("state"));
    Terminal::open(command, (80, 24))
}

/// Runs plain `krescue`, and follows its next step to a healthy broker. Then stops that broker.
fn start_and_stop(host: &Systemd, start: &str, stop: &str) {
    assert_eq!(host.printed("preflight", "Start the broker: "), start);
    let mut terminal = dashboard(host);
    assert!(terminal.see_wrapped("press B to start the broker").contains("STOPPED"));
    terminal.type_keys("B");
    terminal.see_wrapped(&format!("$ {start}"));
    confirm(&mut terminal);
    terminal.see("STARTING");
    terminal.see("HEALTHY");

    assert_eq!(host.printed("preflight --stop", "stops it:\n").trim(), stop);
    terminal.type_keys("H");
    terminal.see("w Enable changes");
    terminal.see("SAFE TO STOP");
    terminal.see(&format!("$ {stop}"));
    confirm(&mut terminal);
    terminal.see(&format!("Ran {stop}"));
    terminal.see_wrapped("press B to start the broker");
    assert!(host.home.join("data/.kafka_cleanshutdown").exists());
    terminal.type_keys("\x03\x03");
    assert!(terminal.end());

    let audit = host.krescue("audit").lines;
    let done = audit.iter().filter(|entry| entry["outcome"] == "done");
    assert_eq!(done.map(|entry| entry["line"].as_str().unwrap()).collect::<Vec<_>>(), [start, stop]);
}

#[test]
fn a_killed_broker_becomes_healthy_without_leaving_the_dashboard() {
    let host = Systemd::with_broker("dashboard", "/etc/systemd/system");
    // The restart after the kill reaches the start limit.
    host.run(
        r"printf '\n[Service]\nRestart=on-failure\nTimeoutStopSec=1h\n[Unit]\nStartLimitBurst=1\nStartLimitIntervalSec=1h\n' \
          >>/etc/systemd/system/kafka.service && systemctl daemon-reload && systemctl start kafka",
    );
    host.wait_for_startup(1);
    host.run("kill -KILL $(systemctl show --value -p MainPID kafka)");
    host.wait_until("systemctl is-failed kafka");
    assert!(!host.shell("systemctl start kafka").status.success());
    let start = "systemctl reset-failed kafka.service && systemctl start kafka.service";
    start_and_stop(&host, start, "systemctl stop kafka.service");
}

/// Returns a host whose broker is a stopped program of supervisord. Its output goes into a pipe, so it has no server log.
fn under_supervisord(name: &str) -> Systemd {
    let host = Systemd::with_broker(name, "/etc/systemd/system");
    host.run(
        r"set -e; cd /etc/systemd/system; mkdir /var/log/supervisor; rm -f /etc/supervisor/conf.d/*
          { printf '[program:kafka]\nautostart=false\nstopwaitsecs=3600\n'; sed -n 's/^ExecStart=/command=/p' kafka.service; } \
            >/etc/supervisor/conf.d/kafka.conf
          rm kafka.service
          printf '[Service]\nExecStart=/usr/bin/supervisord -n -c /etc/supervisor/supervisord.conf\n' >supervisor.service
          systemctl daemon-reload; systemctl start supervisor",
    );
    host.wait_until("supervisorctl pid");
    host
}

#[test]
fn a_program_of_supervisord_is_stopped_and_not_the_unit_of_supervisord() {
    let host = under_supervisord("supervisord");
    start_and_stop(&host, "supervisorctl start kafka", "supervisorctl stop kafka");
    host.run("systemctl is-active supervisor");
}

#[test]
fn one_confirmation_ends_a_restart_loop_without_a_server_log() {
    let host = under_supervisord("restart-loop");
    let data = host.home.join("data");
    let script = format!(
        r"set -e; cd '{}'; cp -a . /run/data; mount -t tmpfs -o size=256m tmpfs $PWD; cd $PWD; cp -a /run/data/. .
          {{ printf 'JAVA PROFILE 1.0.2\0'; cat /dev/zero; }} >java_pid1.hprof || touch -d '1 hour ago' java_pid1.hprof
          echo startsecs=0 >>/etc/supervisor/conf.d/kafka.conf; supervisorctl update; supervisorctl start kafka",
        data.display()
    );
    host.run(&script);
    let mut terminal = dashboard(&host);
    terminal.see("CRASH LOOP");
    terminal.type_keys("R");
    let route = terminal.see("w Run all");
    assert!(route.contains("1  Stop the restart loop") && route.contains("2  Delete java_pid1.hprof"), "{route}");
    confirm(&mut terminal);
    let last = terminal.see("The run has finished.");
    assert!(last.contains("HEALTHY"), "{last}");
    host.run(&format!("supervisorctl status kafka | grep RUNNING && test ! -e '{}/java_pid1.hprof'", data.display()));
}
