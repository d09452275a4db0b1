//! `demo`: the dashboard on embedded data, in a temporary folder.

pub(in crate::cli) mod args;
mod error;
mod folder;
mod large;
mod operator;
mod scenario;

use std::io::Write as _;
use std::path::Path;

use self::args::{DemoArgs, Scenario};
use self::error::failed;
use super::dashboard::{has_terminal, open, open_recording};
use crate::cli::args::GlobalArgs;
use crate::dashboard::run::Show;
use crate::demo::{
    DemoError, DemoTree, FullVolume, Marker, fill_disk, hurry_retention, story, write_dying_disk, write_lost_metadata,
    write_mirror, write_no_leader, write_only_copy, write_size_limited, write_undamaged,
};
use crate::disk::{enter_user_namespace, tree_usage};
use crate::ops::demo_folder;
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::ops::{Context, ErrorCode, Exit, OpError, simulation};
use crate::present::service::ServiceAction;
use crate::settings::Flags;
use crate::terms::{CommandLine, Timestamp, rights};

/// The capacity of a simulated volume in the scenarios that are not about space.
const LARGE_VOLUME: u64 = 100 << 30;
/// The host name of the scenarios whose data names none.
const HOST: &str = "kafka-01";

/// The files of a scenario, written to its folder.
struct Written {
    tree: DemoTree,
    volume: Option<FullVolume>,
    mirror: MirrorSources,
}

pub(in crate::cli) fn demo(args: &DemoArgs, global: &GlobalArgs) -> Result<Exit, OpError> {
    let scenario = args.scenario;
    demo_folder::disable_network();
    if args.scenario != Scenario::Large && args.size.is_some() {
        return Err(OpError::usage("--size applies only to the scenario \"large\"")
            .hint(CommandLine::demo().scenario("large").size("8GiB").to_string()));
    }
    if !has_terminal() {
        return Err(OpError::usage("the demo needs a terminal").code(ErrorCode::NoTerminal));
    }
    let start = scenario::start(scenario);
    let (folder, _lock) = folder::create(scenario)?;
    if scenario == Scenario::Cluster {
        return replay(scenario, global, folder.path());
    }
    let Written { tree, volume, mirror } = write(scenario, args.size, folder.path())?;
    if scenario == Scenario::Crashed {
        story::begin();
    }
    let [first, second] = crate::demo::volumes::capacities(folder.path());
    // A volume that the demo has mounted is its own, and needs no simulation.
    let capacities = match (scenario, &volume) {
        (Scenario::FullDisk, Some(FullVolume::Own(_))) => [0, second * 3 / 10],
        (Scenario::FullDisk, _) => [tree_usage(&folder.path().join("data1")).allocated, second * 3 / 10],
        (Scenario::Crashed | Scenario::Retention | Scenario::Boot | Scenario::Large, _) => [first, second],
        (Scenario::DyingDisk, _) => [LARGE_VOLUME, 0],
        _ => [LARGE_VOLUME; 2],
    };
    let mut context = context(global, tree, folder.path(), capacities)?;
    context.mirror = mirror;
    // A read-only session cannot start the simulated broker, which changes the log dirs.
    if scenario == Scenario::Boot && context.forbidden().is_some() {
        return replay(scenario, global, folder.path());
    }
    let guard = simulation::begin(&context, scenario::script(scenario))?;
    if scenario == Scenario::Boot {
        simulation::run(ServiceAction::Start)?;
    }
    let exit = operator::with_operator(folder.path(), || open(context, Show::Host, None, start))?;
    drop(guard);
    if folder::has_running_job(folder.path()) {
        volume.into_iter().for_each(FullVolume::keep);
        let kept = folder.keep();
        report(&format!("a job is still running, so the demo's folder was kept: {}", kept.display()));
    }
    Ok(exit)
}

fn replay(scenario: Scenario, global: &GlobalArgs, folder: &Path) -> Result<Exit, OpError> {
    Marker::default().write(folder).map_err(failed)?;
    let global = GlobalArgs { state_dir: Some(folder::state_dir(folder)), ..global.clone() };
    let (recording, start) = scenario::recording(scenario)?;
    open_recording(recording, 1, start, &global)
}

fn write(scenario: Scenario, size: Option<u64>, folder: &Path) -> Result<Written, OpError> {
    Marker::default().write(folder).map_err(failed)?;
    let mut volume = None;
    let mut mirror = MirrorSources::default();
    let tree = match scenario {
        Scenario::Boot => write_undamaged(folder).map_err(failed)?,
        Scenario::Crashed | Scenario::Cluster => write_only_copy(folder).map_err(failed)?,
        Scenario::NoLeader => write_no_leader(folder).map_err(failed)?,
        Scenario::DyingDisk => {
            let (tree, mounted) = write_dying_disk(folder).map_err(failed)?.map_err(|error| {
                OpError::refused("cannot mount the read-only volume of this demo").because(&error).hint(
                    rights::by_user(
                        "Run it as root, or on a host that allows user namespaces.",
                        "Run it on a host that allows mounts.",
                    ),
                )
            })?;
            volume = Some(mounted);
            tree
        }
        Scenario::Retention => write_size_limited(folder).map_err(failed)?,
        Scenario::Metadata => write_lost_metadata(folder).map_err(failed)?,
        Scenario::FullDisk => {
            if !nix::unistd::geteuid().is_root() {
                // Without the namespace, the mount fails and the full volume is simulated.
                let _ = enter_user_namespace();
            }
            let full = fill_disk(folder, write_undamaged, flood).map_err(failed)?;
            volume = Some(full.volume);
            full.tree
        }
        Scenario::Mirror => {
            let demo = write_mirror(folder).map_err(failed)?;
            mirror.mm2 = Some(demo.mm2);
            let place = |(alias, dirs)| ClusterSource { alias, at: ClusterLocation::LogDirs(dirs) };
            mirror.cluster = demo.clusters.into_iter().map(place).collect();
            demo.tree
        }
        Scenario::Large => large::write(folder, size)?,
    };
    hurry_retention(&tree).map_err(failed)?;
    Ok(Written { tree, volume, mirror })
}

/// Lets a producer flood the broker until a minute before the demo begins.
fn flood(tree: DemoTree) -> Result<DemoTree, DemoError> {
    let ended = simulation::write_flood(&tree.log_dirs, scenario::FLOODED_TOPIC, tree.now)
        .map_err(|error| DemoError::at(&tree.config)(std::io::Error::other(error.to_string())))?;
    Ok(DemoTree { now: Timestamp(ended.0 + 60_000), ..tree })
}

/// Starts the demo's clock and returns the context that points at its files.
fn context(global: &GlobalArgs, tree: DemoTree, folder: &Path, capacities: [u64; 2]) -> Result<Context, OpError> {
    let host = Marker::read(folder).and_then(|(marker, _)| marker.host);
    let marker = Marker {
        clock_start: Some(global.now.unwrap_or(tree.now)),
        host: host.or_else(|| Some(HOST.to_owned())),
        kafka_version: Some(global.kafka_version.unwrap_or(tree.kafka_version)),
        capacities: Some(capacities),
    };
    marker.write(folder).map_err(failed)?;
    let global = GlobalArgs {
        config: Some(tree.config),
        kafka_version: marker.kafka_version,
        state_dir: Some(folder::state_dir(folder)),
        ..global.clone()
    };
    let mut context = Context::read(&global, Flags::default())?;
    // Flags, the environment and settings files may name the files of a real broker on this host.
    context.settings.log_dirs = None;
    context.settings.topic_config = None;
    context.settings.quarantine = None;
    context.enter_demo()?;
    Ok(context)
}

fn report(text: &str) {
    let _ = writeln!(crate::cli::output::stderr(), "krescue: {text}");
}
