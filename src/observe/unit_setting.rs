//! Single settings of a systemd unit, with the line that sets them.

use std::path::{Path, PathBuf};

use super::unit::assignments;

/// The value of a unit setting and its location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnitSetting {
    /// Its value, as written.
    pub value: String,
    /// The unit file or the drop-in.
    pub file: PathBuf,
    /// The line, from 1.
    pub line: usize,
}

impl UnitSetting {
    /// Describes the location, as in `KEY= in FILE line N`.
    pub(crate) fn source(&self, key: &str) -> String {
        format!("{key}= in {} line {}", self.file.display(), self.line)
    }
}

/// Returns the last value that a unit under `root` and its drop-ins give to `key`; an empty one resets it.
pub(crate) fn unit_setting(root: &Path, unit: &str, key: &str) -> Option<UnitSetting> {
    let last = assignments(root, unit).into_iter().rfind(|assignment| assignment.key == key)?;
    (!last.value.is_empty()).then_some(UnitSetting { value: last.value, file: last.file, line: last.line })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn drop_ins_win_and_an_empty_value_resets() {
        let tmp = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = tmp.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("lib/systemd/system/k.service", "[Service]\nUser=kafka\nLimitNOFILE=1024\nTimeoutStopSec=10\n");
        write("etc/systemd/system/k.service.d/a.conf", "[Service]\nLimitNOFILE = 1024:200000\nTimeoutStopSec=\n");
        let get = |key| unit_setting(tmp.path(), "k.service", key);
        let limit = get("LimitNOFILE").unwrap();
        assert_eq!((limit.value.as_str(), limit.line), ("1024:200000", 2));
        assert!(limit.source("LimitNOFILE").ends_with("k.service.d/a.conf line 2"));
        assert_eq!(get("User").unwrap().value, "kafka");
        assert_eq!(get("TimeoutStopSec"), None);
    }
}
