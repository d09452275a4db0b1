//! Samples what this host and the cluster show about the health of a running broker.
//!
//! `ops::check` takes one `ProcessSample` for each check, and passes it as `HealthFacts` to the rules that judge it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::check::health::controller::NodeKind;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::check::health::facts::ClusterHealth;
use crate::check::health::startup::{StartupCheck, count_losses};
use crate::check::health::{
    ClusterAnswer, DirSample, EmergencySetting, HealthFacts, MAX_LAUNCH_MS, OngoingStartup, ProcessPhase,
};
use crate::disk::Volume;
use crate::host::Host;
use crate::host::ports::is_dedicated_controller;
use crate::observe::{CatchUp, ProcessIdentity, StartupHistory};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::replicas::sample_with_rates;
use crate::ops::cluster::sampler::{ClusterSampler, finalized_features};
use crate::ops::diagnosis::{FROZEN, diagnose};
use crate::ops::quorum::{ControllerSampler, MetadataView};
use crate::ops::startup::catch_up::of_image;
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

/// What the cluster has answered.
#[derive(Debug)]
struct Answer {
    facts: ClusterFacts,
    sums: ClusterHealth,
    has_hidden_topics: bool,
}

/// One sample of a broker whose log dirs are in use.
#[derive(Debug)]
pub(super) struct ProcessSample {
    node_kind: NodeKind,
    phase: ProcessPhase,
    check: Option<StartupCheck>,
    no_history: StartupHistory,
    dirs: Vec<DirSample>,
    catch_up: Option<CatchUp>,
    cluster: Option<Result<Answer, String>>,
    login_offer: LoginOffer,
    emergency_settings: Vec<EmergencySetting>,
    pub(super) diagnosed: DiagnosisRun,
}

impl ProcessSample {
    /// Takes the sample. It runs the diagnoses and asks the cluster only if the broker is serving.
    pub(super) fn take(host: &Host, probe: &StartupProbe, check: Option<StartupCheck>, pressure: &[Pressure]) -> Self {
        let cluster_id = host.identity.cluster_id.as_deref();
        let mut settings = host.context().admin_store().map_or_default(|store| store.temporary_changes());
        settings.retain(|change| change.plan.restore_request().is_none() || !change.plan.is_for_another(cluster_id));
        // A quota that was lowered is one setting, with its newest rate.
        settings.reverse();
        settings.dedup_by(|older, newer| {
            let is_quota = matches!(newer.plan.act, AdminAction::ProducerQuota { .. });
            is_quota && older.plan.restore_request() == newer.plan.restore_request()
        });
        let settings = settings.into_iter().rev().map(|change| EmergencySetting {
            description: readable_description(&change.plan),
            plan: change.hash,
            since: Timestamp(change.since),
            seen_at: clock::now(),
        });
        let startup = host.startup();
        let unreadable = host.unreadable_dirs(&startup);
        let failing = host.failing_dirs();
        let dirs = startup.dirs.iter().map(|dir| DirSample {
            path: dir.path.clone(),
            name: dir.path.display().to_string(),
            state: if unreadable.contains(&dir.path) { LogDirState::Unknown } else { dir_state(dir, &failing) },
            free: dir.volume.as_ref().map(|volume| volume.available),
            pressure: pressure.iter().find(|volume| volume.holds(&dir.path)).cloned(),
        });
        let is_controller = is_dedicated_controller(&host.candidate.broker);
        let mut sample = Self {
            node_kind: if is_controller { NodeKind::Controller(None) } else { NodeKind::Broker },
            phase: phase(host, probe, check.as_ref()),
            check,
            no_history: StartupHistory::default(),
            dirs: dirs.collect(),
            catch_up: None,
            cluster: None,
            login_offer: host.login_offer(),
            emergency_settings: settings.collect(),
            diagnosed: DiagnosisRun::default(),
        };
        if !sample.facts(probe).is_serving() {
            return sample;
        }
        sample.diagnosed = diagnose(host.context(), host);
        if is_controller {
            let quorum = ControllerSampler::of(host).sample(MetadataView::of(host));
            sample.node_kind = NodeKind::Controller(Some(Arc::new(quorum)));
            return sample;
        }
        if probe.is_starting() == Some(false) {
            // A node whose roles are unknown may be a controller, which never registers.
            sample.catch_up = catch_up(host).filter(|progress| progress.fenced.is_some());
        }
        let answers = sample.diagnosed.diagnoses.iter().all(|diagnosis| diagnosis.code != FROZEN);
        sample.cluster = answers.then(|| ask_cluster(host).map_err(|error| error.in_one_line()));
        sample
    }

    pub(super) fn facts<'a>(&'a self, probe: &'a StartupProbe) -> HealthFacts<'a> {
        let startup = match probe {
            StartupProbe::Starting(report) => Some(OngoingStartup {
                report,
                history: report.history.as_ref().unwrap_or(&self.no_history),
                problems: &report.troubles,
                watched_since: report.at,
                now: report.at,
            }),
            StartupProbe::NotStarting | StartupProbe::StoppedInRecovery | StartupProbe::Unknown => None,
        };
        let answer = self.cluster.iter().flatten().next();
        HealthFacts {
            node_kind: self.node_kind.clone(),
            phase: self.phase,
            startup,
            check: self.check.as_ref(),
            startup_losses: startup.map_or(0, |startup| count_losses(startup.problems)),
            dirs: self.dirs.clone(),
            cluster: match &self.cluster {
                Some(Ok(answer)) => ClusterAnswer::Current(&answer.sums),
                Some(Err(why)) => ClusterAnswer::Unreachable(why),
                None => ClusterAnswer::Awaited,
            },
            has_hidden_topics: answer.is_some_and(|answer| answer.has_hidden_topics),
            login_offer: self.login_offer,
            replicas: answer.map_or_default(|answer| &*answer.facts.rows),
            volumes: answer.map_or_default(|answer| &*answer.facts.volumes),
            diagnoses: &self.diagnosed.diagnoses,
            sources: Some(self.diagnosed.sources.clone()),
            catch_up: self.catch_up.clone(),
            emergency_settings: self.emergency_settings.clone(),
            ..HealthFacts::default()
        }
    }
}

fn dir_state(dir: &LogDirFacts, failing: &[PathBuf]) -> LogDirState {
    if Volume::missing_mount(&dir.path).is_some() {
        LogDirState::NotMounted
    } else if dir.state != preflight::DirListing::Listed {
        LogDirState::Missing
    } else if failing.contains(&dir.path) {
        LogDirState::Failing
    } else if dir.volume.as_ref().is_some_and(|volume| volume.read_only) {
        LogDirState::ReadOnly
    } else {
        LogDirState::Online
    }
}

fn phase(host: &Host, probe: &StartupProbe, check: Option<&StartupCheck>) -> ProcessPhase {
    let process = host.broker_state.pid().and_then(|pid| ProcessIdentity::of(Path::new("/proc"), pid));
    let is_young = process_age_ms(host).is_some_and(|age| age <= MAX_LAUNCH_MS);
    if let Some(pid) = locking_krescue(&host.broker_state) {
        ProcessPhase::OtherKrescue(pid)
    } else if let (StartupProbe::StoppedInRecovery, Some(pid)) = (probe, host.broker_state.pid()) {
        ProcessPhase::StoppingInRecovery(pid)
    } else if process.is_some_and(|process| ShutdownWatch::new(process).poll()) {
        ProcessPhase::Stopping
    } else if matches!(probe, StartupProbe::Unknown) && check.is_some_and(|check| is_young || !check.hazards.is_empty())
    {
        ProcessPhase::Launching
    } else {
        ProcessPhase::Running
    }
}

fn catch_up(host: &Host) -> Option<CatchUp> {
    Some(of_image(host.current_topics().image.as_ref()?, host.node_id()?, None))
}

fn ask_cluster(host: &Host) -> Result<Answer, OpError> {
    let live = BlockingClient::of_host(host)?;
    let mut sampler = ClusterSampler::of_broker(host.node_id());
    // For a broker that the cluster does not list, the sample would read the end of every log.
    let is_listed = live.host.is_some() && catch_up(host).is_some_and(|progress| progress.fenced == Some(false));
    let local = if is_listed { live.host.as_ref() } else { None };
    let ask = async {
        let report = sample_with_rates(&mut sampler, &live.client, local).await?;
        let features = finalized_features(&live.client, &report.sample).await;
        let (facts, hidden) = ReplicaReport { node_id: host.node_id(), ..report }.into_facts(String::new(), features);
        Ok(Answer { sums: ClusterHealth::of(&facts), facts, has_hidden_topics: !hidden.is_empty() })
    };
    let answer = live.run(async { tokio::time::timeout(SAMPLE_TIMEOUT, ask).await });
    answer.map_err(|_| OpError::failed(format!("no answer in {} s", SAMPLE_TIMEOUT.as_secs())))?
}
