//! Chooses how much a cleanup frees on a volume that Kafka does not serve, and by which ways.
//!
//! As far as it loses nothing, a cleanup makes room for an hour of new records. Moves keep the broker
//! down, so they make room only for its first hours. While topics flood the volume, only they
//! lose records. If they are compacted or internal, no topic does. If the active segments of one topic are most of the
//! volume, or nothing else is enough, only that topic loses records. Records are deleted only for the time until
//! a new limit acts. The route adds what its 12 hours require.

use crate::plan::cleanup::{Also, Candidates, Choices, Marks, Remedy, Selection};
use crate::plan::volumes::MIN_KEPT_DIVISOR;

/// How much more than the needed bytes a cleanup frees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    Exact,
    /// Only what the repairs lack, if records must be deleted. More ways may be open after them.
    ForRepair,
    /// Also room for new records.
    WithHeadroom,
}

/// What to free on a volume that lacks space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Amount {
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    /// The files to ask the operator about before any valid record is deleted, the recognized ones first.
    pub(crate) files: Vec<Remedy>,
}

/// Returns the way to gain `needed` bytes that loses the least, with the `allowed` kinds.
pub(crate) fn choose(list: &Candidates<'_>, needed: u64, size: Size, allowed: &Choices) -> Amount {
    if is_compaction_small(list) {
        let without = choose_among(list, needed, size, &allowed.clone().without(Also::Compaction));
        if without.choices.is_lossless {
            return without;
        }
    }
    choose_among(list, needed, size, allowed)
}

/// Returns as many of `bytes` as stale files, expired segments and compactions can free.
pub(super) fn choose_in_place(list: &Candidates<'_>, bytes: u64) -> Amount {
    let allowed = &Choices { also: [Also::Compaction].into(), ..Choices::default() };
    let (selection, choices) = Chooser { list, needed: bytes, allowed, culprit: None }.lossless(bytes);
    Amount { target: selection.gain.min(bytes), choices, files: Vec::new() }
}

/// Returns `choices` with the permission to delete the records of the topics that pay for the space.
pub(super) fn with_records(list: &Candidates<'_>, choices: &Choices) -> Choices {
    let topic = choices.topic.as_deref().or_else(|| paying_topic(list, 0, choices));
    Choices { is_lossless: false, topic: topic.map(str::to_owned), ..choices.clone() }
}

/// A compaction cannot be undone, so one that frees less than the headroom is taken only to spare records.
fn is_compaction_small(list: &Candidates<'_>) -> bool {
    let freed: u64 = list.others.ways.iter().filter(|way| way.is_compaction()).map(|way| way.freed).sum();
    freed > 0 && freed < list.others.budget.headroom()
}

fn choose_among(list: &Candidates<'_>, needed: u64, size: Size, allowed: &Choices) -> Amount {
    let chooser = Chooser { list, needed, allowed, culprit: paying_topic(list, needed, allowed) };
    if size == Size::Exact {
        return chooser.exact();
    }
    let amount = chooser.with_headroom();
    let repairs = list.others.budget.repairs;
    if size == Size::ForRepair && !amount.choices.is_lossless && repairs > 0 {
        return Chooser { needed: repairs, ..chooser }.exact();
    }
    amount
}

#[derive(Clone, Copy)]
struct Chooser<'a> {
    list: &'a Candidates<'a>,
    needed: u64,
    allowed: &'a Choices,
    /// The only topic that may lose records.
    culprit: Option<&'a str>,
}

impl Chooser<'_> {
    fn select(&self, target: u64, choices: &Choices) -> Selection {
        self.list.select(target, choices, &Marks::default())
    }

    /// Returns the lossless selection for `target`, and its choices. They allow only the kinds of ways that it takes.
    fn lossless(&self, target: u64) -> (Selection, Choices) {
        let choices = Choices { is_lossless: true, ..self.allowed.clone() };
        let selection = self.select(target, &choices);
        let also = selection.also();
        (selection, Choices { also, ..choices })
    }

    fn exact(&self) -> Amount {
        let (selection, choices) = self.lossless(self.needed);
        if self.is_a_step(&selection) {
            return Amount { target: self.needed, choices, files: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, self.needed, self.needed)
    }

    fn with_headroom(&self) -> Amount {
        let budget = &self.list.others.budget;
        let roomy = self.needed.saturating_add(budget.headroom());
        let hour = budget.wanted().max(self.needed);
        // No backup or replica is given up only for the space that is not needed.
        let (mut selection, mut choices) = self.lossless(self.needed);
        let mut wanted = hour.max(roomy).max(budget.cleaner);
        if self.compaction_adds_headroom(wanted, &choices) {
            choices.also.insert(Also::Compaction);
        }
        if has_move(&selection) {
            // A move takes the growth with it, so it should leave half of the room at its destination.
            let spare: u64 = self.list.others.rooms.iter().map(|room| room.bytes / 2).sum();
            wanted = budget.wanted_by_moves().min(spare).max(self.needed);
            let is_tight = self.select(wanted, &choices).gain > spare;
            let files = files_for(self.list, if is_tight { self.needed } else { u64::MAX });
            if (is_tight || hour > wanted) && files.iter().map(Remedy::gain).sum::<u64>() >= self.needed {
                choices.also.clear();
                return Amount { target: self.needed, choices, files };
            }
        }
        let gain = self.select(wanted, &choices).gain.min(wanted);
        if self.needed > 0 && gain < self.until_limit() && budget.is_short(gain) {
            (selection, choices) = self.lossless(self.until_limit());
        }
        let target = gain.max(self.needed).max(selection.gain.min(roomy));
        if selection.plan.missing > 0
            && has_move(&selection)
            && let Some(amount) = self.without_moves()
        {
            return amount;
        }
        if self.is_a_step(&selection) {
            return Amount { target, choices, files: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, target, self.until_limit())
    }

    /// Returns the bytes that must last until a limit of the culprit acts. It deletes no more than that limit may.
    fn until_limit(&self) -> u64 {
        let logs = self.list.logs.iter().filter(|log| Some(log.topic_partition.topic.as_str()) == self.culprit);
        let bytes: u64 = logs.flat_map(|log| &log.segments).map(|segment| segment.freed).sum();
        self.list.others.budget.missing_until_limit().min(bytes - bytes / MIN_KEPT_DIVISOR).max(self.needed)
    }

    /// Kafka's cleaner needs room for its own copy, so a volume that lacks space is compacted for the `wanted` bytes too.
    fn compaction_adds_headroom(&self, wanted: u64, choices: &Choices) -> bool {
        if self.needed == 0 || !self.allowed.also.contains(&Also::Compaction) {
            return false;
        }
        let mut with_compaction = choices.clone();
        with_compaction.also.insert(Also::Compaction);
        let added = self.select(wanted, &with_compaction).gain.saturating_sub(self.select(wanted, choices).gain);
        added > self.list.others.budget.least_step()
    }

    /// Moves that do not spare the flooding topic's records would only delay the start by a plan.
    fn without_moves(&self) -> Option<Amount> {
        self.culprit?;
        let allowed = &self.allowed.clone().without(Also::Moves);
        let amount =
            Chooser { allowed, culprit: paying_topic(self.list, self.needed, allowed), ..*self }.with_headroom();
        (self.select(amount.target, &amount.choices).gain >= self.needed).then_some(amount)
    }

    /// Returns the question about files that could spare the `missing` bytes, or else the deletion of records.
    ///
    /// `target` is the amount of the question, and `wanted` that of the deletion.
    fn files_or_records(&self, missing: u64, choices: Choices, target: u64, wanted: u64) -> Amount {
        let files = files_for(self.list, missing);
        if !files.is_empty() {
            return Amount { target, choices, files };
        }
        let mut choices = Choices { is_lossless: false, topic: self.culprit.map(str::to_owned), ..choices };
        // A compaction that is not worth a step is not worth the backup of the records either.
        let without_compaction = choices.clone().without(Also::Compaction);
        if self.select(self.needed, &without_compaction).plan.missing == 0 {
            choices = without_compaction;
        }
        Amount { target: self.select(wanted, &choices).gain.min(wanted).max(self.needed), choices, files }
    }

    /// Moves and compactions that are not enough come first in a plan of their own, so that the deletion of the rest can
    /// have a backup.
    fn is_a_step(&self, lossless: &Selection) -> bool {
        let has_no_undo = lossless.marked().any(Remedy::has_no_undo);
        lossless.plan.missing == 0 || has_no_undo && lossless.gain >= self.list.others.budget.least_step()
    }
}

fn has_move(selection: &Selection) -> bool {
    selection.marked().any(Remedy::is_move)
}

/// Returns the one topic that pays for the space. If the operator spares the culprit, the others share the cost.
fn paying_topic<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    culprit(list, needed, allowed).filter(|topic| allowed.topics.get(*topic) != Some(&false))
}

/// Returns the topic that has caused the shortage, if any has.
fn culprit<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    let budget = &list.others.budget;
    if let Some(flood) = budget.topic() {
        return Some(flood);
    }
    // A topic without a deletable segment is still the cause, so that no bystander pays for it.
    let deletable =
        budget.growers.iter().find(|topic| list.logs.iter().any(|log| log.topic_partition.topic == **topic));
    if let Some(grower) = deletable.or(budget.growers.first()) {
        return Some(grower);
    }
    let (topic, active_bytes) = list.most_active()?;
    let is_enough = |topic: Option<&str>| {
        let choices = Choices { is_lossless: false, topic: topic.map(str::to_owned), ..allowed.clone() };
        list.select(needed, &choices, &Marks::default()).plan.missing == 0
    };
    let is_most_of_volume = budget.total > 0 && active_bytes > budget.used() / 2;
    (is_most_of_volume || !is_enough(None) && is_enough(Some(topic))).then_some(topic)
}

fn other_files<'a>(list: &Candidates<'a>) -> impl Iterator<Item = &'a Remedy> + use<'a> {
    list.others.ways.iter().filter(|way| way.also().is_none())
}

/// Returns the files that are not Kafka's. An unrecognized one may be needed, so it is worth a question only if it
/// spares all records.
fn files_for(list: &Candidates<'_>, missing: u64) -> Vec<Remedy> {
    let is_enough = other_files(list).map(Remedy::gain).sum::<u64>() >= missing;
    other_files(list).filter(|files| is_enough || !files.is_unrecognized()).cloned().collect()
}
