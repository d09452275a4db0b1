//! Finds a broker's heap limit in its command line or its systemd unit.

use std::path::Path;

use super::process::read_nul_separated;
use super::unit::UnitService;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JvmHeapLimit {
    /// The limit in bytes (`-Xmx`).
    pub bytes: u64,
    /// A description of where the limit is set.
    pub source: String,
}

impl JvmHeapLimit {
    /// Returns the heap of a broker started from this environment, by hand or as a container's command; `None` if
    /// `KAFKA_HEAP_OPTS` sets no limit.
    pub(crate) fn from_environment() -> Option<Self> {
        let options = std::env::var("KAFKA_HEAP_OPTS").ok()?;
        Some(Self {
            bytes: last_xmx(options.split_whitespace())?,
            source: "KAFKA_HEAP_OPTS of this shell; the broker's may differ".to_owned(),
        })
    }
}

const SCRIPT_DEFAULT_HEAP: u64 = 1 << 30;
const START_SCRIPT: &str = "kafka-server-start.sh";

/// Returns the heap of the broker that runs as process `pid` or is started by `unit`. `root` is `/`, except in tests.
/// If neither sets a limit, the result is `None` and Java takes a share of the host's memory.
pub(crate) fn heap_limit_of(root: &Path, unit: Option<&str>, pid: Option<u32>) -> Option<JvmHeapLimit> {
    let of_process = pid.and_then(|pid| {
        let words = read_nul_separated(&root.join(format!("proc/{pid}/cmdline")));
        Some(JvmHeapLimit {
            bytes: last_xmx(words.iter().map(String::as_str))?,
            source: format!("-Xmx of process {pid}"),
        })
    });
    of_process.or_else(|| heap_of_unit(root, unit?))
}

/// Looks in `KAFKA_HEAP_OPTS`, then in the command. The script's default counts only if every file could be read.
fn heap_of_unit(root: &Path, unit: &str) -> Option<JvmHeapLimit> {
    let service = UnitService::read(root, unit);
    if let Some(options) = service.environment.get("KAFKA_HEAP_OPTS")
        && let Some(bytes) = last_xmx(options.value.split_whitespace())
    {
        let source = match &options.file {
            Some(file) => format!("KAFKA_HEAP_OPTS in {}", file.display()),
            None => format!("KAFKA_HEAP_OPTS of {unit}"),
        };
        return Some(JvmHeapLimit { bytes, source });
    }
    let command = service.start_words();
    if let Some(bytes) = last_xmx(command.iter().map(String::as_str)) {
        return Some(JvmHeapLimit { bytes, source: format!("-Xmx in ExecStart= of {unit}") });
    }
    let uses_script_default = service.unreadable.is_empty() && command.iter().any(|word| word.ends_with(START_SCRIPT));
    let source = format!("the default of {START_SCRIPT}, as {unit} sets no KAFKA_HEAP_OPTS");
    uses_script_default.then_some(JvmHeapLimit { bytes: SCRIPT_DEFAULT_HEAP, source })
}

/// Returns the last `-Xmx` option, which is the one that Java uses.
fn last_xmx<'a>(options: impl Iterator<Item = &'a str>) -> Option<u64> {
    let limits = options.filter_map(|option| parse_size(option.strip_prefix("-Xmx")?));
    limits.last()
}

/// Parses `4g`, `512M`, `1073741824`.
fn parse_size(text: &str) -> Option<u64> {
    let (digits, unit) = match text.char_indices().last()? {
        (at, last) if last.is_ascii_alphabetic() => (text.get(..at)?, last.to_ascii_lowercase()),
        _ => (text, 'b'),
    };
    let shift = match unit {
        'b' => 0,
        'k' => 10,
        'm' => 20,
        'g' => 30,
        't' => 40,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(1 << shift)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_process_overrides_the_environment_and_the_script() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("etc/systemd/system");
        fs::create_dir_all(&dir).unwrap();
        let exec = "ExecStart=/opt/kafka/bin/kafka-server-start.sh /etc/kafka/server.properties\n";
        let unit = |more: &str| {
            let text = format!("[Service]\n{more}{exec}");
            fs::write(dir.join("kafka.service"), text).unwrap();
            let heap = heap_limit_of(tmp.path(), Some("kafka.service"), Some(7)).unwrap();
            (heap.bytes, heap.source)
        };
        let (bytes, source) = unit("");
        assert_eq!(bytes, 1 << 30);
        assert!(source.contains("sets no KAFKA_HEAP_OPTS"), "{source}");
        let more = "Environment=\"LOG_DIR=/x\" \"KAFKA_HEAP_OPTS=-Xms1g -Xmx6G\"\n";
        assert_eq!(unit(more).0, 6 << 30);
        fs::create_dir_all(tmp.path().join("etc/default")).unwrap();
        fs::write(tmp.path().join("etc/default/kafka"), "# KAFKA\nKAFKA_HEAP_OPTS='-Xmx768m'\n").unwrap();
        let (bytes, source) = unit(&format!("{more}EnvironmentFile=-/etc/default/kafka\n"));
        assert_eq!(bytes, 768 << 20);
        assert_eq!(source, "KAFKA_HEAP_OPTS in /etc/default/kafka");
        let proc = tmp.path().join("proc/7");
        fs::create_dir_all(&proc).unwrap();
        fs::write(proc.join("cmdline"), "java\0-Xmx1g\0-Xmx2048m\0kafka.Kafka\0").unwrap();
        assert_eq!(unit(more), (2 << 30, "-Xmx of process 7".to_owned()));
        assert_eq!(heap_limit_of(tmp.path(), None, None), None);
    }

    #[test]
    fn sizes_are_read_as_java_reads_them() {
        for (text, is) in [
            ("1073741824", Some(1 << 30)),
            ("4g", Some(4 << 30)),
            ("512M", Some(512 << 20)),
            ("64k", Some(64 << 10)),
            ("1t", Some(1 << 40)),
            ("", None),
            ("g", None),
            ("4x", None),
            ("99999999999999999999g", None),
        ] {
            assert_eq!(parse_size(text), is, "{text}");
        }
    }
}
