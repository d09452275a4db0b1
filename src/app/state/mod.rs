//! The dashboard's state: the facts about the host and the cluster, and what the user has selected.

pub(crate) mod advice;
pub(crate) mod boot;
mod event_clock;
mod field;
pub mod forms;
pub(crate) mod free_space;
pub(crate) mod lifecycle;
pub(crate) mod live;
pub(crate) mod logs;
pub(crate) mod mirror_order;
pub(crate) mod mirror_text;
pub(crate) mod mirror_view;
pub(crate) mod overlay;
pub(crate) mod replicas;
pub(crate) mod sample;
pub(crate) mod segments;
pub(crate) mod table;
mod view;
pub(crate) mod viewer;
pub(crate) mod volume_items;
pub(crate) mod volumes;
pub(crate) mod work;
pub(crate) mod world;

pub use super::kit::{Direction, Filter};
pub use boot::{Boot, BootDir, BootRow, OneTimeEvents, StartupProblem, is_same as is_same_dir};
pub use event_clock::EventClock;
pub(crate) use field::Field;
pub use free_space::{FreeDialog, FreeStage};
pub use live::{LiveDialog, LiveWork, TemporaryChange};
pub use logs::{Choice, DirRow, LogId, LogRow, Logs, Place, is_log, shortens};
pub use mirror_order::MirrorColumn;
pub use mirror_view::{MirrorPage, MirrorRow, MirrorSort, MirrorView};
pub use overlay::{CommandLine, Overlay, PROMPT_GUARD_MS, PlanDialog, Prompt};
pub use replicas::{ClusterView, ReplicaColumn, ReplicaKey, ReplicaScope, ReplicaTable, StoredReplicas};
pub use segments::{
    HostKey, HostRow, Judged, LogKey, MapCell, MapScale, RetentionFacts, SegmentKey, SegmentsView, WhatIfEdit,
    WhatIfExtent, WhatIfField, key as log_key, segment_keys,
};
pub use table::{LogColumn, LogTable};
pub use view::{Detail, DetailItem, Focus, HandOverChoice, NOTICE_MS, Notice, Pending, View};
pub use volume_items::{FilesOfLog, UsageItem, UsageKey};
pub use volumes::{VolumeColumn, VolumeSort, VolumesView, row_of};
pub use work::{Work, WorkKind, seconds};
pub use world::{BrokerActivity, FinishedJob, Frozen, KilledJob, Setup, ShownPlan, State, Subject, World};

#[doc(hidden)]
pub use crate::compat::app::state::*;
