//! The Mirror pane.

use super::*;

#[test]
fn the_mirror_demo_ends_with_offset_files_and_a_checklist() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo", "mirror"], temp.path(), (160, 45));
    terminal.see("loses 209 records");
    let screen = terminal.see("fraud-check");
    assert!(screen.contains("stalled"), "{screen}");
    for word in ["RUNNING", "START", "STOPPED", "CHECKING"] {
        assert!(!screen.contains(word), "{screen}");
    }
    terminal.type_keys("f");
    terminal.see("f Write offset files");
    terminal.type_keys("f");
    terminal.see("1. Stop the flow");
    terminal.see("--group billing --reset-offsets");

    let only_entry = |dir: &Path, below: &str| {
        let paths = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path().join(below));
        let mut paths: Vec<_> = paths.filter(|path| path.exists()).collect();
        assert_eq!(paths.len(), 1, "{paths:?}");
        paths.remove(0)
    };
    let file = only_entry(&only_entry(temp.path(), "state/offsets"), "fraud-check.csv");
    // The group had read all 960 records that were copied.
    assert_eq!(std::fs::read_to_string(file).unwrap(), "primary.payments,0,960\n");
    terminal.press_escape();
    let screen = terminal.see("Done here: the offset files are written");
    assert!(!screen.contains("ress f"), "{screen}");
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
fn mirror_without_a_command_shows_what_is_named_and_plans_for_the_flows_target() {
    let temp = tempfile::tempdir().unwrap();
    let demo = krescue::testing::demo::write_mirror(temp.path()).unwrap();
    let source = format!("primary={}", demo.tree.log_dirs[0].display());
    // Naming a broker prevents the chooser, whatever runs on this host.
    let config = demo.tree.config.to_str().unwrap();
    let mm2 = demo.mm2.to_str().unwrap();
    // Both the local cluster and the target are a port of this process that closes every connection.
    let client = test_support::fake_broker::unreachable_cluster(temp.path());
    let properties = std::fs::read_to_string(&client).unwrap();
    let target = properties.trim().replace("bootstrap.servers", "secondary");
    let words = [
        "--config",
        config,
        "--command-config",
        &client,
        "mirror",
        "--mm2",
        mm2,
        "--cluster",
        &source,
        "--cluster",
        &target,
    ];
    let mut terminal = open_terminal(&words, temp.path(), (120, 32));
    terminal.see("secondary: no broker answers");
    terminal.type_keys(":failover set\r");
    terminal.see("secondary does not answer");
    terminal.type_keys("q");
    assert!(terminal.end());
}
