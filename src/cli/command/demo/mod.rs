//! `demo`: the dashboard on embedded data, in a temporary folder.

pub(in crate::cli) mod args;
mod dying_disk;
mod folder;
mod large;
mod scenario;

use std::io::Write as _;
use std::path::Path;

use self::args::{DemoArgs, Scenario};
use super::dashboard::{has_terminal, open, open_recording};
use crate::cli::args::GlobalArgs;
use crate::dashboard::Show;
use crate::demo::{
    DemoError, DemoTree, FullVolume, Marker, fill_disk, write_lost_metadata, write_mirror, write_no_leader,
    write_only_copy, write_size_limited,
};
use crate::ops::context::{demo_folder, story};
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::settings::Flags;
use crate::terms::CommandLine;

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
    let mut start = scenario::start(scenario);
    let (folder, _lock) = folder::create(scenario)?;
    if let Some(recording) = scenario::recording(scenario)? {
        Marker::default().write(folder.path()).map_err(failed)?;
        let global = GlobalArgs { state_dir: Some(folder::state_dir(folder.path())), ..global.clone() };
        return open_recording(recording, 1, start, &global);
    }
    let Written { tree, volume, mirror } = write(scenario, args.size, folder.path())?;
    if scenario == Scenario::Crashed {
        story::begin(folder.path());
    }
    let [first, second] = crate::demo::volumes::capacities(folder.path());
    // A volume that the demo has mounted is its own, and needs no simulation.
    let capacities = match (scenario, &volume) {
        (Scenario::FullDisk, Some(FullVolume::Own(_))) => [0, second * 4],
        (Scenario::Crashed | Scenario::Retention | Scenario::FullDisk | Scenario::Large, _) => [first, second],
        (Scenario::DyingDisk, _) => [LARGE_VOLUME, 0],
        _ => [LARGE_VOLUME; 2],
    };
    let mut context = context(global, tree, folder.path(), capacities)?;
    context.mirror = mirror;
    let limit = volume.as_ref().and_then(FullVolume::limit);
    if let Some(limit) = &limit {
        report(limit);
        start.hint = Some(scenario::NOT_FULL_HINT.to_owned());
    }
    let show = || open(context, Show::Host, limit, start);
    let exit = match scenario {
        Scenario::DyingDisk => dying_disk::with_operator(folder.path(), show)?,
        _ => show()?,
    };
    if folder::has_running_job(folder.path()) {
        volume.into_iter().for_each(FullVolume::keep);
        let kept = folder.keep();
        report(&format!("a job is still running, so the demo's folder was kept: {}", kept.display()));
    }
    Ok(exit)
}

fn write(scenario: Scenario, size: Option<u64>, folder: &Path) -> Result<Written, OpError> {
    Marker::default().write(folder).map_err(failed)?;
    let (mut volume, mut mirror) = (None, MirrorSources::default());
    let tree = match scenario {
        Scenario::Crashed | Scenario::Boot | Scenario::Cluster => write_only_copy(folder).map_err(failed)?,
        Scenario::NoLeader => write_no_leader(folder).map_err(failed)?,
        Scenario::DyingDisk => {
            let (tree, mounted) = dying_disk::write(folder)?;
            volume = Some(mounted);
            tree
        }
        Scenario::Retention => write_size_limited(folder).map_err(failed)?,
        Scenario::Metadata => write_lost_metadata(folder).map_err(failed)?,
        Scenario::FullDisk => {
            let full = fill_disk(folder, write_only_copy).map_err(failed)?;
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
    Ok(Written { tree, volume, mirror })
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

fn failed(error: DemoError) -> OpError {
    match error {
        DemoError::Cancelled => OpError::new(Exit::Stopped, "writing the demo was interrupted"),
        error @ DemoError::NoSpace { .. } => OpError::refused("not enough space for the demo")
            .code(ErrorCode::NotEnoughSpace)
            .because(&error)
            .hint("Set TMPDIR to a larger volume, or choose a smaller --size."),
        error => OpError::failed("cannot write the demo").code(ErrorCode::FileUnwritable).because(&error),
    }
}

fn report(text: &str) {
    let _ = writeln!(crate::cli::output::stderr(), "krescue: {text}");
}
