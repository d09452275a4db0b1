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
use crate::engine::{ApplyObstacle, Shortage, audit_refusal, check_obstacles, read_follower_logs};
use crate::host::launch::is_podman_silent;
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
    pub(crate) shortage: Option<Shortage>,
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
        Self {
            error: OpError::refused(obstacle.text).hint("Nothing was changed."),
            shortage: obstacle.shortage,
            is_audited: true,
        }
    }
}

/// Returns the token for applying `plan`, which is stored under `hash`. A refusal by the host's policy or by the state of
/// the disks is recorded in the audit log.
pub(crate) fn pass(
    context: &Context,
    host: &Host,
    (plan, hash): (&RecoveryPlan, &str),
    yes_to_all: bool,
) -> Result<Token, GateRefusal> {
    if host.assumes_stop {
        let error = OpError::refused("the broker is not known to be stopped");
        return Err(error.code(ErrorCode::BrokerStateUnknown).into());
    }
    // The checks below must see the disk as it is.
    let host = &host.refreshed();
    if let Err(mut refusal) = check_plan(context, host, plan, yes_to_all) {
        if refusal.is_audited {
            let what = format!("plan {}", short_hash(hash));
            refusal.error = audited(context, &what, refusal.error);
        }
        return Err(refusal);
    }
    // A plan for the metadata log depends on the quorum's voters, and one may have stopped since it was made.
    check_still_safe(context, host, plan)?;
    check_copies(host, plan)?;
    Ok(Token {
        plan: hash.to_owned(),
        also_locked: locked_dirs(host, plan),
        undoes: plan.undoes.clone(),
        broker_user: broker_user(host),
        _sealed: (),
    })
}

/// Returns the refusal that an apply of `plan` would get now. It records nothing.
pub(crate) fn check_plan(
    context: &Context,
    host: &Host,
    plan: &RecoveryPlan,
    yes_to_all: bool,
) -> Result<(), GateRefusal> {
    if !plan.beside_broker {
        check_stopped(host)?;
    } else if !plan.is_outside_only() {
        check_dirs_offline(host, &log_dirs_of(plan))?;
    }
    if let Some(cause) = context.forbidden() {
        return Err(forbidden(context, &cause).into());
    }
    check_version(host, plan)?;
    check_state_dir(context)?;
    let state_dir = &context.state_dir()?.value;
    let state_dir = &std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.clone());
    let request = PolicyRequest { plan, yes_to_all, state_dir };
    if let Some(cause) = context.settings.policy.forbids(request) {
        return Err(GateRefusal {
            is_audited: true,
            ..forbidden(context, &cause).code(ErrorCode::Precondition).into()
        });
    }
    check_obstacles(state_dir, plan, &locked_dirs(host, plan), host.named_by)?;
    Ok(check_container_limits(context, plan)?)
}

/// Returns the user that `preflight` takes for the broker's. A copy of its log dirs keeps the owner that it has.
fn broker_user(host: &Host) -> Option<BrokerUser> {
    if !host.candidate.has_configured_log_dirs() {
        return None;
    }
    let user = host.broker_user()?;
    (user.uid != 0).then(|| BrokerUser { uid: user.uid, gid: user.gids.first().copied() })
}

/// Returns the log dirs that the job must lock. These are only the plan's own if a running broker holds the other
/// locks, or if a lock would write to an evacuated disk.
fn locked_dirs(host: &Host, plan: &RecoveryPlan) -> Vec<PathBuf> {
    if plan.beside_broker || plan.salvages_copy() { log_dirs_of(plan) } else { host.guarded.clone() }
}

/// Refuses a change that the session or the host's policy forbids, or that has no usable state dir.
///
/// `also` is the policy's objection to this command in particular. A refusal by policy is recorded in the audit log.
pub(crate) fn check_may_change(context: &Context, command: &str, also: Option<String>) -> Result<(), OpError> {
    let Some(cause) = context.forbidden().or(also) else {
        return check_state_dir(context);
    };
    Err(audited(context, command, forbidden(context, &cause)))
}

fn audited(context: &Context, what: &str, error: OpError) -> OpError {
    // An operator who passes `--read-only` has not tried to get around anything.
    let (Ok(dir), false) = (context.state_dir(), is_read_only_by_flag(context)) else {
        return error;
    };
    match audit_refusal(&dir.value, (&context.who(), clock::now()), what, &error.message) {
        Ok(()) => error,
        Err(failure) => error.hint(format!("This refusal is missing from the audit log: {}", failure.sentence())),
    }
}

pub(crate) fn is_read_only_by_flag(context: &Context) -> bool {
    matches!(context.settings.read_only.source, SettingSource::Flag { .. })
}

fn forbidden(context: &Context, cause: &str) -> OpError {
    OpError::refused(cause).code(ErrorCode::ReadOnly).hint(
        if context.forbidden().is_some() && is_read_only_by_flag(context) {
            "To make changes, run the command without --read-only."
        } else {
            "Ask the administrator of this host to change that setting."
        },
    )
}

/// Refuses unless the broker is known to be stopped.
pub(crate) fn check_stopped(host: &Host) -> Result<(), OpError> {
    match &host.broker_state {
        HostBrokerState::Down => check_stays_down(host),
        HostBrokerState::Running { how, .. } => {
            let stop = match hold_line(host) {
                Some(line) => format!("Stop the broker first: {line}"),
                None => "Stop the broker first, and anything that would restart it.".to_owned(),
            };
            Err(OpError::refused(format!("the broker is running: {how}"))
                .code(ErrorCode::BrokerRunning)
                .hint(stop)
                .hint(format!("`{}` can inspect the files while the broker is running.", CommandLine::scan())))
        }
        HostBrokerState::Unknown { why } => {
            Err(OpError::refused(format!("it is unknown whether a broker is using these log dirs: {why}"))
                .code(ErrorCode::BrokerStateUnknown)
                .hint(rights::by_user(
                    "If this user lacks the permission, run krescue as root or as the broker's user.",
                    "Check the .lock file of each log dir, and its disk.",
                )))
        }
    }
}

/// Refuses if the broker is down, but its container may start it again at any moment.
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
    if !is_podman_silent() {
        return Ok(());
    }
    for dir in &host.guarded {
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
    let HostBrokerState::Running { locked, how, .. } = &host.broker_state else {
        return check_stays_down(host);
    };
    let refused = |cause: String| {
        OpError::refused(cause)
            .code(ErrorCode::BrokerRunning)
            .hint("--while-running changes Kafka's files only in a log dir that the broker has taken offline.")
    };
    if locked.is_empty() {
        return Err(refused(format!("a broker may be starting: {how}")));
    }
    if let Some(dir) = dirs.iter().find(|dir| locked.contains(dir)) {
        return Err(refused(format!("the broker serves {}: {how}", dir.display())));
    }
    let Some(user) = users_in(dirs).into_iter().next() else {
        return Ok(());
    };
    let pid = user.pid;
    let file = user.file.display();
    let error = refused(format!("process {pid} ({}) has {file} open or mapped", user.command));
    Err(if user.command == "java" {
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
    let is_known = !plan.is_version_guessed || host.settles_version_of(plan);
    check_known_and_tested(plan.kafka_version, &plan.version_source, is_known)
}

/// Refuses before a long scan what [`check_version`] would refuse after it.
pub(crate) fn check_version_before_planning(host: &Host, act: PlanKind) -> Result<(), OpError> {
    let VersionChoice { version, source, basis } = &host.version;
    let is_known = *basis != VersionBasis::Assumed || host.last_release.is_some();
    if act.always_needs_kafka_version() { check_known_and_tested(*version, source, is_known) } else { Ok(()) }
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
fn check_copies(host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let deletes = |log: &PartitionPlan| match &log.verdict {
        Verdict::Ask(ask) => ask.decided == OnLoss::SetAside && plan.quarantine.is_none(),
        _ => log.drops_replica(),
    };
    if !plan.partitions().any(deletes) {
        return Ok(());
    }
    let asked = host.with_access(HostAccess::PLAN);
    let cluster = asked.cluster();
    let on_disk = read_follower_logs(&RealStorage, &log_dirs_of(plan));
    let proof_of = |log: &PartitionPlan| {
        let partition = log.topic_partition.as_ref()?;
        let end = on_disk.get(partition)?.log.log_end;
        let end = end.max(log.high_watermark.unwrap_or_default());
        cluster?.proof(partition).filter(|proof| proof.covers(end))
    };
    let Some(log) = plan.partitions().find(|log| deletes(log) && proof_of(log).is_none()) else {
        return Ok(());
    };
    let name = &log.dir_name;
    Err(OpError::refused(format!(
        "the plan deletes the replica {name}, but no running leader is proved to have its records now"
    ))
    .code(ErrorCode::Precondition)
    .hint("Nothing was changed. Name a running broker with --bootstrap HOST:PORT, or make the plan again."))
}
