//! Checks whether a Kafka startup that is under way must be stopped. It reads at most one batch header of a segment.
//!
//! A *hazard* is a reason to stop the startup. A startup leaves no time to read batches again, so each scan of the
//! stopped broker stores a *start ban* for each partition whose damage forbids the start, until its files change.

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
use crate::check::health::startup::{HazardStage, StartupCheck, StartupHazard};
use crate::check::report::HostReport;
use crate::check::verdict::{StartAssessment, StartupImpact, is_unreadable};
use crate::disk::{Storage as _, files, unless_hung};
use crate::engine::estimate_reads_with_shortcuts;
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
const PAUSE_FACTOR: u32 = 30;

/// A node has joined a working quorum this many ms after its process began.
const QUORUM_JOIN_MS: i64 = 30_000;

/// How many start bans are remembered. One is reason enough to stop a startup.
const MAX_BANS: usize = 64;

/// Returns the reasons to stop a startup: the fatal problems that the preflight rules find now, and the start bans that
/// still apply. Those are read from the state dir, and `unstored` is used if none are stored.
pub(super) fn check_startup(host: &Host, by_rules: &[Problem], unstored: Option<&StartBans>) -> StartupCheck {
    // An unreadable file is no hazard, because Kafka deletes and renames files while they are read.
    let fatal =
        by_rules.iter().filter(|problem| StartupImpact::of(problem) == StartupImpact::Fatal && !is_unreadable(problem));
    let mut hazards: Vec<_> = fatal.map(|problem| hazard_of(host, problem)).collect();
    hazards.dedup_by_key(|hazard| hazard.stage);
    // A `Recovery` hazard applies only if Kafka runs a log recovery, so a start ban may still be the only reason.
    if hazards.iter().all(|hazard| hazard.stage == HazardStage::Recovery) {
        let stored = StartBans::load(host);
        hazards.extend(stored.as_ref().or(unstored).and_then(|bans| bans.remaining_hazard(host)));
    }
    let estimate_reads =
        || estimate_reads_with_shortcuts(host.disk(), &host.structure_spec(host.context()), host.crash_witness()?);
    StartupCheck {
        offline_read_bytes: if hazards.is_empty() { estimate_reads() } else { None },
        hazards,
        has_clean_shutdown: host.startup_facts().dirs.iter().filter(|dir| dir.has_logs).all(LogDirFacts::is_clean),
        stop_command: stop_line(host),
        pid: host.broker_state.pid(),
        lost_quorum: (process_age_ms(host) >= Some(QUORUM_JOIN_MS)).then(|| outage::diagnose_quorum(host)).flatten(),
    }
}

/// Turns a fatal problem into a hazard, with the stage of the startup until which stopping the broker helps.
fn hazard_of(host: &Host, problem: &Problem) -> StartupHazard {
    let harm = sentence(&harm_text(std::slice::from_ref(problem)));
    let cause = finding_sentence(problem.finding.first_sentence());
    let startup = host.startup_facts();
    let dir = startup.dirs.iter().find(|dir| problem.dir.as_ref() == Some(&dir.path));
    let unclean_volume = dir.filter(|dir| !dir.is_clean()).and_then(|dir| dir.volume.as_ref());
    let is_about_space = matches!(problem.finding.code, FindingCode::NoSpace | FindingCode::NoInodes);
    let has_some_space = unclean_volume.is_some_and(|volume| volume.available > 0 && volume.free_inodes != Some(0));
    let stage = if problem.at_startup == StartupEffect::FailsLater {
        HazardStage::WholeStartup
    } else if is_about_space && has_some_space {
        HazardStage::Recovery
    } else if is_about_space {
        HazardStage::WholeStartup
    } else {
        HazardStage::Loading
    };
    StartupHazard { reason: format!("{harm} {cause}"), stage }
}

/// Describes what `problems` do to a startup, without a final period.
fn harm_text(problems: &[Problem]) -> String {
    cause_statements(&StartAssessment::assess(problems.iter(), &CheckSources::default())).join(". ")
}

/// Repeats the check of a startup in a thread, until it is dropped.
#[derive(Debug)]
pub(crate) struct StartupChecker {
    /// The thread ends when this channel closes.
    _alive: Sender<()>,
}

impl StartupChecker {
    /// Passes each result to `emit`. `unstored` comes from a check in this process, which may not have stored it.
    pub(crate) fn start(
        context: &Context,
        host: &Host,
        unstored: Option<StartBans>,
        emit: impl Fn(StartupCheck) + Send + 'static,
    ) -> Self {
        let context = context.clone();
        let mut candidate = host.candidate.clone();
        // The rules must check the user and the open files limit of the new process.
        candidate.pid = host.broker_state.pid().or(candidate.pid);
        let (alive, dropped) = mpsc::channel();
        std::thread::spawn(move || {
            loop {
                let begin = Instant::now();
                if let Some(check) = check_once(&context, candidate.clone(), unstored.as_ref()) {
                    emit(check);
                }
                let pause = MIN_PAUSE.max(begin.elapsed() * PAUSE_FACTOR);
                if dropped.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        Self { _alive: alive }
    }
}

fn check_once(context: &Context, candidate: BrokerCandidate, unstored: Option<&StartBans>) -> Option<StartupCheck> {
    let host = Host::open_in_any_state(context, candidate, HostAccess::STATUS)
        .ok()
        .filter(|host| host.broker_state.is_running())?;
    // The host caches these facts only while they are held, and both checks below need them.
    let _startup = host.startup_facts();
    Some(check_startup(&host, &check_rules(&host).problems, unstored))
}

/// The partitions in which the last scan of the stopped broker found damage that forbids a start.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StartBans {
    /// The last job before the scan. A later one may have repaired or accepted any loss.
    job: Option<String>,
    partitions: Vec<StartBan>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct StartBan {
    name: String,
    dir: PathBuf,
    file: Option<String>,
    reason: String,
    /// The result of `read_stamp` at the scan. Once that changes, the partition no longer forbids the start.
    stamp: Option<u32>,
    /// The damage is harmless if a leader that did not answer the scan has the records before this offset.
    copy_until: Option<Offset>,
    /// The damage at which startup truncates the log, and what that deletes.
    cut: Option<(Finding, LossEntry)>,
}

impl StartBans {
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
        let all = problems.values().filter_map(|problems| StartBan::from_problems(host, problems, report));
        let partitions: Vec<_> = all.take(MAX_BANS).collect();
        let bans = (!partitions.is_empty()).then(|| Self { job: last_job_id(host), partitions });
        if let Some(file) = store_path(host)
            && host.context().read_only_reason().is_none()
        {
            // Without the file, only the preflight rules judge a startup.
            let _ = files::remove_file(&file);
            if let Some(Ok(bytes)) = bans.as_ref().map(serde_json::to_vec) {
                let _ = file.parent().map(|dir| files::create_dir_all(dir, 0o700));
                let _ = files::replace_atomically(&file, &bytes, 0o600);
            }
        }
        bans
    }

    pub(super) fn load(host: &Host) -> Option<Self> {
        let file = files::open(&store_path(host)?).ok()?;
        let mut bytes = Vec::new();
        file.take(limits::SMALL_FILE.bytes()).read_to_end(&mut bytes).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// Returns the bans whose partitions neither Kafka nor the operator has changed.
    fn unchanged(&self, host: &Host) -> Vec<&StartBan> {
        let is_current = self.job == last_job_id(host);
        let has_same_files = |ban: &StartBan| ban.stamp.is_some() && ban.stamp == ban.read_stamp(host);
        self.partitions.iter().filter(|ban| is_current && has_same_files(ban)).collect()
    }

    /// Adds to `facts` the truncations that the starting broker has yet to make, if `listing` still shows damage that
    /// they remove. `listing` reads no batch, so its losses from that offset on are replaced by those of the last scan.
    pub(super) fn add_coming_cuts(&self, host: &Host, facts: &mut CheckFacts, listing: &RecoveryPlan) {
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

    /// Returns the hazard of an unchanged partition, unless the leaders have the records of all such partitions.
    fn remaining_hazard(&self, host: &Host) -> Option<StartupHazard> {
        let unchanged = self.unchanged(host);
        if unchanged.is_empty() {
            return None;
        }
        let ban = unchanged.iter().find(|ban| ban.copy_until.is_none()).or_else(|| {
            // The cluster sees a broker that is still loading as down.
            let mut stopped = host.with_access(HostAccess::PLAN);
            stopped.broker_state = HostBrokerState::Down;
            let cluster = stopped.cluster();
            let has_copy = |ban: &StartBan| {
                let proof = cluster?.copy_proof(DirName::parse(&ban.name).partition()?)?;
                Some(proof.covers(ban.copy_until?))
            };
            unchanged.iter().find(|ban| has_copy(ban) != Some(true))
        })?;
        Some(StartupHazard {
            reason: format!("The last check found that {}.", ban.reason),
            stage: HazardStage::Loading,
        })
    }
}

impl StartBan {
    fn from_problems(host: &Host, problems: &[Problem], report: &HostReport) -> Option<Self> {
        let first = problems.first()?;
        let name = first.partition.clone()?;
        let mut dirs = host.log_dirs.iter();
        let dir = first.dir.as_ref().or_else(|| dirs.find(|dir| dir.join(&name).exists()))?;
        let lost = || report.loss.entries.iter().filter(|entry| entry.partition == name);
        let may_have_copy = lost().all(|entry| entry.other_copies != OtherCopies::None)
            && problems.iter().all(|problem| StartupImpact::of(problem) == StartupImpact::DataLoss);
        let ends = lost().filter_map(|entry| entry.last_offset.map(|last| last.plus(1)).or(entry.first_offset));
        let mut findings = problems.iter().map(|problem| &problem.finding);
        let cut = findings.find(|finding| finding.removes_bytes() && finding.damage.is_some());
        let tail = lost().find(|entry| entry.cause == LossCause::StartupRecovery && entry.first_offset.is_some());
        // The groups of a large cluster would not fit in the file.
        let tail = tail.map(|entry| LossEntry { groups: Vec::new(), groups_complete: false, ..entry.clone() });
        let mut ban = Self {
            cut: cut.cloned().zip(tail),
            copy_until: if may_have_copy { ends.max() } else { None },
            reason: harm_text(problems),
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

fn last_job_id(host: &Host) -> Option<String> {
    Some(host.last_job(host.context())?.id.to_string())
}

/// Returns where the start bans are stored, or `None` unless there is a state dir outside the log dirs.
fn store_path(host: &Host) -> Option<PathBuf> {
    let state_dir = host.context().state_path()?;
    let dirs = &host.log_dirs;
    let id = crc32c(dirs.first()?.as_os_str().as_bytes());
    let is_outside = dirs.iter().all(|dir| !state_dir.starts_with(dir));
    is_outside.then(|| state_dir.join(format!("do-not-start-{id:08x}.json")))
}
