//! The fields of each kind of JSON line, and their description in `docs/schema.json`.

use std::collections::BTreeMap;

use serde_json::json;
use test_support::fixture::Tree;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, run};
use test_support::schema::{assert_described, check_line};

use crate::manual::host::crashed;

/// Returns the keys of each kind, in the order in which they are printed.
fn shapes(runs: &[RunOutput]) -> String {
    let mut shapes: BTreeMap<String, String> = BTreeMap::new();
    for line in runs.iter().flat_map(|ran| ran.out.lines()) {
        let keys: Vec<String> = keys_of(line);
        let kind = serde_json::from_str::<serde_json::Value>(line).unwrap()["kind"].as_str().unwrap().to_owned();
        // A progress line appears only after 10 s, so the tests in `jobs::killed` cover it.
        if kind == "progress" {
            continue;
        }
        let keys = keys.join(" ");
        let known = shapes.entry(kind).or_insert_with(|| keys.clone());
        if known.len() < keys.len() {
            *known = keys;
        }
    }
    let lines: Vec<String> = shapes.into_iter().map(|(kind, keys)| format!("{kind}: {keys}")).collect();
    lines.join("\n")
}

/// Returns the keys of the outermost object, in order.
fn keys_of(line: &str) -> Vec<String> {
    let mut keys = Vec::new();
    let mut depth = 0_usize;
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '{' | '[' => depth += 1,
            '}' | ']' => depth -= 1,
            '"' => {
                let mut text = String::new();
                while let Some(c) = chars.next() {
                    match c {
                        '"' => break,
                        '\\' => {
                            chars.next();
                        }
                        _ => text.push(c),
                    }
                }
                if depth == 1 && chars.peek() == Some(&':') {
                    keys.push(text);
                }
            }
            _ => {}
        }
    }
    keys
}

#[test]
fn each_kind_has_its_fields() {
    let tree = Tree::t4();
    tree.tear_tail(10);
    let home = tree.path(".");
    let runs = [
        run(&home, &["--log-dirs", "d1", "scan", "--json"]),
        run(&home, &["--log-dirs", "d1", "recover", "--json"]),
        run(&home, &["--log-dirs", "d1", "status", "--json"]),
        run(&home, &["--log-dirs", "d1", "volumes", "--json"]),
        run(&home, &["--log-dirs", "d1", "--kafka-version", "4.4.0", "recover", "--apply", "--yes-to-all", "--json"]),
        run(&home, &["jobs", "--json"]),
        run(&home, &["quarantine", "ls", "--json"]),
        run(&home, &["audit", "--json"]),
    ];
    for ran in &runs {
        assert_described(&ran.lines());
    }
    super::assert_snapshot("cli-json-fields", &shapes(&runs));
}

#[test]
fn the_schema_describes_the_output_on_a_crashed_broker() {
    let host = crashed();
    for command in [
        "status",
        "preflight",
        "verify",
        "recover",
        "salvage payments-1",
        "replicas",
        "groups",
        "metadata check",
        "metadata show",
        "cleanup --free 1MiB --on data1",
    ] {
        let lines = host.run(&format!("{command} --json")).lines();
        let fields: usize = lines.iter().map(|line| line.as_object().unwrap().len()).sum();
        assert!(fields > 10, "{command}");
        assert_described(&lines);
    }
}

#[test]
fn a_line_that_differs_from_the_schema_is_noticed() {
    let limit = json!({"topic": "orders", "set": {"retention.ms": "1"}});
    assert_described([&json!({"kind": "pending_limits", "limits": [limit], "exit": 0})]);
    for line in [
        json!({"kind": "no_such_kind"}),
        json!({"kind": "pending_limits", "limits": []}),
        json!({"kind": "pending_limits", "limits": [], "exit": "0"}),
        json!({"kind": "pending_limits", "limits": [], "exit": 0, "more": 1}),
        json!({"kind": "pending_limits", "limits": [{"topic": "orders", "set": {}, "more": 1}], "exit": 0}),
    ] {
        assert!(check_line(&line).is_err(), "{line}");
    }
}

#[test]
fn the_manual_names_the_codes_that_appear_in_no_snapshot() {
    for code in ["`mend`", "`create_dir`", "`rename_dir`"] {
        assert!(include_str!("../../../docs/scripting.md").contains(code), "{code}");
    }
}

#[test]
fn dump_jobs_and_stop_document_their_exit_codes_and_fields() {
    let tree = Tree::t4();
    let home = tree.path(".");
    for command in ["dump", "jobs", "stop"] {
        let help = run(&home, &[command, "--help"]).exits(0).out;
        assert!(help.contains("Exit codes"), "{command}");
    }
    let base = "d1/t-0/00000000000000003000";
    for file in [
        &format!("{base}.log"),
        &format!("{base}.index"),
        &format!("{base}.timeindex"),
        "d1/recovery-point-offset-checkpoint",
        "d1/t-0/leader-epoch-checkpoint",
    ] {
        assert_described(&run(&home, &["dump", file, "--json"]).exits(0).lines());
    }
}

#[test]
fn the_fields_that_scripts_rely_on_are_present() {
    let tree = Tree::t4();
    tree.tear_tail(10);
    let ran = run(&tree.path("."), &["--log-dirs", "d1", "scan", "--json"]);
    for (kind, fields) in [
        ("run", &["schema", "kafka_version", "now"][..]),
        (
            "finding",
            &[
                "code",
                "severity",
                "dir",
                "partition",
                "file",
                "position",
                "offset",
                "lost_bytes",
                "lost_records",
                "text",
                "next",
            ],
        ),
        (
            "segment",
            &[
                "dir",
                "topic",
                "partition",
                "base_offset",
                "next_offset",
                "bytes",
                "allocated",
                "largest_timestamp",
                "verdict",
                "reason",
            ],
        ),
        ("partition", &["dir", "topic", "partition", "log_start_offset", "log_end_offset"]),
        ("summary", &["plan", "class", "exit"]),
    ] {
        let lines = ran.kind(kind);
        assert!(!lines.is_empty(), "{kind}");
        for line in lines {
            for field in fields {
                assert!(line.get(field).is_some(), "{kind} has no {field}: {line}");
            }
        }
    }
    // A run begins with `run` and ends with `summary`.
    assert_eq!(ran.lines()[0]["kind"], "run");
    ran.summary();
}

/// Pins the field names of `segments`, `cleanup` and `move`.
#[test]
fn each_kind_of_retention_and_cleanup_has_its_fields() {
    if !inside() {
        return;
    }
    // A cleanup also lists other files of the volume, such as heap dumps.
    let home = tempfile::tempdir().unwrap();
    mount_tmpfs(home.path(), "size=1g");
    let demo = krescue::demo::write_crashed(home.path()).unwrap();
    let stale = demo.log_dirs[0].join("t-9.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-delete");
    std::fs::create_dir(&stale).unwrap();
    std::fs::write(stale.join("00000000000000000000.log"), vec![7; 9_000]).unwrap();
    let dirs: Vec<&str> = demo.log_dirs.iter().map(|dir| dir.to_str().unwrap()).collect();
    let all = dirs.join(",");
    let version = demo.kafka_version.to_string();
    let inspect = |words: &[&str]| {
        let named = ["--log-dirs", &all, "--kafka-version", &version];
        run(home.path(), &[&named[..], words, &["--json"]].concat())
    };
    let mut names: Vec<String> = std::fs::read_dir(dirs[0])
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| !name.starts_with("__") && !name.contains('.') && name.contains('-'))
        .filter(|name| demo.log_dirs[0].join(name).is_dir())
        .collect();
    names.sort();
    let some = names[0].as_str();
    let segments = inspect(&["segments", some]);
    let free = ["cleanup", "--free", "1MiB", "--on", dirs[0], "--quarantine", "none"];
    // Which lines there are depends on the age of the records.
    let now = demo.now.0.to_string();
    let cleanup = inspect(&[&free[..], &["--now", &now]].concat());
    let relocation = inspect(&["move", some, "--to", dirs[1]]);
    for ran in [&segments, &cleanup, &relocation] {
        assert_described(&ran.lines());
    }
    let shown = |name: &str, ran: &RunOutput| format!("# {name}\n{}\n", shapes(std::slice::from_ref(ran)));
    let text = [shown("segments", &segments), shown("cleanup", &cleanup), shown("move", &relocation)];
    super::assert_snapshot("cli-json-fields-retention", &text.concat());
}
