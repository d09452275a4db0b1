//! Compares what Kafka's consumer got with the ledger and with what krescue announced.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::account::{Account, Copies, Count, Entry, Occasion};
use super::intact::Intact;
use super::ledger::{Ledger, Lifetime, Outcome, Record};
use super::reading::{COMMITTED, Reader, Reading, UNCOMMITTED};

/// The topic that fills a volume, or the start of the names of such topics. All others are bystanders.
pub(super) const FLOOD: &str = "bulk";

/// What must hold in every drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Check {
    /// The cluster is healthy after a few steps. No step is refused or repeated.
    Ends,
    /// A broker that may start does start, and then loses nothing unannounced.
    VerdictIsTrue,
    /// Each missing record was in a loss account before the step that lost it, and the counts hold.
    LossIsAnnounced,
    /// No record is missing that the fault left intact on some disk.
    LossIsLeast,
    /// No record, offset or transaction outcome differs from the ledger.
    NothingIsInvented,
    /// Each group reads every surviving record that it had not read.
    GroupsGoOn,
    /// A search by time passes over no record that is new enough.
    SearchesWork,
    /// krescue and Kafka together read the undamaged, unflushed bytes at most 1.1 times.
    IsNotSlower,
    /// The fault has not come back after a minute of the same load.
    Lasts,
    /// Under load, a node that the fault left running is never stopped.
    NeverStops,
    /// Once the brokers serve, no record of a producer that has nothing to do with the fault times out.
    OthersGoOn,
    /// A route loses at most the records that were confirmed, and as many of a limited topic as were written since.
    LossIsConfirmed,
    /// The dashboard, `status` and `preflight` are true all through the drill.
    EveryMomentIsTrue,
    /// The plans against a filling disk are few, and follow its cause.
    PlansFit,
    /// The real usage levels off within 20% of the projection.
    LevelsOff,
}

/// The failures of each check that failed.
#[derive(Debug, Clone, Default)]
pub(super) struct Failures(pub(super) BTreeMap<Check, Vec<String>>);

impl Failures {
    pub(super) fn add(&mut self, check: Check, text: String) {
        self.0.entry(check).or_default().push(text);
    }

    pub(super) fn checks(&self) -> Vec<Check> {
        self.0.keys().copied().collect()
    }

    /// Adds one failure for each partition of `records`, with their offsets as ranges.
    fn add_records<'a>(&mut self, check: Check, what: &str, records: impl IntoIterator<Item = (&'a str, i64)>) {
        let mut partitions = BTreeMap::<_, BTreeSet<_>>::new();
        for (partition, offset) in records {
            partitions.entry(partition).or_default().insert(offset);
        }
        for (partition, offsets) in partitions {
            let mut text = format!("{partition}: {} records {what}:", offsets.len());
            let offsets = Vec::from_iter(offsets);
            for run in offsets.chunk_by(|left, right| left + 1 == *right) {
                write!(text, " {}..={}", run[0], run[run.len() - 1]).unwrap();
            }
            self.add(check, text);
        }
    }
}

/// Which loss a fault makes unavoidable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Unavoidable {
    /// The records that are intact on no disk.
    #[default]
    Destroyed,
    /// None, because the damage can be corrected.
    Nothing,
    /// Also the oldest records of any partition, because there is no other way to get space.
    OldestRecords,
    /// Only the oldest records of [`FLOOD`].
    OldestOfFlood,
    /// Only the records whose offsets an unclean election gave to others before the operator came.
    Overwritten,
}

/// Everything that the judge may use.
#[derive(Debug, Clone, Default)]
pub(super) struct Evidence {
    pub(super) ledger: Ledger,
    pub(super) reading: Reading,
    pub(super) accounts: Vec<Account>,
    /// The disks right after the fault.
    pub(super) intact: Intact,
    pub(super) unavoidable: Unavoidable,
}

#[derive(Debug, Clone)]
pub(super) struct Judgement {
    pub(super) failures: Failures,
    /// The acknowledged records that a healthy Kafka would have kept, and that are gone.
    pub(super) lost: usize,
    /// Those that no consumer can get to: their broker is down, or they are after a corrupt batch.
    pub(super) unreachable: usize,
}

pub(super) fn judge(evidence: &Evidence) -> Judgement {
    let Evidence { ledger, reading, .. } = evidence;
    let all = reading.readers.get(UNCOMMITTED);
    let present = all.map_or_default(Reader::ids);
    let absent = ledger.acknowledged();
    let (missing, unreachable): (Vec<_>, Vec<_>) = absent
        .filter(|(record, _)| !present.contains(&record.id))
        .partition(|(record, offset)| reading.reaches(&record.partition, *offset));
    let mut case = Case { evidence, present, missing, failures: Failures::default() };
    case.check_consumers_finish();
    case.check_announced();
    case.check_counts();
    case.check_least();
    case.check_records();
    case.check_transactions();
    case.check_groups();
    let missed = reading.missed.iter().map(|(partition, offset)| (partition.as_str(), *offset));
    case.failures.add_records(Check::SearchesWork, "are not found by their time", missed);
    let kept = |records: &[(&Record, i64)]| {
        let is_kept = |placed: &&(&Record, i64)| placed.0.lifetime == Lifetime::Kept;
        records.iter().filter(is_kept).count()
    };
    Judgement { lost: kept(&case.missing), unreachable: kept(&unreachable), failures: case.failures }
}

struct Case<'a> {
    evidence: &'a Evidence,
    /// The ids of the records that the cluster serves.
    present: BTreeSet<i64>,
    missing: Vec<(&'a Record, i64)>,
    failures: Failures,
}

impl Case<'_> {
    fn check_consumers_finish(&mut self) {
        for (name, reader) in &self.evidence.reading.readers {
            let check = match name.as_str() {
                UNCOMMITTED | COMMITTED => Check::Ends,
                _ => Check::GroupsGoOn,
            };
            for (partition, (offset, error)) in &reader.stuck {
                let text = format!("{partition}: the reader {name} is stuck at {offset}: {error}");
                self.failures.add(check, text);
            }
        }
    }

    fn check_announced(&mut self) {
        let Evidence { accounts, intact, .. } = self.evidence;
        let is_announced = |record: &Record, offset: i64| {
            let partition = &record.partition;
            let was_intact = intact.contains(partition, offset);
            let announces = |account: &Account| {
                let is_in_time = !was_intact || account.intact.contains(partition, offset);
                is_in_time && account.names(partition, offset)
                    || account.warns_of_lost_writes && intact.has_no_trace_of(partition, offset)
            };
            !record.is_new && accounts.iter().any(announces)
        };
        let unannounced: Vec<_> = (self.missing.iter())
            .filter(|(record, _)| record.lifetime != Lifetime::Superseded)
            .filter(|(record, offset)| !is_announced(record, *offset))
            .map(|(record, offset)| (record.partition.as_str(), *offset))
            .collect();
        let last_verdict = accounts.iter().rfind(|account| account.occasion != Occasion::Plan);
        let against_verdict = unannounced.iter().filter(|(partition, offset)| {
            last_verdict.is_some_and(|verdict| {
                verdict.occasion == Occasion::Verdict { is_safe: true } || verdict.intact.contains(partition, *offset)
            })
        });
        let what = "are missing, although the verdict allowed the start";
        self.failures.add_records(Check::VerdictIsTrue, what, against_verdict.copied());
        let what = "are missing and were not announced";
        self.failures.add_records(Check::LossIsAnnounced, what, unannounced);
    }

    fn check_counts(&mut self) {
        let Evidence { accounts, reading, .. } = self.evidence;
        for entry in accounts.iter().flat_map(|account| &account.entries) {
            let Some(said) = entry.records else { continue };
            // The ledger does not have the records of Kafka's own topics.
            if entry.partition.starts_with("__") || !reading.reaches(&entry.partition, i64::MAX) {
                continue;
            }
            let (least, most) = self.missing_in(entry);
            // Where another copy may exist, fewer records than announced may be missing.
            let is_too_high = said > most && entry.other_copies == Copies::None;
            let is_too_low = said < least;
            let is_wrong = match entry.count {
                Count::Exact => is_too_high || is_too_low,
                Count::AtLeast => is_too_high,
                Count::AtMost => is_too_low,
                Count::Unknown => false,
            };
            if is_wrong {
                let text = format!("{least} to {most} records are missing, against {entry:?}");
                self.failures.add(Check::LossIsAnnounced, text);
            }
        }
    }

    /// Returns the bounds of the number of missing records among the offsets of `entry`. They differ by what the ledger
    /// cannot know: transaction markers, unacknowledged records, and what compaction had deleted. krescue cannot know
    /// that a transaction which it aborts was aborted anyway.
    fn missing_in(&self, entry: &Entry) -> (usize, usize) {
        let offsets = entry.offsets();
        let missing = self.missing.iter().filter(|(record, offset)| {
            record.partition == entry.partition && !record.is_new && offsets.contains(offset)
        });
        let is_certain = |placed: &&(&Record, i64)| placed.0.lifetime != Lifetime::Superseded;
        let unlisted = self.evidence.ledger.unlisted_offsets(&entry.partition);
        let unlisted = unlisted.iter().filter(|offset| offsets.contains(offset));
        let ledger = &self.evidence.ledger;
        let hidden = ledger.acknowledged().filter(|(record, offset)| {
            let is_in_entry = record.partition == entry.partition && offsets.contains(offset);
            is_in_entry && self.present.contains(&record.id) && ledger.outcome(record) == Outcome::Aborted
        });
        (missing.clone().filter(is_certain).count(), missing.count() + unlisted.count() + hidden.count())
    }

    fn check_least(&mut self) {
        let Evidence { ledger, intact, unavoidable, .. } = self.evidence;
        let mut oldest_present = BTreeMap::new();
        let mut taken = BTreeSet::new();
        for (record, offset) in ledger.acknowledged() {
            if self.present.contains(&record.id) && !record.is_new {
                oldest_present.entry(&record.partition).or_insert(offset);
                taken.insert((&record.partition, offset));
            }
        }
        let avoidable = self.missing.iter().filter(|(record, offset)| {
            let was_intact = intact.contains(&record.partition, *offset);
            let oldest = oldest_present.get(&record.partition);
            record.lifetime == Lifetime::Kept
                && match unavoidable {
                    Unavoidable::Nothing => true,
                    Unavoidable::Destroyed => was_intact,
                    Unavoidable::Overwritten => !taken.contains(&(&record.partition, *offset)),
                    Unavoidable::OldestOfFlood => {
                        !record.partition.starts_with(FLOOD) || oldest.is_some_and(|oldest| oldest < offset)
                    }
                    Unavoidable::OldestRecords => was_intact && oldest.is_some_and(|oldest| oldest < offset),
                }
        });
        let avoidable = avoidable.map(|(record, offset)| (record.partition.as_str(), *offset));
        let what = "are missing and could have been kept";
        self.failures.add_records(Check::LossIsLeast, what, avoidable);
    }

    fn check_records(&mut self) {
        let Evidence { ledger, reading, .. } = self.evidence;
        for (name, reader) in &reading.readers {
            let mut ids = BTreeSet::new();
            let invented = reader.records.iter().filter(|got| {
                let is_as_sent = ledger.records.get(&got.id).is_some_and(|sent| {
                    sent.partition == got.partition
                        && sent.checksum == got.checksum
                        && sent.offset.is_none_or(|offset| offset == got.offset)
                });
                !is_as_sent || !ids.insert(got.id)
            });
            let invented = invented.map(|got| (got.partition.as_str(), got.offset));
            let what = format!("of the reader {name} are not as in the ledger");
            self.failures.add_records(Check::NothingIsInvented, &what, invented);
        }
    }

    fn check_transactions(&mut self) {
        let Evidence { ledger, reading, .. } = self.evidence;
        let Some(reader) = reading.readers.get(COMMITTED) else {
            return;
        };
        let visible = reader.ids();
        let surviving = ledger.acknowledged();
        let surviving: Vec<_> =
            surviving.filter(|(record, _)| record.transaction.is_some() && self.present.contains(&record.id)).collect();
        let seen_committed: BTreeSet<_> = (surviving.iter())
            .filter(|(record, _)| visible.contains(&record.id))
            .map(|(record, _)| record.transaction)
            .collect();
        let changed = surviving.iter().filter(|(record, _)| {
            let is_committed = match ledger.outcome(record) {
                Outcome::Committed => true,
                Outcome::Aborted => false,
                Outcome::Unknown => seen_committed.contains(&record.transaction),
            };
            is_committed != visible.contains(&record.id)
        });
        let changed = changed.map(|(record, offset)| (record.partition.as_str(), *offset));
        let what = "have another transaction outcome than in the ledger";
        self.failures.add_records(Check::NothingIsInvented, what, changed);
    }

    fn check_groups(&mut self) {
        let Evidence { ledger, reading, .. } = self.evidence;
        let readers = ledger.commits.iter().flat_map(|((group, partition), commit)| {
            [group.clone(), format!("{group}/librdkafka")].map(|reader| (reader, partition, commit))
        });
        for (group, partition, commit) in readers {
            let Some(reader) = reading.readers.get(&group) else {
                continue;
            };
            let read = reader.ids();
            let skipped = ledger.acknowledged().filter(|(record, offset)| {
                record.partition == *partition
                    && (record.is_new || offset >= commit)
                    && self.present.contains(&record.id)
                    && ledger.outcome(record) == Outcome::Committed
                    && !read.contains(&record.id)
            });
            let skipped = skipped.map(|(_, offset)| (partition.as_str(), offset));
            let what = format!("are skipped by the group {group}");
            self.failures.add_records(Check::GroupsGoOn, &what, skipped);
        }
    }
}
