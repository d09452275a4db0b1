//! An operator who only presses the key on the `Next:` line, at 80x24.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use krescue::demo::write_crashed;
use krescue::testing::demo::write_broker;
use tempfile::TempDir;
use test_support::fake_broker::unreachable_cluster;
use test_support::lock::{hold_lock, hold_lock_as_broker};
use test_support::namespace::mount_tmpfs;
use test_support::release::hide_release;
use test_support::terminal::{confirmation_phrase, shows_whole};

use super::*;

const SIZE: (u16, u16) = (80, 24);
const START: &str = "Next: start the broker";
const START_WITH_CARE: &str = "Next: press 2 for details, or start the broker";

/// Presses R and accepts what is preselected, up to the plan. Returns the screen with the plan.
fn open_next_step(terminal: &mut Terminal) -> String {
    terminal.see("Next: press R to ");
    terminal.open_step();
    let is_plan = |screen: &str| screen.contains("c Show command");
    let mut answered = None;
    loop {
        let title = |screen: &str| screen.lines().find(|line| line.contains("┌ Repair ")).map(str::to_owned);
        let screen = terminal.wait_for("options or plan", |screen| {
            is_plan(screen) || screen.contains("(best)") && title(screen) != answered
        });
        if is_plan(&screen) {
            return screen;
        }
        assert!(screen.lines().any(|line| line.contains('›') && line.contains("(best)")), "{screen}");
        answered = title(&screen);
        terminal.type_keys("\r");
    }
}

/// Applies the plan on screen. Returns the screen while the confirmation is open.
fn apply(terminal: &mut Terminal) -> String {
    terminal.see("w Enable changes");
    terminal.type_keys("w");
    let phrase = confirmation_phrase(terminal);
    let screen = terminal.text();
    terminal.type_keys(&phrase.map_or("y".to_owned(), |phrase| format!("{phrase}\r")));
    screen
}

/// Takes each next step until the broker may start. Returns the screen of each confirmation.
fn follow(terminal: &mut Terminal) -> Vec<String> {
    follow_with(terminal, |_| {})
}

/// Also calls `on_plan` while each plan is open.
fn follow_with(terminal: &mut Terminal, mut on_plan: impl FnMut(&mut Terminal)) -> Vec<String> {
    let step = |screen: &str| screen.lines().find(|line| line.contains("Next: ")).map(|line| line.trim().to_owned());
    let mut confirmed = Vec::new();
    let mut taken = Vec::new();
    loop {
        let screen = terminal.wait_for("a new next step", |screen| {
            let is_step = [START, START_WITH_CARE, "press B to start", "Next: press B", "Next: press R"]
                .iter()
                .any(|words| step(screen).is_some_and(|line| line.contains(words)));
            // A small volume that was freed holds less than an hour of its growth.
            let may_refill = shows_whole(screen, "may soon be full.")
                && screen.contains("Next: read the findings, then start the broker");
            (is_step || may_refill) && !taken.contains(&step(screen))
        });
        if !screen.contains("Next: press R") {
            assert!(!screen.contains("DO NOT START"), "{screen}");
            return confirmed;
        }
        taken.push(step(&screen));
        open_next_step(terminal);
        on_plan(terminal);
        confirmed.push(apply(terminal));
    }
}

/// Returns the content of each segment of the topics, by partition and file name.
fn segments(broker: &Path) -> BTreeMap<(String, String), Vec<u8>> {
    let names = |dir: &Path| -> Vec<String> {
        let entries = fs::read_dir(dir).into_iter().flatten();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    };
    let mut segments = BTreeMap::new();
    for dir in ["data1", "data2"].map(|name| broker.join(name)) {
        let is_topic = |name: &String| !name.contains('.') && !name.starts_with("__cluster_metadata");
        for partition in names(&dir).into_iter().filter(is_topic) {
            let files = names(&dir.join(&partition)).into_iter();
            for file in files.filter(|name| Path::new(name).extension() == Some("log".as_ref())) {
                let bytes = fs::read(dir.join(&partition).join(&file)).unwrap();
                segments.insert((partition.clone(), file), bytes);
            }
        }
    }
    segments
}

/// Checks that a confirmation names what `partition` loses, and that the details list only a torn batch or expired records.
fn is_named_as_harmless(partition: &str, confirmed: &str, details: &str) -> bool {
    let flat = |text: &str| text.replace(['│', '┃'], " ").split_whitespace().collect::<Vec<_>>().join(" ");
    let confirmed = flat(confirmed);
    let details = flat(details);
    let is_named_after = |phrase: &str| {
        let mut sentences = confirmed.split(phrase).skip(1);
        sentences.any(|sentence| sentence.split(['.', ',']).next().unwrap().split(' ').any(|word| word == partition))
    };
    let parts: Vec<_> = details.split(&format!(" of {partition} (")).collect();
    parts.len() > 1
        && parts.windows(2).all(|around| {
            let facts = around[1].split(')').next().unwrap();
            around[0].ends_with("incomplete last batch") && is_named_after("trims ")
                || facts.contains("expired") && is_named_after("expired segments of ")
        })
}

/// Follows a demo to its start. The confirmations must name each partition that loses bytes, and show all of `told`.
/// Returns the details of the plans.
fn assert_demo_can_start(words: &[&str], steps: usize, told: &[&str]) -> String {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&[&["demo"], words].concat(), temp.path(), SIZE);
    terminal.see("Next: ");
    let folders = fs::read_dir(temp.path()).unwrap().map(|entry| entry.unwrap().path());
    let broker = folders.into_iter().find(|folder| folder.join("data1").exists()).unwrap();
    // A full volume is mounted only for the demo's own process.
    let pid = terminal.child.process_id().unwrap();
    let broker = PathBuf::from(format!("/proc/{pid}/root{}", broker.display()));
    assert_can_start(terminal, &broker, steps, told)
}

/// Does the same for any dashboard of the folder `broker`.
fn assert_can_start(mut terminal: Terminal, broker: &Path, steps: usize, told: &[&str]) -> String {
    let before = segments(broker);
    assert!(!before.is_empty());
    let mut details = String::new();
    let confirmed = follow_with(&mut terminal, |terminal| {
        terminal.type_keys("d");
        details += &terminal.see("d Hide");
    });
    let after = segments(broker);
    terminal.quit_with("\x03");

    let all = confirmed.join("\n");
    assert_eq!(confirmed.len(), steps, "{all}");
    // A salvage that corrects a flipped bit changes one byte, and loses nothing.
    let is_kept = |old: &Vec<u8>, new: &Vec<u8>| {
        old.len() == new.len() && old.iter().zip(new).filter(|(a, b)| a != b).count() <= 1
    };
    let changed = before.iter().filter(|(key, old)| !after.get(key).is_some_and(|new| is_kept(old, new)));
    let lost: BTreeSet<&String> = changed.map(|((partition, _), _)| partition).collect();
    let is_counted = shows_whole(&all, "No other copy has these records")
        && shows_whole(&details, &format!("and {} other partitions has these records", lost.len().saturating_sub(1)));
    for partition in &lost {
        let listed = format!(" of {partition} (");
        assert!(
            is_counted || shows_whole(&all, &listed) || is_named_as_harmless(partition, &all, &details),
            "{partition} of {lost:?}\n{all}\n{details}"
        );
    }
    for text in told {
        assert!(shows_whole(&all, text), "{text}\n{all}");
    }
    details
}

fn assert_crash_is_repaired(follow: impl FnOnce(&[&str]) -> String) {
    let own = ["At least 5 records of orders-2 (from offset 1,888, corrupt,", "Kafka refetches them from the leader."];
    let details = follow(&own);
    for text in [
        "The incomplete last batch of notifications-0 (from offset 1,494,",
        "Kafka fetches the records of orders-2 and notifications-0 again from the leader.",
        "37 records of telemetry-0 (offsets 1,894 to 1,930)",
    ] {
        assert!(shows_whole(&details, text), "{text}\n{details}");
    }
}

#[test]
#[ignore = "slow"]
fn the_crashed_demo_ends_with_a_broker_that_may_start() {
    assert_crash_is_repaired(|told| assert_demo_can_start(&["crashed"], 1, told));
}

#[test]
#[ignore = "slow"]
fn the_retention_demo_ends_with_a_broker_that_may_start() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo", "retention"], temp.path(), SIZE);
    terminal.see("SAFE TO START");
    terminal.see("› clicks ");
    terminal.type_keys("\r");
    terminal.see("› clicks-0");
    terminal.type_keys("W");
    terminal.see("Retention time");
    terminal.type_keys("1d\r");
    terminal.see("w Enable changes");
    let plan = apply(&mut terminal);
    assert!(shows_whole(&plan, "records of clicks-0 ("), "{plan}");
    assert!(plan.contains("Unchanged."), "{plan}");
    terminal.see_wrapped("The setting is unchanged.");
    terminal.see("Next: press B");
    terminal.wait_for("freed space", |screen| screen.contains("Freed ") && screen.contains("SAFE TO START"));
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_crash_on_a_full_disk_ends_with_a_broker_that_may_start() {
    if inside() {
        let (temp, terminal) = demos::damaged_and_full(SIZE);
        assert_crash_is_repaired(|told| assert_can_start(terminal, temp.path(), 2, told));
    }
}

#[test]
fn the_metadata_demo_ends_with_a_broker_that_may_start() {
    assert_demo_can_start(&["metadata"], 1, &["ACLs, SCRAM credentials, quotas"]);
}

#[test]
#[ignore = "slow"]
fn the_large_demo_ends_with_a_broker_that_may_start() {
    let told = [
        "At least 1 record of orders-2 (from offset 247,",
        "records of audit-12 and 8 other partitions",
        "Not read yet by audit-0",
    ];
    assert_demo_can_start(&["large", "--size", "24MiB"], 1, &told);
}

#[test]
#[ignore = "slow"]
fn the_key_of_a_recorded_demo_opens_the_pane_that_it_names() {
    for (demo, key, pane) in [("boot", "2", "┌ 2 Recovery"), ("cluster", "5", "┌ 5 Replicas")] {
        let temp = tempfile::tempdir().unwrap();
        let mut terminal = open_terminal(&["demo", demo], temp.path(), SIZE);
        terminal.see("Demo: ");
        terminal.type_keys("7");
        terminal.see("┌ 7 Log");
        terminal.wait_for("the key", |screen| {
            screen.lines().any(|line| line.contains("Next: ") && line.contains(&format!("press {key} ")))
        });
        terminal.type_keys(key);
        terminal.see(pane);
        terminal.quit_with("\x03");
    }
}

/// Writes the log dirs of a crashed broker that is the only one of its cluster.
fn sole_replicas() -> TempDir {
    let home = tempfile::tempdir().unwrap();
    write_crashed(home.path()).unwrap();
    home
}

fn open(home: &Path, more: &[&str]) -> Terminal {
    let dirs = format!("{0}/data1,{0}/data2", home.display());
    let client = unreachable_cluster(home);
    let words = ["--log-dirs", &dirs, "--command-config", &client];
    open_terminal(&[&words, more].concat(), home, SIZE)
}

#[test]
#[ignore = "slow"]
fn a_lost_tail_of_a_sole_replica_is_accepted_after_the_recovery() {
    let home = sole_replicas();
    let checkpoint = home.path().join("data1/replication-offset-checkpoint");
    let text = fs::read_to_string(&checkpoint).unwrap();
    // The log ends at offset 265.
    fs::write(checkpoint, text.replace("orders 1 256", "orders 1 300")).unwrap();
    let mut terminal = open(home.path(), &["--kafka-version", "4.4.0"]);
    let confirmed = follow(&mut terminal);
    let last = confirmed.last().unwrap();
    assert!(last.contains("Accept the loss"), "{last}");
    assert!(shows_whole(last, "least 35 records of orders-1 (from offset 265"), "{last}");
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_startup_problem_is_fixed_before_the_recovery() {
    let home = sole_replicas();
    fs::write(home.path().join("data1/recovery-point-offset-checkpoint"), "0\n2\n").unwrap();
    fs::write(home.path().join("data1/orders-1/leader-epoch-checkpoint"), "x").unwrap();
    let mut terminal = open(home.path(), &["--kafka-version", "4.4.0"]);
    let confirmed = follow(&mut terminal);
    assert!(confirmed[0].contains("┌ Fix startup problems"), "{confirmed:#?}");
    assert!(confirmed[1].contains("┌ Recover the broker"), "{confirmed:#?}");
    terminal.quit_with("\x03");
}

fn type_version(terminal: &mut Terminal) {
    terminal.see("Which Kafka version will start?");
    terminal.type_keys("9.9\r");
    terminal.see("krescue was not tested with Kafka 9.9.0.");
    terminal.type_keys("\x154.4.0\r");
}

#[test]
#[ignore = "slow"]
fn an_unknown_version_is_asked_for_and_the_step_follows() {
    let home = sole_replicas();
    hide_release(&home.path().join("data1"));
    let mut terminal = open(home.path(), &[]);
    terminal.see("Next: press R to enter the broker's Kafka version.");
    terminal.open_step();
    type_version(&mut terminal);
    terminal.see("› Salvage the damaged batches (best)");
    terminal.type_keys("\r");
    apply(&mut terminal);
    terminal.see("Recovered ");
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn the_choices_outlast_the_question_for_the_version() {
    let home = sole_replicas();
    hide_release(&home.path().join("data1"));
    let mut terminal = open(home.path(), &[]);
    terminal.see("Next: press R");
    terminal.type_keys(":cut-here payments-1\r");
    let loss = "72 records of payments-1";
    let screen = terminal.see("The broker's Kafka version is unknown.");
    assert!(shows_whole(&screen, loss) && !screen.contains("w Enable"), "{screen}");
    terminal.type_keys("\r");
    type_version(&mut terminal);
    assert!(shows_whole(&apply(&mut terminal), loss));
    terminal.see_wrapped("payments-1 has a gap in its offsets.");
    terminal.quit_with("\x03");
}

#[test]
fn a_key_that_is_pressed_during_the_check_opens_its_step() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo", "metadata"], temp.path(), SIZE);
    terminal.see("STOPPED");
    terminal.type_keys("r");
    terminal.open_step();
    terminal.see("┌ Repair the metadata log");
    terminal.quit_with("\x03");
}

#[test]
fn a_read_only_session_stores_no_plan_for_its_step() {
    let home = tempfile::tempdir().unwrap();
    let config = write_broker(home.path()).unwrap().config;
    let state = home.path().join("kept");
    let words = ["--config", config.to_str().unwrap(), "--state-dir", state.to_str().unwrap()];
    let words = [&words[..], &["--kafka-version", "4.4.0", "--read-only"]].concat();
    let mut terminal = open_terminal(&words, home.path(), SIZE);
    terminal.see_wrapped("This session cannot apply it.");
    assert!(open_next_step(&mut terminal).contains("Changes cannot be enabled"));
    terminal.quit_with("\x03");
    assert!(!state.join("plans").exists());
}

/// Returns a broker whose log dir `d2` is on a full volume with a stale file, and its dashboard. It runs while `served` is locked.
fn running_with_full_volume(served: &str) -> (Tree, fs::File, Terminal) {
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("d2"), "size=2m");
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "u-0", 1);
    let stale = tree.path("d2/u-0/00000000000000000007.log.deleted");
    assert!(fs::write(stale, vec![7; 4 << 20]).is_err());
    let lock = hold_lock(&tree.path(served));
    let dirs = format!("{},{}", tree.path("d1").display(), tree.path("d2").display());
    let words = ["--log-dirs", &dirs, "--kafka-version", "4.4.0"];
    let terminal = open_terminal(&words, &tree.path("."), SIZE);
    (tree, lock, terminal)
}

#[test]
fn a_full_log_dir_that_is_offline_is_cleaned_up_beside_the_broker() {
    if !inside() {
        return;
    }
    let (tree, _lock, mut terminal) = running_with_full_volume("d1");
    let screen = terminal.see("Next: press R to free ");
    assert!(screen.contains("DISK FULL") && !screen.contains("press W"), "{screen}");
    assert!(shows_whole(&screen, "runs no retention there."), "{screen}");
    open_next_step(&mut terminal);
    apply(&mut terminal);
    terminal.wait_for("space", |screen| screen.contains("Freed ") && !screen.contains("DISK FULL"));
    assert!(!tree.path("d2/u-0/00000000000000000007.log.deleted").exists());
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_full_log_dir_that_is_served_waits_for_kafka_to_remove_deleted_segments() {
    if !inside() {
        return;
    }
    let (tree, _lock, mut terminal) = running_with_full_volume("d2");
    for command in ["status", "preflight"] {
        let words = ["--log-dirs", "d1,d2", "--kafka-version", "4.4.0", command, "--json"];
        let line = run(&tree.path("."), &words).lines().pop().unwrap();
        assert_eq!(line["health"], "disk_full", "{line}");
    }
    assert!(terminal.see("Next: wait. Kafka is freeing space.").contains("DISK FULL"));
    terminal.quit_with("\x03");
}

/// Returns a broker whose volume is nearly full of two heap dumps outside the log dir, and its dashboard.
fn with_heap_dumps(is_running: bool) -> (Tree, impl Sized, Terminal) {
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("v"), "size=16m");
    tree.add_log_dir("v/d2", 2);
    tree.add_partition("v/d2", "u-0", 1);
    fs::create_dir(tree.path("v/dumps")).unwrap();
    fs::write(tree.path("v/dumps/large.hprof"), vec![7; 12 << 20]).unwrap();
    fs::write(tree.path("v/dumps/small.hprof"), vec![7; 3 << 20]).unwrap();
    let dir = tree.path("v/d2");
    let state = tree.path("state");
    let lock = is_running.then(|| hold_lock_as_broker(&dir));
    let words =
        ["--state-dir", state.to_str().unwrap(), "--log-dirs", dir.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let terminal = open_terminal(&words, &tree.path("."), SIZE);
    (tree, lock, terminal)
}

fn dumps(tree: &Tree) -> [bool; 2] {
    ["large", "small"].map(|name| tree.path(&format!("v/dumps/{name}.hprof")).exists())
}

#[test]
#[ignore = "slow"]
fn four_keys_free_a_running_broker_of_a_heap_dump() {
    if !inside() {
        return;
    }
    let (tree, _lock, mut terminal) = with_heap_dumps(true);
    for (text, key) in [("Next: press R to delete large.hprof", "F"), ("No record is lost.", "\r")] {
        terminal.see(text);
        terminal.type_keys(key);
    }
    terminal.see("w Enable changes");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal), None);
    terminal.type_keys("y");
    terminal.wait_for("space", |screen| screen.contains("Freed ") && !screen.contains("DISK F"));
    assert_eq!(dumps(&tree), [false, true]);
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn only_the_marked_heap_dump_is_deleted() {
    if !inside() {
        return;
    }
    for is_running in [false, true] {
        let (tree, _lock, mut terminal) = with_heap_dumps(is_running);
        let files = || fs::read_dir(tree.path("v/d2/u-0")).unwrap().count();
        let before = files();
        for (text, keys) in [
            ("4 Volumes", "4"),
            ("15.0 MiB", "\r"),
            ("› other files", "\r"),
            ("› dumps/", "\r"),
            ("small.hprof", "j F"),
            ("Frees 3.00 MiB", "\r"),
        ] {
            terminal.see(text);
            terminal.type_keys(keys);
        }
        terminal.see("w Enable changes");
        apply(&mut terminal);
        terminal.see("Freed ");
        assert_eq!((dumps(&tree), files()), ([true, false], before));
        terminal.quit_with("\x03");
    }
}
