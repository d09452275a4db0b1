//! Checks before a startup that each log dir exists, is mounted and writable, and is not locked by another process.

use std::path::Path;

use super::facts::{DirListing, ExpectedMount, LockFacts, LogDirFacts, StartupFacts, VolumeBacking};
use super::identity::format_command;
use super::problem::{Problem, StartupEffect, dir_failure_effect, effect_text};
use crate::format::file_name::LOCK;
use crate::log::FindingCode;
use crate::terms::{CommandLine, shell};

/// Reports a `.lock` that is held, and notes that one that is not held is harmless.
pub(super) fn check_locks(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let problem = match &dir.lock {
            LockFacts::Absent | LockFacts::Unknown => continue,
            LockFacts::Free => {
                let text = "The .lock file is not held and is harmless. A killed broker leaves it behind.";
                Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text).next("No action is needed.")
            }
            LockFacts::Held(pid) => {
                let who = pid.map_or_else(|| "an unknown process".to_owned(), |pid| format!("process {pid}"));
                let text = format!(
                    ".lock is held by {who}. Kafka will exit after about 10 s with \"Failed to \
                     acquire lock\", before it touches any partition."
                );
                let find = match pid {
                    Some(pid) => &format!("Identify the process (ps -fp {pid})"),
                    None => "Find the process (fuser -v on the log dir, or other containers on the volume)",
                };
                let next = format!("{find} and stop it. Deleting the file does not help.");
                Problem::new(FindingCode::LockHeld, StartupEffect::Exits, text).next(next)
            }
        };
        problems.push(problem.dir(&dir.path).file(LOCK));
    }
    problems
}

fn mount_containing<'a>(facts: &'a StartupFacts, path: &Path) -> Option<&'a ExpectedMount> {
    let containing = facts.host.mounts.iter().filter(|mount| path.starts_with(&mount.mount_point));
    containing.max_by_key(|mount| mount.mount_point.components().count())
}

/// Reports log dirs whose volume is configured but not mounted.
pub(super) fn check_mounts(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let Some(mount) = mount_containing(facts, &dir.path).filter(|mount| !mount.is_mounted) else { continue };
        let symptom = match &dir.listing {
            DirListing::Listed if dir.entries.is_empty() => "The mount point is empty",
            DirListing::Listed => "The files there are on the underlying volume",
            _ => "The log dir does not exist",
        };
        let cause = mount.error.as_ref().map_or_else(String::new, |error| format!(" ({error})"));
        let text = format!(
            "{} ({}) is not mounted at {}{cause}. {symptom}. Kafka will exit with \"No \
             `meta.properties` found\" or write to the wrong volume.",
            mount.source,
            mount.reported_by,
            mount.mount_point.display()
        );
        let mount_point = shell::quote(&mount.mount_point);
        let next = format!(
            "Run mount {mount_point}, and do not format it. To see why the mount failed, check dmesg and \
             journalctl -b -u '*.mount'."
        );
        problems.push(Problem::new(FindingCode::NotMounted, StartupEffect::Exits, text).dir(&dir.path).next(next));
    }
    problems
}

/// Reports log dirs that cannot be listed or are on temporary storage.
pub(super) fn check_log_dirs(facts: &StartupFacts) -> Vec<Problem> {
    let setting = log_dirs_location(facts);
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let dir_failure = dir_failure_effect(facts, &dir.path);
        let (at_startup, text, next) = match &dir.listing {
            // Without a configuration file, ZooKeeper mode is only a guess, and a KRaft node would exit.
            DirListing::Listed if dir.entries.is_empty() && !facts.config.is_kraft() => (
                if facts.config.file.is_some() { StartupEffect::FailsLater } else { StartupEffect::Exits },
                "The log dir is empty. Only a broker in ZooKeeper mode starts on it.".to_owned(),
                "Check that its volume is mounted.".to_owned(),
            ),
            DirListing::Listed => {
                problems.extend(temporary_storage_problem(dir));
                continue;
            }
            // The data is probably elsewhere, so formatting this dir would start an empty broker.
            DirListing::Missing if facts.config.default_log_dir.as_ref() == Some(&dir.path) => (
                if facts.config.is_kraft() { StartupEffect::Exits } else { StartupEffect::FailsLater },
                "The log dir does not exist. It is Kafka's default, because Kafka finds no log.dirs in the configuration."
                    .to_owned(),
                "Set log.dirs to the directories with the broker's data. If the file has that setting, correct its \
                 spelling, or save the file as UTF-8 without a byte order mark."
                    .to_owned(),
            ),
            DirListing::Missing if facts.config.is_kraft() => (
                StartupEffect::Exits,
                "The log dir does not exist. Kafka will exit with \"No `meta.properties` found\".".to_owned(),
                format!(
                    "Mount its volume, or remove it from log.dirs{setting}. For a new disk, run: {}",
                    format_command(facts)
                ),
            ),
            DirListing::Missing => (
                StartupEffect::FailsLater,
                "The log dir does not exist. Kafka will create it at startup.".to_owned(),
                "Check that its volume is mounted.".to_owned(),
            ),
            DirListing::NotADir => (
                dir_failure,
                format!("The log dir is not a directory. {}.", effect_text(dir_failure)),
                "Check what is at this path.".to_owned(),
            ),
            DirListing::Unreadable(cause) => (
                dir_failure,
                format!("{cause}. {}.", effect_text(dir_failure)),
                format!("Check dmesg for disk errors. To start without this dir, remove it from log.dirs{setting}."),
            ),
        };
        let problem = Problem::new(FindingCode::LogDir, at_startup, text).caused_by(dir.listing.error());
        problems.push(problem.dir(&dir.path).next(next));
    }
    problems
}

/// Returns where `log.dirs` is set, as in ` (server.properties line 7)`, or nothing if that is unknown.
fn log_dirs_location(facts: &StartupFacts) -> String {
    match (&facts.config.file, facts.config.log_dirs_line) {
        (Some(file), Some(line)) => format!(" ({} line {line})", file.display()),
        _ => String::new(),
    }
}

fn temporary_storage_problem(dir: &LogDirFacts) -> Option<Problem> {
    let volume = dir.volume.as_ref();
    let why = if dir.path.starts_with("/tmp") {
        "is under /tmp, which the system cleans up"
    } else if volume.is_some_and(|volume| volume.backing == VolumeBacking::Memory) {
        "is in memory and will be lost when the host reboots"
    } else {
        return None;
    };
    let problem = Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, format!("The log dir {why}."));
    Some(problem.dir(&dir.path).next("Set log.dirs to a directory on a persistent disk."))
}

pub(super) fn check_read_only(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let Some(volume) = dir.volume.as_ref().filter(|volume| volume.read_only) else { continue };
        let at_startup = dir_failure_effect(facts, &dir.path);
        let mount = volume.mount_point.display();
        let text = format!("{mount} is mounted read-only. {}.", effect_text(at_startup));
        let next = format!(
            "Check for a disk error with dmesg | grep -i 'remount\\|error'. If there is one, copy the partitions to \
             another disk with {} before you run fsck. Otherwise run: mount -o remount,rw {}",
            CommandLine::evacuate(),
            shell::quote(&volume.mount_point)
        );
        problems.push(Problem::new(FindingCode::ReadOnlyVolume, at_startup, text).dir(&dir.path).next(next));
    }
    problems
}

/// Reports mount options and file systems that make a crash more costly.
pub(super) fn check_mount_options(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let Some(volume) = &dir.volume else { continue };
        let has_option = |option: &str| volume.options.split(',').any(|present| present == option);
        let mount = volume.mount_point.display();
        let mut report = |state: &str, next: &str| {
            let problem =
                Problem::new(FindingCode::HostAdvice, StartupEffect::FailsLater, format!("{mount} is {state}."));
            problems.push(problem.dir(&dir.path).next(next));
        };
        if volume.backing == VolumeBacking::Network {
            let fs_type = &volume.fs_type;
            let state = format!("{fs_type}, where locks and renames of open files do not work as Kafka expects");
            report(&state, "Put log dirs on local disks.");
        }
        if has_option("nobarrier") || has_option("barrier=0") {
            let state = "mounted with nobarrier. A power loss can leave incomplete or zeroed segment ends";
            report(state, "Mount it with barriers.");
        }
        if has_option("data=writeback") {
            let state = "mounted with data=writeback. A power loss can leave stale data in new files";
            report(state, "Mount it with data=ordered.");
        }
        if has_option("sync") {
            let state = "mounted with sync. Every write waits for the disk, which also slows startup";
            report(state, "Mount it without sync.");
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::preflight::facts::{LogDirVolume, MetadataStore};
    use crate::plan::preflight::testing::{facts, log_dir};

    #[test]
    fn only_a_log_dir_that_the_configuration_names_may_be_formatted() {
        for is_default in [false, true] {
            let missing = LogDirFacts { listing: DirListing::Missing, ..log_dir("/tmp/kafka-logs", false, Vec::new()) };
            let mut facts = facts(vec![missing]);
            facts.config.metadata = MetadataStore::Quorum;
            facts.config.default_log_dir = is_default.then(|| "/tmp/kafka-logs".into());
            let [problem] = check_log_dirs(&facts).try_into().unwrap();
            assert_eq!(problem.at_startup, StartupEffect::Exits);
            assert_eq!(problem.finding.next.contains("kafka-storage.sh format"), !is_default, "{problem:?}");
        }
    }

    #[test]
    fn risky_mount_options_are_reported() {
        for (options, backing, wanted) in [
            ("rw,async,dirsync,barrier=1", VolumeBacking::Disk, vec![]),
            ("rw,barrier=0", VolumeBacking::Disk, vec!["with nobarrier"]),
            ("sync,data=writeback", VolumeBacking::Disk, vec!["with data=writeback", "with sync"]),
            ("rw", VolumeBacking::Network, vec!["locks and renames"]),
        ] {
            let mut dir = log_dir("/a", true, Vec::new());
            dir.volume = Some(LogDirVolume {
                device: 1,
                mount_point: "/a".into(),
                fs_type: String::new(),
                options: options.to_owned(),
                read_only: false,
                backing,
                available: 0,
                free: 0,
                block_size: 4096,
                free_inodes: None,
            });
            let found = check_mount_options(&facts(vec![dir]));
            assert_eq!(found.len(), wanted.len(), "{options}");
            for (problem, word) in found.iter().zip(wanted) {
                assert!(problem.finding.text.contains(word), "{problem:?}");
            }
        }
    }
}
