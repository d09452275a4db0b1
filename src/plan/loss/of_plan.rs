//! Derives the entries of a loss account from the partitions of an offline plan and their findings.
//!
//! The account lists the offset ranges that are lost or will be. A *cut* is a finding at which Kafka's recovery removes
//! bytes, and a *tail* is a lost range at the end of a log. A log is *dense* if every offset has a record. The verdict
//! `Ask` holds the operator's choice for a recovery that deletes valid records: `SetAside` refetches the whole replica,
//! `CutHere` truncates only the damaged segments, and `Leave` keeps the damage. A *salvage* repairs or drops only the
//! damaged bytes. A *proof* says up to which offset the running leader has the same records.
//!
//! The module also finds the signs of a power failure, after which bytes that Kafka wrote are not on disk.

use super::{Count, LossAccount, LossCause, LossEntry, OtherCopies, RecordState, Unchecked, is_dense, offset_count};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::cleanup::{DeletionCost, DeletionTotals};
use crate::plan::copy_proof::CopyProof;
use crate::plan::salvage::Salvage;
use crate::plan::{
    EvidenceSource, LogDirPlan, LossDecision, LossReason, OnLoss, PartitionPlan, RecoveryPlan, ReplicaEvidence,
    StopState, Truncation, Verdict,
};
use crate::terms::{Offset, TopicPartition};

/// The future that an account describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LossOutlook {
    /// The plan is only a scan, and Kafka starts on the files as they are.
    StartNow,
    /// The plan is applied, and then Kafka starts.
    AfterPlan,
}

impl LossAccount {
    /// Lists the records that the partitions of `plan` lose. `holders` returns what is known about a partition's other
    /// replicas. The account names no consumer groups, and knows nothing about retention.
    pub(crate) fn of_plan(
        plan: &RecoveryPlan,
        outlook: LossOutlook,
        holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
    ) -> Self {
        let mut account = Self::default();
        // Only a recovery or a truncation simulates Kafka's scan at startup. Only they always need its version.
        if !plan.act.always_needs_kafka_version() || plan.undoes.is_some() {
            account.unchecked.insert(Unchecked::Batches);
        }
        if signs_of_lost_writes(plan).next().is_some() {
            account.unchecked.insert(Unchecked::LostWrites);
        }
        let mut gaps = Vec::new();
        for log in plan.partitions() {
            if has_unread_batches(log) {
                account.unchecked.insert(Unchecked::Batches);
            }
            if let Some(losses) = LogLosses::new(log, outlook, holders) {
                gaps.extend(losses.missing_segments());
                account.entries.extend(losses.entries());
            }
        }
        account.merge(gaps);
        account
    }

    pub(crate) fn of_log(log: &PartitionPlan, holders: &dyn Fn(&TopicPartition) -> ReplicaHolders) -> Self {
        let losses = LogLosses::new(log, LossOutlook::AfterPlan, holders);
        Self { entries: losses.iter().flat_map(LogLosses::entries).collect(), ..Self::default() }
    }
}

/// Checks whether startup reads batches of a partition that the plan did not read.
pub(super) fn has_unread_batches(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Refused { .. } | Verdict::Unreadable { .. } | Verdict::Skipped { .. })
        && log.is_served_replica()
}

/// One partition that may lose records.
struct LogLosses<'a> {
    log: &'a PartitionPlan,
    outlook: LossOutlook,
    holders: ReplicaHolders,
}

impl<'a> LogLosses<'a> {
    /// Returns `None` for a partition that cannot have an entry, so that its replicas need not be looked up.
    fn new(
        log: &'a PartitionPlan,
        outlook: LossOutlook,
        holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
    ) -> Option<Self> {
        if !matches!(log.verdict, Verdict::Delete(_)) {
            let may_remove_records =
                matches!(log.verdict, Verdict::Ask(_) | Verdict::Truncate(_) | Verdict::Salvage(_));
            let has_plain_name = matches!(DirName::parse(&log.dir_name), DirName::Normal(_));
            if !has_plain_name || (!may_remove_records && log.findings.iter().all(Finding::is_routine_note)) {
                return None;
            }
        }
        let mut holders = match (&log.topic_partition, &log.verdict) {
            (Some(partition), _) => holders(partition),
            // A stray dir may be of another topic with the same name.
            (None, Verdict::Delete(deletion)) if deletion.lost_bytes > 0 => ReplicaHolders::default(),
            (None, _) => return None,
        };
        if let (None, Verdict::Ask(decision)) = (&holders.evidence, &log.verdict) {
            holders.evidence = decision.replicas.as_deref().cloned();
        }
        Some(Self { log, outlook, holders })
    }

    /// Returns what the partition's verdict loses, then the damage that stays in the log, and then what the other
    /// replicas lose by following this one.
    fn entries(&self) -> Vec<LossEntry> {
        let mut entries = match &self.log.verdict {
            Verdict::Ask(decision) => match decision.decided {
                OnLoss::SetAside => {
                    // Without a checkpoint, any record may have been acknowledged.
                    let end = self.log.high_watermark.or_else(|| self.end_on_disk(Offset::ZERO, None));
                    return set_aside_entries(self.log, &self.holders, decision.lost_bytes, end);
                }
                OnLoss::Leave => return self.remaining_damage(|_| true).collect(),
                OnLoss::CutHere => self.lost_segment_ends(LossCause::Plan),
                OnLoss::Ask | OnLoss::LikeKafka | OnLoss::Salvage => self.lost_by_recovery(Some(decision)),
            },
            Verdict::Truncate(cut) => self.lost_by_truncation(cut).into_iter().collect(),
            Verdict::Delete(deletion) => self.lost_by_deletion(deletion).into_iter().collect(),
            Verdict::Salvage(salvage) => self.lost_by_salvage(salvage),
            Verdict::Nothing | Verdict::Recover => self.lost_by_recovery(None),
            Verdict::Skipped { .. } => self.lost_at_recorded_damage().into_iter().collect(),
            _ => Vec::new(),
        };
        let open_transaction = self.log.findings.iter().find(|finding| finding.code == FindingCode::HangingTransaction);
        if let Some(last) = entries.last_mut() {
            let first = open_transaction.and_then(|finding| finding.offset);
            last.open_transaction = first.filter(|offset| Some(*offset) < last.first_offset);
        }
        // Kafka does not get to the recorded damage of a partition that it cannot load.
        let is_not_loaded = entries.is_empty() && self.log.log_end_offset.is_none();
        let is_cut_off = |damaged: &LossEntry| {
            let mut tails = entries.iter().filter(|entry| entry.last_offset.is_none());
            tails.any(|tail| tail.first_offset.is_some() && tail.first_offset <= damaged.first_offset)
        };
        let damaged = self.remaining_damage(|finding| finding.survives_startup() || is_not_loaded);
        let damaged: Vec<_> = damaged.filter(|entry| !is_cut_off(entry)).collect();
        entries.extend(damaged);
        let on_followers: Vec<_> = entries.iter().filter_map(|entry| self.lost_on_followers(entry)).collect();
        entries.extend(on_followers);
        entries
    }

    /// Returns the records that a salvage hides behind a marker, those that it drops, and the lost end of the log.
    fn lost_by_salvage(&self, salvage: &Salvage) -> Vec<LossEntry> {
        let hidden = salvage.markers().filter_map(|marker| {
            let records = marker.hidden_records?.get();
            let entry = self.range_entry(marker.first_offset, marker.offset, LossCause::Plan, RecordState::Valid);
            Some(LossEntry { count: Count::Exact(records), valid_records: Some(records), ..entry })
        });
        let dropped = salvage.lost_offsets().into_iter().map(|[first, last]| {
            let entry = self.range_entry(first, last.plus(1), LossCause::Plan, RecordState::Damaged);
            let range = salvage.ranges.iter().find(|range| range.offsets.is_some_and(|[at, _]| at == first));
            let bytes = range.map_or(0, |range| range.len);
            self.unbounded_if_at_log_end(LossEntry { bytes, ..exact_if(salvage.is_exact, entry) })
        });
        hidden.chain(dropped).chain(self.lost_tail(None)).collect()
    }

    /// Turns a dropped range at the end of the log into a lower bound, because no batch shows where it ended.
    fn unbounded_if_at_log_end(&self, entry: LossEntry) -> LossEntry {
        if entry.last_offset.map(|last| last.plus(1)) != self.log.log_end_offset {
            return entry;
        }
        let records = if self.log.config.compact { 0 } else { entry.count.value().unwrap_or(0) };
        LossEntry { last_offset: None, count: Count::at_least(records), ..entry }
    }

    /// Returns an entry for `range`. Whether other brokers have it is unknown, unless this is the only replica.
    fn entry(&self, range: (Option<Offset>, Option<Offset>), cause: LossCause, state: RecordState) -> LossEntry {
        let entry = LossEntry::new(&self.log.dir_name, range, cause, state);
        LossEntry { other_copies: self.holders.copies_of_range(), ..entry }
    }

    fn range_entry(&self, first: Offset, end: Offset, cause: LossCause, state: RecordState) -> LossEntry {
        self.entry((Some(first), Some(end)), cause, state)
    }

    fn cuts(&self) -> impl Iterator<Item = &Finding> + Clone {
        self.log.findings.iter().filter(|finding| finding.removes_bytes())
    }

    /// Returns what Kafka's recovery removes. That is usually the tail. When Kafka rebuilds the index of an old
    /// segment, it truncates only that segment, and the log continues after the gap.
    fn lost_by_recovery(&self, decision: Option<&LossDecision>) -> Vec<LossEntry> {
        let deletes_all = self.cuts().any(|cut| cut.code == FindingCode::LogStartBeyondEnd);
        if !deletes_all
            && decision.is_none_or(LossDecision::can_cut_here)
            && self.cuts().any(|cut| self.gap_after_cut(cut).is_some())
        {
            return self.lost_segment_ends(self.cause_of_cut());
        }
        self.lost_tail(decision).into_iter().collect()
    }

    fn cause_of_cut(&self) -> LossCause {
        if self.outlook == LossOutlook::AfterPlan && self.log.verdict.is_applied() {
            LossCause::Plan
        } else {
            LossCause::StartupRecovery
        }
    }

    /// Returns the offsets from `cut` to the next segment, if the log continues there.
    fn gap_after_cut(&self, cut: &Finding) -> Option<(Offset, Offset)> {
        let first = cut.offset?;
        let log_end = self.log.log_end_offset?;
        let PartitionFile::Segment { offset: base, .. } = PartitionFile::parse(cut.file.as_ref()?) else { return None };
        let next = self.log.segments.iter().map(|segment| segment.base_offset).find(|offset| *offset > base)?;
        (first < log_end && next <= log_end).then_some((first, next))
    }

    /// Returns the offsets after the log end offset: those that recovery removes, and those that are not on disk.
    fn lost_tail(&self, decision: Option<&LossDecision>) -> Option<LossEntry> {
        let log = self.log;
        // A log that starts after its end is deleted whole. For a replaced segment, the first lost offset is unknown.
        let first = match decision.map(|decision| decision.reason) {
            Some(LossReason::LogStartBeyondEnd) => log.segments.first().map(|segment| segment.base_offset),
            Some(LossReason::SwapIncomplete | LossReason::SegmentReplaced) => None,
            _ => log.log_end_offset.or_else(|| self.cuts().filter_map(|cut| cut.offset).min()),
        };
        let lacks_acknowledged = first.is_some() && first < log.high_watermark;
        if decision.is_none() && !lacks_acknowledged && self.cuts().next().is_none() {
            return None;
        }
        let valid = decision.map_or(Some(0), |decision| decision.lost_records);
        let mut entry = self.tail_entry(first, valid, self.cuts());
        entry.bytes = entry.bytes.max(decision.map_or(0, |decision| decision.lost_bytes));
        Some(entry)
    }

    /// Returns what startup cuts at damage that an earlier scan recorded. Only a new scan can count that.
    fn lost_at_recorded_damage(&self) -> Option<LossEntry> {
        let first = self.cuts().filter_map(|cut| cut.offset).min()?;
        Some(self.entry((Some(first), None), LossCause::StartupRecovery, RecordState::Valid))
    }

    /// Returns the entry for the lost end of the log, from `first` on. `cuts` are the findings that remove it, and
    /// `valid_records` are intact. The count is exact only if the log is dense and the scan shows its old end.
    fn tail_entry<'f>(
        &self,
        first: Option<Offset>,
        valid_records: Option<u64>,
        cuts: impl Iterator<Item = &'f Finding> + Clone,
    ) -> LossEntry {
        let log = self.log;
        let state = if valid_records == Some(0) { state_of_invalid_tail(cuts.clone()) } else { RecordState::Valid };
        let cause = match state {
            RecordState::Incomplete | RecordState::Missing => LossCause::AlreadyLost,
            _ => self.cause_of_cut(),
        };
        let entry = LossEntry {
            valid_records,
            bytes: cuts.map(|cut| cut.lost_bytes).sum(),
            count: Count::at_least(valid_records.unwrap_or(0)),
            // An accepted loss is reported only as a routine note.
            accepted: log.findings.iter().any(|found| has_lost_tail(found) && found.severity == Severity::Routine),
            ..self.entry((first, None), cause, state)
        };
        let Some(first) = first else { return entry };
        // The checkpoint is some seconds old, so the log reached at least this far.
        let acknowledged = log.high_watermark.unwrap_or(first).max(first);
        let end_on_disk = self.end_on_disk(first, valid_records);
        // Only the first header of a damaged range is read, so the old end is unknown if no valid batch follows.
        let mut damages = log.findings.iter().filter_map(|finding| finding.damage);
        let ends_in_damage = damages.any(|damage| damage.first_offset >= first && damage.resume_offset.is_none());
        let old_end = end_on_disk.filter(|end| *end >= acknowledged && !ends_in_damage);
        let min_old_end = end_on_disk.unwrap_or(first).max(acknowledged);
        // If the leader refills a missing tail, the offsets below its log start offset have expired and are not
        // counted. That matters for an emptied replica, which ends at offset 0.
        let refill =
            self.holders.proof.filter(|proof| state == RecordState::Missing && proof.can_refetch(first, acknowledged));
        let first_needed = refill.map_or(first, |proof| proof.leader_start.clamp(first, min_old_end));
        let intact = valid_records.unwrap_or(0);
        let count = match (is_dense(log), old_end) {
            (true, Some(end)) => Count::Exact(offset_count(first, end)),
            (true, None) => Count::at_least(offset_count(first_needed, min_old_end).max(intact)),
            (false, _) => Count::at_least(intact.max(u64::from(min_old_end > first_needed))),
        };
        LossEntry {
            last_offset: old_end.map(|end| end.plus(-1)),
            count,
            // Other brokers need only have the acknowledged records, because this replica would truncate any others
            // that the leader lacks. If a valid tail has no acknowledged record, all of it is compared instead.
            other_copies: match state {
                RecordState::Missing => self.holders.copies_of_lost_tail(first, acknowledged),
                RecordState::Valid if acknowledged == first => {
                    self.holders.copies_of_tail(first, min_old_end.max(first.plus(1)))
                }
                _ => self.holders.copies_of_tail(first, acknowledged),
            },
            ..entry
        }
    }

    /// Returns the offset after the last batch that is on disk, valid or not, if the scan shows it.
    fn end_on_disk(&self, first: Offset, valid_records: Option<u64>) -> Option<Offset> {
        let last = self.log.segments.last()?;
        if last.valid_bytes == Some(last.bytes) {
            return last.next_offset.filter(|end| *end > first);
        }
        // A cut with a position but no `damage` range is a partial write, whose offsets are unknown.
        let is_torn = |finding: &Finding| finding.damage.is_none() && finding.position.is_some();
        if !is_dense(self.log) || self.cuts().any(is_torn) {
            return None;
        }
        let damages = self.log.findings.iter().filter_map(|finding| finding.damage);
        let mut records = valid_records?;
        for damage in damages.filter(|damage| damage.first_offset >= first) {
            records += offset_count(damage.first_offset, damage.last_offset?.plus(1));
        }
        Some(first.plus(i64::try_from(records).ok()?)).filter(|end| *end > last.base_offset.max(first))
    }

    /// Returns the ends of the segments that are truncated in the middle of the log, and then the end of the log.
    fn lost_segment_ends(&self, cause: LossCause) -> Vec<LossEntry> {
        let log = self.log;
        let inner = self.cuts().filter_map(|cut| {
            // Junk after a segment's last batch holds no offsets.
            let (first, end) = self.gap_after_cut(cut).filter(|(first, end)| first < end)?;
            let state = if cut.lost_records > Some(0) { RecordState::Valid } else { RecordState::Damaged };
            let entry = exact_if(is_dense(log), self.range_entry(first, end, cause, state));
            Some(LossEntry { valid_records: cut.lost_records, bytes: cut.lost_bytes, ..entry })
        });
        let lacks_acknowledged = log.log_end_offset.is_some() && log.log_end_offset < log.high_watermark;
        let end_cuts = self.cuts().filter(|cut| self.gap_after_cut(cut).is_none());
        let valid = end_cuts.clone().filter_map(|cut| cut.lost_records).sum();
        let loses_tail = lacks_acknowledged || end_cuts.clone().next().is_some();
        let tail = loses_tail.then(|| self.tail_entry(log.log_end_offset, Some(valid), end_cuts));
        inner.chain(tail).collect()
    }

    fn lost_by_truncation(&self, truncation: &Truncation) -> Option<LossEntry> {
        let log = self.log;
        let first = log.log_end_offset.unwrap_or(truncation.offset);
        let acknowledged = log.high_watermark.unwrap_or_default();
        let entry = LossEntry {
            valid_records: truncation.lost_records,
            bytes: truncation.lost_bytes,
            other_copies: self.holders.copies_of_tail(first, truncation.end_before.max(acknowledged)),
            ..self.range_entry(first, truncation.end_before, LossCause::Plan, RecordState::Valid)
        };
        // Records after a corrupt batch, or in a lost tail, are beyond `end_before`.
        let entry = if self.cuts().next().is_some() || acknowledged > truncation.end_before {
            let reached = acknowledged.max(truncation.end_before);
            let offsets = if is_dense(self.log) { offset_count(first, reached) } else { 0 };
            let count = Count::at_least(offsets.max(truncation.lost_records.unwrap_or(0)));
            LossEntry { last_offset: None, count, ..entry }
        } else {
            LossEntry { count: truncation.lost_records.map_or(entry.count, Count::Exact), ..entry }
        };
        Some(entry).filter(|entry| entry.bytes > 0 || entry.last_offset.is_none())
    }

    fn lost_by_deletion(&self, deletion: &DeletionTotals) -> Option<LossEntry> {
        let state = match deletion.cost {
            DeletionCost::Leftover(_) | DeletionCost::Uploaded => return None,
            // Each key keeps its newest record.
            DeletionCost::PastRetention if self.log.is_compaction() => return None,
            DeletionCost::Stray => RecordState::Replica,
            DeletionCost::PastRetention => RecordState::Expired,
            DeletionCost::Records => RecordState::Valid,
        };
        let range = deletion.log_start_before.zip(self.log.log_start_offset);
        let range = range.filter(|(first, end)| first < end).unzip();
        let (bytes, other_copies) = match state {
            RecordState::Replica if self.log.drops_replica() => {
                let acknowledged = self.log.high_watermark.unwrap_or_default();
                (deletion.lost_bytes, self.holders.copies_of_tail(Offset::ZERO, acknowledged))
            }
            RecordState::Replica => (deletion.lost_bytes, OtherCopies::Unknown),
            RecordState::Expired => (deletion.freed, OtherCopies::None),
            // The other replicas adopt the new log start offset.
            _ => (deletion.lost_bytes, OtherCopies::None),
        };
        Some(LossEntry { bytes, other_copies, ..LossEntry::new(&self.log.dir_name, range, LossCause::Plan, state) })
    }

    /// Returns a copy of `entry` for the other replicas, which delete the same records if this broker leads after the
    /// plan has truncated its log or raised its log start offset.
    fn lost_on_followers(&self, entry: &LossEntry) -> Option<LossEntry> {
        // No other replica deletes a tail that only this one has.
        let shares_tail = entry.other_copies != OtherCopies::None
            && self.log.log_end_offset.is_some()
            && entry.first_offset >= self.log.log_end_offset;
        let moves_an_end = shares_tail || matches!(self.log.verdict, Verdict::Delete(_));
        let spreads = entry.cause == LossCause::Plan
            && matches!(entry.state, RecordState::Valid | RecordState::Damaged)
            && entry.other_copies != OtherCopies::Proved
            && !self.holders.is_sole_replica();
        (moves_an_end && spreads).then(|| LossEntry { cause: LossCause::OtherBrokers, ..entry.clone() })
    }

    /// Returns the corrupt ranges that stay in the log. Consumers cannot read them, unless a salvage repairs them.
    fn remaining_damage(&self, stays: impl Fn(&Finding) -> bool) -> impl Iterator<Item = LossEntry> {
        let findings = self.log.findings.iter().filter(move |finding| stays(finding));
        findings.filter_map(|finding| {
            let damage = finding.damage?;
            let end = damage.last_offset.map(|last| last.plus(1));
            let range = (Some(damage.first_offset), end.or(damage.resume_offset));
            // The `lost_bytes` of a cut include the valid records after the damage, so they overstate this range.
            let has_valid = finding.removes_bytes() && finding.lost_records.is_some();
            let bytes = if has_valid { 0 } else { finding.lost_bytes };
            Some(LossEntry { bytes, ..self.entry(range, LossCause::AlreadyLost, RecordState::Damaged) })
        })
    }

    fn missing_segments(&self) -> impl Iterator<Item = LossEntry> {
        let gaps = self.log.findings.iter().filter(|finding| finding.code == FindingCode::SegmentMissing);
        gaps.filter_map(|gap| {
            let first = gap.offset?;
            let mut bases = self.log.segments.iter().map(|segment| segment.base_offset);
            let end = bases.find(|base| *base > first)?;
            Some(self.range_entry(first, end, LossCause::AlreadyLost, RecordState::Missing))
        })
    }
}

/// Returns the state of a tail without any intact record, from the `cuts` that remove it.
fn state_of_invalid_tail<'f>(mut cuts: impl Iterator<Item = &'f Finding> + Clone) -> RecordState {
    if cuts.clone().any(|cut| cut.severity >= Severity::Loss) {
        return RecordState::Damaged;
    }
    if cuts.any(|cut| cut.code == FindingCode::TornTail) { RecordState::Incomplete } else { RecordState::Missing }
}

fn exact_if(is_exact: bool, entry: LossEntry) -> LossEntry {
    match entry.count {
        Count::AtMost(records) if is_exact => LossEntry { count: Count::Exact(records), ..entry },
        _ => entry,
    }
}

/// Returns the entry of a replica that moves to the quarantine whole, and one for the records that its leader lacks.
///
/// `end` is the offset after its acknowledged records, if that is known.
fn set_aside_entries(log: &PartitionPlan, holders: &ReplicaHolders, bytes: u64, end: Option<Offset>) -> Vec<LossEntry> {
    let first = log.segments.first().map(|segment| segment.base_offset);
    let entry = LossEntry::new(&log.dir_name, (first, None), LossCause::Plan, RecordState::Replica);
    let first = first.unwrap_or_default();
    let other_copies = end.map_or_else(|| holders.copies_of_range(), |end| holders.copies_of_tail(first, end));
    let mut entry = LossEntry { bytes, other_copies, ..entry };
    let same_until = holders.proof.map(CopyProof::same_until);
    let Some(diverges_at) = same_until.filter(|offset| first < *offset && Some(*offset) < end) else {
        return vec![entry];
    };
    entry.last_offset = Some(diverges_at.plus(-1));
    entry.other_copies = OtherCopies::Proved;
    let offsets = if is_dense(log) { end.map_or(0, |end| offset_count(diverges_at, end)) } else { 0 };
    let only_here = LossEntry {
        count: Count::at_least(offsets),
        other_copies: OtherCopies::None,
        ..LossEntry::new(&log.dir_name, (Some(diverges_at), None), LossCause::Plan, RecordState::Valid)
    };
    vec![entry, only_here]
}

/// What is known about the other replicas of a partition.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReplicaHolders {
    /// The other brokers that the partition is assigned to; `None` if they are unknown.
    pub(crate) others: Option<Vec<i32>>,
    pub(crate) evidence: Option<ReplicaEvidence>,
    pub(crate) proof: Option<CopyProof>,
}

impl ReplicaHolders {
    pub(crate) fn is_sole_replica(&self) -> bool {
        self.others.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns whether other brokers keep the offsets `first..end` at the end of this replica.
    fn copies_of_tail(&self, first: Offset, end: Offset) -> OtherCopies {
        match self.proof {
            Some(proof) if proof.covers(end) => return OtherCopies::Proved,
            // Any other replica that has these records truncates them to follow the leader.
            Some(proof) if proof.same_until() <= first => return OtherCopies::None,
            _ => {}
        }
        let answered = self.evidence.as_ref().filter(|evidence| evidence.source == EvidenceSource::Cluster);
        let ends = answered.map_or(&[][..], |evidence| &evidence.ends);
        let lacks = |id: &i32| ends.iter().any(|(broker, end)| broker == id && *end <= first);
        match &self.others {
            Some(others) if others.iter().all(lacks) => OtherCopies::None,
            _ => OtherCopies::Unknown,
        }
    }

    /// Like `copies_of_tail`, for a tail of which no byte is left to compare with the leader.
    pub(crate) fn copies_of_lost_tail(&self, first: Offset, end: Offset) -> OtherCopies {
        if self.proof.is_some_and(|proof| proof.can_refetch(first, end)) {
            return OtherCopies::Proved;
        }
        self.copies_of_tail(first, end)
    }

    /// Returns the other copies of a range that was not compared: `None` for the only replica, or else `Unknown`.
    pub(crate) fn copies_of_range(&self) -> OtherCopies {
        if self.is_sole_replica() { OtherCopies::None } else { OtherCopies::Unknown }
    }
}

/// Checks whether a finding says that the log ends below its high watermark, and no leader is proved to have the rest.
pub(crate) fn has_lost_tail(finding: &Finding) -> bool {
    finding.code == FindingCode::EndBelowHighWatermark && finding.lost_records.is_none()
}

/// Returns the partitions that look as they do after a power cut.
pub(crate) fn signs_of_lost_writes(plan: &RecoveryPlan) -> impl Iterator<Item = &PartitionPlan> {
    let unclean = plan.log_dirs.iter().filter(|dir| !dir.was_closed_by_kafka(plan.kafka_version));
    let logs = unclean.flat_map(|dir| &dir.partitions);
    logs.filter(|log| has_sign_of_lost_writes(log) && matches!(DirName::parse(&log.dir_name), DirName::Normal(_)))
}

fn has_sign_of_lost_writes(log: &PartitionPlan) -> bool {
    let cuts = || log.findings.iter().filter(|finding| finding.removes_bytes());
    let lacks_acknowledged = log.findings.iter().any(|finding| finding.code == FindingCode::EndBelowHighWatermark)
        && cuts().all(|cut| cut.severity < Severity::Loss)
        && !matches!(log.verdict, Verdict::Truncate(_));
    // A salvage fills a lost end only up to the checkpointed high watermark, so later writes may be missing too.
    let lost_runs = log.verdict.salvage().map(Salvage::lost_offsets);
    let lost_until = lost_runs.and_then(|runs| runs.last().map(|[_, last]| last.plus(1)));
    let salvages_lost_end = lost_until.is_some() && lost_until == log.log_end_offset;
    // Kafka rolls a segment only to append to the new one, so an empty active segment suggests a lost append.
    let has_empty_active_segment = matches!(log.segments.as_slice(), [_, .., active] if active.bytes == 0);
    lacks_acknowledged
        || salvages_lost_end
        || has_empty_active_segment
        || cuts().any(|cut| cut.code == FindingCode::ZeroTail)
}

/// Checks whether the earlier plan `applied`, and not a power failure, explains why the log looks short in the scan
/// `now`. Either the plan truncated the log to its present end, or it found a clean shutdown that no write has
/// followed. The log must have no new cut, and no new high watermark beyond its end.
pub(crate) fn plan_explains_short_log(applied: &LogDirPlan, now: &PartitionPlan) -> bool {
    let last_base = now.segments.last().map(|segment| segment.base_offset);
    let end = now.log_end_offset.or(last_base);
    let marker = applied.stamps.iter().find(|stamp| stamp.name == CLEAN_SHUTDOWN_MARKER);
    let logs = now.stamps.iter().filter(|stamp| PartitionFile::parse(&stamp.name).is_log());
    let last_write_ns = logs.map(|stamp| stamp.mtime_ns).max();
    let was_closed = applied.stop == StopState::Clean && last_write_ns <= marker.map(|stamp| stamp.mtime_ns);
    applied.partitions.iter().any(|planned| {
        planned.dir_name == now.dir_name
            && (was_closed || planned.verdict.is_applied() && planned.log_end_offset == end)
            && (now.high_watermark <= end || now.high_watermark == planned.high_watermark)
            && !now.findings.iter().any(Finding::removes_bytes)
    })
}
