//! The marker file of a demo folder. It gives every krescue process that works on the folder the same pretended host:
//! its name, its clock, its Kafka version and the sizes of its volumes.
//!
//! The simulated volumes keep the disks of the real host out of sight.

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

use super::tree::{DemoError, read_properties, write_file};
use crate::disk::{simulate_volumes, tree_usage};
use crate::terms::{KafkaVersion, Timestamp};

pub(crate) const DEMO_MARKER_FILE: &str = ".krescue-demo";
const CLOCK_KEY: &str = "clock.start.ms";
const HOST_KEY: &str = "host";
pub(crate) const MARKER_VERSION_KEY: &str = "kafka.version";
const CAPACITIES_KEY: &str = "simulated.bytes";

/// The log dirs, with their usual capacities in bytes.
const LOG_DIRS: [(&str, u64); 2] = [("data1", 12 << 20), ("data2", 16 << 20)];
/// The capacity of the rest of the folder, which holds the backups.
const SYSTEM_CAPACITY: u64 = 4 << 30;

/// The contents of a demo folder's marker file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DemoMarker {
    /// The demo's time at the moment the marker is written.
    pub(crate) clock_start: Option<Timestamp>,
    /// The host name that the demo shows.
    pub(crate) host: Option<String>,
    pub(crate) kafka_version: Option<KafkaVersion>,
    /// The capacities of the two log dirs in bytes, if their volumes are simulated. A really mounted one has 0.
    pub(crate) log_dir_capacities: Option<[u64; 2]>,
}

impl DemoMarker {
    /// Writes the marker into `folder`, which starts the demo's clock.
    pub(crate) fn write(&self, folder: &Path) -> Result<(), DemoError> {
        let mut text = "# krescue opens no network connection while it works on files in this folder.\n".to_owned();
        if let Some(version) = self.kafka_version {
            let _ = writeln!(text, "{MARKER_VERSION_KEY}={version}");
        }
        if let Some([first, second]) = self.log_dir_capacities {
            let _ = writeln!(text, "{CAPACITIES_KEY}={first},{second}");
        }
        if let Some(start) = self.clock_start {
            let _ = writeln!(text, "{CLOCK_KEY}={}", start.0);
        }
        if let Some(host) = &self.host {
            let _ = writeln!(text, "{HOST_KEY}={host}");
        }
        write_file(&folder.join(DEMO_MARKER_FILE), text)
    }

    /// Reads the marker of `folder`. Also returns how many milliseconds the demo's clock is ahead of the wall clock.
    pub(crate) fn read(folder: &Path) -> Option<(Self, Option<i64>)> {
        let path = folder.join(DEMO_MARKER_FILE);
        let properties = read_properties(&path).ok()?;
        let start = properties.get(CLOCK_KEY).and_then(|text| text.parse().ok());
        let marker = Self {
            clock_start: start.map(Timestamp),
            host: properties.get(HOST_KEY).map(str::to_owned),
            kafka_version: properties.get(MARKER_VERSION_KEY).and_then(|text| text.parse().ok()),
            log_dir_capacities: properties.get(CAPACITIES_KEY).and_then(|text| {
                let (first, second) = text.split_once(',')?;
                Some([first.parse().ok()?, second.parse().ok()?])
            }),
        };
        let written_at = fs::metadata(&path).ok()?.modified().ok()?;
        let written_at_ms = i64::try_from(written_at.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()?;
        Some((marker, start.map(|start: i64| start.saturating_sub(written_at_ms))))
    }
}

/// Returns capacities that leave each log dir in `folder` at most a quarter full. They exceed the usual ones on a file
/// system with large blocks or without holes.
pub(crate) fn log_dir_capacities(folder: &Path) -> [u64; 2] {
    LOG_DIRS.map(|(name, usual)| usual.max(tree_usage(&folder.join(name)).allocated * 4))
}

/// Simulates the volumes in this process, if the marker of `folder` has any. The path must contain no link.
pub(crate) fn simulate_demo_volumes(folder: &Path) {
    let Some(capacities) = DemoMarker::read(folder).and_then(|(marker, _)| marker.log_dir_capacities) else { return };
    let device = |dir: &Path| dir.metadata().map(|metadata| metadata.dev()).ok();
    let log_dirs = LOG_DIRS.iter().zip(capacities).map(|((name, _), capacity)| {
        let dir = folder.join(name);
        // A really mounted volume exists only in the demo's mount namespace. Other processes must simulate it.
        let is_mount_missing = capacity == 0 && device(&dir) == device(folder);
        (dir, if is_mount_missing { LOG_DIRS[0].1 } else { capacity })
    });
    simulate_volumes(log_dirs.chain([(folder.to_owned(), SYSTEM_CAPACITY)]).collect());
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn the_clock_offset_is_the_start_minus_the_time_of_writing() {
        let folder = tempfile::tempdir().unwrap();
        let marker = DemoMarker {
            clock_start: Some(Timestamp(5_000)),
            host: Some("kafka-03".to_owned()),
            kafka_version: Some(KafkaVersion::new(4, 4, 0)),
            log_dir_capacities: Some([100, 200]),
        };
        marker.write(folder.path()).unwrap();
        let file = fs::File::open(folder.path().join(DEMO_MARKER_FILE)).unwrap();
        let written = UNIX_EPOCH + Duration::from_mins(1);
        file.set_modified(written).unwrap();
        assert_eq!(DemoMarker::read(folder.path()), Some((marker, Some(-55_000))));
    }
}
