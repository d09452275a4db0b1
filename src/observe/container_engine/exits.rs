//! Reads how a container's recent runs ended, from its engine's events. A restart overwrites that in the container's state.

use serde_json::Value;

use super::ContainerEngine;
use crate::observe::server_log::ContainerExit;
use crate::terms::Timestamp;

/// The events of this many seconds before the last exit are read.
const WINDOW_SECONDS: i64 = 3600;

/// A container ends within this many ms of the kill that it cannot do without.
const MAX_EXIT_MS: i64 = 60_000;

/// One run of a container.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EndedRun {
    pub(crate) exit: ContainerExit,
    /// Whether the kernel killed it, or a process that it needed, for lack of memory.
    pub(crate) is_out_of_memory: bool,
}

impl ContainerEngine {
    /// Returns the runs of the container `id` up to its exit at `last`, oldest first. Docker keeps only its last 256 events.
    pub(crate) fn ended_runs(self, id: &str, last: Timestamp) -> Vec<EndedRun> {
        let since = format!("--since={}", last.0 / 1000 - WINDOW_SECONDS);
        let [end, format] = match self {
            Self::Docker => ["--until=0s", "--format={{json .}}"],
            Self::Podman => ["--stream=false", "--format=json"],
        };
        runs_in(&self.ask(&["events", &since, end, format, &format!("--filter=container={id}")]).unwrap_or_default())
    }
}

fn runs_in(events: &str) -> Vec<EndedRun> {
    let mut runs = Vec::new();
    let mut started_at = None;
    let mut oom_at = None;
    for event in events.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let Some(at) = time(&event) else { continue };
        match event.get("Action").or(event.get("Status")).and_then(Value::as_str) {
            Some("start") => (started_at, oom_at) = (Some(at), None),
            Some("oom") => oom_at = Some(at),
            Some("die" | "died") => {
                let of_docker = || event.pointer("/Actor/Attributes/exitCode")?.as_str()?.parse().ok();
                // Podman leaves out a status of 0.
                let status = of_docker().or_else(|| event.get("ContainerExitCode")?.as_i64()).or(Some(0));
                let exit = ContainerExit { started_at: started_at.take(), at, status };
                // A script fails if its JVM is killed, but a container can also outlive such a kill.
                let follows_kill = oom_at.is_some_and(|oom: Timestamp| at.0 - oom.0 < MAX_EXIT_MS);
                runs.push(EndedRun { exit, is_out_of_memory: follows_kill && !exit.is_clean() });
            }
            _ => {}
        }
    }
    runs
}

fn time(event: &Value) -> Option<Timestamp> {
    let of_podman_4 = || Some(event.get("Time")?.as_str()?.parse::<jiff::Timestamp>().ok()?.as_millisecond());
    let nanoseconds = event.get("timeNano").and_then(Value::as_i64);
    nanoseconds.map(|nanoseconds| nanoseconds / 1_000_000).or_else(of_podman_4).map(Timestamp)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_events_of_both_engines_give_each_exit() {
        let docker = r#"{"Action":"oom","timeNano":1000000000}
            {"Action":"die","Actor":{"Attributes":{"exitCode":"137"}},"timeNano":2000000000}
            {"Action":"start","timeNano":3000000000}
            {"Action":"oom","timeNano":4000000000}
            {"Action":"die","Actor":{"Attributes":{"exitCode":"1"}},"timeNano":95000000000}
            {"Action":"start","timeNano":96000000000}"#;
        let podman = r#"{"Status":"start","Time":"1970-01-01T01:00:03+01:00"}
            {"ContainerExitCode":1,"Status":"died","Time":"1970-01-01T00:00:05Z"}
            {"Status":"died","Time":"1970-01-01T00:00:07Z"}"#;
        let summary = |events| -> Vec<_> {
            let runs = runs_in(events).into_iter();
            runs.map(|run| (run.exit.started_at.map(|at| at.0), run.exit.at.0, run.exit.status, run.is_out_of_memory))
                .collect()
        };
        assert_eq!(summary(docker), [(None, 2000, Some(137), true), (Some(3000), 95000, Some(1), false)]);
        assert_eq!(summary(podman), [(Some(3000), 5000, Some(1), false), (None, 7000, Some(0), false)]);
    }
}
