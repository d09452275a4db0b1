//! The overview, the header and the footer.

use crossterm::event::KeyCode;

use super::fixtures::crashed;
use super::session::SIZES;
use crate::dashboard::action::PaneId;
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::sample::{HostSample, SampledDir};
use crate::plan::retention::CheckpointTimes;
use crate::plan::sample::LogDirSample;
use crate::present::facts::BrokerRunState;
use crate::terms::Timestamp;

const PANES: [(PaneId, &str); 4] = [
    (PaneId::Recovery, "2 Recovery"),
    (PaneId::Segments, "3 Segments"),
    (PaneId::Volumes, "4 Volumes"),
    (PaneId::Replicas, "5 Replicas"),
];

#[test]
fn four_framed_panes_are_shown_at_every_size() {
    let mut session = crashed();
    for (width, height) in SIZES {
        let screen = session.screen(width, height);
        for (_, title) in PANES {
            assert!(screen.contains(&format!("┌ {title} ─")), "{screen}");
        }
    }
}

#[test]
fn tab_moves_the_focus_and_enter_opens_the_pane() {
    let mut session = crashed();
    for (pane, _) in PANES.into_iter().chain(PANES) {
        session.press(KeyCode::Enter);
        assert_eq!(session.state.view.pane, pane);
        session.press(KeyCode::Esc);
        session.press(KeyCode::Tab);
        assert_eq!(session.state.view.pane, PaneId::Overview);
    }
}

#[test]
fn tab_in_an_open_pane_opens_the_next_one() {
    let mut session = crashed();
    session.type_keys("5");
    session.press(KeyCode::Tab);
    assert_eq!(session.state.view.pane, PaneId::Log);
}

#[test]
fn the_filter_belongs_to_the_focused_pane() {
    for (tabs, (pane, _)) in PANES.into_iter().enumerate() {
        let mut session = crashed();
        for _ in 0..tabs {
            session.press(KeyCode::Tab);
        }
        session.type_keys("/orders\n/");
        assert_eq!(session.state.view.pane, pane);
    }
}

#[test]
fn a_long_notice_is_shown_whole_and_the_keys_stay() {
    let mut session = crashed();
    let text = format!("Cannot write /srv/{}/state: the disk is full.", "日本語".repeat(20));
    session.event(Event::Notice { level: NoticeLevel::Error, text: text.clone() });
    session.assert_readable(&text);
    let screen = session.screen(80, 24);
    assert!(screen.trim_end().ends_with("? Help  q Quit"), "{screen}");
}

#[test]
fn a_long_host_name_hides_neither_the_state_nor_the_mode() {
    let mut session = crashed();
    session.state.setup.host_name = format!("kafka-07.{}.example.org", "subdomain.".repeat(12));

    for text in ["broker 1 on kafka-07", "STOPPED (crashed)", "READ-ONLY"] {
        session.assert_readable(text);
    }
}

#[test]
fn the_smallest_screen_still_shows_the_verdict() {
    let mut session = crashed();
    for (width, height) in [(14, 1), (39, 9), (40, 10), (200, 3)] {
        let screen = session.screen(width, height);
        assert!(screen.contains("DO NOT START"), "{screen}");
    }
}

#[test]
fn sizes_that_are_older_than_five_seconds_show_their_age() {
    let mut session = crashed();
    session.state.world.broker.as_mut().unwrap().broker_state = BrokerRunState::Running { pid: None };
    let now = session.state.now;
    for (ages, mark) in [([0, 5], "─"), ([0, 6], "(data2 is 6 s old)"), ([7, 9], "(9 s old)")] {
        let dirs = session.state.world.logs.dirs.iter().zip(ages).map(|(dir, age)| SampledDir {
            at: Timestamp(now.0 - age * 1000),
            files: LogDirSample {
                path: dir.path.clone(),
                partitions: Vec::new(),
                checkpoints: CheckpointTimes::default(),
            },
            space: None,
            crash_cost: None,
            open_files: None,
        });
        session.event(Event::HostSampled(HostSample { dirs: dirs.map(Into::into).collect(), now }));
        for (width, height) in SIZES {
            let screen = session.screen(width, height);
            assert!(PANES[..3].iter().all(|(_, title)| screen.contains(&format!("{title} {mark}"))), "{screen}");
        }
    }
}
