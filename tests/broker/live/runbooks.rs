//! The steps of the runbooks that need a running cluster, as they are written.

use test_support::examples::{check_output, commands_under};
use test_support::real_kafka::trio::Trio;

use super::cluster_changes::becomes;

on_each_release!(the_runbooks_work);

/// Runs each command of both runbooks, and answers yes to every confirmation.
fn the_runbooks_work(trio: &mut Trio) {
    super::create_clicks(trio);
    let mut ran = Vec::new();
    for (page, heading) in [("follower-behind", "## Steps"), ("changing-retention", "## On a running cluster")] {
        for (index, command) in commands_under(page, heading) {
            let words = command.strip_prefix("krescue ").unwrap();
            let mut words: Vec<&str> = words.split_whitespace().collect();
            if words.last() == Some(&"--apply") {
                words.push("--yes-to-all");
            }
            // No broker belongs to this host.
            if words.contains(&"--wait-in-sync") {
                words.extend(["--broker", "3"]);
            }
            let told = trio.krescue(&words);
            assert!(matches!(told.exit, 0 | 3), "{command}: {} {}", told.out, told.err);
            // The pages show the demo's output for the commands that only read.
            if command.contains("--set") || command.contains("--restore") {
                check_output(page, index, &told.out);
            }
            ran.push(command.clone());
            if command.ends_with("file.delete.delay.ms=0 --apply") {
                becomes(trio, "config topic clicks retention.ms", "DYNAMIC_TOPIC_CONFIG 3600000");
            }
        }
    }
    assert_eq!(ran.len(), 7, "{ran:?}");
    becomes(trio, "config topic clicks retention.ms", "DYNAMIC_TOPIC_CONFIG 86400000");
}
