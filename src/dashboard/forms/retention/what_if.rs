//! The retention limits that are tried, as they were typed.

use tui_input::Input;

use super::values::{parse_size_limit, parse_time_limit};
use crate::plan::retention::WhatIf;

/// The partitions that tried limits apply to, relative to the selected row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum WhatIfExtent {
    /// The selected partition, or the selected topic if the row is a topic.
    #[default]
    Partition,
    /// All partitions of the selected topic.
    Topic,
    /// All partitions of the host.
    Host,
}

impl WhatIfExtent {
    /// Returns the next reach for a positive `step` and the previous one for a negative `step`. It wraps around.
    #[must_use]
    pub fn beside(self, step: isize) -> Self {
        match (self, step.signum()) {
            (_, 0) => self,
            (Self::Partition, 1) | (Self::Host, -1) => Self::Topic,
            (Self::Topic, 1) | (Self::Partition, _) => Self::Host,
            _ => Self::Partition,
        }
    }
}

/// The limits that are tried.
#[derive(Debug, Clone, Default)]
pub struct WhatIfEdit {
    /// `retention.ms` as typed. An empty value keeps the current setting.
    pub ms: Input,
    /// `retention.bytes` as typed. An empty value keeps the current setting.
    pub bytes: Input,
    /// The partitions that the limits apply to.
    pub reach: WhatIfExtent,
}

impl WhatIfEdit {
    /// Returns the parsed limits and the first error. An empty or invalid value keeps the current setting.
    pub(crate) fn wish(&self) -> (WhatIf, Option<String>) {
        let time = self.time();
        let size = self.size();
        let limits = WhatIf {
            retention_ms: time.clone().unwrap_or_default(),
            retention_bytes: size.clone().unwrap_or_default(),
        };
        (limits, time.err().or(size.err()))
    }

    pub(crate) fn time(&self) -> Result<Option<i64>, String> {
        typed(&self.ms).map(parse_time_limit).transpose()
    }

    pub(crate) fn size(&self) -> Result<Option<i64>, String> {
        typed(&self.bytes).map(parse_size_limit).transpose()
    }
}

fn typed(input: &Input) -> Option<&str> {
    Some(input.value().trim()).filter(|text| !text.is_empty())
}
