//! The verdict and the checks behind it.

use krescue::testing::demo::write_broker;
use test_support::demo::write_only_copy;
use test_support::fake_broker::unreachable_cluster;
use test_support::fixture::{edit, file_name};
use test_support::host::Host;
use test_support::lock::hold_lock;

use super::*;

/// Names the demo broker's files by their full paths. Its cluster answers from a recording, so nothing opens a connection.
fn with_full_paths(host: Host) -> Host {
    let [config, state] = ["server.properties", "state"].map(|name| host.path(name).display().to_string());
    host.with_options(&["--config", &config, "--state-dir", &state, "--kafka-version", "4.4.0"])
}

/// Returns the broker as it crashed: one corrupt batch before valid records, one zeroed page and one torn write.
fn crashed() -> Host {
    with_full_paths(Host::demo(|home| write_broker(home).unwrap()))
}

fn recovered(decision: &str) -> Host {
    let host = crashed();
    let decide = format!("payments-1={decision}");
    host.run(&["recover", "--hand-over", "verify", "--apply", "--yes-to-all", "--decide", &decide]).exits(0);
    host
}

fn dashboard(host: &Host, more: &[&str]) -> Terminal {
    host.open_terminal(more, (200, 50))
}

/// Returns the newest segment of a partition that holds records.
fn last_segment(host: &Host, partition: &str) -> PathBuf {
    let dirs = ["data1", "data2"].map(|dir| host.path(dir).join(partition));
    let files = dirs.iter().filter_map(|dir| std::fs::read_dir(dir).ok()).flatten();
    let segments = files.map(|file| file.unwrap().path()).filter(|path| {
        path.extension().is_some_and(|extension| extension == "log") && path.metadata().unwrap().len() > 0
    });
    segments.max().unwrap()
}

fn stored_plans(host: &Host) -> usize {
    std::fs::read_dir(host.path("state/plans")).map_or(0, Iterator::count)
}

/// Asserts that `preflight` and the dashboard both give `label` for the same reason, without a key press.
fn assert_both_say(host: &Host, label: &str) {
    let printed = host.run(&["preflight"]).out;
    let headline = printed.lines().next().unwrap();
    let (said, reason) = headline.split_once(": ").unwrap();
    assert_eq!(said, label, "{printed}");
    let mut terminal = dashboard(host, &["--read-only"]);
    let reason = reason.split(". ").next().unwrap().trim_end_matches('.');
    terminal.wait_for(headline, |screen| {
        let header: String = screen.lines().skip(1).take(2).collect();
        header.trim_start().starts_with(label) && !header.contains("checking")
    });
    // The dashboard begins with a capital.
    terminal.see_in_verdict(&reason[1..]);
    terminal.quit_with("q");
}

#[test]
fn dashboard_and_preflight_agree_on_a_clean_host() {
    assert_both_say(&recovered("set-aside"), "SAFE TO START");
}

#[test]
#[ignore = "slow"]
fn dashboard_and_preflight_agree_on_a_torn_tail() {
    let host = recovered("set-aside");
    edit(&last_segment(&host, "orders-1"), |bytes| {
        bytes.extend_from_within(..70);
    });
    assert_both_say(&host, "START WITH CARE");
}

#[test]
fn dashboard_and_preflight_agree_on_a_corrupt_batch() {
    assert_both_say(&with_full_paths(Host::demo(write_only_copy)), "DO NOT START");
}

#[test]
fn dashboard_and_preflight_agree_on_a_corrupt_batch_that_kafka_refetches() {
    assert_both_say(&crashed(), "START WITH CARE");
}

#[test]
#[ignore = "slow"]
fn dashboard_and_preflight_agree_on_a_corrupt_batch_that_was_left() {
    assert_both_say(&recovered("leave"), "START WITH CARE");
}

#[test]
#[ignore = "slow"]
fn dashboard_and_preflight_agree_on_a_damaged_metadata_log() {
    let host = recovered("set-aside");
    let segment = last_segment(&host, "__cluster_metadata-0");
    std::fs::write(segment.with_file_name("quorum-state"), "{").unwrap();
    assert_both_say(&host, "DO NOT START");
}

#[test]
#[ignore = "slow"]
fn dashboard_and_preflight_agree_on_a_bad_config() {
    let host = recovered("set-aside");
    edit(&host.path("server.properties"), |text| {
        text.extend(b"\nlog.retention.ms=7d\n");
    });
    assert_both_say(&host, "DO NOT START");
}

#[test]
#[ignore = "slow"]
fn a_config_that_breaks_later_withdraws_the_all_clear() {
    let host = recovered("set-aside");
    let mut terminal = dashboard(&host, &[]);
    terminal.see("SAFE TO START");
    edit(&host.path("server.properties"), |text| {
        text.extend(b"\nlog.retention.ms=7d\n");
    });
    terminal.see("DO NOT START");
    terminal.quit_with("q");
}

#[test]
#[ignore = "slow"]
fn the_check_changes_nothing_and_stores_no_plan() {
    if !alone() {
        return;
    }
    let host = crashed();
    let watches = ["data1", "data2"].map(|dir| Watch::over(&host.path(dir)));
    let mut terminal = dashboard(&host, &[]);
    terminal.type_keys("7");
    terminal.see("Checked 19 partitions");
    terminal.see("payments-1: Corrupt batch");
    terminal.type_keys("1r7");
    terminal.wait_for("second check", |screen| screen.matches("Checked 19 partitions").count() == 2);
    terminal.quit_with("q");
    assert_eq!(stored_plans(&host), 0);
    for watch in watches {
        assert_eq!(watch.changes(), Vec::<String>::new());
    }
}

#[test]
#[ignore = "slow"]
fn a_recovery_uses_the_plan_of_the_check() {
    let host = recovered("set-aside");
    edit(&last_segment(&host, "orders-1"), |bytes| {
        bytes.extend_from_within(..70);
    });
    let log = host.path("krescue.log");
    let mut terminal = dashboard(&host, &["--log-file", log.to_str().unwrap()]);
    terminal.see("START WITH CARE");
    terminal.type_keys(":recover\r");
    // Esc in the progress dialog would stop the planning.
    terminal.see("d Details");
    terminal.cancel_dialog();
    terminal.quit_with("q");
    // The engine logs each scan when it begins.
    let log = std::fs::read_to_string(log).unwrap();
    // The plan reads at most the damaged partition again.
    let again = log.matches("Scanning 1 partition ").count();
    assert_eq!(log.matches("Scanning ").count() - again, 1, "{log}");
}

/// Returns a log dir whose scan takes far longer than a test: its 2,048 partitions are links to one large segment.
fn endless_scan() -> (Tree, Terminal) {
    let tree = Tree::t4();
    let batches = (0..400).map(|number| test_support::fixture::segment(number * 1000));
    tree.write("large", batches.collect::<Vec<_>>().concat());
    for number in 0..2048 {
        let dir = tree.path(&format!("d1/u-{number}"));
        std::fs::create_dir(&dir).unwrap();
        for name in ["partition.metadata", "leader-epoch-checkpoint"] {
            std::fs::copy(tree.path("d1/t-0").join(name), dir.join(name)).unwrap();
        }
        std::fs::File::create(dir.join(file_name(0, "index"))).unwrap();
        std::fs::hard_link(tree.path("large"), dir.join(file_name(0, "log"))).unwrap();
    }
    let dir = tree.path("d1");
    let state = tree.path("state");
    let options = [
        ["--log-dirs", dir.to_str().unwrap()],
        ["--state-dir", state.to_str().unwrap()],
        ["--kafka-version", "4.4.0"],
        ["--threads", "1"],
    ];
    let mut terminal = open_terminal(options.as_flattened(), &tree.path("."), (120, 32));
    terminal.see("Scanning the partitions for damage");
    (tree, terminal)
}

#[test]
#[ignore = "slow"]
fn the_check_stops_when_the_broker_starts_and_runs_again_when_it_stops() {
    let (tree, mut terminal) = endless_scan();
    let lock = hold_lock(&tree.path("d1"));
    terminal.see("RUNNING");
    terminal.type_keys("7");
    terminal.see("The check was stopped before its end.");
    drop(lock);
    terminal.see("Scanning the partitions for damage");
    terminal.quit_with("q");
}

#[test]
#[ignore = "slow"]
fn a_plan_for_one_partition_does_not_wait_for_the_check() {
    let (_tree, mut terminal) = endless_scan();
    terminal.type_keys(":truncate t-0 to-offset 3500\r");
    // The planner reads the partition before it refuses to truncate the only known copy.
    let screen = terminal.see("Cannot truncate t-0");
    assert!(screen.contains("CHECKING"), "{screen}");
    terminal.type_keys(":stop\r");
    terminal.see("START WITH CARE");
    terminal.quit_with("q");
}

#[test]
fn preflight_and_verify_can_be_run_from_the_screen() {
    if !alone() {
        return;
    }
    let tree = Tree::t4();
    std::fs::create_dir(tree.path("d1/lost+found")).unwrap();
    // Below the recovery point, where startup does not read.
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[100] ^= 1);
    let dir = tree.path("d1");
    let watch = Watch::over(&dir);
    let state = tree.path("state");
    let words = ["--read-only", "--state-dir", state.to_str().unwrap()];
    let words = [&words[..], &["--log-dirs", dir.to_str().unwrap()]].concat();
    let mut terminal = open_terminal(&words, &tree.path("."), (120, 32));
    terminal.see("DO NOT START");
    terminal.type_keys(":preflight\r");
    terminal.see("Preflight found 1 startup failure");
    terminal.type_keys(":verify\r");
    terminal.see("1 partition has problems");
    terminal.type_keys("7");
    terminal.see("t-0: Corrupt batch");
    terminal.type_keys("q");
    assert!(terminal.end());
    assert_eq!(watch.changes(), Vec::<String>::new());
}

#[test]
#[ignore = "slow"]
fn a_read_only_verify_withdraws_the_all_clear() {
    let host = recovered("set-aside");
    // Only a verify reads a flushed segment of a partition without transactions.
    edit(&host.path("data1/clicks-1").join(file_name(6572, "log")), |bytes| bytes[100] ^= 1);
    let mut terminal = dashboard(&host, &["--read-only"]);
    terminal.see("SAFE TO START");
    terminal.type_keys(":verify\r");
    terminal.see("START WITH CARE  clicks-1 is damaged");
    terminal.quit_with("q");
}

#[test]
#[ignore = "slow"]
fn keys_are_answered_while_a_broker_is_waited_for() {
    let tree = Tree::t4();
    // Each is waited for in turn: together for longer than this test waits for a screen.
    let silent = [(); 20].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let list = silent.each_ref().map(|peer| peer.local_addr().unwrap().to_string());
    let list = list.join(",");
    let dir = tree.path("d1");
    let words = ["--bootstrap", &list, "--log-dirs", dir.to_str().unwrap()];
    let mut terminal = open_terminal(&words, &tree.path("."), (120, 32));
    // The check does not wait for the brokers either.
    terminal.see("START WITH CARE");
    terminal.type_keys(":write\r");
    let screen = terminal.see("WRITE ENABLED");
    assert!(!screen.contains("No answer from the cluster"), "{screen}");
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
fn a_recording_keeps_the_volumes_and_what_a_verify_found() {
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    let file = temp.path().join("r.jsonl").display().to_string();
    let config = temp.path().join("server.properties");
    let client = unreachable_cluster(temp.path());
    let options = [["--config", config.to_str().unwrap()], ["--command-config", &client], ["--record", &file]];
    let mut terminal = open_terminal(options.as_flattened(), temp.path(), (117, 32));
    terminal.wait_for("recorded volumes", |_| {
        std::fs::read_to_string(&file).is_ok_and(|text| text.contains("\"volumes\":{"))
    });
    terminal.type_keys(":verify\r");
    terminal.see("Verified ");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
    let told = run(temp.path(), &["replay", &file]).exits(0).out;
    for what in
        ["iB free", "data1/payments-1: Corrupt batch at offsets 333 to 334", "checksum mismatch", "with findings"]
    {
        assert!(told.contains(what), "{what}: {told}");
    }
    let mut terminal = open_terminal(&["replay", &file], temp.path(), (117, 32));
    terminal.see("recording ends here");
    terminal.type_keys("4");
    terminal.see("online");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn a_duplicate_partition_is_not_shown_as_empty() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "t-0", 4);
    let dirs = format!("--log-dirs={0}/d1,{0}/d2", tree.path(".").display());
    let state = format!("--state-dir={}", tree.path("state").display());
    let mut terminal = open_terminal(&[&dirs, &state], &tree.path("."), (160, 45));
    terminal.see("DO NOT START");
    terminal.see("2 cannot load");
    let screen = terminal.see("1 partition  unknown");
    assert!(!screen.contains("0 B  Cannot load"), "{screen}");
}
