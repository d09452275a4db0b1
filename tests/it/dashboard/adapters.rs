//! The released events and effects that krescue's own event loop has other variants for.

use std::sync::Arc;

use krescue::app::state::forms::{FormAnswer, FormReply, FormRequest};
use krescue::app::state::{PROMPT_GUARD_MS, TemporaryChange};
use krescue::app::{Effect, Event};
use krescue::disk::RealStorage;
use krescue::engine::{PlanSpec, TruncationSpec, plan_here};
use krescue::plan::{LiveAction, LiveLoss, LiveMirrors, LivePlan, OnLoss, RecoveryPlan, ReplicaEvidence, StopState};
use krescue::terms::{Offset, TopicPartition};

use super::facts::{NOW, broker, evidence, listing};
use super::fixtures::{listed, planned};
use super::session::Session;

fn make(spec: &PlanSpec) -> RecoveryPlan {
    plan_here(&RealStorage, spec).unwrap().plan
}

/// Returns a session with the scan of the crashed demo broker, in which payments-1 has a corrupt batch at offset 333.
fn scanned(folder: &tempfile::TempDir) -> (Session, PlanSpec) {
    let demo = krescue::demo::write_crashed(folder.path()).unwrap();
    let mut dirs = listing(StopState::Unclean);
    for (dir, path) in dirs.iter_mut().zip(&demo.log_dirs) {
        dir.path.clone_from(path);
        dir.partitions.clear();
    }
    let mut spec = PlanSpec::new(demo.log_dirs, demo.kafka_version, demo.now);
    let replicas = ReplicaEvidence { isr: vec![1], as_of: demo.now, ..evidence() };
    spec.replicas = Arc::new(move |_| Some(replicas.clone()));
    let mut session = Session::new();
    session.event(Event::Opened(Box::new(broker())));
    session.event(Event::Listed(dirs));
    session.event(planned(make(&spec)));
    (session, spec)
}

/// Presses keys, and returns the last request that they cause.
fn request(session: &mut Session, keys: &str) -> FormRequest {
    session.type_keys(keys);
    match session.take_acts().pop() {
        Some(Effect::ReadForm(request)) => request,
        other => panic!("{other:?}"),
    }
}

fn answer(session: &mut Session, request: FormRequest, answer: FormAnswer) {
    session.event(Event::FormRead(Box::new(FormReply::Answer(request, answer))));
}

#[test]
fn the_tried_repairs_are_compared_with_the_scan_and_lead_to_a_plan() {
    let folder = tempfile::tempdir().unwrap();
    let (mut session, mut spec) = scanned(&folder);
    let repairs = request(&mut session, "R");
    assert!(matches!(repairs, FormRequest::Repairs { .. }), "{repairs:?}");
    spec.decisions.others = OnLoss::CutHere;
    let plan = make(&spec);
    answer(&mut session, repairs, FormAnswer::Repairs(vec![(OnLoss::CutHere, plan.clone())]));
    let screen = session.screen(120, 32);
    for (option, lost) in [("Truncate only the damaged segment", " 72  "), ("Do what Kafka would do", " 207  ")] {
        assert!(screen.lines().any(|line| line.contains(option) && line.contains(lost)), "{screen}");
    }

    let recovery = request(&mut session, "\n");
    let FormRequest::Recovery { decisions, .. } = &recovery else { panic!("{recovery:?}") };
    assert_eq!(decisions[0].1, OnLoss::CutHere);
    let (plan, hash) = (Arc::new(plan), "c0".repeat(32));
    answer(&mut session, recovery, FormAnswer::Recovery { plan, hash, unstored: None });
    session.assert_readable("72 records of payments-1");
}

#[test]
fn a_truncation_is_previewed_from_its_plan() {
    let folder = tempfile::tempdir().unwrap();
    let (mut session, mut spec) = scanned(&folder);
    let truncation = request(&mut session, "Torders-1\n100");
    let FormRequest::Truncation { target, .. } = truncation else { panic!("{truncation:?}") };
    spec.truncation = Some(TruncationSpec { targets: [(TopicPartition::new("orders", 1), target)].into() });
    answer(&mut session, truncation, FormAnswer::Truncation(Box::new(make(&spec))));
    session.assert_readable("165 records of orders-1");
}

#[test]
fn a_change_to_the_running_cluster_is_confirmed_and_applied_by_its_hash() {
    let plan = LivePlan {
        schema: 1,
        cluster_id: broker().cluster_id,
        topic_id: None,
        made_anew: false,
        act: LiveAction::DeleteRecords {
            partition: TopicPartition::new("orders", 7),
            before: Offset(100),
            log_start: Offset(0),
            found_by: None,
        },
        restores: None,
        loss: LiveLoss { bytes: Some(4096), records: Some(100) },
        groups: Vec::new(),
        groups_unasked: Vec::new(),
        notes: Vec::new(),
        mirrors: LiveMirrors::default(),
    };
    let hash = plan.hash();
    let mut session = listed();
    session.type_keys(":arm\n:delete-records orders-7 delete-before 100\n");
    assert!(matches!(session.take_acts().pop(), Some(Effect::PlanLive(_))));
    session.event(Event::LivePlanned { plan: Arc::new(plan.clone()), hash: hash.clone(), line: String::new() });
    session.type_keys("a");
    session.later(PROMPT_GUARD_MS);
    session.take();
    session.type_keys("orders-7 100 records\n");
    assert_eq!(session.take_acts(), [Effect::ApplyLive { hash: hash.clone() }]);
    session.event(Event::LiveEnded { hash, result: Err("no broker answered".to_owned()) });
    session.assert_readable("broker answered");

    session.event(Event::InForce(vec![TemporaryChange { plan, since: NOW }]));
    assert_eq!(session.state.world.in_force.len(), 1);
}
