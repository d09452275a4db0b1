//! Rereads a segment for its *producer events*, the changes that its batches make to the producer state. Like Kafka's
//! `UnifiedLog.rebuildProducerState`, it verifies no checksums, and it fails where Kafka's startup would.

use super::header_walk::{WalkHalt, last_offset, parse_at, whole_batch};
use super::offset_search::{OffsetFinder, OffsetLookup, OffsetSearch};
use super::parser::{Feed, SegmentParser};
use super::producer_events::{ProducerEvent, ProducerEvents};
use crate::format::batch::Frame;
use crate::format::record_batch::BatchHeader;
use crate::terms::{Position, limits};

/// The result of a [`ProducerReplay`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplayedEvents {
    /// The events in batch order.
    pub events: Vec<ProducerEvent>,
    /// The error that Kafka would fail with during this replay, including the position.
    pub fatal: Option<String>,
}

#[derive(Debug)]
enum ReplayPhase {
    /// Searching for the end of the range, which Kafka does first.
    FindEnd(OffsetFinder),
    FindStart(OffsetFinder),
    Collect,
    Done,
}

/// A parser that collects the producer events of a range of batches.
#[derive(Debug)]
pub struct ProducerReplay {
    phase: ReplayPhase,
    from: OffsetLookup,
    search: OffsetSearch,
    position: u64,
    len: u64,
    range_end: u64,
    requested_len: usize,
    events: ProducerEvents,
    fatal: Option<String>,
}

impl ProducerReplay {
    /// Creates a replay over the first `len` bytes of a file. It starts at the batch that contains `from` and stops
    /// before the batch that contains `to`.
    pub fn new(from: OffsetLookup, to: Option<OffsetLookup>, len: u64, search: OffsetSearch) -> Self {
        let (phase, position) = match to {
            Some(to) => (ReplayPhase::FindEnd(OffsetFinder::new(search, to.offset)), to.position.0),
            None => (ReplayPhase::FindStart(OffsetFinder::new(search, from.offset)), from.position.0),
        };
        Self {
            phase,
            from,
            search,
            position,
            len,
            range_end: len,
            requested_len: 0,
            // Without a limit on their number, no events are dropped, so `finish` always gets them.
            events: ProducerEvents::new(usize::MAX),
            fatal: None,
        }
    }

    /// Returns the events; call it once `feed` returned [`Feed::Done`].
    pub fn finish(self) -> ReplayedEvents {
        ReplayedEvents { events: self.events.finish().unwrap_or_default().0, fatal: self.fatal }
    }

    /// Processes the batch at the start of `rest`, or the end of the batches.
    fn on_next_batch(&mut self, rest: &[u8]) -> Result<(), WalkHalt> {
        let batch = parse_at(rest, self.position, self.len)?;
        let finder = match &mut self.phase {
            ReplayPhase::FindEnd(finder) | ReplayPhase::FindStart(finder) => Some(finder),
            ReplayPhase::Collect | ReplayPhase::Done => None,
        };
        let Some((frame, header)) = batch else {
            // No batch is left, so a search can only succeed with the last batch that it has seen.
            let found = finder.and_then(|finder| finder.previous_with_target());
            return self.finish_phase(found);
        };
        if let Some(finder) = finder {
            let found = finder.on_batch(self.position, &frame, last_offset(&frame, header.as_ref()), rest)?;
            if found.is_some() {
                return self.finish_phase(found);
            }
        } else {
            self.collect_events(&frame, header.as_ref(), rest)?;
        }
        self.position += frame.size;
        Ok(())
    }

    /// Moves to the next phase. `position` is that of the batch which the current search has found, if any.
    fn finish_phase(&mut self, position: Option<u64>) -> Result<(), WalkHalt> {
        match self.phase {
            ReplayPhase::FindEnd(_) => {
                self.range_end = position.unwrap_or(self.len);
                self.phase = ReplayPhase::FindStart(OffsetFinder::new(self.search, self.from.offset));
                self.position = self.from.position.0;
            }
            ReplayPhase::FindStart(_) => {
                // If no batch contains the offset, the range is empty.
                let start = position.unwrap_or(self.range_end);
                if start > self.range_end {
                    return Err(WalkHalt::Fatal(format!(
                        "the batch at offset {} is at byte {start}, past the end of the range \
                         read ({})",
                        self.from.offset, self.range_end
                    )));
                }
                self.phase = ReplayPhase::Collect;
                self.position = start;
                self.len = self.range_end;
            }
            ReplayPhase::Collect | ReplayPhase::Done => self.phase = ReplayPhase::Done,
        }
        Ok(())
    }

    fn collect_events(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
        let Some(header) = header.filter(|header| header.producer_id.is_some()) else {
            return Ok(());
        };
        let mut bytes: &[u8] = &[];
        if header.attributes.is_control() {
            if frame.size > limits::WHOLE_BATCH.bytes() {
                return Err(WalkHalt::Fatal(format!(
                    "a control batch of {} bytes at byte {} exceeds the limit of {}",
                    frame.size,
                    self.position,
                    limits::WHOLE_BATCH
                )));
            }
            bytes = whole_batch(frame, rest)?;
        }
        let fatal = |error| WalkHalt::Fatal(format!("{error} (control batch at byte {})", self.position));
        self.events.on_batch(header, bytes).map_err(fatal)
    }
}

impl SegmentParser for ProducerReplay {
    fn position(&self) -> Position {
        Position(self.position)
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        let start = self.position;
        // A window that is shorter than requested means that the file has shrunk and ends here.
        if window.len() < self.requested_len {
            return Feed::Done;
        }
        while !matches!(self.phase, ReplayPhase::Done) {
            // A finished search may have moved the position outside of this window.
            let rest = self.position.checked_sub(start).and_then(|at| window.get(usize::try_from(at).ok()?..));
            let Some(rest) = rest else {
                self.requested_len = 0;
                return Feed::More { needed: 0 };
            };
            match self.on_next_batch(rest) {
                Ok(()) => {}
                Err(WalkHalt::NeedsBytes(needed)) => {
                    self.requested_len = usize::try_from(needed).unwrap_or(usize::MAX);
                    return Feed::More { needed: self.requested_len };
                }
                Err(WalkHalt::Fatal(cause)) => {
                    self.fatal = Some(cause);
                    self.phase = ReplayPhase::Done;
                }
            }
        }
        Feed::Done
    }
}
