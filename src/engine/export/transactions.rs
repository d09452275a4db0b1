//! Finds out how each transaction ended, by reading ahead to its marker.
//!
//! The `.txnindex` files are not used: a crash leaves them incomplete, and the quarantine may lack them. A marker decides
//! a batch only if no damage that could hide another marker is between the two.

use std::collections::VecDeque;
use std::io;
use std::ops::{ControlFlow, Range};

use foldhash::HashMap;

use super::ExportSink;
use super::reader::{Part, Reader};
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, ProducerId};

/// Why the batches of a transaction are not committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Uncommitted {
    Aborted,
    /// The log ends before its marker.
    Open,
    /// Its marker may be in a damaged range.
    Unknown,
}

/// Batches of one producer that are not committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Excluded {
    pub(super) offsets: Range<Offset>,
    pub(super) why: Uncommitted,
}

#[derive(Debug, Default)]
struct Producer {
    /// The offsets since the producer's last marker, and the number of losses before them.
    pending: Option<(Range<Offset>, u64)>,
    /// The outcome of every batch below this offset is known.
    decided: Offset,
    /// In ascending order. Committed transactions take no memory.
    excluded: VecDeque<Excluded>,
}

impl Producer {
    /// Ends the pending batches. `None` commits them. If something was lost after them, the outcome is unknown.
    fn settle(&mut self, why: Option<Uncommitted>, losses: u64) {
        if let Some((offsets, losses_before)) = self.pending.take() {
            self.decided = offsets.end;
            let why = if losses == losses_before { why } else { Some(Uncommitted::Unknown) };
            self.excluded.extend(why.map(|why| Excluded { offsets, why }));
        }
    }
}

/// The state of the producers in what was read ahead.
#[derive(Debug, Default)]
struct Producers {
    by_id: HashMap<ProducerId, Producer>,
    /// The number of losses so far that may hide a marker.
    losses: u64,
}

impl Producers {
    fn take(&mut self, header: &BatchHeader, bytes: &[u8]) {
        let is_marker = header.attributes.is_control() && header.producer_id.is_some();
        if !is_marker && !is_transactional_data(header) {
            return;
        }
        let losses = self.losses;
        let producer = self.by_id.entry(header.producer_id).or_default();
        if is_marker {
            let why = match decode_end_txn_marker(bytes).ok().flatten().map(|it| it.control_type) {
                Some(ControlType::Commit) => None,
                Some(ControlType::Abort) => Some(Uncommitted::Aborted),
                _ => Some(Uncommitted::Unknown),
            };
            producer.settle(why, losses);
            return;
        }
        match &mut producer.pending {
            Some((offsets, before)) if *before == losses => offsets.end = header.next_offset(),
            _ => {
                producer.settle(Some(Uncommitted::Unknown), losses);
                producer.pending = Some((header.base_offset..header.next_offset(), losses));
            }
        }
    }
}

pub(super) fn is_transactional_data(header: &BatchHeader) -> bool {
    header.attributes.is_transactional() && !header.attributes.is_control() && header.records_count > 0
}

/// A second reader of the partition. It reads only as far as is needed, and nothing if there are no transactions.
pub(super) struct Lookahead<'a> {
    reader: Reader<'a>,
    producers: Producers,
    has_ended: bool,
}

impl<'a> Lookahead<'a> {
    pub(super) fn new(reader: Reader<'a>) -> Self {
        Self { reader, producers: Producers::default(), has_ended: false }
    }

    /// Returns why a batch of the piece with the index `piece` is not committed, or `None` if it is. Batches must be
    /// asked for in ascending order.
    pub(super) fn excluded(
        &mut self,
        piece: usize,
        header: &BatchHeader,
        sink: &mut dyn ExportSink,
    ) -> io::Result<Option<Excluded>> {
        if self.reader.next < piece {
            *self = Self::new(self.reader.fork(piece));
        }
        let offset = header.base_offset;
        loop {
            let producer = self.producers.by_id.get_mut(&header.producer_id);
            if let Some(Producer { excluded, .. }) = producer.filter(|it| it.decided > offset) {
                while excluded.pop_front_if(|it| it.offsets.end <= offset).is_some() {}
                return Ok(excluded.front().filter(|it| it.offsets.contains(&offset)).cloned());
            }
            if self.has_ended {
                // The second read did not find this batch, so the file has changed.
                let (offsets, why) = (offset..header.next_offset(), Uncommitted::Unknown);
                return Ok(Some(Excluded { offsets, why }));
            }
            self.read_next(sink)?;
        }
    }

    fn read_next(&mut self, sink: &mut dyn ExportSink) -> io::Result<()> {
        let producers = &mut self.producers;
        let flow = self.reader.read_next(&mut |part| {
            match part {
                Part::Batch { header, bytes, .. } => producers.take(header, bytes),
                Part::Lost { may_hide_marker, .. } => producers.losses += u64::from(may_hide_marker),
                Part::Gap => producers.losses += 1,
                Part::Progress(_) => sink.progress(0),
                Part::Legacy { .. } => {}
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if flow.is_break() {
            self.has_ended = true;
            for producer in producers.by_id.values_mut() {
                producer.settle(Some(Uncommitted::Open), producers.losses);
            }
        }
        Ok(())
    }
}
