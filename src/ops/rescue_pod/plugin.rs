//! Runs the checks that the kubectl plugin (`kubectl krescue`) requests through `rescue-pod --plugin`.
//!
//! To *hold* a pod is to stop its broker's container and keep Kafka from starting, while the pod and its volumes stay.
//! Only then may krescue apply an *offline plan*, which changes a stopped broker's files. To *release* it ends the
//! hold.

use crate::disk::{mount_of, read_mounts};
use crate::engine::JobState;
use crate::host::pod::Pod;
use crate::host::pod::spec::mount_path;
use crate::host::{Host, HostAccess, SearchResult, only_candidate};
use crate::ops::startup::probe::starting_process;
use crate::ops::state_dir::has_changes;
use crate::ops::{Context, OpError};
use crate::terms::CommandLine;

fn pod() -> Result<&'static Pod, OpError> {
    Pod::current().ok_or_else(|| OpError::usage("only the kubectl plugin can use --plugin"))
}

/// Opens the broker in any state, because one with an invalid setting or without a log dir can be held too.
fn open_host(context: &Context) -> Result<Host, OpError> {
    Host::open_in_any_state(context, only_candidate(SearchResult::find_leniently(context)?)?, HostAccess::POLL)
}

fn set_held(is_held: bool) -> Result<(), OpError> {
    pod()?.set_held(is_held).map_err(|error| OpError::failed("cannot record whether the pod is held").because(&error))
}

/// Refuses a hold if a log dir is not on a volume of the pod, because stopping the container would delete it. Returns
/// the lines that the plugin reads: `serving` if the broker is up, and `pause ...` with the words that pause the pod's
/// Kubernetes operator, such as Strimzi.
pub(crate) fn check_hold(context: &Context) -> Result<Vec<String>, OpError> {
    let pod = pod()?;
    let pause = pod.with_spec(|spec| {
        let pause = spec.operator_pause()?;
        let words = ["pause", &pause.resource, pause.name, pause.annotation];
        Some(words.into_iter().chain(pause.condition).collect::<Vec<_>>().join(" "))
    });
    // A held pod needs no check. The plugin holds a pod in which Kafka was not running before it asks.
    if pod.is_held() {
        return Ok(pause.into_iter().collect());
    }
    let host = open_host(context)?;
    let mounts = read_mounts();
    let broker = &host.candidate.broker;
    for dir in broker.log_dirs.value.iter().chain(broker.metadata_log_dir.iter().map(|dir| &dir.value)) {
        // The dir's real mount must be one of the pod's, because a volume that the image declares can hide those.
        let mount_point = mount_of(&mounts, dir).map(|mount| mount.mount_point.as_path());
        let is_on_volume =
            pod.with_spec(|spec| Some(pod.own_mounts(spec).iter().any(|mount| Some(mount_path(mount)) == mount_point)));
        if is_on_volume != Some(true) {
            let dir = host.launch.as_seen_by_broker(dir);
            return Err(OpError::refused(format!("the log dir {} is not on a volume of the pod", dir.display()))
                .hint("A hold stops the container, which deletes that data. Copy it out with kubectl cp, and mount a claim there."));
        }
    }
    // `starting_process` succeeds only for a broker that has not opened its client port yet.
    let is_serving = !host.broker_state.is_down() && starting_process(&host).is_err();
    Ok(is_serving.then(|| "serving".to_owned()).into_iter().chain(pause).collect())
}

/// Allows offline plans, for as long as the pod's JSON shows the hold.
pub(crate) fn confirm_hold() -> Result<(), OpError> {
    set_held(true)
}

/// Ends offline plans, unless a job is running. Returns a warning if the audit log and the backups will not last.
pub(crate) fn release(context: &Context) -> Result<Option<String>, OpError> {
    let was_held = pod()?.is_held();
    // This comes first, so that no new job can start after the search for a running one.
    set_held(false)?;
    let running_job = open_host(context).ok().and_then(|host| {
        let job =
            host.last_job(context).filter(|job| job.state == JobState::Running).map(|job| format!("job {}", job.id));
        // A job with another state dir shows only by its locks.
        job.or_else(|| (was_held && host.broker_state.is_running()).then(|| "a job".to_owned()))
    });
    if let Some(job) = running_job {
        set_held(was_held)?;
        return Err(OpError::refused(format!("{job} is still running and changing the log dirs"))
            .hint(format!("Wait for its end, and release the pod again. To see it: {}", CommandLine::jobs())));
    }
    let dir = pod()?.temporary_state_dir();
    Ok(has_changes(&dir).then(|| {
        format!(
            "The audit log and the backups are in {} of krescue's container, which ends after a day without use.",
            dir.display()
        )
    }))
}
