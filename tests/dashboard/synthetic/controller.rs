//! The panes of a dedicated controller.

use std::sync::Arc;

use super::fixtures::{NOW, broker};
use super::screens::keep;
use super::session::Session;
use super::verdict::running;
use crate::check::health::controller::tests::{Fetcher, LEADER, sample};
use crate::check::health::controller::{ControllerSample, FileTotal, MetadataLogSample};
use crate::dashboard::event::Event;
use crate::terms::Offset;

/// Controller 3 of a quorum that controller 1 leads, and whose voter 2 has been silent for 42 seconds.
fn controller(observers: &[Fetcher]) -> Session {
    let log = MetadataLogSample {
        dir: "/var/lib/kafka/metadata/__cluster_metadata-0".into(),
        log_end_offset: Offset(48_211_500),
        last_record_at: Some(NOW),
        segments: FileTotal { files: 3, bytes: 130 << 20 },
        snapshots: FileTotal { files: 2, bytes: 41 << 20 },
        snapshot_offset: Some(Offset(48_200_000)),
        brokers: 60,
        fenced_brokers: Vec::new(),
        topics: 412,
        partitions: 9_870,
        refusals: crate::check::health::WriteRefusals::default(),
    };
    let quorum = sample(3, &[LEADER, (2, 416, 42, 42), (3, 500, 0, 0)], observers);
    let mut session = running();
    session.event(Event::ControllerFound);
    session.event(Event::ControllerSampled(Arc::new(ControllerSample { at: NOW, log: Some(log), ..quorum })));
    session
}

#[test]
fn the_overview_shows_every_voter_and_the_metadata_log() {
    let mut session = controller(&[(4, 500, 0, 0)]);
    keep("controller", &mut session);
    let screen = session.screen(80, 24);
    for text in ["controller 3 on", "DEGRADED", "2 Quorum", "not fetching", "84 records", "42 s ago", "48,211,500"] {
        assert!(screen.contains(text), "{text}\n{screen}");
    }
    assert!(!screen.contains("Segments") && !screen.contains("W Retention"), "{screen}");
}

#[test]
fn many_observers_hide_neither_a_voter_nor_the_one_that_is_behind() {
    let mut observers: Vec<Fetcher> = (100..159).map(|id| (id, 500, 0, 0)).collect();
    observers.push((159, 123, 0, 90));
    let mut session = controller(&observers);
    session.type_keys("2");
    let screen = session.screen(80, 24);
    for text in ["3 this", "not fetching", "377 records", "Observers not shown", "No voter may fail."] {
        assert!(screen.contains(text), "{text}\n{screen}");
    }
}

#[test]
fn a_stopped_controller_has_the_recovery_pane() {
    let mut session = controller(&[]);
    session.event(Event::BrokerOpened(Box::new(broker())));
    let screen = session.screen(120, 32);
    assert!(screen.contains("2 Recovery") && screen.contains("3 Metadata") && !screen.contains("Quorum"), "{screen}");
    session.type_keys("2b");
    session.assert_readable("Controller 3, stopped");
}
