//! Samples what this host and the cluster show about the health of a running broker.
//!
//! `ops::check` takes one `ProcessSample` for each check, and passes it as `HealthFacts` to the rules that judge it. A
//! `StartupProbe` says whether the broker is starting. A `StartupCheck` exists only until it opens a client port, and
//! its *hazards* are reasons to stop that startup. A `Pressure` says how full a volume is, and how fast it fills.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::check::health::controller::NodeKind;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::check::health::facts::ClusterHealth;
use crate::check::health::startup::{StartupCheck, count_losses};
use crate::check::health::{
    ClusterAnswer, DirHealthSample, EmergencySetting, HealthFacts, MAX_LAUNCH_MS, OngoingStartup, ProcessPhase,
};
use crate::disk::Volume;
use crate::host::Host;
use crate::host::ports::is_dedicated_controller;
use crate::observe::{IsrCatchUp, ProcessIdentity, StartupHistory};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::replicas::sample_with_rates;
use crate::ops::cluster::sampler::{ClusterSampler, finalized_features};
use crate::ops::diagnosis::{FROZEN, diagnose};
use crate::ops::quorum::{ControllerSampler, MetadataView};
use crate::ops::startup::catch_up::catch_up_in_image;
use crate::ops::startup::probe::{ShutdownWatch, StartupProbe, locking_krescue, process_age_ms};
use crate::ops::{OpError, clock};
use crate::plan::AdminAction;
use crate::plan::preflight::{self, LogDirFacts};
use crate::plan::volumes::{LogDirState, Pressure};
use crate::present::admin::readable_description;
use crate::present::replicas::ReplicaReport;
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::Timestamp;
use crate::terms::broker_login::LoginOffer;

/// How long a check waits for the cluster's answer about the replicas. A frozen peer costs 5 s for each request.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(25);

#[derive(Debug)]
struct ClusterReply {
    facts: ClusterFacts,
    health: ClusterHealth,
    has_hidden_topics: bool,
}

/// One sample of a broker whose log dirs are in use.
#[derive(Debug)]
pub(super) struct ProcessSample {
    node_kind: NodeKind,
    phase: ProcessPhase,
    check: Option<StartupCheck>,
    /// `Self::facts` borrows this if the report of a startup has no history of earlier startups.
    empty_history: StartupHistory,
    dirs: Vec<DirHealthSample>,
    catch_up: Option<IsrCatchUp>,
    /// It is `None` if the cluster was not asked: the node is not serving, is a controller, or a signal has frozen it.
    cluster: Option<Result<ClusterReply, String>>,
    login_offer: LoginOffer,
    emergency_settings: Vec<EmergencySetting>,
    pub(super) diagnosed: DiagnosisRun,
}

impl ProcessSample {
    /// Takes the sample. It runs the diagnoses and asks the cluster only if the broker is serving.
    pub(super) fn take(host: &Host, probe: &StartupProbe, check: Option<StartupCheck>, pressure: &[Pressure]) -> Self {
        let startup = host.startup_facts();
        let unreadable = host.unreadable_dirs(&startup);
        let failing = host.failing_dirs();
        let dirs = startup.dirs.iter().map(|dir| DirHealthSample {
            path: dir.path.clone(),
            name: dir.path.display().to_string(),
            state: if unreadable.contains(&dir.path) { LogDirState::Unknown } else { dir_state(dir, &failing) },
            free: dir.volume.as_ref().map(|volume| volume.available),
            pressure: pressure.iter().find(|volume| volume.has_dir(&dir.path)).cloned(),
        });
        let is_controller = is_dedicated_controller(&host.candidate.broker);
        let mut sample = Self {
            node_kind: if is_controller { NodeKind::Controller(None) } else { NodeKind::Broker },
            phase: process_phase(host, probe, check.as_ref()),
            check,
            empty_history: StartupHistory::default(),
            dirs: dirs.collect(),
            catch_up: None,
            cluster: None,
            login_offer: host.login_offer(),
            emergency_settings: emergency_settings(host),
            diagnosed: DiagnosisRun::default(),
        };
        if !sample.facts(probe).is_serving() {
            return sample;
        }
        sample.diagnosed = diagnose(host.context(), host);
        if is_controller {
            let quorum = ControllerSampler::new(host).sample(MetadataView::from_host(host));
            sample.node_kind = NodeKind::Controller(Some(Arc::new(quorum)));
            return sample;
        }
        if probe.is_starting() == Some(false) {
            // `fenced` is `None` until the node registers as a broker. Such a node is not reported as catching up,
            // because its role may be unknown, and a controller never registers.
            sample.catch_up = catch_up(host).filter(|progress| progress.fenced.is_some());
        }
        let is_frozen = sample.diagnosed.diagnoses.iter().any(|diagnosis| diagnosis.code == FROZEN);
        sample.cluster = (!is_frozen).then(|| ask_cluster(host).map_err(|error| error.in_one_line()));
        sample
    }

    pub(super) fn facts<'a>(&'a self, probe: &'a StartupProbe) -> HealthFacts<'a> {
        let startup = match probe {
            StartupProbe::Starting(report) => Some(OngoingStartup {
                report,
                history: report.history.as_ref().unwrap_or(&self.empty_history),
                problems: &report.troubles,
                watched_since: report.at,
                now: report.at,
            }),
            StartupProbe::NotStarting | StartupProbe::StoppedInRecovery | StartupProbe::Unknown => None,
        };
        let answer = self.cluster.as_ref().and_then(|reply| reply.as_ref().ok());
        HealthFacts {
            node_kind: self.node_kind.clone(),
            phase: self.phase,
            startup,
            startup_check: self.check.as_ref(),
            startup_losses: startup.map_or(0, |startup| count_losses(startup.problems)),
            dirs: self.dirs.clone(),
            cluster: match &self.cluster {
                Some(Ok(answer)) => ClusterAnswer::Current(&answer.health),
                Some(Err(why)) => ClusterAnswer::Unreachable(why),
                None => ClusterAnswer::Awaited,
            },
            has_hidden_topics: answer.is_some_and(|answer| answer.has_hidden_topics),
            login_offer: self.login_offer,
            replicas: answer.map_or_default(|answer| &*answer.facts.rows),
            volumes: answer.map_or_default(|answer| &*answer.facts.volumes),
            diagnoses: &self.diagnosed.diagnoses,
            sources: Some(self.diagnosed.sources.clone()),
            local_catch_up: self.catch_up.clone(),
            emergency_settings: self.emergency_settings.clone(),
            ..HealthFacts::default()
        }
    }
}

/// Returns the temporary changes to this cluster that were made from this host and are still in effect.
fn emergency_settings(host: &Host) -> Vec<EmergencySetting> {
    let cluster_id = host.identity.cluster_id.as_deref();
    let mut changes = host.context().admin_store().map_or_default(|store| store.temporary_changes());
    // Drop another cluster's topic settings and quotas. Only those two kinds of change have a `restore_request`.
    changes.retain(|change| change.plan.restore_request().is_none() || !change.plan.is_for_other_cluster(cluster_id));
    // A quota that was lowered is one setting, with its newest rate. `dedup_by` keeps the first of each run.
    changes.reverse();
    changes.dedup_by(|older, newer| {
        let is_quota = matches!(newer.plan.act, AdminAction::ProducerQuota { .. });
        is_quota && older.plan.restore_request() == newer.plan.restore_request()
    });
    let settings = changes.into_iter().rev().map(|change| EmergencySetting {
        description: readable_description(&change.plan),
        plan_hash: change.hash,
        since: Timestamp(change.since),
        seen_at: clock::now(),
    });
    settings.collect()
}

fn dir_state(dir: &LogDirFacts, failing: &[PathBuf]) -> LogDirState {
    if Volume::missing_mount(&dir.path).is_some() {
        LogDirState::NotMounted
    } else if dir.listing != preflight::DirListing::Listed {
        LogDirState::Missing
    } else if failing.contains(&dir.path) {
        LogDirState::Failing
    } else if dir.volume.as_ref().is_some_and(|volume| volume.read_only) {
        LogDirState::ReadOnly
    } else {
        LogDirState::Online
    }
}

/// Decides what the holder of the log dirs' locks is doing. If it is unknown whether it is starting, a process without
/// a client port counts as launching while it is young or has a hazard.
fn process_phase(host: &Host, probe: &StartupProbe, check: Option<&StartupCheck>) -> ProcessPhase {
    let process = host.broker_state.pid().and_then(|pid| ProcessIdentity::read(Path::new("/proc"), pid));
    let is_young = process_age_ms(host).is_some_and(|age| age <= MAX_LAUNCH_MS);
    let may_be_launching = check.is_some_and(|check| is_young || !check.hazards.is_empty());
    if let Some(pid) = locking_krescue(&host.broker_state) {
        ProcessPhase::OtherKrescue(pid)
    } else if let (StartupProbe::StoppedInRecovery, Some(pid)) = (probe, host.broker_state.pid()) {
        ProcessPhase::StoppingInRecovery(pid)
    } else if process.is_some_and(|process| ShutdownWatch::new(process).poll()) {
        ProcessPhase::Stopping
    } else if matches!(probe, StartupProbe::Unknown) && may_be_launching {
        ProcessPhase::Launching
    } else {
        ProcessPhase::Running
    }
}

/// Returns whether this broker is fenced and how many ISRs lack it, according to its own metadata log.
fn catch_up(host: &Host) -> Option<IsrCatchUp> {
    // `None` accepts the registration of any run of the broker, not only that of the current process.
    Some(catch_up_in_image(host.topics_with_log().image.as_ref()?, host.node_id()?, None))
}

/// Samples this broker's partitions in the cluster. `hidden` are the topics that ACLs hide from krescue.
fn ask_cluster(host: &Host) -> Result<ClusterReply, OpError> {
    let connection = BlockingClient::of_host(host)?;
    let mut sampler = ClusterSampler::monitor_of_broker(host.node_id());
    // If the sampler gets a local broker that the cluster does not list, it reads the end of every log to forecast
    // truncations. To avoid that cost, pass the broker only if it is registered and unfenced.
    let is_listed =
        connection.local_broker.is_some() && catch_up(host).is_some_and(|progress| progress.fenced == Some(false));
    let local_host = if is_listed { connection.local_broker.as_ref() } else { None };
    let ask = async {
        let report = sample_with_rates(&mut sampler, &connection.client, local_host).await?;
        let features = finalized_features(&connection.client, &report.sample).await;
        let (facts, hidden) = ReplicaReport { node_id: host.node_id(), ..report }.into_facts(String::new(), features);
        Ok(ClusterReply { health: ClusterHealth::of(&facts), facts, has_hidden_topics: !hidden.is_empty() })
    };
    let answer = connection.block_on(async { tokio::time::timeout(SAMPLE_TIMEOUT, ask).await });
    answer.map_err(|_| OpError::failed(format!("no answer in {} s", SAMPLE_TIMEOUT.as_secs())))?
}
