//! The forecast and the bar while the usage changes.

use std::sync::Arc;

use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::plan::volumes::VolumeReport;
use crate::present::volumes::VolumesFacts;

use super::super::fixtures::{NOW, broker};
use super::super::session::Session;
use super::{assert_shows, count, facts, measure, orders, start_broker, volume, with_volumes};

/// Writes `rate` MiB a second for 30 seconds, and returns the free MiB.
fn write(session: &mut Session, mut free: u64, rate: u64) -> u64 {
    for _ in 0..15 {
        session.later(2_000);
        free -= 2 * rate;
        measure(session, free);
    }
    free
}

fn has_forecast(session: &mut Session) -> bool {
    session.screen(200, 50).contains("ull in ")
}

#[test]
fn the_forecast_follows_the_load_up_and_down() {
    // The segments say that 1,000 MiB were written in the last 10 minutes. That is only a trend.
    let mut session = with_volumes(vec![volume(0, 3_000, orders(1_024_000))]);
    start_broker(&mut session);
    let free = write(&mut session, 3_000, 0);
    assert!(!has_forecast(&mut session));
    let free = write(&mut session, free, 20);
    let texts = ["DISK FILLING", "will be full in 2 min at", "data1 is full in 2 min"];
    assert_shows(&mut session, (80, 24), &texts);
    let free = write(&mut session, free, 2);
    assert_shows(&mut session, (80, 24), &["will be full in 19 min at"]);
    write(&mut session, free, 0);
    assert!(!has_forecast(&mut session));
}

#[test]
fn a_stopped_broker_has_no_forecast_although_the_volume_grows() {
    let mut session = with_volumes(vec![volume(0, 3_000, orders(1_024_000))]);
    start_broker(&mut session);
    let free = write(&mut session, 3_000, 20);
    assert!(has_forecast(&mut session));
    session.event(Event::BrokerOpened(Box::new(broker())));
    assert!(!has_forecast(&mut session));
    write(&mut session, free, 20);
    assert!(!has_forecast(&mut session));
    session.type_keys("4i");
    session.assert_readable("the broker is stopped, so there is no forecast.");
}

#[test]
fn growth_is_uncounted_until_a_prompt_walk_shows_whose_it_is() {
    let mut session = with_volumes(vec![volume(0, 1_600_000, orders(200_000))]);
    let topic_cells = |session: &mut Session| {
        let screen = session.screen(200, 50);
        let bar = screen.lines().find(|line| line.contains("data1 █")).unwrap();
        bar.matches('█').count()
    };
    let before = topic_cells(&mut session);
    session.take();
    measure(&mut session, 100_000);
    assert_eq!(topic_cells(&mut session), before);
    assert_shows(&mut session, (200, 50), &["uncounted 1.42 TiB"]);
    session.later(4_000);
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
    session.event(Event::VolumesMeasured(Ok(Arc::new(VolumesFacts {
        report: VolumeReport::of(vec![volume(0, 100_000, orders(200_000))], &[], NOW, 100),
        ..facts(false)
    }))));
    assert_shows(&mut session, (200, 50), &["other files 1.47 TiB"]);
    measure(&mut session, 100_000);
    session.later(10_000);
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
}

#[test]
fn a_burst_raises_no_alarm_before_the_retention_limits_are_read() {
    let mut session = with_volumes(vec![volume(0, 3_000, orders(1_024_000))]);
    start_broker(&mut session);
    measure(&mut session, 3_000);
    session.later(4_000);
    measure(&mut session, 2_990);
    assert!(!has_forecast(&mut session));
    write(&mut session, 2_990, 20);
    assert!(has_forecast(&mut session));
}
