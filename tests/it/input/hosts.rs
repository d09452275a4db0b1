//! `status --merge` and `mirror --facts` with the output of tools that run a command on many hosts.

use std::fs;

use serde_json::{Value, json};
use test_support::program::{RunOutput, run};

use super::layouts::{with_encoding, with_prefix};
use super::piped;
use crate::mirror::recorded_clusters::Mirror;

fn status(host: &str, exit: u8) -> Value {
    json!({"kind": "status", "host": host, "broker": "running", "situation": "It is {\"up\"}.", "exit": exit})
}

fn merge(input: &[u8], more: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    piped(home.path(), &[&["status", "--merge", "-"], more].concat(), input)
}

#[test]
fn every_form_gives_the_lines_of_the_clean_input() {
    let a = status("a", 0);
    let b = status("b", 0);
    let clean = merge(format!("{a}\n{b}\n").as_bytes(), &["--json"]).exits(0).out;
    for input in [
        format!("{a:#}\n{b:#}\n").into_bytes(),
        format!("{:#}", json!([a, b])).into_bytes(),
        format!("Authorized use only\r\n{a}\r\nConnection to a closed.\r\n{b}").into_bytes(),
        format!("\x1b[0;33ma | CHANGED | rc=0 >>\x1b[0m\n\x1b[0;33m{a}\x1b[0m\nb | CHANGED | rc=0 >>\n{b}\n")
            .into_bytes(),
        (with_prefix(&format!("{a:#}"), "a: ") + &with_prefix(&format!("{b:#}"), "b: ")).into_bytes(),
        with_encoding(&format!("{a}\n{b}\n"), "utf-16le"),
        with_encoding(&format!("{a}\n{b}\n"), "gzip"),
    ] {
        assert_eq!(merge(&input, &["--json"]).exits(0).out, clean, "{}", String::from_utf8_lossy(&input));
    }
}

#[test]
fn a_failing_host_is_listed_and_a_silent_one_is_named() {
    let a = status("a", 0);
    let b = status("b", 3);
    let input = format!(
        "a | CHANGED | rc=0 | (stdout) {a}\nb | FAILED | rc=3 | (stdout) {b}non-zero return code\nc | UNREACHABLE!: No route to host\n"
    );
    let named = "Host c gave no status: No route to host.";
    let ran = merge(input.as_bytes(), &["--json"]).exits(3);
    assert_eq!(ran.lines(), [b, a]);
    assert!(ran.err.contains(named), "{}", ran.err);
    assert!(merge(input.as_bytes(), &[]).exits(3).out.contains(named));
}

#[test]
fn an_error_of_an_unknown_host_is_never_an_all_clear() {
    let a = status("a", 0);
    for other in
        ["bash: krescue: command not found", "{\"kind\":\"status\",\"host\":\"b", "{\"kind\":\"status\",\"exit\":[]}"]
    {
        merge(format!("{other}\n{a}\n").as_bytes(), &[]).exits(3);
    }
}

#[test]
fn input_past_the_limit_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let file = fs::File::create(home.path().join("all")).unwrap();
    file.set_len((1 << 30) + 1).unwrap();
    for (words, limit) in [
        (&["status", "--merge", "all"][..], "512 MiB"),
        (&["mirror", "flows", "--facts", "all"], "1 GiB"),
        (&["mirror", "lint", "--mm2", "all"], "16 MiB"),
    ] {
        let ran = run(home.path(), words).exits(2);
        assert!(ran.err.contains(&format!("limit of {limit}")), "{}", ran.err);
    }
}

#[test]
fn the_facts_of_several_hosts_are_found_in_one_file() {
    let mirror = Mirror::unpack("4.3.1");
    let home = mirror.folder.path();
    let facts = ["primary=primary", "secondary=secondary"]
        .map(|place| run(home, &["mirror", "facts", "--cluster", place]).exits(0).out);
    let flows = |text: String| {
        fs::write(mirror.path("facts"), text).unwrap();
        run(home, &["mirror", "flows", "--json", "--facts", "facts", "--now", "1796079275020"])
    };
    let clean = flows(facts.concat());
    assert_eq!(clean.kind("flow").len(), 2, "{}", clean.out);
    let pretty: Value = serde_json::from_str(&facts[1]).unwrap();
    let ran = flows(format!(
        "\u{feff}Welcome\np | CHANGED | rc=0 >>\n{}s | CHANGED | rc=0 >>\n{pretty:#}\nx | UNREACHABLE!: No route\n",
        facts[0]
    ));
    assert_eq!(ran.kind("flow"), clean.kind("flow"));
    assert!(ran.out.contains("this host gave no facts: No route"), "{}", ran.out);
}
