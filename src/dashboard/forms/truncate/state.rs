//! The truncation form: a partition, its new end, and the effect.

use crate::dashboard::kit::{Field, NameChoice};
use crate::dashboard::state::logs::row::LogId;
use crate::present::plan_line::PlanLine;
use crate::terms::Offset;

#[derive(Debug, Clone, Default)]
pub(crate) struct TruncateForm {
    pub(crate) partition: Field,
    pub(crate) offset: Field,
    pub(crate) focus: TruncateField,
    /// The partition that the first field names.
    pub(crate) log: Option<LogId>,
    pub(crate) choice: NameChoice,
    pub(crate) effect: TruncateEffect,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum TruncateField {
    #[default]
    Partition,
    Offset,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum TruncateEffect {
    /// A field is still empty.
    #[default]
    Incomplete,
    /// The input cannot be applied, for this reason.
    Invalid(String),
    /// The partition is being read.
    Reading,
    Ready(Vec<PlanLine>),
}

/// The offsets of a partition, as Kafka finds them at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OffsetRange {
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    pub(crate) high_watermark: Option<Offset>,
    /// Whether `end` is where Kafka would truncate at damage, so that the files have later records.
    pub(crate) ends_at_damage: bool,
}
