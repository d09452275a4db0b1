//! Reads the segments and the settings that retention depends on.

pub(crate) mod compaction;
pub(crate) mod effective;
pub(crate) mod evidence;
pub(crate) mod extent;
pub(crate) mod hanging;
pub(crate) mod host_logs;
pub(crate) mod segment_size;
pub(crate) mod tiering;
pub(crate) mod uploads;

pub use effective::EffectiveConfig;
pub use evidence::Unsure;
pub use host_logs::HostLogs;

#[doc(hidden)]
pub use crate::compat::inspection::retention::*;

pub use crate::host::topic_file::ReportedSettings;
