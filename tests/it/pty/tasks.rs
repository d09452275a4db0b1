//! The common tasks, each within its budget of key presses. Every key is counted, also those of values and phrases.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use tempfile::TempDir;
use test_support::program::open_terminal;
use test_support::terminal::{TIMEOUT, Terminal, confirmation_phrase};

const ENTER: &str = "\r";

/// A user at an 80x24 terminal whose key presses are counted.
struct User {
    terminal: Terminal,
    temp: TempDir,
    presses: usize,
}

impl User {
    fn launch(words: &[&str]) -> Self {
        let temp = tempfile::tempdir().unwrap();
        let mut terminal = open_terminal(words, temp.path(), (80, 24));
        if words.contains(&"full-disk") {
            super::demos::stop_the_loop(&mut terminal);
        }
        terminal.see("DO NOT START");
        Self { terminal, temp, presses: 0 }
    }

    /// Waits until the screen offers `hint`, then presses `key`.
    fn follow(&mut self, hint: &str, key: &str) {
        self.terminal.see_wrapped(hint);
        self.terminal.type_keys(key);
        self.presses += 1;
    }

    fn type_value(&mut self, label: &str, value: &str) {
        self.terminal.see(label);
        self.terminal.type_keys(value);
        self.presses += value.len();
    }

    /// Applies the plan on screen. Returns the phrase, if one had to be typed.
    fn apply(&mut self) -> Option<String> {
        self.follow("w Enable changes", "w");
        let phrase = confirmation_phrase(&mut self.terminal);
        match &phrase {
            Some(phrase) => {
                self.type_value("To confirm", phrase);
                self.follow("Enter Apply", ENTER);
            }
            None => self.follow("y Apply", "y"),
        }
        phrase
    }

    fn recover(&mut self) {
        self.follow("Next: press R", "R");
        self.follow("R Next step only", "R");
        self.follow("Enter Review the plan", ENTER);
        self.apply();
        self.terminal.see("SAFE TO START");
    }

    fn finish_within(mut self, budget: usize) {
        assert!(self.presses <= budget, "{} key presses", self.presses);
        self.terminal.type_keys("\x03");
        assert!(self.terminal.end());
    }

    /// Returns the folder of the demo's broker.
    fn broker(&self) -> PathBuf {
        let entries = fs::read_dir(self.temp.path()).unwrap();
        let mut folders = entries.map(|entry| entry.unwrap().path());
        folders.find(|folder| folder.join("data1").exists()).unwrap()
    }

    /// Returns `data1` as the demo sees it. Its full volume is mounted only for its own process.
    fn first_log_dir(&self) -> PathBuf {
        let pid = self.terminal.child.process_id().unwrap();
        PathBuf::from(format!("/proc/{pid}/root{}/data1", self.broker().display()))
    }

    /// Returns the content of every segment, by its path below the broker's folder.
    fn segments(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let broker = self.broker();
        let all = ["data1", "data2"].map(|dir| files(&broker.join(dir)));
        let segments = all.into_iter().flatten();
        segments
            .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
            .map(|path| (path.strip_prefix(&broker).unwrap().to_owned(), fs::read(path).unwrap()))
            .collect()
    }
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let expand = |path: PathBuf| {
        if path.is_dir() { files(&path) } else { vec![path] }
    };
    paths.flat_map(expand).collect()
}

/// Returns the offset after the last batch of a segment, read from the batch headers.
fn end_offset(mut segment: &[u8]) -> Option<u64> {
    let number = |bytes: &[u8]| bytes.iter().fold(0, |sum, &byte| sum << 8 | u64::from(byte));
    let mut end = None;
    while !segment.is_empty() {
        end = Some(number(&segment[..8]) + number(&segment[23..27]) + 1);
        segment = &segment[12 + usize::try_from(number(&segment[8..12])).unwrap()..];
    }
    end
}

#[test]
fn the_first_screen_answers_four_questions_without_a_key() {
    let mut user = User::launch(&["demo"]);
    let answers = ["DO NOT START", "781 records", "payments-1", "% ", " free", "broker 3  down  lag "];
    user.terminal.wait_for("all answers at once", |screen| answers.iter().all(|answer| screen.contains(answer)));
    user.finish_within(0);
}

#[test]
#[ignore = "slow"]
fn recovering_takes_at_most_8_keys() {
    let mut user = User::launch(&["demo"]);
    user.recover();
    let config = user.broker().join("server.properties");
    let words = ["--config", config.to_str().unwrap(), "--kafka-version", "4.4.0", "preflight"];
    let preflight = test_support::program::run(user.temp.path(), &words);
    assert!(preflight.out.contains("SAFE TO START"), "{}", preflight.out);
    user.finish_within(8);
}

#[test]
#[ignore = "slow"]
fn truncating_takes_at_most_15_keys() {
    let mut user = User::launch(&["demo"]);
    let end = |user: &User| {
        let segments = user.segments();
        let of_partition = segments.iter().filter(|segment| segment.0.parent().unwrap().ends_with("orders-1"));
        of_partition.filter_map(|segment| end_offset(segment.1)).max().unwrap()
    };
    let before = end(&user);
    assert!(before > 1000);
    user.follow("T Truncate", "T");
    user.type_value("Truncate a partition", "o");
    user.follow("orders-1", "\x1b[B");
    user.follow("Tab Complete", "\t");
    user.type_value("› Offset", "100");
    user.terminal.see("Deletes");
    user.follow("Enter Review the plan", ENTER);
    user.terminal.see("w Enable changes");
    user.terminal.see_wrapped("Offset 100 is inside a batch");
    let phrase = user.apply().unwrap();
    user.terminal.see_wrapped("The log end offset of orders-1 is now");
    // Kafka truncates at the start of the batch that holds the offset.
    assert!((80..=100).contains(&end(&user)), "{}", end(&user));
    assert_eq!(phrase, (before - end(&user)).to_string());
    user.finish_within(15);
}

/// The recorded leader has other records at these offsets, because it was elected without them.
#[test]
#[ignore = "slow"]
fn a_truncation_promises_no_refetch_of_records_that_diverge_from_the_leader() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (160, 45));
    terminal.see("Next: press R");
    // The leader's log grows. Only once it passes this replica's end do the offsets suggest a copy.
    let end = Instant::now() + TIMEOUT;
    loop {
        terminal.type_keys(":truncate telemetry-0 to-offset 1900\r");
        let screen = terminal.see("w Enable changes");
        assert!(!screen.contains("from the leader"), "{screen}");
        if screen.contains("No other copy has these records.") {
            break;
        }
        assert!(Instant::now() < end, "{screen}");
        terminal.cancel_dialog();
    }
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn freeing_500_kib_takes_at_most_15_keys() {
    use std::os::unix::fs::MetadataExt as _;
    let mut user = User::launch(&["demo", "full-disk"]);
    let allocated = |user: &User| -> u64 {
        let files = files(&user.first_log_dir());
        files.iter().map(|file| file.metadata().unwrap().blocks() * 512).sum()
    };
    let before = allocated(&user);
    user.follow("F Free space", "F");
    user.type_value("› Amount", "500 KiB");
    user.terminal.see("No record is deleted");
    user.follow("Enter Review the plan", ENTER);
    user.apply();
    user.terminal.see("Freed ");
    assert!(before - allocated(&user) >= 500 * 1024);
    user.finish_within(15);
}

#[test]
fn previewing_a_retention_of_one_day_takes_at_most_5_keys() {
    let mut user = User::launch(&["demo"]);
    let before = user.segments();
    user.follow("W Retention", "W");
    user.type_value("› Retention time", "1d");
    user.terminal.wait_for("the amount", |screen| {
        let mut lines = screen.lines();
        screen.contains("= 1 day")
            && !screen.contains("all topics  ")
            && lines.any(|line| line.contains("Would delete") && line.contains("KiB in"))
    });
    assert!(user.segments() == before);
    user.finish_within(5);
}

#[test]
#[ignore = "slow"]
fn undoing_takes_at_most_6_keys() {
    let mut user = User::launch(&["demo"]);
    let before = user.segments();
    user.recover();
    assert!(user.segments() != before);
    user.presses = 0;
    user.follow("Press U to undo", "U");
    user.follow("Enter Review the undo", ENTER);
    user.apply();
    user.terminal.see_wrapped("781 records of payments-1");
    user.terminal.see("press R to salvage");
    assert!(user.segments() == before);
    user.finish_within(6);
}
