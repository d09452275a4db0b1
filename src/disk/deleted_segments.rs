//! Finds the segments that are deleted but still exist, so that their records can be saved. To *hold* a segment is to
//! keep its file open, so that it stays readable after Kafka has removed and closed it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::error::{DiskAction, DiskError};
use super::links::proc_fd_path;
use super::listing::file_stat;
use super::open_files::{descriptors, path_before_deletion};
use super::storage::{DiskEntryKind, FileStat, ListedEntry, ReadAt, RealStorage, Storage};
use super::{DiskView, files};
use crate::format::file_name::{
    DELETED_SUFFIX, DirName, FileKind, PartitionFile, SWAP_SUFFIX, leading_offset, segment_file_name,
};
use crate::terms::Offset;

/// The descriptors that are left for other work when very many segments are held.
const SPARE_DESCRIPTORS: u64 = 64;

/// A segment in a `-delete` dir, with the suffix `.deleted`, or unlinked while the broker still has it open.
#[derive(Debug, Clone)]
pub(crate) struct DeletedSegment {
    /// The partition dir. It may be gone too.
    pub(crate) dir: PathBuf,
    pub(crate) base_offset: Offset,
    /// Whether its name ends in `.deleted`.
    pub(crate) is_renamed: bool,
    pub(crate) stat: FileStat,
    /// The path `/proc/PID/fd/N` through which an unlinked file can still be opened. It is `None` for other files.
    descriptor: Option<PathBuf>,
}

impl DeletedSegment {
    fn parse(dir: &Path, name: &str, stat: FileStat) -> Option<Self> {
        let renamed = name.strip_suffix(DELETED_SUFFIX);
        let is_segment = stat.kind == DiskEntryKind::File && PartitionFile::parse(renamed.unwrap_or(name)).is_log();
        if !is_segment {
            return None;
        }
        Some(Self {
            base_offset: leading_offset(name)?,
            dir: dir.to_owned(),
            is_renamed: renamed.is_some(),
            stat,
            descriptor: None,
        })
    }

    /// Returns the segments of `log_dirs` that exist only because the process `pid` has them open.
    pub(crate) fn find_unlinked(pid: u32, log_dirs: &[PathBuf]) -> Vec<Self> {
        let process = PathBuf::from(format!("/proc/{pid}"));
        let by_path: BTreeMap<_, _> = descriptors(&process)
            .filter_map(|descriptor| Self::from_descriptor(&process, descriptor.path(), log_dirs))
            .map(|segment| (segment.last_path(), segment))
            .collect();
        by_path.into_values().collect()
    }

    /// Returns the unlinked segment of `log_dirs` that `descriptor` in `/proc` leads to, unless it has been restored.
    fn from_descriptor(process: &Path, descriptor: PathBuf, log_dirs: &[PathBuf]) -> Option<Self> {
        let link = descriptor.read_link().ok()?;
        let path = path_before_deletion(&link)?;
        let dir = path.parent()?;
        let name = path.file_name()?.to_str()?;
        // Most other files are ruled out here, before any `stat`.
        leading_offset(name)?;
        // In a container, the log dir has another path, so it is recognized by its device and inode.
        let identity = |dir: &Path| RealStorage.stat(dir).ok().map(|stat| (stat.device, stat.inode));
        let through_proc = process.join("root").join(dir.parent()?.strip_prefix("/").ok()?);
        let log_dir_id = identity(&through_proc).or_else(|| identity(dir.parent()?))?;
        let log_dir = log_dirs.iter().find(|log_dir| identity(log_dir) == Some(log_dir_id))?;
        let found = Self::parse(&log_dir.join(dir.file_name()?), name, RealStorage.stat(&descriptor).ok()?)?;
        let is_restored = RealStorage.stat(&found.original_path()).is_ok_and(|stat| stat.len >= found.stat.len);
        // The link is read again, because the process may have given the number to another file meanwhile.
        (!is_restored && is_for_reading(&descriptor) && descriptor.read_link().ok()? == link)
            .then_some(Self { descriptor: Some(descriptor), ..found })
    }

    /// Returns the deleted segments of the partition dir `dir`, from its listing `entries` and from `unlinked`, the
    /// result of `find_unlinked`.
    ///
    /// A `.deleted` file counts only if it comes before the first remaining segment, so that retention deleted it. A
    /// later one was replaced by compaction or truncation.
    pub(crate) fn find_in_dir(dir: &Path, entries: &[ListedEntry], unlinked: &[Self]) -> Vec<Self> {
        let listed = entries.iter().filter_map(|file| Self::parse(dir, &file.name, file.stat));
        let mut all: Vec<_> = listed.chain(unlinked.iter().filter(|segment| segment.dir == dir).cloned()).collect();
        let swaps = entries.iter().filter_map(|file| leading_offset(file.name.strip_suffix(SWAP_SUFFIX)?));
        let remaining = all.iter().filter(|segment| !segment.is_renamed).map(|segment| segment.base_offset);
        let first_remaining = remaining.chain(swaps).min();
        all.retain(|segment| {
            if segment.is_renamed {
                return first_remaining.is_none_or(|first| segment.base_offset < first);
            }
            segment.descriptor.is_some() || matches!(segment.dir_name(), DirName::Delete(_))
        });
        all
    }

    pub(crate) fn dir_name(&self) -> DirName {
        DirName::parse(&self.dir.file_name().unwrap_or_default().to_string_lossy())
    }

    /// Checks whether the broker still serves it, because a program other than Kafka has deleted it.
    pub(crate) fn is_served(&self) -> bool {
        !self.is_renamed && matches!(self.dir_name(), DirName::Normal(_))
    }

    /// Returns its name without `.deleted`.
    pub(crate) fn name(&self) -> String {
        segment_file_name(self.base_offset, FileKind::Log)
    }

    fn original_path(&self) -> PathBuf {
        self.dir.join(self.name())
    }

    /// Returns the path that the file has, or had when it was unlinked.
    pub(crate) fn last_path(&self) -> PathBuf {
        self.dir.join(self.name() + if self.is_renamed { DELETED_SUFFIX } else { "" })
    }

    /// Opens the file, and no other that has taken its name or its descriptor.
    fn open(&self) -> io::Result<File> {
        let check_same = |file: File| {
            let stat = file_stat(&rustix::fs::fstat(&file)?);
            let is_same =
                (stat.kind, stat.device, stat.inode) == (DiskEntryKind::File, self.stat.device, self.stat.inode);
            is_same.then_some(file).ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))
        };
        let Some(descriptor) = &self.descriptor else {
            return check_same(files::open(&self.last_path())?);
        };
        // A descriptor can lead to a device, on which an open alone has effects.
        let pinned = check_same(rustix::fs::open(descriptor, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?.into())?;
        File::open(proc_fd_path(pinned.as_fd()))
    }
}

/// Checks whether a descriptor in `/proc` was opened for reading. One with `O_PATH` proves no right to its file.
fn is_for_reading(descriptor: &Path) -> bool {
    descriptor.symlink_metadata().is_ok_and(|metadata| metadata.mode() & 0o400 != 0)
}

/// A deleted segment that this process has open, unless that has failed or it has too many files open.
#[derive(Debug)]
pub(crate) struct HeldSegment {
    pub(crate) segment: DeletedSegment,
    file: Option<File>,
}

impl HeldSegment {
    /// Calls `read` with a path that leads to the file.
    pub(crate) fn with_path<T>(&self, read: impl FnOnce(&Path) -> Result<T, DiskError>) -> Result<T, DiskError> {
        let file = self.file.as_ref().map_or_else(|| self.segment.open(), File::try_clone);
        let file = file.map_err(|error| DiskError::new(DiskAction::Open, &self.segment.last_path(), error))?;
        read(&proc_fd_path(file.as_fd()))
    }
}

/// The disk as it would be if the held segments had not been deleted.
#[derive(Debug, Default)]
pub(crate) struct HeldSegments(BTreeMap<PathBuf, HeldSegment>);

impl HeldSegments {
    /// Opens `segments` and keeps them open, as many as the limit on open files allows. A failure is not reported here:
    /// `HeldSegment::with_path` tries again and returns it.
    pub(crate) fn keep_open(&mut self, segments: Vec<DeletedSegment>) {
        if segments.is_empty() {
            return;
        }
        let maximum = getrlimit(Resource::Nofile).maximum;
        // If this fails, the old limit applies.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        for segment in segments {
            let is_below_limit = self.0.len() as u64 + SPARE_DESCRIPTORS < limit;
            let file = is_below_limit.then(|| segment.open().ok()).flatten();
            self.0.insert(segment.original_path(), HeldSegment { segment, file });
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &HeldSegment> {
        self.0.values()
    }
}

impl DiskView for HeldSegments {
    fn base(&self) -> &dyn Storage {
        &RealStorage
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        match self.0.get(path) {
            Some(held) => held.with_path(|path| RealStorage.open(path)),
            None => RealStorage.open(path),
        }
    }

    fn entries(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        let held = self.0.range(dir.to_owned()..).map(|(_, held)| &held.segment);
        let entry = |segment: &DeletedSegment| ListedEntry {
            name: segment.name(),
            is_utf8: true,
            is_only_name: false,
            stat: segment.stat,
        };
        let held: Vec<_> = held.take_while(|segment| segment.dir == dir).map(entry).collect();
        let listed = match RealStorage.list(dir) {
            listed if held.is_empty() => return listed,
            Err(error) if error.is_not_found() => Vec::new(),
            listed => listed?,
        };
        let by_name: BTreeMap<_, _> = listed.into_iter().chain(held).map(|file| (file.name.clone(), file)).collect();
        Ok(by_name.into_values().collect())
    }
}
