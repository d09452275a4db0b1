//! Finds the segment with the first record that is not mirrored yet. Its largest timestamp and the bytes after it
//! decide when retention deletes that record.

use std::path::Path;

use super::batches::segments_in;
use crate::disk::{ReadOptions, Storage, WindowBuffer};
use crate::engine::read::log_end::log_end;
use crate::engine::segments::last_written_time;
use crate::mirror::{ClusterFacts, DetailRequest, UncopiedFact};
use crate::terms::{Offset, Timestamp};

/// Finds those segments in the partition directories that `facts` locates on `host`. Unreadable ones are left out.
pub(crate) fn read_uncopied(storage: &dyn Storage, look: &DetailRequest, host: &str, facts: &mut ClusterFacts) {
    for (partition, first) in &look.uncopied {
        let log = facts.log(&partition.topic, partition.partition);
        // Paths in another host's facts are not valid here.
        let here = log.filter(|log| log.host == host && !log.dir.is_empty());
        let Some(dir) = here.map(|log| log.dir.clone()) else {
            continue;
        };
        if let Some((timestamp, bytes)) = segment_of(storage, Path::new(&dir), *first) {
            let here = facts.uncopied.entry(partition.topic.clone()).or_default();
            let fact = UncopiedFact { offset: *first, timestamp, bytes_behind: Some(bytes) };
            here.insert(partition.partition, fact);
        }
    }
}

/// Returns the largest timestamp of the segment that contains `offset`, and the total size of the later segments.
fn segment_of(storage: &dyn Storage, dir: &Path, offset: Offset) -> Option<(Timestamp, u64)> {
    let bases = segments_in(storage, dir).ok()?;
    let at = bases.partition_point(|(base, ..)| *base <= offset).max(1);
    let (base, name, _) = bases.get(at - 1)?;
    let later_bytes = bases.iter().skip(at).map(|(.., len)| len).sum();
    let in_index = || {
        let file = storage.open(&dir.join(name.replace(".log", ".timeindex"))).ok()?;
        let len = file.file_len().ok()?;
        last_written_time(&*file, len).ok()?
    };
    // The active segment's time index may lack its final entry, so read its last batch too.
    let at_end = || {
        let manner = ReadOptions::unlimited(true);
        let mut buffer = WindowBuffer::default();
        let end = log_end(storage, &dir.join(name), *base, manner, &mut buffer).ok()?;
        end.newest_timestamp()
    };
    let is_last = at >= bases.len();
    let indexed = in_index();
    let newest = if is_last { indexed.max(at_end()) } else { indexed };
    newest.map(|newest| (newest, later_bytes))
}
