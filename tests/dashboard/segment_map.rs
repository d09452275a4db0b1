//! The segment map of the crashed broker. Kafka truncates payments-1 at offset 333, and deletes the segments 405 and 525.

use std::path::Path;
use std::sync::Arc;

use crossterm::event::KeyCode;

use super::event_loop::EventLoop;
use super::fixtures::DrivenSession;
use super::session::look;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::event::Event;
use crate::dashboard::screen::root::{Charset, ScreenRoot};
use crate::metadata::CleanupPolicy;
use crate::plan::loss::LossCause;
use crate::plan::retention::RetentionEvidence;

/// Opens a partition on a screen without colors and symbols.
fn open(host: DrivenSession, partition: &str) -> DrivenSession {
    let mut host = host.with_segments();
    host.session.root = ScreenRoot::new(look(Charset::Ascii, false));
    host.press(&format!("3:{partition}\n"));
    host
}

/// Returns the glyphs of each segment in the strip, without repetitions.
fn strip(host: &mut DrivenSession) -> Vec<String> {
    let screen = host.session.screen(160, 45);
    let line = screen.lines().skip_while(|line| !line.contains("v log start")).nth(1);
    let distinct = |block: &str| {
        let mut glyphs: Vec<char> = block.chars().collect();
        glyphs.dedup();
        String::from_iter(glyphs)
    };
    line.unwrap_or_else(|| panic!("{screen}")).trim_matches('|').split_whitespace().map(distinct).collect()
}

#[test]
fn the_damage_and_all_that_a_start_deletes_are_drawn_without_color() {
    let mut host = open(DrivenSession::crashed(), "payments-1");
    assert_eq!(strip(&mut host), ["-", "-", "-!x", "x", "x"]);
    assert!(host.line("1 damaged  ").contains("- 2 keep  ! 1 damaged  x 2 delete at start"));
    assert!(host.session.screen(160, 45).contains("Kafka keeps"));
    for _ in 2..5 {
        host.press("jj");
        let screen = host.session.screen(160, 45);
        assert!(screen.contains("At startup, Kafka would delete") && !screen.contains("Kafka keeps"), "{screen}");
        host.press("k");
    }
}

#[test]
fn a_torn_tail_is_no_damage_and_marks_only_the_end() {
    assert_eq!(strip(&mut open(DrivenSession::crashed(), "notifications-0")), ["-", "-", "-x"]);
}

#[test]
fn the_open_plan_is_drawn_behind_its_dialog_until_it_is_cancelled() {
    let mut host = open(DrivenSession::crashed(), "orders-1");
    assert_eq!(strip(&mut host), ["-", "->"]);
    host.press(":truncate orders-1 100\n");
    assert_eq!(strip(&mut host), ["-%", "%"]);
    host.session.press(KeyCode::Esc);
    assert_eq!(strip(&mut host), ["-", "->"]);
}

#[test]
fn the_overview_lists_the_damaged_partitions_first() {
    let screen = DrivenSession::crashed().with_segments().session.screen(160, 45);
    let rows = screen.lines().skip_while(|line| !line.contains("OLDEST")).skip(1).take(2);
    let mut names: Vec<_> = rows.map(|line| line.split_whitespace().nth(1).unwrap()).collect();
    names.sort_unstable();
    assert_eq!(names, ["orders-2", "payments-1"], "{screen}");
}

#[test]
fn a_repair_unmarks_the_segments_that_it_saves() {
    let mut host = open(DrivenSession::crashed(), "payments-1");
    // This option truncates only the damaged segment.
    host.press("xu");
    assert_eq!(strip(&mut host), ["-", "-", "-!%", "-", "->"]);
}

#[test]
fn zeros_after_an_older_segment_are_damage_in_that_segment() {
    let host = DrivenSession::new(|dir| {
        let segment = dir.join("notifications-0/00000000000000000252.log");
        if let Ok(bytes) = std::fs::read(&segment) {
            std::fs::write(segment, [bytes, vec![0; 30]].concat()).unwrap();
            std::fs::write(dir.join("recovery-point-offset-checkpoint"), "0\n0\n").unwrap();
        }
    });
    let strip = strip(&mut open(host, "notifications-0"));
    assert!(strip[0] == "-" && strip[1].starts_with("-!") && strip[2].starts_with('x'), "{strip:?}");
}

/// Calls `damage` with the dir of notifications-0, whose segments begin at 0, 252 and 464.
fn with_recovery_point(offset: u64, damage: impl Fn(&Path)) -> DrivenSession {
    let host = DrivenSession::new(|dir| {
        if dir.join("notifications-0").exists() {
            damage(&dir.join("notifications-0"));
            std::fs::write(dir.join("recovery-point-offset-checkpoint"), format!("0\n1\nnotifications 0 {offset}\n"))
                .unwrap();
        }
    });
    open(host, "notifications-0")
}

#[test]
fn a_missing_segment_is_damage_at_the_end_of_the_one_before_it() {
    for recovery_point in [0, 464] {
        let strip = strip(&mut with_recovery_point(recovery_point, |dir| {
            for suffix in ["log", "index", "timeindex", "snapshot"] {
                std::fs::remove_file(dir.join(format!("00000000000000000252.{suffix}"))).unwrap();
            }
        }));
        assert!(strip.len() == 2 && strip[0].starts_with("-!") && !strip[1].contains('!'), "{strip:?}");
    }
}

/// Kafka scans a flushed segment that has no index, truncates it at the damage, and keeps the later segments.
#[test]
fn the_rebuild_of_an_index_cuts_only_to_the_end_of_its_segment() {
    let first = std::cell::Cell::new(0);
    let mut host = with_recovery_point(464, |dir| {
        let segment = dir.join("00000000000000000000.log");
        let mut bytes = std::fs::read(&segment).unwrap();
        let mut at = 0;
        while at < bytes.len() / 2 {
            at += 12 + u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize;
        }
        first.set(i64::from_be_bytes(bytes[at..at + 8].try_into().unwrap()));
        bytes[at + 62..at + 68].fill(0xaa);
        std::fs::write(&segment, bytes).unwrap();
        std::fs::remove_file(segment.with_extension("index")).unwrap();
    });
    assert_eq!(strip(&mut host), ["-!x", "-", "-x"]);
    let loss = host.session.state.world.logs.loss_at_startup().unwrap();
    let cuts = loss.of_cause(LossCause::StartupRecovery).filter(|entry| entry.partition == "notifications-0");
    let ranges: Vec<_> = cuts.map(|cut| (cut.first_offset.unwrap().0, cut.last_offset.unwrap().0)).collect();
    assert_eq!(ranges, [(first.get(), 251)]);
}

#[test]
fn k_counts_an_intact_partition_and_refuses_a_damaged_one() {
    let mut event_loop = EventLoop::open(|_| ());
    event_loop.run_until(|world| world.retention.is_some());
    let mut count = |name: &str| {
        let state = &mut event_loop.dashboard.state;
        let logs = &mut Arc::make_mut(state.world.retention.as_mut().unwrap()).host.logs;
        let log = logs.iter_mut().find(|log| log.facts.dir_name == name).unwrap();
        log.limits.policy = CleanupPolicy::Compact;
        log.limits.evidence = RetentionEvidence::COMPLETE;
        let key = (log.facts.log_dir.clone(), name.to_owned());
        state.view.pane = PaneId::Segments;
        state.view.segments.show_segments_of(key.clone());
        let action = Action::Letter('K');
        let at = state.now;
        event_loop.dashboard.apply_event(Event::Action { action, at });
        event_loop.run_filtered(|state| state.view.segments.key_reads.running.is_none(), |_, _| true);
        (key.0.join(name), event_loop.dashboard.state.view.segments.key_reads.finished[&key].result.clone())
    };
    let (dir, keys) = count("payments-0");
    let files = dir.read_dir().unwrap().map(|file| file.unwrap().path());
    let logs = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    assert_eq!(keys.unwrap().total(), logs.map(|path| path.metadata().unwrap().len()).sum::<u64>());
    assert!(count("payments-1").1.is_err());
}
