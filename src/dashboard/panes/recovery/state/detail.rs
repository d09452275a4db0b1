//! The partition that is open in the Recovery pane.

use std::path::PathBuf;

use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::dashboard::state::world::World;
use crate::terms::Position;

/// The bytes of a file around a position, and the fields that they decode to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BytesView {
    pub file: PathBuf,
    /// The requested byte position in the file.
    pub position: Position,
    /// The position of the first of `bytes`.
    pub from: Position,
    /// The bytes; fewer where the file ends.
    pub bytes: Vec<u8>,
    /// The file's length when it was read.
    pub file_len: u64,
    /// The fields decoded from the bytes at `position`.
    pub fields: Vec<DecodedField>,
    pub error: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecodedField {
    /// The name of the field in Kafka's source.
    pub name: &'static str,
    pub value: String,
    /// The reason why the value is invalid, if it is.
    pub wrong: Option<String>,
}

/// A line of an open partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DetailItem {
    /// A finding, by its index.
    Finding(usize),
    /// A segment of the plan, by its index.
    Segment(usize),
}

/// A partition that is open in the Recovery pane.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionDetail {
    pub log: LogId,
    pub cursor: usize,
    /// The bytes of the line under the cursor, once they were read.
    pub bytes: Option<BytesView>,
    /// The file and position whose bytes were requested last.
    pub asked: Option<(PathBuf, Position)>,
}

impl PartitionDetail {
    pub fn new(log: LogId) -> Self {
        Self { log, cursor: 0, bytes: None, asked: None }
    }

    /// Returns the lines of the partition: its findings, then its segments.
    pub fn items(world: &World, row: &PartitionRow) -> Vec<DetailItem> {
        let segments = world.logs.planned(row).map_or(0, |plan| plan.segments.len());
        (0..row.findings.len()).map(DetailItem::Finding).chain((0..segments).map(DetailItem::Segment)).collect()
    }

    /// Returns the file and the position that the selected line refers to.
    pub fn place(&self, world: &World) -> Option<(PathBuf, Position)> {
        let row = world.logs.row(self.log)?;
        let dir = world.logs.dir_of(row)?.path.join(&row.dir_name);
        match *Self::items(world, row).get(self.cursor)? {
            DetailItem::Finding(index) => {
                let finding = row.findings.get(index)?;
                let file = finding.file.as_ref()?;
                Some((dir.join(file), finding.position.unwrap_or_default()))
            }
            DetailItem::Segment(index) => {
                let segment = world.logs.planned(row)?.segments.get(index)?;
                let file = format!("{:020}.log", segment.base_offset.0);
                let end = segment.valid_bytes.unwrap_or(0);
                let at = if end < segment.bytes { end } else { 0 };
                Some((dir.join(file), Position(at)))
            }
        }
    }
}
