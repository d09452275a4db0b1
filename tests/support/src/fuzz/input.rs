//! Fuzz checks for files and values that come from people and from other tools.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;

use krescue::terms::KafkaVersion;
use krescue::testing::cli::normalized;
use krescue::testing::client::Address;
use krescue::testing::format::argument::{parse_duration_ms, parse_partition, parse_percent, parse_time};
use krescue::testing::format::properties::Properties;
use krescue::testing::format::quantity::{parse_rate, parse_size};
use krescue::testing::format::text::{decode, host_output as find_hosts};
use krescue::testing::mirror::{ConnectFile, NamePattern};
use krescue::testing::observe::server_log::ServerLogReader;
use krescue::testing::observe::{MetricsAgent, span_seconds, version_of_jar_name};
use krescue::testing::settings::{ConfigCheck, parse_topic_config};

const LIMIT: usize = 1 << 20;

/// Parses each line as a value of every type. A value that is accepted must survive its plain spelling.
pub(crate) fn values(bytes: &[u8]) {
    for text in String::from_utf8_lossy(bytes).lines() {
        if let Ok(ms) = parse_duration_ms(text) {
            assert_eq!(parse_duration_ms(&format!("{ms}ms")), Ok(ms));
        }
        if let Ok(size) = parse_size(text) {
            assert_eq!(parse_size(&size.to_string()), Ok(size));
        }
        assert!(parse_percent(text).ok().is_none_or(|hundredths| hundredths <= 10_000));
        assert!(parse_partition(text).ok().is_none_or(|parsed| parsed.partition >= 0 && !parsed.topic.contains('/')));
        let _ = parse_time(text);
        let _ = parse_rate(text);
        let _ = span_seconds(text);
        let _ = text.parse::<KafkaVersion>();
        let _ = version_of_jar_name(text);
        let _ = Address::parse_list(text);
        let _ = MetricsAgent::parse_url(text);
    }
}

/// Rewrites a command line with one word per line. The program's name stays first.
pub(crate) fn command_line(bytes: &[u8]) {
    let words = bytes.split(|byte| *byte == b'\n').map(OsStr::from_bytes);
    let words = std::iter::once(OsStr::new("krescue")).chain(words).map(OsStr::to_owned);
    if let Ok(words) = normalized(words.collect()) {
        assert_eq!(words.first().and_then(|word| word.to_str()), Some("krescue"));
    }
}

/// Decodes text, which then has only `\n` line ends.
pub(crate) fn text_encoding(bytes: &[u8]) {
    assert!(!decode(bytes, LIMIT).unwrap_or_default().contains('\r'));
}

/// Reads a log whole and in pieces, with the same events.
pub(crate) fn log_layouts(bytes: &[u8]) {
    let read = |size: usize| {
        let mut reader = ServerLogReader::new();
        let mut events = Vec::new();
        for piece in bytes.chunks(size) {
            reader.feed(piece, |event| events.push(event));
        }
        reader.finish(|event| events.push(event));
        events
    };
    let whole = read(usize::MAX);
    let pieces = read(7);
    // How much of corrupt gzip data is unpacked depends on the pieces.
    assert!(bytes.starts_with(b"\x1f\x8b") || whole == pieces);
}

/// Finds status objects, each of which is on one line.
pub(crate) fn host_output(bytes: &[u8]) {
    for object in find_hosts(&String::from_utf8_lossy(bytes), "status").objects {
        assert!(object.starts_with('{') && object.ends_with('}') && !object.contains('\n'));
    }
}

/// Parses topic overrides. Only legal topic names are accepted.
pub(crate) fn topic_config(bytes: &[u8]) {
    for topic in parse_topic_config(bytes).unwrap_or_default().keys() {
        assert!(!topic.is_empty() && topic.bytes().all(|byte| byte.is_ascii_graphic()));
    }
}

/// Parses connector JSON or Strimzi YAML. A file that is accepted names its clusters.
pub(crate) fn connect_file(bytes: &[u8]) {
    if let Ok(Some(file)) = ConnectFile::parse(&String::from_utf8_lossy(bytes)) {
        assert!(file.properties.get("clusters").is_some_and(|list| list.contains(',')));
    }
}

/// Checks a `server.properties` against three releases. Each issue has a text.
pub(crate) fn broker_config(bytes: &[u8]) {
    // With these keys the check would open the paths that the input names.
    let names_files = |key: &str| key.contains("providers") || key.contains("location");
    if !Properties::parse(bytes).is_ok_and(|file| !file.entries.iter().any(|property| names_files(&property.key))) {
        return;
    }
    let check = ConfigCheck::new(bytes, Vec::new());
    for (major, minor, patch) in [(2, 8, 2), (3, 9, 1), (4, 4, 0)] {
        let issues = check.issues(KafkaVersion::new(major, minor, patch));
        assert!(issues.iter().all(|issue| !issue.text.is_empty()));
    }
}

/// Compiles the first line as a list of Java patterns, and matches the other lines.
pub(crate) fn name_patterns(bytes: &[u8]) {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(200)]);
    let mut lines = text.lines();
    if let Ok(pattern) = NamePattern::parse(lines.next().unwrap_or_default()) {
        for name in lines {
            let _ = pattern.matches(name);
            let _ = pattern.item_that_matches(name);
        }
    }
}
