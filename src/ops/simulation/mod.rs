//! The simulated Kafka of the demos. It runs inside the demo's process, on the real files in the demo's folder.
//!
//! The rest of krescue sees what it would see of a real broker: locks, files, and answers to its requests. The
//! simulation begins only in a process whose changes are confined to a demo's folder. `demo-data/README.md` lists what
//! it leaves out.
//!
//! Other processes see the cluster too: the dashboard's reports, and commands in another terminal. The demo's process
//! keeps a file with what the log dirs do not show. The others answer their own requests from it, but cannot change the
//! cluster.

mod answer;
mod broker;
mod cluster;
mod replica;

use std::any::Any;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::broker::{SimulatedBroker, SimulatedSupervisor};
use self::cluster::Cluster;
use self::replica::SimulatedReplica;
use crate::client::recorded::{self, DemoReply};
use crate::disk::{confined_to, files};
use crate::engine::lock;
use crate::host::last_run::DEMO_LOG;
use crate::host::{Host, HostAccess};
use crate::log::Severity;
use crate::observe::StartupReport;
use crate::observe::server_log::StartupEnd;
use crate::ops::check::check_rules;
use crate::ops::{Context, OpError, clock};
use crate::present::service::{ServiceAction, ServiceCommand};
use crate::terms::{Offset, TopicPartition};

pub(crate) use cluster::write_flood;

const TICK: Duration = Duration::from_millis(500);

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;
type Watcher = Box<dyn Fn(StartupReport) + Send>;

static SIMULATION: Mutex<Option<Simulation>> = Mutex::new(None);
// These three are outside `SIMULATION`, because that stays locked for a whole recovery.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);
/// The newest report of a running startup.
static PROGRESS: Mutex<Option<StartupReport>> = Mutex::new(None);
static WATCHER: Mutex<Option<Watcher>> = Mutex::new(None);

const SHARED_FILE: &str = "cluster.json";

/// In another process than the demo's: its context and the demo's folder. `LOADED` caches the cluster read from there.
static ATTACHED: OnceLock<(Context, PathBuf)> = OnceLock::new();
static LOADED: Mutex<Option<(SharedState, Cluster)>> = Mutex::new(None);

/// What differs between the scenarios.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ScenarioScript {
    /// Whether the other brokers are simulated at once. Otherwise, their recording answers until the first start.
    pub(crate) has_peers: bool,
    /// The topic to which a producer writes while the broker is running.
    pub(crate) busy_topic: Option<&'static str>,
    /// Whether a supervisor keeps starting the broker at first.
    pub(crate) is_looping: bool,
    /// How long a startup takes if it has logs to recover.
    pub(crate) recovery_time: Duration,
    /// A start backdates each file whose time is ahead of the demo's clock, so that it is at least this many ms old.
    pub(crate) file_age_ms: i64,
}

struct Simulation {
    context: Context,
    script: ScenarioScript,
    folder: &'static Path,
    cluster: Option<Cluster>,
    /// This host's broker, while it is running.
    broker: Option<SimulatedBroker>,
    /// What starts it again, until a startup succeeds or the operator stops it.
    supervisor: Option<SimulatedSupervisor>,
}

impl Simulation {
    /// Reads the demo's host at the current time. It refuses a log dir outside the demo's folder.
    fn read_host(&mut self) -> Outcome<Host> {
        self.context.now = clock::now();
        let host = Host::find(&self.context, HostAccess::ALL_FILES)?;
        let is_inside = |dir: &Path| dir.canonicalize().is_ok_and(|real| real.starts_with(self.folder));
        match host.log_dirs.iter().find(|dir| !is_inside(dir)) {
            Some(dir) => Err(format!("{} is outside the demo's folder", dir.display()).into()),
            None => Ok(host),
        }
    }

    /// Builds the cluster from the metadata log, with this host's broker fenced, and routes this process's Kafka
    /// requests to it. A broker without peers has only its disk, so its cluster is built again for each start.
    fn form_cluster(&mut self, host: &Host) -> Outcome {
        if self.cluster.as_ref().is_none_or(|cluster| cluster.peer_replicas.is_empty()) {
            let mut cluster = Cluster::of(host, self.folder)?;
            cluster.fence();
            // A demo can ship with a recording of real brokers' answers. The other brokers (the *peers*) begin in that
            // state. With a busy topic, their logs end where this host's do, because its writes came later.
            if self.cluster.is_none() && recorded::installed_recording().is_some() {
                cluster::create_peers_from_recording(&mut cluster, self.script.busy_topic.is_some())?;
            }
            recorded::install_simulation(cluster.addresses(), reply);
            self.cluster = Some(cluster);
        }
        Ok(())
    }

    fn start(&mut self) -> Outcome {
        let host = self.read_host()?;
        let problems = check_rules(&host).problems;
        if let Some(problem) = problems.iter().find(|problem| problem.finding.severity == Severity::Fatal) {
            return Err(problem.finding.text.clone().into());
        }
        self.form_cluster(&host)?;
        *lock(&WATCHER) = None;
        if let Some(cluster) = &mut self.cluster {
            cluster.host = host;
            self.broker = Some(SimulatedBroker::start(cluster, self.script)?);
        }
        self.supervisor = None;
        // The server log has only the failed starts. If it stayed, krescue would take them for the broker's last run.
        let log = self.folder.join(DEMO_LOG);
        if log.exists() {
            files::remove_file(&log)?;
        }
        self.tick();
        Ok(())
    }

    fn stop(&mut self) -> Outcome {
        if let Some(supervisor) = self.supervisor.take() {
            supervisor.stop(clock::now())?;
        }
        let host = self.read_host()?;
        if let Some((broker, cluster)) = self.broker.take().zip(self.cluster.as_mut()) {
            cluster.host = host;
            let last = broker.interrupted(StartupEnd::Stopped { signal: "SIGTERM".to_owned() });
            let stopped = broker.stop(cluster);
            report_progress(last);
            self.tick();
            stopped?;
        }
        Ok(())
    }

    fn restart_if_due(&mut self) {
        let is_due = self.supervisor.as_ref().is_some_and(|supervisor| supervisor.is_due(clock::now()));
        if !is_due || self.start().is_ok() {
            return;
        }
        if let Some(supervisor) = &mut self.supervisor
            && let Err(error) = supervisor.log_failure(clock::now())
        {
            tracing::error!(target: "krescue", "Cannot write the demo's server log: {error}");
        }
    }

    /// Advances the simulation by one `TICK`: restarts, the broker's work and retention. Then it shares the new state.
    fn tick(&mut self) {
        self.restart_if_due();
        let Some(cluster) = &mut self.cluster else { return };
        let worked = self.broker.as_mut().map_or(Ok(None), |broker| broker.tick(cluster)).map(report_progress);
        // Like Kafka, the broker does not survive a failed write.
        if let Err(error) = worked.and_then(|()| cluster.check_retention()) {
            tracing::error!(target: "krescue", "The simulated broker has crashed: {error}");
            let end = StartupEnd::Died { cause: error.to_string() };
            report_progress(self.broker.take().and_then(|broker| broker.interrupted(end)));
            cluster.fence();
        }
        if let Err(error) = write_shared_state(self.folder, cluster, self.broker.is_some()) {
            tracing::debug!(target: "krescue", "Cannot share the simulated cluster: {error}");
        }
    }
}

/// Ends the simulation when it is dropped, so that nothing writes to the folder while it is being deleted.
pub(crate) struct SimulationGuard;

impl Drop for SimulationGuard {
    fn drop(&mut self) {
        IS_ACTIVE.store(false, Ordering::Relaxed);
        *lock(&SIMULATION) = None;
    }
}

/// Begins to simulate the broker of a demo's `context`, which is stopped at first.
pub(crate) fn begin(context: &Context, script: ScenarioScript) -> Result<SimulationGuard, OpError> {
    let folder = confined_to().ok_or_else(|| OpError::refused("a simulation needs the state dir of a demo"))?;
    // The flags of the demo may name a real cluster.
    let context = Context { bootstrap: None, command_config: None, ..context.clone() };
    let mut simulation = Simulation { context, script, folder, cluster: None, broker: None, supervisor: None };
    if script.has_peers {
        let formed = simulation.read_host().and_then(|host| simulation.form_cluster(&host));
        formed.map_err(|error| OpError::failed(format!("cannot simulate the demo's cluster: {error}")))?;
    }
    if script.is_looping {
        simulation.supervisor = Some(SimulatedSupervisor::in_loop(folder, clock::now())?);
    }
    *lock(&SIMULATION) = Some(simulation);
    IS_ACTIVE.store(true, Ordering::Relaxed);
    std::thread::spawn(|| {
        while lock(&SIMULATION).as_mut().map(Simulation::tick).is_some() {
            std::thread::sleep(TICK);
        }
    });
    Ok(SimulationGuard)
}

pub(crate) fn is_active() -> bool {
    IS_ACTIVE.load(Ordering::Relaxed)
}

/// Returns what the dialog and the audit log show in place of a service manager's command.
pub(crate) fn command(action: ServiceAction) -> Option<ServiceCommand> {
    is_active().then(|| ServiceCommand(vec![vec!["simulated-kafka".to_owned(), verb(action).to_owned()]]))
}

fn verb(action: ServiceAction) -> &'static str {
    match action {
        ServiceAction::Start => "start",
        ServiceAction::Stop => "stop",
    }
}

pub(crate) fn run(action: ServiceAction) -> Result<(), OpError> {
    let done = match (lock(&SIMULATION).as_mut(), action) {
        (Some(simulation), ServiceAction::Start) => simulation.start(),
        (Some(simulation), ServiceAction::Stop) => simulation.stop(),
        (None, _) => Err("the demo has ended".into()),
    };
    done.map_err(|error| OpError::failed(format!("the simulated broker failed to {}: {error}", verb(action))))
}

/// Sends the rest of the current startup to `watcher`. The simulated broker has no process and no server log to watch.
pub(crate) fn watch_startup(watcher: impl Fn(StartupReport) + Send + 'static) {
    let mut current = lock(&WATCHER);
    lock(&PROGRESS).clone().into_iter().for_each(&watcher);
    *current = Some(Box::new(watcher));
}

/// Passes a startup's report to the watcher, and keeps it for a later watcher unless the startup has ended.
fn report_progress(report: Option<StartupReport>) {
    let watcher = lock(&WATCHER);
    *lock(&PROGRESS) = report.clone().filter(|report| report.end.is_none());
    if let Some((watcher, report)) = watcher.as_ref().zip(report) {
        watcher(report);
    }
}

fn reply(broker: i32, request: &dyn Any) -> DemoReply {
    let mut simulation = lock(&SIMULATION);
    match simulation.as_mut().and_then(|simulation| simulation.cluster.as_mut()) {
        Some(cluster) if cluster.is_up(broker) => {
            DemoReply::Up(answer::read(cluster, broker, request).or_else(|| answer::change(cluster, request)))
        }
        _ => DemoReply::Down,
    }
}

/// What the demo's process shares with other processes, because the log dirs do not show it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct SharedState {
    is_running: bool,
    addresses: BTreeMap<String, i32>,
    /// It tells a reader that the metadata log has grown.
    metadata_end: Offset,
    // These are the metadata records that this host's log lacks, this broker's replicas, and the peers' replicas.
    unwritten: Vec<Vec<u8>>,
    local: Vec<(TopicPartition, SimulatedReplica)>,
    copies: Vec<(TopicPartition, SimulatedReplica)>,
    commits: Vec<((String, TopicPartition), Offset)>,
}

fn write_shared_state(folder: &Path, cluster: &Cluster, is_running: bool) -> Outcome {
    let bytes = serde_json::to_vec(&SharedState {
        is_running,
        addresses: cluster.addresses(),
        metadata_end: cluster.image.next_offset,
        unwritten: cluster.unwritten.clone(),
        local: Vec::from_iter(cluster.local.clone()),
        copies: Vec::from_iter(cluster.peer_replicas.clone()),
        commits: Vec::from_iter(cluster.commits.clone()),
    })?;
    broker::replace_file(&folder.join(SHARED_FILE), &bytes, clock::now())
}

fn read_shared_state(folder: &Path) -> Option<SharedState> {
    serde_json::from_slice(&fs::read(folder.join(SHARED_FILE)).ok()?).ok()
}

/// Answers the requests of this process from the simulation in the demo's `folder`, if another process runs one.
pub(crate) fn attach(context: &Context, folder: &Path) {
    if let Some(state) = read_shared_state(folder) {
        ATTACHED.get_or_init(|| (context.clone(), folder.to_owned()));
        recorded::install_simulation(state.addresses, reply_from_shared);
    }
}

/// Checks whether another process runs a simulated broker on the log dirs of this one.
pub(crate) fn is_running_elsewhere() -> bool {
    ATTACHED.get().and_then(|(_, folder)| read_shared_state(folder)).is_some_and(|state| state.is_running)
}

fn reply_from_shared(broker: i32, request: &dyn Any) -> DemoReply {
    let mut loaded = lock(&LOADED);
    let state = ATTACHED.get().and_then(|(_, folder)| read_shared_state(folder));
    if state.as_ref() != loaded.as_ref().map(|(state, _)| state) {
        *loaded = state.and_then(|state| Some((state.clone(), cluster_from_shared(state)?)));
    }
    match loaded.as_ref() {
        Some((_, cluster)) if cluster.is_up(broker) => DemoReply::Up(answer::read(cluster, broker, request)),
        _ => DemoReply::Down,
    }
}

fn cluster_from_shared(state: SharedState) -> Option<Cluster> {
    let (context, folder) = ATTACHED.get()?;
    let mut cluster = Cluster::of(&Host::find(context, HostAccess::ALL_FILES).ok()?, folder).ok()?;
    for value in state.unwritten {
        cluster.commit_metadata(value);
    }
    cluster.local.extend(state.local);
    cluster.peer_replicas.extend(state.copies);
    cluster.commits.extend(state.commits);
    Some(cluster)
}
