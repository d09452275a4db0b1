//! Derives the entries of a loss account from the partitions of an offline plan and their findings.
//!
//! The loss account lists the offset ranges that are lost or will be. A *cut* is a finding at which Kafka's recovery
//! removes bytes, a *tail* is a lost range at the end of a log, and the *holders* are the partition's other brokers. A
//! log is *dense* if every offset has a record, so that offsets count records.
//!
//! The module also finds the signs of a power failure, after which bytes that Kafka wrote are not on disk.

use super::{Count, LossAccount, LossCause, LossEntry, OtherCopies, RecordState, Unchecked, is_dense, span};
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
        holders: &dyn Fn(&TopicPartition) -> Holders,
    ) -> Self {
        let mut account = Self::default();
        if !plan.act.always_needs_kafka_version() || plan.undoes.is_some() {
            account.unchecked.insert(Unchecked::Batches);
        }
        if signs_of_lost_writes(plan).next().is_some() {
            account.unchecked.insert(Unchecked::LostWrites);
        }
        let mut gaps = Vec::new();
        for log in plan.partitions() {
            if is_unread(log) {
                account.unchecked.insert(Unchecked::Batches);
            }
            if let Some(losses) = LogLosses::of(log, outlook, holders) {
                gaps.extend(losses.gaps());
                account.entries.extend(losses.entries());
            }
        }
        account.merge(gaps);
        account
    }

    /// Returns what one partition loses.
    pub(crate) fn of_log(log: &PartitionPlan, holders: &dyn Fn(&TopicPartition) -> Holders) -> Self {
        let losses = LogLosses::of(log, LossOutlook::AfterPlan, holders);
        Self { entries: losses.iter().flat_map(LogLosses::entries).collect(), ..Self::default() }
    }
}

/// Checks whether startup reads batches of a partition that the plan did not read.
pub(super) fn is_unread(log: &PartitionPlan) -> bool {
    let was_read =
        !matches!(log.verdict, Verdict::Refused { .. } | Verdict::Unreadable { .. } | Verdict::Skipped { .. });
    let name = || DirName::parse(&log.dir_name);
    !was_read && matches!(name(), DirName::Normal(_)) && !name().is_cluster_metadata()
}

/// One partition that may lose records.
struct LogLosses<'a> {
    log: &'a PartitionPlan,
    outlook: LossOutlook,
    holders: Holders,
}

impl<'a> LogLosses<'a> {
    /// Returns `None` for a partition that cannot have an entry, so that its replicas need not be looked up.
    fn of(log: &'a PartitionPlan, outlook: LossOutlook, holders: &dyn Fn(&TopicPartition) -> Holders) -> Option<Self> {
        let is_ordinary = match log.verdict {
            Verdict::Delete(_) => false,
            _ if !matches!(DirName::parse(&log.dir_name), DirName::Normal(_)) => return None,
            Verdict::Ask(_) | Verdict::Truncate(_) | Verdict::Salvage(_) => false,
            _ => true,
        };
        if is_ordinary && log.findings.iter().all(Finding::is_quiet) {
            return None;
        }
        let mut holders = match (&log.topic_partition, &log.verdict) {
            (Some(partition), _) => holders(partition),
            // A stray dir may be of another topic with the same name.
            (None, Verdict::Delete(deletion)) if deletion.lost_bytes > 0 => Holders::default(),
            (None, _) => return None,
        };
        if let (None, Verdict::Ask(ask)) = (&holders.evidence, &log.verdict) {
            holders.evidence = ask.replicas.as_deref().cloned();
        }
        Some(Self { log, outlook, holders })
    }

    /// Returns what the partition's verdict loses, then the damage that stays in the log, and then what the other
    /// replicas lose by following this one.
    fn entries(&self) -> Vec<LossEntry> {
        let mut entries = match &self.log.verdict {
            Verdict::Ask(ask) => match ask.decided {
                OnLoss::SetAside => {
                    // Without a checkpoint, any record may have been acknowledged.
                    let end = self.log.high_watermark.or_else(|| self.end_on_disk(Offset::ZERO, None));
                    return set_aside_entries(self.log, &self.holders, ask.lost_bytes, end);
                }
                OnLoss::Leave => return self.damaged(|_| true).collect(),
                OnLoss::CutHere => self.segment_cuts(LossCause::Plan),
                OnLoss::Ask | OnLoss::LikeKafka | OnLoss::Salvage => self.recovery(Some(ask)),
            },
            Verdict::Truncate(cut) => self.truncation(cut).into_iter().collect(),
            Verdict::Delete(deletion) => self.deletion(deletion).into_iter().collect(),
            Verdict::Salvage(salvage) => self.salvage(salvage),
            Verdict::Nothing | Verdict::Recover => self.recovery(None),
            Verdict::Skipped { .. } => self.recorded_cut().into_iter().collect(),
            _ => Vec::new(),
        };
        let open = self.log.findings.iter().find(|finding| finding.code == FindingCode::HangingTransaction);
        if let Some(last) = entries.last_mut() {
            let first = open.and_then(|finding| finding.offset);
            last.open_transaction = first.filter(|offset| Some(*offset) < last.first_offset);
        }
        // Kafka does not get to the recorded damage of a partition that it cannot load.
        let is_unread = entries.is_empty() && self.log.log_end_offset.is_none();
        let is_cut_off = |damaged: &LossEntry| {
            let mut tails = entries.iter().filter(|entry| entry.last_offset.is_none());
            tails.any(|tail| tail.first_offset.is_some() && tail.first_offset <= damaged.first_offset)
        };
        let damaged = self.damaged(|finding| finding.survives_startup() || is_unread);
        let damaged: Vec<_> = damaged.filter(|entry| !is_cut_off(entry)).collect();
        entries.extend(damaged);
        let spread: Vec<_> = entries.iter().filter_map(|entry| self.spread(entry)).collect();
        entries.extend(spread);
        entries
    }

    /// Returns the records that a salvage hides behind a marker, those that it drops, and the lost end of the log.
    fn salvage(&self, salvage: &Salvage) -> Vec<LossEntry> {
        let hidden = salvage.markers().filter_map(|marker| {
            let records = marker.hidden_records?.get();
            let entry = self.range(marker.first_offset, marker.offset, LossCause::Plan, RecordState::Valid);
            Some(LossEntry { count: Count::Exact(records), valid_records: Some(records), ..entry })
        });
        let dropped = salvage.lost_offsets().into_iter().map(|[first, last]| {
            let entry = self.range(first, last.plus(1), LossCause::Plan, RecordState::Damaged);
            let range = salvage.ranges.iter().find(|range| range.offsets.is_some_and(|[at, _]| at == first));
            let bytes = range.map_or(0, |range| range.len);
            self.open_at_log_end(LossEntry { bytes, ..exact_if(salvage.is_exact, entry) })
        });
        hidden.chain(dropped).chain(self.tail(None)).collect()
    }

    /// Turns a dropped range at the end of the log into a lower bound, because no batch shows where it ended.
    fn open_at_log_end(&self, entry: LossEntry) -> LossEntry {
        if entry.last_offset.map(|last| last.plus(1)) != self.log.log_end_offset {
            return entry;
        }
        let records = if self.log.config.compact { 0 } else { entry.count.number().unwrap_or(0) };
        LossEntry { last_offset: None, count: Count::at_least(records), ..entry }
    }

    /// Returns an entry for `range`. Whether other brokers have it is unknown, unless this is the only replica.
    fn entry(&self, range: (Option<Offset>, Option<Offset>), cause: LossCause, state: RecordState) -> LossEntry {
        let entry = LossEntry::new(&self.log.dir_name, range, cause, state);
        LossEntry { other_copies: self.holders.copies_of_range(), ..entry }
    }

    fn range(&self, first: Offset, end: Offset, cause: LossCause, state: RecordState) -> LossEntry {
        self.entry((Some(first), Some(end)), cause, state)
    }

    fn cuts(&self) -> impl Iterator<Item = &Finding> + Clone {
        self.log.findings.iter().filter(|finding| finding.is_cut())
    }

    /// Returns what Kafka's recovery removes. When it rebuilds the index of an old segment, it truncates only that
    /// segment.
    fn recovery(&self, ask: Option<&LossDecision>) -> Vec<LossEntry> {
        let deletes_all = self.cuts().any(|cut| cut.code == FindingCode::LogStartBeyondEnd);
        if !deletes_all
            && ask.is_none_or(LossDecision::can_cut_here)
            && self.cuts().any(|cut| self.inner_range(cut).is_some())
        {
            return self.segment_cuts(self.cause_of_cut());
        }
        self.tail(ask).into_iter().collect()
    }

    fn cause_of_cut(&self) -> LossCause {
        if self.outlook == LossOutlook::AfterPlan && self.log.verdict.is_applied() {
            LossCause::Plan
        } else {
            LossCause::StartupRecovery
        }
    }

    /// Returns the offsets from `cut` to the next segment, if the log continues there.
    fn inner_range(&self, cut: &Finding) -> Option<(Offset, Offset)> {
        let first = cut.offset?;
        let log_end = self.log.log_end_offset?;
        let PartitionFile::Segment { offset: base, .. } = PartitionFile::parse(cut.file.as_ref()?) else { return None };
        let next = self.log.segments.iter().map(|segment| segment.base_offset).find(|offset| *offset > base)?;
        (first < log_end && next <= log_end).then_some((first, next))
    }

    /// Returns the offsets after the log end offset: those that recovery removes, and those that are not on disk.
    fn tail(&self, ask: Option<&LossDecision>) -> Option<LossEntry> {
        let log = self.log;
        let first = match ask.map(|decision| decision.reason) {
            Some(LossReason::LogStartBeyondEnd) => log.segments.first().map(|segment| segment.base_offset),
            Some(LossReason::SwapIncomplete | LossReason::SegmentReplaced) => None,
            _ => log.log_end_offset.or_else(|| self.cuts().filter_map(|cut| cut.offset).min()),
        };
        let is_short = first.is_some() && first < log.high_watermark;
        if ask.is_none() && !is_short && self.cuts().next().is_none() {
            return None;
        }
        let valid = ask.map_or(Some(0), |decision| decision.lost_records);
        let mut entry = self.cut_from(first, valid, self.cuts());
        entry.bytes = entry.bytes.max(ask.map_or(0, |decision| decision.lost_bytes));
        Some(entry)
    }

    /// Returns what startup cuts at damage that an earlier scan recorded. Only a new scan can count that.
    fn recorded_cut(&self) -> Option<LossEntry> {
        let first = self.cuts().filter_map(|cut| cut.offset).min()?;
        Some(self.entry((Some(first), None), LossCause::StartupRecovery, RecordState::Valid))
    }

    /// Returns the entry for the lost end of the log, from `first` on. `cuts` are the findings that remove it, and
    /// `valid` counts its intact records. The count is exact only if the log is dense and the scan shows its old end.
    fn cut_from<'f>(
        &self,
        first: Option<Offset>,
        valid: Option<u64>,
        cuts: impl Iterator<Item = &'f Finding> + Clone,
    ) -> LossEntry {
        let log = self.log;
        let state = match valid {
            None | Some(1..) => RecordState::Valid,
            _ if cuts.clone().any(|cut| cut.severity >= Severity::Loss) => RecordState::Damaged,
            _ if cuts.clone().any(|cut| cut.code == FindingCode::TornTail) => RecordState::Incomplete,
            Some(0) => RecordState::Missing,
        };
        let cause = match state {
            RecordState::Incomplete | RecordState::Missing => LossCause::AlreadyLost,
            _ => self.cause_of_cut(),
        };
        let entry = LossEntry {
            valid_records: valid,
            bytes: cuts.map(|cut| cut.lost_bytes).sum(),
            count: Count::at_least(valid.unwrap_or(0)),
            accepted: log.findings.iter().any(|found| has_lost_tail(found) && found.severity == Severity::Routine),
            ..self.entry((first, None), cause, state)
        };
        let Some(first) = first else { return entry };
        // The checkpoint is some seconds old, so the log reached at least this far.
        let acknowledged = log.high_watermark.unwrap_or(first).max(first);
        let on_disk = self.end_on_disk(first, valid);
        // Only the first header of a damaged range was read. Where no valid batch follows, more can have been in it.
        let mut places = log.findings.iter().filter_map(|finding| finding.damage);
        let ends_in_damage = places.any(|place| place.first_offset >= first && place.resume_offset.is_none());
        let known_end = on_disk.filter(|end| *end >= acknowledged && !ends_in_damage);
        let reached = on_disk.unwrap_or(first).max(acknowledged);
        // An emptied replica ends at offset 0, long before the records that retention has left.
        let refill =
            self.holders.proof.filter(|proof| state == RecordState::Missing && proof.refills(first, acknowledged));
        let kept = refill.map_or(first, |proof| proof.leader_start.clamp(first, reached));
        let count = match known_end {
            Some(end) if is_dense(self.log) => Count::Exact(span(first, end)),
            _ if is_dense(self.log) => Count::at_least(span(kept, reached).max(valid.unwrap_or(0))),
            _ => Count::at_least(valid.unwrap_or(0).max(u64::from(reached > kept))),
        };
        LossEntry {
            last_offset: known_end.map(|end| end.plus(-1)),
            count,
            // What the leader lacks beyond the acknowledged records, this replica would truncate anyway.
            other_copies: match state {
                RecordState::Missing => self.holders.copies_of_lost_tail(first, acknowledged),
                RecordState::Valid if acknowledged == first => {
                    self.holders.copies_of_tail(first, reached.max(first.plus(1)))
                }
                _ => self.holders.copies_of_tail(first, acknowledged),
            },
            ..entry
        }
    }

    /// Returns the offset after the last batch that is on disk, valid or not, if the scan shows it.
    fn end_on_disk(&self, first: Offset, valid: Option<u64>) -> Option<Offset> {
        let last = self.log.segments.last()?;
        if last.valid_bytes == Some(last.bytes) {
            return last.next_offset.filter(|end| *end > first);
        }
        let is_torn = |finding: &Finding| finding.damage.is_none() && finding.position.is_some();
        if !is_dense(self.log) || self.cuts().any(is_torn) {
            return None;
        }
        let places = self.log.findings.iter().filter_map(|finding| finding.damage);
        let mut records = valid?;
        for place in places.filter(|place| place.first_offset >= first) {
            records += span(place.first_offset, place.last_offset?.plus(1));
        }
        Some(first.plus(i64::try_from(records).ok()?)).filter(|end| *end > last.base_offset.max(first))
    }

    /// Returns the ends of the segments that are truncated in the middle of the log, and then the end of the log.
    fn segment_cuts(&self, cause: LossCause) -> Vec<LossEntry> {
        let log = self.log;
        let inner = self.cuts().filter_map(|cut| {
            // Junk after a segment's last batch holds no offsets.
            let (first, end) = self.inner_range(cut).filter(|(first, end)| first < end)?;
            let state = if cut.lost_records > Some(0) { RecordState::Valid } else { RecordState::Damaged };
            let entry = exact_if(is_dense(log), self.range(first, end, cause, state));
            Some(LossEntry { valid_records: cut.lost_records, bytes: cut.lost_bytes, ..entry })
        });
        let is_short = log.log_end_offset.is_some() && log.log_end_offset < log.high_watermark;
        let last = self.cuts().filter(|cut| self.inner_range(cut).is_none());
        let valid = last.clone().filter_map(|cut| cut.lost_records).sum();
        let tail =
            (is_short || last.clone().next().is_some()).then(|| self.cut_from(log.log_end_offset, Some(valid), last));
        inner.chain(tail).collect()
    }

    fn truncation(&self, cut: &Truncation) -> Option<LossEntry> {
        let log = self.log;
        let first = log.log_end_offset.unwrap_or(cut.offset);
        let acknowledged = log.high_watermark.unwrap_or_default();
        let entry = LossEntry {
            valid_records: cut.lost_records,
            bytes: cut.lost_bytes,
            other_copies: self.holders.copies_of_tail(first, cut.end_before.max(acknowledged)),
            ..self.range(first, cut.end_before, LossCause::Plan, RecordState::Valid)
        };
        // Records after a corrupt batch, or in a lost tail, are beyond `end_before`.
        let entry = if self.cuts().next().is_some() || acknowledged > cut.end_before {
            let reached = acknowledged.max(cut.end_before);
            let offsets = if is_dense(self.log) { span(first, reached) } else { 0 };
            LossEntry { last_offset: None, count: Count::at_least(offsets.max(cut.lost_records.unwrap_or(0))), ..entry }
        } else {
            let count = cut.lost_records.map_or(entry.count, Count::Exact);
            LossEntry { count, ..entry }
        };
        Some(entry).filter(|entry| entry.bytes > 0 || entry.last_offset.is_none())
    }

    fn deletion(&self, deletion: &DeletionTotals) -> Option<LossEntry> {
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
                let copies = self.holders.copies_of_tail(Offset::ZERO, acknowledged);
                (deletion.lost_bytes, copies)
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
    fn spread(&self, entry: &LossEntry) -> Option<LossEntry> {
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
    fn damaged(&self, stays: impl Fn(&Finding) -> bool) -> impl Iterator<Item = LossEntry> {
        let findings = self.log.findings.iter().filter(move |finding| stays(finding));
        findings.filter_map(|finding| {
            let damage = finding.damage?;
            let end = damage.last_offset.map(|last| last.plus(1));
            let range = (Some(damage.first_offset), end.or(damage.resume_offset));
            // The size of a cut includes the valid records after the damage.
            let has_valid = finding.is_cut() && finding.lost_records.is_some();
            let bytes = if has_valid { 0 } else { finding.lost_bytes };
            Some(LossEntry { bytes, ..self.entry(range, LossCause::AlreadyLost, RecordState::Damaged) })
        })
    }

    /// Returns the offsets that are in no segment.
    fn gaps(&self) -> impl Iterator<Item = LossEntry> {
        let gaps = self.log.findings.iter().filter(|finding| finding.code == FindingCode::SegmentMissing);
        gaps.filter_map(|gap| {
            let first = gap.offset?;
            let mut bases = self.log.segments.iter().map(|segment| segment.base_offset);
            let end = bases.find(|base| *base > first)?;
            Some(self.range(first, end, LossCause::AlreadyLost, RecordState::Missing))
        })
    }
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
fn set_aside_entries(log: &PartitionPlan, holders: &Holders, bytes: u64, end: Option<Offset>) -> Vec<LossEntry> {
    let first = log.segments.first().map(|segment| segment.base_offset);
    let entry = LossEntry::new(&log.dir_name, (first, None), LossCause::Plan, RecordState::Replica);
    let first = first.unwrap_or_default();
    let other_copies = end.map_or_else(|| holders.copies_of_range(), |end| holders.copies_of_tail(first, end));
    let mut entry = LossEntry { bytes, other_copies, ..entry };
    let same_until = holders.proof.map(CopyProof::same_until);
    let Some(cut) = same_until.filter(|offset| first < *offset && Some(*offset) < end) else {
        return vec![entry];
    };
    (entry.last_offset, entry.other_copies) = (Some(cut.plus(-1)), OtherCopies::Proved);
    let offsets = if is_dense(log) { end.map_or(0, |end| span(cut, end)) } else { 0 };
    let only_here = LossEntry {
        count: Count::at_least(offsets),
        other_copies: OtherCopies::None,
        ..LossEntry::new(&log.dir_name, (Some(cut), None), LossCause::Plan, RecordState::Valid)
    };
    vec![entry, only_here]
}

/// What is known about the other replicas of a partition.
#[derive(Debug, Clone, Default)]
pub(crate) struct Holders {
    /// The other brokers that the partition is assigned to; `None` if they are unknown.
    pub(crate) others: Option<Vec<i32>>,
    pub(crate) evidence: Option<ReplicaEvidence>,
    pub(crate) proof: Option<CopyProof>,
}

impl Holders {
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
        let lacks = |id: &i32| ends.iter().any(|(of, end)| of == id && *end <= first);
        match &self.others {
            Some(others) if others.iter().all(lacks) => OtherCopies::None,
            _ => OtherCopies::Unknown,
        }
    }

    /// Like `copies_of_tail`, for a tail of which no byte is left to compare with the leader.
    pub(crate) fn copies_of_lost_tail(&self, first: Offset, end: Offset) -> OtherCopies {
        if self.proof.is_some_and(|proof| proof.refills(first, end)) {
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
    let cuts = || log.findings.iter().filter(|finding| finding.is_cut());
    let is_short = log.findings.iter().any(|finding| finding.code == FindingCode::EndBelowHighWatermark)
        && cuts().all(|cut| cut.severity < Severity::Loss)
        && !matches!(log.verdict, Verdict::Truncate(_));
    // A salvage fills a lost end up to the checkpoint, which is older than the last write.
    let lost = log.verdict.salvage().map(Salvage::lost_offsets);
    let end = lost.and_then(|ranges| Some(ranges.last()?[1].plus(1)));
    is_short
        || end.is_some() && end == log.log_end_offset
        || cuts().any(|cut| cut.code == FindingCode::ZeroTail)
        // Kafka rolls a segment in order to append to it, and then syncs the older one.
        || matches!(log.segments.as_slice(), [_, .., active] if active.bytes == 0)
}

/// Checks whether the plan `applied`, and not a power failure, made the log look short in the later scan `now`. The
/// plan either cut the log there, or removed the marker of the clean shutdown that left the log so.
pub(crate) fn explains_sign(applied: &LogDirPlan, now: &PartitionPlan) -> bool {
    let last_base = now.segments.last().map(|segment| segment.base_offset);
    let end = now.log_end_offset.or(last_base);
    let marker = applied.stamps.iter().find(|stamp| stamp.name == CLEAN_SHUTDOWN_MARKER);
    let logs = now.stamps.iter().filter(|stamp| PartitionFile::parse(&stamp.name).is_log());
    let written = logs.map(|stamp| stamp.mtime_ns).max();
    let was_closed = applied.stop == StopState::Clean && written <= marker.map(|stamp| stamp.mtime_ns);
    applied.partitions.iter().any(|then| {
        then.dir_name == now.dir_name
            && (was_closed || then.verdict.is_applied() && then.log_end_offset == end)
            && (now.high_watermark <= end || now.high_watermark == then.high_watermark)
            && !now.findings.iter().any(Finding::is_cut)
    })
}
