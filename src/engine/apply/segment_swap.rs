//! Replaces a segment by its survivors, on a volume that may have no free byte.
//!
//! An empty offset index fits any segment, and an old time index fits the survivors. So the offset index is emptied
//! first, the `.log` changes next, and the new indexes come last. The `.log` changes in one of these ways:
//!
//! - Without survivors, it is truncated. Its time index is emptied before, because it would name missing offsets.
//! - If the survivors fit beside it, they are written to a `.cleaned` file, which Kafka deletes at startup, and renamed.
//! - Otherwise they are staged in the state dir, on another disk, and copied over the old records. Meanwhile the offset
//!   index has the name of a guard, with which Kafka does not start. That takes neither a block nor an inode.
//! - With room in neither place, a disposable segment is truncated while its one record waits in memory.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use siphasher::sip128::SipHasher13;

use super::log_failure::ApplyFailure;
use super::space::existing_ancestor;
use crate::disk::{DiskAction, DiskError, Ownership, Piece, Storage, Volume, VolumeSpace, append_to_file, pool_of};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::compaction::{CompactionError, PieceWriter, Survivors, check_batches};
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{CLEANED_SUFFIX, FileKind, META_PROPERTIES, segment_file_name};
use crate::format::meta_properties::MetaProperties;
use crate::format::quantity::size_text;
use crate::log::SegmentLimits;
use crate::plan::cleanup::guard_name;
use crate::terms::{CommandLine, Offset, limits};

/// The folder of the staged segments in the state dir.
const STAGING_FOLDER: &str = "compaction";
/// A staged segment leaves this many bytes for the job's journal and the audit log.
const STATE_DIR_RESERVE: u64 = 1 << 20;

/// Passes the survivors of a segment to a writer.
pub(super) type SurvivorSource<'a> = dyn Fn(&mut PieceWriter<'_>) -> Result<Survivors, CompactionError> + 'a;

/// Returns the bytes that can be staged in `state_dir` for a partition on the volume of `dir`. Memory and a pod's
/// ephemeral storage do not count, because the staged records have no other copy.
pub(crate) fn staging_room(state_dir: &Path, dir: &Path) -> u64 {
    let place = existing_ancestor(&std::path::absolute(state_dir).unwrap_or_default());
    let is_lasting = Volume::of(&place).is_ok_and(|volume| !volume.is_memory() && !volume.is_pod_storage());
    if !is_lasting || pool_of(&place) == pool_of(dir) {
        return 0;
    }
    VolumeSpace::of(&place).map_or(0, |space| space.free.saturating_sub(STATE_DIR_RESERVE))
}

/// One segment of the partition in `dir`.
pub(super) struct SegmentSwap<'a> {
    pub(super) storage: &'a dyn Storage,
    pub(super) dir: &'a Path,
    pub(super) base_offset: Offset,
    pub(super) state_dir: &'a Path,
}

impl SegmentSwap<'_> {
    /// Replaces the segment by survivors of about `len` bytes. It keeps its owner and its modification time.
    pub(super) fn replace(
        &self,
        len: u64,
        is_disposable: bool,
        source: &SurvivorSource<'_>,
    ) -> Result<(), ApplyFailure> {
        let log = self.path(FileKind::Log);
        let mtime_ns = self.storage.stat(&log)?.mtime_ns;
        for kind in [FileKind::Log, FileKind::Index, FileKind::TimeIndex] {
            check_unshared(&self.path(kind))?;
        }
        let has_index = self.exists(&self.path(FileKind::Index));
        let survivors = if len == 0 {
            self.truncate(mtime_ns)?;
            Survivors::default()
        } else if let Some(survivors) = self.replace_beside(len, mtime_ns, source)? {
            survivors
        } else if is_disposable && staging_room(self.state_dir, self.dir) < len {
            self.replace_through_memory(len, mtime_ns, source)?
        } else {
            self.replace_through_state_dir(len, mtime_ns, source)?
        };
        if !has_index {
            // Only while it is missing does Kafka rebuild the transaction index too, which may be missing as well.
            return Ok(self.remove(&self.path(FileKind::Index))?);
        }
        Ok(self.write_indexes(&survivors)?)
    }

    fn truncate(&self, mtime_ns: i64) -> Result<(), DiskError> {
        let log = self.path(FileKind::Log);
        self.empty(FileKind::Index)?;
        self.empty(FileKind::TimeIndex)?;
        self.storage.set_len(&log, 0)?;
        self.storage.set_mtime(&log, mtime_ns)?;
        self.storage.sync_file(&log)
    }

    /// The segment stays empty if even its own space does not take the survivors.
    fn replace_through_memory(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<Survivors, ApplyFailure> {
        let mut bytes = Vec::new();
        let survivors = source(&mut |piece| {
            bytes.extend_from_slice(piece);
            Ok(())
        })?;
        self.truncate(mtime_ns)?;
        let written = self.replace_beside(len, mtime_ns, &|write| {
            write(&bytes)?;
            Ok(survivors.clone())
        })?;
        Ok(written.unwrap_or_default())
    }

    /// Returns `None` if the volume has no room for the survivors. The segment is then unchanged.
    fn replace_beside(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<Option<Survivors>, ApplyFailure> {
        let log = self.path(FileKind::Log);
        let temp = with_suffix(&log, CLEANED_SUFFIX);
        self.remove(&temp)?;
        let space = VolumeSpace::of(self.dir)?;
        if space.total > 0 && space.free < len {
            return Ok(None);
        }
        let survivors = match self.write_new(&temp, &self.owner(&log)?, mtime_ns, source) {
            Err(CompactionError::Disk(error)) if error.is_out_of_space() => return Ok(None),
            written => written?,
        };
        self.empty(FileKind::Index)?;
        self.storage.rename(&temp, &log)?;
        self.storage.sync_dir(self.dir)?;
        Ok(Some(survivors))
    }

    fn replace_through_state_dir(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<Survivors, ApplyFailure> {
        if staging_room(self.state_dir, self.dir) < len {
            return Err(ApplyFailure::Failed(format!(
                "the records that stay in {} need {}, on its volume or in a state dir on another disk (--state-dir DIR)",
                self.path(FileKind::Log).display(),
                size_text(len)
            )));
        }
        let staged = self.staged_path()?;
        let temp = with_suffix(&staged, TEMP_SUFFIX);
        let folder = self.state_dir.join(STAGING_FOLDER);
        self.storage.create_dir(&folder)?;
        let owner = Ownership { mode: 0o600, attributes: Vec::new(), ..self.owner(&folder)? };
        let survivors = self.write_new(&temp, &owner, mtime_ns, source)?;
        self.storage.rename(&temp, &staged)?;
        // The folder and the state dir may be new as well.
        self.storage.sync_volume(&folder)?;
        self.empty(FileKind::Index)?;
        self.set_guard()?;
        self.copy_back(&staged)?;
        Ok(survivors)
    }

    /// Brings the records of a guarded segment back from the state dir.
    pub(super) fn finish_interrupted(&self, limits: SegmentLimits) -> Result<(), ApplyFailure> {
        let staged = self.staged_path()?;
        if !self.exists(&staged) {
            return Err(ApplyFailure::Failed(format!(
                "the records of {} are not in this state dir, which has no {}. Use the --state-dir of the interrupted \
                 job. Only if that is lost, delete {}, and find out with {} which records are missing",
                self.path(FileKind::Log).display(),
                staged.display(),
                self.guard().display(),
                CommandLine::verify()
            )));
        }
        let survivors = check_batches(self.storage, &staged, self.base_offset, limits)?;
        self.copy_back(&staged)?;
        Ok(self.write_indexes(&survivors)?)
    }

    fn set_guard(&self) -> Result<(), DiskError> {
        let index = self.path(FileKind::Index);
        let guard = self.guard();
        let set = || {
            if self.exists(&index) {
                return self.storage.rename(&index, &guard);
            }
            self.storage.write_file(&guard, &[], &self.owner(&self.path(FileKind::Log))?)
        };
        match set() {
            // The directory needs a free entry. Kafka loads a segment without a time index.
            Err(error) if error.is_out_of_space() => {
                self.remove(&self.path(FileKind::TimeIndex))?;
                set()?;
            }
            other => other?,
        }
        self.storage.sync_dir(self.dir)
    }

    /// Overwrites the guarded segment with `staged`, and removes the guard and that file.
    fn copy_back(&self, staged: &Path) -> Result<(), DiskError> {
        let log = self.path(FileKind::Log);
        let stat = self.storage.stat(staged)?;
        let copy = || {
            self.storage.copy_into(staged, Piece { from: 0, len: stat.len, to: 0 }, &log)?;
            self.storage.set_len(&log, stat.len)?;
            self.storage.set_mtime(&log, stat.mtime_ns)?;
            self.storage.sync_file(&log)
        };
        match copy() {
            // A copy-on-write file system needs new blocks even to overwrite a file.
            Err(error) if error.is_out_of_space() => {
                self.storage.set_len(&log, 0)?;
                self.storage.sync_volume(self.dir)?;
                copy()?;
            }
            other => other?,
        }
        self.storage.rename(&self.guard(), &self.path(FileKind::Index))?;
        self.storage.sync_dir(self.dir)?;
        self.storage.remove(staged)
    }

    /// Writes the survivors to the new file `path`, and syncs it. After an error there is no such file.
    fn write_new(
        &self,
        path: &Path,
        owner: &Ownership,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<Survivors, CompactionError> {
        let write = || {
            let mut is_begun = false;
            let survivors = source(&mut |piece| {
                if std::mem::replace(&mut is_begun, true) {
                    return append_to_file(path, piece);
                }
                self.storage.write_file(path, piece, owner)
            })?;
            self.storage.set_mtime(path, mtime_ns)?;
            self.storage.sync_file(path)?;
            Ok(survivors)
        };
        write().inspect_err(|_| drop(self.remove(path)))
    }

    fn empty(&self, kind: FileKind) -> Result<(), DiskError> {
        let index = self.path(kind);
        if !self.exists(&index) {
            return Ok(());
        }
        self.storage.set_len(&index, 0)?;
        self.storage.sync_file(&index)
    }

    /// Writes the indexes of the new segment, unless it has no offset index.
    pub(super) fn write_indexes(&self, survivors: &Survivors) -> Result<(), DiskError> {
        if !self.exists(&self.path(FileKind::Index)) {
            return Ok(());
        }
        for (kind, bytes) in [(FileKind::TimeIndex, &survivors.time_index), (FileKind::Index, &survivors.index)] {
            let path = self.path(kind);
            if bytes.is_empty() && self.storage.stat(&path).is_ok_and(|stat| stat.len == 0) {
                continue;
            }
            let temp = with_suffix(&path, CLEANED_SUFFIX);
            let owner = self.owner(&path).or_else(|_| self.owner(&self.path(FileKind::Log)))?;
            let written = self.storage.write_file(&temp, bytes, &owner).and_then(|()| self.storage.sync_file(&temp));
            match written.and_then(|()| self.storage.rename(&temp, &path)) {
                Err(error) if error.is_out_of_space() => {
                    tracing::warn!(target: "engine", ?path, "There is no room for a new index. Kafka works without it");
                    self.remove(&temp)?;
                }
                other => other?,
            }
        }
        self.storage.sync_dir(self.dir)
    }

    fn path(&self, kind: FileKind) -> PathBuf {
        self.dir.join(segment_file_name(self.base_offset, kind))
    }

    fn guard(&self) -> PathBuf {
        self.dir.join(guard_name(self.base_offset))
    }

    /// The name depends on the broker and the partition, because two brokers can share a state dir. It does not depend on
    /// the path or the inode, which change when the log dir is copied to a larger volume.
    fn staged_path(&self) -> Result<PathBuf, DiskError> {
        let path = self.dir.with_file_name(META_PROPERTIES);
        let meta = match read_whole(self.storage, &path, limits::PROPERTIES_FILE.bytes()) {
            Err(error) if error.is_not_found() => None,
            read => MetaProperties::parse(&read?).ok(),
        };
        let (cluster, node) = meta.map_or((None, None), |meta| (meta.cluster_id, meta.node_id));
        let partition = self.dir.file_name().unwrap_or_default().display();
        let identity = format!("{}/{}/{partition}", cluster.unwrap_or_default(), node.unwrap_or(-1));
        let hash = SipHasher13::new().hash(identity.as_bytes()).as_u128();
        let name = format!("{hash:032x}-{}", segment_file_name(self.base_offset, FileKind::Log));
        Ok(self.state_dir.join(STAGING_FOLDER).join(name))
    }

    fn owner(&self, path: &Path) -> Result<Ownership, DiskError> {
        self.storage.stat(path)?;
        Ownership::of(path).map_err(DiskError::of(DiskAction::Stat, path))
    }

    fn exists(&self, path: &Path) -> bool {
        !self.storage.stat(path).is_err_and(|error| error.is_not_found())
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        if self.exists(path) { self.storage.remove(path) } else { Ok(()) }
    }
}

/// Refuses to change a file that another name leads to, which may be that of a backup.
fn check_unshared(path: &Path) -> Result<(), ApplyFailure> {
    match path.symlink_metadata() {
        Ok(file) if !file.is_file() || file.nlink() > 1 => Err(ApplyFailure::Failed(format!(
            "{} is a link or has another hard link, so compacting it would change another file",
            path.display()
        ))),
        _ => Ok(()),
    }
}
