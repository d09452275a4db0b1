//! The Mirror pane over a golden pair of clusters.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crossterm::event::KeyCode;
use test_support::screen_text::shows_whole;

use super::fixtures::listed;
use super::screens::keep;
use super::session::Session;
use super::sizes;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::panes::mirror::state::{MirrorItem, MirrorPage, MirrorRowKey, MirrorSection};
use crate::disk::RealStorage;
use crate::engine::{FactsRequest, read_cluster_facts};
use crate::mirror::{FailoverPosition, FlowName, MirrorFacts, MirrorProperties, SyncThinning, known_flows};
use crate::present::mirror::{FailoverAction, FailoverRequest, MirrorState};
use crate::terms::{Offset, Timestamp};

/// 94 s after the golden clusters were stopped.
const READ_AT: Timestamp = Timestamp(1_796_047_300_000);

fn world() -> MirrorState {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/mirror");
    let packed = fs::read(golden.join("active-active-4.3.1.tar.zst")).unwrap();
    let folder = tempfile::tempdir().unwrap();
    crate::disk::unpack(&packed, folder.path()).unwrap();
    let mut facts = MirrorFacts::default();
    let text = fs::read(folder.path().join("mm2.properties")).unwrap();
    let properties = crate::format::properties::Properties::parse(&text).unwrap();
    facts.properties = Some(MirrorProperties::new("/etc/kafka/mm2.properties", &properties, &text));
    for alias in ["primary", "secondary"] {
        let dirs: Vec<PathBuf> = vec![folder.path().join(alias)];
        let request = FactsRequest {
            log_dirs: &dirs,
            host: "kafka-07",
            now: READ_AT,
            thinning: SyncThinning::Cursor,
            counter: &AtomicU64::new(0),
        };
        let mut cluster = read_cluster_facts(&RealStorage, request).unwrap();
        cluster.sources[0].places = vec![format!("/srv/{alias}/data1")];
        facts.clusters.insert(alias.to_owned(), cluster);
    }
    MirrorState {
        command_options: ["--mm2", "/etc/kafka/mm2.properties"].map(str::to_owned).to_vec(),
        ..MirrorState::new(&facts, &known_flows(&facts, None), None)
    }
}

/// A session that has read both clusters, two seconds ago.
fn read() -> Session {
    let mut session = listed();
    session.event(Event::Tick(Timestamp(READ_AT.0 + 2_000)));
    session.type_keys("6");
    session.event(Event::MirrorRead(Ok(Arc::new(world()))));
    session
}

/// Returns the group and the partition under the cursor.
fn selected(session: &mut Session) -> (String, String) {
    session.state.refresh_tables();
    match session.state.view.mirror.selected_key() {
        Some(MirrorRowKey::Group(group, topic, partition)) => (group.clone(), format!("{topic}-{partition}")),
        Some(MirrorRowKey::Partition(topic, partition)) => (String::new(), format!("{topic}-{partition}")),
        other => panic!("{other:?}"),
    }
}

#[test]
fn enter_leads_from_a_flow_to_its_partitions_and_groups() {
    let mut session = listed();
    session.type_keys("6");
    keep("mirror-unread", &mut session);
    session.assert_readable("Press r to read its offset syncs");
    session.type_keys("r");
    assert!(session.state.view.mirror.is_reading);
    assert!(session.take_acts().contains(&Effect::ReadMirror));
    session.type_keys("r");
    assert!(!session.take_acts().contains(&Effect::ReadMirror));

    let mut session = read();
    keep("mirror-flows", &mut session);
    session.type_keys("n");
    keep("mirror-lint", &mut session);
    session.type_keys("g\n");
    keep("mirror-partitions", &mut session);
    session.type_keys("/sensor\n\n");
    let page = session.state.view.mirror.page.clone();
    assert!(
        matches!(&page, MirrorPage::Groups(name, Some(topic)) if name.source == "primary" && topic.starts_with("sensor"))
    );
    assert!(session.state.view.mirror.filter.is_active(), "the filter stays until Esc");
    session.press(KeyCode::Esc);
    keep("mirror-groups", &mut session);
    let before = selected(&mut session).1;
    session.press(KeyCode::Esc);
    assert_eq!(selected(&mut session).1, before, "Esc returns to the row that was opened");
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.mirror.page, MirrorPage::Flows);
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.pane, crate::dashboard::action::PaneId::Overview);
}

#[test]
fn rows_are_sorted_and_filtered_and_the_cursor_stays_on_its_row() {
    let mut session = read();
    session.type_keys(":failover\n");
    session.type_keys("jjj");
    let here = selected(&mut session);
    session.type_keys(":sort replayed\n");
    assert_eq!(selected(&mut session), here);
    let again = |session: &mut Session| -> Vec<u64> {
        session.state.refresh_tables();
        let Some(Ok(world)) = &session.state.world.mirror else { panic!("nothing was read") };
        let read_again = |item: &MirrorItem| {
            let MirrorItem::Group(0, index) = *item else { panic!("not a group of the flow: {item:?}") };
            world.flows[0].positions[index].max_replayed.unwrap_or(u64::MAX)
        };
        session.state.view.mirror.rows_and_cursor(MirrorSection::Groups).0.iter().map(read_again).collect()
    };
    let down = again(&mut session);
    assert!(down.is_sorted_by(|a, b| a >= b) && down.first() > down.last(), "{down:?}");
    session.type_keys("o");
    let mut up = again(&mut session);
    up.reverse();
    assert_eq!(up.len(), down.len());
    assert!(up.is_sorted_by(|a, b| a >= b), "{up:?}");
    assert_eq!(selected(&mut session), here);
    let all = down.len();
    session.type_keys(&format!("/!^{}$\n", here.0));
    session.state.refresh_tables();
    assert!(session.state.view.mirror.rows_and_cursor(MirrorSection::Groups).0.len() < all);
    assert_ne!(selected(&mut session).0, here.0);
    session.press(KeyCode::Esc);
    session.state.refresh_tables();
    assert_eq!(session.state.view.mirror.rows_and_cursor(MirrorSection::Groups).0.len(), all);
    session.type_keys(":sort nonsense\n");
    assert!(session.screen(200, 50).contains("There is no column named nonsense"));
}

#[test]
fn failover_by_name_goes_to_the_groups_of_the_flow() {
    let mut session = read();
    session.type_keys(":failover\n");
    keep("mirror-failover", &mut session);
    assert!(matches!(session.state.view.mirror.page, MirrorPage::Groups(_, None)));
    session.type_keys("y");
    let screen = session.screen(200, 50);
    let line = "krescue mirror failover 'primary->secondary' --csv positions --mm2 /etc/kafka/mm2.properties";
    assert!(screen.contains(line), "{screen}");

    let mut session = listed();
    session.event(Event::MirrorRead(Err("cannot read cluster \"primary\"".to_owned())));
    session.type_keys(":failover\n");
    assert!(session.take_acts().contains(&Effect::ReadMirror));
}

#[test]
fn offsets_are_planned_for_the_target_while_the_local_cluster_is_down() {
    let mut session = read();
    session.take_acts();
    session.type_keys(":failover set\n");
    assert_eq!(session.take_acts(), []);
    assert!(session.screen(120, 32).contains("--cluster secondary=HOST:PORT"));
    session.event(Event::MirrorRead(Ok(Arc::new(MirrorState {
        running_clusters: vec!["secondary".to_owned()],
        ..world()
    }))));
    session.event(Event::ClusterLost { cause: "refused".to_owned(), at: READ_AT });
    session.type_keys(":failover\n");
    let (group, _) = selected(&mut session);
    for (keys, groups) in
        [("xs", vec![group]), ("xa", vec![]), ("f", vec![]), (":failover set g-101\n", vec!["g-101".to_owned()])]
    {
        session.type_keys(keys);
        let wish = FailoverRequest { flow: FlowName::new("primary", "secondary"), action: FailoverAction::Set(groups) };
        assert_eq!(session.take_acts(), [Effect::PlanFailover(wish)]);
        session.event(Event::ChangeNotPlanned("no answer".to_owned()));
    }
    session.type_keys(":failover restore\n");
    assert_eq!(session.take_acts(), []);
    assert!(session.screen(120, 32).contains("no previous offsets are saved on this host"));
}

/// Returns the golden world with one flow of one partition that ends at 1,000, and three groups that read it.
fn small_world(behind: Option<u64>) -> MirrorState {
    let mut world = world();
    world.flows.truncate(1);
    let flow = &mut world.flows[0];
    flow.status.partitions.truncate(1);
    let lag = &mut flow.status.partitions[0];
    (lag.topic, lag.partition) = ("orders".to_owned(), 0);
    (lag.source_range, lag.lag_records) = (Some((Offset(0), Offset(1_000))), behind);
    lag.headroom_offsets = Some(900);
    let group = |(group, commit): (&str, i64)| FailoverPosition {
        group: group.to_owned(),
        topic: "orders".to_owned(),
        remote_topic: "primary.orders".to_owned(),
        partition: 0,
        source_commit: Some(Offset(commit)),
        committed_at: None,
        target_commit: None,
        checkpoint_offset: None,
        resume_offset: Some(Offset(480)),
        resume_offset_source: None,
        max_replayed: behind.map(|_| 20),
        notes: Vec::new(),
    };
    flow.positions = [("done", 1_000), ("fast", 970), ("slow", 500)].map(group).into();
    world
}

fn showing(world: MirrorState) -> Session {
    let mut session = read();
    session.event(Event::MirrorRead(Ok(Arc::new(world))));
    session
}

/// Returns the last `count` words of the row of `name`.
fn row_end(screen: &str, name: &str, count: usize) -> String {
    let line = screen.lines().find(|line| line.contains(&format!("  {name} ")));
    let line = line.unwrap_or_else(|| panic!("no {name} in\n{screen}"));
    let words: Vec<_> = line.split([' ', '│', '┃']).filter(|word| !word.is_empty()).collect();
    words[words.len() - count..].join(" ")
}

#[test]
fn the_first_page_lists_all_groups_with_what_each_one_loses() {
    let mut session = showing(small_world(Some(100)));
    let screen = session.screen(80, 24);
    for text in ["failover to secondary loses 100 records", "RESUME AT  REPLAYED  LOST", "f Failover plan"] {
        assert!(screen.contains(text), "{screen}");
    }
    // A group does not lose the records that it has already read on the source.
    let screen = session.screen(120, 32);
    assert_eq!(row_end(&screen, "slow", 4), "480 ≤ 20 100");
    assert_eq!(row_end(&screen, "fast", 4), "480 ≤ 20 30");
    assert_eq!(row_end(&screen, "done", 4), "480 ≤ 20 0");
}

#[test]
fn an_unknown_loss_is_not_shown_as_zero() {
    let mut session = showing(small_world(None));
    let screen = session.screen(120, 32);
    assert!(screen.contains("loses an unknown number of records"), "{screen}");
    assert_eq!(row_end(&screen, "done", 2), "unknown unknown");

    let mut world = small_world(Some(100));
    let mut other = world.flows[0].status.partitions[0].clone();
    (other.partition, other.lag_records) = (1, None);
    world.flows[0].status.partitions.push(other);
    let mut session = showing(world);
    session.assert_readable("loses at least 100 records");
    session.type_keys("\n");
    let screen = session.screen(80, 24);
    let row = |name| screen.lines().find(|line| line.contains(name)).unwrap();
    assert!(row("› orders-0").contains("▇▇▇▇▇▇▇▇▇▇"), "{screen}");
    assert!(row("  orders-1").contains("unknown") && !row("  orders-1").contains('░'), "{screen}");
}

#[test]
fn records_that_retention_deleted_before_the_copy_are_not_left_out() {
    let mut world = small_world(Some(100));
    let lag = &mut world.flows[0].status.partitions[0];
    (lag.source_range, lag.headroom_offsets) = (Some((Offset(900), Offset(1_000))), Some(-25));
    let mut session = showing(world);
    session.assert_readable("Retention deleted 25 more before they were copied.");
    assert_eq!(row_end(&session.screen(120, 32), "slow", 1), "100+");
}

#[test]
fn every_finding_and_its_remedy_are_shown_in_full() {
    let lints = world().lints;
    assert!(lints.len() > 3);
    let mut session = read();
    session.type_keys("n");
    let longest = lints.iter().map(|lint| lint.text.len() + lint.next_step.len()).max();
    for lint in lints {
        let screen = session.screen(80, 24);
        for text in [&lint.text, &lint.next_step] {
            assert!(shows_whole(&screen, text), "{text}\n{screen}");
            if longest == Some(lint.text.len() + lint.next_step.len()) {
                session.assert_readable(text);
            }
        }
        session.type_keys("j");
    }
}

#[test]
fn f_opens_the_failover_plan_and_esc_returns_to_the_flows() {
    let mut session = read();
    session.type_keys("f");
    assert!(matches!(session.state.view.mirror.page, MirrorPage::Groups(_, None)));
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.mirror.page, MirrorPage::Flows);
}

#[test]
fn no_page_panics_at_any_size() {
    let mut session = read();
    for keys in ["", "n", "n\n", "\n", "f"] {
        session.type_keys(keys);
        for (width, height) in sizes(&[0, 40, 41, 149, 150, 300], 0..32) {
            assert_eq!(session.buffer(width, height).area.height, height);
        }
    }
}

#[test]
fn a_finding_is_listed_in_words() {
    let mut session = read();
    session.type_keys("n");
    let screen = session.screen(80, 24);
    let row = screen.lines().find(|line| line.contains('›')).unwrap();
    assert!(row.contains("replication loop"), "{screen}");
    assert!(!screen.contains("W-"), "{screen}");
}

#[test]
fn a_flow_without_recent_heartbeats_is_not_shown_as_running() {
    for (age_ms, is_stalled) in [(10_000, false), (3_600_000, true)] {
        let mut world = small_world(Some(100));
        let status = &mut world.flows[0].status;
        status.copied_heartbeat_at = Some(Timestamp(READ_AT.0 - age_ms));
        for task in &mut status.task_statuses {
            task.state = "RUNNING".to_owned();
        }
        let screen = showing(world).screen(200, 50);
        assert_eq!(screen.contains("stalled"), is_stalled, "{screen}");
        assert_eq!(screen.contains("RUNNING"), !is_stalled, "{screen}");
    }
}
