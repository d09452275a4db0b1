//! Completes the advice for a broker in a container, whose settings do not use this host's paths.

use crate::host::Host;
use crate::log::FindingCode;
use crate::plan::preflight::Problem;
use crate::terms::shell;

/// Adds to each step about the configuration what the container calls the log dir, and where its settings come from.
pub(super) fn add_container_advice(host: &Host, problems: &mut [Problem]) {
    let launch = &host.launch;
    if !launch.is_in_container() {
        return;
    }
    for problem in problems.iter_mut().filter(|problem| problem.fixes.is_empty() && !problem.finding.next.is_empty()) {
        let inside = problem.dir.as_ref().map(|dir| launch.as_seen_by_broker(dir));
        let advice = match (problem.finding.code, inside) {
            (FindingCode::LogDir | FindingCode::MetaProperties | FindingCode::IdentityMismatch, Some(dir)) => {
                format!(
                    "In the container, this log dir is {}. Kafka's settings and tools need its paths. ",
                    dir.display()
                )
            }
            (FindingCode::ConfigInvalid, _) if launch.settings_prefix().is_some() => format!(
                "Make the change in the container's KAFKA_ variables, and recreate the {}.{} ",
                if launch.pod.is_some() { "pod" } else { "container" },
                launch.view().recreation_warning(&host.log_dirs),
            ),
            _ => continue,
        };
        // A step can end with a command, which must stay last.
        problem.finding.next.insert_str(0, &advice);
    }
}

/// Leaves one problem for each log dir whose volume the engine has not mounted. The rules have seen only the empty mount point,
/// and would advise to format it.
pub(super) fn explain_engine_mounts(host: &Host, problems: &mut Vec<Problem>) {
    for (volume, point) in host.launch.volumes_to_mount() {
        let is_in_volume = |problem: &Problem| problem.dir.as_ref().is_some_and(|dir| dir.starts_with(point));
        let is_unmounted = |problem: &Problem| problem.finding.code == FindingCode::NotMounted && is_in_volume(problem);
        if !problems.iter().any(is_unmounted) {
            continue;
        }
        let Some((engine, command)) = host.launch.mount_command(volume) else {
            continue;
        };
        problems.retain(|problem| is_unmounted(problem) || !is_in_volume(problem));
        for problem in problems.iter_mut().filter(|problem| is_unmounted(problem)) {
            problem.finding.text = format!(
                "{} mounts the volume {volume} only while a container uses it, so krescue cannot check its files.",
                engine.name()
            );
            problem.finding.next = format!(
                "Do not format it. Mount it with `{}`, which only waits. Then check again.",
                shell::join(&command)
            );
        }
    }
}
