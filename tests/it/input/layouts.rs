//! Writes a log of Kafka's own layout again in the layouts, wrappers and encodings that operators have.

use std::io::Write as _;

use serde_json::{Value, json};

/// An event of a log, or lines that the JVM printed before the first event.
#[derive(Default)]
pub(crate) struct Event {
    /// `2026-11-30 07:51:11,146`, or empty.
    time: String,
    level: String,
    message: String,
    logger: String,
    trace: String,
}

/// Splits a log in Kafka's own layout.
pub(crate) fn events_of(log: &str) -> Vec<Event> {
    let mut events = vec![Event::default()];
    let mut is_open = false;
    for line in log.lines() {
        if line.starts_with("[20") {
            let (level, message) = line[26..].split_once(' ').unwrap();
            events.push(Event {
                time: line[1..24].to_owned(),
                level: level.to_owned(),
                message: message.to_owned(),
                logger: "kafka.server.KafkaConfig".to_owned(),
                trace: String::new(),
            });
            is_open = true;
        } else {
            // Some long lines of the samples were cut before their logger.
            is_open &= !line.starts_with("java.");
            let event = events.last_mut().unwrap();
            let text = if is_open { &mut event.message } else { &mut event.trace };
            text.extend(if is_open { ["\n", line] } else { [line, "\n"] });
        }
        let event = events.last_mut().unwrap();
        let split = event.message.strip_suffix(')').and_then(|text| text.rsplit_once(" ("));
        if let Some((message, logger)) =
            split.filter(|(_, logger)| is_open && logger.contains('.') && !logger.contains(' '))
        {
            (event.message, event.logger) = (message.to_owned(), logger.to_owned());
            is_open = false;
        }
    }
    events
}

const THREADS: [&str; 5] = [
    "main",
    "kafka-1-metadata-loader-event-handler",
    "log-recovery-/var/lib/kafka/data1-0",
    "kafka-log-cleaner-thread-0",
    "SIGTERM handler",
];

pub(crate) const KAFKA: &str = "[%D %T,%s] %p %m (%c)";
pub(crate) const STRIMZI: &str = "%D %T %P [%t] %C:%L - %m";

/// Patterns in a notation like log4j's. `%D` is the date, `%T` the time of day, `%s` the ms, `%P` the padded level, `%l`
/// the level in lower case, `%C` the class without its package, and `%e` a color.
pub(crate) const PATTERNS: [&str; 30] = [
    KAFKA,
    STRIMZI,
    "%D %T,%s %p %m (%c) [%t]",
    "[%D %T,%s] %p [%t] %m (%c:%L)",
    "[%D %T,%s] %p %m [%t] (%c)",
    "[%D %T,%s] %p %m (%C)",
    "[%p] %D %T,%s [%t] %c %M - %m",
    "%D %T.%s [%t] %p %c - %m",
    "%DT%T.%s+01:00 %P 811 --- [%t] %c   : %m",
    "%DT%T.%s123Z %P %c: %m",
    "%D %T,%s -0500 [%P] [%c] (%t) %m",
    "%D %T CET %p %C: %m",
    "%p %D %T,%s UTC %c %m",
    "[%D %T,%s][%P][%t][%c] %m",
    "%D %T.%s | %P | %t | %C | %m",
    "%D %T,%s;%p;%t;%c;%m",
    "%D %T,%s\t%p\t%t\t%c\t%m",
    "%c %D %T,%s [%t] %p - %m",
    "[%t] %p %c - %D %T,%s - %m",
    "%D %T,%s %p [%t]: %m (%c)",
    "%D %T,%s %p %m [%c]",
    "%D %T,%s %m (%c) [%p]",
    "%p %m (%c) [%D %T,%s]",
    "30 Nov 2026 %T,%s %p [%t] %c {} - %m",
    "26/11/30 %T %p %C: %m",
    "%T.%s [%t] %P %c - %m",
    "%D %T,%s [%l] %c - %m",
    "time=%DT%T.%sZ level=%p logger=%c msg=%m",
    "%e[%D %T,%s] %p %m (%c)\x1b[m",
    "[%D %T,%s] %e%p\x1b[0;39m %e%m\x1b[0m (%c)",
];

pub(crate) fn with_pattern(events: &[Event], pattern: &str) -> String {
    let mut log = String::new();
    for (number, event) in events.iter().enumerate() {
        if !event.time.is_empty() {
            let mut pieces = pattern.split('%');
            log.push_str(pieces.next().unwrap());
            for piece in pieces {
                let (name, text) = piece.split_at(1);
                log.push_str(&field(event, name, number));
                log.push_str(text);
            }
            log.push('\n');
        }
        log.push_str(&event.trace);
    }
    log
}

fn field(event: &Event, name: &str, number: usize) -> String {
    match name {
        "D" => event.time[..10].to_owned(),
        "T" => event.time[11..19].to_owned(),
        "s" => event.time[20..].to_owned(),
        "p" => event.level.clone(),
        "P" => format!("{:5}", event.level),
        "l" => event.level.to_lowercase(),
        "t" => THREADS[number.saturating_sub(1) % THREADS.len()].to_owned(),
        "c" => event.logger.clone(),
        "C" => event.logger.rsplit('.').next().unwrap().to_owned(),
        "L" => "66".to_owned(),
        "M" => "info".to_owned(),
        "e" => "\x1b[1;32m".to_owned(),
        "m" => event.message.clone(),
        other => panic!("%{other}"),
    }
}

pub(crate) const JSON_LAYOUTS: [&str; 7] =
    ["ecs", "ecs-nested", "logstash", "logstash-v1", "log4j2", "log4j2-pretty", "gelf"];

pub(crate) fn with_json(events: &[Event], layout: &str) -> String {
    let mut log = events[0].trace.clone();
    for event in &events[1..] {
        let time = format!("{}Z", event.time.replace(' ', "T").replace(',', "."));
        let ms = time.parse::<jiff::Timestamp>().unwrap().as_millisecond();
        let level = &event.level;
        let message = &event.message;
        let logger = &event.logger;
        let trace = &event.trace;
        let object = match layout {
            "ecs" => json!({
                "@timestamp": time, "log.level": level, "message": message, "log.logger": logger, "error.stack_trace": trace,
            }),
            "ecs-nested" => json!({
                "@timestamp": time, "log": {"level": level.to_lowercase(), "logger": logger}, "message": message,
                "error": {"stack_trace": trace},
            }),
            "logstash" => json!({
                "@timestamp": time, "level": level, "level_value": 20000, "message": message, "logger_name": logger,
                "stack_trace": trace,
            }),
            "logstash-v1" => json!({
                "@timestamp": time, "level": level, "message": message, "logger_name": logger,
                "exception": {"stacktrace": trace},
            }),
            "gelf" => json!({
                "timestamp": serde_json::from_str::<Value>(&format!("{}.{:03}", ms / 1000, ms % 1000)).unwrap(),
                "level": match level.as_str() { "ERROR" => 3, "WARN" => 4, _ => 6 },
                "short_message": message, "_logger": logger, "full_message": trace,
            }),
            _ => json!({
                "instant": {"epochSecond": ms / 1000, "nanoOfSecond": ms % 1000 * 1_000_000}, "level": level,
                "loggerName": logger, "message": message, "thrown": thrown(trace),
            }),
        };
        let is_pretty = layout.ends_with("pretty");
        let text = if is_pretty { format!("{object:#}") } else { object.to_string() };
        log.extend([text.as_str(), "\n"]);
    }
    log
}

/// Returns a stack trace as log4j2's `JsonLayout` nests it.
fn thrown(trace: &str) -> Value {
    let causes = trace.lines().filter_map(|line| line.strip_prefix("Caused by: "));
    // A line with `#` marks where a sample was shortened.
    let first = trace.lines().find(|line| !line.starts_with('#'));
    let exceptions: Vec<&str> = first.into_iter().chain(causes).collect();
    exceptions.iter().rev().fold(Value::Null, |cause, exception| {
        let (name, message) =
            exception.split_once(": ").map_or((*exception, None), |(name, message)| (name, Some(message)));
        json!({"name": name, "message": message, "cause": cause, "extendedStackTrace": [{"class": "a.B", "line": 1}]})
    })
}

const STAMP: &str = "2026-11-30T06:00:00.146229301Z";

pub(crate) const PREFIXES: [&str; 9] = [
    "[pod/kafka-0/kafka] ",
    "2026-11-30T06:00:00.146229301Z ",
    "[pod/kafka-0/kafka] 2026-11-30T06:00:00.146229301Z ",
    "\x1b[36mkafka-1  | \x1b[0m",
    "kafka_1  | 2026-11-30T06:00:00.146229301Z ",
    "Nov 30 06:00:00 kafka-07 kafka-server-start.sh[811]: ",
    "2026-11-30T06:00:00+0100 kafka-07 kafka: ",
    "kafka-0 kafka ",
    "/var/log/kafka/server.log:",
];

pub(crate) fn with_prefix(log: &str, prefix: &str) -> String {
    log.lines().flat_map(|line| [prefix, line, "\n"]).collect()
}

pub(crate) const WRAPPERS: [&str; 7] =
    ["docker", "cri", "journal", "journal-bytes", "journal-pretty", "fluent-bit", "rsyslog"];

/// Wraps each line. The runtimes split lines here after 150 bytes instead of 16 KiB.
pub(crate) fn with_wrapper(log: &str, wrapper: &str) -> String {
    let mut lines = Vec::new();
    for (number, line) in log.lines().enumerate() {
        let (front, back) = line.split_at(if line.len() > 150 && number > 0 { 150 } else { 0 });
        let docker = |text: &str| json!({"log": text, "stream": "stdout", "time": STAMP}).to_string();
        let journal =
            |message: Value| json!({"MESSAGE": message, "PRIORITY": "6", "__REALTIME_TIMESTAMP": "1796025071146229"});
        if !front.is_empty() {
            match wrapper {
                "docker" => lines.push(docker(front)),
                "cri" => lines.extend([format!("{STAMP} stdout P {front}"), format!("{STAMP} stderr F")]),
                _ => {}
            }
        }
        lines.push(match wrapper {
            "docker" => docker(&format!("{back}\n")),
            "cri" => format!("{STAMP} stdout F {back}"),
            "journal" => journal(line.into()).to_string(),
            "journal-bytes" if line.contains(['\t', '\x1b']) || line.contains(" ERROR ") => {
                journal(line.as_bytes().into()).to_string()
            }
            "journal-bytes" => journal(json!([line])).to_string(),
            "journal-pretty" => format!("{:#}", journal(line.into())),
            "fluent-bit" => {
                json!({"date": 1_796_025_071.5, "log": line, "kubernetes": {"pod_name": "kafka-0"}}).to_string()
            }
            "rsyslog" => format!("Nov 30 06:00:00 kafka-07 kafka: {}", line.replace('\t', "#011")),
            other => panic!("{other}"),
        });
    }
    lines.join("\n") + "\n"
}

pub(crate) const ENCODINGS: [&str; 7] = ["crlf", "cr", "bom", "utf-16le", "utf-16be", "gzip", "gzip-utf-16"];

pub(crate) fn with_encoding(text: &str, encoding: &str) -> Vec<u8> {
    let utf_16 = || format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<_>>();
    let gzip = |bytes: &[u8]| {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(bytes).unwrap();
        packed.finish().unwrap()
    };
    match encoding {
        "crlf" => text.replace('\n', "\r\n").into_bytes(),
        "cr" => text.replace('\n', "\r").into_bytes(),
        "bom" => format!("\u{feff}{text}").into_bytes(),
        "utf-16le" => utf_16().chunks(2).flat_map(|unit| [unit[1], unit[0]]).collect(),
        "utf-16be" => utf_16(),
        "gzip" => gzip(text.as_bytes()),
        "gzip-utf-16" => gzip(&utf_16()),
        other => panic!("{other}"),
    }
}
