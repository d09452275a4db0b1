//! The text of the verdict on a broker: whether it can be started or, if it runs, how healthy it is. `check` decides
//! the verdict and its cause. The *loss account* lists the records that are lost or that a start would delete.

use jiff::tz::TimeZone;

use super::controller::{self, fenced_text};
use super::text::{age, bytes, capitalized, clock, count, duration, finding_sentence, plural, progress, sentence};
use super::volumes::{cause_text, filling_text};
use super::{account, replicas};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::facts::{ClusterHealth, Membership};
use crate::check::health::{Health, HealthCause, StartupProgress, WorstPartitions, WriteStatus};
use crate::check::judge::DiskDamage;
use crate::check::report::{HostReport, StartRisk};
use crate::check::verdict::{StartAssessment, StartCause, StartVerdict, StartupImpact, VerdictLabel, partition_or_dir};
use crate::log::{Damage, FindingCode};
use crate::observe::server_log::StartupPhase;
use crate::plan::loss::{LossAccount, LossEntry, Unchecked};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, out_of_reach_text};
use crate::terms::CommandLine;

const NOT_LOADING: &str = "Kafka has not begun to load its partitions.";

/// Returns the verdict on a stopped broker and its reason: `DO NOT START: Kafka would fail to start, because ...`.
pub(crate) fn start_headline(report: &HostReport) -> String {
    let assessment = &report.assessment;
    let mut statements = start_statements(assessment, &report.loss).into_iter();
    let mut sentences = Vec::from_iter(statements.next().map(|main| format!("{main}.")));
    if assessment.cause == StartCause::Failure
        && let Some(problem) = &assessment.main_problem
        && cause_clause(problem).is_none()
    {
        sentences.push(finding_sentence(problem.finding.first_sentence()));
    }
    sentences.extend(statements.map(|statement| format!("{}.", capitalized(&statement))));
    sentences.extend(report.refusing_partitions.map(worst_partitions_text));
    format!("{}: {}", assessment.verdict.label(), sentences.join(" "))
}

/// Returns the reason for a verdict as sentences without their final periods, the main one first. The cause comes
/// first, and then what `loss` says a start would delete. If the cause is that loss itself, it is not stated twice.
pub(crate) fn start_statements(assessment: &StartAssessment, loss: &LossAccount) -> Vec<String> {
    let problem = assessment.main_problem.as_ref();
    let is_forbidden = assessment.verdict == StartVerdict::DoNotStart;
    let kind = problem.map(|problem| problem.kind);
    // A partition's oldest segments are missing. Once this broker leads, the other replicas delete them too.
    if is_forbidden && kind == Some(ProblemKind::RemovedHead) {
        return super::leaders::missing_head_statements(loss).into();
    }
    let mut statements = account::loss_statements(loss, problem.and_then(|problem| problem.partition.as_deref()));
    // This broker would become leader although another replica has a better log.
    if kind == Some(ProblemKind::Outranked) {
        statements.insert(0, account::worse_leader_text(loss));
    }
    // The loss account describes the main problem if that deletes records. A stray dir is only renamed.
    let is_about_records = problem.is_some_and(|problem| {
        StartupImpact::of(problem) == StartupImpact::DataLoss && problem.at_startup != StartupEffect::MarksStray
    });
    if is_forbidden {
        // Keep only the first statement of a real loss. Routine effects, such as retention, would distract from it.
        let has_real_loss = is_about_records || loss.entries.iter().any(LossEntry::is_data_loss);
        statements.truncate(usize::from(has_real_loss));
        statements.extend(account::lost_before_text(loss).filter(|statement| !statements.contains(statement)));
    }
    let loss_is_cause = is_about_records && !statements.is_empty();
    let mut causes = if loss_is_cause { Vec::new() } else { cause_statements(assessment) };
    if !is_forbidden && loss.unchecked.contains(&Unchecked::LostWrites) {
        causes.push(account::LOST_WRITES.to_owned());
    }
    if assessment.verdict == StartVerdict::SafeToStart {
        statements.extend(out_of_reach_text(&assessment.inaccessible_sources));
    }
    statements.extend(unread_transactions_statement(assessment));
    [causes, statements].concat()
}

/// If the verdict allows the start, says how many flushed segments were not checked for aborted transactions.
pub(crate) fn unread_transactions_statement(assessment: &StartAssessment) -> Option<String> {
    if assessment.verdict == StartVerdict::DoNotStart || assessment.unread_txn_segments == 0 {
        return None;
    }
    let segments = plural(assessment.unread_txn_segments, "flushed segment", "flushed segments");
    Some(format!("Not checked: the aborted transactions of {segments}, which only {} reads", CommandLine::verify()))
}

/// Returns the cause of a verdict without the loss account, as sentences without their final periods.
pub(crate) fn cause_statements(assessment: &StartAssessment) -> Vec<String> {
    let problem = assessment.main_problem.as_ref();
    let place = problem.and_then(partition_or_dir).unwrap_or_default();
    let statement = match &assessment.cause {
        StartCause::Failure => problem.map_or_default(failure_reason),
        StartCause::Loss { places, has_valid_records } => loss_reason(places, *has_valid_records),
        StartCause::Unreadable => "the outcome is unknown, because krescue could not read some files".to_owned(),
        StartCause::Damage { more } => {
            let damaged =
                problem.and_then(|problem| problem.finding.damage).map(|damage| damage_text(&place, damage, *more));
            return damaged.into_iter().chain(["startup does not repair it".to_owned()]).collect();
        }
        StartCause::FailingDisk => format!("the disk of {place} is failing"),
        StartCause::VolumeRefills => format!("the volume of {place} may soon be full"),
        StartCause::LastStop => "the broker failed the last time, and the cause may remain".to_owned(),
        StartCause::NewDisk => "a log dir was replaced or removed, so Kafka will fetch its partitions again".to_owned(),
        StartCause::NoMainProblem { warnings, unchecked } => caution_reason(*warnings, *unchecked),
    };
    vec![statement]
}

pub(crate) fn failure_text(problem: &Problem) -> &'static str {
    match problem.at_startup {
        _ if problem.kind == ProblemKind::Unit => "the systemd unit would fail to start",
        _ if problem.kind == ProblemKind::HalfSplit => "Kafka's recovery could go wrong",
        _ if problem.kind == ProblemKind::UnfinishedCompaction => "an unfinished compaction blocks the start",
        StartupEffect::EmptiesSegments => "Kafka would empty segments",
        StartupEffect::DirOffline => "Kafka would take a log dir offline",
        StartupEffect::MarksStray => "Kafka would discard partitions as stray",
        StartupEffect::ServesSome => "Kafka would serve only some partitions",
        StartupEffect::CleanerDies => "Kafka's log cleaner would die",
        StartupEffect::FailsLater => "Kafka would fail after startup",
        StartupEffect::Exits | StartupEffect::TakesLonger | StartupEffect::Nothing => "Kafka would fail to start",
    }
}

fn failure_reason(problem: &Problem) -> String {
    let failure = failure_text(problem);
    match (cause_clause(problem), place_of(problem)) {
        (Some(cause), _) => format!("{failure}, because {cause}"),
        (None, Some(place)) => format!("{failure} because of {place}"),
        (None, None) => failure.to_owned(),
    }
}

/// Returns the cause of a fatal problem as a clause, if its code and its place say all about it. Any other cause needs
/// the statement of its finding.
pub(crate) fn cause_clause(problem: &Problem) -> Option<String> {
    let dir = problem.dir.as_ref()?.display();
    let place = place_of(problem)?;
    Some(match problem.finding.code {
        FindingCode::NoSpace => format!("the volume of {dir} is full"),
        FindingCode::NoInodes => format!("the volume of {dir} has too few free inodes"),
        FindingCode::ReadOnlyVolume => format!("the volume of {dir} is mounted read-only"),
        FindingCode::NotMounted => format!("the volume of {dir} is not mounted"),
        FindingCode::LockHeld => format!("another process has locked {dir}"),
        FindingCode::WrongOwner => format!("the broker's user lacks permissions for {place}"),
        FindingCode::ForeignName => format!("it does not accept the name of {place}"),
        FindingCode::NotAFile => format!("{place} is not a regular file"),
        _ => return None,
    })
}

/// Returns the file that a problem is in, or else its partition or log dir.
fn place_of(problem: &Problem) -> Option<String> {
    let file = problem.finding.file.as_deref().filter(|file| *file != ".");
    match (partition_or_dir(problem), file) {
        (Some(subject), Some(file)) if !file.starts_with('/') => Some(format!("{subject}/{file}")),
        (_, Some(file)) => Some(file.to_owned()),
        (subject, None) => subject,
    }
}

/// Names the partitions, but no number: a finding counts only valid records, and the loss account counts all.
fn loss_reason(places: &[Option<String>], has_valid_records: bool) -> String {
    let names: Vec<_> = places.iter().map(|place| place.as_deref().unwrap_or("this broker")).collect();
    let places = match names.as_slice() {
        [worst, others @ ..] if others.len() > 1 => {
            format!("{worst} and {} other partitions", count(others.len() as u64))
        }
        few => few.join(" and "),
    };
    if has_valid_records {
        format!("Kafka would delete valid records from {places}")
    } else {
        format!("data of {places} would be lost")
    }
}

/// Describes the damage that is known to be on disk, without a final period.
pub(crate) fn disk_damage_text(disk_damage: &DiskDamage) -> String {
    match disk_damage {
        DiskDamage::Records { partition, damage, more } => damage_text(partition, *damage, *more),
        DiskDamage::OldestSegmentsMissing(partition) => format!("The oldest segments of {partition} are missing"),
        DiskDamage::EmptiedSegment(partition) => format!("A segment of {partition} has lost its records"),
    }
}

/// Describes the first damaged place of a host, and counts the `more` others.
fn damage_text(partition: &str, damage: Damage, more: usize) -> String {
    let places = plural(more as u64, "more place", "more places");
    let others = if more == 0 { String::new() } else { format!(" (and {places})") };
    format!("{partition} is damaged at {}{others}", damage.offsets_text())
}

fn caution_reason(warnings: usize, skipped_checks: usize) -> String {
    let warnings_text = plural(warnings as u64, "warning", "warnings");
    match (warnings, skipped_checks) {
        (0, 0) => "no problems in what Kafka reads at startup".to_owned(),
        (0, _) => "not everything was checked".to_owned(),
        (_, 0) => format!("Kafka will start, with {warnings_text}"),
        _ => format!("{warnings_text}, and not everything was checked"),
    }
}

impl StartRisk {
    pub(crate) fn text(self) -> String {
        match self {
            Self::Nothing => "Starting now risks nothing: the leaders have every record.".to_owned(),
            Self::Unproved(count) => format!(
                "Starting now risks records of {} with no proved copy.",
                plural(count, "partition", "partitions")
            ),
        }
    }
}

/// Returns the verdict and its reason, with the times of this host's zone.
pub(crate) fn health_headline(health: &Health) -> String {
    let label = health.label.text();
    let reason = health_sentences(health, &TimeZone::system()).join(" ");
    if health.label == VerdictLabel::WritesFail {
        // Scripts look for DEGRADED at the start of this line.
        return format!("{}: {label}. {reason}", VerdictLabel::Degraded.text());
    }
    format!("{label}: {reason}")
}

/// Returns the reason for a running broker's verdict: losses at startup, the main cause, its effect on writes, its
/// details, and then a second cause.
pub(crate) fn health_sentences(health: &Health, zone: &TimeZone) -> Vec<String> {
    let mut sentences = Vec::from_iter((health.startup_losses > 0).then(|| losses_text(health.startup_losses)));
    sentences.push(health_cause_text(&health.cause, zone));
    sentences.extend(writes_text(health));
    sentences.extend(match &health.cause {
        HealthCause::Quorum(_) | HealthCause::PartitionsUnavailable(_) => {
            Vec::from_iter(health.node_kind.controller_sample().and_then(|sample| fenced_text(sample.log.as_ref()?)))
        }
        HealthCause::NotChecked(_) if health.node_kind.is_controller() => vec!["All voters are in sync.".to_owned()],
        HealthCause::Launching if health.node_kind.is_controller() => Vec::new(),
        cause => cause_details(cause),
    });
    // Drop `PartitionsUnavailable` as a second cause, because `writes_text` already reports those partitions.
    let second_cause =
        health.second_cause.as_ref().filter(|cause| !matches!(cause, HealthCause::PartitionsUnavailable(_)));
    sentences.extend(second_cause.map(|cause| format!("Also: {}", health_cause_text(cause, zone))));
    sentences.retain(|sentence| !sentence.is_empty());
    sentences
}

/// Says what happens to the writes of producers, if partitions lack replicas and the cause does not say it.
fn writes_text(health: &Health) -> Option<String> {
    let is_diagnosed = health.cause.diagnosis().is_some_and(|found| found.code == Diagnosis::WRITES_REFUSED);
    match (&health.cause, health.writes) {
        (HealthCause::PartitionsUnavailable(_), _) => None,
        (_, WriteStatus::RefusedInLog) if is_diagnosed => None,
        (_, WriteStatus::Refused(state)) => Some(worst_partitions_text(state)),
        (_, WriteStatus::RefusedInLog) => Some("Kafka's log shows that it refuses writes.".to_owned()),
        (HealthCause::PeerFault { effect, .. }, WriteStatus::Accepted { is_local, .. }) => {
            Some(format!("{} {}", worst_partitions_text(*effect), writes_succeed_text(is_local)))
        }
        (HealthCause::PeerFault { effect, .. }, WriteStatus::Unknown) => {
            Some(format!("{} It is unknown whether writes succeed.", worst_partitions_text(*effect)))
        }
        (_, WriteStatus::Accepted { under_replicated: 1.., is_local }) => {
            Some(writes_succeed_text(is_local).to_owned())
        }
        (_, WriteStatus::Accepted { .. } | WriteStatus::Unknown) => None,
    }
}

/// Says why the cluster gave no answer, whatever the verdict is.
pub(crate) fn unreachable_text(health: &Health) -> Option<String> {
    Some(sentence(&format!("the cluster could not be reached: {}", health.unreachable_reason.as_ref()?)))
}

/// Returns the sentence that states a cause. `cause_details` has the sentences that follow it.
pub(crate) fn health_cause_text(cause: &HealthCause, zone: &TimeZone) -> String {
    let fixed_text = match cause {
        HealthCause::ForbiddenStartup { .. } => "This startup is not safe.",
        HealthCause::CannotRegister { .. } => "The broker cannot register with a controller.",
        HealthCause::Launching => "The JVM is running.",
        HealthCause::Stopping => "The broker is shutting down.",
        HealthCause::StoppingInRecovery(_) => "Kafka finishes its whole recovery before it shuts down.",
        HealthCause::FencedOrSilent(Membership::Fenced) => {
            "The process is up, but the cluster sees this broker as down."
        }
        HealthCause::FencedOrSilent(_) => "The process is up, but this broker does not answer requests.",
        HealthCause::StuckFollower(None) => "The replicas here do not catch up.",
        HealthCause::AwaitsFirstSample | HealthCause::AwaitsVolumeForecast => "The broker is running.",
        HealthCause::ClusterUnreachable => "krescue cannot reach the cluster, so the replicas' state is unknown.",
        HealthCause::HiddenTopics => "ACLs hide some topics, so the state of their replicas is unknown.",
        HealthCause::NotListed => "All replicas are in sync, but the cluster does not list this node as a broker.",
        HealthCause::InSync { partitions: 0, only_in_sync_here: Some(_), .. } => {
            "The cluster answers, and this broker has no replicas."
        }
        HealthCause::InSync { partitions: 0, .. } => "The cluster answers and has no partitions.",
        HealthCause::InSync { partitions, .. } => {
            return format!("All replicas of {} are in sync.", plural(*partitions, "partition", "partitions"));
        }
        HealthCause::CannotWrite(problem) => {
            return format!(
                "Kafka may be unable to create or open files in {}.",
                partition_or_dir(problem).unwrap_or_default()
            );
        }
        HealthCause::NotChecked(skipped) => return skipped.finding.text.clone(),
        HealthCause::KillAhead { at, killed_by, .. } => {
            return format!("The broker will be killed at {} by {killed_by}.", clock(*at, zone));
        }
        HealthCause::SlowRecovery { kafka_seconds, offline_seconds, .. } => {
            let kafka = duration(*kafka_seconds);
            let offline = duration(*offline_seconds);
            return format!("Kafka's recovery needs {kafka} more, and krescue's about {offline}.");
        }
        HealthCause::RecoveryKillLoop { history, .. } | HealthCause::CrashLoop { history } => return sentence(history),
        HealthCause::FailuresOvercome { progress, .. } | HealthCause::Starting(progress) => {
            return startup_text(*progress);
        }
        HealthCause::OtherKrescue(pid) => return format!("Another krescue (process {pid}) is changing the log dirs."),
        HealthCause::StartupLosses(losses) => return losses_text(*losses),
        HealthCause::Diagnosed(diagnosis) | HealthCause::AwaitsQuorum(diagnosis) => return diagnosis.reason.clone(),
        HealthCause::StalledStartup { seconds, .. } => {
            return format!("The startup has made no progress for {}.", duration(*seconds));
        }
        HealthCause::UnconfirmedIsr(id) => {
            return format!("Broker {id} does not answer, although the cluster lists it. The ISR may be old.");
        }
        HealthCause::VolumeFull { dir, free, .. } => return format!("{dir} has {} free.", bytes(*free)),
        HealthCause::FailedDir { dir, state } => {
            return format!("The log dir {dir} is {}.", state.label().to_lowercase());
        }
        HealthCause::VolumeFilling { worst: (dir, pressure), .. } => return filling_text(dir, pressure),
        HealthCause::PeerFault { peer, dir: None, .. } => return format!("Broker {peer} is down."),
        HealthCause::PeerFault { peer, dir: Some(dir), .. } => {
            return format!("The log dir {dir} of broker {peer} is offline.");
        }
        HealthCause::PartitionsUnavailable(state) => return worst_partitions_text(*state),
        HealthCause::StuckFollower(Some((id, cause))) => {
            return format!("Broker {id} does not catch up: {}.", replicas::lag_cause_text(cause));
        }
        HealthCause::CatchingUp { peer, replicas, seconds_left } => {
            let behind = match peer {
                None => plural(*replicas, "replica here is", "replicas here are"),
                Some(id) => format!("Broker {id} is up, and {}", plural(*replicas, "replica is", "replicas are")),
            };
            return format!("{behind} not in sync yet{}.", progress(None, *seconds_left));
        }
        HealthCause::CatchingUpByLocalMetadata(state) => match state.fenced {
            None => "The broker is up, but has not registered with the controller.",
            Some(true) => "The broker is up, but the controller still fences it.",
            Some(false) => {
                return format!(
                    "{} of {} not in sync yet.",
                    count(state.not_in_sync),
                    partitions_are(state.partitions)
                );
            }
        },
        HealthCause::EmergencySetting { first, more } => {
            let others = if *more == 0 { String::new() } else { format!(" (and {more} more)") };
            return format!(
                "An emergency setting from {} is still in effect{others}.",
                age(first.since, first.seen_at)
            );
        }
        HealthCause::Quorum(cause) => return controller::cause_text(cause),
        HealthCause::Damaged(damage) => return format!("{}.", disk_damage_text(damage)),
    };
    fixed_text.to_owned()
}

/// Returns what follows the statement of the main cause.
fn cause_details(cause: &HealthCause) -> Vec<String> {
    match cause {
        HealthCause::ForbiddenStartup { hazard, .. } => vec![hazard.clone()],
        HealthCause::KillAhead { progress, .. } => vec![startup_text(*progress)],
        HealthCause::StalledStartup { progress, .. } => {
            vec![startup_text(StartupProgress { seconds_left: None, ..*progress })]
        }
        HealthCause::SlowRecovery { .. } => {
            vec!["Only the process has crashed, so krescue can skip most of the batches.".to_owned()]
        }
        HealthCause::CrashLoop { .. } => vec!["This one may succeed.".to_owned()],
        HealthCause::FailuresOvercome { failed, .. } => {
            vec![format!("The cause of the {failed} failed startups before it is gone.")]
        }
        HealthCause::Launching => vec![NOT_LOADING.to_owned()],
        HealthCause::VolumeFull { is_offline, pressure, .. } => {
            let effect = if *is_offline {
                "Kafka has taken it offline, and runs no retention there."
            } else {
                "Kafka takes a full log dir offline."
            };
            [effect.to_owned()].into_iter().chain(pressure.as_ref().map(cause_text)).collect()
        }
        HealthCause::VolumeFilling { worst: (_, pressure), urgent } => {
            let urgent = urgent.as_ref().map(|volume| filling_text(&volume.0, &volume.1));
            [cause_text(pressure)].into_iter().chain(urgent).collect()
        }
        HealthCause::EmergencySetting { first, .. } => vec![sentence(&first.description)],
        HealthCause::CannotWrite(problem) => vec![finding_sentence(problem.finding.first_sentence())],
        HealthCause::NotChecked(_) => vec!["All replicas are in sync.".to_owned()],
        HealthCause::InSync { inaccessible_sources, .. } => {
            Vec::from_iter(out_of_reach_text(inaccessible_sources).map(|text| text + "."))
        }
        HealthCause::AwaitsVolumeForecast => vec!["Measuring how its volumes grow.".to_owned()],
        HealthCause::AwaitsFirstSample => vec!["Checking its replicas and its files.".to_owned()],
        _ => Vec::new(),
    }
}

pub(crate) fn worst_partitions_text(state: WorstPartitions) -> String {
    match state {
        WorstPartitions::Leaderless(count) => {
            let them = if count == 1 { "it" } else { "them" };
            format!("{} no leader, so all writes to {them} fail.", plural(count, "partition has", "partitions have"))
        }
        WorstPartitions::BelowMinIsr(count) => {
            format!("{} below min.insync.replicas, so writes with acks=all fail.", partitions_are(count))
        }
        WorstPartitions::UnderReplicated(count) => format!("{} under-replicated.", partitions_are(count)),
    }
}

/// Says that writes succeed. With `is_local`, only this broker's partitions were checked, so it claims no more.
fn writes_succeed_text(is_local: bool) -> &'static str {
    if is_local { "Writes still succeed on this broker." } else { "Writes still succeed." }
}

fn startup_text(startup: StartupProgress) -> String {
    match startup.phase {
        StartupPhase::Starting => NOT_LOADING.to_owned(),
        StartupPhase::Loading => {
            let verb = if startup.is_recovery { "recovering" } else { "loading" };
            let subject = match startup.partitions {
                0 => "its partitions".to_owned(),
                total => plural(total, "partition", "partitions"),
            };
            format!("Kafka is {verb} {subject}{}.", progress(startup.percent, startup.seconds_left))
        }
        StartupPhase::CatchingUp => "The partitions are loaded. Kafka is joining the cluster.".to_owned(),
        StartupPhase::Opening | StartupPhase::Ended => {
            "The partitions are loaded. Kafka is opening its listeners.".to_owned()
        }
    }
}

fn losses_text(losses: u64) -> String {
    format!("Kafka reported {} in this startup.", plural(losses, "data loss", "data losses"))
}

impl ClusterHealth {
    pub(crate) fn summary(&self) -> String {
        let brokers = plural(self.brokers_up, "broker is", "brokers are");
        match self.under_replicated {
            0 => format!("{brokers} up, no partition is under-replicated"),
            count => format!("{brokers} up, {} under-replicated", partitions_are(count)),
        }
    }
}

fn partitions_are(count: u64) -> String {
    plural(count, "partition is", "partitions are")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::check::report::BrokerState;
    use crate::check::{CheckFacts, judge};

    fn headline(code: FindingCode, text: &str) -> String {
        let problem = Problem::new(code, StartupEffect::Exits, text).dir(Path::new("/data1"));
        let facts = CheckFacts { broker: BrokerState::Stopped, rule_problems: vec![problem], ..CheckFacts::default() };
        start_headline(&judge(&facts, None))
    }

    #[test]
    fn a_startup_that_would_fail_names_the_cause_and_not_only_its_place() {
        assert_eq!(
            headline(FindingCode::NoSpace, "Kafka needs about 648 KiB."),
            "DO NOT START: Kafka would fail to start, because the volume of /data1 is full."
        );
        assert_eq!(
            headline(FindingCode::LogDir, "The log dir does not exist. Kafka will exit."),
            "DO NOT START: Kafka would fail to start because of /data1. The log dir does not exist."
        );
    }
}
