//! Samples what this host and the cluster show about the health of a running broker.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use crate::check::health::cluster::ClusterHealth;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::health::{ClusterAnswer, DirSample, EmergencySetting, HealthFacts, ProcessPhase, Startup};
use crate::cluster::MetadataImage;
use crate::engine::LiveStore;
use crate::host::Host;
use crate::observe::{CatchUp, History, ProcessIdentity};
use crate::ops::clock;
use crate::ops::cluster::connection::{BlockingClient, live_client_with};
use crate::ops::cluster::sampler::ClusterSampler;
use crate::ops::diagnosis::{FROZEN, diagnose};
use crate::ops::startup::catch_up::of_image;
use crate::ops::startup::lifecycle::{ShutdownWatch, locking_krescue};
use crate::ops::startup::probe::StartupProbe;
use crate::plan::volumes::{DirState, Pressure};
use crate::present::admin::report::readable_description;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::replicas::report::ReplicaReport;
use crate::terms::Timestamp;

/// How long a check waits for the cluster's answer about the replicas.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(3);

/// One sample of a broker whose log dirs are in use.
#[derive(Debug)]
pub(super) struct ProcessSample {
    phase: ProcessPhase,
    check: Option<StartupCheck>,
    no_history: History,
    dirs: Vec<DirSample>,
    catch_up: Option<CatchUp>,
    cluster: Option<(ClusterFacts, ClusterHealth)>,
    emergency_settings: Vec<EmergencySetting>,
    pub(super) diagnoses: Vec<Diagnosis>,
}

impl ProcessSample {
    pub(super) fn take(host: &Host, probe: &StartupProbe, check: Option<StartupCheck>, pressure: &[Pressure]) -> Self {
        let cluster_id = host.identity.cluster_id.as_deref();
        let changes =
            host.context().settings.state_dir.iter().flat_map(|dir| LiveStore::new(&dir.value).temporary_changes());
        let settings = changes.filter(|it| it.plan.restore_request().is_none() || !it.plan.is_for_another(cluster_id));
        let startup = host.startup();
        let dirs = startup.dirs.iter().map(|dir| DirSample {
            path: dir.path.clone(),
            name: dir.path.display().to_string(),
            state: DirState::Online,
            free: dir.volume.as_ref().map(|it| it.available),
            pressure: pressure.iter().find(|it| it.holds(&dir.path)).cloned(),
        });
        let mut sample = Self {
            phase: phase(host, probe, check.as_ref()),
            check,
            no_history: History::default(),
            dirs: dirs.collect(),
            catch_up: None,
            cluster: None,
            emergency_settings: settings
                .map(|it| EmergencySetting {
                    since: Timestamp(it.since),
                    seen_at: clock::now(),
                    description: readable_description(&it.plan),
                })
                .collect(),
            diagnoses: Vec::new(),
        };
        if sample.facts(probe).is_serving() {
            sample.diagnoses = diagnose(host.context(), host);
            if probe.is_starting() == Some(false) {
                // A node that is only a controller never registers.
                sample.catch_up = catch_up(host).filter(|it| it.fenced.is_some());
                let answers = sample.diagnoses.iter().all(|it| it.code != FROZEN);
                sample.cluster = (answers && is_worth_asking(host)).then(|| ask_cluster(host)).flatten();
            }
        }
        sample
    }

    pub(super) fn facts<'a>(&'a self, probe: &'a StartupProbe) -> HealthFacts<'a> {
        let startup = match probe {
            StartupProbe::Starting(report) => Some(Startup {
                report,
                history: report.history.as_ref().unwrap_or(&self.no_history),
                problems: &report.troubles,
            }),
            StartupProbe::NotStarting | StartupProbe::Unknown => None,
        };
        HealthFacts {
            phase: self.phase,
            startup,
            check: self.check.as_ref(),
            startup_losses: startup.iter().flat_map(|it| it.problems).filter(|it| it.is_loss()).count() as u64,
            dirs: self.dirs.clone(),
            cluster: self.cluster.as_ref().map_or(ClusterAnswer::NotAsked, |(_, sums)| ClusterAnswer::Current(sums)),
            is_single_answer: true,
            replicas: self.cluster.as_ref().map(|(facts, _)| &*facts.rows).unwrap_or_default(),
            diagnoses: &self.diagnoses,
            catch_up: self.catch_up.clone(),
            emergency_settings: self.emergency_settings.clone(),
            ..HealthFacts::default()
        }
    }
}

fn phase(host: &Host, probe: &StartupProbe, check: Option<&StartupCheck>) -> ProcessPhase {
    let process = host.presence.pid().and_then(|pid| ProcessIdentity::of(Path::new("/proc"), pid));
    if let Some(pid) = locking_krescue(&host.presence) {
        ProcessPhase::OtherKrescue(pid)
    } else if process.is_some_and(|it| ShutdownWatch::new(it).poll()) {
        ProcessPhase::Stopping
    } else if matches!(probe, StartupProbe::Unknown) && check.is_some_and(|it| !it.hazards.is_empty()) {
        ProcessPhase::Launching
    } else {
        ProcessPhase::Running
    }
}

fn catch_up(host: &Host) -> Option<CatchUp> {
    Some(of_image(host.current_topics().image.as_ref()?, host.node_id()?, None))
}

/// A timer runs `status`, so it connects only to the servers that were named, or if the metadata log shows trouble.
fn is_worth_asking(host: &Host) -> bool {
    let has_trouble = |image: &MetadataImage| {
        let mut partitions = image.topics().flat_map(|(_, topic)| topic.partitions.numbered());
        partitions.any(|(_, it)| it.leader.is_none() || it.isr.len() < it.replicas.len())
    };
    host.context().bootstrap.is_some() || host.current_topics().image.as_deref().is_some_and(has_trouble)
}

fn ask_cluster(host: &Host) -> Option<(ClusterFacts, ClusterHealth)> {
    let live = live_client_with(host.context(), Ok(host.candidate.clone()), host.current_topics().image.clone());
    let live = BlockingClient::of_live(live.ok()?).ok()?;
    let mut sampler = ClusterSampler::of_broker(host.node_id());
    // Without this host's broker, the sample reads none of its files.
    let report = live.run(async { tokio::time::timeout(SAMPLE_TIMEOUT, sampler.sample(&live.client, None)).await });
    let (facts, _) =
        ReplicaReport { node_id: host.node_id(), ..report.ok()?.ok()? }.into_facts(String::new(), BTreeMap::new());
    let sums = ClusterHealth::of(&facts);
    Some((facts, sums))
}
