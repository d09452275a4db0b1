//! The totals of a plan, and the *phrase* that the operator types to confirm it. The phrase depends on the plan's
//! class: A (no data loss) takes `y`, B (what Kafka would delete too) names what changes, and C (data loss) the loss.
//! A plan that `accepts_losses` only records the operator's consent to records that are lost already.

use super::command_line::short_hash;
use super::text;
use crate::plan::loss::{Count, LossAccount, LossCause, OtherCopies, RecordState};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{
    AdminAction, AdminChange, Class, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, StepAction, Verdict,
};

/// A longer name would wrap in the prompt, so the phrase has a number in its place.
pub(super) const MAX_TYPED_NAME: usize = 40;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PlanSummary {
    pub changed_partitions: u64,
    /// The bytes removed from `.log` files.
    pub cut_bytes: u64,
    /// The bytes that must be saved in the quarantine, by file length.
    pub quarantine_bytes: u64,
    pub freed_bytes: u64,
    /// The bytes that move to another log dir.
    pub moved_bytes: u64,
    pub undecided_partitions: u64,
    /// The valid bytes that the plan deletes.
    pub lost_bytes: u64,
    /// The valid records that the plan deletes; `None` if they cannot be counted.
    pub lost_records: Option<u64>,
    /// The partitions that Kafka cannot load.
    pub refused_partitions: u64,
    pub unreadable_partitions: u64,
    pub startup_reads: u64,
}

impl PlanSummary {
    pub fn of(plan: &RecoveryPlan) -> Self {
        Self::of_partitions(plan.partitions())
    }

    /// Counts partitions that may come from several plans.
    pub(crate) fn of_partitions<'a>(partitions: impl Iterator<Item = &'a PartitionPlan>) -> Self {
        let mut sum = Self { lost_records: Some(0), ..Self::default() };
        for log in partitions {
            sum.startup_reads += log.scan_bytes;
            match &log.verdict {
                // `Ask` means that Kafka would delete valid records. It is `accepted` once the operator has chosen a
                // repair.
                Verdict::Ask(ask) if ask.accepted => sum.add_loss(ask.lost_bytes, ask.lost_records),
                Verdict::Ask(_) => sum.undecided_partitions += 1,
                Verdict::Truncate(cut) => sum.add_loss(cut.lost_bytes, cut.lost_records),
                Verdict::Delete(deletion) => {
                    sum.freed_bytes += deletion.freed;
                    sum.add_loss(deletion.lost_bytes, deletion.lost_offsets);
                }
                Verdict::Move(relocation) => {
                    sum.freed_bytes += relocation.freed;
                    sum.moved_bytes += relocation.bytes;
                }
                Verdict::Salvage(salvage) => sum.add_loss(salvage.lost_bytes(), Some(salvage.lost_records())),
                Verdict::Refused { .. } => sum.refused_partitions += 1,
                Verdict::Unreadable { .. } => sum.unreadable_partitions += 1,
                Verdict::Nothing | Verdict::Recover | Verdict::Mend | Verdict::TakeBack | Verdict::Skipped { .. } => {}
            }
            if log.is_changed() {
                sum.add_steps(log);
            }
        }
        sum
    }

    fn add_loss(&mut self, bytes: u64, records: Option<u64>) {
        self.lost_bytes += bytes;
        self.lost_records = self.lost_records.zip(records).map(|(before, more)| before.saturating_add(more));
    }

    fn add_steps(&mut self, log: &PartitionPlan) {
        self.changed_partitions += 1;
        // A move removes only files that it has copied.
        let is_move = matches!(log.verdict, Verdict::Move(_));
        for step in &log.steps {
            if step.quarantine == Quarantine::Keep {
                self.quarantine_bytes += step.removed_bytes();
            }
            let is_log = step.file.strip_suffix(".log").is_some() && !is_move;
            if is_log && matches!(step.action, StepAction::Remove { .. } | StepAction::SetLen { .. }) {
                self.cut_bytes += step.removed_bytes();
            }
        }
    }

    /// Returns how many partitions the plan leaves unrecovered.
    pub fn unresolved_partitions(&self) -> u64 {
        self.undecided_partitions + self.refused_partitions + self.unreadable_partitions
    }
}

/// The input that confirms a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Phrase {
    /// `y`. Anything else means no.
    Yes,
    Exactly(String),
}

impl Phrase {
    /// Returns a phrase that always confirms `plan`. It depends on the risk alone.
    pub(crate) fn basic(plan: &RecoveryPlan, host: &str) -> Self {
        let is_metadata = matches!(plan.act, PlanKind::Metadata(_));
        match plan.class() {
            None | Some(Class::A) => Self::Yes,
            Some(_) if plan.accepts_losses() => Self::Exactly(format!("{host} accept loss")),
            Some(Class::B) if is_metadata => Self::Exactly(METADATA_LOG_DIR.to_owned()),
            Some(Class::C) if is_metadata => Self::Exactly(format!("{host} metadata")),
            Some(Class::B) => Self::Exactly(match changed_names(plan).as_slice() {
                [name] => (*name).to_owned(),
                names => names.len().max(1).to_string(),
            }),
            Some(Class::C) => {
                let sum = PlanSummary::of(plan);
                // Moved bytes count too, because the move of the last in-sync replica is class C.
                let bytes = sum.lost_bytes.saturating_add(sum.moved_bytes);
                Self::Exactly(format!("{host} {}", text::bytes(bytes)))
            }
        }
    }

    /// Returns a phrase that always confirms this change of the running cluster.
    pub(crate) fn basic_for_admin(plan: &AdminChange, host: &str) -> Self {
        match plan.class() {
            Class::A => Self::Yes,
            Class::B => Self::Exactly(plan.object_name()),
            Class::C => {
                let loss = plan.loss.bytes.map_or_else(|| plan.object_name(), text::bytes);
                Self::Exactly(format!("{host} {loss}"))
            }
        }
    }

    pub(crate) fn accepts(&self, typed: &str) -> bool {
        match self {
            Self::Yes => matches!(typed.trim(), "y" | "Y"),
            Self::Exactly(phrase) => typed.split_whitespace().eq(phrase.split_whitespace()),
        }
    }
}

/// The phrase that the command line and the dashboard ask for, such as `orders-1 205 records`, and others they accept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Confirmation {
    pub(crate) phrase: Phrase,
    /// What the phrase stands for, if it is a bare number.
    pub(crate) meaning: Option<String>,
    /// Phrases that are accepted but not shown: the basic one of `Phrase::basic`, and any that was shortened.
    alternatives: Vec<Phrase>,
}

impl Confirmation {
    /// Chooses the phrase for a plan on a stopped broker's files. The `long` phrase names what changes or is lost. Some
    /// plans show a shorter one, and the long one then stays valid too.
    pub(super) fn of_offline(plan: &RecoveryPlan, loss: &LossAccount, host: &str) -> Self {
        let deleted = loss.of_cause(LossCause::Plan).filter(|entry| entry.state != RecordState::Expired);
        let mut names: Vec<_> = deleted.clone().map(|entry| entry.partition.as_str()).collect();
        names.dedup();
        let count = Count::total(deleted.clone()).value();
        let text = match plan.class() {
            _ if plan.accepts_losses() => None,
            Some(Class::C) if !names.is_empty() => {
                let amount = count.map_or_else(|| text::bytes(deleted.map(|entry| entry.bytes).sum()), typed_records);
                Some(format!("{} {amount}", name_or_count(&names)))
            }
            // The plan deletes no record, but a file that may be another program's data.
            Some(Class::C) if plan.partitions().any(PartitionPlan::deletes_unrecognized) => {
                Some(format!("delete {}", text::bytes(PlanSummary::of(plan).freed_bytes)))
            }
            Some(Class::B) if let changed @ [_, ..] = changed_names(plan).as_slice() => Some(name_or_count(changed)),
            _ => None,
        };
        let long = Self::new(text, Phrase::basic(plan, host));
        // No record is lost if another broker provably has each one that the plan deletes or that is gone already.
        let loses_nothing = loss.entries.iter().all(|entry| {
            entry.other_copies == OtherCopies::Proved
                || !matches!(entry.cause, LossCause::Plan | LossCause::AlreadyLost)
        });
        match (plan.act, plan.class(), names.as_slice(), count) {
            _ if plan.undoes.is_some() => long,
            (PlanKind::Recover | PlanKind::Salvage, Some(Class::B), ..) if loses_nothing => {
                long.shortened(Phrase::Yes, None)
            }
            // Ask for the freed size. The review of a cleanup never shows the total number of partitions.
            (PlanKind::CleanUp, Some(Class::B), ..) if changed_names(plan).len() > 1 => {
                let size = text::bytes(PlanSummary::of(plan).freed_bytes);
                long.shortened(Phrase::Exactly(format!("free {size}")), None)
            }
            // Ask only for the number of records, because the operator has just chosen the partition and can undo this.
            (PlanKind::Truncate, Some(Class::C), [name], Some(count)) if plan.keeps_backup() => {
                let meaning = format!("the number of records that {name} loses");
                long.shortened(Phrase::Exactly(count.to_string()), Some(meaning))
            }
            (_, Some(Class::C), [name], Some(count @ 1..)) if name.len() > MAX_TYPED_NAME && !plan.accepts_losses() => {
                long.shortened(Phrase::Exactly(typed_records(count)), None)
            }
            _ => long,
        }
    }

    /// Shows the phrase `shorter` in place of the current one, which is still accepted.
    fn shortened(mut self, shorter: Phrase, meaning: Option<String>) -> Self {
        self.alternatives.push(std::mem::replace(&mut self.phrase, shorter));
        Self { meaning, ..self }
    }

    pub(super) fn of_admin_change(plan: &AdminChange, loss: &LossAccount, host: &str) -> Self {
        let size: u64 = loss.entries.iter().map(|entry| entry.bytes).sum();
        let count = Count::total(&loss.entries).value();
        // A deletion names its records, because it has an exact offset range. A config change names its estimated
        // bytes. The phrase says "unknown loss" instead of a size of 0 if records are lost or compacted sooner.
        let amount = match (&plan.act, count) {
            (AdminAction::DeleteRecords { .. }, Some(count)) => Some(typed_records(count)),
            _ if loss.only_compacts_sooner() => None,
            (_, Some(count)) if size > 0 || count == 0 => Some(text::bytes(size)),
            _ => None,
        };
        let text = (plan.class() == Class::C)
            .then(|| format!("{} {}", plan.object_name(), amount.as_deref().unwrap_or("unknown loss")));
        let long = Self::new(text, Phrase::basic_for_admin(plan, host));
        match count {
            Some(count @ 1..) if plan.class() != Class::A && plan.object_name().len() > MAX_TYPED_NAME => {
                long.shortened(Phrase::Exactly(typed_records(count)), None)
            }
            _ => long,
        }
    }

    /// Shows `text`, or `basic` without one. `basic` is always accepted, because scripts may rely on it.
    pub(crate) fn new(text: Option<String>, basic: Phrase) -> Self {
        Self { phrase: text.map_or_else(|| basic.clone(), Phrase::Exactly), meaning: None, alternatives: vec![basic] }
    }

    /// Checks whether `typed` confirms the plan. Numbers may be typed with commas, as the plan shows them.
    pub(crate) fn accepts(&self, typed: &str) -> bool {
        let mut phrases = std::iter::once(&self.phrase).chain(&self.alternatives);
        phrases.any(|phrase| phrase.accepts(typed) || phrase.accepts(&typed.replace(',', "")))
    }

    /// Checks whether `typed` begins one of the phrases that are accepted but not shown.
    pub(crate) fn begins_alternative(&self, typed: &str) -> bool {
        self.alternatives.iter().any(|phrase| matches!(phrase, Phrase::Exactly(text) if text.starts_with(typed)))
    }
}

/// Returns a number of records without commas, as it is typed.
pub(super) fn typed_records(count: u64) -> String {
    text::plural(count, "record", "records").replace(',', "")
}

fn name_or_count(names: &[&str]) -> String {
    match names {
        [name] => (*name).to_owned(),
        _ => format!("{} partitions", names.len()),
    }
}

/// Returns the names of the changed partitions. A backup that is deleted goes by the hash of its plan.
fn changed_names(plan: &RecoveryPlan) -> Vec<&str> {
    plan.partitions()
        .filter(|log| log.is_changed())
        .map(|log| log.purged_plan().map_or(log.dir_name.as_str(), short_hash))
        .collect()
}

pub(crate) fn class_label(class: Option<Class>) -> &'static str {
    match class {
        None | Some(Class::A) => "No data loss",
        Some(Class::B) => "Same as Kafka would delete",
        Some(Class::C) => "DATA LOSS",
    }
}
