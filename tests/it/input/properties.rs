//! A byte order mark hides the first key of a properties file, as in Java, and every command says so.

use test_support::host::Host;
use test_support::program::run;

use super::crashed_broker;
use super::layouts::with_encoding;

const HIDDEN: &str = "ignore its first key, log.retention.hours";

fn with_first_line(line: &str) -> Host {
    let broker = crashed_broker();
    broker.write("server.properties", format!("\u{feff}{line}\n{}", broker.config()));
    broker
}

#[test]
fn the_hidden_key_in_a_pipe_is_named() {
    let broker = crashed_broker();
    let text = format!("\u{feff}log.retention.hours=720\n{}", broker.config());
    let ran = super::piped(broker.home(), &["--config", "/dev/stdin", "segments"], text.as_bytes());
    assert!(format!("{}{}", ran.out, ran.err).contains(HIDDEN), "{ran:?}");
}

#[test]
fn the_hidden_key_of_a_broker_is_ignored_and_named_once() {
    let broker = with_first_line("log.retention.hours=720");
    let ran = broker.run(&["segments", "orders-0", "--json"]);
    assert_eq!(ran.kind("retention")[0]["retention_ms"], 604_800_000);
    assert_eq!(ran.finding("config_invalid")["severity"], "warning");
    for command in ["segments", "scan", "recover", "status", "volumes", "preflight"] {
        let ran = broker.run(&[command, "--json"]);
        let said = ran.out + &ran.err;
        // preflight has its own check of every key, with the line number.
        let is_preflight = command == "preflight";
        assert_eq!(said.matches(HIDDEN).count(), usize::from(!is_preflight), "{command}: {said}");
        assert!(!is_preflight || said.contains("<U+FEFF>log.retention.hours"), "{said}");
    }
}

#[test]
fn a_mark_before_a_comment_hides_nothing() {
    let ran = with_first_line("# A comment").run(&["segments", "--json"]);
    assert!(!(ran.out + &ran.err).contains("byte order mark"));
}

#[test]
fn a_command_that_fails_because_of_the_encoding_says_so() {
    let broker = crashed_broker();
    broker.write("server.properties", with_encoding(&broker.config(), "utf-16le"));
    let ran = broker.run(&["segments"]);
    assert!((ran.out + &ran.err).contains("encoded as UTF-16"));
}

#[test]
fn the_hidden_key_of_a_client_or_mirror_maker_is_named() {
    let broker = crashed_broker();
    broker.write("file", "\u{feff}clusters = a, b\n");
    for words in [&["mirror", "lint", "--mm2", "file"][..], &["jobs", "--command-config", "file"]] {
        let ran = run(broker.home(), words);
        assert!(ran.err.contains("ignore its first key, clusters"), "{}", ran.err);
    }
}
