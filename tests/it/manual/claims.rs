//! What the manual's tables and lists say is what krescue does.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read as _, Write as _};

use portable_pty::{PtySize, native_pty_system};
use test_support::apply::copy_tree;
use test_support::host::Host;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{program, run};
use test_support::test_host::for_terminal;

use super::host::{crashed, recovered, with_only_copy};
use super::references::inline_code;
use super::shell_lines;

const COMMANDS: &str = include_str!("../../../docs/commands.md");
const SCRIPTING: &str = include_str!("../../../docs/scripting.md");

/// Returns the cells of the first table after `heading`, without its header.
fn table<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let lines = page.split_once(heading).unwrap().1.lines();
    let rows = lines.skip_while(|line| !line.starts_with('|'));
    let rows = rows.take_while(|line| line.starts_with('|')).skip(2);
    let cells = |row: &'a str| {
        let cells = row.trim_matches('|').split('|');
        cells.map(|cell| cell.trim().trim_matches('`')).collect()
    };
    let rows: Vec<_> = rows.map(cells).collect();
    assert!(!rows.is_empty(), "{heading}");
    rows
}

#[test]
#[ignore = "slow"]
fn preflight_has_the_verdicts_and_exit_codes_of_its_table() {
    let page = include_str!("../../../docs/preflight.md");
    for row in table(page, "# Is it safe to start?") {
        let host = match row[1] {
            _ if row[0] == "DO NOT START" => with_only_copy(),
            "A warning, such as records that Kafka deletes and refetches" => crashed(),
            _ => recovered(),
        };
        let mut line = "preflight --json";
        let mut lock = None;
        match row[1] {
            "A skipped check" => line = "preflight --json --structure",
            "The broker is running" => lock = Some(hold_lock_as_broker(&host.log_dirs[0])),
            _ => {}
        }
        let ran = host.run(line).exits(row[2].parse().unwrap());
        let verdict = row[0].to_lowercase().replace(' ', "_");
        assert_eq!(ran.summary()["verdict"], verdict, "{row:?}");
        host.run(&format!("{line} --fail-on loss")).exits(row[3].parse().unwrap());
        drop(lock);
    }
}

#[test]
#[ignore = "slow"]
fn each_check_reads_the_batches_that_its_row_names() {
    let host = recovered();
    let old_segment = host.partition("clicks-0").join("00000000000000000000.log");
    let mut bytes = fs::read(&old_segment).unwrap();
    bytes[2000] ^= 1;
    fs::write(old_segment, bytes).unwrap();
    for row in table(COMMANDS, "## Which check to run") {
        let (reading, exit) = match row[2] {
            "None" => ("structure", 0),
            "All" => ("everything", 3),
            _ => ("as_boot", 0),
        };
        // A read-only run does not record the damage for the next command.
        let ran = host.run(&format!("--read-only {} --json", row[0]));
        assert_eq!(ran.exits(exit).lines()[0]["reading"], reading, "{row:?}");
    }
}

/// Runs `line --apply` on a terminal and answers with `phrase`. Returns the question and the exit code.
fn confirm(host: &Host, line: &str, phrase: &str) -> (String, u32) {
    let size = PtySize { cols: 200, ..PtySize::default() };
    let pair = native_pty_system().openpty(size).unwrap();
    let mut command = for_terminal(&program(host.home()));
    command.args(host.arguments(&format!("{line} --apply --color never")));
    let mut child = pair.slave.spawn_command(command).unwrap();
    drop(pair.slave);
    let mut writer = pair.master.take_writer().unwrap();
    let mut reader = pair.master.try_clone_reader().unwrap();
    let mut screen = Vec::new();
    let mut buffer = [0; 4096];
    let mut question = String::new();
    while let Ok(read @ 1..) = reader.read(&mut buffer) {
        screen.extend_from_slice(&buffer[..read]);
        if question.is_empty() && (screen.ends_with(b"this plan: ") || screen.ends_with(b"y/N ")) {
            let text = String::from_utf8_lossy(&screen);
            text.lines().last().unwrap().clone_into(&mut question);
            writeln!(writer, "{phrase}").unwrap();
        }
    }
    (question, child.wait().unwrap().exit_code())
}

#[test]
#[ignore = "slow"]
fn each_risk_class_asks_for_the_phrase_of_its_row() {
    for row in table(SCRIPTING, "## Risk classes") {
        let host = crashed();
        let shown = host.run(&format!("{} --json", row[3])).exits(3);
        assert_eq!(shown.summary()["class"], row[0], "{row:?}");
        let phrase = row[4];
        let (question, exit) = confirm(&host, row[3], phrase);
        assert!(question.contains(phrase), "{row:?}: {question}");
        assert_eq!(exit, 0, "{row:?}: {question}");
    }
}

#[test]
fn segments_exits_with_3_if_retention_is_unknown() {
    let host = crashed();
    host.run("segments").exits(0);
    // This log dir has no metadata log, and no configuration is named.
    let ran = run(host.home(), &["--log-dirs", "data2", "segments", "--json"]).exits(3);
    assert_eq!(ran.finding("retention_unknown")["severity"], "warning");
}

#[test]
fn the_examples_of_dump_work_without_a_broker() {
    let host = crashed();
    let examples = shell_lines(COMMANDS);
    assert_eq!(examples.len(), 2);
    for example in examples {
        let example = example.replace("orders-7", "orders-1");
        let words: Vec<&str> = example.split(' ').skip(1).collect();
        let ran = run(&host.log_dirs[0], &words).exits(0);
        assert!(ran.out.lines().count() > 10, "{ran:?}");
    }
}

#[test]
fn a_copy_refills_the_lost_end_of_a_partition() {
    let host = recovered();
    copy_tree(&host.partition("orders-1"), &host.home().join("copy"));
    let segment = host.partition("orders-1").join("00000000000000001991.log");
    let original = fs::read(&segment).unwrap();
    fs::write(&segment, "").unwrap();
    host.run("salvage orders-1 --from copy --apply --yes-to-all").exits(0);
    assert!(fs::read(segment).unwrap() == original);
}

#[test]
fn help_leads_with_the_names_of_the_manual_and_the_older_names_work() {
    let host = crashed();
    let help = host.run("cleanup --help").exits(0).out;
    for (name, older) in [("--stale-files", "--leftovers"), ("--while-running", "--beside-broker")] {
        let leads = |option: &str| help.contains(&format!("\n      {option} "));
        assert!(leads(name) && !leads(older), "{help}");
    }
    let plan = |options: &str| {
        let summary = host.run(&format!("cleanup {options} --json")).summary();
        (summary["plan"].clone(), summary["next_command"].clone())
    };
    let (hash, next) = plan("--leftovers");
    assert!(next.to_string().contains("--stale-files"), "{next}");
    assert_eq!((hash, next), plan("--stale-files"));
}

#[test]
fn the_dashboard_has_exactly_the_listed_commands() {
    use krescue::testing::dashboard::complete;
    use krescue::testing::dashboard::{ScreenSource, SessionSetup, State};

    let state = State::new(SessionSetup {
        host_name: "kafka-01".to_owned(),
        zone: jiff::tz::TimeZone::UTC,
        read_only_reason: None,
        starts_in_write_mode: false,
        now: krescue::terms::Timestamp(0),
        source: ScreenSource::Host,
    });
    let offered = complete("", &state);
    let offered: BTreeSet<&str> = offered.iter().map(String::as_str).collect();
    let named_in = |page: &'static str| -> BTreeSet<&str> {
        let names = inline_code(page).filter_map(|code| code.strip_prefix(':'));
        names.filter(|name| !name.is_empty()).collect()
    };
    assert_eq!(named_in(include_str!("../../../docs/reference.md")), offered);
    assert!(named_in(COMMANDS).is_subset(&offered));
}

#[test]
fn a_partition_on_another_volume_is_synced_before_the_marker_even_without_steps() {
    if !inside() {
        return;
    }
    let host = crashed();
    host.run("recover --decide payments-1=salvage --hand-over verify --apply --yes-to-all").exits(0);
    let dir = host.partition("orders-1");
    let copy = host.home().join("copy");
    copy_tree(&dir, &copy);
    mount_tmpfs(&dir, "");
    for file in fs::read_dir(copy).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), dir.join(file.file_name())).unwrap();
    }
    let line = "recover --hand-over clean --apply --yes-to-all --json --log-file log";
    let ran = host.run(line).exits(0);
    assert_eq!(ran.summary()["steps"], 0);
    let log = fs::read_to_string(host.home().join("log")).unwrap();
    let (before, _) = log.split_once("Finished a log dir").unwrap();
    let mut syncs = before.lines().filter(|line| line.contains("Synced a "));
    assert!(syncs.any(|line| line.contains("orders-1")), "{log}");
}

#[test]
fn explain_knows_every_term_of_the_glossary() {
    let home = tempfile::tempdir().unwrap();
    let page = fs::read_to_string(super::repository().join("docs/glossary.md")).unwrap();
    for row in table(&page, "# Glossary") {
        run(home.path(), &["explain", row[0]]).exits(0);
    }
}

/// `assets/explain/verdicts.txt` defines the verdicts, and the manual's table repeats it word for word.
#[test]
fn the_table_of_verdicts_has_the_definitions_of_explain() {
    let page = include_str!("../../../docs/verdicts.md");
    let entries = include_str!("../../../assets/explain/verdicts.txt").replace("\n  ", " ");
    let row = |entry: &str| {
        let name = entry.split_whitespace().next().unwrap().to_uppercase().replace('_', " ");
        let meaning = entry.lines().find_map(|line| line.strip_prefix("means: ")).unwrap();
        format!("| {name} | {meaning} |")
    };
    let defined: Vec<String> = entries.split("== ").skip(1).map(row).collect();
    let table = page.lines().skip_while(|line| *line != "|---|---|").skip(1);
    assert_eq!(table.take_while(|line| !line.is_empty()).collect::<Vec<_>>(), defined);
}
