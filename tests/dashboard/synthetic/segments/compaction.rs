//! The Segments pane says why a compacted partition is large, and reads its keys on request.

use crossterm::event::KeyCode;

use super::super::screens::keep;
use super::super::session::Session;
use super::host::{MIB, facts, line_with, log, on_pane, set_presence, with_facts};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::query::{Query, QueryAnswer};
use crate::dashboard::state::world::FinishedJob;
use crate::engine::JobOutcome;
use crate::metadata::{CleanupPolicy, ConfigSource, LogConfig};
use crate::plan::retention::compacted_size::KeyBytes;
use crate::plan::retention::kept_share::KeptShare;
use crate::plan::retention::{OpenTransaction, RetainedLog};
use crate::present::facts::BrokerRunState;
use crate::terms::{Offset, ProducerId};

const UNREAD: &str = "Press K to count the live, overwritten and deleted records.";
const COUNTED: KeyBytes = KeyBytes { live: 60 * MIB, overwritten: 380 * MIB, deleted: 20 * MIB, other: 0 };

/// Opens users-0 after `change`. Of its 460 MiB, 300 are cleaned, 100 dirty and 60 active.
fn open(change: impl FnOnce(&mut RetainedLog)) -> Session {
    let mut facts = facts();
    let mut config = LogConfig::default();
    config.cleanup_policy.value = CleanupPolicy::Compact;
    config.retention_ms.value = 86_400_000;
    config.retention_ms.source = ConfigSource::Topic;
    let mut users = log("users-0", 1, &[(150, 90), (150, 60), (100, 30), (60, 1)], &config);
    change(&mut users);
    facts.host.logs = vec![users];
    let mut session = with_facts(facts);
    session.type_keys("3:users-0\n");
    session.take();
    session
}

fn with_new_keys(log: &mut RetainedLog) {
    log.limits.evidence.kept_share = Some(KeptShare::of_share(0.97));
}

/// Presses K, and returns the id of the read and whether it may ignore the rate limit.
fn press_k(session: &mut Session) -> (u64, bool) {
    session.type_keys("K");
    match &session.take_acts()[..] {
        [Effect::Query(Query::RecordKeys { id, partition, is_broker_down })] if partition.1 == "users-0" => {
            (*id, *is_broker_down)
        }
        other => panic!("{other:?}"),
    }
}

fn answer(session: &mut Session, id: u64, result: Result<KeyBytes, String>) {
    session.event(Event::QueryAnswered(QueryAnswer::RecordKeys(id, result)));
}

#[test]
fn the_parts_the_cause_and_an_ignored_limit_are_shown() {
    let mut session = open(with_new_keys);
    keep("segments-compacted", &mut session);
    session.assert_readable("█ 300 MiB cleaned ▒ 100 MiB dirty ░ 60.0 MiB active");
    session.assert_readable("The cleaned part still holds about 97% of its offsets.");
    assert!(session.screen(80, 24).contains("compact (1 day ignored)"));
    session.type_keys("C");
    for text in ["max.compaction.lag.ms=3600000", "segment.bytes=8388608", "Kafka ignores this topic's retention.ms"] {
        session.assert_readable(text);
    }
}

#[test]
fn what_stops_the_cleaner_is_named_instead_of_a_setting() {
    let transaction = |log: &mut RetainedLog| {
        let timestamp = log.facts.segments[2].largest_timestamp;
        log.facts.open_transaction =
            Some(OpenTransaction { producer_id: ProducerId(7), first_offset: Offset(2500), timestamp });
    };
    let cases = vec![
        (open(|log| log.limits.evidence.cleaner_died = true), "krescue preflight --stop"),
        (open(|log| log.limits.cleaner_gave_up = true), "krescue salvage users-0"),
        (open(|log| log.limits.cleaner_enabled = false), "log.cleaner.enable=true"),
        (open(transaction), "krescue transactions --abort users-0 --start-offset 2500"),
    ];
    for (mut session, step) in cases {
        assert!(session.screen(80, 24).contains("160 MiB"), "{step}");
        session.type_keys("C");
        let screen = session.screen(200, 50);
        assert!(screen.contains(step) && !screen.contains("--add-config"), "{screen}");
    }
}

#[test]
fn k_reads_the_keys_with_progress_and_the_count_replaces_the_estimate() {
    let mut session = open(with_new_keys);
    let (id, is_stopped) = press_k(&mut session);
    assert!(is_stopped);
    session.event(Event::QueryAnswered(QueryAnswer::RecordKeysProgress { id, percent: 42 }));
    session.assert_readable("Reading: 42%. Press Esc to cancel.");
    session.type_keys("Kj1");
    assert_eq!(session.take_acts(), []);
    answer(&mut session, id, Ok(COUNTED));
    session.type_keys("3");
    keep("segments-keys", &mut session);
    session.assert_readable("█ 60.0 MiB live ▒ 380 MiB overwritten ░ 20.0 MiB deleted");
    assert!(!session.screen(200, 50).contains("a key of their own"));
}

#[test]
fn esc_cancels_the_read_and_its_late_answer_is_dropped() {
    let mut session = open(|_| ());
    let (first, _) = press_k(&mut session);
    session.press(KeyCode::Esc);
    assert_eq!(session.take_acts(), [Effect::Query(Query::CancelRecordKeys)]);
    session.assert_readable(UNREAD);
    let (second, _) = press_k(&mut session);
    answer(&mut session, first, Ok(COUNTED));
    assert!(line_with(&session.screen(120, 32), "Keys  ").contains("Reading"));
    answer(&mut session, second, Err("a batch is corrupt".to_owned()));
    session.assert_readable("Not counted: a batch is corrupt. Press K to try again.");
}

#[test]
fn a_read_at_full_speed_ends_when_the_broker_starts() {
    let mut session = open(|_| ());
    press_k(&mut session);
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    session.later(100);
    assert!(session.take_acts().contains(&Effect::Query(Query::CancelRecordKeys)));
    assert!(!press_k(&mut session).1);
    session.later(100);
    session.assert_readable("Reading at a limited rate: 0%.");
}

#[test]
fn a_job_discards_the_counts() {
    let mut session = open(|_| ());
    let (id, _) = press_k(&mut session);
    answer(&mut session, id, Ok(COUNTED));
    session.state.world.finished_job = Some(FinishedJob {
        job: "job".to_owned(),
        outcome: JobOutcome::Done,
        summary: None,
        hand_over: None,
        quarantine: None,
        at: session.state.now,
    });
    super::list(&mut session);
    session.assert_readable(UNREAD);
}

#[test]
fn k_needs_a_compacted_partition_and_opens_it() {
    let mut session = on_pane();
    session.take();
    session.type_keys("K");
    assert_eq!(session.take_acts(), []);
    session.assert_readable("Select a compacted partition to read its keys.");
    session.type_keys("jj");
    press_k(&mut session);
    assert!(session.screen(80, 24).contains("Segments › users-0"));
}
