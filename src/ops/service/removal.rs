//! Words what a stop of a container destroys, and how to save it.

use crate::host::Host;
use crate::host::launch::{Removal, RemovedDir, Storage};
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::service::ServiceAction;
use crate::terms::shell;

/// Returns why `action` must not run: it would cost the broker a log dir. A deleted one is named first.
pub(super) fn obstacle(host: &Host, action: ServiceAction) -> Option<Problem> {
    let removal = host.launch.removal(&host.candidate)?;
    let dirs = removal.dirs.iter().filter(|dir| match action {
        ServiceAction::Stop => dir.is_deleted,
        // A start of the same container removes nothing.
        ServiceAction::Start => removal.unit.is_some(),
    });
    Some(dir_problem(&removal, dirs.min_by_key(|dir| !dir.is_deleted)?))
}

/// Returns everything that a stop removes, and the other containers that it stops.
pub(crate) fn problems(host: &Host) -> Vec<Problem> {
    let Some(removal) = host.launch.removal(&host.candidate) else {
        return Vec::new();
    };
    let name = shell::quote(&removal.container);
    let mut problems: Vec<Problem> = removal.dirs.iter().map(|dir| dir_problem(&removal, dir)).collect();
    if problems.is_empty() && removal.is_automatic && removal.unit.is_none() {
        let text = format!(
            "A stop removes the container {name}, because it was started with --rm. Its log dirs stay, but krescue cannot \
             start it again."
        );
        let next = format!("Keep its settings for a new container: {} inspect {name}", removal.engine.program());
        problems.push(problem(Severity::Warning, text).next(next));
    }
    if let (Some(unit), false) = (&removal.unit, removal.neighbors.is_empty()) {
        let text = format!("A stop of {unit} also stops the containers {}.", removal.neighbors.join(", "));
        problems.push(problem(Severity::Warning, text).next("If one of them is a broker, check its partitions too."));
    }
    problems
}

fn problem(severity: Severity, text: String) -> Problem {
    Problem {
        kind: ProblemKind::Other("stop"),
        ..Problem::new(FindingCode::Volume, StartupEffect::Nothing, text).severity(severity)
    }
}

fn dir_problem(removal: &Removal, dir: &RemovedDir) -> Problem {
    let name = shell::quote(&removal.container);
    let inside = dir.inside.display();
    let program = removal.engine.program();
    let remover = match &removal.unit {
        Some(unit) if !removal.is_automatic => format!("{unit} removes the container {name}"),
        _ => format!("{} removes the container {name}, which was started with --rm", removal.engine.name()),
    };
    let copy = || {
        let from = shell::quote_path(&dir.on_host);
        let to = shell::quote_path(&dir.inside);
        let pause = if removal.is_running { format!("{program} pause {name}; ") } else { String::new() };
        format!(
            "Copy it to a lasting directory, and mount the copy in a new container with -v DIR:{to}. This copies it: \
             {pause}cp -aT {from} DIR"
        )
    };
    let (cause, next) = match &dir.storage {
        Storage::Volume { name: volume, is_anonymous, mount_point } => {
            let mount = shell::quote(format!("{volume}:{}", mount_point.display()));
            let kind = if *is_anonymous { "an anonymous volume".to_owned() } else { format!("the volume {volume}") };
            if dir.is_deleted {
                let keeper = format!("{}-data", removal.container);
                let keep = [program, "create", "--name", &keeper, "--volumes-from", &removal.container, &removal.image];
                let next = format!("Keep the volume by giving it to a second container: {}", shell::join(keep));
                (
                    format!("It is in {kind}, which is deleted when {remover}."),
                    if removal.prunes { copy() } else { next },
                )
            } else {
                let cause =
                    format!("It is in {kind}. The volume stays when {remover}, but a new container gets an empty one.");
                (cause, format!("Mount the volume in the next container: -v {mount}"))
            }
        }
        Storage::Memory => (format!("It is on a tmpfs of the container {name}."), copy()),
        Storage::Layer | Storage::HostDir => (format!("It is in no volume, and is deleted when {remover}."), copy()),
    };
    let (severity, effect) = match (dir.is_deleted, removal.is_running) {
        (true, true) => (Severity::Loss, format!("A stop deletes every record in {inside}.")),
        (true, false) => (Severity::Loss, format!("A start deletes every record in {inside}.")),
        (false, _) => (Severity::Warning, format!("The broker would start again without {inside}.")),
    };
    problem(severity, format!("{effect} {cause}")).dir(&dir.on_host).next(next)
}
