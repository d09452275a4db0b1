//! The projection in the pane and in the forms, on a volume that ordinary growth fills.

use std::collections::BTreeMap;

use crossterm::event::KeyCode;

use super::super::fixtures::{NOW, dirs};
use super::super::screens::keep;
use super::super::session::Session;
use super::{GIB, assert_shows, measure, orders, start_broker, volume, with_volumes};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::free_space::state::FreeSpaceFacts;
use crate::plan::cleanup::{Remedy, RemedyAction, RemedyList};
use crate::plan::volumes::{Pressure, ReplicaLoad, SegmentTimes, SizeLimits, TopicChoices, UsageCause, VolumeLoad};
use crate::terms::Timestamp;

/// Returns a volume of 1,800 GiB on which three topics have written 12 GiB an hour for 140 hours.
fn growing(days: u64) -> (Session, Pressure) {
    let hour = |number: i64| Timestamp(NOW.0 - (140 - number) * 3_600_000);
    let replica = |(topic, hourly): (&str, u64)| ReplicaLoad {
        bytes: 140 * hourly * GIB,
        segments: (0..140)
            .map(|number| SegmentTimes { base_offset: number, bytes: hourly * GIB, written_at: hour(number + 1) })
            .collect(),
        begun_at: Some(hour(0)),
        limits: Some(SizeLimits { ms: Some(days * 86_400_000), deletes: true, ..SizeLimits::NONE }),
        ..ReplicaLoad::new(format!("{topic}-0").into(), UsageCause::Topic(topic.to_owned()))
    };
    let facts = volume(0, 120 << 10, orders(1_680 << 10));
    let replicas = Some([("clicks", 6), ("orders", 4), ("audit", 2)].map(replica).into());
    let pressure = Pressure::assess(&VolumeLoad {
        replicas,
        ..VolumeLoad::new(vec![facts.dir.clone()], facts.space.unwrap(), NOW)
    });
    let mut session = with_volumes(vec![facts]);
    start_broker(&mut session);
    session.event(Event::WalkEnded(vec![pressure.clone()]));
    for _ in 0..2 {
        measure(&mut session, 120 << 10);
        session.later(60_000);
    }
    (session, pressure)
}

#[test]
fn the_pane_shows_the_time_left_or_the_level() {
    for (days, text) in [(7, "• full in 10 h"), (6, "• levels off at 97% in ")] {
        let (mut session, _) = growing(days);
        session.type_keys("4");
        assert_shows(&mut session, (80, 24), &[text, "100%", "••"]);
    }
}

#[test]
fn a_typed_limit_shows_the_future_after_it() {
    let (mut session, _) = growing(7);
    session.event(Event::RetentionRead(Ok(super::super::segments::host::facts().into())));
    session.type_keys("W");
    assert!(!session.screen(80, 24).contains("Afterwards"));
    session.type_keys("2d");
    // Two days of clicks and a week of the others are 1,296 GiB.
    for size in [(80, 24), (200, 50)] {
        assert_shows(&mut session, size, &["data1 now", "Afterwards", "levels off at 73%"]);
    }
}

#[test]
fn one_plan_shortens_the_topics_that_the_operator_has_not_left_out() {
    let (mut session, pressure) = growing(7);
    let fit = pressure.projection.fit_time_limits(&TopicChoices::new(), None).unwrap();
    let remedy =
        Remedy { within_ms: Some(360_000), brokers: vec![3], ..Remedy::new(RemedyAction::Fit(fit), 384 * GIB) };
    let dir = dirs()[0].clone();
    let live = RemedyList {
        target: 240 * GIB,
        remedies: vec![remedy],
        best: Some(0),
        ..RemedyList::new(dir.clone(), pressure)
    };
    session.type_keys("F");
    let facts =
        FreeSpaceFacts { dir, real_dirs: BTreeMap::new(), backup_space: 0, amount: None, running_broker: Some(live) };
    session.event(Event::FreeSpaceFacts(Box::new(facts)));
    session.type_keys(" ");
    assert_shows(
        &mut session,
        (80, 24),
        &["keeps 4 d 18 h instead of 7 days", "A volume of 2.46 TiB", "levels off at 77%"],
    );
    keep("free-space-fit", &mut session);
    for _ in 0..3 {
        session.press(KeyCode::Down);
    }
    session.take();
    session.type_keys(" \n");
    let [Effect::PlanChange(request)] = &session.take()[..] else { panic!("{}", session.screen(80, 24)) };
    // A week of audit leaves 1,104 GiB, or 4.6 days of the others.
    let limit = |topic: &str| (topic.to_owned(), vec![("retention.ms".to_owned(), "388800000".to_owned())]);
    assert_eq!(*request, crate::plan::AdminRequest::topic_configs(vec![limit("clicks"), limit("orders")]));
}
