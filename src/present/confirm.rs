//! The totals of a plan, and the *phrase* that the operator types to confirm it. The phrase depends on the plan's
//! class: A (no data loss) takes `y`, B (what Kafka would delete too) names what changes, and C (data loss) the loss.

use crate::plan::{
    AdminAction, AdminChange, Class, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, StepAction, Verdict,
};

use crate::plan::preflight::METADATA_LOG_DIR;

use super::command_line::short_hash;
use crate::plan::loss::{Count, LossAccount, LossCause, OtherCopies, RecordState};
use crate::present::text;

/// The totals of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PlanSummary {
    /// The partitions that the plan changes.
    pub changed: u64,
    /// The bytes removed from `.log` files.
    pub cut_bytes: u64,
    /// The bytes that must be saved in the quarantine, by file length.
    pub quarantine_bytes: u64,
    pub freed_bytes: u64,
    /// The bytes that move to another log dir.
    pub moved_bytes: u64,
    /// The partitions that need a decision.
    pub asks: u64,
    /// The valid bytes that the plan deletes.
    pub lost_bytes: u64,
    /// The valid records that the plan deletes; `None` if they cannot be counted.
    pub lost_records: Option<u64>,
    /// The partitions that Kafka cannot load.
    pub refused: u64,
    /// The partitions that could not be read.
    pub unreadable: u64,
    /// The bytes that Kafka reads at startup.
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
                Verdict::Ask(ask) if ask.accepted => sum.add_loss(ask.lost_bytes, ask.lost_records),
                Verdict::Ask(_) => sum.asks += 1,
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
                Verdict::Refused { .. } => sum.refused += 1,
                Verdict::Unreadable { .. } => sum.unreadable += 1,
                Verdict::Nothing | Verdict::Recover | Verdict::Mend | Verdict::TakeBack | Verdict::Skipped { .. } => {}
            }
            if log.verdict.is_applied() && !log.steps.is_empty() {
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
        self.changed += 1;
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
    pub fn left(&self) -> u64 {
        self.asks + self.refused + self.unreadable
    }
}

/// The input that confirms a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Phrase {
    /// `y`. Anything else means no.
    Yes,
    /// Exactly this text.
    Exactly(String),
}

impl Phrase {
    /// Returns a phrase that always confirms `plan`. It depends on the risk alone.
    pub(crate) fn of(plan: &RecoveryPlan, host: &str) -> Self {
        let is_metadata = matches!(plan.act, PlanKind::Metadata(_));
        match plan.class() {
            None | Some(Class::A) => Self::Yes,
            Some(_) if plan.accepts_losses() => Self::Exactly(format!("{host} accept loss")),
            Some(Class::B) if is_metadata => Self::Exactly(METADATA_LOG_DIR.to_owned()),
            Some(Class::C) if is_metadata => Self::Exactly(format!("{host} metadata")),
            Some(Class::B) => Self::Exactly(match changed_partitions(plan).as_slice() {
                [name] => (*name).to_owned(),
                names => names.len().max(1).to_string(),
            }),
            Some(Class::C) => {
                let sum = PlanSummary::of(plan);
                let bytes = sum.lost_bytes.saturating_add(sum.moved_bytes);
                Self::Exactly(format!("{host} {}", text::bytes(bytes)))
            }
        }
    }

    /// Returns a phrase that always confirms this change of the running cluster.
    pub(crate) fn of_admin_change(plan: &AdminChange, host: &str) -> Self {
        match plan.class() {
            Class::A => Self::Yes,
            Class::B => Self::Exactly(plan.object()),
            Class::C => {
                let loss = plan.loss.bytes.map_or_else(|| plan.object(), text::bytes);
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
    pub(crate) shown: Phrase,
    /// What the phrase stands for, if it is a bare number.
    pub(crate) meaning: Option<String>,
    /// Phrases that are accepted but not shown: that of earlier releases (`Phrase::of`), and any that was shortened.
    released: Vec<Phrase>,
}

impl Confirmation {
    /// Chooses the phrase for a plan on a stopped broker's files, such as `orders-1 205 records`. The last `match`
    /// picks a shorter phrase for some plans, and the long one then stays valid too.
    pub(super) fn of(plan: &RecoveryPlan, loss: &LossAccount, host: &str) -> Self {
        let deleted = loss.of_cause(LossCause::Plan);
        let deleted = deleted.filter(|entry| entry.state != RecordState::Expired);
        let mut names: Vec<_> = deleted.clone().map(|entry| entry.partition.as_str()).collect();
        names.dedup();
        let text = match plan.class() {
            _ if plan.accepts_losses() => None,
            Some(Class::C) if !names.is_empty() => {
                let amount = match Count::total(deleted.clone()).number() {
                    Some(count) => records(count),
                    None => text::bytes(deleted.clone().map(|entry| entry.bytes).sum()),
                };
                Some(format!("{} {amount}", object(&names)))
            }
            Some(Class::C) if plan.partitions().any(PartitionPlan::deletes_unrecognized) => {
                Some(format!("delete {}", text::bytes(PlanSummary::of(plan).freed_bytes)))
            }
            Some(Class::B) => {
                Some(changed_partitions(plan)).filter(|names| !names.is_empty()).map(|names| object(&names))
            }
            _ => None,
        };
        let long = Self::new(text, Phrase::of(plan, host));
        let loses_nothing = loss.entries.iter().all(|entry| {
            entry.other_copies == OtherCopies::Proved
                || !matches!(entry.cause, LossCause::Plan | LossCause::AlreadyLost)
        });
        let count = Count::total(deleted).number();
        match (plan.act, plan.class(), names.as_slice(), count) {
            _ if plan.undoes.is_some() => long,
            (PlanKind::Recover | PlanKind::Salvage, Some(Class::B), ..) if loses_nothing => {
                long.shortened(Phrase::Yes, None)
            }
            // Ask for the freed size. The review of a cleanup never shows the total number of partitions.
            (PlanKind::CleanUp, Some(Class::B), ..) if changed_partitions(plan).len() > 1 => {
                let size = text::bytes(PlanSummary::of(plan).freed_bytes);
                long.shortened(Phrase::Exactly(format!("free {size}")), None)
            }
            // Ask only for the number of records, because the operator has just chosen the partition and can undo this.
            (PlanKind::Truncate, Some(Class::C), [name], Some(count)) if plan.keeps_backup() => {
                let meaning = format!("the number of records that {name} loses");
                long.shortened(Phrase::Exactly(count.to_string()), Some(meaning))
            }
            (_, Some(Class::C), [name], Some(count @ 1..)) if name.len() > MAX_TYPED_NAME && !plan.accepts_losses() => {
                long.shortened(Phrase::Exactly(records(count)), None)
            }
            _ => long,
        }
    }

    /// Shows the phrase `shown` in place of the current one, which is still accepted.
    fn shortened(mut self, shown: Phrase, meaning: Option<String>) -> Self {
        self.released.push(std::mem::replace(&mut self.shown, shown));
        Self { meaning, ..self }
    }

    pub(super) fn of_admin_change(plan: &AdminChange, loss: &LossAccount, host: &str) -> Self {
        let size: u64 = loss.entries.iter().map(|entry| entry.bytes).sum();
        // The loss of a config change is estimated from bytes; that of a deletion is an exact offset range.
        let amount = match (&plan.act, Count::total(&loss.entries).number()) {
            (AdminAction::DeleteRecords { .. }, Some(count)) => Some(records(count)),
            _ if loss.only_compacts_sooner() => None,
            (_, Some(count)) if size > 0 || count == 0 => Some(text::bytes(size)),
            _ => None,
        };
        let text = (plan.class() == Class::C)
            .then(|| format!("{} {}", plan.object(), amount.as_deref().unwrap_or("unknown loss")));
        let long = Self::new(text, Phrase::of_admin_change(plan, host));
        match Count::total(&loss.entries).number() {
            Some(count @ 1..) if plan.class() != Class::A && plan.object().len() > MAX_TYPED_NAME => {
                long.shortened(Phrase::Exactly(records(count)), None)
            }
            _ => long,
        }
    }

    /// Shows `text`, or `released` without one. `released` is the phrase of earlier releases, and is always accepted.
    pub(crate) fn new(text: Option<String>, released: Phrase) -> Self {
        Self { shown: text.map_or_else(|| released.clone(), Phrase::Exactly), meaning: None, released: vec![released] }
    }

    /// Checks whether `typed` confirms the plan. Numbers may be typed with commas, as the plan shows them.
    pub(crate) fn accepts(&self, typed: &str) -> bool {
        let mut phrases = std::iter::once(&self.shown).chain(&self.released);
        phrases.any(|phrase| phrase.accepts(typed) || phrase.accepts(&typed.replace(',', "")))
    }

    /// Checks whether `typed` begins the phrase of an earlier release.
    pub(crate) fn begins_with(&self, typed: &str) -> bool {
        self.released.iter().any(|phrase| matches!(phrase, Phrase::Exactly(text) if text.starts_with(typed)))
    }
}

/// A longer name would wrap in the prompt, so the number of lost records stands for it.
const MAX_TYPED_NAME: usize = 40;

fn records(count: u64) -> String {
    text::plural(count, "record", "records").replace(',', "")
}

/// Returns the name of the only partition, or their number.
fn object(names: &[&str]) -> String {
    match names {
        [name] => (*name).to_owned(),
        _ => format!("{} partitions", names.len()),
    }
}

fn changed_partitions(plan: &RecoveryPlan) -> Vec<&str> {
    plan.partitions()
        .filter(|log| log.verdict.is_applied() && !log.steps.is_empty())
        .map(|log| log.purged_plan().map_or(log.dir_name.as_str(), short_hash))
        .collect()
}

/// Returns the risk of a class as a short label.
pub(crate) fn class_label(class: Option<Class>) -> &'static str {
    match class {
        None | Some(Class::A) => "No data loss",
        Some(Class::B) => "Same as Kafka would delete",
        Some(Class::C) => "DATA LOSS",
    }
}
