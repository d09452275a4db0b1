//! Describes deleted records that can still be saved: removed segments that the broker keeps open, deleted topics, and
//! topics with a lowered retention. To *save* is to put them into the quarantine, krescue's folder of backups. Each
//! case becomes a `Diagnosis`: a problem with its next step, for the command line and the dashboard.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::leaders::name_list;
use super::text::{bytes, plural, topic_list};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::terms::CommandLine;

/// The dashboard's key for `quarantine save`.
pub(crate) const SAVE_KEY: char = 'Z';

/// What the quarantine has of some deleted segments.
#[derive(Debug)]
pub(crate) enum QuarantinedCopies {
    None,
    /// The broker has written to a segment since it was saved in this folder.
    Outdated(PathBuf),
    /// This folder has all of them.
    Current(PathBuf),
}

/// The segments that someone has removed while the broker serves them.
#[derive(Debug)]
pub(crate) struct RemovedSegments {
    pub(crate) partitions: Vec<String>,
    pub(crate) count: u64,
    pub(crate) bytes: u64,
    pub(crate) copies: QuarantinedCopies,
    /// Whether some partition has no other in-sync replica, so that only a further save keeps its producers' writes.
    pub(crate) needs_current_copy: bool,
    /// The command that saves them.
    pub(crate) command: String,
}

impl RemovedSegments {
    pub(crate) fn diagnosis(&self) -> Diagnosis {
        let count = plural(self.count, "segment", "segments");
        let size = bytes(self.bytes);
        let what = format!("removed {count} ({size}) of {}", name_list(&self.partitions));
        let (danger, before_key_hint, step) = match &self.copies {
            QuarantinedCopies::None => ("Only the broker's open files keep them here.", "", "Save them"),
            QuarantinedCopies::Outdated(_) if self.needs_current_copy => (
                "The broker has written to them since the save.",
                "stop their producers, then ",
                "Stop their producers, then save them again",
            ),
            QuarantinedCopies::Outdated(dir) | QuarantinedCopies::Current(dir) => {
                let step = format!(
                    "Stop the broker, and run {}. If no other replica has the records, first copy them back from {}",
                    CommandLine::preflight(),
                    dir.display()
                );
                let reason = format!("Someone {what}. The quarantine has a copy.");
                return Diagnosis::new("segments_removed", Harm::Risk, reason, step);
            }
        };
        let reason = format!("Do not restart yet: someone {what}. {danger}");
        Diagnosis::new("segments_removed", Harm::Loss, reason, format!("{step}: {}", self.command))
            .with_dashboard_step(Some(SAVE_KEY), format!("{before_key_hint}press {SAVE_KEY} to save them."))
    }
}

/// The deleted topics whose `-delete` dirs have records.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct DeletedTopics {
    pub(crate) names: BTreeSet<String>,
    /// Whether the cluster metadata is unknown, so that a reassignment would look the same.
    pub(crate) may_have_moved: bool,
    /// Whether the broker stopped before it renamed a dir to `-delete`. Only an export reads such a dir.
    pub(crate) has_stray: bool,
    /// The command that saves or exports them.
    pub(crate) command: String,
}

impl DeletedTopics {
    fn reason(&self) -> String {
        let names = topic_list(self.names.iter().map(String::as_str));
        let (noun, verb) = if self.names.len() == 1 { ("Topic", "was") } else { ("Topics", "were") };
        let doubt = if self.may_have_moved { " or reassigned" } else { "" };
        format!("{noun} {names} {verb} deleted{doubt}.")
    }

    fn step(&self) -> String {
        if self.has_stray {
            return format!("To keep the records, export them first: {}", self.command);
        }
        format!("To export the records, save them now: {}", self.command)
    }

    pub(crate) fn text(&self) -> String {
        format!("{} To export the records, run `{}` before a cleanup destroys them.", self.reason(), self.command)
    }

    pub(crate) fn diagnosis(&self) -> Diagnosis {
        let hint = if self.has_stray { self.step() } else { format!("Press {SAVE_KEY} to save the records.") };
        Diagnosis::new("topic_deleted", Harm::Note, self.reason(), self.step()).with_dashboard_step(None, hint)
    }
}

/// Describes the `topics`, each with its new limit, whose deleted segments `command` saves.
pub(crate) fn lowered_retention<'a>(topics: impl Iterator<Item = &'a str>, command: &str) -> Diagnosis {
    let reason = format!("A lowered retention is deleting records of {}.", topic_list(topics));
    let step = format!("If that is a mistake, save them now, then correct the setting: {command}");
    Diagnosis::new("retention_lowered", Harm::Note, reason, step)
        .with_dashboard_step(None, format!("Press {SAVE_KEY} to save the records."))
}

/// Describes a `topic` with its new limit, which Kafka has yet to apply. `command` sets the old limit.
pub(crate) fn pending_retention(topic: &str, command: &str) -> Diagnosis {
    let reason = format!("A lowered retention is about to delete records of {topic}.");
    let step = format!("If that is a mistake, set the old limit before Kafka's next retention check: {command}");
    Diagnosis::new("retention_lowered", Harm::Note, reason, &step).with_dashboard_step(None, step)
}
