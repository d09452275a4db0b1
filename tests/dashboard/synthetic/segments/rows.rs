//! The levels of the Segments pane, the actions on their rows, and long names.

use super::super::fixtures::listing;
use super::super::session::Session;
use super::host::{assert_shows, facts, line_with, log, with_facts};
use crate::dashboard::event::Event;
use crate::metadata::LogConfig;
use crate::plan::StopState;
use crate::present::facts::PartitionOverview;

/// Returns the Segments pane of a stopped broker with these partitions.
fn with_partitions(names: &[impl AsRef<str>]) -> Session {
    let mut facts = facts();
    let mut dirs = listing(StopState::Unclean);
    facts.host.logs.clear();
    for dir in &mut dirs {
        dir.partitions.clear();
    }
    for name in names.iter().map(AsRef::as_ref) {
        let segments = [(4, 200), (4, 100), (4, 1)];
        facts.host.logs.push(log(name, 0, &segments, &LogConfig::default()));
        dirs[0].partitions.push(PartitionOverview { dir_name: name.to_owned(), ..Default::default() });
    }
    let mut session = with_facts(facts);
    session.event(Event::LogDirsListed(dirs));
    session.type_keys("3");
    session
}

#[test]
fn enter_leads_from_topics_to_partitions_to_segments_and_esc_returns_to_the_row() {
    let mut session = with_partitions(&["a-0", "a-1", "a-2", "b-0", "b-1", "c-0"]);
    for (keys, shown, hidden) in [
        ("j", "│ › b ", "b-0"),
        ("\nj", "│ › b-1 ", " a-0"),
        ("\n", "Segments › b-1 ", "b-0"),
        ("h", "│ › b-1 ", " a-0"),
        ("h", "│ › b ", "b-0"),
        ("j\n", "Segments › c-0 ", "TOPIC"),
        ("h", "│ › c ", "b-0"),
    ] {
        session.type_keys(keys);
        let screen = session.screen(80, 24);
        assert!(screen.contains(shown) && !screen.contains(hidden), "{keys:?}\n{screen}");
    }
}

#[test]
fn a_truncation_starts_at_the_selected_segment() {
    for keys in ["T", "xt"] {
        let mut session = with_partitions(&["a-0", "a-1"]);
        session.type_keys("\nj\njj");
        session.type_keys(keys);
        assert_shows(&mut session, "Partition  a-1");
        assert_shows(&mut session, "› Offset     2000");
    }
}

#[test]
fn the_actions_of_a_topic_choose_no_partition_by_themselves() {
    let mut session = with_partitions(&["a-0", "a-1"]);
    session.type_keys("T");
    assert_shows(&mut session, "› Partition  a-▏");
    session.type_keys("1");
    assert_shows(&mut session, "› Partition  a-1▏");
    session.type_keys("\nqx");
    assert_shows(&mut session, "Actions for a ");
    session.type_keys("\n");
    assert!(line_with(&session.screen(120, 32), "Scope").contains("Scope a "));
}

#[test]
fn a_name_that_starts_with_a_key_can_be_typed() {
    let mut session = with_partitions(&["jobs-0", "quotes-0"]);
    session.type_keys("1Tquo\n");
    assert_shows(&mut session, "Partition  quotes-0");
}

#[test]
#[ignore = "slow"]
fn a_long_name_keeps_what_tells_it_apart_even_from_names_that_are_not_on_screen() {
    let name = |(tenant, version)| {
        format!("prod.eu-west-1.payments.authorization.tenant-{tenant:03}.state-changed.enriched.avro.v{version}-3")
    };
    let all = (0..50).flat_map(|tenant| [(tenant, 1), (tenant, 2)]);
    let mut session = with_partitions(&all.map(name).collect::<Vec<_>>());
    session.type_keys("/017.*v2\n");
    for (keys, mark) in [("", "│ › "), ("\n", "┌ 3 Segments"), ("x", "Actions for"), ("", "Truncate ")] {
        session.type_keys(keys);
        for width in 80..=160 {
            let line = line_with(&session.screen(width, 24), mark);
            assert!(line.contains("017") && line.contains("v2-3"), "{width}: {line}");
        }
    }
}
