//! Recognizes the files that fill a broker's volume but are not Kafka's data: heap dumps, core files and old logs.

/// This many bytes identify a crash dump. In an ELF file, the last two are its type, which is 4 for a core file.
pub(crate) const CRASH_DUMP_HEADER_LEN: usize = 18;

/// What such a file appears to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OtherFileKind {
    HeapDump,
    /// A core file, or the crash report of a JVM.
    CoreDump,
    /// A rotated or compressed application log.
    OldLogs,
    Unknown,
}

impl OtherFileKind {
    pub(crate) fn from_file_name(name: &str) -> Self {
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
        let without_gz = name.strip_suffix(".gz").unwrap_or(name);
        let is_compressed = without_gz != name;
        let is_rotated = without_gz.rsplit_once(".log").is_some_and(|(_, after_log)| {
            (is_compressed && after_log.is_empty()) || after_log.strip_prefix(['.', '-']).is_some_and(is_number)
        });
        let pid = name.strip_prefix("core.");
        if without_gz.strip_suffix(".hprof").is_some() {
            Self::HeapDump
        } else if name.starts_with("hs_err_pid") || name == "core" || pid.is_some_and(is_number) {
            Self::CoreDump
        } else if is_rotated {
            Self::OldLogs
        } else {
            Self::Unknown
        }
    }
}

/// Checks whether a file begins like a core file of either byte order, or like the crash report of a JVM.
pub(crate) fn is_crash_dump_header(header: &[u8; CRASH_DUMP_HEADER_LEN]) -> bool {
    let is_core = header.starts_with(b"\x7fELF") && matches!(header, [.., 4, 0] | [.., 0, 4]);
    is_core || header.starts_with(b"#\n# A fatal error") || header.starts_with(b"#\n# There is insuf")
}

/// Checks whether a rotated log has a name that Kafka's log4j configuration, a distribution or the JVM gives it.
pub(crate) fn is_broker_log(name: &str) -> bool {
    const NAMES: [&str; 5] = ["server", "controller", "state-change", "log-cleaner", "gc"];
    let stem = name.split_once('.').map_or(name, |(stem, _)| stem);
    NAMES.contains(&stem) || stem.starts_with("kafka")
}

#[cfg(test)]
mod tests {
    use super::OtherFileKind::{self, CoreDump, HeapDump, OldLogs, Unknown};

    #[test]
    fn dumps_and_rotated_logs_are_recognized_and_segments_are_not() {
        for (name, kind) in [
            ("java_pid7.hprof", HeapDump),
            ("java_pid7.hprof.gz", HeapDump),
            ("server.log.2026-11-29-13", OldLogs),
            ("server.log.1", OldLogs),
            ("server.log-20261129.gz", OldLogs),
            ("kafkaServer-gc.log.0", OldLogs),
            ("controller.log.3.gz", OldLogs),
            ("server.log.gz", OldLogs),
            ("core.812", CoreDump),
            ("hs_err_pid812.log", CoreDump),
            ("00000000000000000000.log", Unknown),
            ("00000000000000000000.log.deleted", Unknown),
            ("server.log", Unknown),
            ("core.rs", Unknown),
            ("notes.txt", Unknown),
        ] {
            assert_eq!(OtherFileKind::from_file_name(name), kind, "{name}");
        }
    }
}
