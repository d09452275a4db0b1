//! The record viewer.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use krescue::demo::write_crashed;
use test_support::fixture::{BATCH, BatchSpec, aborted_transaction};
use test_support::namespace::mount_tmpfs;

use super::*;

fn demo(temp: &Path) -> Terminal {
    let mut terminal = open_terminal(&["demo"], temp, (80, 24));
    terminal.see("Next: press R");
    terminal
}

fn open(tree: &Tree, more: &[&str]) -> Terminal {
    let dir = tree.path("d1");
    let state = tree.path("state");
    let dir = dir.to_str().unwrap();
    let state = state.to_str().unwrap();
    let words = ["--kafka-version", "4.4.0", "--log-dirs", dir, "--state-dir", state];
    let mut terminal = open_terminal(&[&words, more].concat(), &tree.path("."), (120, 32));
    terminal.see("Next: press");
    terminal
}

/// Opens a crashed broker that holds the only replicas, so that it may be truncated.
fn open_crashed(home: &Path, more: &[&str]) -> Terminal {
    let dirs = format!("{0}/data1,{0}/data2", home.display());
    let state = home.join("state");
    let words = ["--kafka-version", "4.4.0", "--log-dirs", &dirs, "--state-dir", state.to_str().unwrap()];
    let mut terminal = open_terminal(&[&words, more].concat(), home, (120, 32));
    terminal.see("Next: press");
    terminal
}

/// Waits until the cursor is on `offset`, and returns the screen.
fn at(terminal: &mut Terminal, offset: &str) -> String {
    let title = format!("├ Offset {offset} ─");
    terminal.wait_for(&title, |screen| screen.contains(&title) && !screen.contains("Reading…"))
}

/// Returns the offsets in the first column of the table.
fn offsets(screen: &str) -> Vec<i64> {
    let first = |line: &str| {
        let cell = line.strip_prefix('│')?.trim_start_matches([' ', '›']);
        cell.split(' ').next()?.replace(',', "").parse().ok()
    };
    screen.lines().take_while(|line| !line.starts_with('├')).filter_map(first).collect()
}

#[test]
fn the_first_screen_leads_to_the_doomed_records() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.see("V Records");
    terminal.type_keys("V");
    let screen = at(&mut terminal, "1,660");
    assert!(screen.contains("▒ Corrupt data at offsets 1,660 to 1,667"), "{screen}");
    let row = |offset: &str| screen.lines().find(|line| line.starts_with(&format!("│     {offset}"))).unwrap();
    assert!(row("1,668").contains("at risk") && !row("1,659").contains("at risk"), "{screen}");
    assert!(regex::Regex::new(r"\d\d-\d\d \d\d:\d\d:\d\d").unwrap().is_match(row("1,668")));
    terminal.type_keys("j\r");
    terminal.see("Value      JSON");
    terminal.type_keys("hh");
    terminal.see("┌ 4 Volumes");
    terminal.quit_with(":quit\r");
}

#[test]
fn enter_leads_from_a_partition_to_a_record_and_esc_leads_back() {
    let tree = Tree::t4();
    let mut terminal = open(&tree, &[]);
    let levels = [("3", "OLDEST"), ("\r", "BASE OFFSET"), ("j\r", "segment 1,000 › batches")];
    for (keys, shown) in levels {
        terminal.type_keys(keys);
        terminal.see(shown);
    }
    terminal.type_keys("jl");
    terminal.see("segment 1,000 › records");
    at(&mut terminal, "1,010");
    terminal.type_keys("\r");
    // The fixture fills each value with its offset modulo 251.
    terminal.see("06 06 06 06 06 06 06 06 06 06 06 06 06 06 06 06  ................");
    for shown in ["› records", "› batches", "BASE OFFSET", "OLDEST → NEWEST"] {
        terminal.press_escape();
        terminal.see(shown);
    }
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn a_finding_opens_its_records() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.type_keys("2\r");
    terminal.see("Enter Records");
    terminal.type_keys("\r");
    at(&mut terminal, "1,660");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn a_plan_shows_its_records_and_each_esc_goes_one_step_back() {
    let home = tempfile::tempdir().unwrap();
    write_crashed(home.path()).unwrap();
    let mut terminal = open_crashed(home.path(), &[]);
    terminal.type_keys(":records orders-1 100\r");
    at(&mut terminal, "100");
    terminal.type_keys("T");
    terminal.see("165 records of orders-1");
    terminal.type_keys("\r");
    terminal.see("w Enable changes");
    terminal.press_escape();
    terminal.see("100▏");
    terminal.press_escape();
    terminal.see("g Go to");
    terminal.type_keys("T\r");
    terminal.see("w Enable changes");
    terminal.type_keys("V");
    terminal.see("165 records to delete");
    let screen = at(&mut terminal, "100");
    let is_marked = |offset| {
        screen.lines().any(|line| line.starts_with('│') && line.contains(offset) && line.contains("to delete"))
    };
    assert!(is_marked("   101  ") && !is_marked("    99  "), "{screen}");
    terminal.press_escape();
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see_wrapped("The log end offset of orders-1 is now 100");
    terminal.quit_with(":quit\r");
}

#[test]
fn an_offset_a_time_and_a_text_are_found() {
    let tree = Tree::t4();
    let mut terminal = open(&tree, &[]);
    terminal.type_keys(":records t-0\r");
    at(&mut terminal, "0");
    // The batch of offset 2,500 is 250 seconds after the first one.
    for (keys, offset) in [
        ("g1,000\r", "1,000"),
        ("/BBBB\r", "1,070"),
        ("n", "1,321"),
        ("g2023-11-14T22:17:30Z\r", "2,500"),
        ("g99999\r", "3,999"),
    ] {
        terminal.type_keys(keys);
        at(&mut terminal, offset);
    }
    terminal.see("The log has no offset 99,999.");
    terminal.type_keys("n");
    terminal.see("No later record contains BBBB");
    terminal.type_keys("gsoon\r");
    terminal.see("Type an offset such as");
    terminal.press_escape();
    terminal.quit_with(":quit\r");
}

/// The last segment is long enough to be entered through its index, whose entries around the damage are wrong.
#[test]
#[ignore = "slow"]
fn paging_skips_no_record_across_windows_and_damage() {
    let tree = Tree::t4();
    let mut log = Vec::new();
    let mut index = Vec::new();
    for number in 0..1000_i32 {
        if number > 0 && number % 4 == 0 {
            let position = i32::try_from(log.len()).unwrap() + i32::from((500..600).contains(&number));
            index.extend([(number * 10 + 9).to_be_bytes(), position.to_be_bytes()].concat());
        }
        log.extend(BatchSpec::new(3000 + i64::from(number) * 10).encode());
    }
    log[810 * BATCH + 500] ^= 0xff;
    fs::write(tree.t0(3000, "log"), log).unwrap();
    fs::write(tree.t0(3000, "index"), index).unwrap();
    let mut terminal = open(&tree, &[]);
    for (start, key, range) in [
        ("10,900", "\x1b[6~", 10_900..11_300),
        ("11,300", "\x1b[5~", 10_900..11_300),
        ("3,100", "\x1b[5~", 2_800..3_100),
    ] {
        terminal.type_keys(&format!(":records t-0 {start}\r"));
        let mut screen = at(&mut terminal, start);
        let mut seen = std::collections::BTreeSet::from_iter(offsets(&screen));
        for _ in 0..100 {
            if seen.contains(&range.start) && seen.contains(&range.end) {
                break;
            }
            // The prompt shows that the key before it has been handled.
            terminal.type_keys(&format!("{key}g"));
            terminal.see("An offset, or a time");
            terminal.press_escape();
            screen = terminal.wait_for("the page", |screen| {
                !screen.contains("An offset, or a time") && !screen.contains("Reading…")
            });
            seen.extend(offsets(&screen));
        }
        let missing: Vec<_> = range.clone().filter(|offset| !seen.contains(offset)).collect();
        let corrupt: Vec<_> = (11_100..11_110).filter(|offset| range.contains(offset)).collect();
        assert_eq!(missing, corrupt, "{screen}");
    }
    terminal.quit_with(":quit\r");
}

#[test]
fn an_aborted_record_is_marked() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes.extend(aborted_transaction(4000));
    });
    let mut terminal = open(&tree, &[]);
    terminal.type_keys(":records t-0 4000\r");
    let screen = at(&mut terminal, "4,000");
    let has = |offset, note| screen.lines().any(|line| line.contains(offset) && line.contains(note));
    assert!(has("›   4,000", "aborted") && has("4,001", "abort marker") && !has("3,999", "abort"), "{screen}");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_records_of_kafka_itself_are_decoded() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (160, 45));
    terminal.see("Next: press R");
    for (partition, text) in [
        ("__consumer_offsets-0", "committed_offset "),
        ("__transaction_state-0", "state Ongoing  producer_id "),
        ("__cluster_metadata-0", "type LEADER_CHANGE"),
        ("notifications-0", "Read by: "),
    ] {
        terminal.type_keys(&format!(":records {partition} 0\r"));
        terminal.see(text);
    }
    terminal.quit_with(":quit\r");
}

#[test]
fn an_export_equals_that_of_the_command_line_and_replaces_no_file() {
    let tree = Tree::t4();
    let file = tree.path("saved.jsonl");
    let mut terminal = open(&tree, &[]);
    terminal.type_keys(":records t-0 3900\r");
    at(&mut terminal, "3,900");
    for (path, result) in [
        (&file, "Exported 100 records"),
        (&file, "already exists"),
        (&tree.path("d1/t-0/x"), "cannot be written into a log dir"),
    ] {
        terminal.type_keys(&format!("E{}\r", path.display()));
        terminal.see_wrapped(result);
    }
    terminal.quit_with(":quit\r");
    let dir = tree.path("d1/t-0");
    let printed = run(&tree.path("."), &["export", dir.to_str().unwrap(), "--from-offset", "3900"]).out;
    assert_eq!(fs::read_to_string(&file).unwrap(), printed);
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn records_reach_neither_the_terminal_as_escapes_nor_any_file() {
    const VALUE: &[u8] = b"secret\x1b[2J\x1b]52;c;eA==\x07";
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    let dirs = write_crashed(home).unwrap().log_dirs;
    let files = dirs.iter().filter_map(|dir| fs::read_dir(dir.join("orders-1")).ok()).flatten();
    let segments = files
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    let segment = segments.max().unwrap();
    let bytes = fs::read(&segment).unwrap();
    let mut batch = BatchSpec { records: 1, value_len: VALUE.len(), ..BatchSpec::new(265) }.encode();
    let end = batch.len() - 1;
    batch[end - VALUE.len()..end].copy_from_slice(VALUE);
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    // The leader epoch.
    batch[12..16].copy_from_slice(&bytes[12..16]);
    fs::write(&segment, [bytes, batch].concat()).unwrap();
    let recording = home.join("recording");
    let log = home.join("log");
    let files = ["--record", recording.to_str().unwrap(), "--log-file", log.to_str().unwrap()];
    let mut terminal = open_crashed(home, &files);
    terminal.type_keys(":records orders-1\r/secret\r");
    assert!(at(&mut terminal, "265").contains(r"secret\x1b[2J\x1b]52;c;eA==\x07"));
    terminal.type_keys("s");
    terminal.see("A saved screen never holds records");
    terminal.type_keys("T\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("Truncated orders-1");
    terminal.type_keys("7");
    assert!(!terminal.see("7 Log ─").contains("secret"));
    terminal.quit_with(":quit\r");
    let audit = run(home, &["--state-dir", home.join("state").to_str().unwrap(), "audit", "--json"]).out;
    for text in [fs::read_to_string(recording).unwrap(), fs::read_to_string(log).unwrap(), audit] {
        assert!(!text.is_empty() && !text.contains("secret"), "{text}");
    }
    assert!(!home.join("state/screens").exists());
}

#[test]
fn the_policy_forbids_the_view_and_the_export() {
    if !inside() {
        return;
    }
    mount_tmpfs(Path::new("/etc"), "size=1m");
    fs::create_dir("/etc/krescue").unwrap();
    fs::write("/etc/krescue/policy.toml", "forbid_record_view = true\n").unwrap();
    let tree = Tree::t4();
    let mut terminal = open(&tree, &[]);
    terminal.type_keys(":records t-0 65\r");
    let screen = terminal.see_wrapped("forbid_record_view in /etc/krescue/policy.toml line 1");
    assert!(!screen.contains("AAAA"), "{screen}");
    let file = tree.path("saved.jsonl");
    terminal.type_keys(&format!("E{}\r", file.display()));
    terminal.wait_for("both refusals", |screen| screen.matches("forbids the view").count() == 2);
    terminal.quit_with(":quit\r");
    assert!(!file.exists());
}
