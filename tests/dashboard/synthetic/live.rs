//! Changes to the running cluster: the menu, the plan, the confirmation and the result.

use std::sync::Arc;

use crossterm::event::KeyCode;

use super::fixtures::{NOW, listed};
use super::replicas::told;
use super::screens::keep;
use super::session::Session;
use crate::client::{KafkaError, LogDirReport};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::state::{ActiveChanges, CheckedAdminPlan, RestorableChange};
use crate::dashboard::kit::input::PROMPT_GUARD_MS;
use crate::observe::cluster::BrokerVolume;
use crate::plan::admin::freed::BrokerFreed;
use crate::plan::{
    AdminAction, AdminChange, AdminFolder, AdminLoss, AdminMirrors, AdminPlan, AdminRequest, BrokerResult,
    FreeingProgress, GroupBelow, KeyChange, MirrorBelow,
};
use crate::present::admin::ResultLine;
use crate::present::admin::freeing::Freeing;
use crate::present::facts::BrokerRunState;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// Retention of `orders` shortened to an hour: class B.
fn shortened() -> AdminChange {
    AdminChange {
        schema: 1,
        cluster_id: Some("MkU3OEVBNTcwNTJENDM2Qg".to_owned()),
        topic_id: None,
        made_anew: false,
        act: AdminAction::TopicConfigs {
            topic: "orders".to_owned(),
            changes: vec![KeyChange {
                key: "retention.ms".to_owned(),
                value: Some("3600000".to_owned()),
                before: None,
                in_force: Some(("604800000".to_owned(), "default".to_owned())),
            }],
        },
        restores: None,
        loss: AdminLoss { bytes: Some(38 << 30), records: Some(11_448_000) },
        groups: Vec::new(),
        groups_unasked: Vec::new(),
        notes: Vec::new(),
        deletes_later: false,
        mirrors: AdminMirrors::default(),
    }
}

/// Records of `orders-7` deleted: class C.
fn deleted() -> AdminChange {
    let partition = TopicPartition::new("orders", 7);
    AdminChange {
        act: AdminAction::DeleteRecords {
            partition: partition.clone(),
            before: Offset(48_000_000),
            log_start: Offset(36_552_000),
            found_by: None,
        },
        groups: vec![GroupBelow { group: "billing".to_owned(), partition, committed: Offset(47_900_000) }],
        groups_unasked: vec!["the groups of broker 3: not authorized".to_owned()],
        mirrors: AdminMirrors {
            below: vec![MirrorBelow {
                mirror: "west".to_owned(),
                partition: TopicPartition::new("orders", 7),
                copied: Some(Offset(47_950_100)),
                uncopied: 49_899,
                last_sync: Some(Timestamp(NOW.0 - 60_000)),
            }],
            unread: vec!["mm2-offset-syncs.east.internal-0 has no leader that tells".to_owned()],
        },
        ..shortened()
    }
}

fn planned(session: &mut Session, plan: AdminChange) -> String {
    let hash = plan.hash();
    let command = plan.kafka_command("--bootstrap-server kafka-07:9092");
    let plan = AdminPlan { hash: hash.clone(), ..AdminPlan::from(plan) };
    session.event(Event::ChangePlanned(Arc::new(CheckedAdminPlan { plan, command, refusal: None })));
    session.take();
    hash
}

fn apply(hash: String) -> Effect {
    Effect::ApplyChange { hash, folder: AdminFolder::Changes, is_lasting: false }
}

fn in_force(all: Vec<RestorableChange>) -> Event {
    Event::ChangesListed(ActiveChanges { multi_topic_plans: Vec::new(), all, lasting: Vec::new() })
}

/// Answers the question of the plan on screen.
fn confirm(session: &mut Session, phrase: &str) {
    session.type_keys("a");
    session.later(PROMPT_GUARD_MS);
    session.type_keys(phrase);
    session.press(KeyCode::Enter);
}

/// Returns why the plan on screen cannot be confirmed.
fn refusal(session: &mut Session) -> String {
    session.type_keys("a");
    match session.state.view.top_overlay() {
        Some(Overlay::Plan(dialog)) if dialog.prompt.is_none() => dialog.refusal.clone().unwrap(),
        other => panic!("{other:?}"),
    }
}

/// The pane with the follower of `orders-7` on this host selected.
fn at_orders() -> Session {
    let mut session = told();
    session.type_keys("/orders\n");
    session.take();
    session
}

#[test]
fn the_menu_lists_the_actions_of_the_selected_replica() {
    let mut session = at_orders();
    session.type_keys("x");
    keep("live-acts", &mut session);
    // An action that is not available only shows its reason.
    session.type_keys("O");
    assert_eq!(session.take_acts(), []);
    assert!(matches!(session.state.view.top_overlay(), Some(Overlay::Menu { refusal: Some(_), .. })));
    session.assert_readable("krescue has no saved retention of orders to restore.");
    session.press(KeyCode::Esc);
    session.type_keys("xi1h\n");
    let wish = AdminRequest::Configs {
        topic: "orders".to_owned(),
        set: vec![("retention.ms".to_owned(), "3600000".to_owned())],
        reset: Vec::new(),
    };
    assert_eq!(session.take_acts(), [Effect::PlanChange(wish)]);
    // One at a time.
    session.type_keys(":quota 1MiB\n");
    assert_eq!(session.take_acts(), []);
    session.event(Event::ChangeNotPlanned("topic orders: refused".to_owned()));
    session.type_keys(":move to /d2\n");
    let wish =
        AdminRequest::Move { partition: TopicPartition::new("orders", 7), broker: 3, to: Some("/d2".to_owned()) };
    assert_eq!(session.take_acts(), [Effect::PlanChange(wish)]);
}

#[test]
fn a_plan_is_applied_after_write_mode_and_the_confirmation() {
    let mut session = at_orders();
    let hash = planned(&mut session, shortened());
    keep("live-plan", &mut session);
    assert_eq!(refusal(&mut session), "This session is read-only. Press w to enable changes.");
    session.type_keys(":write\n");
    confirm(&mut session, "order");
    assert_eq!(session.take_acts(), [], "not the phrase");
    session.press(KeyCode::Esc);
    confirm(&mut session, "orders");
    assert_eq!(session.take_acts(), [apply(hash.clone())]);
    assert!(!session.state.session.is_write_enabled());
    session.event(Event::ChangeEnded {
        hash,
        result: Ok(vec![
            ResultLine::Done("in effect, read back from brokers 1, 2, 3".to_owned()),
            ResultLine::NextCheck("each broker's next retention check runs within 5 min".to_owned()),
        ]),
    });
    assert_eq!(session.take_acts(), [Effect::PollCluster]);
    keep("live-done", &mut session);
    // Once is enough.
    assert!(refusal(&mut session).contains("already applied"));
}

/// What brokers 1 to 3 have freed `seconds` after the change: 1 has made its pass, 2 has not, 3 does not answer.
fn freed_after(seconds: i64, remain_reasons: Option<Vec<String>>) -> Event {
    let broker =
        |broker, now| BrokerFreed { broker, before: 47 << 30, now, records: if broker == 1 { 10_843_107 } else { 0 } };
    let plan = shortened();
    let freeing = Freeing {
        hash: plan.hash(),
        progress: FreeingProgress {
            since: NOW,
            at: Timestamp(NOW.0 + seconds * 1000),
            every_ms: Some(300_000),
            delay_ms: Some(60_000),
            promised: plan.loss.bytes,
            brokers: vec![broker(1, Some(11 << 30)), broker(2, Some(47 << 30)), broker(3, None)],
        },
        plan: Arc::new(plan),
        apply_results: vec![
            ResultLine::Done("in effect, read back from brokers 1, 2, 3".to_owned()),
            ResultLine::NextCheck("each broker's next retention check runs within 5 min".to_owned()),
        ],
        remain_reasons,
    };
    let brokers = BrokerResult::all(&freeing.progress);
    Event::ChangeFreed(Box::new(freeing), brokers)
}

#[test]
fn the_freed_space_is_followed_and_the_remaining_segments_are_explained() {
    let mut session = at_orders();
    let hash = planned(&mut session, shortened());
    session.type_keys(":write\n");
    confirm(&mut session, "orders");
    session.event(in_force(vec![RestorableChange { plan: shortened(), since: NOW }]));
    session.event(Event::ChangeEnded {
        hash,
        result: Ok(vec![
            ResultLine::Done("in effect, read back from brokers 1, 2, 3".to_owned()),
            ResultLine::NextCheck("each broker's next retention check runs within 5 min".to_owned()),
        ]),
    });
    session.event(freed_after(47, None));
    session.later(46_500);
    keep("live-freeing", &mut session);
    // The pane shows it too, and counts down between the polls.
    session.press(KeyCode::Esc);
    keep("live-freeing-pane", &mut session);
    session.take();
    let stays = "orders-7: 9 segments, 9.00 GiB, from 47,104,000 on: KEEP time: 12 min under";
    session.event(freed_after(370, Some(vec![stays.to_owned()])));
    let logged = session.take();
    let is_told = |effect: &Effect| matches!(effect, Effect::Log { text, .. } if text.ends_with(stays));
    assert!(logged.iter().any(is_told), "{logged:?}");
    session.type_keys(":freed\n");
    keep("live-freed", &mut session);
    // A restored value frees nothing more.
    session.press(KeyCode::Esc);
    session.event(in_force(Vec::new()));
    session.event(freed_after(380, None));
    assert_eq!(session.state.world.freed_space, []);
}

#[test]
fn the_segments_are_read_again_as_soon_as_kafka_has_deleted_some() {
    let mut session = at_orders();
    session.event(in_force(vec![RestorableChange { plan: shortened(), since: NOW }]));
    let facts = Arc::new(super::segments::host::facts());
    let reads = [47, 49].map(|seconds| {
        session.event(Event::RetentionRead(Ok(Arc::clone(&facts))));
        session.take();
        session.event(freed_after(seconds, None));
        session.take().contains(&Effect::ReadRetention)
    });
    assert_eq!(reads, [true, false]);
}

#[test]
fn a_loss_of_valid_data_accepts_the_phrase_of_the_command_line() {
    let mut session = at_orders();
    let hash = planned(&mut session, deleted());
    session.type_keys(":write\n");
    confirm(&mut session, "y");
    assert_eq!(session.take_acts(), []);
    keep("live-loss", &mut session);
    session.press(KeyCode::Esc);
    confirm(&mut session, "kafka-07 38.0 GiB");
    assert_eq!(session.take_acts(), [apply(hash)]);
}

#[test]
fn a_deletion_names_its_risks_and_is_confirmed_by_partition_and_records() {
    let mut session = at_orders();
    let hash = planned(&mut session, deleted());
    for text in [
        "Up to 11,448,000 records of orders-7 (offsets 36,552,000 to 47,999,999, 38.0 GiB).",
        "Not read yet by billing. Other groups are unknown.",
        "Not checked: the groups of broker 3: not authorized.",
        "so it may miss 49,899 offsets",
        "All replicas delete these records.",
        "Not possible. There is no backup.",
    ] {
        session.assert_readable(text);
    }
    session.type_keys("d");
    session.assert_readable("cluster MkU3OEVBNTcwNTJENDM2Qg");
    session.type_keys("c");
    session.assert_readable("kafka-delete-records.sh --bootstrap-server kafka-07:9092");
    session.press(KeyCode::Esc);
    session.take();
    session.type_keys("w");
    session.assert_readable("To confirm, type: orders-7 11448000 records");
    session.later(PROMPT_GUARD_MS);
    session.type_keys("orders-7 11,448,000 records\n");
    assert_eq!(session.take_acts(), [apply(hash)]);
    assert!(!session.state.session.is_write_enabled());
}

#[test]
fn a_change_that_fails_shows_the_cause_in_its_dialog() {
    let mut session = at_orders();
    session.type_keys(":delete-records orders-7 delete-before 48000000\n");
    assert!(matches!(session.take_acts().pop(), Some(Effect::PlanChange(_))));
    let hash = planned(&mut session, deleted());
    session.type_keys(":write\n");
    confirm(&mut session, "orders-7 11448000 records");
    assert_eq!(session.take_acts(), [apply(hash.clone())]);
    session.event(Event::ChangeEnded { hash, result: Err("no broker answered".to_owned()) });
    session.assert_readable("FAILED");
    session.assert_readable("no broker answered");
}

#[test]
fn a_locked_session_applies_nothing() {
    let mut session = at_orders();
    planned(&mut session, shortened());
    session.type_keys(":read-only\n");
    let why = refusal(&mut session);
    assert!(why.starts_with("Changes cannot be enabled"), "{why}");
}

#[test]
fn a_temporary_change_is_shown_until_it_is_restored() {
    let mut session = at_orders();
    session.event(in_force(vec![RestorableChange { plan: shortened(), since: Timestamp(NOW.0 - 7_200_000) }]));
    keep("live-in-force", &mut session);
    session.type_keys("xO");
    let wish = AdminRequest::Restore { topic: "orders".to_owned() };
    assert_eq!(session.take_acts(), [Effect::PlanChange(wish)]);
}

#[test]
fn the_undo_key_restores_a_setting_and_says_that_records_stay_deleted() {
    let mut session = at_orders();
    session.type_keys("U");
    session.event(in_force(vec![RestorableChange { plan: shortened(), since: Timestamp(NOW.0 - 7_200_000) }]));
    session.event(Event::AppliedPlansListed(Vec::new()));
    let warning = "Records that Kafka has deleted do not come back.";
    session.assert_readable(warning);
    keep("live-undo", &mut session);
    session.take();
    session.type_keys("\n");
    let restore = AdminRequest::Restore { topic: "orders".to_owned() };
    assert_eq!(session.take_acts(), [Effect::PlanChange(restore)]);
    let plan = AdminChange {
        act: shortened().inverse().unwrap(),
        restores: Some(shortened().hash()),
        loss: AdminLoss { bytes: Some(0), records: Some(0) },
        ..shortened()
    };
    planned(&mut session, plan);
    session.assert_readable(warning);
}

#[test]
fn the_plan_of_a_balance_offers_ever_lower_throttles_and_then_none() {
    for (shown, next) in [(None::<u64>, Some(200 << 20)), (Some(100 << 20), Some(50 << 20)), (Some(1 << 20), None)] {
        let mut session = at_orders();
        let act = serde_json::json!({"act": "balance", "broker": 3, "moves": [], "throttle": shown});
        let act: AdminAction = serde_json::from_value(act).unwrap();
        planned(&mut session, AdminChange { act, ..shortened() });
        session.assert_readable("t Throttle");
        session.type_keys("t");
        let request = Effect::PlanBalance { broker: 3, throttle: next };
        assert!(session.take().contains(&request), "{shown:?}");
    }
}

#[test]
fn a_temporary_change_is_shown_while_the_broker_is_stopped() {
    let mut session = listed();
    assert!(!session.screen(80, 24).contains("EMERGENCY"));
    session.event(in_force(vec![RestorableChange { plan: shortened(), since: Timestamp(NOW.0 - 7_200_000) }]));
    for pane in ["1", "3", "5", "7"] {
        session.type_keys(pane);
        let screen = session.screen(80, 24);
        let head = screen.lines().next().unwrap();
        assert!(head.contains("EMERGENCY SETTING"), "{pane}: {head}");
        assert!(head.contains("STOPPED (crashed)"), "{pane}: {head}");
    }
}

#[test]
fn neither_a_longer_retention_nor_a_change_to_another_cluster_is_an_emergency() {
    let mut longer = shortened();
    if let AdminAction::TopicConfigs { changes, .. } = &mut longer.act {
        changes.truncate(1);
        (changes[0].before, changes[0].value) = (Some("1000".to_owned()), Some("-1".to_owned()));
    }
    let elsewhere = AdminChange { cluster_id: Some("another".to_owned()), ..shortened() };
    for plan in [longer, elsewhere] {
        let mut session = listed();
        let since = Timestamp(NOW.0 - 7_200_000);
        session.event(in_force(vec![RestorableChange { plan, since }]));
        assert!(!session.screen(80, 24).contains("EMERGENCY"));
    }
}

#[test]
fn a_lower_retention_announces_its_verdict_and_one_key_plans_to_keep_it() {
    let mut session = at_orders();
    let hash = planned(&mut session, shortened());
    session.assert_readable("retention.ms: 7 days → 1 h");
    session.assert_readable("DEGRADED until you keep or undo");
    session.type_keys("K");
    assert_eq!(session.take_acts(), []);
    session.type_keys(":write\n");
    confirm(&mut session, "orders");
    let result = Ok(Vec::new());
    session.event(Event::ChangeEnded { hash, result });
    session.assert_readable("K Keep the change");
    session.take();
    session.type_keys("K");
    let effects = format!("{:?}", session.take());
    assert!(effects.contains(r#"KeepConfigs("orders")"#), "{effects}");
}

#[test]
fn the_details_of_a_plan_repeat_nothing_of_its_summary() {
    let mut session = at_orders();
    planned(&mut session, deleted());
    session.type_keys("d");
    let screen = session.screen(200, 50);
    for fact in ["11,448,000", "billing", "cluster west", "not authorized", "All replicas", "for cluster"] {
        assert_eq!(screen.matches(fact).count(), 1, "{fact}: {screen}");
    }
}

#[test]
fn the_move_form_offers_the_other_online_log_dirs_of_that_broker_by_free_space() {
    let dir = |path: &str, usable_bytes: Option<u64>| LogDirReport {
        path: path.into(),
        error: usable_bytes.is_none().then_some(KafkaError(56)),
        total_bytes: Some(1000),
        usable_bytes,
        replicas: Vec::new(),
    };
    let own = [dir("/var/lib/k1", Some(900)), dir("/small", Some(10)), dir("/offline", None), dir("/large", Some(500))];
    let other = [dir("/other", Some(999))];
    let mut facts = super::replicas::facts();
    facts.volumes = BrokerVolume::worst_first([(3, &own[..]), (1, &other[..])].into_iter());
    for (keys, to) in [("xm\n", "/large"), ("xmG\n", "/small"), (":move\n\n", "/large"), (":move to small\n", "/small")]
    {
        let mut session = told();
        session.state.world.broker.as_mut().unwrap().broker_state = BrokerRunState::Running { pid: None };
        session.event(Event::ClusterSampled(Box::new(facts.clone())));
        session.type_keys("\n/orders-7\n");
        session.take();
        session.type_keys(keys);
        let request =
            AdminRequest::Move { partition: TopicPartition::new("orders", 7), broker: 3, to: Some(to.to_owned()) };
        assert_eq!(session.take_acts(), [Effect::PlanChange(request)]);
    }
}
