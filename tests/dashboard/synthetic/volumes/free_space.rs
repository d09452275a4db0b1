//! The form that frees space.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::work::WorkKind;
use crate::log::{Finding, FindingCode, Severity, Usage, UsageKind};
use crate::plan::cleanup::{
    BackupChoice, CleanupGoal, CleanupRequest, DeletionCost, DeletionTotals, DirDeletion, FreeableLog, FreeableSegment,
    GroupCommits, MarkedRow, StaleFiles, StaleProof, plan_cleanup,
};
use crate::plan::volumes::FileUsage;
use crate::plan::{PlanKind, Verdict};
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer, KeptLeftover, dir_deletions};
use crate::present::offline::request::Request;
use crate::terms::{Offset, Timestamp, TopicPartition};
use crossterm::event::KeyCode;

use super::super::fixtures::{NOW, dirs, listed, plan_of_indexes, with_plan};
use super::{GIB, ID, MIB, Session, assert_shows, facts, keep, on_pane, orders, start_broker, volume, with_volumes};

fn segment(number: i64, past_retention: bool) -> FreeableSegment {
    FreeableSegment {
        base_offset: Offset(number * 1000),
        next_offset: Offset(number * 1000 + 1000),
        bytes: GIB,
        freed: GIB + 8192,
        largest_timestamp: Timestamp(NOW.0 - (50 - number) * 3_600_000),
        past_retention,
    }
}

fn log(name: &str, past: i64, all: i64) -> FreeableLog {
    FreeableLog {
        log_dir: dirs()[0].clone(),
        dir_name: format!("{name}-0"),
        topic_partition: TopicPartition::new(name, 0),
        log_start_offset: Offset(0),
        log_end_offset: None,
        segments: (0..all).map(|number| segment(number, number < past)).collect(),
        mirrors: vec![],
        unknown_mirrors: vec![],
        presumed_past: 0,
    }
}

fn candidates() -> CleanupCandidates {
    let mut all = CleanupCandidates::default();
    all.dir.clone_from(&dirs()[0]);
    all.quarantine = Some("/var/lib/krescue/quarantine".into());
    all.leftovers = vec![StaleFiles {
        log_dir: dirs()[0].clone(),
        dir_name: format!("old-3.{ID}-delete"),
        files: vec![],
        kind: UsageKind::DeleteDirs,
        removes_dir: true,
        allocated: 71 * GIB,
        log_bytes: 71 * GIB,
        proof: StaleProof::Proved,
    }];
    all.logs = vec![log("orders", 3, 40), log("audit", 0, 20)];
    let replicas = "brokers 2 and 3 were in sync 16 min ago".to_owned();
    all.other_replicas = BTreeMap::from([(TopicPartition::new("orders", 0), replicas)]);
    let committed = |group: &str, offset| (group.to_owned(), Offset(offset));
    all.groups = GroupCommits {
        committed: BTreeMap::from([(
            TopicPartition::new("orders", 0),
            BTreeMap::from([committed("billing", 1_200), committed("reports", 2_999_000)]),
        )]),
        read: BTreeSet::from([0]),
        partitions: Some(1),
        unread: vec![],
        is_unasked: false,
    };
    all
}

fn offer(target_bytes: u64) -> FreeOffer {
    let all = candidates();
    let chosen = plan_cleanup(&CleanupGoal::Free(target_bytes), &all.leftovers, &all.logs);
    let elsewhere = |partition: &TopicPartition| all.other_replicas.get(partition).cloned();
    let advice = |text: &str, command: &str| Finding::new(FindingCode::Volume, Severity::Routine, text).next(command);
    FreeOffer {
        dir: dirs()[0].clone(),
        target_bytes,
        space: facts(false).report.rows[0].facts.space,
        lossless_advice: vec![
            advice(
                "/var/lib/kafka/data1/java_pid812.hprof (4.00 GiB) is a heap dump.",
                "rm /var/lib/kafka/data1/java_pid812.hprof",
            ),
            advice(
                "Free 12.0 GiB: shorten the retention of audit to 1 d 12 h (DATA LOSS).",
                "krescue cleanup --past-retention audit --what-if retention.ms=129600000",
            ),
            advice(
                "Free 78.0 GiB: move telemetry-4 to /var/lib/kafka/data2 (No data loss).",
                "krescue move telemetry-4 --to /var/lib/kafka/data2",
            ),
        ],
        deletions: dir_deletions(&all.leftovers, &all.logs, &chosen, &all.groups, elsewhere),
        kept: vec![KeptLeftover {
            dir_name: format!("lost-1.{ID}-stray"),
            allocated_bytes: 22 * GIB,
            why: "delete it with cleanup --strays".to_owned(),
        }],
        startup_free: 12 * MIB,
        startup_read_bytes: 31 * GIB,
        is_quarantine_here: false,
        warnings: vec![],
        at: NOW,
    }
}

/// Answers the request of the form, as the dashboard does.
fn answer(session: &mut Session, offer: FreeOffer) {
    session.event(Event::CleanupCandidates(Arc::new(candidates())));
    session.event(Event::FreeOffer(Ok(Arc::new(offer))));
    session.take();
}

fn form() -> Session {
    let mut session = on_pane(false);
    session.type_keys("F");
    answer(&mut session, offer(180 * GIB));
    session
}

/// Returns the one cleanup that was requested.
#[track_caller]
fn requested(session: &mut Session) -> CleanupRequest {
    let effects = session.take_acts();
    let mut plans = effects.iter().filter_map(|effect| match effect {
        Effect::Plan(request) => Some(request.clone()),
        _ => None,
    });
    match (plans.next(), plans.next()) {
        (Some(Request::Cleanup(request)), None) => request,
        _ => panic!("{effects:?}"),
    }
}

fn offer_free(dir: usize, target: u64) -> Effect {
    let dir = dirs()[dir].clone();
    Effect::OfferCleanup { dir, target }
}

#[test]
fn the_proposed_amount_loses_no_record() {
    let mut session = form();
    assert_shows(&mut session, (80, 24), &["Amount    71.0 GiB", "Frees 71.0 GiB. No record is deleted."]);
    session.press(KeyCode::Enter);
    assert_eq!(requested(&mut session).goal, CleanupGoal::Free(71 * GIB));
}

#[test]
fn typing_replaces_the_proposal_and_shows_the_effect_without_reading_again() {
    for (typed, bytes, effect) in [
        ("500k", 512_000, "Frees 71.0 GiB. No record is deleted."),
        ("73 GiB", 73 * GIB, "Frees 73.0 GiB. Only records past retention are deleted."),
        ("75.5GiBA", 151 * GIB / 2, "Frees 76.0 GiB. 2.00 GiB of valid records are lost."),
    ] {
        let mut session = form();
        session.type_keys(typed);
        session.assert_readable(effect);
        let screen = session.screen(120, 32);
        assert_eq!(screen.contains(" or more"), typed != "73 GiB", "{screen}");
        assert_eq!(session.take_acts(), []);
        session.press(KeyCode::Enter);
        assert_eq!(requested(&mut session).goal, CleanupGoal::Free(bytes));
    }
}

#[test]
fn the_form_gives_the_time_of_the_backup() {
    let mut session = form();
    session.type_keys("73g");
    session.assert_readable("Copying takes about 12 min.");
}

#[test]
fn an_amount_selects_valid_records_only_on_request() {
    let mut session = form();
    session.type_keys("80g");
    session.assert_readable("Frees 74.0 GiB. Only records past retention are deleted.");
    session.assert_readable("Press A to add the oldest valid records.");
    session.type_keys("A");
    session.assert_readable("6.00 GiB of valid records are lost.");
}

#[test]
fn a_bad_amount_gets_a_plain_error_and_no_plan() {
    for (typed, error) in [
        ("lots", "\"lots\" is not a size. Type a number and a unit, such as 500k or 1.5 GiB."),
        ("0", "The amount must be more than 0."),
    ] {
        let mut session = form();
        session.type_keys(&format!("{typed}\n"));
        session.assert_readable(error);
        assert_eq!(session.take_acts(), []);
    }
}

#[test]
fn an_amount_that_cannot_be_reached_says_what_is_missing() {
    let mut session = form();
    // 71 GiB of stale files and 60 segments of 1 GiB and 8 KiB.
    session.type_keys("141gA");
    session.assert_readable("That is 9.99 GiB less than the amount.");
}

#[test]
fn the_form_works_before_the_volumes_are_known_and_during_a_scan() {
    let mut session = listed();
    let kind = WorkKind::Scan;
    let at = NOW;
    session.event(Event::WorkStarted { kind, at });
    session.take();
    session.type_keys("F500k\n");
    assert_eq!(session.take_acts(), []);
    session.event(Event::VolumesMeasured(Ok(Arc::new(facts(false)))));
    assert_eq!(session.take_acts(), [offer_free(0, 512_000)]);
    session.event(Event::CleanupCandidates(Arc::new(candidates())));
    session.event(Event::FreeOffer(Ok(Arc::new(offer(512_000)))));
    assert_eq!(requested(&mut session).goal, CleanupGoal::Free(512_000));
}

#[test]
fn the_form_opens_on_the_selected_volume_or_else_the_fullest() {
    let mut session = with_volumes(vec![volume(0, 9000, orders(9)), volume(1, 10, orders(9))]);
    session.take();
    session.type_keys("F");
    assert_eq!(session.take_acts(), [offer_free(1, 180 * GIB)]);
    session.press(KeyCode::Esc);
    session.type_keys("4g");
    session.take();
    session.type_keys("f");
    assert_eq!(session.take_acts(), [offer_free(0, 180 * GIB)]);
    session.press(KeyCode::Up);
    session.press(KeyCode::Right);
    assert_eq!(session.take_acts(), [offer_free(1, 180 * GIB)]);
    // The answer for the first volume comes too late.
    answer(&mut session, offer(180 * GIB));
    assert_shows(&mut session, (80, 24), &["‹ data2 ›", "Looking for ways"]);
}

#[test]
fn esc_leaves_no_trace() {
    let mut session = on_pane(false);
    session.type_keys("1");
    let before = session.screen(120, 32);
    session.type_keys("F");
    answer(&mut session, offer(180 * GIB));
    session.type_keys("90g\n");
    session.take();
    session.press(KeyCode::Esc);
    assert!(session.state.view.overlays.is_empty());
    assert_eq!(session.state.view.pending, crate::dashboard::state::view::PendingAction::Nothing);
    session.type_keys("1F");
    answer(&mut session, offer(180 * GIB));
    session.type_keys("90g");
    session.press(KeyCode::Esc);
    session.state.view.notice = None;
    assert_eq!(session.state.view.pane, PaneId::Overview);
    assert_eq!(session.screen(120, 32), before);
}

#[test]
fn a_start_outdates_the_form_and_w_leads_to_retention() {
    let mut session = form();
    start_broker(&mut session);
    session.assert_readable("The broker is running now.");
    session.type_keys("W");
    assert!(!matches!(session.state.view.top_overlay(), Some(Overlay::FreeSpace(_))));
    assert_eq!(session.state.view.pane, PaneId::Segments);
}

#[test]
fn the_suggested_commands_can_be_read_whole() {
    let mut session = form();
    for text in [
        "rm /var/lib/kafka/data1/java_pid812.hprof",
        "krescue cleanup --past-retention audit --what-if retention.ms=",
        "krescue move telemetry-4 --to /var/lib/kafka/data2",
        "delete it with cleanup --strays",
    ] {
        session.assert_readable(text);
    }
}

#[test]
fn the_form_is_usable_before_the_other_ways_are_found() {
    let mut session = on_pane(false);
    session.type_keys("F");
    let first = FreeOffer { lossless_advice: vec![], ..offer(180 * GIB) };
    answer(&mut session, first);
    session.type_keys("73g");
    assert!(!session.screen(200, 50).contains("krescue move"));
    session.event(Event::ManualRemedies(Box::new(offer(180 * GIB))));
    assert_shows(&mut session, (200, 50), &["krescue move", "Frees 73.0 GiB."]);
}

#[test]
fn the_form_says_how_much_space_startup_still_lacks() {
    let mut session = on_pane(false);
    session.type_keys(":free 76GiB data1\n");
    let mut offer = offer(76 * GIB);
    let marked: u64 = offer.deletions.iter().map(DirDeletion::freed).sum();
    offer.startup_free = marked + 3 * GIB;
    answer(&mut session, offer);
    session.type_keys("A");
    session.assert_readable("3.00 GiB more must be freed");
}

#[test]
fn lines_are_ranked_and_can_be_marked_by_hand() {
    let mut session = super::checked(false);
    session.take();
    session.type_keys(":free 76GiB data1\n");
    assert_eq!(session.take_acts(), [offer_free(0, 76 * GIB)]);
    answer(&mut session, offer(76 * GIB));
    session.type_keys("A");
    keep("free-space", &mut session);
    session.type_keys("jj");
    session.assert_readable("the followers delete the same records");
    session.type_keys("kd");
    assert_shows(&mut session, (120, 32), &["still unread by billing (at 1200)"]);
    session.type_keys("k\n");
    // Without a change it is the plan of `cleanup --free`.
    let want = CleanupRequest::for_amount(&dirs()[0], 76 * GIB);
    assert_eq!(requested(&mut session), want);
    // Keep the valid records, and make no backup.
    session.type_keys("jj n");
    assert_shows(&mut session, (120, 32), &["cannot be undone"]);
    session.press(KeyCode::Enter);
    let request = requested(&mut session);
    assert_eq!(request.backup, BackupChoice::None);
    let CleanupGoal::Marked(choices) = request.goal else { panic!("{:?}", request.goal) };
    assert!(
        matches!(
            choices[..],
            [MarkedRow::Stale { kind: UsageKind::DeleteDirs, .. }, MarkedRow::Segments { count: 3, .. }]
        ),
        "{choices:?}"
    );
}

#[test]
fn a_backup_of_segments_on_the_same_volume_is_refused() {
    let mut session = on_pane(false);
    session.type_keys(":free 76GiB data1\n");
    let mut here = offer(76 * GIB);
    here.is_quarantine_here = true;
    answer(&mut session, here);
    session.assert_readable("cannot be undone: no spare volume");
    session.type_keys("n\n");
    assert_eq!(session.take_acts(), []);
    session.assert_readable("A copy needs space on another volume.");
    session.type_keys(" \n");
    assert_eq!(requested(&mut session).backup, BackupChoice::None);
}

#[test]
fn what_is_marked_in_the_pane_is_selected_first() {
    let mut session = on_pane(false);
    // Marks the topic audit.
    session.type_keys("\n\nj ");
    assert_shows(&mut session, (80, 24), &["1 marked"]);
    session.type_keys(":free 2GiB data1\n");
    answer(&mut session, offer(2 * GIB));
    let screen = session.screen(120, 32);
    let marked: Vec<&str> = screen.lines().filter(|line| line.contains("[x]")).collect();
    assert!(matches!(marked.as_slice(), [only] if only.contains("2 of 20 segments    audit-0")), "{screen}");
}

#[test]
fn a_marked_file_that_has_no_row_selects_nothing_else() {
    let mut session = on_pane(false);
    session.type_keys("\n/other\n\n/hprof\n F");
    answer(&mut session, offer(180 * GIB));
    assert!(!session.screen(200, 50).contains("[x]"));
    session.assert_readable("Not selected: java_pid812.hprof.");
    session.press(KeyCode::Enter);
    assert_eq!(session.take_acts(), []);
}

#[test]
fn marked_segments_are_selected_only_from_the_oldest_on() {
    let mut session = on_pane(false);
    session.type_keys("\n\nj\n");
    let file = |base: i64| FileUsage {
        name: format!("{base:020}.log"),
        kind: UsageKind::Topics,
        base_offset: Some(base),
        is_log: true,
        usage: Usage { files: 1, len: GIB, allocated: GIB },
        written_at: NOW,
    };
    session.event(Event::FilesListed {
        dir: dirs()[0].clone(),
        name: "audit-0".to_owned(),
        files: Ok([0, 1000, 2000, 3000].map(file).into()),
    });
    session.type_keys("  j F");
    answer(&mut session, offer(180 * GIB));
    session.assert_readable("Not selected: 00000000000000003000.");
    session.press(KeyCode::Enter);
    let want = MarkedRow::Segments { log_dir: dirs()[0].clone(), dir_name: "audit-0".to_owned(), count: 2 };
    assert_eq!(requested(&mut session).goal, CleanupGoal::Marked(vec![want]));
}

#[test]
fn the_form_opens_on_the_volume_of_the_selected_partition() {
    for (name, at) in [("audit-0", 0), ("clicks-0", 1)] {
        let volumes = [0, 1].map(|index| volume(index, 820_000, orders(1000)));
        let mut session = with_volumes(volumes.into());
        session.type_keys(&format!("2:{name}\nF"));
        let asked = session.take().into_iter().filter_map(|effect| match effect {
            Effect::OfferCleanup { dir, .. } => Some(dir),
            _ => None,
        });
        assert_eq!(asked.collect::<Vec<_>>(), [dirs()[at].clone()], "{name}");
    }
}

#[test]
fn retention_opens_on_the_marked_the_selected_or_the_growing_topic() {
    for (keys, topic) in [("\n\nj gW", "audit"), ("\n\njW", "audit"), ("1W", "orders")] {
        let mut session = on_pane(false);
        session.type_keys(keys);
        let screen = session.screen(120, 32);
        let scope = screen.lines().find(|line| line.contains("Scope"));
        assert!(scope.unwrap().contains(&format!(" {topic} ")), "{screen}");
    }
}

#[test]
fn the_menu_of_the_pane_offers_cleanups() {
    let mut session = on_pane(false);
    session.take();
    session.type_keys("xs");
    let effects = session.take_acts();
    let [Effect::Plan(request)] = effects.as_slice() else { panic!("{effects:?}") };
    let want = CleanupRequest { volume_dir: Some(dirs()[0].clone()), ..CleanupRequest::new(CleanupGoal::Leftovers) };
    assert_eq!(*request, Request::Cleanup(want));
    session.type_keys(":cleanup past-retention orders\n");
    let effects = session.take_acts();
    assert!(matches!(effects.as_slice(), [Effect::Plan(_)]), "{effects:?}");
}

#[test]
fn a_plan_without_a_backup_says_that_the_loss_is_final() {
    let mut plan = plan_of_indexes();
    plan.act = PlanKind::CleanUp;
    plan.quarantine = None;
    let dirs = plan.log_dirs.iter_mut();
    let log = dirs.flat_map(|dir| &mut dir.partitions).next().unwrap();
    log.steps.clear();
    log.verdict = Verdict::Delete(DeletionTotals {
        cost: DeletionCost::Records,
        freed: 2 * MIB,
        lost_bytes: MIB,
        lost_offsets: Some(900),
        deleted_segments: 1,
        log_start_before: Some(Offset(0)),
        removes_dir: false,
        groups: None,
    });
    let mut session = with_plan(plan);
    session.type_keys(":plan\n");
    let screen = session.screen(200, 50);
    assert!(screen.contains("None. The plan cannot be undone."), "{screen}");
    assert!(!screen.contains("No data loss"), "{screen}");
}

#[test]
fn notes_and_rows_that_do_not_bear_on_the_selection_are_folded() {
    let mut all = candidates();
    all.groups = GroupCommits::default();
    all.logs.extend((0..40).map(|number| log(&format!("t{number}"), 0, 1)));
    let mut offer = offer(180 * GIB);
    offer.warnings = vec![all.groups.gaps_text().unwrap(), "Topic old was deleted.".to_owned()];
    let mut session = on_pane(false);
    session.type_keys("F");
    session.event(Event::CleanupCandidates(Arc::new(all)));
    session.event(Event::FreeOffer(Ok(Arc::new(offer))));
    let folded = ["of __consumer_offsets", "krescue move", "at an assumed"];
    let screen = session.screen(200, 50);
    assert!(!folded.iter().any(|text| screen.contains(text)), "{screen}");
    assert_eq!(screen.matches("DATA LOSS").count(), 1, "{screen}");
    assert_shows(&mut session, (80, 24), &["Topic old was deleted.", "41 with data loss"]);
    session.type_keys("d");
    assert_shows(&mut session, (200, 50), &folded);
    session.type_keys("d80gA");
    assert_shows(&mut session, (200, 50), &folded[..2]);
    assert_eq!(session.screen(200, 50).matches("[x] 1.00 GiB  DATA LOSS").count(), 6);
}

#[test]
fn a_second_space_undoes_the_first() {
    let mut session = on_pane(false);
    session.type_keys(":free 76GiB data1\n");
    answer(&mut session, offer(76 * GIB));
    let mut marks_after = |keys| {
        session.type_keys(keys);
        session.screen(120, 32).matches("[x]").count()
    };
    let before = marks_after("");
    assert_eq!([marks_after(" "), marks_after(" ")], [before - 1, before]);
}
