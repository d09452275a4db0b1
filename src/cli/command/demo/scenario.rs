//! Where each scenario starts, and what it suggests.

use super::args::Scenario;
use crate::dashboard::action::PaneId;
use crate::dashboard::run::Start;
use crate::demo::{boot_recording, cluster_recording};
use crate::ops::OpError;
use crate::ops::recording::Recording;
use crate::present::recording::Fact;

/// The hint of `full-disk` for a user who may not mount a volume.
pub(super) const NOT_FULL_HINT: &str = "Demo: data1 is full only if root runs this. To free space anyway, press F.";

/// Returns the pane that a scenario opens on, and its hint.
pub(super) fn start(scenario: Scenario) -> Start {
    let (pane, hint) = match scenario {
        Scenario::Crashed => (PaneId::Overview, "Demo: real files on simulated volumes. Brokers 1 and 2 are recorded."),
        Scenario::Retention => (PaneId::Segments, "Demo: press W and type 1d to delete older records once."),
        Scenario::FullDisk => {
            (PaneId::Volumes, "Demo: data1 is full. Press R for the safest way, or press F to choose.")
        }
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
        Scenario::Boot => (PaneId::Recovery, "Demo: a real broker recovers 3.3 GiB. Watch it until it has started."),
        Scenario::Cluster => {
            (PaneId::Replicas, "Demo: watch broker 3 fail, come back and catch up. This takes 2 minutes.")
        }
    };
    let hint_after_job = match scenario {
        Scenario::DyingDisk => Some("Demo: log.dirs is edited for you, a few seconds after the copy."),
        Scenario::Retention => Some("Demo: done. It has no broker to start."),
        _ => None,
    };
    Start { pane: Some(pane), hint: Some(hint.to_owned()), hint_after_job: hint_after_job.map(str::to_owned) }
}

/// Returns the recording that a scenario replays, or `None` if it works on files.
pub(super) fn recording(scenario: Scenario) -> Result<Option<Recording>, OpError> {
    let name = "the demo";
    Ok(match scenario {
        Scenario::Boot => Some(skip_to_recovery(Recording::read(boot_recording(), name)?)),
        Scenario::Cluster => Some(Recording::read(cluster_recording(), name)?),
        _ => None,
    })
}

/// Starts a recording at the last sample before the broker reads its first byte. The JVM takes half a minute to get there.
fn skip_to_recovery(mut recording: Recording) -> Recording {
    let samples = recording.facts.iter().filter_map(|it| match &it.fact {
        Fact::Boot(report) => Some((it.at, report)),
        _ => None,
    });
    let idle = samples.take_while(|(_, report)| {
        let mut progress = report.dirs.iter().filter_map(|dir| dir.progress);
        progress.all(|progress| progress.bytes_done == 0)
    });
    if let Some((start, _)) = idle.last() {
        (recording.facts).retain(|it| it.at >= start || !matches!(it.fact, Fact::Boot(_)));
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
