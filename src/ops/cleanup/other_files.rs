//! Lists the files on a volume that the operator may give up: those that are not Kafka's, and krescue's own backups.
//!
//! Each becomes a `Remedy`, which is one row in a cleanup's list of ways to free space. A file is *recognized* if it is
//! the broker's own heap dump, core dump or rotated log. krescue proposes to delete only those by itself.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::disk::{
    HolderSearch, MIN_RECLAIMABLE_BYTES, OtherFile, SpaceHolder, Volume, deletable_files, pool_id_of, users_in,
};
use crate::engine::{JobOutcome, list_backups};
use crate::format::file_name::{HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES, PartitionFile};
use crate::format::other_file::{OtherFileKind, is_broker_log};
use crate::host::Host;
use crate::ops::Context;
use crate::ops::cluster::missing::logged::store_losses;
use crate::plan::cleanup::{FileInUse, Remedy, RemedyAction};
use crate::present::text::bytes;
use crate::terms::Order;

/// The most rows of files in a list.
const MAX_ROWS: usize = 20;
const MAX_WARNINGS: usize = 2;
/// On a volume with one of these mount points, a file of an unknown kind probably belongs to another program.
const SHARED_MOUNTS: [&str; 9] = ["/", "/dev/shm", "/home", "/opt", "/srv", "/tmp", "/usr", "/var", "/var/lib"];
/// A file of an unknown kind with one of these endings may be Kafka's own, so it is not listed.
const KAFKA_ENDINGS: [&str; 5] = [".log", "index", ".snapshot", "checkpoint", ".jar"];

/// Returns the finished backups on the volume of `dir`, largest first. An unfinished job still needs its backup.
pub(super) fn backup_remedies(context: &Context, dir: &Path) -> Vec<Remedy> {
    let state_dir = context.settings.state_dir.as_ref();
    let all = state_dir.and_then(|dir| list_backups(&dir.value, context.now).ok());
    let here = all.into_iter().flatten().filter(|backup| {
        matches!(backup.outcome, Some(JobOutcome::Done | JobOutcome::DoneButLeft { .. }))
            && pool_id_of(&backup.dir) == pool_id_of(dir)
    });
    let remedies = here.map(|backup| {
        let freed = backup.freed_bytes();
        Remedy::new(RemedyAction::Backup { plan: backup.id, dir: backup.dir, at: backup.created_at }, freed)
    });
    let mut remedies: Vec<Remedy> = remedies.filter(|remedy| remedy.freed > 0).collect();
    remedies.order_by_key(|remedy| Reverse(remedy.freed));
    remedies
}

/// The files on a volume that are not Kafka's.
#[derive(Default)]
pub(super) struct OtherFiles {
    /// Those that no process has open: first those that krescue recognizes and then the others, each largest first.
    pub(super) remedies: Vec<Remedy>,
    /// A large file that a program still uses. krescue does not delete it, but may ask the operator about it.
    pub(super) in_use: Option<FileInUse>,
}

/// Lists the other files on the volume of `dir`.
///
/// `warnings` gets a sentence for the largest files whose deletion would free nothing.
pub(super) fn other_files_on(context: &Context, host: &Host, dir: &Path, warnings: &mut Vec<String>) -> OtherFiles {
    let Ok(Volume { mount_point, .. }) = Volume::of(dir) else {
        return OtherFiles::default();
    };
    let canonical = |path: &PathBuf| path.canonicalize().ok();
    let log_dirs: Vec<_> = host.guarded_dirs.iter().filter_map(canonical).collect();
    let state_dir = context.settings.state_dir.as_ref().map(|dir| dir.value.clone());
    let quarantine = context.quarantine_dir(&host.log_dirs).ok().flatten();
    let krescue_dirs: Vec<_> = state_dir.iter().chain(&quarantine).filter_map(canonical).collect();
    let is_shared = SHARED_MOUNTS.iter().any(|mount| mount_point == Path::new(mount));
    let broker = BrokerFiles::new(&log_dirs);
    let container_data = host.launch.container_data(&mount_point, &log_dirs);
    let mut found = deletable_files(&mount_point, &log_dirs, &krescue_dirs, container_data);
    broker.separate_other_logs(&mut found);

    // The rotated logs of a directory make one row together. Each `single` file is a row of its own.
    let is_rotated_log = |file: &OtherFile| file.kind == OtherFileKind::OldLogs;
    let (logs, mut single): (Vec<_>, Vec<_>) = found.into_iter().partition(is_rotated_log);
    let in_use = if is_shared { None } else { largest_in_use(&single) };
    single.retain(|file| {
        let may_be_needed = is_shared || KAFKA_ENDINGS.iter().any(|end| file.name.ends_with(end));
        file.kind != OtherFileKind::Unknown || !may_be_needed
    });
    // A file with another hard link frees nothing. A few of those stay in the list to get a warning.
    let linked: Vec<_> = single.extract_if(.., |file| file.links > 1).collect();
    single.order_by_key(|file| !broker.recognizes(file));
    single.truncate(MAX_ROWS);
    single.extend(linked.into_iter().take(MAX_WARNINGS));
    single.order_by_key(|file| Reverse(file.allocated));
    // The logs are checked too: the JVM's current GC log can have the name of a rotated one, and is still open.
    single.extend(logs);
    warnings.extend(discount_space_in_use(&mount_point, &mut single));
    let (mut logs, mut single): (Vec<_>, Vec<_>) = single.into_iter().partition(is_rotated_log);
    drop_open_files(&mut single);
    // A rotated log can be the only evidence that records were lost, so krescue stores those losses before it offers
    // the log for deletion. A read-only session deletes nothing, and skips that.
    if !logs.is_empty()
        && context.read_only_reason().is_none()
        && let Err(error) = store_losses(context, host)
    {
        logs.retain(|log| !is_broker_log(&log.name));
        let cause = error.in_one_line();
        warnings.push(format!(
            "The broker's rotated logs stay, because the losses that they show were not stored: {cause}."
        ));
    }
    let mut logs_by_dir: BTreeMap<PathBuf, Vec<OtherFile>> = BTreeMap::new();
    for log in logs {
        logs_by_dir.entry(log.dir.clone()).or_default().push(log);
    }
    let single_rows = single.into_iter().map(|file| vec![file]);
    let remedies = single_rows.chain(logs_by_dir.into_values()).filter_map(|files| remedy_for_files(files, &broker));
    let mut remedies: Vec<Remedy> = remedies.filter(|remedy| remedy.freed >= MIN_RECLAIMABLE_BYTES).collect();
    remedies.order_by_key(|remedy| (remedy.is_unrecognized(), Reverse(remedy.freed)));
    remedies.truncate(MAX_ROWS);
    OtherFiles { remedies, in_use }
}

/// Returns the largest of the `files` if a process has it open, or if it is a `*.log` that a program may write to.
/// Segments and files with several hard links do not count.
fn largest_in_use(files: &[OtherFile]) -> Option<FileInUse> {
    let may_be_segment = |file: &OtherFile| matches!(PartitionFile::parse(&file.name), PartitionFile::Segment { .. });
    let largest =
        files.iter().filter(|file| file.links == 1 && !may_be_segment(file)).max_by_key(|file| file.allocated)?;
    let path = largest.dir.join(&largest.name);
    let is_log = largest.kind == OtherFileKind::Unknown && path.extension().is_some_and(|ending| ending == "log");
    if !is_log && users_in(std::slice::from_ref(&path)).is_empty() {
        return None;
    }
    Some(FileInUse { path, bytes: largest.allocated })
}

/// Recognizes the broker's own dumps and rotated logs by their name, and by their owner or their place in a log dir.
struct BrokerFiles<'a> {
    log_dirs: &'a [PathBuf],
    /// The users as which the broker has written to its log dirs.
    uids: HashSet<u32>,
}

impl<'a> BrokerFiles<'a> {
    fn new(log_dirs: &'a [PathBuf]) -> Self {
        // The broker replaces the checkpoint every few seconds, while another user may have formatted the dir.
        let written = log_dirs.iter().filter_map(|dir| {
            [HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES].iter().find_map(|name| dir.join(name).symlink_metadata().ok())
        });
        Self { log_dirs, uids: written.map(|file| file.uid()).collect() }
    }

    fn recognizes(&self, file: &OtherFile) -> bool {
        let has_known_name = match file.kind {
            OtherFileKind::HeapDump | OtherFileKind::CoreDump => true,
            OtherFileKind::OldLogs => is_broker_log(&file.name),
            OtherFileKind::Unknown => false,
        };
        has_known_name && (self.uids.contains(&file.uid) || self.log_dirs.contains(&file.dir))
    }

    /// The rotated logs of a directory are one row. Where the broker has some, the others become single files.
    fn separate_other_logs(&self, files: &mut [OtherFile]) {
        let own_logs = files.iter().filter(|file| file.kind == OtherFileKind::OldLogs && self.recognizes(file));
        let dirs: HashSet<PathBuf> = own_logs.map(|file| file.dir.clone()).collect();
        for file in files {
            if file.kind == OtherFileKind::OldLogs && dirs.contains(&file.dir) && !self.recognizes(file) {
                file.kind = OtherFileKind::Unknown;
            }
        }
    }
}

/// Lowers each size to what the deletion frees, and drops the files whose space stays in use. Returns their warnings.
fn discount_space_in_use(mount: &Path, files: &mut Vec<OtherFile>) -> Vec<String> {
    let mut warnings = Vec::new();
    if files.is_empty() {
        return warnings;
    }
    let names: HashSet<&str> = files.iter().map(|file| file.name.as_str()).collect();
    let search = HolderSearch::with_open_files(&[], |name| names.contains(name));
    let extents = HolderSearch::visible_extents(mount);
    files.retain_mut(|file| {
        let held = search.find(&file.dir.join(&file.name), file.allocated, extents);
        file.allocated -= held.map_or(0, |(_, bytes)| bytes);
        if let Some((holder, size @ MIN_RECLAIMABLE_BYTES..)) = held
            && file.allocated == 0
            && warnings.len() < MAX_WARNINGS
        {
            let cause = match holder {
                SpaceHolder::HardLink | SpaceHolder::SymbolicLink => {
                    format!("all its {} hard links are deleted", file.links)
                }
                SpaceHolder::SharedExtents => "its snapshot or reflink copy is deleted too".to_owned(),
                SpaceHolder::Process(pid) => format!("process {pid} closes it"),
            };
            let path = file.dir.join(&file.name);
            warnings.push(format!("Deleting {} frees its {} only once {cause}.", path.display(), bytes(size)));
        }
        held.is_none() || file.allocated > 0
    });
    warnings
}

/// Removes from the list the files that a process has open, because deleting them frees nothing.
fn drop_open_files(files: &mut Vec<OtherFile>) {
    let path = |file: &OtherFile| file.dir.join(&file.name);
    while !files.is_empty() {
        // `users_in` reports only one open file of each process, so the loop asks until it finds no more.
        let users = users_in(&files.iter().map(path).collect::<Vec<_>>());
        let old_count = files.len();
        files.retain(|file| users.iter().all(|user| user.file != path(file)));
        if files.len() == old_count {
            return;
        }
    }
}

/// Returns the row for files of one kind in one directory.
fn remedy_for_files(files: Vec<OtherFile>, broker: &BrokerFiles<'_>) -> Option<Remedy> {
    let first = files.first().filter(|file| file.dir.to_str().is_some())?;
    let dir = first.dir.clone();
    let kind = first.kind;
    let user = nix::unistd::User::from_uid(first.uid.into()).ok().flatten();
    let owner = user.map_or_else(|| format!("uid {}", first.uid), |user| user.name);
    let is_recognized = files.iter().all(|file| broker.recognizes(file));
    let freed = files.iter().map(|file| file.allocated).sum();
    let modified = files.iter().map(|file| file.modified).max()?;
    let mut names: Vec<String> = files.into_iter().map(|file| file.name).collect();
    names.sort();
    let action = RemedyAction::Files { dir, names, kind, modified, owner, is_recognized };
    Some(Remedy::new(action, freed))
}
