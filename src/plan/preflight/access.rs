//! Checks that the broker's user has the file permissions that startup needs.

use std::fmt::Write as _;
use std::path::Path;

use super::facts::{DirListing, LogDirFacts, OwnerAndMode, PartitionFacts, StartupFacts, StartupUser};
use super::problem::{Fix, Problem, StartupEffect, effect_text, offline};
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
    /// The required permission bits. A fix adds them to the owner's mode.
    wanted: u32,
}

/// Returns the permission bits that startup needs on a file in a partition directory, or on `.` for the directory.
fn wanted_of(name: &str) -> u32 {
    match PartitionFile::parse(name) {
        _ if name == "." => READ | WRITE | SEARCH,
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
    (name == "." || !user.may(access, READ | WRITE)) && !user.may(access, wanted_of(name))
}

fn denied_in_partition<'a>(user: &StartupUser, log: &'a PartitionFacts) -> Vec<Denied<'a>> {
    let files = log.entries.iter().filter(|entry| entry.kind == EntryKind::File);
    let all = std::iter::once((".", log.access)).chain(files.map(|entry| (entry.name.as_str(), entry.access)));
    let denied = all.filter(|(name, access)| is_denied_in_partition(user, name, *access));
    denied.map(|(name, access)| Denied { name, access, wanted: wanted_of(name) }).collect()
}

fn denied_at_top_level<'a>(user: &StartupUser, dir: &'a LogDirFacts) -> Vec<Denied<'a>> {
    let mut refused = Vec::new();
    if !user.may(dir.access, READ | WRITE | SEARCH) {
        refused.push(Denied { name: ".", access: dir.access, wanted: READ | WRITE | SEARCH });
    }
    for entry in &dir.entries {
        let wanted = match entry.name.as_str() {
            ".lock" => READ | WRITE,
            META_PROPERTIES | ".kafka_cleanshutdown" => READ,
            name if name.ends_with("-checkpoint") => READ,
            _ => continue,
        };
        if entry.kind == EntryKind::File && !user.may(entry.access, wanted) {
            refused.push(Denied { name: &entry.name, access: entry.access, wanted });
        }
    }
    refused
}

pub(super) fn owner_of(access: OwnerAndMode) -> FileOwner {
    FileOwner { uid: access.uid, gid: access.gid, mode: access.mode, attributes: Vec::new() }
}

/// Returns the fixed owner and mode: the broker's user, with the permission bits that startup needs.
fn repaired_owner(user: &StartupUser, refused: &Denied<'_>) -> FileOwner {
    FileOwner {
        uid: user.uid,
        gid: user.gids.first().copied().unwrap_or(refused.access.gid),
        mode: refused.access.mode | (refused.wanted << 6),
        attributes: Vec::new(),
    }
}

const REASON: &str = "the broker's user needs write access";

fn dir_fix(user: &StartupUser, refused: &Denied<'_>) -> Fix {
    Fix::Dir(DirRepair::SetOwner {
        file: refused.name.to_owned(),
        from: owner_of(refused.access),
        to: repaired_owner(user, refused),
        reason: REASON.to_owned(),
    })
}

fn step(user: &StartupUser, refused: &Denied<'_>) -> Fix {
    let from = Box::new(owner_of(refused.access));
    let to = Box::new(repaired_owner(user, refused));
    Fix::Log(Step::new(refused.name, StepAction::SetOwner { from, to }, Quarantine::Regenerable, REASON))
}

/// Reports each log dir and partition with a file that the broker's user cannot use, and the fix that changes its
/// owner. The effect depends on the place: Kafka exits for the metadata log, Kafka 4 empties the segments that it
/// recovers in an unwritable directory, and otherwise the log dir fails.
pub(super) fn owner(facts: &StartupFacts) -> Vec<Problem> {
    let Some(user) = &facts.user else {
        return Vec::new();
    };
    let mut problems = Vec::new();
    // Another rule reports a log dir that is missing or not a directory.
    let is_dir = |dir: &&LogDirFacts| !matches!(dir.state, DirListing::Missing | DirListing::NotADir);
    // A dir that could not even be examined has no known owner or mode.
    let is_known = |dir: &&LogDirFacts| dir.state == DirListing::Listed || dir.access != OwnerAndMode::default();
    for dir in facts.dirs.iter().filter(is_dir).filter(is_known) {
        // The broker's user may be able to edit log.dirs, and must not be given any directory that it names.
        let is_log_dir = dir.state != DirListing::Listed || dir.entry(META_PROPERTIES).is_some();
        let top_level = denied_at_top_level(user, dir);
        if let Some(first) = top_level.first() {
            let at_startup = offline(facts, &dir.path);
            let fixable = if is_log_dir { top_level.as_slice() } else { &[] };
            problems.push(
                Problem::new(FindingCode::WrongOwner, at_startup, text(user, first, top_level.len(), at_startup))
                    .dir(&dir.path)
                    .file(first.name)
                    .next(next_step(user, &dir.path, &top_level, is_log_dir))
                    .fix(fixable.iter().map(|refused| dir_fix(user, refused))),
            );
        }
        for log in &dir.partitions {
            let refused = denied_in_partition(user, log);
            let Some(first) = refused.first() else {
                continue;
            };
            // In an unwritable directory Kafka cannot delete old snapshots, which is an I/O error in the middle of
            // recovery. An unreadable file fails earlier than that.
            let unreadable = refused.iter().any(|refused| refused.name != "." && !user.may(refused.access, READ));
            let in_recovery = !dir.is_clean() && !log.scanned().is_empty() && !unreadable;
            let dir_only = refused.iter().all(|refused| refused.name == ".") && user.may(log.access, READ | SEARCH);
            let at_startup = if log.is_metadata_log() {
                StartupEffect::Exits
            } else if in_recovery && dir_only && facts.empties_on_io_error() {
                StartupEffect::EmptiesSegments
            } else {
                offline(facts, &dir.path)
            };
            let fixable = if is_log_dir { refused.as_slice() } else { &[] };
            problems.push(
                Problem::new(FindingCode::WrongOwner, at_startup, text(user, first, refused.len(), at_startup))
                    .dir(&dir.path)
                    .partition(&log.dir_name)
                    .file(first.name)
                    .next(next_step(user, &dir.path.join(&log.dir_name), &refused, is_log_dir))
                    .fix(fixable.iter().map(|refused| step(user, refused))),
            );
        }
    }
    problems
}

fn text(user: &StartupUser, first: &Denied<'_>, count: usize, at_startup: StartupEffect) -> String {
    let what = if first.name == "." { "The directory" } else { first.name };
    let others = match count {
        0 | 1 => String::new(),
        _ => format!(" and {}", counted(count - 1, "other file")),
    };
    format!(
        "{what}{others} cannot be {} by {} (uid {}, {}): the owner is uid {} and the mode is \
         {:o}. {}.",
        if user.may(first.access, READ) { "changed" } else { "read" },
        user.name,
        user.uid,
        user.source,
        first.access.uid,
        first.access.mode & 0o7777,
        effect_text(at_startup)
    )
}

fn next_step(user: &StartupUser, dir: &Path, refused: &[Denied<'_>], is_log_dir: bool) -> String {
    let command = chown_command(Some(user), dir, refused);
    if is_log_dir {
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

/// Returns the command that gives the `refused` files in `dir` to the broker's user.
fn chown_command(user: Option<&StartupUser>, dir: &Path, refused: &[Denied<'_>]) -> String {
    let dir = shell::quote(dir);
    // With the slash, `chown -R` follows a dir that is a symbolic link.
    let mut command = format!("chown -R {} {dir}/", chown_owner(user));
    if refused.iter().any(|denied| (denied.access.mode >> 6) & denied.wanted != denied.wanted) {
        let _ = write!(command, " && chmod -R u+rwX {dir}/");
    }
    command
}

/// Returns the cause and the command if the broker's user cannot write to the log dir itself.
///
/// An unknown user is assumed not to be root, because a new volume belongs to root and few brokers run as root.
pub(super) fn unwritable(facts: &StartupFacts, dir: &LogDirFacts) -> Option<(String, String)> {
    let access = dir.access;
    let wanted = READ | WRITE | SEARCH;
    let cause = match &facts.user {
        Some(user) if user.may(access, wanted) => return None,
        Some(user) => format!("The broker's user {} cannot write to the directory.", user.name),
        None if access.mode & 0o022 != 0 || (access.uid != 0 && access.mode & 0o200 != 0) => {
            return None;
        }
        None => "The directory is not writable for any user but root. No unit, process or file shows the broker's \
                 user, so put its name in place of BROKER_USER."
            .to_owned(),
    };
    let denied = Denied { name: ".", access, wanted };
    Some((cause, chown_command(facts.user.as_ref(), &dir.path, &[denied])))
}
