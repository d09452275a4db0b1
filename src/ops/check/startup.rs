//! Checks whether a startup that is under way must be stopped. It reads at most one batch header of a segment.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use super::bans::Bans;
use super::check_rules;
use crate::check::health::startup::{Hazard, Reach, StartupCheck};
use crate::check::verdict::Impact;
use crate::check::verdict::{Assessment, is_unreadable};
use crate::engine::estimate_crash_reads;
use crate::host::Host;
use crate::host::{Candidate, HostAccess};
use crate::log::FindingCode;
use crate::ops::Context;
use crate::ops::diagnosis::quorum;
use crate::ops::service::stop_line;
use crate::ops::startup::probe::process_age_ms;
use crate::plan::preflight::{CheckSources, LogDirFacts, Problem, StartupEffect};
use crate::present::start_verdict::cause_statements;
use crate::present::text::{finding_sentence, sentence};

/// The shortest pause between two checks of one startup.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// The pause is also this many times as long as the last check, which leaves the disk to Kafka.
const PAUSE_PER_CHECK: u32 = 30;

/// A node has joined a working quorum this many ms after its process began.
const JOIN_MS: i64 = 30_000;

/// Judges a startup by what the preflight rules find now, and by what only a check of the stopped broker could find.
pub(super) fn check_startup(host: &Host, by_rules: &[Problem], bans: Option<&Bans>) -> StartupCheck {
    // Kafka deletes and renames files while they are read.
    let fatal = by_rules.iter().filter(|problem| Impact::of(problem) == Impact::Fatal && !is_unreadable(problem));
    let mut hazards: Vec<_> = fatal.map(|problem| hazard(host, problem)).collect();
    hazards.dedup_by_key(|hazard| hazard.reach);
    if hazards.iter().all(|hazard| hazard.reach == Reach::Recovery) {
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
        pid: host.presence.pid(),
        lost_quorum: (process_age_ms(host) >= Some(JOIN_MS)).then(|| quorum::diagnose(host)).flatten(),
    }
}

fn hazard(host: &Host, problem: &Problem) -> Hazard {
    let harm =
        sentence(&cause_statements(&Assessment::of(std::iter::once(problem), &CheckSources::default())).join(". "));
    let cause = finding_sentence(problem.finding.statement());
    let startup = host.startup();
    let dir = startup.dirs.iter().find(|dir| problem.dir.as_ref() == Some(&dir.path));
    let volume = dir.filter(|dir| !dir.is_clean()).and_then(|dir| dir.volume.as_ref());
    let is_about_space = matches!(problem.finding.code, FindingCode::NoSpace | FindingCode::NoInodes);
    let reach = if problem.at_boot == StartupEffect::FailsLater {
        Reach::Whole
    } else if is_about_space && volume.is_some_and(|volume| volume.available > 0 && volume.free_inodes != Some(0)) {
        Reach::Recovery
    } else if is_about_space {
        Reach::Whole
    } else {
        Reach::Loading
    };
    Hazard { reason: format!("{harm} {cause}"), reach }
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
        candidate.pid = host.presence.pid().or(candidate.pid);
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

fn check_once(context: &Context, candidate: Candidate, bans: Option<&Bans>) -> Option<StartupCheck> {
    let host = Host::open_in_any_state(context, candidate, HostAccess::STATUS)
        .ok()
        .filter(|host| host.presence.is_running())?;
    let _startup = host.startup();
    Some(check_startup(&host, &check_rules(&host).problems, bans))
}
