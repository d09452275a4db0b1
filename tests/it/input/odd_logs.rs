//! A server log that is no regular file, or that has a huge line.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::symlink;

use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use test_support::fake_broker::FakeBroker;

use crate::cli::last_stop::{StoppedBroker, WRONG_PASSWORD};
use crate::cli::watch::{BEGUN, STARTED};

#[test]
fn a_pipe_or_a_device_is_skipped_for_the_next_log() {
    let host = StoppedBroker::new();
    host.fail(WRONG_PASSWORD);
    let log = host.path("logs/server.log");
    fs::rename(&log, host.path("logs/kafkaServer.out")).unwrap();
    mkfifo(&host.path("logs/kafkaServer.out.1"), Mode::S_IRWXU).unwrap();
    mkfifo(&host.path("pipe"), Mode::S_IRWXU).unwrap();
    for target in [host.path("pipe"), "/dev/zero".into()] {
        symlink(target, &log).unwrap();
        assert_eq!(host.preflight(3)["last_stop"]["outcome"], "startup_failed");
        assert_eq!(host.run("status --json").lines()[0]["last_stop"]["outcome"], "startup_failed");
        fs::remove_file(&log).unwrap();
    }
}

#[test]
fn no_line_is_taken_from_the_pipe_of_a_running_broker() {
    let host = StoppedBroker::new();
    let log = host.path("logs/server.log");
    mkfifo(&log, Mode::S_IRWXU).unwrap();
    let mut pipe = File::options().read(true).write(true).open(&log).unwrap();
    pipe.write_all(b"first\n").unwrap();
    let _broker = FakeBroker::writing(&host.path("server.properties"), pipe.try_clone().unwrap());
    for command in ["status", "preflight", "preflight --stop", "volumes"] {
        host.run(command);
    }
    pipe.write_all(b"later\n").unwrap();
    let mut line = [0; 6];
    pipe.read_exact(&mut line).unwrap();
    assert_eq!(&line, b"first\n");
}

#[test]
fn a_huge_line_is_shortened() {
    let host = StoppedBroker::new();
    let assert_short = || {
        for command in ["status", "preflight --verbose", "watch --log logs/server.log"] {
            let out = host.run(&format!("{command} --json")).out;
            assert!((1..30_000).contains(&out.matches('Q').count()), "{command}: {}", out.len());
        }
    };
    let huge = "Q".repeat(1 << 20);
    host.fail(&format!("{WRONG_PASSWORD} {huge}"));
    assert_short();
    host.log(&[BEGUN[0], STARTED, &format!("Terminating process due to signal SIGTERM{huge}")]);
    assert_short();
}
