//! Names that users choose stay text: on the terminal, in printed commands and in files. Oversized input is refused.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use krescue::testing::plan::{AdminRequest, QuotaLimit};
use tempfile::TempDir;
use test_support::growth::clusters::Shape;
use test_support::program::{RunOutput, run};
use test_support::volumes::fast_tempdir;

/// Sets the terminal's title, changes the color, reverses the text and starts a line of its own.
const FORGING: &str = "x\x1b]0;T\x07\x1b[35m\u{202e}\nFORGED";
/// A word that a shell would split, expand and run.
const ODD: &str = "my $(touch ran) it's *";
const BROKER: [&str; 6] =
    ["--log-dirs", "primary/data1,primary/data2", "--kafka-version", "4.3.1", "--now", "1796079275020"];
const FAILOVER: [&str; 3] = ["mirror", "failover", "primary->secondary"];

fn clusters(groups: &[&str]) -> TempDir {
    let folder = fast_tempdir();
    let groups = groups.iter().map(|group| (*group).to_owned()).collect();
    Shape { groups, ..Shape::of("topics", 1) }.write(folder.path());
    folder
}

fn mirror(home: &Path, words: &[&str]) -> RunOutput {
    let sources = [
        "--mm2=mm2.properties",
        "--cluster=primary=primary/data1,primary/data2",
        "--cluster=secondary=secondary/data1,secondary/data2",
    ];
    run(home, &[words, &sources].concat())
}

/// Fails unless the output shows [`FORGING`] escaped, and nothing of it reaches the terminal.
#[track_caller]
fn assert_escaped(output: &RunOutput) {
    let text = format!("{}{}", output.out, output.err);
    assert!(text.contains(r"x\x1b]0;T\x07\x1b[35m\u{202e}\nFORGED"), "{text}");
    for raw in ["\x1b]", "\x07", "\x1b[35m", "\u{202e}"] {
        assert!(!text.contains(raw), "{raw:?} in {text:?}");
    }
    assert!(!text.lines().any(|line| line.trim_start().starts_with("FORGED")), "{text}");
}

/// Returns the words that bash reads from the first printed command that starts with `program` and contains `part`.
#[track_caller]
fn shell_words(home: &Path, text: &str, program: &str, part: &str) -> Vec<String> {
    let mut lines = text.lines().filter(|line| line.contains(part));
    let line = lines.find_map(|line| Some(&line[line.find(program)?..]));
    let script = format!("printf '%s\\0' {}", line.unwrap_or_else(|| panic!("no {part} in {text}")));
    let output = Command::new("bash").args(["-c", &script]).current_dir(home).output().unwrap();
    assert!(output.status.success() && !home.join("ran").exists(), "{script}");
    let words = String::from_utf8(output.stdout).unwrap();
    words.split_terminator('\0').map(str::to_owned).collect()
}

fn value_of<'a>(words: &'a [String], option: &str) -> &'a str {
    &words[words.iter().position(|word| word == option).unwrap() + 1]
}

#[test]
fn a_directory_name_cannot_forge_a_line() {
    let home = clusters(&[]);
    fs::create_dir(home.path().join("primary/data1").join(FORGING)).unwrap();
    for command in ["preflight", "scan", "recover"] {
        for color in ["--color=never", "--color=always"] {
            assert_escaped(&run(home.path(), &[&BROKER[..], &[command, color, "-vv"]].concat()));
        }
    }
}

#[test]
fn a_group_name_is_escaped_in_text_and_exact_in_json() {
    let home = clusters(&[FORGING]);
    // The default filter, `.*`, matches no newline.
    let mm2 = home.path().join("mm2.properties");
    fs::write(&mm2, fs::read_to_string(&mm2).unwrap() + "groups = (?s).*\n").unwrap();
    assert_escaped(&mirror(home.path(), &["mirror", "translate", "--all"]));
    assert_escaped(&mirror(home.path(), &FAILOVER));
    let positions = mirror(home.path(), &[&FAILOVER[..], &["--json"]].concat()).kind("position");
    assert!(positions.iter().any(|line| line["group"] == FORGING));
}

#[test]
fn errors_escape_what_they_repeat() {
    let home = fast_tempdir();
    assert_escaped(&run(home.path(), &["--config", FORGING, "scan"]));
    assert_escaped(&run(home.path(), &[FORGING]).exits(2));
}

#[test]
fn the_audit_and_the_metrics_escape_the_name_of_a_log_dir() {
    let home = clusters(&[]);
    let home = home.path();
    fs::rename(home.join("primary/data1"), home.join(FORGING)).unwrap();
    let on_it = |words: &[&str]| run(home, &[&["--log-dirs", FORGING], &BROKER[2..], words].concat());
    assert_escaped(&on_it(&["recover", "--apply", "--yes-to-all"]));
    assert_escaped(&on_it(&["audit", "--verbose"]));
    on_it(&["status", "--prometheus", "k.prom"]);
    let metrics = fs::read_to_string(home.join("k.prom")).unwrap();
    assert!(metrics.contains(r"x\\x1b]0;T\\x07\\x1b[35m\\u{202e}\nFORGED"), "{metrics}");
    assert!(metrics.lines().all(|line| line.starts_with(['#', 'k'])), "{metrics}");
}

#[test]
fn the_dashboard_draws_no_control_character() {
    let home = clusters(&[]);
    let dir = home.path().join("a\u{202e}\x1b[2J\x07b");
    fs::rename(home.path().join("primary/data1"), &dir).unwrap();
    let state = home.path().join("state");
    let words = ["--log-dirs", dir.to_str().unwrap(), "--state-dir", state.to_str().unwrap()];
    let mut terminal = test_support::program::open_terminal(&words, home.path(), (200, 50));
    let screen = terminal.wait_for("the log dir", |screen| screen.contains("[2J"));
    assert!(!screen.contains('\u{202e}'), "{screen}");
}

#[test]
fn a_shell_reads_group_names_and_their_files_back() {
    for group in [ODD, FORGING, &"é".repeat(260)] {
        let home = clusters(&[group]);
        let output = mirror(home.path(), &[&FAILOVER[..], &["--group", group, "--csv", "my dir"]].concat());
        let words = shell_words(home.path(), &output.out, "kafka-consumer-groups.sh", "--from-file");
        assert_eq!(value_of(&words, "--group"), group);
        let file = home.path().join(value_of(&words, "--from-file"));
        assert!(fs::read_to_string(file).unwrap().starts_with("primary.t0,0,"));
    }
}

#[test]
fn a_shell_reads_log_dirs_back() {
    let home = clusters(&[]);
    let home = &home.path().canonicalize().unwrap();
    let dir = home.join(ODD);
    let other = home.join("primary/data2");
    fs::rename(home.join("primary/data1"), &dir).unwrap();
    let dirs = format!("{},{}", dir.display(), other.display());
    let dir = dir.to_str().unwrap();
    for (words, option) in [
        (&["move", "plain-1", "--to", dir][..], "--to"),
        (&["cleanup", "--free", "1", "--quarantine", "none", "--on", dir], "--on"),
    ] {
        let output = run(home, &[&["--log-dirs", &dirs, "--kafka-version", "4.3.1"], words].concat()).exits(3);
        let words = shell_words(home, &output.out, "krescue ", "--apply --yes");
        assert_eq!(value_of(&words, "--log-dirs"), dirs);
        assert_eq!(value_of(&words, option), dir);
    }
}

#[test]
fn a_shell_reads_the_requests_for_a_running_cluster_back() {
    let home = fast_tempdir();
    let odd = || ODD.to_owned();
    for request in [
        AdminRequest::Restore { topic: odd() },
        AdminRequest::Cordon { broker: 1, dir: odd(), on: true },
        AdminRequest::Quota { client_id: Some(odd()), cap: QuotaLimit::None },
    ] {
        let line = format!("krescue {}", request.command_text());
        assert!(shell_words(home.path(), &line, "krescue", "").contains(&odd()), "{line}");
    }
}

#[test]
fn dump_refuses_a_small_file_format_past_its_limit() {
    let home = fast_tempdir();
    for (name, mib) in [
        ("00000000000000000005.snapshot", 256),
        ("replication-offset-checkpoint", 128),
        ("leader-epoch-checkpoint", 16),
        ("server.properties", 16),
        ("meta.properties", 1),
        ("partition.metadata", 1),
        ("quorum-state", 1),
        (".kafka_cleanshutdown", 1),
    ] {
        let file = fs::File::create(home.path().join(name)).unwrap();
        file.set_len((mib << 20) + 1).unwrap();
        let output = run(home.path(), &["dump", name]).exits(2);
        assert!(output.out.is_empty() && output.err.contains("limit"), "{output:?}");
    }
}

#[test]
fn dump_quotes_only_the_start_of_an_endless_line() {
    let home = fast_tempdir();
    fs::write(home.path().join("leader-epoch-checkpoint"), vec![0; 1 << 20]).unwrap();
    let output = run(home.path(), &["dump", "leader-epoch-checkpoint"]).exits(3);
    assert!(output.out.len() < 2000, "{}", output.out.len());
}

#[test]
fn more_than_100_mirror_aliases_are_refused() {
    let home = fast_tempdir();
    let mut text = "clusters = a".to_owned();
    for number in 0..100 {
        write!(text, ",a{number}").unwrap();
    }
    fs::write(home.path().join("mm2.properties"), text).unwrap();
    let output = run(home.path(), &["mirror", "lint", "--mm2", "mm2.properties"]).exits(2);
    assert!(output.err.contains("101 clusters"), "{}", output.err);
}
