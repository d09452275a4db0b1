//! The partition that is open in the Recovery pane.

use std::path::PathBuf;

use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::dashboard::state::world::World;
use crate::log::Finding;
use crate::plan::SegmentSummary;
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
#[derive(Debug, Clone, Copy)]
pub(crate) enum DetailItem<'a> {
    Finding(&'a Finding),
    /// A segment of the plan.
    Segment(&'a SegmentSummary),
}

impl DetailItem<'_> {
    pub(crate) fn file_name(self) -> Option<String> {
        match self {
            Self::Finding(finding) => finding.file.clone(),
            Self::Segment(segment) => Some(format!("{:020}.log", segment.base_offset.0)),
        }
    }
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
    pub(crate) fn items<'a>(world: &'a World, row: &'a PartitionRow) -> Vec<DetailItem<'a>> {
        let segments = world.logs.planned(row).into_iter().flat_map(|plan| &plan.segments);
        row.findings.iter().map(DetailItem::Finding).chain(segments.map(DetailItem::Segment)).collect()
    }

    pub(crate) fn selected<'a>(&self, world: &'a World) -> Option<DetailItem<'a>> {
        Self::items(world, world.logs.row(self.log)?).get(self.cursor).copied()
    }

    /// Returns the file and the position that the selected line refers to.
    pub fn place(&self, world: &World) -> Option<(PathBuf, Position)> {
        let row = world.logs.row(self.log)?;
        let item = self.selected(world)?;
        let position = match item {
            DetailItem::Finding(finding) => finding.position,
            DetailItem::Segment(segment) => segment.valid_bytes.filter(|&end| end < segment.bytes).map(Position),
        };
        Some((world.logs.dir_of(row)?.path.join(&row.dir_name).join(item.file_name()?), position.unwrap_or_default()))
    }
}
