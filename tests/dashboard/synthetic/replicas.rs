//! The Replicas pane, in full and on the overview.

use std::collections::BTreeMap;
use std::sync::Arc;

use crossterm::event::KeyCode;

use super::fixtures::{NOW, broker, listed};
use super::screens::keep;
use super::session::{SIZES, Session, look, setup};
use super::sizes;
use crate::client::admin::quorum::QuorumReplica;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::panes::replicas::state::table::ReplicaListScope;
use crate::dashboard::screen::root::Charset;
use crate::dashboard::state::{ScreenSource, SessionSetup};
use crate::disk::RealStorage;
use crate::observe::cluster::{InSyncEstimate, LagCause, Quorum, ReplicaRow};
use crate::ops::recording::Recording;
use crate::plan::{TruncationCause, TruncationForecast};
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::recording::{Fact, Recorded};
use crate::present::replicas::facts::{ClusterFacts, ReplicaForecast};
use crate::present::replicas::{truncation_note, truncation_summary};
use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

/// A replica in sync on `broker`, of a partition that broker 1 leads.
pub(super) fn replica(topic: &str, partition: i32, broker: i32) -> ReplicaRow {
    ReplicaRow {
        partition: TopicPartition::new(topic, partition),
        broker,
        leader: Some(1),
        leader_epoch: Some(LeaderEpoch(14)),
        replicas: vec![1, 2, 3],
        isr: vec![1, 2, 3],
        eligible: Some(Vec::new()),
        min_isr: Some(2),
        offline: false,
        log_end: Some(Offset(48_211_904)),
        log_end_at: Some(Timestamp(NOW.0 - 2_000)),
        log_start: Some(Offset(47_104_000)),
        bytes: Some(47 << 30),
        dir: Some("/var/lib/k1".into()),
        moving: None,
        moved_in_s: None,
        lag_records: Some(0),
        lag_records_most: Some(0),
        lag_bytes: Some(0),
        lag_bytes_exact: true,
        lag_ms: Some(0),
        lag_ms_exact: true,
        records_per_s: Some(12_000.0),
        bytes_per_s: Some(4_500_000.0),
        leader_records_per_s: Some(12_000.0),
        in_sync_in: InSyncEstimate::Now,
        causes: Vec::new(),
    }
}

/// Broker 3 is a voter too, and has not fetched for 40 s.
fn quorum() -> Quorum {
    let voter = |id, ms| QuorumReplica {
        id,
        log_end_offset: Offset(81_204),
        last_fetch: Some(Timestamp(NOW.0 - ms)),
        last_caught_up: None,
    };
    Quorum {
        leader: 1,
        epoch: 6,
        high_watermark: Offset(81_203),
        voters: vec![voter(1, 2_000), voter(2, 2_400), voter(3, 42_000)],
        observers: Vec::new(),
    }
}

pub(super) fn facts() -> ClusterFacts {
    let mut rows = Vec::new();
    for broker in 1..=3 {
        let mut row = replica("orders", 7, broker);
        row.isr = vec![1, 2];
        if broker == 3 {
            row.log_end = Some(Offset(47_007_573));
            row.lag_records = Some(1_204_331);
            row.lag_bytes = Some(412 << 20);
            row.lag_ms = Some(100_000);
            row.bytes_per_s = Some(39_845_888.0);
            row.records_per_s = Some(121_000.0);
            row.in_sync_in = InSyncEstimate::Seconds(11);
        }
        rows.push(row);
    }
    for broker in 1..=3 {
        let mut row = replica("clicks", 3, broker);
        row.isr = vec![1];
        match broker {
            2 => {
                row.lag_records = Some(90_000);
                row.lag_bytes = Some(90_000 * 700);
                row.lag_bytes_exact = false;
                (row.lag_ms, row.lag_ms_exact) = (Some(95_000), false);
                row.in_sync_in = InSyncEstimate::Never;
                row.records_per_s = Some(0.0);
                row.causes = vec![LagCause::Throttled { rate: 1_048_576 }, LagCause::StandsStill { seconds: 95 }];
            }
            3 => {
                row.offline = true;
                row.log_end = None;
                row.log_end_at = None;
                row.log_start = None;
                row.bytes = None;
                row.dir = None;
                row.lag_records = None;
                row.lag_records_most = None;
                row.lag_bytes = None;
                (row.lag_ms, row.lag_ms_exact) = (None, false);
                row.records_per_s = None;
                row.bytes_per_s = None;
                row.in_sync_in = InSyncEstimate::Unknown;
                row.causes = vec![LagCause::BrokerGone];
            }
            _ => {}
        }
        rows.push(row);
    }
    for partition in 0..3 {
        rows.extend((1..=3).map(|broker| replica("payments", partition, broker)));
    }
    ClusterFacts {
        at: Timestamp(NOW.0 - 2_000),
        took_ms: 81,
        requests: 24,
        found_by: "listener PLAINTEXT of /etc/kafka/server.properties".to_owned(),
        is_from_demo: false,
        is_partial: false,
        node_id: Some(3),
        brokers: vec![(1, None), (2, None)],
        rows,
        forecasts: BTreeMap::from([(
            TopicPartition::new("clicks", 3),
            ReplicaForecast {
                forecast: TruncationForecast {
                    log_end: Offset(48_211_904),
                    cut_to: Offset(48_211_867),
                    records: 37,
                    acknowledged: 0,
                    epoch: Some(LeaderEpoch(14)),
                    cause: Some(TruncationCause::Diverged),
                },
                is_recovered: true,
            },
        )]),
        quorum: Some(quorum()),
        volumes: Vec::new(),
        features: BTreeMap::from([
            ("eligible.leader.replicas.version".to_owned(), 1),
            ("metadata.version".to_owned(), 29),
        ]),
    }
}

pub(super) fn told() -> Session {
    sampled(facts())
}

fn sampled(facts: ClusterFacts) -> Session {
    let mut session = listed();
    session.type_keys("5");
    session.event(Event::ClusterSampled(Box::new(facts)));
    session
}

/// Returns a sample of `partitions` partitions of `orders` that are in sync on three brokers, each with 1,000 records of 1 KiB.
pub(super) fn healthy(partitions: i32) -> ClusterFacts {
    let row = |(partition, broker)| ReplicaRow {
        log_start: Some(Offset(0)),
        log_end: Some(Offset(1_000)),
        bytes: Some(1_000 << 10),
        ..replica("orders", partition, broker)
    };
    let all = (0..partitions).flat_map(|partition| (1..=3).map(move |broker| (partition, broker)));
    ClusterFacts {
        brokers: vec![(1, None), (2, None), (3, None)],
        rows: all.map(row).collect(),
        forecasts: BTreeMap::new(),
        quorum: None,
        ..facts()
    }
}

/// Takes broker `id` down and lets the leaders grow to 1,500 records.
fn without_broker(mut facts: ClusterFacts, id: i32) -> ClusterFacts {
    facts.brokers.retain(|(other, _)| *other != id);
    for row in &mut facts.rows {
        row.isr.retain(|other| *other != id);
        (row.log_end, row.bytes) = (Some(Offset(1_500)), Some(1_500 << 10));
        if row.broker == id {
            (row.log_end, row.bytes, row.lag_records, row.lag_bytes) = (None, None, None, None);
            (row.offline, row.in_sync_in) = (true, InSyncEstimate::Unknown);
            row.causes = vec![LagCause::BrokerGone];
        }
    }
    facts
}

/// Lets broker 3 lag outside the ISR in the partitions that `lag` gives a number for.
fn lagging(mut facts: ClusterFacts, lag: impl Fn(i32) -> Option<u64>) -> ClusterFacts {
    for row in &mut facts.rows {
        if let Some(records) = lag(row.partition.partition) {
            row.isr = vec![1, 2];
            if row.broker == 3 {
                (row.lag_records, row.lag_bytes) = (Some(records), Some(records << 10));
                row.in_sync_in = InSyncEstimate::Unknown;
            }
        }
    }
    facts
}

/// Returns the place of the cursor and the replica under it.
fn selected(session: &mut Session) -> (usize, String) {
    session.state.refresh_tables();
    let facts = session.state.world.cluster.facts.as_ref().unwrap();
    let (place, index) = session.state.view.replicas.cursor_row_and_index(facts).unwrap();
    let row = &facts.rows[index];
    (place, format!("{} on {}", row.partition, row.broker))
}

/// Returns the words of the first line that contains `text`.
fn words_of_line(screen: &str, text: &str) -> String {
    let line = screen.lines().find(|line| line.contains(text));
    let words = line.unwrap_or_else(|| panic!("no {text:?} in\n{screen}")).split_whitespace();
    words.collect::<Vec<_>>().join(" ")
}

fn assert_shows(session: &mut Session, (width, height): (u16, u16), texts: &[&str]) {
    let screen = session.screen(width, height);
    for text in texts {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
}

#[test]
fn the_pane_opens_on_the_brokers() {
    let mut session = told();
    keep("replicas-cluster", &mut session);
    assert_shows(&mut session, (80, 24), &["live, 2 s ago", "› 3 this"]);
    for text in [
        "2 under-replicated, 1 below min ISR",
        "At startup this broker will truncate 37 records that its leaders lack.",
        "Replication to broker 2 is throttled to 1.00 MiB/s.",
        "Voter 3 is not fetching. If one more fails, no controller can be elected.",
    ] {
        session.assert_readable(text);
    }
}

#[test]
fn enter_lists_the_partitions_of_a_broker_and_esc_goes_back() {
    let mut session = told();
    session.type_keys("k\n");
    assert_eq!(selected(&mut session), (0, "clicks-3 on 2".to_owned()));
    assert_eq!(session.state.view.replicas.row_order.len(), 5);
    keep("replicas-broker", &mut session);
    session.assert_readable("A restart or a new leader restarts the fetcher.");
    session.assert_readable("kafka-configs.sh --alter --delete-config.");
    let mut behind = sampled(lagging(healthy(3), |_| Some(500)));
    behind.type_keys("\n");
    for size in SIZES {
        assert_shows(&mut session, size, &["5 Replicas › Broker 2"]);
        assert_shows(&mut behind, size, &["5 Replicas › Broker 3", "in records"]);
    }
    session.press(KeyCode::Esc);
    assert_shows(&mut session, (80, 24), &["› 2 "]);
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.pane, crate::dashboard::action::PaneId::Overview);
}

#[test]
fn v_shows_this_broker_as_a_follower() {
    let mut session = told();
    session.type_keys("v");
    assert_eq!(session.state.view.replicas.scope, ReplicaListScope::Following);
    keep("replicas-follower", &mut session);
    session.type_keys("v");
    session.assert_readable("This broker leads no replicated partition.");
}

#[test]
fn records_that_have_expired_on_the_leader_are_no_loss() {
    let diverged = facts();
    let mut expired = facts();
    for replica in expired.forecasts.values_mut() {
        replica.forecast.cause = Some(TruncationCause::LeaderStartsBehind);
        replica.forecast.cut_to = replica.forecast.log_end.plus(1_000);
    }
    let warns = |facts| sampled(facts).screen(200, 50).contains("that its leaders lack");
    assert_eq!([warns(diverged), warns(expired.clone())], [true, false]);
    assert_eq!(truncation_summary(expired.forecasts.values()), None);
    let note = truncation_note(expired.forecasts.values().next().unwrap()).unwrap();
    assert!(note.contains(" expired records: the leader's log starts at offset "), "{note}");
}

#[test]
fn the_overview_says_who_is_behind_in_two_lines() {
    let mut session = sampled(lagging(healthy(4), |partition| (partition < 2).then_some(512)));
    session.type_keys("1");
    let lines = ["broker 3  catching up  lag  1.00 MiB", "2 under-replicated  "];
    assert_shows(&mut session, (80, 24), &lines);
    assert_shows(&mut session, (200, 50), &["3 this", "2/4", "in records"]);
    session.event(Event::ClusterSampled(Box::new(facts())));
    keep("replicas-overview", &mut session);
    assert_shows(&mut session, (80, 24), &["broker 3  down", "broker 2  lagging"]);
}

#[test]
fn the_lag_of_a_broker_that_is_down_comes_from_evidence_or_is_unknown() {
    let down = || without_broker(healthy(2), 3);
    let mut session = sampled(down());
    let row = words_of_line(&session.screen(80, 24), "3 this");
    assert!(row.contains("down 0/2") && row.contains("unknown"), "{row}");
    assert!(!row.contains("0 B"), "{row}");

    // The last answer was offset 1,000 in each of two partitions.
    let mut session = sampled(healthy(2));
    session.event(Event::ClusterSampled(Box::new(down())));
    assert!(words_of_line(&session.screen(120, 32), "3 this").contains("~1000 KiB ~1,000"));
    session.assert_readable("Broker 3's lag is estimated from its last answer.");

    // The logs on disk end at 1,300, and Kafka truncates them to 1,250.
    let mut on_disk = down();
    let mut forecast = facts().forecasts.into_values().next().unwrap();
    (forecast.forecast.log_end, forecast.forecast.cut_to) = (Offset(1_300), Offset(1_250));
    on_disk.forecasts = [0, 1].map(|partition| (TopicPartition::new("orders", partition), forecast)).into();
    let mut session = sampled(on_disk);
    session.type_keys("1");
    let line = "broker 3  down  lag  ~500 KiB";
    assert_shows(&mut session, (80, 24), &[line]);
    session.type_keys("5");
    session.assert_readable("Broker 3's lag is estimated from its logs on disk.");
}

#[test]
fn a_replica_that_gives_no_answer_does_not_keep_its_last_rate() {
    let mut session = sampled(healthy(1));
    session.type_keys("\n");
    assert_shows(&mut session, (200, 50), &["+4.29 MiB/s"]);
    session.event(Event::ClusterSampled(Box::new(without_broker(healthy(1), 3))));
    let row = words_of_line(&session.screen(200, 50), "› orders-0");
    assert!(row.contains("down") && !row.contains("/s"), "{row}");
}

#[test]
fn a_running_broker_that_the_cluster_does_not_list_is_fenced_and_not_down() {
    let mut session = sampled(without_broker(healthy(2), 3));
    session.event(Event::BrokerOpened(Box::new(BrokerFacts {
        broker_state: BrokerRunState::Running { pid: Some(812) },
        ..broker()
    })));
    let screen = session.screen(120, 32);
    assert!(words_of_line(&screen, "3 this").contains("fenced"));
    assert!(words_of_line(&screen, "orders-0").contains("fenced"));
}

#[test]
fn the_reason_why_no_broker_answers_is_shown_in_full() {
    let refused = |host| format!("cannot connect to kafka-0{host}:9092: Connection refused (os error 111)");
    let cause = [1, 2, 3].map(refused).join("; ");
    let lost = || Event::ClusterLost { cause: cause.clone(), at: NOW };
    let mut session = sampled(healthy(2));
    session.event(lost());
    keep("replicas-lost", &mut session);
    session.assert_readable(&cause);
    let screen = session.screen(200, 50);
    assert!(screen.contains("last answer 2 s ago"), "{screen}");
    assert!(!screen.contains("live,") && !screen.contains("all in sync"), "{screen}");

    let mut session = listed();
    session.type_keys("5");
    session.event(lost());
    keep("replicas-never-reached", &mut session);
    session.assert_readable(&cause);
}

#[test]
fn a_text_longer_than_the_pane_is_read_in_the_details() {
    let hosts: Vec<_> = (0..60).map(|id| format!("kafka-{id}:9092 refused the connection")).collect();
    let mut session = told();
    let cause = hosts.join("; ");
    session.event(Event::ClusterLost { cause, at: NOW });
    assert_shows(&mut session, (80, 24), &["Press d to read the rest."]);
    session.type_keys("d");
    assert_shows(&mut session, (80, 24), &[&hosts[0]]);
    session.type_keys("G");
    assert_shows(&mut session, (80, 24), &[&hosts[59]]);
}

#[test]
fn leaders_and_isr_come_from_the_disk_until_a_broker_answers() {
    let folder = tempfile::tempdir().unwrap();
    let tree = crate::demo::write_crashed(folder.path()).unwrap();
    let mut dirs = tree.log_dirs.iter().map(|dir| dir.join("__cluster_metadata-0"));
    let dir = dirs.find(|dir| dir.exists()).unwrap();
    let image = crate::engine::read_metadata_dir(&RealStorage, &dir, None).unwrap().unwrap().image;
    let mut session = listed();
    session.event(Event::Tick(Timestamp(image.timestamp.0 + 3 * 3_600_000)));
    session.type_keys("5");
    session.event(Event::StoredReplicas(Arc::new(ClusterFacts::of_image(&image, None, Some(1)))));
    keep("replicas-stored", &mut session);
    assert_shows(&mut session, (80, 24), &["from disk, 3 h", "Connecting to the brokers."]);
    let screen = session.screen(120, 32);
    assert!(words_of_line(&screen, "1 this").contains("unknown"));
    assert!(!screen.contains("all in sync") && !screen.contains(" 0 B"), "{screen}");
    session.type_keys("/payments-1\n");
    assert!(words_of_line(&session.screen(80, 24), "› payments-1").contains("payments-1 1 1 1"));

    session.press(KeyCode::Esc);
    let at = session.state.now;
    session.event(Event::ClusterSampled(Box::new(ClusterFacts { at, ..healthy(2) })));
    assert_shows(&mut session, (80, 24), &["live, just now", "2 partitions, all in sync."]);
}

#[test]
fn the_cluster_of_a_stopped_broker_is_sampled_on_request() {
    let mut session = listed();
    session.type_keys("2");
    session.take();
    session.type_keys("5r2");
    assert_eq!(session.take_acts(), [Effect::PollCluster]);
}

#[test]
fn the_cursor_follows_a_replica_that_the_user_selected() {
    let mut session = told();
    session.type_keys("vvv");
    assert_eq!(selected(&mut session), (0, "clicks-3 on 3".to_owned()));
    session.press(KeyCode::Down);
    assert_eq!(selected(&mut session), (1, "clicks-3 on 2".to_owned()));
    let mut facts = facts();
    facts.rows.retain(|row| !(row.partition.topic == "clicks" && row.broker == 3));
    session.event(Event::ClusterSampled(Box::new(facts)));
    assert_eq!(selected(&mut session), (0, "clicks-3 on 2".to_owned()));
    session.type_keys("/orders\n");
    assert_eq!(selected(&mut session), (0, "orders-7 on 3".to_owned()));
    session.press(KeyCode::Esc);
    session.type_keys("j:sort partition\n");
    assert_eq!(selected(&mut session).1, "orders-7 on 3");
    assert_eq!(session.state.view.replicas.row_order.len(), 14);
}

#[test]
fn lagging_rows_stay_in_view_under_every_order() {
    let mut session = sampled(lagging(healthy(200), |partition| (partition == 117).then_some(9)));
    session.type_keys("\n");
    for _ in 0..9 {
        for keys in [">g", "og"] {
            session.type_keys(keys);
            assert_shows(&mut session, (80, 24), &["› orders-117"]);
        }
    }
}

#[test]
fn a_sample_does_not_drag_an_untouched_cursor_down_the_list() {
    let mut session = sampled(lagging(healthy(200), |partition| (partition == 150).then_some(9)));
    session.type_keys("\n");
    assert_eq!(selected(&mut session), (0, "orders-150 on 3".to_owned()));
    let next = lagging(healthy(200), |partition| (partition == 7).then_some(9));
    session.event(Event::ClusterSampled(Box::new(next)));
    assert_eq!(selected(&mut session), (0, "orders-7 on 3".to_owned()));
}

#[test]
fn a_sample_does_not_change_the_subject_of_a_command_being_typed() {
    let mut session = sampled(lagging(healthy(9), |partition| (partition == 5).then_some(9)));
    session.type_keys("\n:");
    let next = lagging(healthy(9), |partition| (partition == 7).then_some(9));
    session.event(Event::ClusterSampled(Box::new(next)));
    assert_eq!(selected(&mut session).1, "orders-5 on 3");
}

#[test]
fn the_filter_finds_a_broker_only_by_that_word() {
    for (filter, rows) in [("broker 2", 5), ("!broker 2", 10), ("er", 3), ("3", 3)] {
        let mut session = told();
        session.type_keys(&format!("/{filter}\n"));
        session.state.refresh_tables();
        assert_eq!(session.state.view.replicas.row_order.len(), rows, "{filter}");
    }
}

/// Returns the seconds of an estimate such as `~45 s` or `~2 min` in a row.
fn estimate_in(row: &str) -> Option<i64> {
    let words: Vec<_> = row.split(' ').collect();
    words.windows(2).find_map(|pair| {
        let number: i64 = pair[0].strip_prefix('~')?.parse().ok()?;
        [("s", number), ("min", number * 60)].iter().find(|unit| unit.0 == pair[1]).map(|unit| unit.1)
    })
}

/// In this recording the unsmoothed estimate of one partition reads never, 92 s, 200 s, never, 191 s, never, 342 s.
#[test]
fn the_estimate_of_the_recorded_catch_up_is_steady_and_close() {
    let recording = Recording::read(crate::demo::cluster_recording(), "the demo").unwrap();
    let samples = recording.facts.iter().filter_map(|recorded| match &recorded.fact {
        Fact::Cluster(facts) => Some((recorded.at, facts.rows.iter().any(ReplicaRow::is_catching_up))),
        _ => None,
    });
    let catching_up: Vec<_> = samples.filter(|sample| sample.1).map(|sample| sample.0).collect();
    let begin = catching_up[0];
    let end = *catching_up.last().unwrap();
    let setup = SessionSetup { source: ScreenSource::Recording, now: recording.header.at, ..setup() };
    let mut session = Session::with(setup, look(Charset::Unicode, true));
    session.type_keys("5");
    let mut estimates = Vec::new();
    for Recorded { at, fact } in recording.facts {
        session.event(Event::Tick(at));
        session.event(Recorded { at, fact }.into_event());
        if !catching_up.contains(&at) {
            continue;
        }
        let screen = session.screen(200, 50);
        assert!(!screen.contains("never") && !screen.contains("live,"), "{screen}");
        let estimate = estimate_in(&words_of_line(&screen, "3 this"));
        if at.0 - begin.0 > 10_000 {
            estimates.push((estimate.unwrap_or_else(|| panic!("{screen}")), (end.0 - at.0) / 1000));
        }
        if estimates.len() == 10 {
            keep("replicas-catching-up", &mut session);
        }
    }
    assert!(estimates.len() > 20, "{estimates:?}");
    for pair in estimates.windows(2) {
        let (before, _) = pair[0];
        let (shown, actual) = pair[1];
        assert!((shown - before).abs() <= 12, "{estimates:?}");
        assert!((shown - actual).abs() <= 35, "{estimates:?}");
    }
}

#[test]
fn no_page_panics_at_any_size() {
    let mut facts = facts();
    facts.rows[0].partition.topic = "日本語".repeat(83);
    for keys in ["", "\n", "vvv", "d", "1"] {
        let mut session = sampled(facts.clone());
        session.type_keys(keys);
        for (width, height) in sizes(&[0, 40, 41, 57, 107, 108, 109, 300], 0..30) {
            assert_eq!(session.buffer(width, height).area.height, height);
        }
    }
}

#[test]
fn only_a_lag_has_a_chart() {
    for (facts, has_chart) in [(healthy(6), false), (lagging(healthy(6), |_| Some(500)), true)] {
        let mut session = sampled(facts);
        for keys in ["1", "5", "\n"] {
            session.type_keys(keys);
            assert_eq!(session.screen(200, 50).contains("Lag of "), has_chart, "{keys}");
        }
    }
}
