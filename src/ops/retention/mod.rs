//! Reads the segments and the settings that retention depends on.

pub(crate) mod compaction;
pub(crate) mod effective;
pub(crate) mod evidence;
pub(crate) mod hanging;
pub(crate) mod host_logs;
pub(crate) mod segment_size;

pub(crate) use crate::host::topics::ReportedSettings;
pub(crate) use effective::EffectiveConfig;
pub(crate) use evidence::RetentionDoubt;
pub(crate) use host_logs::HostLogs;
