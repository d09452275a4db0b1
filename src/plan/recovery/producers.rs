//! Simulates which producer snapshots Kafka's `ProducerStateManager` reads, removes and writes during a recovery. It
//! changes only an in-memory model of the partition directory, and does no I/O. A function that lacks data returns an
//! `Interrupt` with a `Need`. The caller reads that data into `SuppliedFacts`, and reruns the whole recovery *phase*.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use super::need::{Interrupt, Need, ReplayRequest, SuppliedFacts, refused};
use super::state::{RecoveryState, name_of};
use crate::format::file_name::FileKind;
use crate::format::producer_snapshot;
use crate::format::quantity::size_text;
use crate::log::{Finding, FindingCode, OffsetSearch, ProducerState, ReplayedEvents, Severity};
use crate::plan::virtual_dir::{VirtualDir, VirtualFile};
use crate::plan::{RecoveryInputs, StepContent};
use crate::terms::Offset;

/// One instance of Kafka's `ProducerStateManager`. Each recovered segment has its own, and the log creates another at
/// the end.
#[derive(Debug, Clone)]
pub(super) struct ProducerManager<'a> {
    inputs: &'a RecoveryInputs,
    facts: &'a SuppliedFacts,
    pub(super) state: ProducerState,
    /// The snapshots that this manager knows besides `VirtualDir::snapshots`: misnamed ones, and those that it wrote or
    /// listed itself. Copying that whole list here for each recovered segment would take quadratic time.
    extra_snapshots: BTreeSet<Offset>,
    /// The offset up to which the state is known (`mapEndOffset`).
    pub(super) map_end: Offset,
    last_snapshot_offset: Offset,
    /// The offset at which the state was last loaded: that of a snapshot, or the log start offset.
    pub(super) loaded_from: Offset,
}

/// The offsets of one segment whose batches are replayed. Without `to`, they reach the end of the segment.
struct SegmentReplay {
    base: Offset,
    from: Offset,
    to: Option<Offset>,
}

/// Returns where a rebuild up to `target` writes snapshots: at the last two base offsets and at `target`.
fn offsets_to_snapshot(state: &RecoveryState, target: Offset) -> Vec<Offset> {
    let last_bases: Vec<Offset> = state.segments.keys().rev().take(2).copied().collect();
    last_bases.into_iter().rev().chain([target]).collect()
}

pub(super) fn list_snapshots(dir: &VirtualDir) -> Result<BTreeSet<Offset>, Interrupt> {
    let mut offsets = list_odd_snapshots(dir)?;
    offsets.extend(dir.snapshots(..));
    Ok(offsets)
}

/// Returns the offsets of the snapshot files in `dir` that are not named as Kafka names them.
fn list_odd_snapshots(dir: &VirtualDir) -> Result<BTreeSet<Offset>, Interrupt> {
    dir.misnamed_snapshots()
        .map(|(name, offset)| {
            offset.ok_or_else(|| refused(format!("the file name {name} has no offset where Kafka expects one")))
        })
        .collect()
}

impl<'a> ProducerManager<'a> {
    pub(super) fn open(
        inputs: &'a RecoveryInputs,
        facts: &'a SuppliedFacts,
        dir: &VirtualDir,
    ) -> Result<Self, Interrupt> {
        Ok(Self {
            inputs,
            facts,
            state: ProducerState::default(),
            extra_snapshots: list_odd_snapshots(dir)?,
            map_end: Offset(0),
            last_snapshot_offset: Offset(0),
            loaded_from: Offset(0),
        })
    }

    fn newest_snapshot(&self, dir: &VirtualDir) -> Option<Offset> {
        dir.snapshots(..).next_back().max(self.extra_snapshots.last().copied())
    }

    /// Writes a snapshot of the present state, if it is newer than the last (`takeSnapshot`).
    pub(super) fn take_snapshot(&mut self, dir: &mut VirtualDir) -> Result<(), Interrupt> {
        if self.map_end <= self.last_snapshot_offset {
            return Ok(());
        }
        let bytes = producer_snapshot::encode(&self.state.snapshot());
        dir.write(&name_of(self.map_end, FileKind::Snapshot), StepContent::new(bytes))?;
        self.extra_snapshots.insert(self.map_end);
        self.last_snapshot_offset = self.map_end;
        Ok(())
    }

    /// Like `rebuild`. But if a cleanly closed log has no snapshot, Kafka writes empty ones and replays nothing.
    pub(super) fn rebuild_after_clean_stop(
        &mut self,
        state: &mut RecoveryState,
        log_start: Offset,
        target: Offset,
    ) -> Result<(), Interrupt> {
        if self.newest_snapshot(&state.dir).is_some() {
            return self.rebuild(state, log_start, target);
        }
        for offset in offsets_to_snapshot(state, target) {
            self.map_end = offset;
            self.take_snapshot(&mut state.dir)?;
            state.empty_snapshots.insert(offset);
        }
        Ok(())
    }

    /// Brings the state to `target` (`UnifiedLog.rebuildProducerState`): loads the newest usable snapshot, replays the
    /// batches after it, and writes new snapshots on the way.
    pub(super) fn rebuild(
        &mut self,
        state: &mut RecoveryState,
        log_start: Offset,
        target: Offset,
    ) -> Result<(), Interrupt> {
        let snapshot_offsets = offsets_to_snapshot(state, target);
        // Kafka skips the replay if the state was empty up to `target`, because a truncation cannot add a producer.
        let had_no_producers = self.state.is_empty() && self.map_end >= target;
        self.truncate_and_reload(state, log_start, target)?;
        if target > self.map_end && !had_no_producers {
            let replays = self.segments_to_replay(state, log_start, target);
            self.request_replays(state, &replays)?;
            for replay in &replays {
                self.map_end = replay.from;
                if snapshot_offsets.contains(&replay.base) {
                    self.take_snapshot(&mut state.dir)?;
                }
                let fail = |cause: &str| refused(format!("{}: {cause}", name_of(replay.base, FileKind::Log)));
                let replayed = self.replayed_events(state, replay)?;
                if let Some(cause) = &replayed.fatal {
                    return Err(fail(cause));
                }
                self.state.apply_by_producer(&replayed.events).map_err(|cause| fail(&cause))?;
            }
        }
        self.map_end = target;
        self.take_snapshot(&mut state.dir)
    }

    fn segments_to_replay(&self, state: &RecoveryState, log_start: Offset, target: Offset) -> Vec<SegmentReplay> {
        let base_of_target = state.segments.range(..=target).next_back().map(|(base, _)| *base);
        let start = self.map_end.max(log_start);
        let replay = |base: Offset| SegmentReplay {
            base,
            from: base.max(start),
            to: (base_of_target == Some(base)).then_some(target),
        };
        state.segments_from(self.map_end).take_while(|base| *base < target).map(replay).collect()
    }

    /// Requests the missing data of all `replays` at once, up to the first at which Kafka fails. The phase would
    /// otherwise be rerun for each segment.
    fn request_replays(&self, state: &RecoveryState, replays: &[SegmentReplay]) -> Result<(), Interrupt> {
        let mut needs: Vec<Need> = Vec::new();
        for replay in replays {
            match self.replayed_events(state, replay) {
                Ok(replayed) if replayed.fatal.is_some() => break,
                Ok(_) => {}
                Err(Interrupt::Need(need)) => needs.push(need),
                Err(other) => return Err(other),
            }
        }
        if needs.is_empty() { Ok(()) } else { Err(Interrupt::Needs(needs)) }
    }

    fn replayed_events(&self, state: &RecoveryState, replay: &SegmentReplay) -> Result<&'a ReplayedEvents, Interrupt> {
        let look_up = |offset| state.look_up(self.facts, replay.base, offset);
        self.facts.replay(ReplayRequest {
            log: state.log_location(replay.base),
            from: look_up(replay.from)?,
            to: replay.to.map(look_up).transpose()?,
            search: OffsetSearch::of(self.inputs.version),
        })
    }

    /// Removes the snapshots outside the log, and loads the newest one unless the state is at `log_end` already.
    fn truncate_and_reload(
        &mut self,
        state: &mut RecoveryState,
        log_start: Offset,
        log_end: Offset,
    ) -> Result<(), Interrupt> {
        let mut outside: Vec<Offset> = state.dir.snapshots(..=log_start).collect();
        outside.extend(state.dir.snapshots((Excluded(log_end), Unbounded)));
        for offset in outside {
            state.dir.remove(&name_of(offset, FileKind::Snapshot));
        }
        self.extra_snapshots.retain(|offset| log_start < *offset && *offset <= log_end);
        if log_end == self.map_end {
            self.map_end = self.map_end.max(log_start);
            self.last_snapshot_offset = self.newest_snapshot(&state.dir).unwrap_or(log_start);
            return Ok(());
        }
        self.load_newest(state, log_start)
    }

    /// Loads the newest snapshot that decodes; removes those that do not (`loadFromSnapshot`).
    fn load_newest(&mut self, state: &mut RecoveryState, log_start: Offset) -> Result<(), Interrupt> {
        self.state.clear();
        let mut corrupt_count = 0;
        let mut replayed = ReplayedBytes::default();
        while let Some(offset) = self.newest_snapshot(&state.dir) {
            let name = name_of(offset, FileKind::Snapshot);
            let on_disk = !matches!(state.dir.get(&name), Some(VirtualFile::New(_)));
            let bytes = if let Some(VirtualFile::New(content)) = state.dir.get(&name) {
                content.bytes.as_deref()
            } else {
                let read = self.facts.file(&state.name_on_disk(&name));
                read.map_err(|need| with_older_snapshots(need, state, corrupt_count))?
            };
            match producer_snapshot::decode(bytes.unwrap_or_default()) {
                Ok(entries) => {
                    if on_disk {
                        state.loaded_snapshots.insert(offset);
                    }
                    self.state.load(&entries, self.inputs.now, self.inputs.producer_id_expiration_ms);
                    self.map_end = offset;
                    self.last_snapshot_offset = offset;
                    self.loaded_from = offset;
                    return Ok(());
                }
                Err(error) => {
                    corrupt_count += 1;
                    self.extra_snapshots.remove(&offset);
                    state.dir.remove(&name);
                    let older = self.newest_snapshot(&state.dir);
                    let bytes = replayed.extend_to(state, older.unwrap_or(log_start));
                    let text = format!("{}. {}", error.kafka_text(), rebuild_text(older, log_start, bytes));
                    let finding = Finding::new(FindingCode::SnapshotCorrupt, Severity::Warning, text);
                    state.findings.push(finding.file(name).offset(offset));
                }
            }
        }
        self.map_end = log_start;
        self.last_snapshot_offset = log_start;
        self.loaded_from = log_start;
        Ok(())
    }

    /// Removes snapshots that belong to no segment, except the highest if it is after the last segment's base offset
    /// (`removeStraySnapshots`).
    pub(super) fn remove_stray_snapshots(&mut self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        self.extra_snapshots = list_snapshots(&state.dir)?;
        let last_base = state.segments.keys().next_back().copied();
        let mut strays: Vec<Offset> =
            self.extra_snapshots.iter().filter(|offset| !state.segments.contains_key(offset)).copied().collect();
        if let (Some(highest), Some(last_base)) = (strays.last(), last_base)
            && *highest >= last_base
        {
            strays.pop();
        }
        for offset in strays {
            state.dir.remove(&name_of(offset, FileKind::Snapshot));
            self.extra_snapshots.remove(&offset);
        }
        Ok(())
    }

    /// Empties the state and removes the snapshots that were `listed` (`truncateFullyAndStartAt`).
    pub(super) fn truncate_fully(&mut self, listed: &BTreeSet<Offset>, dir: &mut VirtualDir, start: Offset) {
        for offset in listed {
            dir.remove(&name_of(*offset, FileKind::Snapshot));
        }
        self.state.clear();
        self.last_snapshot_offset = Offset(0);
        self.map_end = start;
    }
}

/// Adds the `count` newest snapshots to a read request. `count` is the number of corrupt ones so far, so the requests
/// grow, and a long series of corrupt snapshots does not rerun the phase once for each.
fn with_older_snapshots(interrupt: Interrupt, state: &RecoveryState, count: usize) -> Interrupt {
    let Interrupt::Need(first) = interrupt else {
        return interrupt;
    };
    let names = state.dir.snapshots(..).rev().take(count).map(|offset| name_of(offset, FileKind::Snapshot));
    let on_disk = names.filter(|name| matches!(state.dir.get(name), Some(VirtualFile::OnDisk { .. })));
    let reads = on_disk.map(|name| Need::Read(state.name_on_disk(&name)));
    Interrupt::Needs([first].into_iter().chain(reads).collect())
}

/// The size of the segments that Kafka replays from an offset, as that offset moves back.
#[derive(Default)]
struct ReplayedBytes {
    /// The base offset of the oldest segment that is counted.
    first: Option<Offset>,
    bytes: u64,
}

impl ReplayedBytes {
    /// Adds the segments from the offset `from` on that are not counted yet, and returns the new total.
    fn extend_to(&mut self, state: &RecoveryState, from: Offset) -> u64 {
        let counted = self.first;
        for base in state.segments_from(from).take_while(|base| counted.is_none_or(|counted| *base < counted)) {
            self.first = Some(self.first.map_or(base, |first| first.min(base)));
            self.bytes += state.segments.get(&base).map_or(0, |segment| segment.len);
        }
        self.bytes
    }
}

/// Describes from where Kafka rebuilds the producer state once a snapshot is deleted, and how many bytes it reads.
fn rebuild_text(older: Option<Offset>, log_start: Offset, bytes: u64) -> String {
    let source = match older {
        Some(offset) => format!("the snapshot at offset {offset}"),
        None => format!("the log start offset {log_start}"),
    };
    let size = size_text(bytes);
    format!("Kafka will delete the snapshot and rebuild the producer state from {source}, reading {size} of segments.")
}
