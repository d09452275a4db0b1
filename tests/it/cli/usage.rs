//! Usage errors, help, and the global options for output and logging.

use std::os::unix::fs::PermissionsExt as _;

use test_support::fixture::Tree;
use test_support::program::{program, run, run_output};

#[test]
fn invalid_arguments_exit_with_2() {
    let tree = Tree::t4();
    for arguments in [
        &["truncate", "t-0"][..],
        &["volumes", "--full-at", "much"],
        &["frobnicate"],
        &["scan", "--nonsense"],
        &["scan", "--now", "yesterday"],
        &["scan", "--threads", "0"],
        &["scan", "--structure", "--read-batches"],
        &["recover", "--yes-to-all"],
        &["recover", "--apply", "--yes", "abc"],
        &["recover", "--hand-over", "maybe"],
        &["recover", "--partition", "t"],
        &["recover", "--log-dirs", "d1", "--hand-over", "clean", "--partition", "t-0"],
        &["recover", "--log-dirs", "d1", "--partition", "nowhere-0"],
        &["scan", "--log-dirs", "d1", "--kafka-version", "new"],
        &["scan", "--config", "d1/nowhere.properties"][..2],
        &["stop", "../etc"],
        &["demo", "crashed", "--size", "1GiB"],
        &["demo", "imaginary"],
        &["help", "nothing"],
        &["status", "--color", "sometimes"],
        &["preflight", "--fail-on", "loss", "--fix"],
        &["retention", "--topic"],
    ] {
        let ran = run(&tree.path("."), arguments);
        assert_eq!(ran.exit, 2, "{arguments:?}: {} {}", ran.out, ran.err);
        assert!(!ran.err.is_empty(), "{arguments:?}");
    }
}

#[test]
fn the_internal_job_command_is_hidden() {
    let tree = Tree::t4();
    let help = run(&tree.path("."), &["-h"]).exits(0).out;
    assert!(!help.contains("__job"), "{help}");
}

#[test]
fn the_short_help_names_the_three_uses() {
    let help = run(&Tree::t4().path("."), &["-h"]).exits(0).out;
    let uses: Vec<&str> = help.lines().filter_map(|line| line.strip_suffix(':')).collect();
    assert_eq!(uses, ["Launch on a broker's host", "Watch and recover a crashed broker", "Free a full disk"]);
}

#[test]
fn help_matches_its_snapshots() {
    let tree = Tree::t4();
    let home = tree.path(".");
    super::assert_snapshot("cli-help", &run(&home, &["--help"]).exits(0).out);
    super::assert_snapshot("cli-help-scan", &run(&home, &["scan", "-h"]).exits(0).out);
    super::assert_snapshot("cli-help-recover", &run(&home, &["recover", "-h"]).exits(0).out);
    super::assert_snapshot("cli-help-truncate", &run(&home, &["truncate", "-h"]).exits(0).out);
}

#[test]
fn completions_and_manual_name_every_command() {
    let tree = Tree::t4();
    let home = tree.path(".");
    for shell in ["bash", "zsh", "fish"] {
        let script = run(&home, &["completions", shell]).exits(0).out;
        assert!(script.contains("recover"), "{shell}");
    }
    let manual = run(&home, &["man"]).exits(0).out;
    for command in ["scan", "recover", "truncate", "dump", "status", "jobs", "stop", "demo"] {
        assert!(manual.contains(command), "{command}");
    }
    assert!(!manual.contains("__job"));
    let version = run(&home, &["--version"]).exits(0).out;
    assert_eq!(version.trim(), concat!("krescue ", env!("CARGO_PKG_VERSION")));
}

#[test]
#[ignore = "slow"]
fn every_help_fits_80_lines_of_80_columns() {
    let home = tempfile::tempdir().unwrap();
    let mut paths = vec![vec![], vec!["explain".to_owned()]];
    let root = krescue::testing::cli::grammar();
    for command in root.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = command.get_name().to_owned();
        paths.extend(command.get_subcommands().map(|inner| vec![name.clone(), inner.get_name().to_owned()]));
        paths.push(vec![name]);
    }
    assert!(paths.len() > 30);
    for path in paths {
        let narrow = || {
            let mut command = program(home.path());
            command.env("COLUMNS", "80");
            command
        };
        let help = run_output(narrow().args(&path).arg("--help").output().unwrap()).exits(0).out;
        assert!(help.lines().count() <= 80, "{help}");
        for line in help.lines() {
            // clap does not wrap the usage line.
            assert!(line.len() <= 80 || line.starts_with("Usage:"), "{path:?}: {line}");
        }
        assert!(help.contains("Examples:"), "{help}");
        assert_eq!(help.contains("--threads"), path.is_empty(), "{help}");
        let by_command = run_output(narrow().arg("help").args(&path).output().unwrap()).exits(0).out;
        assert_eq!(by_command, help);
    }
}

#[test]
fn help_topics_are_printed() {
    let home = tempfile::tempdir().unwrap();
    let json = run(home.path(), &["help", "json"]).exits(0).out;
    assert_eq!(json, [include_str!("../../../docs/scripting.md"), include_str!("../../../docs/json.md")].join("\n"));
    let options = run(home.path(), &["help", "options"]).exits(0).out;
    assert!(options.contains("--threads") && options.contains("/var/lib/krescue"), "{options}");
}

#[test]
fn color_needs_a_terminal_or_the_option_and_never_reaches_json() {
    let tree = Tree::t4();
    let has_color = |words: &[&str]| {
        let words = [&["--log-dirs", "d1"], words].concat();
        run(&tree.path("."), &words).out.contains('\x1b')
    };
    assert!(!has_color(&["--help"]));
    assert!(has_color(&["--color", "always", "--help"]));
    assert!(has_color(&["scan", "--color=always", "--help"]));
    assert!(!has_color(&["status"]));
    let json = run(&tree.path("."), &["--log-dirs", "d1", "scan", "--json", "--color", "always"]);
    assert!(!json.lines().is_empty() && !json.out.contains("\\u001b"));
}

#[test]
fn ascii_applies_to_text_output() {
    let tree = Tree::t4();
    for command in ["status", "scan", "volumes", "segments", "recover", "preflight"] {
        let ran = run(&tree.path("."), &["--log-dirs", "d1", "--ascii", command]);
        assert!(!ran.out.is_empty() && ran.out.is_ascii() && ran.err.is_ascii(), "{ran:?}");
    }
}

#[test]
fn the_log_file_is_private_appended_to_and_shared_with_the_job() {
    let tree = Tree::t4();
    let home = tree.path(".");
    let global = ["--log-dirs", "d1", "--kafka-version", "4.4.0", "--log-file", "debug.log"];
    let status = run(&home, &[&global[..], &["status"]].concat());
    assert!(!status.err.contains("DEBUG"), "{}", status.err);
    run(&home, &[&global[..], &["recover", "--apply", "--yes-to-all"]].concat()).exits(0);
    let path = tree.path("debug.log");
    let log = std::fs::read_to_string(&path).unwrap();
    for command in ["status", "recover", "__job"] {
        assert!(log.contains(&format!("command=\"{command}\"")), "{command}: {log}");
    }
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    run(&home, &["jobs", "--log-file", "missing/debug.log"]).exits(1);
}

#[test]
fn debug_events_reach_standard_error_only_with_two_verbose_flags() {
    let home = tempfile::tempdir().unwrap();
    assert!(!run(home.path(), &["jobs", "-v"]).exits(0).err.contains("DEBUG"));
    assert!(run(home.path(), &["jobs", "-vv"]).exits(0).err.contains("DEBUG"));
}

#[test]
fn the_version_is_the_newest_release_in_the_changelog() {
    let newest = include_str!("../../../CHANGELOG.md").lines().find_map(|line| line.strip_prefix("## ")).unwrap();
    let version = run(&Tree::t4().path("."), &["--version"]).exits(0).out;
    assert_eq!(version.trim(), format!("krescue {newest}"));
}
