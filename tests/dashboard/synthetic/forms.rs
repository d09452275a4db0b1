//! The forms and dialogs of the actions. The in-sync replicas are made up, and the plans are real.

use std::path::Path;
use std::sync::Arc;

use crossterm::event::KeyCode;

use super::fixtures::*;
use super::screen_state::is_confirming;
use super::screens::keep;
use super::session::Session;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::kit::input::PROMPT_GUARD_MS;
use crate::dashboard::state::advice::PlanFacts;
use crate::dashboard::state::work::WorkKind;
use crate::disk::RealStorage;
use crate::engine::{Phase, PlanSpec, TruncationSpec, plan_here};
use crate::plan::loss::ReplicaHolders;
use crate::plan::{DirRepair, HandOver, PlanKind, RecoveryPlan, ReplicaEvidence, StopState};
use crate::present::facts::BrokerRunState;
use crate::present::offline::repair_options::{OPTIONS, compare_repairs, damaged_partitions};
use crate::present::offline::request::Request;

/// A session over the crashed demo broker, in which payments-1 has a corrupt batch at offset 333.
struct FormSession {
    session: Session,
    spec: PlanSpec,
    _folder: tempfile::TempDir,
}

impl FormSession {
    fn with_isr(isr: &[i32]) -> Self {
        Self::new(isr, |_| ())
    }

    fn new(isr: &[i32], damage: impl Fn(&Path)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let demo = crate::demo::write_crashed(folder.path()).unwrap();
        demo.log_dirs.iter().for_each(|dir| damage(dir));
        let mut spec = PlanSpec::new(demo.log_dirs.clone(), demo.kafka_version, demo.now);
        spec.quarantine = Some("/var/lib/krescue/quarantine".into());
        let replicas = ReplicaEvidence { isr: isr.to_vec(), as_of: demo.now, ..evidence() };
        spec.replicas = Arc::new(move |_| Some(replicas.clone()));
        let mut dirs = listing(StopState::Unclean);
        for (dir, path) in dirs.iter_mut().zip(&demo.log_dirs) {
            dir.path.clone_from(path);
            dir.partitions.clear();
        }
        let mut session = Session::new();
        session.event(Event::BrokerOpened(Box::new(broker())));
        session.event(Event::LogDirsListed(dirs));
        let scan = make(&spec);
        let tried = OPTIONS.map(|option| {
            let mut spec = spec.clone();
            spec.decisions.others = option;
            (option, make(&spec))
        });
        let repairs = compare_repairs(&damaged_partitions(&scan), &tried, &|_| ReplicaHolders::default());
        begin_check(&mut session, Vec::new());
        end_check_with_repairs(&mut session, scan, repairs);
        session.take();
        Self { session, spec, _folder: folder }
    }

    /// Presses keys, and answers the last request that they cause.
    fn press(&mut self, keys: &str) {
        self.session.type_keys(keys);
        let request = |effect| match effect {
            Effect::Submit(request) => Some(request),
            _ => None,
        };
        let last = self.session.take().into_iter().filter_map(request).next_back();
        if let Some(request) = last {
            let answer = self.answer(&request);
            self.session.event(Event::FormAnswered(request, Box::new(answer)));
        }
    }

    fn answer(&self, request: &Submission) -> FormResult {
        let mut spec = self.spec.clone();
        match request {
            Submission::Recovery { decisions, hand_over } => {
                spec.hand_over = *hand_over;
                spec.decisions.by_partition.extend(decisions.iter().cloned());
                FormResult::Planned { plan: Arc::new(make(&spec)), hash: "c0".repeat(32), why_not_stored: None }
            }
            Submission::Preview(Request::Truncate { partition, target, .. }) => {
                let targets = [(partition.clone(), *target)].into();
                spec.truncation = Some(TruncationSpec { targets });
                let plan = make(&spec);
                let facts = Arc::new(PlanFacts::of_plan("", &plan));
                FormResult::Preview(Box::new(plan), facts)
            }
            other => panic!("{other:?}"),
        }
    }

    /// Returns the line of the screen that contains `text`.
    fn line(&mut self, text: &str) -> String {
        let screen = self.session.screen(120, 32);
        let line = screen.lines().find(|line| line.contains(text));
        line.unwrap_or_else(|| panic!("{text}\n{screen}")).to_owned()
    }
}

fn make(spec: &PlanSpec) -> RecoveryPlan {
    plan_here(&RealStorage, spec).unwrap().plan
}

#[test]
fn the_repairs_are_compared_by_records_lost_with_the_best_one_preselected() {
    let mut host = FormSession::with_isr(&[2, 3]);
    host.press("R");
    assert!(host.line("› Salvage the damaged batches (best)").contains(" 0  "));
    assert!(host.line("Move it away and refetch it").contains(" 0  "));
    assert!(host.line("Truncate only the damaged segment").contains(" 72  "));
    assert!(host.line("Do what Kafka would do").contains(" 207  "));
    assert!(host.line("Leave the damage in place").contains(" up to 2  "));
    keep("repair-options", &mut host.session);
}

#[test]
fn a_salvage_that_may_not_drop_records_gives_way_to_a_refetch() {
    let mut host = FormSession::new(&[2, 3], |dir| {
        let segment = dir.join("payments-1/00000000000000000282.log");
        if let Ok(mut bytes) = std::fs::read(&segment) {
            bytes[30_250..30_400].fill(0);
            std::fs::write(segment, bytes).unwrap();
        }
    });
    host.press("R");
    host.line("› Move it away and refetch it (best)");
    host.session.assert_readable("offsets 333 to 334 would be missing on this replica only");
}

#[test]
fn an_unavailable_repair_shows_its_whole_reason_and_cannot_be_chosen() {
    let mut host = FormSession::with_isr(&[1]);
    host.press("R");
    host.line("› Salvage the damaged batches (best)");
    let reason = ReplicaEvidence { isr: vec![1], as_of: host.spec.now, ..evidence() };
    let reason = reason.forbids_set_aside(host.spec.now).unwrap();
    host.session.assert_readable(reason.strip_prefix("this ").unwrap());
    host.session.type_keys("G\na");
    host.line("› Move it away and refetch it");
    assert_eq!(host.session.take_acts(), []);
}

fn rename() -> DirRepair {
    DirRepair::RenameDir {
        name: "orders-0.bak".to_owned(),
        to: "orders-0".to_owned(),
        reason: "Kafka cannot parse the name".to_owned(),
    }
}

#[test]
fn a_postponed_decision_is_named_in_the_plan() {
    let mut host = FormSession::with_isr(&[2, 3]);
    host.press("R");
    host.press("G\n");
    host.session.assert_readable("payments-1 needs a decision.");
    host.session.type_keys("d");
    host.session.assert_readable("207 records of payments-1 (offsets 333 to 539, 100 KiB), at the next startup.");
}

#[test]
fn a_recovery_waits_visibly_for_the_scan_and_can_be_cancelled() {
    let mut session = listed();
    session.take();
    session.type_keys("R");
    assert_eq!(session.take_acts(), [Effect::Plan(Request::recovery(HandOver::Verify))]);
    let kind = WorkKind::Scan;
    session.event(Event::WorkStarted { kind, at: NOW });
    let progress = progress(Phase::Scanning, [503 * 1024, 0], (0, 0));
    session.event(Event::Progress { progress, at: NOW });
    session.assert_readable("Waiting for the check to finish.");
    session.assert_readable("70% 503/709 KiB");
    assert_eq!(session.state.view.pane, PaneId::Overview);
    session.press(KeyCode::Esc);
    assert_eq!(session.take_acts(), [Effect::CancelPlan]);
    session.event(planned(plan_of_cuts()));
    assert!(session.state.view.top_overlay().is_none());
}

#[test]
fn a_failed_plan_closes_the_dialog_that_waits_for_it() {
    let mut session = listed();
    session.type_keys("R");
    session.event(Event::PlanFailed("The disk is gone.".to_owned()));
    assert!(session.state.view.top_overlay().is_none());
    session.assert_readable("The disk is gone.");
}

#[test]
fn the_preview_of_an_earlier_offset_is_ignored() {
    let mut host = FormSession::with_isr(&[1]);
    host.session.type_keys("Torders-1\n10");
    let Some(Effect::Submit(earlier)) = host.session.take().pop() else {
        panic!("no preview was requested");
    };
    host.press("0");
    let answer = host.answer(&earlier);
    host.session.event(Event::FormAnswered(earlier, Box::new(answer)));
    host.line("165 records of orders-1");
}

#[test]
fn a_running_broker_is_explained_with_the_alternatives() {
    let mut session = listed();
    let mut broker = broker();
    broker.broker_state = BrokerRunState::Running { pid: Some(812) };
    session.event(Event::BrokerOpened(Box::new(broker)));
    let cause = "The broker is running (pid 812). krescue changes its files only while it is stopped.";
    session.type_keys("R");
    session.assert_readable(cause);
    session.type_keys("T");
    session.assert_readable(cause);
    session.assert_readable("To remove the newest records, stop the broker and press T again.");
    session.assert_readable("type :delete-records PARTITION delete-before N");
    session.press(KeyCode::Esc);
    session.type_keys("xa");
    session.assert_readable(cause);
}

#[test]
fn a_broker_that_starts_during_the_confirmation_stops_the_apply() {
    let mut session = with_plan(plan_of_indexes());
    session.type_keys(":plan\nw");
    let mut broker = broker();
    broker.broker_state = BrokerRunState::Running { pid: None };
    session.event(Event::BrokerOpened(Box::new(broker)));
    session.later(PROMPT_GUARD_MS);
    session.take();
    session.type_keys("y");
    assert_eq!(session.take_acts(), []);
    session.assert_readable("The broker is running.");
}

#[test]
fn the_file_operations_are_folded_and_index_lengths_are_not_a_loss() {
    let mut session = with_plan(plan_of_cuts());
    session.type_keys(":plan\n");
    let screen = session.screen(200, 50);
    assert!(screen.contains("▸ 11 file operations"), "{screen}");
    assert!(!screen.contains(".timeindex"), "{screen}");
    session.type_keys("d");
    session.assert_readable("Deletes No record.");
    session.assert_readable("00000000000000003100.timeindex");
    session.assert_readable("7f3a91c2 for broker 3 on kafka-07");
    assert!(!session.screen(200, 50).contains("10.0 MiB"));
    keep("plan-details", &mut session);
}

#[test]
fn a_plan_that_changes_only_a_log_dirs_own_files_can_be_applied() {
    let mut plan = plan_of_nothing();
    plan.act = PlanKind::Mend;
    plan.log_dirs[0].mends = vec![rename()];
    let mut session = with_plan(plan);
    session.type_keys(":plan\n");
    session.assert_readable("Kafka cannot parse the name");
    session.type_keys("w");
    assert!(is_confirming(&session));
}

#[test]
fn a_plan_without_changes_offers_no_confirmation() {
    let mut session = with_plan(plan_of_nothing());
    session.type_keys("Rw");
    session.assert_readable("There is nothing to apply.");
    assert!(!is_confirming(&session) && !session.state.session.is_write_enabled());
}

#[test]
fn the_undo_list_explains_why_a_plan_cannot_be_undone() {
    let mut session = with_plan(plan());
    session.type_keys("U");
    let titles = [(kept()[0].plan.clone(), "Recover the broker".to_owned())];
    session.event(Event::AppliedTitles(titles.into()));
    session.event(Event::AppliedPlansListed(kept()));
    session.assert_readable("› Recover the broker");
    session.assert_readable("It changed payments-1 and notifications-0.");
    session.assert_readable(kept()[1].undo_refusal.as_ref().unwrap());
}

#[test]
fn a_blocked_undo_leads_to_the_undo_of_the_later_plan() {
    let mut session = with_plan(plan());
    session.type_keys("U");
    let later = kept()[0].plan.clone();
    session.event(Event::UndoOrder([(kept()[1].plan.clone(), later.clone())].into()));
    session.event(Event::AppliedPlansListed(kept()));
    session.type_keys("j");
    session.assert_readable(&format!("the later plan {} must be undone first", &later[..8]));
    session.take_acts();
    session.type_keys("\n");
    let acts = session.take_acts();
    assert!(matches!(&acts[..], [Effect::Plan(Request::Undo(hash))] if *hash == later), "{acts:?}");
}
