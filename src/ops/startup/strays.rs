//! Decides which stray dirs of a startup lose nothing.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::catch_up::metadata_dir;
use crate::cluster::inspection::ReadableRecords;
use crate::disk::{RealStorage, Storage as _};
use crate::engine::{obsolete_strays, read_valid_records, topic_id};
use crate::format::file_name::{DirName, FileKind, segment_file_name};
use crate::host::Host;
use crate::observe::server_log::StrayFilter;
use crate::terms::Offset;

/// Returns a filter that reads the metadata log only when Kafka has logged a stray.
pub(super) fn filter(host: &Host) -> Option<StrayFilter> {
    let broker = host.node_id()?;
    let metadata = metadata_dir(host)?;
    let log_dirs = host.log_dirs.clone();
    Some(StrayFilter::new(Box::new(move |mut strays: Vec<String>| {
        let records = read_valid_records(&RealStorage, &metadata).ok();
        let Some(known) = records.filter(ReadableRecords::is_whole) else {
            return BTreeSet::new();
        };
        let obsolete = obsolete_strays(&RealStorage, &known, &log_dirs, broker);
        strays.retain(|stray| {
            stray.rsplit('/').next().is_some_and(|name| obsolete.contains(name))
                || is_harmless(stray, &log_dirs, &known, broker) == Some(true)
        });
        strays.into_iter().collect()
    })))
}

/// Checks whether the topic was deleted, other brokers serve the partition now, or a kill interrupted the dir's creation.
fn is_harmless(logged: &str, log_dirs: &[PathBuf], known: &ReadableRecords, broker: i32) -> Option<bool> {
    // A broker in a container logs other paths. The name is unique.
    let name = logged.rsplit('/').next()?;
    let DirName::Stray(partition) = DirName::parse(name) else {
        return None;
    };
    let mut dirs = log_dirs.iter().map(|log_dir| log_dir.join(name));
    let dir = dirs.find(|dir| RealStorage.stat(dir).is_ok())?;
    let Some(id) = topic_id(&RealStorage, &dir) else {
        let first = segment_file_name(Offset::ZERO, FileKind::Log);
        let files = RealStorage.list(&dir).ok()?;
        let mut segments =
            files.iter().filter(|file| Path::new(&file.name).extension().is_some_and(|extension| extension == "log"));
        return Some(segments.all(|segment| segment.name == first && segment.stat.len == 0));
    };
    let is_served = known.image.topic_name(id) == Some(partition.topic.as_str())
        && known
            .image
            .partition(&partition)
            .is_some_and(|state| state.leader.is_some() && !state.replicas.contains(&broker));
    Some(is_served || known.deleted_topics.contains(&id))
}
