//! The page of Kafka's log, over the logs of real brokers.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use crossterm::event::KeyCode;
use test_support::golden_archive;

use super::fixtures::{listed, listing};
use super::screens::keep_at;
use super::session::Session;
use super::verdict::running;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::panes::kafka_log::state::LoadedServerLog;
use crate::observe::server_log::entries::{EntryReader, LogEntries};
use crate::plan::StopState;

fn golden_logs() -> BTreeMap<String, Vec<u8>> {
    let archives: [&[u8]; 3] = [
        include_bytes!("../../golden/server-logs/logs.tar.zst"),
        include_bytes!("../../golden/server-logs/causes.tar.zst"),
        include_bytes!("../../golden/server-logs/metadata-damage.tar.zst"),
    ];
    let files = archives.into_iter().flat_map(golden_archive::unpack);
    files.map(|(name, bytes)| (name.trim_start_matches("./").to_owned(), bytes)).collect()
}

fn entries(bytes: &[u8]) -> LogEntries {
    let mut reader = EntryReader::default();
    reader.feed(bytes);
    reader.entries()
}

fn send(session: &mut Session, reader: &EntryReader) {
    let log = LoadedServerLog {
        source: "/var/log/kafka/server.log".to_owned(),
        is_journal: false,
        entries: reader.entries(),
    };
    session.event(Event::KafkaLog(Ok(Arc::new(log))));
}

fn open(mut session: Session, bytes: &[u8]) -> (Session, EntryReader) {
    session.type_keys("8");
    let mut reader = EntryReader::default();
    reader.feed(bytes);
    send(&mut session, &reader);
    (session, reader)
}

fn line(second: u32, level: &str, message: &str) -> String {
    format!("[2026-11-30 08:00:{second:02},000] {level} {message} (kafka.server.Example)\n")
}

/// One error with a stack trace, and then 300 warnings that differ only in their numbers.
fn flood() -> String {
    let mut log = line(0, "INFO", "Rolled new log segment") + &line(1, "ERROR", "Error while appending records");
    log.push_str("java.io.IOException: No space left on device\n\tat sun.nio.ch.IOUtil.write(IOUtil.java:67)\n");
    for number in 0..300 {
        log += &line(2, "WARN", &format!("Error in response for fetch request {number} of orders-{}", number % 7));
    }
    log
}

fn row_at_cursor(session: &mut Session) -> String {
    session.screen(120, 32).lines().find(|row| row.starts_with("│ ›")).unwrap().to_owned()
}

#[test]
fn a_failed_startup_opens_on_its_unfolded_cause() {
    let (mut session, _) = open(listed(), &golden_logs()["4.4.0-fatal-port-in-use.log"]);
    keep_at("kafka-log-cause", &mut session, (80, 24));
    keep_at("kafka-log-cause", &mut session, (160, 45));
    let screen = session.screen(160, 45);
    assert!(screen.contains("the cause of the last failure") && screen.contains("Address already in use"), "{screen}");
    session.press(KeyCode::Esc);
    keep_at("kafka-log-folded", &mut session, (80, 24));
}

#[test]
fn each_fatal_log_has_a_cause_and_no_successful_startup_has_one() {
    let mut failed = 0;
    let mut causes = String::new();
    for (name, bytes) in golden_logs() {
        let log = entries(&bytes);
        let cause = log.all.iter().find(|entry| Some(entry.id) == log.cause_id);
        if name.contains("-fatal-") {
            assert!(cause.is_some(), "{name}");
            failed += 1;
        } else if name.contains("clean-boot") || name.contains("corrupt-boot") || name.contains("sigterm") {
            assert_eq!(cause, None, "{name}");
        }
        if let Some(cause) = cause.filter(|_| name.starts_with("4.4.0")) {
            let text = cause.exception.as_ref().unwrap_or(&cause.message);
            writeln!(causes, "{name}: {}", text.chars().take(110).collect::<String>().trim_end()).unwrap();
        }
    }
    assert!(failed > 30, "{failed}");
    insta::with_settings!({ snapshot_path => "../../snapshots", prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!("kafka-log-causes", causes);
    });
}

#[test]
fn a_serving_broker_opens_on_the_end_and_not_on_an_old_failure() {
    let (mut session, _) = open(running(), &golden_logs()["4.4.0-fatal-port-in-use.log"]);
    let screen = session.screen(80, 24);
    assert!(screen.contains("following") && screen.contains("Enter Unfold"), "{screen}");
}

#[test]
fn repeated_warnings_share_a_row_and_stack_traces_are_folded() {
    let (mut session, _) = open(running(), flood().as_bytes());
    keep_at("kafka-log-flood", &mut session, (80, 24));
    let screen = session.screen(120, 32);
    assert!(screen.contains("Error while appending") && screen.contains("300 similar entries"), "{screen}");
    assert!(!screen.contains("Rolled") && !screen.contains("IOUtil"), "{screen}");

    session.type_keys("k\n");
    assert!(session.screen(120, 32).contains("IOUtil.java:67"));
    session.type_keys("v");
    let screen = session.screen(120, 32);
    assert!(screen.contains("Rolled") && screen.contains("request 0 of") && !screen.contains("IOUtil"), "{screen}");
    assert!(row_at_cursor(&mut session).contains("Error while appending"));
}

#[test]
fn the_filter_searches_folded_lines_and_esc_clears_it_before_it_leaves() {
    let mut session = running();
    session.type_keys("4");
    let (mut session, _) = open(session, flood().as_bytes());
    session.type_keys("/ioutil\n");
    let screen = session.screen(120, 32);
    assert!(screen.contains("Error while appending") && !screen.contains("fetch request"), "{screen}");
    session.press(KeyCode::Esc);
    assert!(session.screen(120, 32).contains("fetch request"));
    assert!(!session.state.view.recovery_table.filter.is_active());
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.pane, PaneId::Volumes);
}

#[test]
fn the_cursor_follows_the_end_until_it_is_moved_or_the_screen_is_frozen() {
    let (mut session, mut reader) = open(running(), flood().as_bytes());
    let mut add = |session: &mut Session, message: &str| {
        reader.feed(line(9, "WARN", message).as_bytes());
        send(session, &reader);
        row_at_cursor(session)
    };
    assert!(add(&mut session, "first").contains("first"));
    session.type_keys("k");
    assert!(add(&mut session, "second").contains("fetch request"));
    session.type_keys("Gp");
    assert!(add(&mut session, "third").contains("second"));
    session.type_keys("p");
    assert!(row_at_cursor(&mut session).contains("third"));
}

#[test]
fn the_log_is_read_only_while_its_page_is_open() {
    let follows = |session: &mut Session| -> Vec<bool> {
        let effects = session.take().into_iter();
        effects
            .filter_map(|effect| if let Effect::FollowKafkaLog(is_open) = effect { Some(is_open) } else { None })
            .collect()
    };
    for pane in PaneId::ALL.into_iter().filter(|pane| *pane != PaneId::KafkaLog) {
        let mut session = running();
        session.type_keys(&pane.digit().to_string());
        assert_eq!(follows(&mut session), [false; 0]);
        session.type_keys("88");
        assert_eq!(follows(&mut session), [true], "{pane:?}");
        session.type_keys(&pane.digit().to_string());
        assert_eq!((follows(&mut session), session.state.view.pane), (vec![false], pane));
    }
}

#[test]
fn all_eight_tabs_have_a_title_at_80_columns_and_tab_visits_the_last() {
    let mut session = running();
    let mut dirs = listing(StopState::Unclean);
    "a.checkpoints.internal-0".clone_into(&mut dirs[0].partitions[0].dir_name);
    session.event(Event::LogDirsListed(dirs));
    session.type_keys("7");
    session.press(KeyCode::Tab);
    let screen = session.screen(80, 24);
    assert!(screen.contains("5 Replicas 6 Mirror 7 Log 8 Kafka") && screen.contains("┌ 8 Kafka log"), "{screen}");
    session.press(KeyCode::Tab);
    assert_eq!(session.state.view.pane, PaneId::Overview);
}

#[test]
fn the_retention_form_returns_to_a_pane_that_is_still_open() {
    let (mut session, _) = open(running(), flood().as_bytes());
    session.type_keys("W");
    assert_eq!(session.state.view.pane, PaneId::Segments);
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.pane, PaneId::Log);
}

#[test]
fn an_empty_page_says_why() {
    for (log, reason) in [
        (line(0, "INFO", "Rolled"), "Kafka has logged no warning or error since 2026-11-30 08:00:00."),
        ("Dear diary\n".to_owned(), "krescue finds no log levels in this log."),
        (String::new(), "The log is empty."),
    ] {
        open(running(), log.as_bytes()).0.assert_readable(reason);
    }
}

#[test]
fn any_size_can_be_drawn() {
    let (mut session, _) = open(running(), flood().as_bytes());
    for keys in ["", "k\n", "v"] {
        session.type_keys(keys);
        for (width, height) in super::sizes(&[1, 40, 41, 80, 300], 1..40) {
            assert!(session.screen(width, height).lines().count() <= usize::from(height));
        }
    }
}
