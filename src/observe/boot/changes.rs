//! Logs what changes between two polls of a startup.
//!
//! Kafka's own error texts are never logged here, because they may quote a secret setting. The front ends show the
//! problems and the outcome, so those are debug events.

use std::collections::BTreeSet;

use super::report::{BootReport, BootSource, SourceReport};
use crate::format::quantity::counted;
use crate::observe::notice::{Notice, log_notice};
use crate::observe::server_log::{BootEnd, BootPhase};

/// What was already logged about one startup.
#[derive(Debug, Default)]
pub(super) struct StartupChanges {
    phase: Option<BootPhase>,
    announced_dirs: BTreeSet<String>,
    impaired_sources: BTreeSet<&'static str>,
}

impl StartupChanges {
    /// Logs what is new in `report`.
    pub(super) fn log(&mut self, report: &BootReport) {
        if self.phase != Some(report.phase) {
            log_details(report);
        }
        for notice in self.notices(report) {
            log_notice!("startup", notice);
        }
    }

    fn notices(&mut self, report: &BootReport) -> Vec<Notice> {
        let mut notices = Vec::new();
        if self.phase.replace(report.phase) != Some(report.phase) {
            notices.extend(phase_text(report.phase).map(|text| Notice::Info(text.to_owned())));
        }
        if report.phase == BootPhase::Ended {
            return notices;
        }
        for dir in &report.dirs {
            if report.phase == BootPhase::Loading
                && let (Some(true), Some(total)) = (dir.unclean, dir.logs_total)
                && self.announced_dirs.insert(dir.path.clone())
            {
                notices.push(Notice::Info(format!(
                    "Kafka is recovering {} in {} after an unclean shutdown.",
                    counted(total, "partition"),
                    dir.path
                )));
            }
        }
        notices.extend(report.sources.iter().filter_map(|source| self.source_notice(source)));
        notices
    }

    /// Reports a source when it becomes impaired and when it recovers, but not when only the details change.
    fn source_notice(&mut self, source: &SourceReport) -> Option<Notice> {
        let subject = match source.source {
            BootSource::Threads => "the recovery threads",
            BootSource::Log => "the server log",
            BootSource::Files => "the log dirs",
            // The poller logs its own failures without the URL, which may contain credentials.
            BootSource::Metrics => return None,
        };
        match &source.trouble {
            Some(why) => self
                .impaired_sources
                .insert(subject)
                .then(|| Notice::Warning(format!("Startup progress from {subject} may be incomplete: {why}."))),
            None => self
                .impaired_sources
                .remove(subject)
                .then(|| Notice::Info(format!("Startup progress from {subject} is available again."))),
        }
    }
}

fn phase_text(phase: BootPhase) -> Option<&'static str> {
    Some(match phase {
        BootPhase::Starting => "Kafka is starting and has not loaded any partition yet.",
        BootPhase::Loading => "Kafka is loading its partitions.",
        BootPhase::CatchingUp => "Kafka has loaded its partitions and is catching up with the cluster metadata.",
        BootPhase::Opening => "The controller has unfenced the broker.",
        BootPhase::Ended => return None,
    })
}

fn log_details(report: &BootReport) {
    let (partitions_done, partitions) = report.logs();
    let outcome = report.end.as_ref().map(|end| match end {
        BootEnd::Up => "up",
        BootEnd::Died { .. } => "exited with an error",
        BootEnd::Stopped { .. } => "stopped by a signal",
        BootEnd::Killed => "killed",
    });
    tracing::debug!(
        target: "startup",
        phase = ?report.phase,
        outcome,
        partitions_done,
        partitions,
        bytes_done = report.progress.map(|progress| progress.bytes_done),
        bytes_total = report.progress.map(|progress| progress.bytes_total),
        bytes_from = report.bytes_by.map(BootSource::name),
        oom_killed = report.kernel_kill.is_some(),
        "The startup entered a new phase."
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::DirReport;
    use crate::terms::Timestamp;

    fn report(phase: BootPhase, source: BootSource, problem: Option<&str>) -> BootReport {
        BootReport {
            at: Timestamp(0),
            phase,
            dirs: vec![DirReport {
                path: "/d".to_owned(),
                unclean: Some(true),
                offline: false,
                logs_done: 0,
                logs_total: Some(3),
                logs_by: None,
                failed: 0,
                progress: None,
            }],
            works: Vec::new(),
            finished: Vec::new(),
            segments_done: 0,
            progress: None,
            bytes_by: None,
            began: None,
            history: None,
            troubles: Vec::new(),
            refused: 0,
            catch_up: None,
            first_pass: None,
            sources: vec![SourceReport { source, at: None, trouble: problem.map(str::to_owned), turned: 0 }],
            end: None,
            kernel_kill: None,
        }
    }

    #[test]
    fn each_change_is_logged_once() {
        let mut changes = StartupChanges::default();
        let mut poll = |phase, problem| changes.notices(&report(phase, BootSource::Log, problem));
        let first = poll(BootPhase::Loading, None);
        assert!(matches!(&first[..], [Notice::Info(_), Notice::Info(dir)] if dir.contains("3 partitions in /d")));
        assert_eq!(poll(BootPhase::Loading, None), []);
        assert!(matches!(poll(BootPhase::Loading, Some("1 MiB skipped"))[..], [Notice::Warning(_)]));
        assert_eq!(poll(BootPhase::Loading, Some("2 MiB skipped")), []);
        assert!(matches!(poll(BootPhase::Loading, None)[..], [Notice::Info(_)]));
        assert!(matches!(poll(BootPhase::CatchingUp, None)[..], [Notice::Info(_)]));
    }

    #[test]
    fn a_finished_startup_logs_nothing() {
        let ended = report(BootPhase::Ended, BootSource::Log, Some("the file is gone"));
        assert_eq!(StartupChanges::default().notices(&ended), []);
    }

    #[test]
    fn the_metrics_url_is_not_logged() {
        let failed = report(BootPhase::Starting, BootSource::Metrics, Some("http://me:secret@host:1/ failed"));
        let notices = StartupChanges::default().notices(&failed);
        assert!(matches!(&notices[..], [Notice::Info(text)] if !text.contains("secret")));
    }
}
