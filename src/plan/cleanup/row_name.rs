//! The names by which the command line selects rows of a cleanup's list, such as `move:orders-1`.

use std::fmt;
use std::str::FromStr;

use super::remedy::{Remedy, RemedyAction};
use crate::format::other_file::OtherFileKind;

/// The digits of a plan's hash in the name of its backup.
const HASH_DIGITS: usize = 8;

/// The name of a row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RowName {
    /// The stale files of a partition dir.
    Stale(String),
    /// The backup of the plan whose hash starts with these digits.
    Backup(String),
    File(String),
    /// The rotated logs in this directory.
    Logs(String),
    /// This many of the oldest segments of a partition.
    Segments(String, usize),
    Compact(String),
    Move(String),
    Replica(String),
}

impl Remedy {
    /// Returns the name that selects it in a cleanup. A change to the running cluster has a command of its own.
    pub(crate) fn name(&self) -> Option<RowName> {
        Some(match &self.action {
            RemedyAction::Backup { plan, .. } => RowName::Backup(plan.chars().take(HASH_DIGITS).collect()),
            RemedyAction::Files { dir, names, kind, .. } => match (kind, names.first()) {
                (OtherFileKind::OldLogs, _) | (_, None) => RowName::Logs(dir.display().to_string()),
                (_, Some(name)) => RowName::File(dir.join(name).display().to_string()),
            },
            RemedyAction::Compact { partition, .. } => RowName::Compact(partition.to_string()),
            RemedyAction::Move { partition, .. } => RowName::Move(partition.to_string()),
            RemedyAction::Replica { partition, .. } => RowName::Replica(partition.to_string()),
            _ => return None,
        })
    }
}

impl fmt::Display for RowName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stale(name) => write!(f, "stale:{name}"),
            Self::Backup(plan) => write!(f, "backup:{plan}"),
            Self::File(path) => write!(f, "file:{path}"),
            Self::Logs(dir) => write!(f, "logs:{dir}"),
            Self::Segments(name, count) => write!(f, "segments:{name}:{count}"),
            Self::Compact(name) => write!(f, "compact:{name}"),
            Self::Move(name) => write!(f, "move:{name}"),
            Self::Replica(name) => write!(f, "replica:{name}"),
        }
    }
}

impl FromStr for RowName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once(':').filter(|(_, name)| !name.is_empty());
        let parsed = parts.and_then(|(kind, name)| {
            let owned = name.to_owned();
            Some(match kind {
                "stale" => Self::Stale(owned),
                "backup" => Self::Backup(name.chars().take(HASH_DIGITS).collect()),
                "file" => Self::File(owned),
                "logs" => Self::Logs(owned),
                "compact" => Self::Compact(owned),
                "move" => Self::Move(owned),
                "replica" => Self::Replica(owned),
                "segments" => {
                    let (name, count) = name.rsplit_once(':')?;
                    Self::Segments(name.to_owned(), count.parse().ok().filter(|count| *count > 0)?)
                }
                _ => return None,
            })
        });
        parsed.ok_or_else(|| {
            "expected a name from the ROW column of cleanup --free, such as move:orders-1, segments:orders-1:3 or \
             file:/data1/java_pid7.hprof"
                .to_owned()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_name_can_be_typed() {
        for text in [
            "stale:a-0",
            "backup:0123abcd",
            "file:/a b/c:d,e.hprof",
            "logs:/var/log/kafka",
            "segments:a.b-0:12",
            "compact:a-0",
            "move:a-0",
            "replica:a-0",
        ] {
            assert_eq!(text.parse::<RowName>().unwrap().to_string(), text);
        }
        for text in ["a-0", "move:", "segments:a-0", "segments:a-0:0", "x:a-0"] {
            assert!(text.parse::<RowName>().is_err(), "{text}");
        }
    }
}
