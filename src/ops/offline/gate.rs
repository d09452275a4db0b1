//! The *gate*: checks every precondition of a *job*, the process that applies a plan to a broker's files. These are the
//! broker's state, the Kafka version, the host's policy, permissions and space.
//!
//! A job needs a [`Token`], and only [`pass`] makes one. The job itself takes the locks, and checks that no file
//! changed since the plan was made.
//!
//! The gate refuses a plan whose result depends on a Kafka version that is unknown or untested.
//! [`RecoveryPlan::needs_kafka_version`] decides which plans those are. Before a plan deletes a replica, the gate asks
//! again whether the leader has all its records, because the leader may have changed since the plan was stored.

use std::path::PathBuf;

use super::backups::check_container_limits;
use super::store::log_dirs_of;
use crate::disk::{BrokerUser, RealStorage, Volume, dirs_mounted_by_containers, users_in};
use crate::engine::{ApplyObstacle, SpaceShortage, audit_refusal, check_obstacles, read_follower_logs};
use crate::host::launch::is_podman_unresponsive;
use crate::host::{Host, HostAccess, HostBrokerState, VersionBasis, VersionChoice};
use crate::ops::metadata::check_still_safe;
use crate::ops::service::hold_line;
use crate::ops::state_dir::check_state_dir;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::{OnLoss, PartitionPlan, PlanKind, PolicyRequest, RecoveryPlan, Verdict};
use crate::present::command_line::short_hash;
use crate::settings::SettingSource;
use crate::terms::{CommandLine, KafkaVersion, rights};

/// The proof that a plan has passed the gate.
#[derive(Debug)]
pub(crate) struct Token {
    pub(super) plan: String,
    /// The log dirs that the job locks beside those of the plan.
    pub(super) also_locked: Vec<PathBuf>,
    pub(super) undoes: Option<String>,
    pub(super) broker_user: Option<BrokerUser>,
    _sealed: (),
}

/// Why a plan cannot be made or applied.
#[derive(Debug)]
pub(crate) struct GateRefusal {
    pub(crate) error: OpError,
    /// Set if more free space would remove the cause.
    pub(crate) shortage: Option<SpaceShortage>,
    /// Whether an attempt to apply the plan belongs in the audit log.
    is_audited: bool,
}

impl From<OpError> for GateRefusal {
    fn from(error: OpError) -> Self {
        Self { error, shortage: None, is_audited: false }
    }
}

impl From<ApplyObstacle> for GateRefusal {
    fn from(obstacle: ApplyObstacle) -> Self {
        let error = OpError::refused(obstacle.text).hint("Nothing was changed.");
        Self { error, shortage: obstacle.shortage, is_audited: true }
    }
}

/// Returns the token for applying `plan`, which is stored under `hash`. A refusal by the host's policy or by the state
/// of the disks is recorded in the audit log.
pub(crate) fn pass(
    context: &Context,
    host: &Host,
    (plan, hash): (&RecoveryPlan, &str),
    yes_to_all: bool,
) -> Result<Token, GateRefusal> {
    // With `assumes_stop`, krescue only pretends that the broker is stopped, to preview the steps after a stop.
    if host.assumes_stop {
        let error = OpError::refused("the broker is not known to be stopped");
        return Err(error.code(ErrorCode::BrokerStateUnknown).into());
    }
    // The checks below must see the disk as it is.
    let host = &host.refreshed();
    if let Err(mut refusal) = check_plan(context, host, plan, yes_to_all) {
        if refusal.is_audited {
            let what = format!("plan {}", short_hash(hash));
            refusal.error = record_refusal(context, &what, refusal.error);
        }
        return Err(refusal);
    }
    // A plan for the metadata log depends on the quorum's voters, and one may have stopped since it was made.
    check_still_safe(context, host, plan)?;
    check_leaders_have_copies(host, plan)?;
    Ok(Token {
        plan: hash.to_owned(),
        also_locked: dirs_to_lock(host, plan),
        undoes: plan.undoes.clone(),
        broker_user: broker_user(host),
        _sealed: (),
    })
}

/// Returns the refusal that an apply of `plan` would get now. It records nothing. `yes_to_all` is the flag
/// `--yes-to-all`, which the host's policy may forbid.
pub(crate) fn check_plan(
    context: &Context,
    host: &Host,
    plan: &RecoveryPlan,
    yes_to_all: bool,
) -> Result<(), GateRefusal> {
    // While the broker runs, a plan changes Kafka's files only in offline log dirs, but other files anywhere.
    if !plan.beside_broker {
        check_stopped(host)?;
    } else if !plan.is_outside_only() {
        check_dirs_offline(host, &log_dirs_of(plan))?;
    }
    if let Some(cause) = context.read_only_reason() {
        return Err(forbidden_error(context, &cause).into());
    }
    check_version(host, plan)?;
    check_state_dir(context)?;
    let state_dir = &context.state_dir()?.value;
    let state_dir = &std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.clone());
    let request = PolicyRequest { plan, yes_to_all, state_dir };
    if let Some(cause) = context.settings.policy.forbids(request) {
        let error = forbidden_error(context, &cause).code(ErrorCode::Precondition);
        return Err(GateRefusal { error, shortage: None, is_audited: true });
    }
    check_obstacles(state_dir, plan, &dirs_to_lock(host, plan), host.log_dirs_named_by)?;
    Ok(check_container_limits(context, plan)?)
}

/// Returns the user that the broker runs as, unless that is root. Returns `None` if `--log-dirs` names other dirs than
/// the configured ones, such as a copy, so that their files keep their owner.
fn broker_user(host: &Host) -> Option<BrokerUser> {
    if !host.candidate.has_configured_log_dirs() {
        return None;
    }
    let user = host.broker_user()?;
    (user.uid != 0).then(|| BrokerUser { uid: user.uid, gid: user.gids.first().copied() })
}

/// Returns the log dirs that the job must lock. These are only the plan's own if a running broker holds the other
/// locks, or if the plan repairs the copy of a failing disk, because a lock would write to that disk.
fn dirs_to_lock(host: &Host, plan: &RecoveryPlan) -> Vec<PathBuf> {
    if plan.beside_broker || plan.salvages_copy() { log_dirs_of(plan) } else { host.guarded_dirs.clone() }
}

/// Refuses a change that the session or the host's policy forbids, or that has no usable state dir.
///
/// `objection` is what the policy holds against this one command. A refusal by policy is recorded in the audit log.
pub(crate) fn check_may_change(context: &Context, command: &str, objection: Option<String>) -> Result<(), OpError> {
    let Some(cause) = context.read_only_reason().or(objection) else {
        return check_state_dir(context);
    };
    Err(record_refusal(context, command, forbidden_error(context, &cause)))
}

/// Records in the audit log that `what` was refused, and returns `error`.
fn record_refusal(context: &Context, what: &str, error: OpError) -> OpError {
    // An operator who passes `--read-only` has not tried to get around anything.
    if is_read_only_by_flag(context) {
        return error;
    }
    let Ok(dir) = context.state_dir() else { return error };
    match audit_refusal(&dir.value, (&context.audit_identity(), clock::now()), what, &error.message) {
        Ok(()) => error,
        Err(failure) => error.hint(format!("This refusal is missing from the audit log: {}", failure.sentence())),
    }
}

pub(crate) fn is_read_only_by_flag(context: &Context) -> bool {
    matches!(context.settings.read_only.source, SettingSource::Flag { .. })
}

fn forbidden_error(context: &Context, cause: &str) -> OpError {
    let hint = if context.read_only_reason().is_some() && is_read_only_by_flag(context) {
        "To make changes, run the command without --read-only."
    } else {
        "Ask the administrator of this host to change that setting."
    };
    OpError::refused(cause).code(ErrorCode::ReadOnly).hint(hint)
}

/// Refuses unless the broker is known to be stopped.
pub(crate) fn check_stopped(host: &Host) -> Result<(), OpError> {
    match &host.broker_state {
        HostBrokerState::Down => check_stays_down(host),
        HostBrokerState::Running { evidence, .. } => {
            let stop = match hold_line(host) {
                Some(line) => format!("Stop the broker first: {line}"),
                None => "Stop the broker first, and anything that would restart it.".to_owned(),
            };
            Err(OpError::refused(format!("the broker is running: {evidence}"))
                .code(ErrorCode::BrokerRunning)
                .hint(stop)
                .hint(format!("`{}` can inspect the files while the broker is running.", CommandLine::scan())))
        }
        HostBrokerState::Unknown { reason } => {
            Err(OpError::refused(format!("it is unknown whether a broker is using these log dirs: {reason}"))
                .code(ErrorCode::BrokerStateUnknown)
                .hint(rights::by_user(
                    "If this user lacks the permission, run krescue as root or as the broker's user.",
                    "Check the .lock file of each log dir, and its disk.",
                )))
        }
    }
}

/// Refuses if the broker is down, but its container may start it again at any moment. A mere preview passes.
fn check_stays_down(host: &Host) -> Result<(), OpError> {
    if host.assumes_stop {
        return Ok(());
    }
    if host.launch.is_start_pending() != Some(true) {
        return check_no_unknown_container(host);
    }
    let engine = host.launch.engine_container().map_or("Kubernetes", |(engine, _)| engine.name());
    let command = hold_line(host).map_or_else(|| ".".to_owned(), |line| format!(": {line}"));
    Err(OpError::refused(format!("{engine} can start the broker at any moment"))
        .code(ErrorCode::BrokerRunning)
        .hint(format!("To change its files, keep it down first{command}")))
}

/// Without Podman's answer, only the mounts of its processes show a container that is about to start Kafka.
fn check_no_unknown_container(host: &Host) -> Result<(), OpError> {
    if !is_podman_unresponsive() {
        return Ok(());
    }
    for dir in &host.guarded_dirs {
        let mounted = Volume::of(dir).map_or_default(|volume| dirs_mounted_by_containers(&volume.mount_point));
        if mounted.iter().any(|mount| mount.parent().is_some() && dir.starts_with(mount)) {
            return Err(OpError::refused(format!("Podman does not answer, and a running container has mounted {}", dir.display()))
                .code(ErrorCode::BrokerStateUnknown)
                .hint("That container may start the broker at any moment. Find out why `podman ps` fails, and stop the container."));
        }
    }
    Ok(())
}

/// Refuses to change `dirs` while the broker is running, unless it has taken all of them offline. It has if it holds
/// the locks of other dirs only, and no process has a file of `dirs` open or mapped.
pub(crate) fn check_dirs_offline(host: &Host, dirs: &[PathBuf]) -> Result<(), OpError> {
    let HostBrokerState::Running { locked_dirs, evidence, .. } = &host.broker_state else {
        return check_stays_down(host);
    };
    let refused = |cause: String| {
        OpError::refused(cause)
            .code(ErrorCode::BrokerRunning)
            .hint("--while-running changes Kafka's files only in a log dir that the broker has taken offline.")
    };
    if locked_dirs.is_empty() {
        return Err(refused(format!("a broker may be starting: {evidence}")));
    }
    if let Some(dir) = dirs.iter().find(|dir| locked_dirs.contains(dir)) {
        return Err(refused(format!("the broker serves {}: {evidence}", dir.display())));
    }
    let Some(process) = users_in(dirs).into_iter().next() else {
        return Ok(());
    };
    let pid = process.pid;
    let file = process.file.display();
    let error = refused(format!("process {pid} ({}) has {file} open or mapped", process.command));
    Err(if process.command == "java" {
        error.hint(format!(
            "The indexes of a failed log dir stay mapped until the next garbage collection. Trigger one: jcmd {pid} GC.run"
        ))
    } else {
        error
    })
}

/// Refuses `plan` if it needs the Kafka version, and the version was guessed or is untested.
///
/// The hash does not cover the source of the version, so the same plan may have been made once with a guess and once
/// with `--kafka-version`. Either the plan or the current inspection may therefore confirm the version.
fn check_version(host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    if !plan.needs_kafka_version() {
        return Ok(());
    }
    let is_known = !plan.is_version_guessed || host.is_version_certain_for(plan);
    check_known_and_tested(plan.kafka_version, &plan.version_source, is_known)
}

/// Refuses before a long scan what [`check_version`] would refuse after it. The release that last ran counts as known.
pub(crate) fn check_version_before_planning(host: &Host, kind: PlanKind) -> Result<(), OpError> {
    let VersionChoice { version, source, basis } = &host.version;
    let is_known = *basis != VersionBasis::Guessed || host.last_release.is_some();
    if kind.always_needs_kafka_version() { check_known_and_tested(*version, source, is_known) } else { Ok(()) }
}

fn check_known_and_tested(version: KafkaVersion, source: &str, is_known: bool) -> Result<(), OpError> {
    if !is_known {
        return Err(OpError::refused("the broker's Kafka version is unknown").code(ErrorCode::VersionUnknown).hint(
            format!(
                "The result depends on the version, and {version} is only a guess. Run the command again with \
             --kafka-version and the version that will start (2.8 to 4.4)."
            ),
        ));
    }
    // For these versions, krescue's recovery was compared byte by byte with a real broker's.
    if version.is_compared() {
        return Ok(());
    }
    Err(OpError::refused(format!(
        "Kafka {version} ({source}) is outside the versions that krescue was tested with (2.8 to 4.4)"
    ))
    .code(ErrorCode::VersionUnsupported)
    .hint("To use the rules of a tested version at your own risk, name that version with --kafka-version."))
}

/// Refuses `plan` if it deletes a replica that its leader is not proved to have now.
fn check_leaders_have_copies(host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let deletes_replica = |log: &PartitionPlan| match &log.verdict {
        // The operator chose to move a damaged replica to the quarantine. Without a quarantine, that deletes it.
        Verdict::Ask(ask) => ask.decided == OnLoss::SetAside && plan.quarantine.is_none(),
        _ => log.drops_replica(),
    };
    if !plan.partitions().any(deletes_replica) {
        return Ok(());
    }
    let with_network = host.with_access(HostAccess::PLAN);
    let cluster = with_network.cluster();
    let on_disk = read_follower_logs(&RealStorage, &log_dirs_of(plan));
    let proof_of = |log: &PartitionPlan| {
        let partition = log.topic_partition.as_ref()?;
        let end = on_disk.get(partition)?.log.log_end;
        let end = end.max(log.high_watermark.unwrap_or_default());
        cluster?.copy_proof(partition).filter(|proof| proof.covers(end))
    };
    let Some(log) = plan.partitions().find(|log| deletes_replica(log) && proof_of(log).is_none()) else {
        return Ok(());
    };
    let name = &log.dir_name;
    Err(OpError::refused(format!(
        "the plan deletes the replica {name}, but no running leader is proved to have its records now"
    ))
    .code(ErrorCode::Precondition)
    .hint("Nothing was changed. Name a running broker with --bootstrap HOST:PORT, or make the plan again."))
}
