//! The banner at each stage of the check.

use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};

use super::event_loop::{EventLoop, folder};
use crate::check::health::Health;
use crate::check::report::ReportStage;
use crate::dashboard::action::Operation;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::run::terminal::TerminalInput;
use crate::dashboard::run::workers::message::Message;
use crate::engine::JobEvent;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::PlanKind;
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::settings::{SettingFlags, Settings};

#[test]
fn the_verdict_comes_with_the_scan_and_the_step_after_it() {
    let mut session = EventLoop::open(|_| {});
    session.run_to(ReportStage::Scanned);
    assert_eq!(session.banner().step_key, None);
    session.run_to(ReportStage::Complete);
    assert_eq!(session.labels, ["CHECKING", "DO NOT START"]);
    assert!(session.banner().full_reason().contains("208 records"), "{:?}", session.banner());
    assert_eq!(session.banner().step_key, Some('R'));
}

#[test]
fn a_fatal_rule_forbids_the_start_before_the_scan() {
    let mut session = EventLoop::open(|folder| std::fs::create_dir(folder.join("data1/lost+found")).unwrap());
    session.run_to(ReportStage::RulesOnly);
    assert_eq!(session.labels, ["CHECKING", "DO NOT START"]);
    assert!(session.dashboard.is_check_scanning());
}

#[test]
fn a_row_never_overrules_a_report() {
    let mut session = EventLoop::open(|_| {});
    for stage in [ReportStage::RulesOnly, ReportStage::Complete] {
        session.run_to(stage);
        let before = session.banner();
        session.dashboard.apply_event(Event::WorkReported(JobEvent::Finding {
            log_dir: session.folder.path().join("data1"),
            dir_name: Some("payments-1".to_owned()),
            finding: Finding::new(FindingCode::CrcMismatch, Severity::Fatal, "Broken."),
        }));
        assert_eq!(session.banner(), before);
    }
}

#[test]
fn the_check_the_panes_and_a_plan_list_each_partition_once() {
    use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
    let watch = inotify::init(CreateFlags::NONBLOCK).unwrap();
    let mut listings = std::collections::BTreeMap::new();
    let mut session = EventLoop::open(|folder| {
        let entries = std::fs::read_dir(folder.join("data1")).unwrap().map(|entry| entry.unwrap().path());
        for dir in entries.filter(|path| path.is_dir() && !path.ends_with("__cluster_metadata-0")) {
            let id = inotify::add_watch(&watch, &dir, WatchFlags::OPEN | WatchFlags::ACCESS);
            listings.insert(id.unwrap(), (dir, 0));
        }
    });
    session.run_to(ReportStage::Complete);
    session.run_until(|world| {
        world.retention.is_some() && world.volumes.as_ref().is_some_and(|volumes| volumes.report.is_whole())
    });
    session.act(Operation::Recover(crate::dashboard::action::OperationTarget::All));
    session.run_until(|world| world.plan.is_some());
    let mut buffer = [std::mem::MaybeUninit::uninit(); 4096];
    let mut reader = inotify::Reader::new(&watch, &mut buffer);
    // A listing is an open of the directory that a read follows.
    let mut opened = std::collections::BTreeSet::new();
    while let Ok(event) = reader.next() {
        if event.file_name().is_some() {
            continue;
        }
        if event.events().contains(ReadFlags::OPEN) {
            opened.insert(event.wd());
        } else if opened.remove(&event.wd()) {
            listings.get_mut(&event.wd()).unwrap().1 += 1;
        }
    }
    assert!(listings.len() > 5 && listings.values().all(|listing| listing.1 == 1), "{listings:#?}");
}

#[test]
fn a_stopped_check_gives_no_all_clear() {
    let mut session = EventLoop::open(|_| {});
    session.run_to(ReportStage::RulesOnly);
    session.dashboard.stop_check();
    let banner = session.banner();
    assert_eq!((banner.label, banner.step_key), ("START WITH CARE", Some('r')));
}

#[test]
fn a_new_check_withdraws_the_report_and_reads_the_disk() {
    let mut session = EventLoop::open(|_| {});
    session.run_to(ReportStage::Complete);
    std::fs::create_dir(session.folder.path().join("data1/lost+found")).unwrap();
    session.act(Operation::Preflight);
    session.run_to(ReportStage::RulesOnly);
    assert_eq!(session.labels, ["CHECKING", "DO NOT START"].repeat(2));
    assert!(session.banner().full_reason().contains("lost+found"));
}

#[test]
fn the_banner_waits_for_the_gate_and_its_refusal_starts_a_check() {
    let mut session = EventLoop::open(|_| {});
    session.run_to(ReportStage::Complete);
    session.act(Operation::Scan);
    session.run_until(|world| world.plan.is_some());
    let dashboard = &mut session.dashboard;
    let flags = SettingFlags { switches: vec!["--read-only"], ..SettingFlags::default() };
    let read_only = Settings::read(&session.folder.path().join("none"), std::env::vars_os().take(0), &flags);
    let Settings { policy, read_only, .. } = read_only.unwrap();
    let settings = &mut std::sync::Arc::make_mut(&mut dashboard.context).settings;
    (settings.policy, settings.read_only) = (policy, read_only);
    let plan = dashboard.state.world.plan.as_ref().unwrap().hash.clone();
    dashboard.run_effect(Effect::Apply { plan_hash: plan });
    assert_eq!(session.banner().step_key, None);
    session.dashboard.finish_gate();
    assert!(session.dashboard.job.is_none());
    session.run_to(ReportStage::RulesOnly);
    session.run_to(ReportStage::Complete);
    assert_eq!(session.banner().step_key, Some('R'));
}

#[test]
fn the_step_that_frees_a_full_disk_is_offered_before_the_scan_ends() {
    if !inside() {
        return;
    }
    let folder = folder();
    // The usage of the machine's disk must not change the step.
    let other_dir = folder.path().join("data2");
    mount_tmpfs(&other_dir, "size=1g");
    let full = crate::demo::fill_disk(folder.path(), crate::demo::write_crashed, Ok).unwrap();
    let mut session = EventLoop::over(folder, full.tree);
    // The volume is unmounted before its folder is removed.
    let volume = full.volume;
    assert!(matches!(volume, crate::demo::FullVolume::Own(_)));
    // A cleanup accepts only the real time.
    std::sync::Arc::make_mut(&mut session.dashboard.context).is_now_given = false;
    session.run_until(|world| world.logs.advice().is_some());
    let banner = session.banner();
    assert_eq!((banner.label, banner.step_key), ("DO NOT START", Some('R')), "{banner:?}");
    assert!(banner.full_reason().contains("Still checking"), "{banner:?}");

    let key = crossterm::event::KeyCode::Char('R');
    // The first key shows the route, and the second opens its first step.
    for _ in 0..2 {
        session.dashboard.on_input(&TerminalInput::Key(key.into()));
    }
    // Without its further messages, the scan never ends.
    session.run_filtered(
        |state| state.view.dialogs.pending_request.is_none(),
        |_, message| !matches!(message, Message::Check(..)),
    );
    let world = &session.dashboard.state.world;
    assert_eq!(world.logs.report().unwrap().stage, ReportStage::RulesOnly);
    assert_eq!(world.plan.as_ref().unwrap().plan.act, PlanKind::CleanUp);
    let top = session.dashboard.state.view.top_overlay();
    assert!(matches!(top, Some(crate::dashboard::forms::overlay::Overlay::Plan(_))), "{top:?}");
    nix::mount::umount2(&other_dir, nix::mount::MntFlags::MNT_DETACH).unwrap();
}

#[test]
fn a_running_broker_without_an_alarm_is_checked_again_after_a_long_pause() {
    let mut locks = Vec::new();
    let mut session =
        EventLoop::open(|folder| locks.extend(["data1", "data2"].map(|dir| hold_lock_as_broker(&folder.join(dir)))));
    let opened = std::time::Instant::now();
    session.tick_until(|world| world.logs.advice().is_some());
    let renew_at = session.dashboard.check.recheck_at.unwrap();
    assert!(renew_at >= opened + std::time::Duration::from_mins(1), "{:?}", session.banner());

    std::fs::write(session.folder.path().join("data1/payments-1/00000000000000000282.log"), "").unwrap();
    session.dashboard.check.recheck_at = Some(opened);
    session.tick_until(|world| world.logs.report().unwrap().health.as_ref().is_some_and(Health::has_file_fault));
    assert!(session.banner().full_reason().contains("payments-1"), "{:?}", session.banner());
}

#[test]
fn a_restart_between_two_polls_voids_the_report_on_the_old_process() {
    let mut session = EventLoop::open(|_| {});
    session.run_to(ReportStage::Complete);
    let dashboard = &mut session.dashboard;
    let report = std::sync::Arc::new(dashboard.state.world.logs.report().unwrap().clone());
    let facts = dashboard.state.world.broker.clone().unwrap();
    let running = |pid| {
        Event::BrokerOpened(Box::new(BrokerFacts {
            broker_state: BrokerRunState::Running { pid: Some(pid) },
            ..facts.clone()
        }))
    };
    dashboard.apply_event(running(7));
    dashboard.apply_event(Event::CheckReported(report, None));
    dashboard.apply_event(running(7));
    assert!(dashboard.state.world.logs.report().is_some());
    dashboard.apply_event(running(8));
    assert!(dashboard.state.world.logs.report().is_none());
}
