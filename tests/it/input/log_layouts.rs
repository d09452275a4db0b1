//! The logs of real brokers give the same events in every layout.
//!
//! To save time, a line is left out if an earlier one starts alike. Each log keeps one of each of its errors. With
//! `KRESCUE_ALL_LINES=1`, every line of every log is written in every layout.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use krescue::testing::observe::server_log::{LogLine, ServerLogReader, StartupEvent};
use proptest::prelude::*;
use test_support::sweep;

use super::layouts::{
    ENCODINGS, Event, JSON_LAYOUTS, KAFKA, PATTERNS, PREFIXES, STRIMZI, WRAPPERS, events_of, with_encoding, with_json,
    with_pattern, with_prefix, with_wrapper,
};
use super::server_log::logs;

/// A real log, and its events with their second of the day.
struct Sample {
    name: &'static str,
    events: Vec<Event>,
    expected: Vec<(i64, StartupEvent)>,
}

fn read(bytes: &[u8]) -> Vec<(i64, StartupEvent)> {
    let mut reader = ServerLogReader::new();
    let mut events = Vec::new();
    for piece in bytes.chunks(4093) {
        reader.feed(piece, |event| events.push(event));
    }
    reader.finish(|event| events.push(event));
    let events = events.into_iter();
    events.map(|logged| (logged.time.0 / 1000 % 86_400, logged.event)).collect()
}

fn without_repeats(name: &str, log: &str, seen: &mut BTreeSet<String>) -> String {
    let mut kept = String::new();
    let mut keeps = true;
    let mut frames = 0;
    for line in log.lines() {
        if line.starts_with("[20") {
            let mut kind: String = line[26..].chars().filter(|c| !c.is_ascii_digit()).take(60).collect();
            if kind.starts_with("ERROR") || line.contains("Log4jController") {
                kind.push_str(name);
            }
            keeps = seen.insert(kind);
        }
        frames = if line.starts_with('\t') { frames + 1 } else { 0 };
        if keeps && frames < 2 {
            kept.extend([line, "\n"]);
        }
    }
    kept
}

static SAMPLES: LazyLock<Vec<Sample>> = LazyLock::new(|| {
    let mut seen = BTreeSet::new();
    let logs = logs().iter().filter(|(_, bytes)| !bytes.is_empty());
    logs.map(|(name, bytes)| {
        let mut log = String::from_utf8(bytes.clone()).unwrap();
        if std::env::var_os("KRESCUE_ALL_LINES").is_none() {
            log = without_repeats(name, &log, &mut seen);
        }
        Sample { name, events: events_of(&log), expected: read(log.as_bytes()) }
    })
    .collect()
});

/// Checks every log in each of `layouts`, and reports the first difference of each layout.
fn check<B: AsRef<[u8]>>(layouts: &[&str], write: impl Fn(&[Event], &str) -> B) {
    assert!(SAMPLES.iter().map(|sample| sample.expected.len()).sum::<usize>() > 300);
    let mut wrong = Vec::new();
    for layout in layouts {
        wrong.extend(sweep::slice(&*SAMPLES, 6).find_map(|sample| {
            let found = read(write(&sample.events, layout).as_ref());
            let at = (0..=found.len()).find(|at| found.get(*at) != sample.expected.get(*at))?;
            let found = found.get(at);
            let expected = sample.expected.get(at);
            Some(format!("{layout:?} in {}:\n  {found:?}\n  {expected:?}", sample.name))
        }));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_pattern_gives_the_same_events() {
    check(&PATTERNS, with_pattern);
}

#[test]
fn every_json_layout_gives_the_same_events() {
    check(&JSON_LAYOUTS, with_json);
}

#[test]
fn every_prefix_gives_the_same_events() {
    check(&PREFIXES, |events, prefix| with_prefix(&with_pattern(events, KAFKA), prefix));
}

#[test]
fn every_wrapper_gives_the_same_events() {
    check(&WRAPPERS, |events, wrapper| with_wrapper(&with_pattern(events, KAFKA), wrapper));
}

#[test]
fn every_encoding_gives_the_same_events() {
    check(&ENCODINGS, |events, encoding| with_encoding(&with_pattern(events, KAFKA), encoding));
}

#[test]
fn kubernetes_layouts_give_the_same_events() {
    check(&["kubectl", "cri", "json"], |events, how| match how {
        "kubectl" => with_prefix(&with_pattern(events, STRIMZI), PREFIXES[2]),
        "cri" => with_wrapper(&with_pattern(events, STRIMZI), "cri"),
        _ => with_wrapper(&with_json(events, "ecs"), "docker"),
    });
}

#[test]
fn the_level_of_a_collector_does_not_break_up_a_stack_trace() {
    let log = &logs()["3.9.1-fatal-lost-and-found.log"];
    let wrap =
        |line| format!("{}\n", serde_json::json!({"short_message": line, "timestamp": 1_796_041_076, "level": 6}));
    let wrapped: String = str::from_utf8(log).unwrap().lines().map(wrap).collect();
    assert_eq!(read(wrapped.as_bytes()), read(log));
}

#[test]
fn the_lines_of_other_services_are_skipped() {
    let other = "connect-1  | [2026-11-30 07:51:58,296] ERROR Out of memory (org.apache.kafka.connect.Worker)";
    let log = &logs()["3.9.1-fatal-lost-and-found.log"];
    let mix = |line| format!("kafka-1    | {line}\n{other}\n");
    let mixed: String = str::from_utf8(log).unwrap().lines().map(mix).collect();
    assert_eq!(read(mixed.as_bytes()), read(log));
}

#[test]
fn a_layout_without_a_time_takes_that_of_its_wrapper() {
    let sample = SAMPLES.iter().find(|sample| sample.name == "4.4.0-fatal-lost-and-found.log").unwrap();
    let log = with_pattern(&sample.events, "%p [%t] %c - %m");
    for wrapped in [with_prefix(&log, PREFIXES[5]), with_wrapper(&log, "docker"), with_wrapper(&log, "cri")] {
        let expected: Vec<_> = sample.expected.iter().map(|(_, event)| (6 * 3600, event.clone())).collect();
        assert_eq!(read(wrapped.as_bytes()), expected);
    }
}

#[test]
fn every_form_of_a_time_is_read() {
    for time in [
        "2026/11/30 07:51:11.146",
        "2026-11-30 07:51:11:146 AM",
        "30 Nov 2026 07:51:11,146",
        "30/Nov/2026:07:51:11.146 +0000",
        "20261130T075111,146",
        "20261130075111146",
        "1796025071146",
    ] {
        let mut reader = ServerLogReader::new();
        reader.feed(format!("{time} INFO hello\n").as_bytes(), |_| {});
        assert_eq!(reader.last_time().map(|timestamp| timestamp.0), Some(1_796_025_071_146), "{time}");
    }
}

#[test]
fn a_time_of_day_keeps_rising_after_midnight() {
    let mut reader = ServerLogReader::new();
    let times = ["23:59:59", "00:00:01"].map(|time| {
        reader.feed(format!("{time} INFO hello\n").as_bytes(), |_| {});
        reader.last_time().unwrap().0
    });
    assert_eq!(times[1] - times[0], 2000);
}

#[test]
fn a_level_in_other_text_does_not_start_an_event() {
    for text in [
        "\tlog4j.level = ERROR",
        "java.lang.IllegalStateException: the state is ERROR now",
        "Caused by: a.BException: [ERROR] at 07:51:11",
        "The controller returned ERROR twice",
        "an error occurred",
    ] {
        for prefix in PREFIXES {
            assert_eq!(LogLine::parse(&format!("{prefix}{text}")), None, "{prefix}{text}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(sweep::cases(40)))]

    #[test]
    fn any_layout_in_any_wrapper_and_encoding_gives_the_same_events(
        sample in 0..86_usize,
        layout in 0..PATTERNS.len() + JSON_LAYOUTS.len(),
        wrapper in 0..PREFIXES.len() + WRAPPERS.len(),
        encoding in 0..ENCODINGS.len(),
    ) {
        let sample = &SAMPLES[sample];
        let log = match PATTERNS.get(layout) {
            Some(pattern) => with_pattern(&sample.events, pattern),
            None => with_json(&sample.events, JSON_LAYOUTS[layout - PATTERNS.len()]),
        };
        let log = match PREFIXES.get(wrapper) {
            Some(prefix) => with_prefix(&log, prefix),
            None => with_wrapper(&log, WRAPPERS[wrapper - PREFIXES.len()]),
        };
        // A collector's time may stand in for one that is not next to the level.
        let events = |read: &[(i64, StartupEvent)]| read.iter().map(|(_, event)| event.clone()).collect::<Vec<_>>();
        prop_assert_eq!(events(&read(&with_encoding(&log, ENCODINGS[encoding]))), events(&sample.expected));
    }
}

#[test]
fn a_json_line_that_cannot_be_read_is_counted() {
    let whole = r#"{"@timestamp":"2026-01-01T00:00:00Z","level":"INFO","message":"hello"}"#;
    let mut reader = ServerLogReader::new();
    reader.feed(format!("{whole}\n{{\"other\":1}}\n").as_bytes(), |_| {});
    assert_eq!(reader.partly_parsed_count(), 0);
    let broken = format!("{}\n{}\n", &whole[..20], whole.replace(',', ";"));
    reader.feed(broken.as_bytes(), |_| {});
    assert_eq!(reader.partly_parsed_count(), 2);
}
