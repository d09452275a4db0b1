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

pub(crate) use effective::EffectiveConfig;
pub(crate) use evidence::Unsure;
pub(crate) use host_logs::HostLogs;

pub(crate) use crate::host::topic_file::ReportedSettings;
