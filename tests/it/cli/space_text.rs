//! Snapshots of the text of `volumes`, `cleanup` and `segments`.
//!
//! The log dirs are on a tmpfs, so that sizes do not depend on the file system of the machine.

use std::fs::{self, File};
use std::io::Write as _;
use std::time::{Duration, UNIX_EPOCH};

use test_support::apply::copy_tree;
use test_support::host::Host;
use test_support::namespace::{inside, mount_tmpfs};

use super::past_retention::walk;

const ID: &str = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";
const DAY_MS: u64 = 86_400_000;

/// The crashed demo broker, three days after the crash. The records of `audit` and `clicks` have expired.
struct ExpiredBroker {
    host: Host,
    now: u64,
}

impl ExpiredBroker {
    fn new() -> Self {
        let host = Host::empty();
        let demo = tempfile::tempdir().unwrap();
        let crashed_at = krescue::demo::write_crashed(demo.path()).unwrap().now.0;
        let volume = host.path("volume");
        mount_tmpfs(&volume, "size=16m");
        // The warning about a state dir on a tmpfs takes one of the 40 lines. This way it does on every machine.
        mount_tmpfs(&host.path("state"), "");
        for dir in ["data1", "data2"] {
            copy_tree(&demo.path().join(dir), &volume.join(dir));
        }
        for kind in ["delete", "future"] {
            let dir = volume.join(format!("data1/old-0.{ID}-{kind}"));
            fs::create_dir(&dir).unwrap();
            fs::write(dir.join("00000000000000000000.log"), [7; 9000]).unwrap();
        }
        let config = "node.id=1\nlog.dirs=volume/data1,volume/data2\nlisteners=PLAINTEXT://127.0.0.1:0\n";
        host.write("server.properties", config);
        let topics = "audit retention.ms=86400000\nclicks retention.ms=86400000\n";
        host.write("topics", topics);
        let now = crashed_at.unsigned_abs() + 3 * DAY_MS;
        let written = UNIX_EPOCH + Duration::from_millis(now - 1_800_000);
        for path in walk(&volume) {
            File::open(path).unwrap().set_modified(written).unwrap();
        }
        let options = format!("--config server.properties --topic-config topics --kafka-version 4.4.0 --now {now}");
        Self { host: host.with_options(&options), now }
    }

    /// Returns the output of a command, without the temporary path, the host name and the plan's hash.
    fn text(&self, command: &str) -> String {
        let ran = self.host.run(command);
        assert_eq!(ran.err, "");
        let mut text = ran.out.replace(&format!("{}/", self.host.home().display()), "");
        let json = self.host.run(&format!("{command} --json"));
        if let Some(hash) = json.summary()["plan"].as_str() {
            let host = json.kind("run")[0]["host"].as_str().unwrap().to_owned();
            text = text.replace(&hash[..8], "HASH");
            text = text.replace(&format!("broker 1 on {host}"), "broker 1 on HOST");
        }
        let lines = text.lines().filter(|line| !line.starts_with("warning: the state dir"));
        // The first column of `volumes` is as wide as the temporary path.
        let lines = lines.map(|line| match line.strip_prefix("LOG DIR") {
            Some(rest) => format!("LOG DIR       {}\n", rest.trim_start()),
            None => line.to_owned() + "\n",
        });
        format!("$ krescue {command}\n{}", lines.collect::<String>())
    }
}

#[test]
fn volumes_text() {
    if !inside() {
        return;
    }
    let broker = ExpiredBroker::new();
    let with_space = broker.text("volumes");
    let mut filler = File::create(broker.host.path("volume/filler")).unwrap();
    while filler.write_all(&[0; 4096]).is_ok() {}
    let full = broker.text("volumes");
    super::assert_snapshot("cli-volumes", &format!("{with_space}\n{full}"));
}

#[test]
fn cleanup_text() {
    if !inside() {
        return;
    }
    let broker = ExpiredBroker::new();
    let texts = [
        "cleanup --leftovers",
        "cleanup --strays",
        "cleanup --past-retention --quarantine none",
        "cleanup --free 1200KiB --on volume/data1 --quarantine none",
    ];
    super::assert_snapshot("cli-cleanup", &texts.map(|command| broker.text(command)).join("\n"));
}

#[test]
fn segments_text() {
    if !inside() {
        return;
    }
    let broker = ExpiredBroker::new();
    // Segments that were written half an hour ago would hold new records with old timestamps.
    let crashed_at = UNIX_EPOCH + Duration::from_millis(broker.now - 3 * DAY_MS);
    for path in walk(&broker.host.path("volume")) {
        if path.extension().is_some_and(|extension| extension == "log") {
            File::open(path).unwrap().set_modified(crashed_at).unwrap();
        }
    }
    let texts = ["segments", "segments audit-0,sessions-0", "segments orders-1 --what-if retention.ms=1d"];
    super::assert_snapshot("cli-segments", &texts.map(|command| broker.text(command)).join("\n"));
}
