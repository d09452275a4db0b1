//! The retention form.

use std::sync::Arc;

use crossterm::event::KeyCode;

use super::super::fixtures::listed;
use super::super::screens::keep;
use super::super::session::Session;
use super::host::{assert_shows, facts, line_with, log, map_of, on_pane, set_presence, with_facts};
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::metadata::LogConfig;
use crate::plan::AdminRequest;
use crate::plan::cleanup::{BackupChoice, BackupVolume, CleanupGoal, CleanupRequest};
use crate::plan::retention::WhatIf;
use crate::present::facts::BrokerRunState;
use crate::present::offline::request::Request;

/// Returns the cleanups that were asked for since the last call.
fn cleanups(session: &mut Session) -> Vec<CleanupRequest> {
    let cleanup = |effect| match effect {
        Effect::Plan(Request::Cleanup(request)) => Some(request),
        _ => None,
    };
    session.take().into_iter().filter_map(cleanup).collect()
}

/// Returns the cleanup of `names` under a retention of one day.
fn one_day(names: &[&str], backup: BackupChoice) -> CleanupRequest {
    let names = names.iter().map(|name| (*name).to_owned()).collect();
    let limits = WhatIf { retention_ms: Some(86_400_000), retention_bytes: None };
    CleanupRequest { backup, ..CleanupRequest::new(CleanupGoal::Shorten { names, limits }) }
}

/// Checks that the form is on the largest topic, and then selects all topics.
fn widen(session: &mut Session) {
    let scope = line_with(&session.screen(120, 32), "Scope");
    assert!(scope.contains("Scope clicks "), "{scope}");
    for key in [KeyCode::Up, KeyCode::Right, KeyCode::Down] {
        session.press(key);
    }
}

#[test]
fn the_form_never_opens_on_all_topics() {
    for keys in ["W", ":retention\n", "4W", "5W", "7W", "3/nothing\nW"] {
        let mut facts = facts();
        facts.host.logs.push(log("__consumer_offsets-0", 0, &[(2000, 90), (1, 0)], &LogConfig::default()));
        let mut session = with_facts(facts);
        session.type_keys(keys);
        session.type_keys("1d\n");
        assert_eq!(cleanups(&mut session), [one_day(&["clicks"], BackupChoice::Kept)], "{keys:?}");
    }
}

#[test]
fn the_form_opens_on_the_partition_of_the_record_viewer() {
    let mut session = with_facts(facts());
    session.type_keys("2:orders-2\nV");
    assert!(!session.screen(120, 32).contains("┌ 2 Recovery"));
    session.type_keys("W1d\n");
    assert_eq!(cleanups(&mut session), [one_day(&["orders-2"], BackupChoice::Kept)]);
}

#[test]
fn one_key_from_the_overview_shows_what_one_day_would_free() {
    for spelling in ["1d", "24h", "1 day"] {
        let mut session = with_facts(facts());
        session.type_keys("W");
        session.type_keys(spelling);
        session.assert_readable("100 MiB in 1 segment");
        widen(&mut session);
        session.assert_readable("1000 MiB in 10 segments, up to 10,000 records");
        session.assert_readable("300 MiB of that has already expired.");
        let screen = session.screen(80, 24);
        assert!(screen.contains("Preview: retention would delete 1000 MiB"), "{screen}");
        assert_eq!(map_of(&screen, "760 MiB"), "▇▇▇▇▇▇▇▅");
    }
}

#[test]
fn the_form_proposes_the_current_values_and_typing_replaces_them() {
    let mut session = on_pane();
    session.type_keys("\nw");
    let screen = session.screen(120, 32);
    assert!(line_with(&screen, "Scope  ").contains("orders-2"), "{screen}");
    assert!(line_with(&screen, "Retention time").contains("7 days"), "{screen}");
    assert!(line_with(&screen, "Retention size").contains("700 MiB"), "{screen}");
    session.type_keys("2d");
    assert_shows(&mut session, "retention would delete 600 MiB");
    keep("segments-what-if", &mut session);
    session.press(KeyCode::Tab);
    session.type_keys("60MiB");
    assert_shows(&mut session, "= 60 MiB (now 700 MiB)");
    assert_shows(&mut session, "retention would delete 700 MiB");
}

#[test]
fn a_longer_retention_says_what_would_stay() {
    let mut session = on_pane();
    session.type_keys("W30d");
    session.assert_readable("200 MiB would no longer expire.");
    session.assert_readable("There is nothing to delete. To set the limit, choose a topic on Scope.");
}

#[test]
fn an_invalid_value_is_explained_and_leads_to_no_plan() {
    let mut session = on_pane();
    session.type_keys("W7\n");
    session.assert_readable("Add a unit, as in 7d or 7h.");
    session.type_keys("x\n");
    session.assert_readable("Not a time. Try 1d, 36h, 90 min or unlimited.");
    session.press(KeyCode::Backspace);
    session.type_keys("h");
    session.press(KeyCode::Tab);
    session.type_keys("0x\n");
    session.assert_readable("Not a size. Try 500MiB, 20 GiB or unlimited.");
    assert_eq!(cleanups(&mut session), []);
}

#[test]
fn esc_leaves_no_trace() {
    for keys in ["", "3j", "3\nj"] {
        let mut session = with_facts(facts());
        session.type_keys(keys);
        let before = session.screen(120, 32);
        session.type_keys("W1d");
        session.press(KeyCode::Up);
        assert_ne!(session.screen(120, 32), before);
        session.event(Event::RetentionRead(Ok(Arc::new(facts()))));
        session.press(KeyCode::Esc);
        assert_eq!(session.screen(120, 32), before);
        session.type_keys("3:shorten\n");
        assert_eq!(cleanups(&mut session), []);
    }
}

#[test]
fn a_limit_for_one_partition_leaves_the_rest_of_its_topic_alone() {
    let mut facts = facts();
    let sibling = log("orders-3", 1, &[(10, 90), (10, 40), (10, 0)], &LogConfig::default());
    facts.host.logs.push(sibling);
    let mut session = with_facts(facts);
    session.type_keys("3\nW1d");
    assert_eq!(map_of(&session.screen(120, 32), "orders-3"), "▃▃▶");
    assert_shows(&mut session, "700 MiB in 7 segments");
    session.press(KeyCode::Up);
    session.press(KeyCode::Right);
    assert_eq!(map_of(&session.screen(120, 32), "orders-3"), "▇▇▶");
    assert_shows(&mut session, "720 MiB in 9 segments");
    session.press(KeyCode::Left);
    session.type_keys("\n");
    assert_eq!(cleanups(&mut session), [one_day(&["orders-2"], BackupChoice::Kept)]);
}

#[test]
fn a_scope_can_be_typed() {
    let mut session = with_facts(facts());
    session.type_keys("W1d");
    session.press(KeyCode::BackTab);
    session.type_keys("aux\n");
    session.assert_readable("This broker has no such topic or partition.");
    assert_eq!(cleanups(&mut session), []);
    session.press(KeyCode::Backspace);
    session.type_keys("dit\n");
    assert_eq!(cleanups(&mut session), [one_day(&["audit"], BackupChoice::Kept)]);
}

#[test]
fn with_a_stopped_broker_enter_plans_a_cleanup_and_the_headline_returns() {
    let mut session = with_facts(facts());
    session.type_keys("W1d");
    widen(&mut session);
    session.assert_readable("Stopped broker: deletes once, changes no setting");
    session.type_keys("\n");
    assert_eq!(cleanups(&mut session), [one_day(&[], BackupChoice::Kept)]);
    assert_shows(&mut session, "retention will delete 300 MiB");
    session.type_keys(":shorten no-copies\n");
    assert_eq!(cleanups(&mut session), [one_day(&[], BackupChoice::None)]);
    session.type_keys("y");
    let screen = session.screen(200, 50);
    let command = "cleanup --past-retention --what-if retention.ms=86400000";
    assert!(screen.contains(command), "{screen}");
    session.press(KeyCode::Esc);
    session.type_keys("x");
    let menu = session.screen(200, 50);
    assert!(menu.contains("retention.ms=86400000"), "{menu}");
    session.type_keys("X");
    assert_eq!(cleanups(&mut session), [one_day(&[], BackupChoice::Kept)]);
    session.type_keys("1");
    assert_shows(&mut session, "retention will delete 300 MiB");
}

#[test]
fn the_form_says_that_a_cleanup_skips_active_segments() {
    let mut session = on_pane();
    session.type_keys("W1min");
    assert_shows(&mut session, "760 MiB in 8 segments");
    session.assert_readable("Frees 700 MiB with indexes. It skips 1 segment (active or tiered).");
}

#[test]
fn a_backup_is_proposed_only_if_the_plan_can_have_one() {
    // One day deletes 700 MiB of the partition.
    for (mib, copies) in [(0, BackupChoice::None), (600, BackupChoice::None), (800, BackupChoice::Kept)] {
        let mut session = on_pane();
        session.event(Event::BackupVolume(BackupVolume { free: mib << 20, log_dirs: Vec::new() }));
        session.type_keys("W1d");
        session.assert_readable(if copies == BackupChoice::None {
            "cannot be undone"
        } else {
            "Copying takes about 8 s."
        });
        session.type_keys("\n");
        assert_eq!(cleanups(&mut session), [one_day(&["orders-2"], copies)]);
    }
}

#[test]
fn the_segments_are_read_when_the_form_opens_and_while_it_is_open() {
    let mut session = on_pane();
    let is_read = |session: &mut Session| session.take().contains(&Effect::ReadRetention);
    session.take();
    session.type_keys("W1d");
    assert!(is_read(&mut session));
    let mut fewer = facts();
    fewer.host.logs.retain(|log| log.facts.dir_name != "orders-2");
    session.event(Event::RetentionRead(Ok(Arc::new(fewer))));
    session.assert_readable("This broker holds no segments of orders-2.");
    session.later(5_000);
    assert!(is_read(&mut session));
}

#[test]
fn a_failed_plan_returns_to_the_form_with_the_reason() {
    let mut session = on_pane();
    session.type_keys("W1d\n");
    session.take();
    let cause = "A backup on the same volume frees nothing, and the quarantine is /var/lib/krescue/quarantine.";
    session.event(Event::PlanFailed(cause.to_owned()));
    session.assert_readable(cause);
    session.type_keys(" \n");
    assert_eq!(cleanups(&mut session), [one_day(&["orders-2"], BackupChoice::None)]);
}

#[test]
fn with_a_running_broker_enter_plans_a_config_change_of_one_topic() {
    let mut session = on_pane();
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    session.type_keys("W1d");
    session.take();
    session.press(KeyCode::Up);
    session.press(KeyCode::Left);
    session.type_keys("\n");
    session.assert_readable(
        "Preview only: on a running broker, Kafka sets retention per topic, not per partition. On Scope, press → to choose topic orders.",
    );
    session.press(KeyCode::Right);
    session.press(KeyCode::Right);
    session.type_keys("\n");
    session.assert_readable("krescue changes only named topics. On Scope, press ← or type their names.");
    assert_eq!(session.take_acts(), []);
    session.press(KeyCode::Left);
    session.assert_readable("Changes the topic on all brokers.");
    session.type_keys("\n");
    let change = AdminRequest::Configs {
        topic: "orders".to_owned(),
        set: vec![("retention.ms".to_owned(), "86400000".to_owned())],
        reset: Vec::new(),
    };
    assert_eq!(session.take_acts(), [Effect::PlanChange(change)]);
}

#[test]
fn a_comma_adds_a_topic_to_the_plan() {
    let mut session = on_pane();
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    session.type_keys("W1d");
    session.take();
    session.press(KeyCode::Up);
    session.type_keys(", cli");
    session.press(KeyCode::Right);
    session.type_keys("\n");
    let changes = ["orders", "clicks"].map(|topic| AdminRequest::Configs {
        topic: topic.to_owned(),
        set: vec![("retention.ms".to_owned(), "86400000".to_owned())],
        reset: Vec::new(),
    });
    assert_eq!(session.take_acts(), [Effect::PlanChange(AdminRequest::Several(changes.into()))]);
}

#[test]
fn on_a_running_broker_only_the_plan_bounds_the_lost_records() {
    for (keys, amount) in [("W1d", "whole segments on this broker"), ("W9999d", "nothing on this broker")] {
        let mut session = on_pane();
        set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
        session.type_keys(keys);
        session.assert_readable(amount);
        session.assert_readable("The plan counts all data past the limit.");
    }
}

#[test]
fn no_plan_is_made_on_a_guess() {
    let mut session = on_pane();
    let why = "the lock file cannot be read".to_owned();
    set_presence(&mut session, BrokerRunState::Unknown { why });
    session.type_keys("W1d\n");
    session.assert_readable("it is unknown whether the broker is running: the lock file cannot be read");
    assert_eq!(cleanups(&mut session), []);

    let mut facts = facts();
    let namesake = log("orders-2-0", 1, &[(10, 90), (10, 0)], &LogConfig::default());
    facts.host.logs.push(namesake);
    let mut session = with_facts(facts);
    session.type_keys("3W1d\n");
    session.assert_readable("because a topic has the same name.");
    assert_eq!(cleanups(&mut session), []);
}

#[test]
fn a_form_that_opens_before_the_facts_arrive_keeps_what_was_typed() {
    let mut session = listed();
    session.type_keys("W1d");
    assert_eq!(session.state.view.pane, PaneId::Segments);
    session.event(Event::RetentionRead(Ok(Arc::new(facts()))));
    widen(&mut session);
    assert_shows(&mut session, "1000 MiB in 10 segments");
}

#[test]
fn up_and_down_never_change_the_scope_and_left_never_widens_it() {
    use KeyCode::{Char, Down, Left, Up};
    for keys in [[Down; 3], [Up; 3], [Char('j'); 3], [Char('k'); 3], [Up, Left, Left]] {
        let mut session = on_pane();
        session.type_keys("W1d");
        for key in keys {
            session.press(key);
        }
        session.type_keys("\n");
        assert_eq!(cleanups(&mut session), [one_day(&["orders-2"], BackupChoice::Kept)], "{keys:?}");
    }
}

#[test]
fn a_change_to_the_running_cluster_reads_the_settings_again() {
    let mut session = with_facts(facts());
    session.take();
    let hash = String::new();
    let result = Ok(Vec::new());
    session.event(Event::ChangeEnded { hash, result });
    assert!(session.take().contains(&Effect::ReadRetention));
}

#[test]
fn the_right_arrow_completes_a_part_of_a_name_and_does_not_widen_it() {
    let mut session = with_facts(facts());
    session.type_keys("W1d");
    session.press(KeyCode::Up);
    session.type_keys("udi");
    session.press(KeyCode::Right);
    session.press(KeyCode::Right);
    session.type_keys("\n");
    assert_eq!(cleanups(&mut session), [one_day(&["audit"], BackupChoice::Kept)]);
}

#[test]
fn a_recording_previews_a_limit_and_waits_for_no_broker() {
    let mut session = on_pane();
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    session.state.setup.source = crate::dashboard::state::ScreenSource::Recording;
    session.type_keys("W1d");
    session.take();
    session.type_keys("\n");
    session.assert_readable("Preview only: a recorded broker cannot be changed.");
    assert_eq!(session.take_acts(), []);
}
