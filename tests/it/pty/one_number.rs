//! One fact has one number, on every screen of a demo and in every command.

use std::collections::BTreeSet;
use std::ops::Range;

use test_support::fake_broker::unreachable_cluster;
use test_support::terminal::confirmation_phrase;

use super::demos::demo;
use super::*;

const SIZE: (u16, u16) = (160, 45);

/// Returns the numbers of `text` that are in `range` and are followed by one of `units`.
fn numbers(text: &str, range: Range<f64>, units: &[&str]) -> BTreeSet<String> {
    let words: Vec<_> = text.split([' ', '\n', '(']).filter(|word| !word.is_empty()).collect();
    let pairs = words.windows(2).filter(|pair| {
        let number = pair[0].replace(',', "").parse::<f64>();
        number.is_ok_and(|number| range.contains(&number)) && units.iter().any(|unit| pair[1].starts_with(unit))
    });
    pairs.map(|pair| pair[0].to_owned()).collect()
}

/// Kafka cuts offsets 1,660 to 2,440 of payments-1: 781 records, of which 773 are valid and 775 checkpointed.
fn assert_counts_the_cut(text: &str) {
    let counts = numbers(text, 600.0..900.0, &["record", "valid", "offset"]);
    assert_eq!(Vec::from_iter(counts), ["781"], "{text}");
    let lines = text.lines().filter(|line| line.contains("781"));
    let sizes = numbers(&lines.collect::<Vec<_>>().join("\n"), 78.0..82.0, &["KiB"]);
    assert!(sizes.iter().all(|size| size == "80.2"), "{text}");
}

/// Returns the size that follows `words`.
fn size_after(text: &str, words: &str) -> String {
    let rest = text.split_once(words).unwrap_or_else(|| panic!("{words}: {text}")).1;
    format!("{}iB", rest.split_once("iB").unwrap().0.trim())
}

#[test]
#[ignore = "slow"]
fn every_command_gives_the_cut_one_count() {
    let home = tempfile::tempdir().unwrap();
    let tree = test_support::demo::write_only_copy(home.path());
    for command in
        ["preflight", "preflight --verbose", "recover", "recover --verbose", "recover --decide payments-1=like-kafka"]
    {
        let mut words = vec!["--config", tree.config.to_str().unwrap(), "--kafka-version", "4.4.0"];
        words.extend(command.split(' '));
        assert_counts_the_cut(&run(home.path(), &words).out);
    }
}

#[test]
#[ignore = "slow"]
fn the_commands_and_the_dashboard_count_the_same_partitions() {
    let home = tempfile::tempdir().unwrap();
    let tree = test_support::demo::write_only_copy(home.path());
    let config = tree.config.to_str().unwrap();
    for command in ["status", "scan", "recover"] {
        let out = run(home.path(), &["--config", config, "--kafka-version", "4.4.0", command]).out;
        let dirs = out.lines().filter(|line| line.starts_with('/') && line.contains("unclean"));
        let counts = dirs.filter_map(|line| line.split(' ').find_map(|word| word.parse::<u64>().ok()));
        assert_eq!(counts.sum::<u64>(), 19, "{out}");
    }
    let (_temp, mut terminal) = demo(&[], SIZE);
    terminal.see("Next: press R");
    terminal.type_keys("7");
    terminal.see("checked 19 partitions");
}

#[test]
#[ignore = "slow"]
fn status_repeats_the_total_of_preflight_once_a_plan_has_counted_it() {
    let home = tempfile::tempdir().unwrap();
    let tree = test_support::demo::write_only_copy(home.path());
    let config = tree.config.to_str().unwrap();
    let [preflight, _, status] = ["preflight", "recover", "status"]
        .map(|command| run(home.path(), &["--config", config, "--kafka-version", "4.4.0", command]).out);
    for out in [preflight, status] {
        assert!(out.contains("Kafka would delete 781 records of payments-1."), "{out}");
    }
}

#[test]
#[ignore = "slow"]
fn every_screen_gives_the_cut_one_count() {
    let (_temp, mut terminal) = demo(&[], SIZE);
    assert_counts_the_cut(&terminal.see("Next: press R"));
    for (keys, awaited) in [
        ("2", "› payments-1"),
        ("R", "R Next step only"),
        ("R", "(best)"),
        ("jj\r", "w Enable changes"),
        ("d", "d Hide"),
        ("V", "OFFSET"),
    ] {
        terminal.type_keys(keys);
        assert_counts_the_cut(&terminal.see(awaited));
    }
    terminal.press_escape();
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    assert_counts_the_cut(&terminal.see_wrapped("Press U to undo"));
    assert_counts_the_cut(&terminal.see_wrapped("that loss was accepted"));
}

#[test]
#[ignore = "slow"]
fn a_bound_stays_a_bound_after_the_job() {
    let home = tempfile::tempdir().unwrap();
    krescue::demo::write_crashed(home.path()).unwrap();
    let dirs = format!("{0}/data1,{0}/data2", home.path().display());
    let client = unreachable_cluster(home.path());
    let words = ["--log-dirs", &dirs, "--command-config", &client, "--kafka-version", "4.4.0"];
    let mut terminal = open_terminal(&words, home.path(), (200, 50));
    terminal.see("Next: press R");
    // Offsets 5 to 246 are valid, and the corrupt batch after them has an unknown number of records.
    terminal.type_keys(":truncate orders-2 5\r");
    terminal.see("At least 242 records");
    confirm(&mut terminal);
    let is_summary = |line: &str| line.contains("Changed 1 partition") && line.contains("Deleted at least 242 records");
    terminal.wait_for("the job's summary", |screen| screen.lines().any(is_summary));
}

#[test]
#[ignore = "slow"]
fn the_step_the_form_the_plan_and_the_result_free_the_same_size() {
    if !inside() {
        return;
    }
    let (_temp, mut terminal) = demos::damaged_and_full(SIZE);
    let first = terminal.see("Next: press R");
    let size = size_after(&first, "R to free ");
    assert!(!first.contains("be freed"), "{first}");
    terminal.type_keys("F");
    assert_eq!(size_after(&terminal.see("Frees "), "Frees "), size);
    terminal.cancel_dialog();
    terminal.open_step();
    assert_eq!(size_after(&terminal.see("w Enable changes"), "┌ Free "), size);
    terminal.see("7 expired segments");
    assert!(first.contains("and lose only expired records"), "{first}");
    terminal.type_keys("w");
    assert_eq!(confirmation_phrase(&mut terminal), Some(format!("free {size}")));
    // The phrase of earlier releases still confirms.
    terminal.type_keys("6 partitions\r");
    assert_eq!(size_after(&terminal.see("Press U to undo"), "Freed "), size);
}

#[test]
fn the_retention_form_and_its_plan_agree() {
    let (_temp, mut terminal) = demo(&["retention"], SIZE);
    terminal.see("SAFE TO START");
    terminal.see("delete now");
    terminal.type_keys("W");
    terminal.see("changes no setting");
    terminal.type_keys("1d");
    let form = terminal.see("= 1 day");
    terminal.type_keys("\r");
    let plan = terminal.see("w Enable changes");
    assert_eq!(size_after(&plan, "┌ Free "), size_after(&form, "Frees "));
    let deleted = size_after(&form, "Would delete");
    assert!(plan.contains(&format!("{deleted})")), "{form}\n{plan}");
    let records = |text| numbers(text, 1000.0..f64::MAX, &["records"]);
    assert_eq!(records(&form).len(), 1, "{form}");
    assert_eq!(records(&plan), records(&form));
}

#[test]
#[ignore = "slow"]
fn a_plan_shows_its_own_loss_and_folds_the_others() {
    let (_temp, mut terminal) = demo(&[], (80, 24));
    terminal.see("Next: press R");
    terminal.open_step();
    terminal.see("(best)");
    terminal.type_keys("\r");
    let plan = terminal.see("w Enable changes");
    let first = plan.lines().skip_while(|line| !line.starts_with("┌ Recover the broker")).nth(1).unwrap();
    assert!(first.contains("Salvages payments-1"), "{plan}");
    assert!(plan.contains("5 records of orders-2"), "{plan}");
    assert!(plan.contains("a loss in telemetry-0 from another cause"), "{plan}");
    assert!(!plan.contains("37 records") && !plan.contains("↓ more"), "{plan}");
    terminal.type_keys("d");
    terminal.see("37 records of telemetry-0");
}

#[test]
fn a_cleanup_and_the_verdict_count_the_same_expired_records() {
    let home = tempfile::tempdir().unwrap();
    let tree = test_support::demo::write_only_copy(home.path());
    for command in [&["preflight"][..], &["cleanup", "--past-retention", "--quarantine", "none"]] {
        let options = ["--config", tree.config.to_str().unwrap(), "--kafka-version", "4.4.0"];
        let ran = run(home.path(), &[&options[..], command].concat());
        let out = ran.out + &ran.err;
        let expired = "13,139 records of metrics-0 and 3 other partitions (expired";
        assert!(out.contains(expired), "{out}");
    }
}
