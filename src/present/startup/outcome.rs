//! The result of `krescue watch`: how a broker's startup ended, what happened afterwards, and what to do next.

use super::progress::end_text_with_kill;
use crate::check::health::diagnosis::Diagnosis;
use crate::observe::KernelKill;
use crate::observe::server_log::{LineTime, LoggedProblem, StartupEnd, StartupEvent, is_hang};
use crate::plan::preflight::Problem;
use crate::present::text::plural;
use crate::terms::CommandLine;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AfterStart {
    /// Nothing went wrong, or the broker did not start.
    Nothing,
    /// The broker logged a fatal error.
    Died { cause: String },
    /// This signal began its shutdown.
    Stopped { signal: String },
    /// The log has ended, so the broker may be up or not.
    LogEnded,
    /// The process is gone.
    Exited,
    /// The metadata log does not show whether the partitions are in sync.
    SyncUnknown,
    /// The log begins after the startup, and shows no end of the broker.
    Serving,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartupEvidence {
    /// The server log, together with the process.
    Log,
    /// The server log from a pipe, which can end before the process does.
    PipeOnly,
    /// A server log file whose writer is unknown.
    FileOnly,
    /// A server log file, and the released locks of the log dirs.
    Locks,
    /// Text without timestamps, such as a stack trace.
    Excerpt,
    /// Lines of a server log that show no startup, so the broker may have been up.
    Fragment,
    /// The process and its files, without a server log.
    NoLog,
}

#[derive(Debug)]
pub(crate) struct StartupOutcome {
    pub(crate) end: StartupEnd,
    pub(crate) after_start: AfterStart,
    /// The time of the last event that the outcome rests on, as the log has it.
    pub(crate) logged_at: Option<LineTime>,
    pub(crate) evidence: StartupEvidence,
    pub(crate) kernel_kill: Option<KernelKill>,
    /// The number of events that lost data or left it unserved.
    pub(crate) losses: u64,
    /// How many of `losses` deleted nothing. See [`is_outage`].
    pub(crate) outages: u64,
    /// The fatal problems that a preflight check finds now.
    pub(crate) problems: Vec<Problem>,
    pub(crate) remedy: Option<&'static str>,
    /// What is wrong with the broker while it is up, worst first.
    pub(crate) diagnoses: Vec<Diagnosis>,
}

/// Checks whether `problem` takes something out of service and leaves its data on disk.
pub(crate) fn is_outage(problem: &LoggedProblem) -> bool {
    matches!(
        problem.event,
        StartupEvent::Stray { .. }
            | StartupEvent::DirOffline { .. }
            | StartupEvent::MetadataNotApplied { .. }
            | StartupEvent::CleanerDead
    )
}

impl StartupOutcome {
    /// Returns the value of the JSON field `outcome`.
    pub(crate) fn code(&self) -> &'static str {
        match (&self.end, &self.after_start) {
            (_, AfterStart::Serving) => "running",
            (StartupEnd::Up, AfterStart::Died { .. }) => "died_after_start",
            (StartupEnd::Up, AfterStart::Exited) => "exited_after_start",
            (StartupEnd::Up, AfterStart::SyncUnknown) => "up_sync_unknown",
            (StartupEnd::Up, AfterStart::Stopped { .. }) => "stopped_after_start",
            (StartupEnd::Up, AfterStart::Nothing | AfterStart::LogEnded) => "up",
            (StartupEnd::Died { cause }, _) if is_hang(cause) => "hung",
            (StartupEnd::Died { .. }, _) => "failed",
            (StartupEnd::Stopped { .. }, _) => "stopped",
            (StartupEnd::Killed, _) => "killed",
        }
    }

    /// Returns the result as a lower-case fragment.
    pub(crate) fn headline(&self) -> String {
        match &self.after_start {
            AfterStart::Serving if self.diagnoses.is_empty() && self.losses == 0 => {
                "this is the log of a running broker, and it shows no known problem".to_owned()
            }
            AfterStart::Serving => "this is the log of a running broker".to_owned(),
            AfterStart::Died { cause } => format!("the broker started and then died: {cause}"),
            AfterStart::Stopped { signal } => format!("the broker started, and {signal} stopped it later"),
            AfterStart::LogEnded => {
                "the broker started, and the log does not show whether it is still running".to_owned()
            }
            AfterStart::Exited => "the broker started, but its process has exited since".to_owned(),
            _ if let (StartupEnd::Died { cause }, StartupEvidence::Fragment) = (&self.end, self.evidence) => {
                format!("Kafka reported an error, and the input shows no startup: {cause}")
            }
            AfterStart::Nothing | AfterStart::SyncUnknown => end_text_with_kill(&self.end, self.kernel_kill.as_ref()),
        }
    }

    /// Returns the losses and the limits of the result, as lower-case fragments.
    pub(crate) fn caveats(&self) -> Vec<String> {
        let losses = (self.losses > 0).then(|| {
            let problems = plural(self.losses, "problem", "problems");
            let what = match self.outages {
                0 => "data was lost",
                all if all == self.losses => "part of the broker is out of service, but Kafka reported no deleted data",
                _ => "data was lost, and part of the broker is out of service",
            };
            format!("{what}: see the {problems} above")
        });
        let evidence = match (&self.end, self.evidence) {
            (StartupEnd::Up, StartupEvidence::NoLog) => {
                Some("without its server log, it is unknown whether Kafka truncated any partition")
            }
            (StartupEnd::Killed, StartupEvidence::Locks) => Some("no process holds the locks of the log dirs"),
            (StartupEnd::Killed, StartupEvidence::FileOnly) => {
                Some("this is inferred from the log file alone, which is old and ends in the middle of the startup")
            }
            (StartupEnd::Killed, StartupEvidence::PipeOnly) => Some(
                "this is inferred from the end of the input: if the pipe broke or did not follow the log, the broker may still be starting",
            ),
            (_, StartupEvidence::Excerpt) => Some("the input has no timestamps, so it is unknown when this happened"),
            _ => None,
        };
        let sync = (self.after_start == AfterStart::SyncUnknown).then_some(
            "it is unknown whether the partitions are in sync, because the metadata log cannot be read here",
        );
        let limits = evidence.into_iter().chain(sync).map(str::to_owned);
        losses.into_iter().chain(limits).collect()
    }

    /// Returns the next step for a known cause: its remedy, or else the step of the worst diagnosis.
    pub(crate) fn specific_step(&self) -> Option<String> {
        let diagnosed = || self.diagnoses.first().map(Diagnosis::step_text);
        self.remedy.map(str::to_owned).or_else(diagnosed)
    }

    /// Returns a general next step with its command, for an outcome without a specific remedy.
    pub(crate) fn general_advice(&self) -> Option<(&'static str, CommandLine)> {
        match (&self.end, &self.after_start) {
            (_, AfterStart::Serving) => Some(("Check the broker on its host:", CommandLine::status().build())),
            (StartupEnd::Up, AfterStart::Nothing | AfterStart::LogEnded) if self.losses == 0 => None,
            (StartupEnd::Up, AfterStart::Nothing | AfterStart::LogEnded | AfterStart::SyncUnknown) => {
                Some(("Check the replicas in the running cluster:", CommandLine::replicas().build()))
            }
            _ => Some(("Check the broker before you start it again:", CommandLine::preflight().build())),
        }
    }
}
