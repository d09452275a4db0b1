//! Finds and reads *saved scans*. The `prescan` service checks new batches while the broker runs, and saves its
//! progress in each segment so that a recovery can skip them. A *pass* is one of its rounds over the log dirs. A
//! *stored scan* is the same progress, but written by a planning run. The file of either kind is a *record*.
//!
//! krescue may run as root or as the broker's user, and each user has separate folders. Another user's record counts
//! only for a segment that this other user owns, and so could have forged anyway.
//!
//! If a full read finds damage, no record of that segment may be used. Root deletes those of the broker's user. That
//! user cannot delete root's, and leaves an empty *doubt note* for root instead. A false note costs only a scan.
//!
//! A *boot note* says in which boot and mount `prescan` last saw a log dir, and so reveals a lost page cache. The files
//! may not: a sync leaves them consistent, so a power cut soon after it loses later writes without a trace.

use std::collections::{BTreeSet, HashSet};
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use nix::unistd::{Uid, User, geteuid};

use super::folder::{SUFFIX, ScanFolder, record_name};
use super::proof::{OpenSegment, PartitionNames, ScannedPrefix, SegmentToProve};
use super::record::{ScanRecord, has_other_format, last_position, read_record};
use crate::disk::{FileVersion, PrivateDir, RealStorage, Storage as _, cache_identity, read_only_reason};
use crate::format::checksum::crc32c;
use crate::format::file_name::{HIGH_WATERMARK_CHECKPOINT, RECOVERY_POINT_CHECKPOINT};
use crate::log::SegmentScan;
use crate::plan::LogDirPlan;
use crate::plan::recovery::ScanRequest;
use crate::plan::saved_scan::UnusedReason;
use crate::terms::Offset;

/// The state dir of the packaged service, and the host-wide one.
const SYSTEM_STATE_DIRS: [&str; 2] = ["/var/lib/krescue-prescan", "/var/lib/krescue"];
const STATE_DIR_IN_HOME: &str = ".local/state/krescue";

const SECOND_NS: i64 = 1_000_000_000;
/// A broker that wrote this long after the last pass ran without the service, so the boot note does not describe
/// its stop.
const MAX_NOTE_AGE_NS: i64 = 600 * SECOND_NS;
/// The length to which a boot note is padded, so that one write replaces it.
const BOOT_NOTE_BYTES: usize = 96;

pub(super) fn folder_path(state_dir: &Path, user: u32) -> PathBuf {
    state_dir.join(format!("prescan-{user}"))
}

/// Returns the group that can replace any partition of `log_dir`, and so gains nothing by a forged scan. With
/// `fsGroup`, Kubernetes lets it write every file of the volume, the saved scans too.
pub(super) fn writing_group(log_dir: &Path) -> Option<u32> {
    let stat = log_dir.metadata().ok()?;
    // The group needs the write and search bits. With the sticky bit, only an owner can replace a name.
    (stat.mode() & 0o1030 == 0o030).then(|| stat.gid())
}

fn partition_key(dir: &Path) -> String {
    format!("{:08x}", crc32c(dir.file_name().unwrap_or_default().as_bytes()))
}

/// Returns the name of a segment's record, which is the same after a reboot and in every container.
pub(super) fn saved_name(segment: &Path, version: FileVersion) -> String {
    format!("{}-{}{SUFFIX}", partition_key(segment.parent().unwrap_or(segment)), version.inode)
}

/// Returns the name of the empty file that each pass over a log dir renews.
pub(super) fn pass_stamp_name(log_dir: &Path) -> Option<String> {
    FileVersion::of(log_dir).map(|version| format!("{}-{}.pass", version.device, version.inode))
}

/// The folders in which `prescan` may have saved the scans of one log dir.
#[derive(Debug)]
pub(crate) struct PrescanFolders {
    folders: Vec<ScanFolder>,
    /// The folders with the stored scans and doubt notes of the log dir's owner, if that is another user. Those scans
    /// are never used, but are deleted if they prove wrong.
    pub(super) owner_folders: Vec<ScanFolder>,
    /// Whether a folder of `prescan` exists that cannot be opened or trusted.
    has_untrusted: bool,
}

impl PrescanFolders {
    pub(crate) fn find(state_dir: &Path, log_dir: &Path) -> Self {
        // The root of a volume may belong to root, but the broker writes the checkpoint.
        let owned = [log_dir.to_owned(), log_dir.join(RECOVERY_POINT_CHECKPOINT)];
        let owners = owned.iter().filter_map(|path| Some(RealStorage.stat(path).ok()?.uid));
        let users: BTreeSet<u32> = owners.chain([geteuid().as_raw()]).collect();
        let mut folders = Vec::new();
        let mut owner_folders = Vec::new();
        let mut has_untrusted = false;
        let group = writing_group(log_dir);
        for user in users {
            let account = User::from_uid(Uid::from_raw(user)).ok().flatten();
            let mut dirs = BTreeSet::from(SYSTEM_STATE_DIRS.map(PathBuf::from));
            dirs.insert(state_dir.to_owned());
            dirs.extend(account.map(|account| account.dir.join(STATE_DIR_IN_HOME)));
            let open = |path: PathBuf| PrivateDir::open_owned_by(&path, user, group).ok().map(|dir| ScanFolder { dir });
            for path in dirs.iter().map(|dir| folder_path(dir, user)).filter(|path| path.symlink_metadata().is_ok()) {
                let folder = open(path);
                has_untrusted |= folder.is_none();
                folders.extend(folder);
            }
            if user != geteuid().as_raw() {
                owner_folders.extend(dirs.iter().filter_map(|dir| open(ScanFolder::path_of(dir, user))));
            }
        }
        Self { folders, owner_folders, has_untrusted }
    }

    /// Checks that a stored scan, which an earlier planning run wrote to `file`, may still be used: no doubt note is
    /// newer, and the saved scan of `prescan` from which it took its first bytes still covers them.
    pub(super) fn still_trusts(
        &self,
        segment: &Path,
        version: FileVersion,
        file: &File,
        record: &ScanRecord<'_>,
    ) -> bool {
        let skipped = record.checkpoints.first().map_or(0, |checkpoint| checkpoint.prescanned_bytes);
        let is_older =
            |doubt: i64| FileVersion::of_open_file(file).is_some_and(|record_file| doubt < record_file.mtime_ns);
        newest_doubt_time(&self.owner_folders, version).is_none_or(is_older)
            && (skipped == 0 || self.covered_bytes(segment) >= skipped)
    }

    /// Checks whether nothing shows that `prescan` has run.
    pub(crate) fn is_empty(&self) -> bool {
        self.folders.is_empty() && !self.has_untrusted
    }

    /// Estimates how much of a segment a recovery would skip. It reads only a few bytes of the record.
    pub(crate) fn covered_bytes(&self, segment: &Path) -> u64 {
        let covered = |folder: &ScanFolder| {
            let version = FileVersion::of(segment)?;
            let file = folder.dir.open_read(&saved_name(segment, version)).ok()?;
            last_position(&file).filter(|position| *position <= version.len && !has_other_format(&file))
        };
        self.folders.iter().filter_map(covered).max().unwrap_or(0)
    }

    /// Returns when `prescan` last saved the scans of a log dir.
    pub(crate) fn last_pass(&self, log_dir: &Path) -> Option<SystemTime> {
        let time = |folder: &ScanFolder| {
            folder.dir.open_read(&pass_stamp_name(log_dir)?).ok()?.metadata().ok()?.modified().ok()
        };
        self.folders.iter().filter_map(time).max()
    }

    /// Checks whether the host has restarted, or the volume was mounted again, since the broker last ran.
    pub(crate) fn show_lost_cache(&self, log_dir: &Path) -> bool {
        self.folders.iter().any(|folder| has_lost_cache(folder, log_dir) == Some(true))
    }

    /// Returns the longest saved scan that is proved for this version of a segment. A record must come from this user
    /// or the segment's owner, no full read may have contradicted it, and the segment must still begin with its
    /// batches.
    pub(super) fn proved_prefix(
        &self,
        segment: &Path,
        version: FileVersion,
        request: &ScanRequest,
        mount: &str,
        logged_truncations: &[Offset],
    ) -> Result<ScannedPrefix, UnusedReason> {
        use UnusedReason as Reason;
        let dir = segment.parent().unwrap_or(segment);
        let prove = |folder: &ScanFolder| {
            let file = folder.dir.open_read(&saved_name(segment, version)).map_err(|error| match error.kind() {
                io::ErrorKind::NotFound => Reason::NotSaved,
                _ => Reason::Untrusted,
            })?;
            let author = file.metadata().or(Err(Reason::Untrusted))?.uid();
            let place = SegmentToProve {
                path: segment.to_owned(),
                base_offset: request.base_offset,
                limits: request.limits,
                mount: crc32c(mount.as_bytes()),
                snapshots: PartitionNames::read(dir).or(Err(Reason::DiskError))?.snapshots_in(dir, request.base_offset),
                // The high watermark matters only when a scan is saved.
                high_watermark: Offset::ZERO,
                logged_truncations: logged_truncations.to_vec(),
            };
            let open = OpenSegment::open(&place).or(Err(Reason::DiskError))?.ok_or(Reason::Unsupported)?;
            // A doubt note disproves only this user's records. Its writer has deleted its own wrong ones.
            if author == geteuid().as_raw() && newest_doubt_time(&self.owner_folders, version).is_some() {
                return Err(Reason::Disproved);
            } else if ![open.opened.owner, geteuid().as_raw()].contains(&author) {
                return Err(Reason::Untrusted);
            }
            let bytes = read_record(&file).unwrap_or_default();
            let malformed = || if has_other_format(&file) { Reason::OtherFormat } else { Reason::Corrupt };
            let prefix = open.claimed_prefix(&ScanRecord::decode(&bytes).ok_or_else(malformed)?)?;
            let holds = open.opened.version == version && open.begins_with(&prefix).or(Err(Reason::DiskError))?;
            holds.then_some(prefix).ok_or(Reason::SegmentChanged)
        };
        // If no record holds, the reason that comes first in `UnusedReason` is reported.
        let mut reason = if self.has_untrusted { Reason::Untrusted } else { Reason::NotSaved };
        let results = self.folders.iter().map(prove);
        let proved = results.filter_map(|result| result.map_err(|cause| reason = reason.min(cause)).ok());
        proved.max_by_key(|prefix| prefix.position).ok_or(reason)
    }

    /// Deletes the records of a segment that a full read contradicts.
    pub(super) fn remove_contradicted(&self, segment: &Path, version: FileVersion, scan: &SegmentScan) {
        let saved = unless_read_only(&self.folders).map(|folder| (folder, saved_name(segment, version)));
        let stored = unless_read_only(&self.owner_folders).map(|folder| (folder, record_name(version)));
        for (folder, name) in saved.chain(stored) {
            let position = folder.dir.open_read(&name).ok().as_ref().and_then(last_position);
            if !position.is_some_and(|position| scan.is_regular_up_to(position)) {
                folder.remove(&name);
            }
        }
    }

    /// Deletes the records of a log dir whose disk is in doubt.
    pub(super) fn discard(state_dir: &Path, log_dir: &LogDirPlan) {
        let found = Self::find(state_dir, &log_dir.path);
        unless_read_only(&found.owner_folders).for_each(ScanFolder::clear);
        for folder in unless_read_only(&found.folders) {
            let planned = log_dir.partitions.iter().map(|log| PathBuf::from(&log.dir_name));
            remove_log_dir(folder, &log_dir.path, planned);
        }
    }
}

fn unless_read_only(folders: &[ScanFolder]) -> impl Iterator<Item = &ScanFolder> {
    let folders = if read_only_reason().is_none() { folders } else { &[] };
    folders.iter()
}

/// Deletes the records of a log dir's partitions, and of `known_dirs`, which a failed disk may no longer list.
pub(super) fn remove_log_dir(folder: &ScanFolder, log_dir: &Path, known_dirs: impl Iterator<Item = PathBuf>) {
    let listed = RealStorage.list(log_dir).unwrap_or_default();
    let dirs = listed.into_iter().map(|file| PathBuf::from(file.name)).chain(known_dirs);
    let keys: HashSet<_> = dirs.map(|dir| partition_key(&dir)).collect();
    for (name, _) in folder.records() {
        if name.split_once('-').is_some_and(|(key, _)| keys.contains(key)) {
            folder.remove(&name);
        }
    }
    if let Some(stamp) = pass_stamp_name(log_dir) {
        folder.remove(&stamp);
    }
}

fn doubt_note_name(version: FileVersion) -> String {
    format!("{}-{}-{}.doubt{SUFFIX}", version.device, version.inode, version.changed_ns)
}

/// Leaves a doubt note for this version of a segment. Root needs none, because it can delete every record.
pub(super) fn note_doubt(state_dir: &Path, version: FileVersion) -> Option<()> {
    if geteuid().is_root() {
        return None;
    }
    let folder = ScanFolder::create(state_dir)?;
    let name = doubt_note_name(version);
    folder.remove(&name);
    folder.dir.create(&name).ok().map(drop)
}

/// Returns when another user last found this version of a segment irregular, in nanoseconds since 1970.
fn newest_doubt_time(peers: &[ScanFolder], version: FileVersion) -> Option<i64> {
    let note = |peer: &ScanFolder| FileVersion::of_open_file(&peer.dir.open_read(&doubt_note_name(version)).ok()?);
    peers.iter().filter_map(note).map(|note| note.mtime_ns).max()
}

/// Returns a name that is the same after a reboot.
fn boot_note_name(log_dir: &Path) -> Option<String> {
    let stat = log_dir.metadata().ok()?;
    let birth = stat.created().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    let by_path = || u128::from(crc32c(log_dir.as_os_str().as_bytes()));
    Some(format!("{}-{}.boot", stat.ino(), birth.map_or_else(by_path, |birth| birth.as_nanos())))
}

/// Returns when the broker last ran. It rewrites this checkpoint every few seconds.
pub(super) fn broker_ran_at(log_dir: &Path) -> Option<i64> {
    FileVersion::of(&log_dir.join(HIGH_WATERMARK_CHECKPOINT)).map(|version| version.mtime_ns)
}

fn booted_at() -> Option<i64> {
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    let seconds = stat.split_whitespace().skip_while(|word| *word != "btime").nth(1)?;
    seconds.parse::<i64>().ok()?.checked_mul(SECOND_NS)
}

pub(super) fn note_boot(folder: &ScanFolder, log_dir: &Path) -> io::Result<()> {
    let Some(name) = boot_note_name(log_dir) else {
        return Ok(());
    };
    let file = folder.dir.open_or_replace(&name)?;
    file.write_all_at(format!("{:BOOT_NOTE_BYTES$}", cache_identity(log_dir)).as_bytes(), 0)
}

/// Checks whether the volume has lost its page cache since the broker last ran; `None` if that is unknown.
pub(super) fn has_lost_cache(folder: &ScanFolder, log_dir: &Path) -> Option<bool> {
    let mut file = folder.dir.open_read(&boot_note_name(log_dir)?).ok()?;
    let noted_at = FileVersion::of_open_file(&file)?.mtime_ns;
    let ran_at = broker_ran_at(log_dir).filter(|time| time.saturating_sub(noted_at) < MAX_NOTE_AGE_NS)?;
    let mut note = [0; BOOT_NOTE_BYTES];
    file.read_exact(&mut note).ok()?;
    // The first word of an identity names the boot, and the others name the mount.
    let identity = cache_identity(log_dir);
    let mut words = str::from_utf8(&note).ok()?.split_whitespace().zip(identity.split_whitespace());
    let (noted_boot, boot) = words.next()?;
    if noted_boot == boot {
        return Some(words.any(|(noted, current)| noted != current));
    }
    // The host has rebooted since the note. That lost the broker's writes only if the broker has not run since.
    Some(ran_at < booted_at()?)
}
