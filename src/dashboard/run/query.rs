//! Answers the record viewer, the read of keys and the `:` commands that show a report, each in a thread.

use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::workers::advice::error_text;
use super::workers::inspect::with_current_time;
use super::workers::message::{Message, spawn_event};
use super::workers::planning::Task;
use super::workers::request::{naming_the_broker, partition_of};
use super::{Dashboard, terminal};
use crate::dashboard::event::Event;
use crate::dashboard::panes::segments::state::facts::LogKey;
use crate::dashboard::query::{Answer, Question, Report};
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::dashboard::state::notice::Level;
use crate::engine::CommitReach;
use crate::ops::OpError;
use crate::ops::offline::account::commits_within;
use crate::ops::offline::global_arguments;
use crate::ops::records::PartitionRecords;
use crate::ops::retention::compaction::KeyReader;
use crate::terms::printable::printable;

/// A longer report keeps its last lines.
const MAX_REPORT_LINES: usize = 5000;

impl Dashboard {
    pub(crate) fn answer_query(&mut self, question: Question) {
        match question {
            Question::Records { id, partition, anchor, grain } => {
                let open = self.opener(partition);
                let task = Task::default();
                let stop = Arc::clone(&task.0);
                self.reading = Some(task);
                spawn_event(&self.messages, move || {
                    let window = open().map(|records| records.window(&anchor, grain, &stop).map(Arc::new));
                    Event::Answered(Answer::Records(id, window.map_err(|error| error_text(&error))))
                });
            }
            Question::StopReading => self.reading = None,
            Question::Keys { id, log, is_stopped } => self.read_keys(id, &log, is_stopped),
            Question::StopKeys => self.key_reading = None,
            Question::Commits(dir) => self.read_commits(dir),
            Question::Export(partition, from, file) => {
                let dirs = self.state.world.logs.dirs.iter();
                let log_dirs: Vec<_> = dirs.map(|dir| dir.path.clone()).collect();
                let open = self.opener(partition);
                spawn_event(&self.messages, move || {
                    let (level, text) = match open().and_then(|records| records.export(from, &file, &log_dirs)) {
                        Ok(text) => (Level::Note, text),
                        Err(error) => (Level::Error, error_text(&error)),
                    };
                    Event::Notice { level, text }
                });
            }
            Question::OfferService(id, action) => self.offer_service(id, action),
            Question::RunService(order) => self.run_service(order),
            Question::UseBrokerLogin => self.use_broker_login(),
            Question::Report(report) => self.run_report(report),
            Question::Copy(text) => terminal::copy(&text),
        }
    }

    fn opener(&self, dir: PartitionDir) -> impl FnOnce() -> Result<PartitionRecords, OpError> + use<> {
        let context = Arc::clone(&self.context);
        let is_stopped = self.host.as_ref().is_some_and(|host| host.presence.is_down());
        move || PartitionRecords::open(&context, (&dir.log_dir, &dir.name), is_stopped)
    }

    fn read_keys(&mut self, id: u64, (log_dir, name): &LogKey, is_stopped: bool) {
        let mut logs = self.state.world.retention.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts);
        let Some(log) = logs.find(|log| log.log_dir == *log_dir && log.dir_name == *name).cloned() else {
            let result = Err("the partition is gone".to_owned());
            return self.update(Event::Answered(Answer::Keys(id, result)));
        };
        let task = Task::default();
        let stop = Arc::clone(&task.0);
        self.key_reading = Some(task);
        let context = Arc::clone(&self.context);
        let listener = self.messages.clone();
        spawn_event(&self.messages, move || {
            let shown = AtomicU64::new(0);
            let show = |percent| {
                if shown.swap(percent, Ordering::Relaxed) != percent {
                    // Sending fails only after the dashboard has closed.
                    let _ = listener.send(Message::Event(Event::Answered(Answer::KeysProgress { id, percent })));
                }
            };
            let keys = KeyReader::new(&context, is_stopped, stop).read(&log, &show);
            Event::Answered(Answer::Keys(id, keys.map_err(|error| error.to_string())))
        });
    }

    fn read_commits(&self, dir: PartitionDir) {
        let Some((opened, partition)) = self.opened(self.is_snapshot_current()).zip(partition_of(&dir)) else {
            return;
        };
        let context = with_current_time(&self.context);
        spawn_event(&self.messages, move || {
            let (mut commits, _) = commits_within(
                &context,
                &opened.for_pane(&context),
                std::slice::from_ref(&partition),
                CommitReach::All,
            );
            let groups = commits.committed.remove(&partition).unwrap_or_default();
            Event::Answered(Answer::Commits(dir, groups))
        });
    }

    /// Runs the command in a process of its own, so that both front ends show the same text.
    fn run_report(&self, report: Report) {
        let options = match &self.host {
            Some(host) => global_arguments(&naming_the_broker(&self.context, host)),
            None => global_arguments(&self.context),
        };
        spawn_event(&self.messages, move || {
            let mut command = Command::new("/proc/self/exe");
            command.args(options).args(["--color", "never"]).args(&report.arguments);
            let text = match command.stdin(Stdio::null()).output() {
                Ok(output) => String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
                Err(error) => format!("Cannot run the command: {error}"),
            };
            let mut lines: Vec<_> = text.lines().map(|line| printable(line).into_owned()).collect();
            if let Some(hidden @ 1..) = lines.len().checked_sub(MAX_REPORT_LINES) {
                let command = report.arguments.join(" ");
                let note = format!("The first {hidden} lines are hidden. To see all, run: krescue {command}");
                lines.splice(..hidden, [note]);
            }
            Event::Answered(Answer::Report(report, lines))
        });
    }
}
