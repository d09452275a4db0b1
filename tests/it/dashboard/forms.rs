//! The forms and dialogs of the actions. The real planner answers their requests, on the files of a crashed broker.

use std::path::Path;
use std::sync::Arc;

use crossterm::event::KeyCode;
use krescue::app::state::forms::{FormAnswer, FormReply, FormRequest};
use krescue::app::state::{Overlay, PROMPT_GUARD_MS, WorkKind};
use krescue::app::{Effect, Event, PaneId, PlanRequest};
use krescue::disk::RealStorage;
use krescue::engine::{Phase, PlanSpec, TruncationSpec, plan_here};
use krescue::format::file_name::DirName;
use krescue::plan::{
    OnLoss, PlanKind, RecoveryPlan, Repair, ReplicaEvidence, StopState, TruncationTarget,
};
use krescue::present::facts::Presence;
use krescue::terms::Offset;

use super::fixtures::*;
use super::screens::keep;
use super::session::Session;
use crate::support::terminal::shows_whole;

/// A session over the crashed demo broker, in which payments-1 has a corrupt batch at offset 333.
struct Host {
    session: Session,
    spec: PlanSpec,
    _folder: tempfile::TempDir,
}

impl Host {
    fn with_isr(isr: &[i32]) -> Self {
        Self::new(isr, |_| ())
    }

    fn new(isr: &[i32], damage: impl Fn(&Path)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let demo = krescue::demo::write_crashed(folder.path()).unwrap();
        demo.log_dirs.iter().for_each(|dir| damage(dir));
        let mut spec = PlanSpec::new(demo.log_dirs.clone(), demo.kafka_version, demo.now);
        spec.quarantine = Some("/var/lib/krescue/quarantine".into());
        let replicas = ReplicaEvidence {
            isr: isr.to_vec(),
            as_of: demo.now,
            ..evidence()
        };
        spec.replicas = Arc::new(move |_| Some(replicas.clone()));
        let mut dirs = listing(StopState::Unclean);
        for (dir, path) in dirs.iter_mut().zip(&demo.log_dirs) {
            dir.path.clone_from(path);
            dir.partitions.clear();
        }
        let mut session = Session::new();
        session.event(Event::Opened(Box::new(broker())));
        session.event(Event::Listed(dirs));
        session.event(planned(make(&spec)));
        session.take();
        Self {
            session,
            spec,
            _folder: folder,
        }
    }

    /// Presses keys, and answers the last request that they cause.
    fn press(&mut self, keys: &str) {
        self.session.type_keys(keys);
        let request = |effect| match effect {
            Effect::ReadForm(request) => Some(request),
            _ => None,
        };
        let last = self
            .session
            .take()
            .into_iter()
            .filter_map(request)
            .next_back();
        if let Some(request) = last.filter(|it| *it != FormRequest::Cancel) {
            let answer = self.answer(&request);
            let reply = FormReply::Answer(request, answer);
            self.session.event(Event::FormRead(Box::new(reply)));
        }
    }

    fn answer(&self, request: &FormRequest) -> FormAnswer {
        let mut spec = self.spec.clone();
        match request {
            FormRequest::Repairs { .. } => {
                let trial = |option| {
                    spec.decisions.others = option;
                    (option, make(&spec))
                };
                FormAnswer::Repairs(
                    [OnLoss::CutHere, OnLoss::Leave, OnLoss::Salvage]
                        .map(trial)
                        .into(),
                )
            }
            FormRequest::Recovery {
                decisions,
                hand_over,
            } => {
                spec.hand_over = *hand_over;
                for (it, decision) in decisions {
                    let key = (it.log_dir.clone(), it.name.clone());
                    spec.decisions.by_dir.insert(key, *decision);
                }
                FormAnswer::Recovery {
                    plan: Arc::new(make(&spec)),
                    hash: "c0".repeat(32),
                    unstored: None,
                }
            }
            FormRequest::Truncation { partition, target } => {
                let name = DirName::parse(&partition.name);
                let targets = [(name.partition().unwrap().clone(), *target)].into();
                spec.truncation = Some(TruncationSpec { targets });
                FormAnswer::Truncation(Box::new(make(&spec)))
            }
            other => panic!("{other:?}"),
        }
    }

    /// Returns the line of the screen that contains `text`.
    fn line(&mut self, text: &str) -> String {
        let screen = self.session.screen(120, 32);
        let line = screen.lines().find(|line| line.contains(text));
        line.unwrap_or_else(|| panic!("{text}\n{screen}"))
            .to_owned()
    }
}

fn make(spec: &PlanSpec) -> RecoveryPlan {
    plan_here(&RealStorage, spec).unwrap().plan
}

fn is_confirming(session: &Session) -> bool {
    matches!(session.state.view.top(), Some(Overlay::Plan(dialog)) if dialog.prompt.is_some())
}

#[test]
fn the_repairs_are_compared_by_records_lost_with_the_best_one_preselected() {
    let mut host = Host::with_isr(&[2, 3]);
    host.press("R");
    assert!(
        host.line("› Salvage the damaged batches (best)")
            .contains(" 0  ")
    );
    assert!(host.line("Move it away and refetch it").contains(" 0  "));
    assert!(
        host.line("Truncate only the damaged segment")
            .contains(" 72  ")
    );
    assert!(host.line("Do what Kafka would do").contains(" 207  "));
    assert!(
        host.line("Leave the damage in place")
            .contains(" up to 2  ")
    );
    keep("repair-options", &mut host.session);
}

#[test]
fn a_salvage_that_may_not_drop_records_gives_way_to_a_refetch() {
    let mut host = Host::new(&[2, 3], |dir| {
        let segment = dir.join("payments-1/00000000000000000282.log");
        if let Ok(mut bytes) = std::fs::read(&segment) {
            bytes[30_250..30_400].fill(0);
            std::fs::write(segment, bytes).unwrap();
        }
    });
    host.press("R");
    host.line("› Move it away and refetch it (best)");
    host.session
        .assert_readable("offsets 333 to 334 would be missing on this replica only");
}

#[test]
fn an_unavailable_repair_shows_its_whole_reason_and_cannot_be_chosen() {
    let mut host = Host::with_isr(&[1]);
    host.press("R");
    host.line("› Salvage the damaged batches (best)");
    let reason = ReplicaEvidence {
        isr: vec![1],
        as_of: host.spec.now,
        ..evidence()
    };
    let reason = reason.forbids_set_aside(host.spec.now).unwrap();
    host.session
        .assert_readable(reason.strip_prefix("this ").unwrap());
    host.session.type_keys("G\na");
    host.line("› Move it away and refetch it");
    assert_eq!(host.session.take_acts(), []);
}

#[test]
fn the_choices_lead_to_one_plan_for_the_host_and_one_confirmation() {
    let mut host = Host::with_isr(&[1]);
    host.press("R");
    host.press("jj\n");
    assert!(host.line("Recover the broker").contains("DATA LOSS"));
    let session = &mut host.session;
    session.assert_readable("207 records of payments-1 (offsets 333 to 539, 205 valid,");
    session.assert_readable("It is unknown whether another replica of payments-1, orders-2 and notifications-0 has them.");
    session.assert_readable("In /var/lib/krescue/quarantine, so the plan can be undone.");
    keep("recover-plan", session);
    session.type_keys("y");
    session.assert_readable("recover --apply --yes c0c0c0c0");
    session.press(KeyCode::Esc);
    session.take();
    session.type_keys("w");
    session.assert_readable("To confirm, type: 2 partitions 208 records");
    session.later(PROMPT_GUARD_MS);
    session.type_keys("2 partitions 208 records\n");
    let plan = "c0".repeat(32);
    assert_eq!(session.take_acts(), [Effect::Apply { plan }]);
    assert!(!session.state.session.is_armed());
    assert_eq!(session.state.view.pane, PaneId::Overview);
}

#[test]
fn the_whole_loss_is_visible_at_80x24_while_the_plan_is_confirmed() {
    let mut host = Host::with_isr(&[1]);
    for keys in ["R", "jj\n", "w"] {
        host.press(keys);
    }
    let screen = host.session.screen(80, 24);
    for text in [
        "At least 1 record of orders-2 (from offset 247, corrupt, 6.66 KiB)",
        "207 records of payments-1 (offsets 333 to 539, 205 valid, 100 KiB)",
        "The incomplete last batch of notifications-0",
        "other replicas of payments-1 and orders-2 delete the same records.",
        "To confirm, type:",
    ] {
        assert!(shows_whole(&screen, text), "{text}\n{screen}");
    }
}

#[test]
fn escape_at_any_step_of_a_recovery_leaves_no_trace() {
    for steps in [
        &["R"][..],
        &["R", "j\n"],
        &["R", "j\n", "w"],
        &["R", "\n", "A"],
    ] {
        let mut host = Host::with_isr(&[2, 3]);
        let before = host.session.screen(120, 32);
        for keys in steps {
            host.press(keys);
        }
        while host.session.state.view.top().is_some() {
            host.session.press(KeyCode::Esc);
        }
        assert_eq!(host.session.screen(120, 32), before, "{steps:?}");
        assert!(!host.session.state.session.is_armed());
        host.session.type_keys(":plan\n");
        assert!(!host.session.screen(120, 32).contains("c0c0c0c0"));
    }
}

#[test]
fn escape_in_a_plan_returns_to_the_choice() {
    let mut host = Host::with_isr(&[2, 3]);
    host.press("R");
    host.press("jj\n");
    host.session.press(KeyCode::Esc);
    host.line("› Truncate only the damaged segment");
}

#[test]
fn another_startup_mode_keeps_the_choices() {
    let mut host = Host::with_isr(&[2, 3]);
    for keys in ["R", "jj\n", "A"] {
        host.press(keys);
    }
    host.session
        .assert_readable("72 records of payments-1 (offsets 333 to 404, 70 valid,");
    host.line("the shutdown is marked as clean");
}

/// Corrupts the first batch of each segment of orders-1, if it is in `log_dir`.
fn corrupt_orders(log_dir: &Path) {
    let files = log_dir.join("orders-1").read_dir().into_iter().flatten();
    let files = files.map(|entry| entry.unwrap().path());
    for file in files.filter(|file| file.extension() == Some("log".as_ref())) {
        let mut bytes = std::fs::read(&file).unwrap();
        bytes[70] ^= 1;
        std::fs::write(file, bytes).unwrap();
    }
}

#[test]
fn each_damaged_partition_gets_its_own_choice_and_the_selected_one_comes_first() {
    let mut host = Host::new(&[2, 3], corrupt_orders);
    host.session.type_keys(":payments-1\n");
    host.press("R");
    assert!(host.line("Repair payments-1").contains("1 of 2"));
    host.press("jj\n");
    assert!(host.line("Repair orders-1").contains("2 of 2"));
    host.session.press(KeyCode::Left);
    host.line("› Truncate only the damaged segment");
    host.press("a");
    host.session
        .assert_readable("72 records of payments-1 (offsets 333 to 404, 70 valid,");
    host.session.assert_readable("orders-1: Corrects");
}

fn rename() -> Repair {
    Repair::RenameDir {
        name: "orders-0.bak".to_owned(),
        to: "orders-0".to_owned(),
        reason: "Kafka cannot parse the name".to_owned(),
    }
}

#[test]
fn a_postponed_decision_is_named_in_the_plan() {
    let mut host = Host::with_isr(&[2, 3]);
    host.press("R");
    host.press("G\n");
    host.session.assert_readable("payments-1 needs a decision.");
    host.session.assert_readable(
        "207 records of payments-1 (offsets 333 to 539, 205 valid, 100 KiB), at the next startup.",
    );
}

#[test]
fn a_recovery_waits_visibly_for_the_scan_and_can_be_cancelled() {
    let mut session = listed();
    session.take();
    session.type_keys("R");
    assert_eq!(session.take_acts(), [Effect::Plan(PlanRequest::default())]);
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
    assert!(session.state.view.top().is_none());
}

#[test]
fn a_failed_plan_closes_the_dialog_that_waits_for_it() {
    let mut session = listed();
    session.type_keys("R");
    session.event(Event::PlanFailed("The disk is gone.".to_owned()));
    assert!(session.state.view.top().is_none());
    session.assert_readable("The disk is gone.");
}

#[test]
fn a_truncation_is_checked_and_previewed_as_it_is_typed() {
    let mut host = Host::with_isr(&[1]);
    host.press("Tnope");
    host.session
        .assert_readable("This broker has no partition named nope.");
    host.session.press(KeyCode::Esc);
    host.press("Trders-1\n");
    host.line("Offsets 0 to 264.");
    host.press("100");
    host.session
        .assert_readable("165 records of orders-1 (offsets 100 to 264,");
    keep("truncate-form", &mut host.session);
    host.session.type_keys("0\n");
    host.session
        .assert_readable("The offset must be below 265, the log end offset.");
    assert_eq!(
        host.session.take_acts(),
        [],
        "an invalid offset makes no plan"
    );
    host.session.press(KeyCode::Backspace);
    host.session.type_keys("\n");
    let effects = host.session.take_acts();
    let Some(Effect::Plan(request)) = effects.last() else {
        panic!("{effects:?}");
    };
    assert_eq!(
        request.truncation,
        Some(TruncationTarget::Offset(Offset(100)))
    );
    assert_eq!(host.session.state.view.pane, PaneId::Overview);
}

#[test]
fn the_preview_of_an_earlier_offset_is_ignored() {
    let mut host = Host::with_isr(&[1]);
    host.session.type_keys("Torders-1\n10");
    let Some(Effect::ReadForm(earlier)) = host.session.take().pop() else {
        panic!("no preview was requested");
    };
    host.press("0");
    let answer = host.answer(&earlier);
    let reply = FormReply::Answer(earlier, answer);
    host.session.event(Event::FormRead(Box::new(reply)));
    host.line("165 records of orders-1");
}

#[test]
fn a_running_broker_is_explained_with_the_alternatives() {
    let mut session = listed();
    let mut broker = broker();
    broker.presence = Presence::Running { pid: Some(812) };
    session.event(Event::Opened(Box::new(broker)));
    let cause =
        "The broker is running (pid 812). krescue changes its files only while it is stopped.";
    session.type_keys("R");
    session.assert_readable(cause);
    session.type_keys("T");
    session.assert_readable(cause);
    session.assert_readable("To remove the newest records, stop the broker and press T again.");
    session.assert_readable("type :delete-records PARTITION to-offset N");
    session.press(KeyCode::Esc);
    session.type_keys("xa");
    session.assert_readable(cause);
}

#[test]
fn write_mode_that_was_enabled_in_a_plan_ends_with_it() {
    for keys in ["w", ":arm\n", ":write\n"] {
        let mut session = with_plan(plan_of_cuts());
        session.type_keys(&format!(":plan\n{keys}"));
        assert!(session.state.session.is_armed(), "{keys}");
        assert_eq!(is_confirming(&session), keys == "w");
        session.press(KeyCode::Esc);
        assert!(!session.state.session.is_armed(), "{keys}");
    }
    let mut session = with_plan(plan_of_cuts());
    session.type_keys(":arm\n:plan\nw");
    session.press(KeyCode::Esc);
    session.press(KeyCode::Esc);
    assert!(session.state.session.is_armed());
}

#[test]
fn a_broker_that_starts_during_the_confirmation_stops_the_apply() {
    let mut session = with_plan(plan_of_indexes());
    session.type_keys(":plan\nw");
    let mut broker = broker();
    broker.presence = Presence::Running { pid: None };
    session.event(Event::Opened(Box::new(broker)));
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
    session.assert_readable("Deletes No record.");
    session.type_keys("d");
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
    assert!(!is_confirming(&session) && !session.state.session.is_armed());
}

#[test]
fn the_undo_list_explains_why_a_plan_cannot_be_undone() {
    let mut session = with_plan(plan());
    session.type_keys("U");
    let titles = [(kept()[0].plan.clone(), "Recover the broker".to_owned())];
    let reply = FormReply::AppliedTitles(titles.into());
    session.event(Event::FormRead(Box::new(reply)));
    session.event(Event::Kept(kept()));
    session.assert_readable("› Recover the broker");
    session.assert_readable("It changed payments-1 and notifications-0.");
    session.assert_readable(kept()[1].why_not.as_ref().unwrap());
}

#[test]
fn tab_completes_a_command_word_by_word() {
    let mut session = with_plan(plan());
    for part in [":trunc", "aud", "to-o"] {
        session.type_keys(part);
        session.press(KeyCode::Tab);
    }
    session.assert_readable(":truncate audit-0 to-offset ▏");
    session.type_keys("-5\n");
    session.assert_readable("-5 is not a whole number of 0 or more.");
    session.press(KeyCode::Esc);
    session.type_keys(":shor");
    session.assert_readable("Delete by the previewed limits while the broker is stopped");
}

#[test]
fn the_help_lists_the_forms_and_explains_the_terms() {
    let mut session = with_plan(plan());
    session.type_keys("?");
    session.assert_readable("Truncate a partition");
    session.press(KeyCode::Esc);
    session.type_keys("?quarantine");
    session.assert_readable("The folder with the backups that make undo possible.");
    session.press(KeyCode::Esc);
    session.type_keys(":plan\n?");
    session.assert_readable("Return to the form, with its values");
    session.press(KeyCode::Esc);
    assert!(matches!(session.state.view.top(), Some(Overlay::Plan(_))));
}

#[test]
fn every_dialog_is_drawn_at_any_size_and_keeps_what_was_typed() {
    for steps in [
        &["R"][..],
        &["R", "\n", "w"],
        &["Torders-1\n10"],
        &["x"],
        &[":rec"],
        &["/x("],
    ] {
        let mut host = Host::with_isr(&[2, 3]);
        for keys in steps {
            host.press(keys);
        }
        let before = host.session.screen(100, 30);
        for (width, height) in [(0, 0), (1, 1), (40, 10), (41, 11), (59, 14), (300, 90)] {
            host.session.screen(width, height);
        }
        assert_eq!(host.session.screen(100, 30), before, "{steps:?}");
    }
}
