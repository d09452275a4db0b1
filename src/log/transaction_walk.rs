//! Follows the open transactions of a partition through a segment's batch headers, without checksums.

use std::collections::BTreeMap;

use super::header_walk::{HeaderWalk, Parsed, WalkCursor, feed_headers};
use super::parser::{Feed, SegmentParser};
use crate::format::batch::Frame;
use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, Position, ProducerId, Timestamp};

/// The transactions that are open at one offset of a log.
#[derive(Debug)]
pub(crate) struct OpenTransactions {
    /// The batches before this offset are already accounted for.
    pub(crate) since: Offset,
    /// The first offset and the latest timestamp of each.
    pub(crate) by_producer: BTreeMap<ProducerId, (Offset, Timestamp)>,
    /// Whether later transactions are added. If not, a walk ends as soon as the known ones have ended.
    pub(crate) adds_new: bool,
}

impl OpenTransactions {
    /// Checks whether later batches cannot change the result.
    pub(crate) fn is_settled(&self) -> bool {
        !self.adds_new && self.by_producer.is_empty()
    }

    /// Returns a parser that updates these transactions from the batches between two positions of a segment.
    pub(crate) fn walk(&mut self, start: u64, end: u64) -> impl SegmentParser {
        TransactionWalk { cursor: WalkCursor::new(start, end), open: self }
    }
}

struct TransactionWalk<'a> {
    cursor: WalkCursor,
    open: &'a mut OpenTransactions,
}

impl HeaderWalk for TransactionWalk<'_> {
    fn cursor(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, _: &Frame, header: Option<&BatchHeader>, _: &[u8]) -> Result<(), Parsed> {
        let open = &mut *self.open;
        let Some(header) = header.filter(|header| header.attributes.is_transactional()) else {
            return Ok(());
        };
        if header.base_offset < open.since {
            return Ok(());
        }
        if header.attributes.is_control() {
            open.by_producer.remove(&header.producer_id);
        } else if let Some((_, latest)) = open.by_producer.get_mut(&header.producer_id) {
            *latest = header.max_timestamp;
        } else if open.adds_new {
            let started = (header.base_offset, header.max_timestamp);
            open.by_producer.insert(header.producer_id, started);
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.open.is_settled()
    }

    /// Ignores the error, because the bytes after the last batch end no transaction.
    fn on_fatal(&mut self, _cause: String) {}
}

impl SegmentParser for TransactionWalk<'_> {
    fn position(&self) -> Position {
        Position(self.cursor.position)
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        feed_headers(self, window)
    }
}
