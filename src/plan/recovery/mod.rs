//! Simulates Kafka's recovery of one log (`LogLoader.load`) as a state machine without I/O.
//!
//! [`Recovery::next`] returns the data that the machine needs. The caller reads it, passes it to a `supply_*` method
//! and calls `next` again, until the result is [`Need::Done`].
//!
//! The work is divided into phases. A phase that lacks data is rolled back, and runs again once the data is supplied.
//! The supplied data is kept in `facts`. The last phase, `Compare`, drops planned writes whose bytes are already on
//! disk. If Kafka would delete valid records, the log needs a *decision*: the operator's choice in `on_loss`.
//!
//! The recovery of Kafka 2.8 (`Log.scala`) differs from that of 3.0 and later (`LogLoader`):
//!
//! | Step | 2.8 | Later |
//! |---|---|---|
//! | A segment is scanned because of its index | Adds no leader epochs | Adds them |
//! | Leader epochs are trimmed from the start | To the first segment, if later | To the checkpointed log start offset |
//! | A truncation deletes a segment | Its snapshot stays for `file.delete.delay.ms` | Its snapshot is deleted |
//! | A `.swap` file exists | Scans it and rebuilds its indexes. krescue leaves this to the broker | Renames it |

pub(crate) mod decide;
mod findings;
mod finish;
mod load;
mod need;
mod producers;
mod recover;
mod state;
mod steps;
mod truncate;

use std::borrow::Cow;
use std::collections::VecDeque;

use decide::KafkaOutcome;
use state::{RecoveryPhase, RecoveryState};

use self::need::{Interrupt, SuppliedFacts, refused};
use super::virtual_dir::{DirEntry, VirtualDir, VirtualFile};
use super::{OnLoss, PartitionPlan, RecoveryInputs, Verdict};
use crate::format::file_name::{DirName, SWAP_SUFFIX};
use crate::log::{
    CutFound, Finding, FindingCode, OffsetLookup, OffsetSearch, ReplayedEvents, SegmentScan, SegmentSplit, Severity,
    WalkUntil, WalkedEnd,
};
use crate::plan::copy_proof::CopyProof;
use crate::terms::{Order, Position};

pub(crate) use load::TOPIC_ID_ADVICE;
pub(crate) use need::{CutRequest, LookupRequest, ReplayRequest, ScanRequest, SplitRequest, WalkRequest};

pub use need::{Need, SegmentLocation};

/// The recovery of one log, from a listing of its dir to its plan.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Recovery {
    dir_name: String,
    /// Whether the dir's name ends in `-delete`. Kafka opens such a log, but does not recover it.
    is_marked_for_deletion: bool,
    /// Whether the topic uses tiered storage. Its log then starts at the checkpoint, before the first local segment.
    pub(crate) is_tiered: bool,
    /// Whether cutting a corrupt or torn batch below the high watermark needs a decision, like cutting valid records.
    pub(crate) protects_acknowledged: bool,
    /// The `.log` files whose invalid last bytes no repair can restore, so that truncating them needs no decision.
    unrepairable_files: Vec<String>,
    /// How much of the replica its leader is proved to have.
    pub(crate) leader_proof: Option<CopyProof>,
    /// How many later scans come with each request.
    scans_ahead: usize,
    /// Sorted by name.
    listing: Vec<DirEntry>,
    inputs: RecoveryInputs,
    facts: SuppliedFacts,
    /// The data that the interrupted phase needs before it runs again.
    pending_needs: VecDeque<Need>,
    state: RecoveryState,
    /// The verdict with which planning has ended early, as for a log that Kafka cannot load.
    early_verdict: Option<Verdict>,
    /// The result of Kafka's own recovery. Set only when planning restarts to leave the damage in place.
    kafka_outcome: Option<KafkaOutcome>,
}

impl Recovery {
    /// Returns the machine for the partition dir `dir_name` with the entries of `listing`.
    pub fn new(dir_name: impl Into<String>, mut listing: Vec<DirEntry>, inputs: RecoveryInputs) -> Self {
        let dir_name = dir_name.into();
        listing.order_by(|a, b| a.stamp.name.cmp(&b.stamp.name));
        Self {
            is_marked_for_deletion: matches!(DirName::parse(&dir_name), DirName::Delete(_)),
            is_tiered: false,
            protects_acknowledged: false,
            unrepairable_files: Vec::new(),
            leader_proof: None,
            scans_ahead: recover::SCANS_AHEAD,
            state: RecoveryState::new(VirtualDir::new(&listing)),
            dir_name,
            listing,
            inputs,
            facts: SuppliedFacts::default(),
            pending_needs: VecDeque::new(),
            early_verdict: None,
            kafka_outcome: None,
        }
    }

    /// Limits how many upcoming segments each scan request lists. The list is rebuilt for every segment, so it should
    /// be no longer than what the caller reads in parallel.
    #[must_use]
    pub(crate) fn with_scans_ahead(self, scans: usize) -> Self {
        Self { scans_ahead: scans.min(self.scans_ahead), ..self }
    }

    /// Advances as far as possible and returns the data that is needed next.
    #[expect(
        clippy::should_implement_trait,
        reason = "not an iterator: it returns the same request until the data is supplied"
    )]
    pub fn next(&mut self) -> Need {
        while self.early_verdict.is_none() && self.state.phase != RecoveryPhase::Done {
            if let Some(need) = self.next_pending_need() {
                return need;
            }
            // If the operator chose to leave the damage in place, plan again as a startup that does not scan it.
            if self.state.phase == RecoveryPhase::Compare && self.must_replan_to_leave() {
                self.replan_to_leave();
            }
            // A phase borrows `self` while it mutates the state, so the state is taken out for each phase.
            let mut state = std::mem::take(&mut self.state);
            let mark = state.mark();
            let phase = state.phase;
            let result = match phase {
                RecoveryPhase::Begin => self.begin(&mut state),
                RecoveryPhase::Load(number) => self.load_segment(&mut state, number),
                RecoveryPhase::Recover(base) => self.recover_unflushed(&mut state, base),
                RecoveryPhase::Finish => self.finish(&mut state),
                RecoveryPhase::Compare => self.drop_redundant_write(&mut state),
                RecoveryPhase::Done => Ok(()),
            };
            if matches!(result, Err(Interrupt::Need(_) | Interrupt::Needs(_))) {
                state.roll_back(mark);
            }
            self.state = state;
            match result {
                Ok(()) => {
                    for base in std::mem::take(&mut self.state.stale_scans) {
                        self.facts.forget_scan(base);
                    }
                }
                Err(Interrupt::Need(need)) => return need,
                Err(Interrupt::Needs(needs)) => {
                    self.pending_needs = needs.into();
                    continue;
                }
                Err(Interrupt::Stop(verdict)) => self.early_verdict = Some(verdict),
            }
            self.free_facts_after(phase);
        }
        Need::Done
    }

    /// Drops the supplied data that only the finished `phase` needed, which bounds the memory for a long log.
    /// `keep_scan` keeps a scan for a later phase, but drops its producer events if they take too much memory.
    fn free_facts_after(&mut self, phase: RecoveryPhase) {
        match phase {
            RecoveryPhase::Recover(base) => self.facts.forget_scan(base),
            RecoveryPhase::Load(number) => {
                if let Some((base, _)) = self.state.log_files.get(number) {
                    self.facts.keep_scan(*base);
                }
                self.facts.forget_files();
            }
            RecoveryPhase::Compare => self.facts.forget_files(),
            _ => {}
        }
    }

    /// Returns the first pending need that is not answered. A scan comes with the scans that follow it.
    fn next_pending_need(&mut self) -> Option<Need> {
        while self.pending_needs.pop_front_if(|need| self.facts.has_answer(need)).is_some() {}
        let first = self.pending_needs.front()?;
        if !matches!(first, Need::Scan(_)) {
            return Some(first.clone());
        }
        let unanswered =
            self.pending_needs.iter().take(self.scans_ahead + 1).filter(|need| !self.facts.has_answer(need));
        let scans = unanswered.filter_map(|need| match need {
            Need::Scan(requests) => Some(requests),
            _ => None,
        });
        Some(Need::Scan(scans.flatten().cloned().collect()))
    }

    /// Returns the contents of a file after the simulated changes so far, or no bytes if it does not exist.
    fn file_bytes(&self, state: &RecoveryState, name: &str) -> Result<Cow<'_, [u8]>, Interrupt> {
        match state.dir.get(name) {
            Some(VirtualFile::New(content)) => Ok(Cow::Owned(content.bytes.as_deref().unwrap_or_default().to_vec())),
            Some(VirtualFile::Zeros(len)) => Ok(Cow::Owned(vec![0; usize::try_from(*len).unwrap_or(0)])),
            Some(VirtualFile::OnDisk { source, len, .. }) => {
                let bytes = self.facts.file(source)?.unwrap_or_default();
                let len = usize::try_from(*len).unwrap_or(usize::MAX);
                Ok(Cow::Borrowed(bytes.get(..len).unwrap_or(bytes)))
            }
            None => Ok(Cow::Borrowed(&[])),
        }
    }

    /// Returns the result of Kafka's walk over the batch headers in `log`.
    fn walk_headers(
        &self,
        log: SegmentLocation,
        lookup: OffsetLookup,
        until: WalkUntil,
    ) -> Result<&WalkedEnd, Interrupt> {
        self.facts.walk(WalkRequest { log, lookup, search: OffsetSearch::of(self.inputs.version), until })
    }

    /// Answers [`Need::Read`]; `None` if the file is not there any more.
    pub fn supply_file(&mut self, file: String, bytes: Option<Vec<u8>>) {
        self.facts.files.insert(file, bytes);
    }

    /// Answers one request of [`Need::Scan`].
    pub fn supply_scan(&mut self, scan: SegmentScan) {
        let base = scan.base_offset;
        self.facts.scans.insert(base, scan);
        // The segments after a truncation are scanned only to count their records, so `keep_scan` may shrink them.
        if !self.pending_needs.is_empty() {
            self.facts.keep_scan(base);
        }
    }

    /// Notes that every repair loses the invalid end of this segment, so that its cut needs no decision.
    pub(crate) fn supply_lost_tail(&mut self, file: &str) {
        self.unrepairable_files.push(file.to_owned());
    }

    pub fn supply_replay(&mut self, request: ReplayRequest, replayed: ReplayedEvents) {
        if replayed.fatal.is_some() {
            // Kafka stops here, so the later segments are not needed.
            self.pending_needs.clear();
        }
        self.facts.replays.insert(request, replayed);
    }

    pub fn supply_walk(&mut self, request: WalkRequest, walked: WalkedEnd) {
        self.facts.walks.insert(request, walked);
    }

    pub fn supply_cut(&mut self, request: CutRequest, found: CutFound) {
        self.facts.cuts.insert(request, found);
    }

    pub fn supply_lookup(&mut self, request: LookupRequest, position: Position) {
        self.facts.lookups.insert(request, position);
    }

    pub fn supply_split(&mut self, request: SplitRequest, split: SegmentSplit) {
        self.facts.splits.insert(request, split);
    }

    /// Returns the plan, once `next` has returned `Need::Done`. The plan has no steps if the log was refused, if a
    /// requested truncation has no effect, or if the operator's decision cannot be applied.
    pub fn finish_plan(mut self) -> PartitionPlan {
        let truncates_nothing = self.inputs.truncation.is_some() && self.state.truncation.is_none();
        let kafka_can_load = self.state.log_end_offset.is_some() || self.swap_left_to_broker().is_some();
        let is_only_truncation_refused = truncates_nothing && kafka_can_load;
        // With `OnLoss::SetAside`, the whole replica goes to the quarantine, even one that Kafka cannot load.
        let empties_replica = self.moves_to_quarantine();
        let may_need_decision = self.early_verdict.is_none() || self.kafka_outcome.is_some() || empties_replica;
        let decision = if may_need_decision { self.take_decision() } else { None };
        // These choices have steps of their own, which are dropped if the choice cannot be applied.
        let is_choice_refused = decision.as_ref().is_some_and(|(decision, _)| !decision.accepted)
            && matches!(self.inputs.on_loss, OnLoss::CutHere | OnLoss::Leave | OnLoss::SetAside);
        let stays_unchanged =
            (self.early_verdict.is_some() && !empties_replica) || truncates_nothing || is_choice_refused;
        if empties_replica {
            // Kafka creates an empty segment at the log start offset.
            self.state.log_start_offset = Some(self.inputs.log_start_or_zero());
            self.state.log_end_offset = self.state.log_start_offset;
        }
        let refetch_refusal = if decision.is_none() { self.set_aside_refusal() } else { None };
        let steps = if stays_unchanged {
            Vec::new()
        } else if empties_replica {
            decide::emptying_steps(&self.listing, self.has_malformed_topic_id())
        } else {
            steps::ordered_steps(&self.listing, &self.state, self.inputs.on_loss)
        };
        let mut findings = self.state.findings;
        findings.extend(refetch_refusal);
        let verdict = if let Some((decision, decision_findings)) = decision {
            findings.extend(decision_findings);
            Verdict::Ask(decision)
        } else if let Some(verdict) = self.early_verdict {
            findings.extend(refusal_finding(&verdict, is_only_truncation_refused));
            verdict
        } else if steps.is_empty() {
            Verdict::Nothing
        } else {
            self.state.truncation.map_or(Verdict::Recover, Verdict::Truncate)
        };
        let knows_offsets = !stays_unchanged || is_only_truncation_refused;
        PartitionPlan {
            dir_name: self.dir_name,
            topic_partition: Some(self.inputs.topic_partition),
            verdict,
            findings,
            steps,
            segments: self.state.summaries.into_values().collect(),
            log_start_offset: if knows_offsets { self.state.log_start_offset } else { None },
            log_end_offset: if knows_offsets { self.state.log_end_offset } else { None },
            recovery_point: self.kafka_outcome.map_or(self.inputs.recovery_point, |outcome| outcome.recovery_point),
            high_watermark: self.inputs.high_watermark,
            config: self.inputs.config,
            scan_bytes: self.state.scan_bytes,
            stamps: self.listing.into_iter().map(|entry| entry.stamp).collect(),
        }
    }

    fn is_kafka_2(&self) -> bool {
        self.inputs.version.major < 3
    }

    /// Returns a `.swap` file if the release is Kafka 2, whose handling of swaps is not simulated.
    fn swap_left_to_broker(&self) -> Option<&str> {
        let mut names = self.listing.iter().map(|entry| entry.stamp.name.as_str());
        names.find(|name| self.is_kafka_2() && name.ends_with(SWAP_SUFFIX))
    }

    /// Ends planning if the partition has a `.swap` file that only the broker can complete.
    fn stop_if_left_to_broker(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let Some(name) = self.swap_left_to_broker() else {
            return Ok(());
        };
        let version = self.inputs.version;
        let why = format!("Kafka {version} must complete an interrupted compaction or split itself");
        if self.inputs.truncation.is_some() {
            return Err(refused(format!("{why} first ({name})")));
        }
        let text =
            format!("{why}. krescue leaves the partition unchanged, and did not check what startup will truncate.");
        let finding = Finding::new(FindingCode::NotLookedAt, Severity::Warning, text);
        let next = "To keep a backup, copy the partition directory before you start the broker.";
        state.findings.push(finding.file(name).next(next));
        Err(Interrupt::Stop(Verdict::Skipped { why }))
    }
}

/// Returns the finding that explains a [`Verdict::Refused`], or `None` for any other verdict.
fn refusal_finding(verdict: &Verdict, is_only_truncation_refused: bool) -> Option<Finding> {
    let Verdict::Refused { cause } = verdict else { return None };
    if is_only_truncation_refused {
        return Some(Finding::new(FindingCode::Refused, Severity::Warning, format!("Not truncated: {cause}.")));
    }
    let text = format!("Kafka cannot load this partition: {cause}.");
    let next = "Restore that file from a backup, or move it out of the directory. Then check again, to see which \
        records are lost without it.";
    Some(Finding::new(FindingCode::Refused, Severity::Fatal, text).next(next))
}
