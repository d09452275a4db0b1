//! The file that marks the folder of a demo and gives every process that works on it the same view of its host.
//!
//! That view includes simulated volumes, which keep the disks of this host out of sight.

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

use super::tree::{DemoError, read_properties};
use crate::disk::{files, simulate_volumes, tree_usage};
use crate::terms::{KafkaVersion, Timestamp};

/// The name of the marker file.
pub(crate) const MARKER: &str = ".krescue-demo";
const CLOCK_KEY: &str = "clock.start.ms";
const HOST_KEY: &str = "host";
pub(crate) const VERSION_KEY: &str = "kafka.version";
const VOLUMES_KEY: &str = "simulated.bytes";

/// The log dirs, with their usual capacities.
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
    /// The capacities of the two log dirs, if their volumes are simulated. It is 0 for one that is really mounted.
    pub(crate) capacities: Option<[u64; 2]>,
}

impl DemoMarker {
    /// Writes the marker into `folder`, which starts the demo's clock.
    pub(crate) fn write(&self, folder: &Path) -> Result<(), DemoError> {
        let mut text = "# krescue opens no network connection while it works on files in this folder.\n".to_owned();
        if let Some(version) = self.kafka_version {
            let _ = writeln!(text, "{VERSION_KEY}={version}");
        }
        if let Some([first, second]) = self.capacities {
            let _ = writeln!(text, "{VOLUMES_KEY}={first},{second}");
        }
        if let Some(start) = self.clock_start {
            let _ = writeln!(text, "{CLOCK_KEY}={}", start.0);
        }
        if let Some(host) = &self.host {
            let _ = writeln!(text, "{HOST_KEY}={host}");
        }
        let path = folder.join(MARKER);
        files::write(&path, text).map_err(DemoError::at(&path))
    }

    /// Reads the marker of `folder`. Also returns how many milliseconds the demo's clock is ahead of the wall clock.
    pub(crate) fn read(folder: &Path) -> Option<(Self, Option<i64>)> {
        let path = folder.join(MARKER);
        let properties = read_properties(&path).ok()?;
        let start = properties.get(CLOCK_KEY).and_then(|text| text.parse().ok());
        let marker = Self {
            clock_start: start.map(Timestamp),
            host: properties.get(HOST_KEY).map(str::to_owned),
            kafka_version: properties.get(VERSION_KEY).and_then(|text| text.parse().ok()),
            capacities: properties.get(VOLUMES_KEY).and_then(|text| {
                let (first, second) = text.split_once(',')?;
                Some([first.parse().ok()?, second.parse().ok()?])
            }),
        };
        let written = fs::metadata(&path).ok()?.modified().ok()?;
        let written = i64::try_from(written.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()?;
        Some((marker, start.map(|start: i64| start.saturating_sub(written))))
    }
}

/// Returns the capacities for the broker in `folder`. They are larger on a file system with large blocks or without holes.
pub(crate) fn capacities(folder: &Path) -> [u64; 2] {
    LOG_DIRS.map(|(name, usual)| usual.max(tree_usage(&folder.join(name)).allocated * 4))
}

/// Simulates the volumes in this process, if the marker of `folder` has any. The path must contain no link.
pub(crate) fn simulate(folder: &Path) {
    if let Some(capacities) = DemoMarker::read(folder).and_then(|(marker, _)| marker.capacities) {
        let dirs = LOG_DIRS.iter().map(|(name, _)| folder.join(name));
        let rest = (folder.to_owned(), SYSTEM_CAPACITY);
        // A volume that the demo has mounted is its own. Only the demo's mount namespace has it.
        let device = |dir: &Path| dir.metadata().map(|metadata| metadata.dev()).ok();
        let dirs = dirs.zip(capacities).map(|(dir, capacity)| {
            let is_real = capacity == 0 && device(&dir) != device(folder);
            (dir, if capacity > 0 || is_real { capacity } else { LOG_DIRS[0].1 })
        });
        simulate_volumes(dirs.chain([rest]).collect());
    }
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
            capacities: Some([100, 200]),
        };
        marker.write(folder.path()).unwrap();
        let file = fs::File::open(folder.path().join(MARKER)).unwrap();
        let written = UNIX_EPOCH + Duration::from_mins(1);
        file.set_modified(written).unwrap();
        assert_eq!(DemoMarker::read(folder.path()), Some((marker, Some(-55_000))));
    }
}
