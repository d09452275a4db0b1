//! Checks that the broker's user has the file permissions that startup needs, and plans the changes of owner.

use std::fmt::Write as _;
use std::path::Path;

use super::facts::{DirListing, LogDirFacts, OwnerAndMode, PartitionFacts, StartupFacts, StartupUser};
use super::problem::{Fix, Problem, StartupEffect, dir_failure_effect, effect_text};
use crate::format::file_name::{FileKind, META_PROPERTIES, PartitionFile};
use crate::format::quantity::counted;
use crate::log::FindingCode;
use crate::plan::{DirRepair, EntryKind, FileOwner, Quarantine, Step, StepAction};
use crate::terms::{CommandLine, shell};

const READ: u32 = 4;
const WRITE: u32 = 2;
const SEARCH: u32 = 1;

/// A file or directory on which the broker's user lacks a required permission.
struct Denied<'a> {
    /// `.` for the dir itself.
    name: &'a str,
    access: OwnerAndMode,
    /// The permission bits that startup needs. A fix adds them to the owner's mode.
    needed: u32,
}

/// Returns the permission bits that startup needs on a file in a partition directory, or on `.` for the directory.
fn needed_bits(name: &str) -> u32 {
    if name == "." {
        return READ | WRITE | SEARCH;
    }
    match PartitionFile::parse(name) {
        PartitionFile::Segment {
            kind: FileKind::Log | FileKind::Index | FileKind::TimeIndex | FileKind::TxnIndex,
            ..
        } => READ | WRITE,
        // Kafka reads these files and replaces them by a rename.
        PartitionFile::Segment { .. }
        | PartitionFile::LeaderEpochCheckpoint
        | PartitionFile::PartitionMetadata
        | PartitionFile::QuorumState
        | PartitionFile::MetadataSnapshot { .. } => READ,
        _ => 0,
    }
}

/// Checks whether `user` lacks a permission that startup needs on a file of a partition, or on `.` for its directory.
pub(crate) fn is_denied_in_partition(user: &StartupUser, name: &str, access: OwnerAndMode) -> bool {
    // Most files can be read and written, so their names need not be parsed.
    (name == "." || !user.has_access(access, READ | WRITE)) && !user.has_access(access, needed_bits(name))
}

fn denied_in_partition<'a>(user: &StartupUser, log: &'a PartitionFacts) -> Vec<Denied<'a>> {
    let files = log.entries.iter().filter(|entry| entry.kind == EntryKind::File);
    let all = std::iter::once((".", log.access)).chain(files.map(|entry| (entry.name.as_str(), entry.access)));
    let denied = all.filter(|(name, access)| is_denied_in_partition(user, name, *access));
    denied.map(|(name, access)| Denied { name, access, needed: needed_bits(name) }).collect()
}

fn denied_at_top_level<'a>(user: &StartupUser, dir: &'a LogDirFacts) -> Vec<Denied<'a>> {
    let mut denied = Vec::new();
    if !user.has_access(dir.access, READ | WRITE | SEARCH) {
        denied.push(Denied { name: ".", access: dir.access, needed: READ | WRITE | SEARCH });
    }
    for entry in &dir.entries {
        let needed = match entry.name.as_str() {
            ".lock" => READ | WRITE,
            META_PROPERTIES | ".kafka_cleanshutdown" => READ,
            name if name.ends_with("-checkpoint") => READ,
            _ => continue,
        };
        if entry.kind == EntryKind::File && !user.has_access(entry.access, needed) {
            denied.push(Denied { name: &entry.name, access: entry.access, needed });
        }
    }
    denied
}

pub(super) fn file_owner(access: OwnerAndMode) -> FileOwner {
    FileOwner { uid: access.uid, gid: access.gid, mode: access.mode, attributes: Vec::new() }
}

/// Returns the fixed owner and mode: the broker's user, with the permission bits that startup needs.
fn repaired_owner(user: &StartupUser, denied: &Denied<'_>) -> FileOwner {
    FileOwner {
        uid: user.uid,
        gid: user.gids.first().copied().unwrap_or(denied.access.gid),
        mode: denied.access.mode | (denied.needed << 6),
        attributes: Vec::new(),
    }
}

const FIX_REASON: &str = "the broker's user needs write access";

fn dir_fix(user: &StartupUser, denied: &Denied<'_>) -> Fix {
    Fix::Dir(DirRepair::SetOwner {
        file: denied.name.to_owned(),
        from: file_owner(denied.access),
        to: repaired_owner(user, denied),
        reason: FIX_REASON.to_owned(),
    })
}

fn partition_fix(user: &StartupUser, denied: &Denied<'_>) -> Fix {
    let from = Box::new(file_owner(denied.access));
    let to = Box::new(repaired_owner(user, denied));
    Fix::Log(Step::new(denied.name, StepAction::SetOwner { from, to }, Quarantine::Regenerable, FIX_REASON))
}

/// Reports each log dir and partition with a file that the broker's user cannot use, and the fix that changes its
/// owner.
pub(super) fn check_permissions(facts: &StartupFacts) -> Vec<Problem> {
    let Some(user) = &facts.user else { return Vec::new() };
    let mut problems = Vec::new();
    // Another rule reports a log dir that is missing or not a directory.
    let is_dir = |dir: &&LogDirFacts| !matches!(dir.listing, DirListing::Missing | DirListing::NotADir);
    // A dir that could not even be examined has no known owner or mode.
    let has_known_owner =
        |dir: &&LogDirFacts| dir.listing == DirListing::Listed || dir.access != OwnerAndMode::default();
    for dir in facts.dirs.iter().filter(is_dir).filter(has_known_owner) {
        // The broker's user may be able to edit log.dirs, so it only gets dirs that look like Kafka's.
        let looks_like_log_dir = dir.listing != DirListing::Listed || dir.entry(META_PROPERTIES).is_some();
        let top_level = denied_at_top_level(user, dir);
        if let Some(first) = top_level.first() {
            let at_startup = dir_failure_effect(facts, &dir.path);
            let fixable = if looks_like_log_dir { top_level.as_slice() } else { &[] };
            let text = denial_text(user, first, top_level.len() - 1, at_startup);
            let problem = Problem::new(FindingCode::WrongOwner, at_startup, text).dir(&dir.path).file(first.name);
            let next = next_step(user, &dir.path, &top_level, looks_like_log_dir);
            problems.push(problem.next(next).fix(fixable.iter().map(|denied| dir_fix(user, denied))));
        }
        for log in &dir.partitions {
            let denied = denied_in_partition(user, log);
            let Some(first) = denied.first() else { continue };
            // In an unwritable directory Kafka cannot delete old snapshots, which is an I/O error in the middle of
            // recovery. A file that it cannot use fails earlier than that.
            let needs_recovery = !dir.is_clean() && !log.segments_to_scan().is_empty();
            let is_only_dir_unwritable =
                denied.iter().all(|denied| denied.name == ".") && user.has_access(log.access, READ | SEARCH);
            let at_startup = if log.is_metadata_log() {
                StartupEffect::Exits
            } else if needs_recovery && is_only_dir_unwritable && facts.empties_on_io_error() {
                StartupEffect::EmptiesSegments
            } else {
                dir_failure_effect(facts, &dir.path)
            };
            let fixable = if looks_like_log_dir { denied.as_slice() } else { &[] };
            let text = denial_text(user, first, denied.len() - 1, at_startup);
            let problem =
                Problem::new(FindingCode::WrongOwner, at_startup, text).dir(&dir.path).partition(&log.dir_name);
            let problem = problem.file(first.name).fix(fixable.iter().map(|denied| partition_fix(user, denied)));
            problems.push(problem.next(next_step(user, &dir.path.join(&log.dir_name), &denied, looks_like_log_dir)));
        }
    }
    problems
}

fn denial_text(user: &StartupUser, first: &Denied<'_>, other_files: usize, at_startup: StartupEffect) -> String {
    let what = if first.name == "." { "The directory" } else { first.name };
    let others = if other_files == 0 { String::new() } else { format!(" and {}", counted(other_files, "other file")) };
    format!(
        "{what}{others} cannot be {} by {} (uid {}, {}): the owner is uid {} and the mode is \
         {:o}. {}.",
        if user.has_access(first.access, READ) { "changed" } else { "read" },
        user.name,
        user.uid,
        user.source,
        first.access.uid,
        first.access.mode & 0o7777,
        effect_text(at_startup)
    )
}

fn next_step(user: &StartupUser, dir: &Path, denied: &[Denied<'_>], looks_like_log_dir: bool) -> String {
    let command = chown_command(Some(user), dir, denied);
    if looks_like_log_dir {
        format!("Run {} to change the owner, or run: {command}", CommandLine::preflight().fix())
    } else {
        format!("The log dir has no {META_PROPERTIES}. If it really is Kafka's, run: {command}")
    }
}

/// Returns the owner as `chown` takes it. `NAME:` means the login group, which a bare uid does not have.
pub(super) fn chown_owner(user: Option<&StartupUser>) -> String {
    match user {
        None => "BROKER_USER:".to_owned(),
        Some(user) if user.name.parse::<u32>().is_err() => format!("{}:", shell::quote(&user.name)),
        Some(user) => match user.gids.first() {
            Some(gid) => format!("{}:{gid}", user.uid),
            None => user.uid.to_string(),
        },
    }
}

/// Returns the command that gives the `denied` files in `dir` to the broker's user.
fn chown_command(user: Option<&StartupUser>, dir: &Path, denied: &[Denied<'_>]) -> String {
    let dir = shell::quote(dir);
    // With the slash, `chown -R` follows a dir that is a symbolic link.
    let mut command = format!("chown -R {} {dir}/", chown_owner(user));
    let owner_lacks_bits = |file: &Denied<'_>| (file.access.mode >> 6) & file.needed != file.needed;
    if denied.iter().any(owner_lacks_bits) {
        let _ = write!(command, " && chmod -R u+rwX {dir}/");
    }
    command
}

/// Returns the cause and the command if the broker's user cannot write to the log dir itself.
///
/// An unknown user is assumed not to be root, because a new volume belongs to root and few brokers run as root.
pub(super) fn unwritable_advice(facts: &StartupFacts, dir: &LogDirFacts) -> Option<(String, String)> {
    let access = dir.access;
    let needed = READ | WRITE | SEARCH;
    let is_writable_without_root = access.mode & 0o022 != 0 || (access.uid != 0 && access.mode & 0o200 != 0);
    let cause = match &facts.user {
        Some(user) if user.has_access(access, needed) => return None,
        Some(user) => format!("The broker's user {} cannot write to the directory.", user.name),
        None if is_writable_without_root => return None,
        None => "The directory is not writable for any user but root. No unit, process or file shows the broker's \
                 user, so put its name in place of BROKER_USER."
            .to_owned(),
    };
    let denied = Denied { name: ".", access, needed };
    Some((cause, chown_command(facts.user.as_ref(), &dir.path, &[denied])))
}
