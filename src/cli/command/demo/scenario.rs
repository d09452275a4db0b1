//! Where each scenario starts, and what it suggests.

use std::time::Duration;

use super::args::Scenario;
use crate::dashboard::action::PaneId;
use crate::dashboard::run::Start;
use crate::demo::{boot_recording, cluster_recording};
use crate::ops::OpError;
use crate::ops::recording::Recording;
use crate::ops::simulation::Script;
use crate::present::recording::Fact;

pub(super) const FLOODED_TOPIC: &str = "clicks";
const SIMULATED: &str = "Demo: the files are real. The brokers and the volumes are simulated.";

/// Returns the pane that a scenario opens on, and its hint.
pub(super) fn start(scenario: Scenario) -> Start {
    let (pane, hint) = match scenario {
        Scenario::Crashed => (PaneId::Overview, SIMULATED),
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
        _ => SIMULATED,
    };
    Start { pane: Some(pane), hint: Some(hint.to_owned()), hint_after_job: Some(hint_after_job.to_owned()) }
}

/// Returns how the simulated brokers of a scenario behave.
pub(super) fn script(scenario: Scenario) -> Script {
    Script {
        has_peers: matches!(scenario, Scenario::Crashed | Scenario::Retention | Scenario::FullDisk | Scenario::Boot),
        busy_topic: (scenario == Scenario::FullDisk).then_some(FLOODED_TOPIC),
        is_looping: scenario == Scenario::FullDisk,
        recovery_time: Duration::from_secs(if scenario == Scenario::Boot { 30 } else { 8 }),
        // Gigabytes that were all written a moment ago would look like a flood.
        file_age_ms: if scenario == Scenario::Large { 2 * 86_400_000 } else { 0 },
    }
}

/// Returns the recording of `boot` or `cluster`, and where it starts.
pub(super) fn recording(scenario: Scenario) -> Result<(Recording, Start), OpError> {
    let name = "the demo";
    if scenario != Scenario::Boot {
        return Ok((Recording::read(cluster_recording(), name)?, start(scenario)));
    }
    let hint = Some("Demo: a recording of a real broker that recovers 3.3 GiB.".to_owned());
    let start = Start { pane: Some(PaneId::Recovery), hint, hint_after_job: None };
    Ok((skip_to_recovery(Recording::read(boot_recording(), name)?), start))
}

/// Starts a recording at the last sample before the broker reads its first byte. The JVM takes half a minute to get there.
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
        (recording.facts).retain(|recorded| recorded.at >= start || !matches!(recorded.fact, Fact::Boot(_)));
        for recorded in &mut recording.facts {
            recorded.at = recorded.at.max(start);
        }
    }
    recording
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;

    #[test]
    fn every_hint_fits_on_a_screen_of_80_columns() {
        for scenario in Scenario::value_variants() {
            let hint = start(*scenario).hint.unwrap();
            assert!(hint.chars().count() <= 76, "{hint}");
        }
    }
}
