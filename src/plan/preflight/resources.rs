//! Checks that the broker gets the resources that it needs from its host and the network.
//!
//! The limits on open files, memory maps and heap must fit the number of segments. The broker must be able to bind its
//! ports, and to reach the controllers.

use super::facts::StartupFacts;
use super::problem::{Problem, StartupEffect, dir_failure_effect, effect_text};
use crate::log::{FindingCode, Severity};

/// The files and sockets that a broker opens in addition to segments and client connections.
const OTHER_FILES: u64 = 150;
/// The memory maps of a JVM in addition to indexes.
const OTHER_MAPS: u64 = 500;

/// The heap bytes of an empty node, of each log, and of each further segment. Measured as live objects in Kafka 4.4.0
/// after loading no logs, 1500 logs of one segment, and 150 logs of ten.
const NODE_HEAP: u64 = 32_000_000;
const LOG_HEAP: u64 = 17_000;
const SEGMENT_HEAP: u64 = 2_200;
const OUT_OF_HEAP: &str = "OutOfMemoryError: Java heap space";

struct LogCounts {
    logs: u64,
    segments: u64,
    /// The segments whose indexes are mapped at startup: each active segment, and those that are scanned.
    mapped_segments: u64,
    needs_recovery: bool,
}

fn count_logs(facts: &StartupFacts) -> LogCounts {
    let mut counts = LogCounts { logs: 0, segments: 0, mapped_segments: 0, needs_recovery: false };
    for dir in &facts.dirs {
        for log in dir.logs() {
            let segments = log.segments().len() as u64;
            counts.logs += 1;
            counts.segments += segments;
            counts.mapped_segments +=
                if dir.is_clean() { segments.min(1) } else { log.segments_to_scan().len() as u64 };
        }
        counts.needs_recovery |= !dir.is_clean() && dir.logs().next().is_some();
    }
    counts
}

/// Checks the open files limit. Kafka keeps one file open per segment.
pub(super) fn check_open_files(facts: &StartupFacts) -> Vec<Problem> {
    let Some(limit) = &facts.host.open_files else { return Vec::new() };
    let counts = count_logs(facts);
    let needed = counts.segments + OTHER_FILES;
    // Kafka's documentation suggests at least 100,000.
    let suggested = (needed * 2).max(100_000);
    let next = format!(
        "Set LimitNOFILE={suggested} in the broker's unit (systemctl edit), or run ulimit -n \
         {suggested} in the shell that starts it."
    );
    let (at_startup, text) = if limit.value < needed {
        // Running out of files is an I/O error. It fails a log dir, but from 4.0 on a recovery empties the segment.
        let dir = facts.dirs.iter().find(|dir| dir.has_logs);
        let at_startup = match dir {
            Some(_) if facts.empties_on_io_error() && counts.needs_recovery => StartupEffect::EmptiesSegments,
            Some(dir) => dir_failure_effect(facts, &dir.path),
            None => return Vec::new(),
        };
        let text = format!(
            "Startup opens about {needed} files ({} segments), but the limit is {} ({}). {}.",
            counts.segments,
            limit.value,
            limit.source,
            effect_text(at_startup)
        );
        (at_startup, text)
    } else if limit.value < needed + needed / 2 {
        let text = format!(
            "Startup opens about {needed} files ({} segments), and the limit is {} ({}). That \
             leaves too few for clients and new segments.",
            counts.segments, limit.value, limit.source
        );
        (StartupEffect::FailsLater, text)
    } else {
        return Vec::new();
    };
    vec![Problem::new(FindingCode::OpenFilesLimit, at_startup, text).next(next)]
}

/// Checks `vm.max_map_count`. Each segment whose indexes are in use needs two maps.
pub(super) fn check_map_count(facts: &StartupFacts) -> Vec<Problem> {
    let Some(limit) = facts.host.map_count else { return Vec::new() };
    let counts = count_logs(facts);
    let maps_at_startup = counts.mapped_segments * 2 + OTHER_MAPS;
    let all_maps = counts.segments * 2 + OTHER_MAPS;
    let next = format!(
        "Run: sysctl -w vm.max_map_count={0}; echo vm.max_map_count={0} > \
         /etc/sysctl.d/90-kafka.conf",
        (all_maps * 2).max(262_144)
    );
    let problem = if limit < maps_at_startup {
        let text = format!(
            "Startup maps about {maps_at_startup} files (indexes of {} segments), but vm.max_map_count is {limit}. \
             Loading will slow down and end in OutOfMemoryError: Map failed.",
            counts.mapped_segments
        );
        Problem::new(FindingCode::MapCountLimit, StartupEffect::Exits, text)
    } else if limit < all_maps {
        let text = format!(
            "The indexes of {} segments need {all_maps} maps once all are read, but vm.max_map_count is {limit}. \
             The broker will start and later fail with OutOfMemoryError: Map failed.",
            counts.segments
        );
        Problem::new(FindingCode::MapCountLimit, StartupEffect::FailsLater, text)
    } else {
        return Vec::new();
    };
    vec![problem.next(next)]
}

/// Checks the heap against the logs, the segments and the buffer that the log cleaner allocates after recovery.
pub(super) fn check_heap(facts: &StartupFacts) -> Vec<Problem> {
    let Some(limit) = &facts.host.heap else { return Vec::new() };
    let counts = count_logs(facts);
    let buffer = facts.config.dedupe_buffer.unwrap_or(0);
    let further_segments = counts.segments.saturating_sub(counts.logs);
    let needed = NODE_HEAP + counts.logs * LOG_HEAP + further_segments * SEGMENT_HEAP + buffer;
    let mib = |bytes: u64| bytes.div_ceil(1 << 20);
    let suggested_gib = (needed * 2).div_ceil(1 << 30).max(1);
    let next = format!(
        "Set KAFKA_HEAP_OPTS=\"-Xmx{suggested_gib}g -Xms{suggested_gib}g\" in the broker's environment. In a \
         container, raise the memory limit too."
    );
    let summary = format!(
        "Startup needs about {} MiB of heap ({} partitions, {} segments, and one block of {} MiB \
         for the log cleaner after recovery). The broker has {} MiB ({})",
        mib(needed),
        counts.logs,
        counts.segments,
        mib(buffer),
        mib(limit.value),
        limit.source
    );
    // Less than 1.5 times the need gets a warning, because long-lived objects must fit into the old generation, which
    // is two thirds of the heap. In a test, a 208 MiB heap did not hold 165 MiB.
    let problem = if limit.value < needed {
        let text = format!("{summary}. Startup will fail with {OUT_OF_HEAP}.");
        Problem::new(FindingCode::HeapLimit, StartupEffect::Exits, text)
    } else if limit.value < needed + needed / 2 {
        let text = format!("{summary}. Not all of that is available, so startup may fail with {OUT_OF_HEAP}.");
        Problem::new(FindingCode::HeapLimit, StartupEffect::Exits, text).severity(Severity::Warning)
    } else {
        return Vec::new();
    };
    vec![problem.next(next)]
}

pub(super) fn check_ports(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for port in &facts.config.ports {
        let Some(cause) = &port.bind_error else { continue };
        let when = if port.is_controller {
            "Kafka will exit before it loads any partition"
        } else {
            "Kafka binds listeners last, so it will exit only after the whole recovery"
        };
        let text = format!("{} cannot be bound ({cause}). {when}.", port.listener);
        let number = port.listener.rsplit(':').next().unwrap_or("PORT");
        let next = format!("Find the process that uses the port: ss -ltnp 'sport = :{number}'");
        problems.push(Problem::new(FindingCode::PortInUse, StartupEffect::Exits, text).next(next));
    }
    problems
}

/// Reports unreachable controllers. Without a controller leader, Kafka loads no log.
pub(super) fn check_controllers(facts: &StartupFacts) -> Vec<Problem> {
    let all = &facts.config.controllers;
    let unreachable: Vec<_> =
        all.iter().filter_map(|controller| Some((controller, controller.connect_error.as_ref()?))).collect();
    let Some(((first, cause), rest)) = unreachable.split_first() else { return Vec::new() };
    let more = match rest.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let reachable = all.len() - unreachable.len();
    let summary = format!(
        "{} of the {} controllers in {} cannot be reached: {} ({cause}){more}",
        unreachable.len(),
        all.len(),
        first.key,
        first.address
    );
    let is_controller = all.iter().any(|controller| controller.is_self);
    // Bootstrap servers may be a subset of the voters, so one is enough. A voter list needs a majority.
    let is_enough = match first.key {
        "controller.quorum.voters" => reachable * 2 > all.len(),
        _ => reachable > 0,
    };
    let problem = if is_enough {
        let text = format!("{summary}. The others are enough to elect a leader.");
        Problem::warning(FindingCode::ControllerAway, text)
    } else if is_controller {
        let text = format!(
            "{summary}. No leader is elected and no partition is loaded until a majority is up, so \
             start them together."
        );
        Problem::new(FindingCode::ControllerAway, StartupEffect::TakesLonger, text)
    } else {
        let text = format!(
            "{summary}. Without a controller leader, Kafka loads no partition and exits after 60 s \
             (initial.broker.registration.timeout.ms)."
        );
        Problem::new(FindingCode::ControllerAway, StartupEffect::Exits, text)
    };
    let next = "Start the controllers first, or fix DNS and the network. Kafka uses the same addresses at startup.";
    vec![problem.next(next)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::preflight::facts::{ControllerFacts, ResourceLimit};
    use crate::plan::preflight::testing::{facts, log, log_dir};

    /// Returns ten logs of four segments. After a crash, Kafka scans two segments of each.
    fn ten_logs(is_clean: bool) -> StartupFacts {
        let logs = (0..10).map(|number| log(&format!("t-{number}"), 2500, &[100; 4]));
        facts(vec![log_dir("/d", is_clean, logs.collect())])
    }

    #[test]
    fn maps_are_counted_at_startup_and_later() {
        let reported = |is_clean, limit| {
            let mut facts = ten_logs(is_clean);
            facts.host.map_count = Some(limit);
            let found = check_map_count(&facts).into_iter().next();
            found.map(|problem| (problem.at_startup, problem.finding.text))
        };
        // 10 logs, 2 segments each, 2 maps a segment, 500 of Java.
        let (at_startup, text) = reported(false, 539).unwrap();
        assert_eq!(at_startup, StartupEffect::Exits);
        assert!(text.contains("maps about 540 files (indexes of 20 segments)"), "{text}");
        let (at_startup, text) = reported(false, 540).unwrap();
        assert_eq!(at_startup, StartupEffect::FailsLater);
        assert!(text.contains("indexes of 40 segments need 580 maps"), "{text}");
        assert_eq!(reported(false, 580), None);
        // After a clean shutdown, only the active segments are mapped.
        assert_eq!(reported(true, 519).unwrap().0, StartupEffect::Exits);
        assert_eq!(reported(true, 520).unwrap().0, StartupEffect::FailsLater);
        assert_eq!(check_map_count(&ten_logs(false)), [], "the limit is not known");
    }

    #[test]
    fn open_files_are_one_a_segment() {
        let reported = |limit| {
            let mut facts = ten_logs(false);
            facts.host.open_files = Some(ResourceLimit { value: limit, source: "the unit".to_owned() });
            let found = check_open_files(&facts).into_iter().next();
            found.map(|problem| problem.at_startup)
        };
        assert_eq!(reported(189), Some(StartupEffect::EmptiesSegments));
        assert_eq!(reported(190), Some(StartupEffect::FailsLater));
        assert_eq!(reported(285), None);
    }

    #[test]
    fn the_heap_must_hold_the_logs_and_the_cleaner_buffer() {
        let reported = |limit, buffer| {
            let mut facts = ten_logs(false);
            facts.host.heap = Some(ResourceLimit { value: limit, source: "the unit".to_owned() });
            facts.config.dedupe_buffer = buffer;
            let found = check_heap(&facts).into_iter().next();
            found.map(|problem| (problem.at_startup, problem.finding.severity))
        };
        // 32 MB, 10 logs, 30 more segments.
        let needed = 32_000_000 + 170_000 + 66_000;
        assert_eq!(reported(needed - 1, None), Some((StartupEffect::Exits, Severity::Fatal)));
        assert_eq!(reported(needed, None), Some((StartupEffect::Exits, Severity::Warning)));
        assert_eq!(reported(needed * 3 / 2, None), None);
        // Measured on 4.4.0 without logs: 150, 176 and 208 MiB were too little, and 256 MiB was enough.
        let buffer = Some(128 << 20);
        assert_eq!(reported(150 << 20, buffer).unwrap().1, Severity::Fatal);
        assert_eq!(reported(208 << 20, buffer).unwrap().1, Severity::Warning);
        assert_eq!(reported(256 << 20, buffer), None);
    }

    fn reported(key: &'static str, all: &[(bool, bool)]) -> Option<(StartupEffect, Severity)> {
        let mut facts = facts(Vec::new());
        facts.config.controllers = all
            .iter()
            .map(|(is_self, is_there)| ControllerFacts {
                address: "c:9093".to_owned(),
                key,
                is_self: *is_self,
                connect_error: (!is_there).then(|| "refused".to_owned()),
            })
            .collect();
        let found = check_controllers(&facts).into_iter().next();
        found.map(|problem| (problem.at_startup, problem.finding.severity))
    }

    #[test]
    fn voters_need_a_majority_and_bootstrap_servers_need_one() {
        const VOTERS: &str = "controller.quorum.voters";
        const SERVERS: &str = "controller.quorum.bootstrap.servers";
        let reachable = (false, true);
        let unreachable = (false, false);
        let own = (true, true);
        let warning = Some((StartupEffect::Nothing, Severity::Warning));
        let dies = Some((StartupEffect::Exits, Severity::Fatal));
        let waits = Some((StartupEffect::TakesLonger, Severity::Warning));
        assert_eq!(reported(VOTERS, &[reachable; 3]), None);
        assert_eq!(reported(VOTERS, &[reachable, reachable, unreachable]), warning);
        assert_eq!(reported(VOTERS, &[reachable, unreachable, unreachable]), dies);
        assert_eq!(reported(VOTERS, &[own, unreachable, unreachable]), waits);
        assert_eq!(reported(VOTERS, &[own, reachable, unreachable]), warning);
        assert_eq!(reported(SERVERS, &[reachable, unreachable, unreachable]), warning);
        assert_eq!(reported(SERVERS, &[unreachable, unreachable]), dies);
        assert_eq!(reported(VOTERS, &[]), None, "no controller was probed");
    }
}
