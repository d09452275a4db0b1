//! Remembers which partitions forbade the start. A startup leaves no time to read their batches again.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::check::CheckFacts;
use crate::check::facts::CutAhead;
use crate::check::health::startup::{Hazard, Reach};
use crate::check::report::HostReport;
use crate::check::verdict::Assessment;
use crate::check::verdict::Impact;
use crate::disk::{Storage as _, files, unless_hung};
use crate::format::checksum::crc32c;
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::host::Host;
use crate::host::HostAccess;
use crate::host::Presence;
use crate::log::Finding;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{Cause, Copies, LossEntry};
use crate::plan::preflight::CheckSources;
use crate::plan::preflight::{METADATA_LOG_DIR, Problem, ProblemKind};
use crate::present::start_verdict::cause_statements;
use crate::terms::{Offset, limits};

/// How many partitions are remembered. One is reason enough to stop a startup.
const MAX_BANS: usize = 64;

/// What the last scan of the stopped broker held against a start.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Bans {
    /// The last job before the scan. A later one may have repaired or accepted any loss.
    job: Option<String>,
    partitions: Vec<Ban>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Ban {
    name: String,
    dir: PathBuf,
    file: Option<String>,
    reason: String,
    stamp: Option<u32>,
    /// A leader that did not answer then lifts the ban if it has the records before this offset.
    copy_until: Option<Offset>,
    /// The damage at which startup truncates the log, and what that deletes.
    cut: Option<(Finding, LossEntry)>,
}

impl Bans {
    /// Takes the bans from the report of a scan, and stores them if that is possible.
    pub(super) fn record(host: &Host, report: &HostReport) -> Option<Self> {
        let mut problems: BTreeMap<&str, Vec<Problem>> = BTreeMap::new();
        for problem in &report.problems {
            let Some(name) = problem.partition.as_deref() else {
                continue;
            };
            // The rules find the other fatal problems during the startup too.
            let is_in_batches = problem.kind == ProblemKind::Log || name == METADATA_LOG_DIR;
            let impact = Impact::of(problem);
            if impact == Impact::DataLoss || impact == Impact::Fatal && is_in_batches {
                problems.entry(name).or_default().push(problem.clone());
            }
        }
        let bans = problems.values().filter_map(|problems| Ban::of(host, problems, report));
        let partitions: Vec<_> = bans.take(MAX_BANS).collect();
        let bans = (!partitions.is_empty()).then(|| Self { job: last_job(host), partitions });
        if let Some(file) = file(host)
            && host.context().forbidden().is_none()
        {
            // Without the file, only the preflight rules judge a startup.
            let _ = files::remove_file(&file);
            if let Some(Ok(bytes)) = bans.as_ref().map(serde_json::to_vec) {
                let _ = file.parent().map(|dir| files::create_dir_all(dir, 0o700));
                let _ = files::replace(&file, &bytes, 0o600);
            }
        }
        bans
    }

    pub(super) fn load(host: &Host) -> Option<Self> {
        let file = files::open(&file(host)?).ok()?;
        let mut bytes = Vec::new();
        file.take(limits::SMALL_FILE.bytes()).read_to_end(&mut bytes).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// Returns the bans whose partitions neither Kafka nor the operator has changed.
    fn unchanged(&self, host: &Host) -> Vec<&Ban> {
        let is_current = self.job == last_job(host);
        let bans = self.partitions.iter();
        bans.filter(|ban| is_current && ban.stamp.is_some() && ban.stamp == ban.read_stamp(host)).collect()
    }

    /// Adds the cuts that are still ahead to the facts of a starting broker, whose listing has their damage as unread.
    pub(super) fn add_cuts(&self, host: &Host, facts: &mut CheckFacts, listing: &RecoveryPlan) {
        for ban in self.unchanged(host) {
            let Some((finding, lost)) = &ban.cut else {
                continue;
            };
            let cut =
                CutAhead { partition: ban.name.clone(), first_offset: lost.first_offset, finding: finding.clone() };
            if listing
                .partitions()
                .any(|log| log.findings.iter().any(|finding| cut.removes(Some(&log.dir_name), finding)))
            {
                facts
                    .loss
                    .entries
                    .retain(|entry| entry.partition != ban.name || entry.first_offset < lost.first_offset);
                facts.loss.merge([lost.clone()]);
                facts.cuts_ahead.push(cut);
            }
        }
    }

    /// Returns a ban that still holds.
    pub(super) fn remaining(&self, host: &Host) -> Option<Hazard> {
        let unchanged = self.unchanged(host);
        unchanged.first()?;
        let ban = unchanged.iter().find(|ban| ban.copy_until.is_none()).or_else(|| {
            // The cluster sees a broker that is still loading as down.
            let mut stopped = host.with_access(HostAccess::PLAN);
            stopped.presence = Presence::Down;
            let cluster = stopped.cluster();
            let has_copy = |ban: &Ban| {
                let proof = cluster?.proof(DirName::parse(&ban.name).partition()?)?;
                Some(proof.covers(ban.copy_until?))
            };
            unchanged.iter().find(|ban| has_copy(ban) != Some(true))
        })?;
        Some(Hazard { reason: format!("The last check found that {}.", ban.reason), reach: Reach::Loading })
    }
}

impl Ban {
    /// Sums up the `problems` of one partition.
    fn of(host: &Host, problems: &[Problem], report: &HostReport) -> Option<Self> {
        let first = problems.first()?;
        let name = first.partition.clone()?;
        let mut dirs = host.log_dirs.iter();
        let dir = first.dir.as_ref().or_else(|| dirs.find(|dir| dir.join(&name).exists()))?;
        let lost = || report.loss.entries.iter().filter(|entry| entry.partition == name);
        let may_have_copy = lost().all(|entry| entry.other_copies != Copies::None)
            && problems.iter().all(|problem| Impact::of(problem) == Impact::DataLoss);
        let ends = lost().filter_map(|entry| entry.last_offset.map(|last| last.plus(1)).or(entry.first_offset));
        let mut findings = problems.iter().map(|problem| &problem.finding);
        let cut = findings.find(|finding| finding.is_cut() && finding.damage.is_some());
        let tail = lost().find(|entry| entry.cause == Cause::StartupRecovery && entry.first_offset.is_some());
        // The groups of a large cluster would not fit in the file.
        let tail = tail.map(|entry| LossEntry { groups: Vec::new(), groups_complete: false, ..entry.clone() });
        let mut ban = Self {
            cut: cut.cloned().zip(tail),
            copy_until: if may_have_copy { ends.max() } else { None },
            reason: cause_statements(&Assessment::of(problems.iter(), &CheckSources::default())).join(". "),
            file: first.finding.file.clone(),
            dir: dir.clone(),
            stamp: None,
            name,
        };
        ban.stamp = ban.read_stamp(host);
        Some(ban)
    }

    /// Returns a checksum of the sizes and times of the partition's segments. It includes the high watermarks, which a
    /// broker rewrites once it is up.
    fn read_stamp(&self, host: &Host) -> Option<u32> {
        let partition = self.dir.join(&self.name);
        let entries = host.disk().list(&partition).unwrap_or_default();
        let names = entries.iter().map(|entry| &entry.name);
        let names = names.filter(|name| PartitionFile::parse(name).is_log() || self.file.as_ref() == Some(*name));
        let mut paths: Vec<_> = names.map(|name| partition.join(name)).collect();
        unless_hung(&self.dir, move |dir: &Path| {
            paths.push(dir.join(HIGH_WATERMARK_CHECKPOINT));
            let stats = paths.iter().filter_map(|path| path.metadata().ok());
            stats.fold(0_u32, |sum, file| {
                let stat = format!("{} {} {} {}", file.ino(), file.len(), file.ctime(), file.ctime_nsec());
                sum.wrapping_add(crc32c(stat.as_bytes()))
            })
        })
    }
}

fn last_job(host: &Host) -> Option<String> {
    Some(host.last_job(host.context())?.id.to_string())
}

/// Returns the file of this broker in the state dir.
fn file(host: &Host) -> Option<PathBuf> {
    let state_dir = &host.context().settings.state_dir.as_ref()?.value;
    let dirs = &host.log_dirs;
    let id = crc32c(dirs.first()?.as_os_str().as_bytes());
    let is_outside = dirs.iter().all(|dir| !state_dir.starts_with(dir));
    is_outside.then(|| state_dir.join(format!("do-not-start-{id:08x}.json")))
}
