//! Rereads a segment's producer events without verifying checksums (`UnifiedLog.rebuildProducerState`).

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
    End(OffsetFinder),
    /// Searching for the start of the range.
    Begin(OffsetFinder),
    Events,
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
    /// The end position of the range.
    end: u64,
    wanted: usize,
    events: ProducerEvents,
    fatal: Option<String>,
}

impl ProducerReplay {
    /// Creates a replay over the first `len` bytes of a file. It starts at the batch that contains `from` and stops
    /// before the batch that contains `to`.
    pub fn new(from: OffsetLookup, to: Option<OffsetLookup>, len: u64, search: OffsetSearch) -> Self {
        let (phase, position) = match to {
            Some(to) => (ReplayPhase::End(OffsetFinder::new(search, to.offset)), to.position.0),
            None => (ReplayPhase::Begin(OffsetFinder::new(search, from.offset)), from.position.0),
        };
        Self {
            phase,
            from,
            search,
            position,
            len,
            end: len,
            wanted: 0,
            events: ProducerEvents::new(usize::MAX),
            fatal: None,
        }
    }

    /// Returns the events; call it once `feed` returned [`Feed::Done`].
    pub fn finish(self) -> ReplayedEvents {
        ReplayedEvents { events: self.events.finish().unwrap_or_default().0, fatal: self.fatal }
    }

    /// Processes the batch at the start of `rest`, or the end of the batches.
    fn step(&mut self, rest: &[u8]) -> Result<(), WalkHalt> {
        let batch = parse_at(rest, self.position, self.len)?;
        let finder = match &mut self.phase {
            ReplayPhase::End(finder) | ReplayPhase::Begin(finder) => Some(finder),
            ReplayPhase::Events | ReplayPhase::Done => None,
        };
        let Some((frame, header)) = batch else {
            let last = finder.and_then(|finder| finder.at_end());
            return self.found(last);
        };
        if let Some(finder) = finder {
            let found = finder.on_batch(self.position, &frame, last_offset(&frame, header.as_ref()), rest)?;
            if found.is_some() {
                return self.found(found);
            }
        } else {
            self.gather(&frame, header.as_ref(), rest)?;
        }
        self.position += frame.size;
        Ok(())
    }

    /// Finishes the current search and moves to the next phase.
    fn found(&mut self, position: Option<u64>) -> Result<(), WalkHalt> {
        match self.phase {
            ReplayPhase::End(_) => {
                self.end = position.unwrap_or(self.len);
                self.phase = ReplayPhase::Begin(OffsetFinder::new(self.search, self.from.offset));
                self.position = self.from.position.0;
            }
            ReplayPhase::Begin(_) => {
                // If no batch contains the offset, the range is empty.
                let begin = position.unwrap_or(self.end);
                if begin > self.end {
                    return Err(WalkHalt::Fatal(format!(
                        "the batch at offset {} is at byte {begin}, past the end of the range \
                         read ({})",
                        self.from.offset, self.end
                    )));
                }
                self.phase = ReplayPhase::Events;
                self.position = begin;
                self.len = self.end;
            }
            ReplayPhase::Events | ReplayPhase::Done => self.phase = ReplayPhase::Done,
        }
        Ok(())
    }

    fn gather(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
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
        if window.len() < self.wanted {
            return Feed::Done;
        }
        while !matches!(self.phase, ReplayPhase::Done) {
            // A finished search may have moved the position outside of this window.
            let rest = self.position.checked_sub(start).and_then(|at| window.get(usize::try_from(at).ok()?..));
            let Some(rest) = rest else {
                self.wanted = 0;
                return Feed::More { needed: 0 };
            };
            match self.step(rest) {
                Ok(()) => {}
                Err(WalkHalt::Want(needed)) => {
                    self.wanted = usize::try_from(needed).unwrap_or(usize::MAX);
                    return Feed::More { needed: self.wanted };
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
