//! The state of a partition that is open in the Recovery pane: a list of its findings and segments, and the bytes on
//! disk that the selected line refers to.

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
    /// The position of the first of `bytes`, which may be before the requested one.
    pub start: Position,
    pub bytes: Vec<u8>,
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
    pub problem: Option<String>,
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

#[derive(Debug, Clone, PartialEq)]
pub struct PartitionDetail {
    pub row_id: LogId,
    pub cursor: usize,
    /// The bytes of the line under the cursor, once they were read.
    pub bytes: Option<BytesView>,
    pub requested_position: Option<(PathBuf, Position)>,
}

impl PartitionDetail {
    pub fn new(row_id: LogId) -> Self {
        Self { row_id, cursor: 0, bytes: None, requested_position: None }
    }

    /// Returns the lines of the partition: its findings, then its segments.
    pub(crate) fn items<'a>(world: &'a World, row: &'a PartitionRow) -> Vec<DetailItem<'a>> {
        let segments = world.logs.partition_plan(row).into_iter().flat_map(|plan| &plan.segments);
        row.findings.iter().map(DetailItem::Finding).chain(segments.map(DetailItem::Segment)).collect()
    }

    pub(crate) fn selected_item<'a>(&self, world: &'a World) -> Option<DetailItem<'a>> {
        Self::items(world, world.logs.row(self.row_id)?).get(self.cursor).copied()
    }

    /// Returns the file and the position of the selected line. For a segment, that is where its damage begins.
    pub fn selected_position(&self, world: &World) -> Option<(PathBuf, Position)> {
        let row = world.logs.row(self.row_id)?;
        let item = self.selected_item(world)?;
        let position = match item {
            DetailItem::Finding(finding) => finding.position,
            DetailItem::Segment(segment) => segment.valid_bytes.filter(|&end| end < segment.bytes).map(Position),
        };
        Some((world.logs.dir_of(row)?.path.join(&row.dir_name).join(item.file_name()?), position.unwrap_or_default()))
    }
}
