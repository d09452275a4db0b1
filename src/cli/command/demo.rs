//! `demo`: the dashboard on embedded data, in a temporary folder.
//!
//! Each scenario writes a broker's files, starts a simulated Kafka on them, and opens a pane with a hint what to try.
//! After the partitions of a dying disk are copied, the demo edits `log.dirs`, which an operator would do by hand.

use std::fs;
use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use clap::{Args as ClapArgs, ValueEnum};
use tempfile::TempDir;

use super::dashboard;
use crate::cli::args::GlobalArgs;
use crate::cli::output;
use crate::dashboard::action::PaneId;
use crate::dashboard::run::{DashboardMode, FirstScreen};
use crate::demo::{
    DemoError, DemoMarker, DemoTree, FullVolume, LargeSpec, cluster_recording, evacuation_target, fill_disk,
    keep_only_log_dir, register_added_partitions, slow_scan, speed_up_retention, startup_recording, write_dying_disk,
    write_large, write_lost_metadata, write_mirror, write_no_leader, write_only_copy, write_size_limited,
    write_undamaged,
};
use crate::disk::{enter_user_namespace, files, tree_usage};
use crate::engine::{JobState, list_jobs};
use crate::ops::demo_folder::{self, is_marked};
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::ops::recording::Recording;
use crate::ops::simulation::{self, ScenarioScript};
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::present::recording::Fact;
use crate::present::service::ServiceAction;
use crate::present::text;
use crate::settings::{SettingFlags, is_tmpfs, parse_size};
use crate::terms::{CommandLine, Timestamp, rights};

pub(in crate::cli) const HELP: &str = "\
== demo
The sample data is written to a temporary directory. No broker is needed.

Examples:
  krescue demo
  krescue demo mirror
  krescue demo large --size 2GiB
";

/// The situation that the demo shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum Scenario {
    /// A crashed broker of three: repair it, start it, try any action
    Crashed,
    /// The same broker, undamaged: preview a retention, and set it
    Retention,
    /// The same broker in a crash loop, on a volume that a topic has flooded
    FullDisk,
    /// A disk with the only copy of its partitions is read-only
    DyingDisk,
    /// A partition has no leader, and the last one lost records
    NoLeader,
    /// The only controller has lost its metadata log
    Metadata,
    /// A MirrorMaker 2 failover after the source cluster was lost
    Mirror,
    /// A scan of gigabytes in many partitions, some of them damaged
    Large,
    /// A broker that recovers its logs at startup, and catches up
    Boot,
    /// A recording of a broker that fails, restarts and catches up
    Cluster,
}

#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct DemoArgs {
    /// The scenario to show
    #[arg(value_enum, default_value = "crashed")]
    pub(in crate::cli) scenario: Scenario,
    /// How much data the scenario "large" writes [default: 8GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(in crate::cli) size: Option<u64>,
}

/// The capacity of a simulated volume in the scenarios that are not about space.
const LARGE_CAPACITY: u64 = 100 << 30;
/// The host name of the scenarios whose data names none.
const DEFAULT_HOST: &str = "kafka-01";

const FLOODED_TOPIC: &str = "clicks";

const SIMULATED_HINT: &str = "Demo: the files are real. The brokers and the volumes are simulated.";

/// The start of the folder's name. The process id follows.
const FOLDER_PREFIX: &str = "krescue-demo-";

/// The time between two progress lines while `demo large` writes its data.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

const DEFAULT_LARGE_SIZE: u64 = 8 << 30;

const OPERATOR_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long the dashboard gets to show the instruction before the demo follows it.
const READING_TIME: Duration = Duration::from_secs(6);

struct ScenarioFiles {
    tree: DemoTree,
    /// The volume of a scenario about a full or dying disk. Dropping it unmounts it.
    volume: Option<FullVolume>,
    mirror: MirrorSources,
}

pub(in crate::cli) fn demo(args: &DemoArgs, global: &GlobalArgs) -> Result<Exit, OpError> {
    let scenario = args.scenario;
    demo_folder::disable_network();
    if scenario != Scenario::Large && args.size.is_some() {
        return Err(OpError::usage("--size applies only to the scenario \"large\"")
            .hint(CommandLine::demo().scenario("large").size("8GiB").to_string()));
    }
    if !dashboard::has_terminal() {
        return Err(OpError::usage("the demo needs a terminal").code(ErrorCode::NoTerminal));
    }
    let start = dashboard_start(scenario);
    let (folder, _lock) = create_folder(scenario)?;
    if scenario == Scenario::Cluster {
        return play_recording(scenario, global, folder.path());
    }
    let ScenarioFiles { tree, volume, mirror } = write_scenario(scenario, args.size, folder.path())?;
    if scenario == Scenario::Crashed {
        // The scan would otherwise end before the user sees its progress.
        slow_scan::slow_down_next_scan();
    }
    let capacities = simulated_capacities(scenario, volume.as_ref(), folder.path());
    let mut context = demo_context(global, tree, folder.path(), capacities)?;
    context.mirror = mirror;
    // A read-only session gets a recording instead, because starting the simulated broker changes the log dirs.
    if scenario == Scenario::Boot && context.read_only_reason().is_some() {
        return play_recording(scenario, global, folder.path());
    }
    let simulated_brokers = simulation::begin(&context, simulation_script(scenario))?;
    if scenario == Scenario::Boot {
        simulation::run(ServiceAction::Start)?;
    }
    let exit = with_simulated_operator(folder.path(), || dashboard::open(context, DashboardMode::Host, start))?;
    drop(simulated_brokers);
    if has_running_job(folder.path()) {
        volume.into_iter().for_each(FullVolume::keep);
        let kept = folder.keep();
        output::note(format!("krescue: a job is still running, so the demo's folder was kept: {}", kept.display()));
    }
    Ok(exit)
}

/// Returns the simulated sizes of the volumes of `data1` and `data2`. A really mounted volume gets 0, and keeps its own
/// size. In `FullDisk`, `data1` is full, and `data2` shrinks from at most a quarter full to at most five sixths full.
fn simulated_capacities(scenario: Scenario, volume: Option<&FullVolume>, folder: &Path) -> [u64; 2] {
    let [first, second] = crate::demo::marker::log_dir_capacities(folder);
    match (scenario, volume) {
        (Scenario::FullDisk, Some(FullVolume::Own(_))) => [0, second * 3 / 10],
        (Scenario::FullDisk, _) => [tree_usage(&folder.join("data1")).allocated, second * 3 / 10],
        (Scenario::Crashed | Scenario::Retention | Scenario::Boot | Scenario::Large, _) => [first, second],
        (Scenario::DyingDisk, _) => [LARGE_CAPACITY, 0],
        _ => [LARGE_CAPACITY; 2],
    }
}

fn play_recording(scenario: Scenario, global: &GlobalArgs, folder: &Path) -> Result<Exit, OpError> {
    DemoMarker::default().write(folder).map_err(write_failure)?;
    let global = GlobalArgs { state_dir: Some(state_dir(folder)), ..global.clone() };
    let name = "the demo";
    let speed = 1;
    if scenario != Scenario::Boot {
        let recording = Recording::read(cluster_recording(), name)?;
        return dashboard::open_recording(recording, speed, dashboard_start(scenario), &global);
    }
    let hint = Some("Demo: a recording of a real broker that recovers 3.3 GiB.".to_owned());
    let start = FirstScreen { pane: Some(PaneId::Recovery), hint, hint_after_job: None };
    dashboard::open_recording(skip_to_recovery(Recording::read(startup_recording(), name)?), speed, start, &global)
}

fn write_scenario(scenario: Scenario, size: Option<u64>, folder: &Path) -> Result<ScenarioFiles, OpError> {
    DemoMarker::default().write(folder).map_err(write_failure)?;
    let mut volume = None;
    let mut mirror = MirrorSources::default();
    let tree = match scenario {
        Scenario::Boot => write_undamaged(folder).map_err(write_failure)?,
        Scenario::Crashed | Scenario::Cluster => write_only_copy(folder).map_err(write_failure)?,
        Scenario::NoLeader => write_no_leader(folder).map_err(write_failure)?,
        Scenario::DyingDisk => {
            let (tree, mounted) = write_dying_disk(folder).map_err(write_failure)?.map_err(|error| {
                let hint = rights::by_user(
                    "Run it as root, or on a host that allows user namespaces.",
                    "Run it on a host that allows mounts.",
                );
                OpError::refused("cannot mount the read-only volume of this demo").because(&error).hint(hint)
            })?;
            volume = Some(mounted);
            tree
        }
        Scenario::Retention => write_size_limited(folder).map_err(write_failure)?,
        Scenario::Metadata => write_lost_metadata(folder).map_err(write_failure)?,
        Scenario::FullDisk => {
            if !nix::unistd::geteuid().is_root() {
                // Without the namespace, the mount fails and the full volume is simulated.
                let _ = enter_user_namespace();
            }
            let full = fill_disk(folder, write_undamaged, write_flood).map_err(write_failure)?;
            volume = Some(full.volume);
            full.tree
        }
        Scenario::Mirror => {
            let demo = write_mirror(folder).map_err(write_failure)?;
            mirror.mm2_config = Some(demo.mm2);
            let to_source = |(alias, dirs)| ClusterSource { alias, location: ClusterLocation::LogDirs(dirs) };
            mirror.clusters = demo.clusters.into_iter().map(to_source).collect();
            demo.tree
        }
        Scenario::Large => write_large_data(folder, size)?,
    };
    speed_up_retention(&tree).map_err(write_failure)?;
    Ok(ScenarioFiles { tree, volume, mirror })
}

/// Lets a producer flood the broker until a minute before the demo begins.
fn write_flood(tree: DemoTree) -> Result<DemoTree, DemoError> {
    let ended = simulation::write_flood(&tree.log_dirs, FLOODED_TOPIC, tree.now)
        .map_err(|error| DemoError::at(&tree.config)(std::io::Error::other(error.to_string())))?;
    Ok(DemoTree { now: Timestamp(ended.0 + 60_000), ..tree })
}

/// Starts the demo's clock and returns the context that points at its files.
fn demo_context(global: &GlobalArgs, tree: DemoTree, folder: &Path, capacities: [u64; 2]) -> Result<Context, OpError> {
    // The marker is a file that tells krescue that the folder is a demo's, and what is simulated in it.
    let host = DemoMarker::read(folder).and_then(|(marker, _)| marker.host);
    let marker = DemoMarker {
        clock_start: Some(global.now.unwrap_or(tree.now)),
        host: host.or_else(|| Some(DEFAULT_HOST.to_owned())),
        kafka_version: Some(global.kafka_version.unwrap_or(tree.kafka_version)),
        log_dir_capacities: Some(capacities),
    };
    marker.write(folder).map_err(write_failure)?;
    let global = GlobalArgs {
        config: Some(tree.config),
        kafka_version: marker.kafka_version,
        state_dir: Some(state_dir(folder)),
        ..global.clone()
    };
    let mut context = Context::read(&global, SettingFlags::default())?;
    // Flags, the environment and settings files may name the files of a real broker on this host.
    context.settings.log_dirs = None;
    context.settings.topic_config_file = None;
    context.settings.quarantine = None;
    context.enter_demo()?;
    Ok(context)
}

/// Returns the pane that a scenario opens on, and its hint.
fn dashboard_start(scenario: Scenario) -> FirstScreen {
    let (pane, hint) = match scenario {
        Scenario::Crashed => (PaneId::Overview, SIMULATED_HINT),
        Scenario::Retention => {
            (PaneId::Segments, "Demo: press W for retention. A new limit waits for the simulated broker.")
        }
        Scenario::FullDisk => (PaneId::Volumes, "Demo: clicks has flooded data1. Press R for the whole way back."),
        Scenario::DyingDisk => {
            (PaneId::Overview, "Demo: data2 is dying. Press R to copy it. The demo then edits log.dirs.")
        }
        Scenario::NoLeader => {
            (PaneId::Overview, "Demo: payments-0 has no leader, and this broker lost records. Press R.")
        }
        Scenario::Metadata => {
            (PaneId::Overview, "Demo: the metadata log is lost. To rebuild it from the partitions, press R.")
        }
        Scenario::Mirror => {
            (PaneId::Mirror, "Demo: the primary cluster is lost. To fail over to the secondary, press f.")
        }
        Scenario::Large => {
            (PaneId::Recovery, "Demo: watch the scan find the damaged partitions, then press R to recover.")
        }
        Scenario::Boot => (PaneId::Overview, "Demo: a simulated broker recovers real files, slowly enough to watch."),
        Scenario::Cluster => {
            (PaneId::Replicas, "Demo: a recording, so only watch: broker 3 fails and is back in 2 minutes.")
        }
    };
    let hint_after_job = match scenario {
        Scenario::DyingDisk => "Demo: log.dirs is edited for you after the copy. The broker is simulated.",
        _ => SIMULATED_HINT,
    };
    FirstScreen { pane: Some(pane), hint: Some(hint.to_owned()), hint_after_job: Some(hint_after_job.to_owned()) }
}

/// Returns how the simulated brokers of a scenario behave.
fn simulation_script(scenario: Scenario) -> ScenarioScript {
    ScenarioScript {
        has_peers: matches!(scenario, Scenario::Crashed | Scenario::Retention | Scenario::FullDisk | Scenario::Boot),
        busy_topic: (scenario == Scenario::FullDisk).then_some(FLOODED_TOPIC),
        is_looping: scenario == Scenario::FullDisk,
        recovery_time: Duration::from_secs(if scenario == Scenario::Boot { 30 } else { 8 }),
        // Gigabytes that were all written a moment ago would look like a flood.
        file_age_ms: if scenario == Scenario::Large { 2 * 86_400_000 } else { 0 },
    }
}

/// Starts a recording at the last sample before the broker reads its first byte, which takes the JVM half a minute.
fn skip_to_recovery(mut recording: Recording) -> Recording {
    let samples = recording.facts.iter().filter_map(|recorded| match &recorded.fact {
        Fact::Boot(report) => Some((recorded.at, report)),
        _ => None,
    });
    let idle = samples.take_while(|(_, report)| {
        let mut progress = report.dirs.iter().filter_map(|dir| dir.progress);
        progress.all(|progress| progress.bytes_done == 0)
    });
    if let Some((start, _)) = idle.last() {
        recording.facts.retain(|recorded| recorded.at >= start || !matches!(recorded.fact, Fact::Boot(_)));
        for recorded in &mut recording.facts {
            recorded.at = recorded.at.max(start);
        }
    }
    recording
}

/// Creates an empty folder, after removing those that killed demos left behind.
///
/// The returned lock protects the folder from demos in other containers, which cannot see this process.
fn create_folder(scenario: Scenario) -> Result<(TempDir, Option<fs::File>), OpError> {
    let parent = parent_folder(scenario);
    remove_abandoned(&parent);
    let prefix = format!("{FOLDER_PREFIX}{}-", std::process::id());
    let folder = tempfile::Builder::new().prefix(&prefix).tempdir_in(&parent).map_err(|error| {
        OpError::failed(format!("cannot create a folder in {}", parent.display()))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
    })?;
    let lock = try_lock_folder(folder.path());
    Ok((folder, lock))
}

fn try_lock_folder(folder: &Path) -> Option<fs::File> {
    // With `/.`, only a directory can be opened. Opening a named pipe of that name would block.
    fs::File::open(folder.join(".")).ok().filter(|file| file.try_lock().is_ok())
}

fn state_dir(folder: &Path) -> PathBuf {
    folder.join("state")
}

fn has_running_job(folder: &Path) -> bool {
    let jobs = list_jobs(&state_dir(folder)).unwrap_or_default();
    jobs.iter().any(|job| job.state == JobState::Running)
}

/// Returns the system's temporary folder, or one on disk if gigabytes would otherwise go to memory.
fn parent_folder(scenario: Scenario) -> PathBuf {
    let temp_dir = std::env::temp_dir();
    let on_disk = Path::new("/var/tmp");
    if scenario == Scenario::Large && is_tmpfs(&temp_dir) && on_disk.is_dir() && !is_tmpfs(on_disk) {
        return on_disk.to_owned();
    }
    temp_dir
}

/// Removes the folders of demos whose process is gone and in which no job runs.
fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let rest = name.to_str().and_then(|name| name.strip_prefix(FOLDER_PREFIX));
        let pid = rest.and_then(|rest| rest.split('-').next()?.parse::<u32>().ok());
        let is_dead = pid.is_some_and(|pid| !Path::new("/proc").join(pid.to_string()).exists());
        if is_dead && try_lock_folder(&entry.path()).is_some() && !has_running_job(&entry.path()) {
            // Another user's folder stays. Without the marker, only an empty one is known to be a demo's.
            let remove = if is_marked(&entry.path()) { files::remove_dir_all } else { files::remove_dir };
            let _ = remove(&entry.path());
        }
    }
}

/// Writes `size` bytes of partitions into `folder`. Ctrl-C cancels it.
fn write_large_data(folder: &Path, size: Option<u64>) -> Result<DemoTree, OpError> {
    let cancel = Arc::new(AtomicBool::new(false));
    let path = folder.to_owned();
    let cancelled = Arc::clone(&cancel);
    let writer = std::thread::spawn(move || {
        let spec = LargeSpec { size: size.unwrap_or(DEFAULT_LARGE_SIZE), cancel: &cancelled };
        let tree = write_with_progress(&path, spec)?;
        register_added_partitions(&tree).map(|()| tree)
    });
    wait_for_writer(&writer, &cancel)?;
    match writer.join() {
        Ok(tree) => tree.map_err(write_failure),
        Err(_) => Err(OpError::failed("the thread that writes the demo panicked").code(ErrorCode::Internal)),
    }
}

fn write_with_progress(folder: &Path, spec: LargeSpec<'_>) -> Result<DemoTree, DemoError> {
    let started = Instant::now();
    let mut reported = started;
    let is_terminal = std::io::stderr().is_terminal();
    let tree = write_large(folder, spec, &mut |done, total| {
        if is_terminal && reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            let ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
            let rate = text::rate(done.saturating_mul(1000) / ms.max(1));
            let written = text::bytes_out_of(done, total);
            let line = format!("\rkrescue: writing the demo: {written} at {rate}   ");
            let _ = write!(std::io::stderr().lock(), "{line}");
        }
    });
    if is_terminal {
        let _ = writeln!(std::io::stderr().lock());
    }
    tree
}

fn wait_for_writer<T>(writer: &std::thread::JoinHandle<T>, cancel: &AtomicBool) -> Result<(), OpError> {
    use tokio::signal::unix::{SignalKind, signal};
    let no_signals = |error: std::io::Error| OpError::failed("cannot handle signals").because(&error);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_signals)?;
    runtime.block_on(async {
        let mut interrupt = signal(SignalKind::interrupt()).map_err(no_signals)?;
        let mut terminate = signal(SignalKind::terminate()).map_err(no_signals)?;
        while !writer.is_finished() {
            tokio::select! {
                _ = interrupt.recv() => cancel.store(true, Ordering::Relaxed),
                _ = terminate.recv() => cancel.store(true, Ordering::Relaxed),
                () = tokio::time::sleep(Duration::from_millis(50)) => {}
            }
        }
        Ok(())
    })
}

/// Runs `show`, while a thread plays the operator: it removes a log dir from `log.dirs` once that is evacuated.
fn with_simulated_operator<T>(folder: &Path, show: impl FnOnce() -> T) -> T {
    let (sender, receiver) = channel::<()>();
    let operator = move || {
        let is_open_after = |time| receiver.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
        let finished_target = || evacuation_target(folder).filter(|_| !has_running_job(folder));
        while is_open_after(OPERATOR_POLL_INTERVAL) {
            if finished_target().is_some()
                && is_open_after(READING_TIME)
                && let Some(log_dir) = finished_target()
            {
                match keep_only_log_dir(folder, log_dir) {
                    Ok(()) => tracing::info!(target: "krescue", "The demo set log.dirs to {log_dir} for you."),
                    Err(error) => tracing::warn!(target: "krescue", "The demo cannot edit log.dirs: {error}"),
                }
                return;
            }
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(operator);
        // Dropping the sender ends the thread, also after a panic.
        let _sender = sender;
        show()
    })
}

fn write_failure(error: DemoError) -> OpError {
    match error {
        DemoError::Cancelled => OpError::new(Exit::Stopped, "writing the demo was interrupted"),
        error @ DemoError::NoSpace { .. } => OpError::refused("not enough space for the demo")
            .code(ErrorCode::NotEnoughSpace)
            .because(&error)
            .hint("Set TMPDIR to a larger volume, or choose a smaller --size."),
        error => OpError::failed("cannot write the demo").code(ErrorCode::FileUnwritable).because(&error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_hint_fits_on_a_screen_of_80_columns() {
        for scenario in Scenario::value_variants() {
            let hint = dashboard_start(*scenario).hint.unwrap();
            assert!(hint.chars().count() <= 76, "{hint}");
        }
    }

    #[test]
    fn a_locked_folder_stays_although_its_process_is_not_visible() {
        let parent = tempfile::tempdir().unwrap();
        let folders = ["used", "left"].map(|name| parent.path().join(format!("{FOLDER_PREFIX}0-{name}")));
        for folder in &folders {
            files::create_dir(folder, 0o700).unwrap();
        }
        let _lock = try_lock_folder(&folders[0]).unwrap();
        remove_abandoned(parent.path());
        assert_eq!(folders.map(|folder| folder.exists()), [true, false]);
    }

    #[test]
    fn a_folder_that_only_has_the_name_of_a_demo_stays() {
        let parent = tempfile::tempdir().unwrap();
        let files = ["notes.txt", crate::demo::DEMO_MARKER_FILE]
            .map(|name| parent.path().join(format!("{FOLDER_PREFIX}0-{name}/{name}")));
        for file in &files {
            files::create_dir(file.parent().unwrap(), 0o700).unwrap();
            files::write(file, "").unwrap();
        }
        remove_abandoned(parent.path());
        assert_eq!(files.map(|file| file.exists()), [true, false]);
    }
}
