//! Hypothetical retention limits, and parsers for their command-line form.

use std::fmt;

use crate::format::argument::parse_duration_ms;
use crate::format::quantity::parse_size;

/// Retention limits to evaluate in place of the effective ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct WhatIf {
    /// The value for `retention.ms`. −1 is unlimited.
    pub retention_ms: Option<i64>,
    /// The value for `retention.bytes`. −1 is unlimited.
    pub retention_bytes: Option<i64>,
}

impl WhatIf {
    /// Returns whether no limit is overridden.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Parses `retention.ms=3d,retention.bytes=20GiB`. −1 is unlimited.
    ///
    /// # Errors
    ///
    /// Returns a message fragment that describes the problem.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut overrides = Self::default();
        for part in text.split(',') {
            let (key, value) = part
                .split_once('=')
                .ok_or_else(|| format!("\"{part}\" is not of the form KEY=VALUE, such as retention.ms=3d"))?;
            match key.trim() {
                "retention.ms" => overrides.retention_ms = Some(parse_retention_ms(value)?),
                "retention.bytes" => {
                    overrides.retention_bytes = Some(parse_retention_bytes(value)?);
                }
                other => {
                    return Err(format!("\"{other}\" is neither retention.ms nor retention.bytes"));
                }
            }
        }
        Ok(overrides)
    }
}

impl fmt::Display for WhatIf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = self.retention_ms.map(|ms| format!("retention.ms={ms}"));
        let bytes = self.retention_bytes;
        let bytes = bytes.map(|bytes| format!("retention.bytes={bytes}"));
        let parts: Vec<String> = ms.into_iter().chain(bytes).collect();
        f.write_str(&parts.join(","))
    }
}

/// Parses a `retention.ms`: milliseconds, or a duration with units, such as `1h30m`. −1 is unlimited.
///
/// # Errors
///
/// Returns a message fragment that describes the problem.
pub(crate) fn parse_retention_ms(text: &str) -> Result<i64, String> {
    let text = text.trim();
    match text.parse() {
        Ok(ms) if ms >= -1 => Ok(ms),
        _ => parse_duration_ms(text).map_err(|cause| format!("\"{text}\": {cause}")),
    }
}

/// Parses a `retention.bytes`: a size with an optional unit. −1 is unlimited.
///
/// # Errors
///
/// Returns a message fragment that describes the problem.
pub(crate) fn parse_retention_bytes(text: &str) -> Result<i64, String> {
    let text = text.trim();
    if text == "-1" {
        return Ok(-1);
    }
    i64::try_from(parse_size(text)?).map_err(|_| format!("\"{text}\" is too large"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_limits_are_read_with_units() {
        let overrides = WhatIf::parse("retention.ms=3d,retention.bytes=20GiB").unwrap();
        assert_eq!(overrides.retention_ms, Some(259_200_000));
        assert_eq!(overrides.retention_bytes, Some(20 << 30));
        assert_eq!(WhatIf::parse(&overrides.to_string()), Ok(overrides));
        let overrides = WhatIf::parse("retention.ms=-1").unwrap();
        assert_eq!((overrides.retention_ms, overrides.retention_bytes), (Some(-1), None));
        for text in ["", "retention.ms", "retention.ms=x", "log.retention.ms=1", "retention.bytes=-2"] {
            assert!(WhatIf::parse(text).is_err(), "{text}");
        }
    }
}
