//! Writes to krescue's own log what changes between two polls of a Kafka startup: its phase, the log dirs in recovery,
//! and the *sources* of progress (threads, server log, files) that become unreadable or readable again.
//!
//! Kafka's own error texts are never logged here, because they may quote a secret setting. The front ends show the
//! problems and the outcome, so those are debug events.

use std::collections::BTreeSet;

use super::report::{ProgressSource, SourceReport, StartupReport};
use crate::format::quantity::counted;
use crate::observe::notice::{ChangeNotice, log_notice};
use crate::observe::server_log::{StartupEnd, StartupPhase};

/// What was already logged about one startup.
#[derive(Debug, Default)]
pub(super) struct StartupChanges {
    phase: Option<StartupPhase>,
    announced_dirs: BTreeSet<String>,
    impaired_sources: BTreeSet<&'static str>,
}

impl StartupChanges {
    pub(super) fn log(&mut self, report: &StartupReport) {
        if self.phase != Some(report.phase) {
            log_details(report);
        }
        for notice in self.notices(report) {
            log_notice!("startup", notice);
        }
    }

    fn notices(&mut self, report: &StartupReport) -> Vec<ChangeNotice> {
        let mut notices = Vec::new();
        if self.phase.replace(report.phase) != Some(report.phase) {
            notices.extend(phase_text(report.phase).map(|text| ChangeNotice::Info(text.to_owned())));
        }
        if report.phase == StartupPhase::Ended {
            return notices;
        }
        for dir in &report.dirs {
            if report.phase == StartupPhase::Loading
                && let (Some(true), Some(total)) = (dir.unclean, dir.logs_total)
                && self.announced_dirs.insert(dir.path.clone())
            {
                notices.push(ChangeNotice::Info(format!(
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
    fn source_notice(&mut self, source: &SourceReport) -> Option<ChangeNotice> {
        let subject = match source.source {
            ProgressSource::Threads => "the recovery threads",
            ProgressSource::Log => "the server log",
            ProgressSource::Files => "the log dirs",
            // The poller logs its own failures without the URL, which may contain credentials.
            ProgressSource::Metrics => return None,
        };
        match &source.trouble {
            Some(why) => self
                .impaired_sources
                .insert(subject)
                .then(|| ChangeNotice::Warning(format!("Startup progress from {subject} may be incomplete: {why}."))),
            None => self
                .impaired_sources
                .remove(subject)
                .then(|| ChangeNotice::Info(format!("Startup progress from {subject} is available again."))),
        }
    }
}

fn phase_text(phase: StartupPhase) -> Option<&'static str> {
    Some(match phase {
        StartupPhase::Starting => "Kafka is starting and has not loaded any partition yet.",
        StartupPhase::Loading => "Kafka is loading its partitions.",
        StartupPhase::CatchingUp => "Kafka has loaded its partitions and is catching up with the cluster metadata.",
        StartupPhase::Opening => "The controller has unfenced the broker.",
        StartupPhase::Ended => return None,
    })
}

fn log_details(report: &StartupReport) {
    let (partitions_done, partitions) = report.partitions_done_and_total();
    let outcome = report.end.as_ref().map(|end| match end {
        StartupEnd::Up => "up",
        StartupEnd::Died { .. } => "exited with an error",
        StartupEnd::Stopped { .. } => "stopped by a signal",
        StartupEnd::Killed => "killed",
    });
    tracing::debug!(
        target: "startup",
        phase = ?report.phase,
        outcome,
        partitions_done,
        partitions,
        bytes_done = report.progress.map(|progress| progress.bytes_done),
        bytes_total = report.progress.map(|progress| progress.bytes_total),
        bytes_from = report.bytes_by.map(ProgressSource::name),
        oom_killed = report.kernel_kill.is_some(),
        "The startup entered a new phase."
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::DirReport;
    use crate::terms::Timestamp;

    fn report(phase: StartupPhase, source: ProgressSource, problem: Option<&str>) -> StartupReport {
        StartupReport {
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
        let mut poll = |phase, problem| changes.notices(&report(phase, ProgressSource::Log, problem));
        let first = poll(StartupPhase::Loading, None);
        assert!(
            matches!(&first[..], [ChangeNotice::Info(_), ChangeNotice::Info(dir)] if dir.contains("3 partitions in /d"))
        );
        assert_eq!(poll(StartupPhase::Loading, None), []);
        assert!(matches!(poll(StartupPhase::Loading, Some("1 MiB skipped"))[..], [ChangeNotice::Warning(_)]));
        assert_eq!(poll(StartupPhase::Loading, Some("2 MiB skipped")), []);
        assert!(matches!(poll(StartupPhase::Loading, None)[..], [ChangeNotice::Info(_)]));
        assert!(matches!(poll(StartupPhase::CatchingUp, None)[..], [ChangeNotice::Info(_)]));
    }

    #[test]
    fn a_finished_startup_logs_nothing() {
        let ended = report(StartupPhase::Ended, ProgressSource::Log, Some("the file is gone"));
        assert_eq!(StartupChanges::default().notices(&ended), []);
    }

    #[test]
    fn the_metrics_url_is_not_logged() {
        let failed = report(StartupPhase::Starting, ProgressSource::Metrics, Some("http://me:secret@host:1/ failed"));
        let notices = StartupChanges::default().notices(&failed);
        assert!(matches!(&notices[..], [ChangeNotice::Info(text)] if !text.contains("secret")));
    }
}
