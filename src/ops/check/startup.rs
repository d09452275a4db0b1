//! Checks whether a Kafka startup that is under way must be stopped. It reads at most one batch header of a segment.
//!
//! A *hazard* is a reason to stop the startup. A startup leaves no time to read batches again, so each scan of the
//! stopped broker stores its *bans*: the partitions whose damage forbade the start. A ban ends when its files change.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::check_rules;
use crate::check::CheckFacts;
use crate::check::facts::CutAhead;
use crate::check::health::startup::{Hazard, HazardStage, StartupCheck};
use crate::check::report::HostReport;
use crate::check::verdict::{StartAssessment, StartupImpact, is_unreadable};
use crate::disk::{Storage as _, files, unless_hung};
use crate::engine::estimate_crash_reads;
use crate::format::checksum::crc32c;
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::host::{BrokerCandidate, Host, HostAccess, HostBrokerState};
use crate::log::{Finding, FindingCode};
use crate::ops::Context;
use crate::ops::diagnosis::outage;
use crate::ops::service::stop_line;
use crate::ops::startup::probe::process_age_ms;
use crate::plan::loss::{LossCause, LossEntry, OtherCopies};
use crate::plan::preflight::{CheckSources, LogDirFacts, METADATA_LOG_DIR, Problem, ProblemKind, StartupEffect};
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::present::broker_verdict::cause_statements;
use crate::present::text::{finding_sentence, sentence};
use crate::terms::{Offset, limits};

/// The shortest pause between two checks of one startup.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// The pause is also this many times as long as the last check, which leaves the disk to Kafka.
const PAUSE_PER_CHECK: u32 = 30;

/// A node has joined a working quorum this many ms after its process began.
const JOIN_MS: i64 = 30_000;

/// How many bans are remembered. One is reason enough to stop a startup.
const MAX_BANS: usize = 64;

/// Returns the reasons to stop a startup: the fatal problems that the preflight rules find now, and the bans that still
/// apply. The stored bans come first, and `bans` is used if there are none.
pub(super) fn check_startup(host: &Host, by_rules: &[Problem], bans: Option<&Bans>) -> StartupCheck {
    // Kafka deletes and renames files while they are read.
    let fatal =
        by_rules.iter().filter(|problem| StartupImpact::of(problem) == StartupImpact::Fatal && !is_unreadable(problem));
    let mut hazards: Vec<_> = fatal.map(|problem| hazard(host, problem)).collect();
    hazards.dedup_by_key(|hazard| hazard.reach);
    if hazards.iter().all(|hazard| hazard.reach == HazardStage::Recovery) {
        let stored = Bans::load(host);
        hazards.extend(stored.as_ref().or(bans).and_then(|bans| bans.remaining(host)));
    }
    let estimate_reads =
        || estimate_crash_reads(host.disk(), &host.structure_spec(host.context()), host.crash_witness()?);
    StartupCheck {
        offline_read_bytes: if hazards.is_empty() { estimate_reads() } else { None },
        hazards,
        is_clean: host.startup().dirs.iter().filter(|dir| dir.has_logs).all(LogDirFacts::is_clean),
        stop_command: stop_line(host),
        pid: host.broker_state.pid(),
        lost_quorum: (process_age_ms(host) >= Some(JOIN_MS)).then(|| outage::diagnose_quorum(host)).flatten(),
    }
}

/// Turns a fatal problem into a hazard, with the stage of the startup until which stopping the broker helps.
fn hazard(host: &Host, problem: &Problem) -> Hazard {
    let harm = sentence(&harm_of(std::slice::from_ref(problem)));
    let cause = finding_sentence(problem.finding.statement());
    let startup = host.startup();
    let dir = startup.dirs.iter().find(|dir| problem.dir.as_ref() == Some(&dir.path));
    let volume = dir.filter(|dir| !dir.is_clean()).and_then(|dir| dir.volume.as_ref());
    let is_about_space = matches!(problem.finding.code, FindingCode::NoSpace | FindingCode::NoInodes);
    let reach = if problem.at_startup == StartupEffect::FailsLater {
        HazardStage::Whole
    } else if is_about_space && volume.is_some_and(|volume| volume.available > 0 && volume.free_inodes != Some(0)) {
        HazardStage::Recovery
    } else if is_about_space {
        HazardStage::Whole
    } else {
        HazardStage::Loading
    };
    Hazard { reason: format!("{harm} {cause}"), reach }
}

/// Describes what `problems` do to a startup, without a final period.
fn harm_of(problems: &[Problem]) -> String {
    cause_statements(&StartAssessment::of(problems.iter(), &CheckSources::default())).join(". ")
}

/// Repeats the check of a startup in a thread, until it is dropped.
#[derive(Debug)]
pub(crate) struct StartupChecker {
    _alive: Sender<()>,
}

impl StartupChecker {
    /// `bans` are those of a check in this process, which may not have been stored.
    pub(crate) fn start(
        context: &Context,
        host: &Host,
        bans: Option<Bans>,
        emit: impl Fn(StartupCheck) + Send + 'static,
    ) -> Self {
        let context = context.clone();
        let mut candidate = host.candidate.clone();
        // The limits that count are those of the new process.
        candidate.pid = host.broker_state.pid().or(candidate.pid);
        let (alive, dropped) = mpsc::channel();
        std::thread::spawn(move || {
            loop {
                let begin = Instant::now();
                if let Some(check) = check_once(&context, candidate.clone(), bans.as_ref()) {
                    emit(check);
                }
                let pause = MIN_PAUSE.max(begin.elapsed() * PAUSE_PER_CHECK);
                if dropped.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        Self { _alive: alive }
    }
}

fn check_once(context: &Context, candidate: BrokerCandidate, bans: Option<&Bans>) -> Option<StartupCheck> {
    let host = Host::open_in_any_state(context, candidate, HostAccess::STATUS)
        .ok()
        .filter(|host| host.broker_state.is_running())?;
    let _startup = host.startup();
    Some(check_startup(&host, &check_rules(&host).problems, bans))
}

/// The partitions in which the last scan of the stopped broker found damage that forbids a start.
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
    /// The result of `read_stamp` at the scan. The ban ends when that changes.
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
            let impact = StartupImpact::of(problem);
            if impact == StartupImpact::DataLoss || impact == StartupImpact::Fatal && is_in_batches {
                problems.entry(name).or_default().push(problem.clone());
            }
        }
        let bans = problems.values().filter_map(|problems| Ban::of(host, problems, report));
        let partitions: Vec<_> = bans.take(MAX_BANS).collect();
        let bans = (!partitions.is_empty()).then(|| Self { job: last_job(host), partitions });
        if let Some(file) = bans_file(host)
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
        let file = files::open(&bans_file(host)?).ok()?;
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

    /// Adds to `facts` the truncations that the starting broker has yet to make, with their losses from the last scan.
    /// The `listing` reads no batch, so it cannot count those losses itself.
    pub(super) fn add_cuts(&self, host: &Host, facts: &mut CheckFacts, listing: &RecoveryPlan) {
        for ban in self.unchanged(host) {
            let Some((finding, lost)) = &ban.cut else {
                continue;
            };
            let cut =
                CutAhead { partition: ban.name.clone(), first_offset: lost.first_offset, finding: finding.clone() };
            let is_cut =
                |log: &PartitionPlan| log.findings.iter().any(|finding| cut.removes(Some(&log.dir_name), finding));
            if listing.partitions().any(is_cut) {
                let entries = &mut facts.loss.entries;
                entries.retain(|entry| entry.partition != ban.name || entry.first_offset < lost.first_offset);
                facts.loss.merge([lost.clone()]);
                facts.cuts_ahead.push(cut);
            }
        }
    }

    /// Returns the hazard of a ban whose files are unchanged, unless the leader has the records of every such ban.
    fn remaining(&self, host: &Host) -> Option<Hazard> {
        let unchanged = self.unchanged(host);
        unchanged.first()?;
        let ban = unchanged.iter().find(|ban| ban.copy_until.is_none()).or_else(|| {
            // The cluster sees a broker that is still loading as down.
            let mut stopped = host.with_access(HostAccess::PLAN);
            stopped.broker_state = HostBrokerState::Down;
            let cluster = stopped.cluster();
            let has_copy = |ban: &Ban| {
                let proof = cluster?.proof(DirName::parse(&ban.name).partition()?)?;
                Some(proof.covers(ban.copy_until?))
            };
            unchanged.iter().find(|ban| has_copy(ban) != Some(true))
        })?;
        Some(Hazard { reason: format!("The last check found that {}.", ban.reason), reach: HazardStage::Loading })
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
        let may_have_copy = lost().all(|entry| entry.other_copies != OtherCopies::None)
            && problems.iter().all(|problem| StartupImpact::of(problem) == StartupImpact::DataLoss);
        let ends = lost().filter_map(|entry| entry.last_offset.map(|last| last.plus(1)).or(entry.first_offset));
        let mut findings = problems.iter().map(|problem| &problem.finding);
        let cut = findings.find(|finding| finding.is_cut() && finding.damage.is_some());
        let tail = lost().find(|entry| entry.cause == LossCause::StartupRecovery && entry.first_offset.is_some());
        // The groups of a large cluster would not fit in the file.
        let tail = tail.map(|entry| LossEntry { groups: Vec::new(), groups_complete: false, ..entry.clone() });
        let mut ban = Self {
            cut: cut.cloned().zip(tail),
            copy_until: if may_have_copy { ends.max() } else { None },
            reason: harm_of(problems),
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

fn bans_file(host: &Host) -> Option<PathBuf> {
    let state_dir = host.context().state_path()?;
    let dirs = &host.log_dirs;
    let id = crc32c(dirs.first()?.as_os_str().as_bytes());
    let is_outside = dirs.iter().all(|dir| !state_dir.starts_with(dir));
    is_outside.then(|| state_dir.join(format!("do-not-start-{id:08x}.json")))
}
