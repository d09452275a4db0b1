//! One rule of the projection at a time, on the simulated host.

use super::host::{DAY, GIB, HOUR, Keys, Policy, Shape, SimulatedVolume, Topic};
use super::observer::Observer;
use crate::plan::volumes::{Pressure, ProtectionReason, TopicChoices, UsageCause, VolumeChange, VolumeOutlook};

const WEEK: Policy = Policy::Time(7.0 * DAY);

/// Returns a host whose topics have written these GiB a day for `days`.
fn host(topics: &[(f64, Policy)], days: f64) -> SimulatedVolume {
    let topic = |&(daily, policy): &(f64, Policy)| Topic::new(daily * GIB / DAY, Shape::Steady, policy, &[1.0, 1.1]);
    let mut host = SimulatedVolume::new(100.0 * DAY, topics.iter().map(topic).collect());
    host.run(days * DAY);
    host
}

/// Inspects a host every 2 seconds.
fn watch(host: &mut SimulatedVolume, observer: &mut Observer, seconds: u32) -> Vec<Pressure> {
    let sample = |_| {
        host.run(2.0);
        observer.inspect(host)
    };
    (0..seconds / 2).map(sample).collect()
}

#[test]
fn a_flood_that_fills_in_ten_minutes_is_named_after_30_seconds_and_for_a_sixth_of_its_time_after_its_end() {
    let mut host = host(&[(1.0, WEEK), (5.0, WEEK)], 9.0);
    let mut observer = Observer::new(100.0 * GIB);
    watch(&mut host, &mut observer, 10);
    host.topics[0].extra = (100.0 * GIB - host.used()) / 600.0;
    let seen = watch(&mut host, &mut observer, 30);
    assert!(!seen[10].is_tight());
    assert_eq!(seen[14].flood().unwrap().0, "t0");
    assert!(seen[14].time_left().unwrap().abs_diff(570) < 60);
    watch(&mut host, &mut observer, 60);
    host.topics[0].extra = 0.0;
    let alarms: Vec<bool> = watch(&mut host, &mut observer, 120).iter().map(Pressure::is_tight).collect();
    assert!(alarms[..7].iter().all(|is_tight| *is_tight) && !alarms[8..].contains(&true), "{alarms:?}");
}

#[test]
fn a_long_flood_keeps_its_alarm_through_a_pause_of_30_seconds_and_is_known_to_pause() {
    let mut host = host(&[(1.0, WEEK), (5.0, WEEK)], 9.0);
    let mut observer = Observer::new(100.0 * GIB);
    watch(&mut host, &mut observer, 10);
    host.topics[0].extra = (100.0 * GIB - host.used()) / 900.0;
    assert!(watch(&mut host, &mut observer, 300).iter().all(|pressure| !pressure.projection.is_pausing("t0")));
    host.topics[0].extra = 0.0;
    let seen = watch(&mut host, &mut observer, 60);
    assert!(seen[2..14].iter().all(|pressure| pressure.is_tight() && pressure.projection.is_pausing("t0")));
    assert!(!seen[15..].iter().any(Pressure::is_tight));
}

#[test]
fn a_large_burst_raises_no_alarm_from_6_seconds_after_its_end() {
    for seconds in [4, 16, 30] {
        let mut host = host(&[(0.1, WEEK), (1.0, WEEK)], 9.0);
        let mut observer = Observer::new(100.0 * GIB);
        watch(&mut host, &mut observer, 10);
        host.topics[0].extra = 30.0 * GIB / f64::from(seconds);
        assert!(watch(&mut host, &mut observer, seconds).last().unwrap().is_soon_full());
        host.topics[0].extra = 0.0;
        assert_eq!(watch(&mut host, &mut observer, 300)[2..].iter().position(Pressure::is_tight), None, "{seconds}");
    }
}

#[test]
fn the_backlog_of_a_failover_raises_no_alarm_and_a_flood_after_it_does() {
    // All partitions stall, or a third of them.
    for (stalled, seconds) in [(1.0, 12), (1.0 / 3.0, 40)] {
        let mut host = host(&[(4_000.0, Policy::Time(600.0))], 0.1);
        let rate = host.topics[0].rate;
        let mut observer = Observer::new(host.peak(0.0) * 1.15);
        let mut seen = watch(&mut host, &mut observer, 200);
        host.topics[0].extra = -stalled * rate;
        seen.extend(watch(&mut host, &mut observer, seconds));
        host.topics[0].extra = stalled * rate * f64::from(seconds) / 4.0;
        seen.extend(watch(&mut host, &mut observer, 4));
        host.topics[0].extra = 0.0;
        seen.extend(watch(&mut host, &mut observer, 20));
        let highest = seen.iter().map(Pressure::bytes_per_s).max().unwrap();
        assert!((highest as f64) < 1.1 * rate, "{highest} against {rate}");
        assert_eq!(seen.iter().position(|pressure| pressure.time_left().is_some()), None, "{stalled}");
        host.topics[0].extra = 9.0 * rate;
        assert!(watch(&mut host, &mut observer, 8).last().unwrap().is_soon_full());
    }
}

#[test]
fn a_flood_has_its_whole_rate_right_after_an_outage() {
    // In the `slow` seconds after the start, only a few clients are back.
    for (flooded, outage, slow) in [(20.0, 90.0, 0), (60.0, 300.0, 20), (300.0, 30.0, 14), (600.0, 3_600.0, 0)] {
        let mut host = host(&[(0.0, WEEK)], 0.0);
        let rate = GIB / 4.0;
        host.topics[0].extra = rate;
        host.run(flooded);
        host.topics[0].extra = 0.0;
        host.run(outage);
        let mut observer = Observer::new(300.0 * GIB);
        observer.started = Some(host.now - 10.0);
        host.topics[0].extra = rate / 20.0;
        watch(&mut host, &mut observer, slow);
        host.topics[0].extra = rate;
        for seen in &watch(&mut host, &mut observer, 120)[3..] {
            let share = seen.bytes_per_s() as f64 / rate;
            assert!((0.9..1.15).contains(&share), "{share} after {flooded} s of flood and {outage} s of outage");
        }
    }
}

#[test]
fn a_burst_of_under_5_percent_of_the_free_space_never_raises_the_alarm() {
    for seconds in [2, 10, 120] {
        let mut host = host(&[(0.1, Policy::ForEver)], 10.0);
        let mut observer = Observer::new(100.0 * GIB);
        let mut seen = watch(&mut host, &mut observer, 10);
        host.topics[0].extra = 4.8 * GIB / 1.05 / f64::from(seconds);
        seen.extend(watch(&mut host, &mut observer, seconds));
        host.topics[0].extra = 0.0;
        seen.extend(watch(&mut host, &mut observer, 200));
        assert_eq!(seen.iter().position(Pressure::is_tight), None, "{seconds}");
    }
}

#[test]
fn a_topic_that_has_stopped_has_no_rate() {
    let mut host = host(&[(2_000.0, WEEK)], 0.02);
    assert!(Observer::new(100.0 * GIB).inspect(&host).is_tight());
    host.topics[0].rate = 0.0;
    host.run(120.0);
    assert_eq!(Observer::new(100.0 * GIB).inspect(&host).bytes_per_s(), 0);
}

#[test]
fn growth_that_no_file_explains_counts_only_if_it_persists() {
    for (seconds, cause) in [(4, None), (60, Some(&UsageCause::Unexplained))] {
        let mut host = host(&[(1.0, WEEK)], 9.0);
        let mut observer = Observer::new(100.0 * GIB);
        observer.finds_files = false;
        watch(&mut host, &mut observer, 10);
        host.file_rate = 20.0 * GIB / f64::from(seconds);
        let mut seen = watch(&mut host, &mut observer, seconds);
        host.file_rate = 0.0;
        seen.extend(watch(&mut host, &mut observer, 100));
        assert_eq!(seen.iter().find_map(Pressure::fastest).map(|share| &share.cause), cause);
    }
}

#[test]
fn deleting_the_oldest_records_does_not_lower_the_level() {
    let pressure = Observer::new(1_000.0 * GIB).inspect(&host(&[(100.0, WEEK)], 9.0));
    let level = |change: VolumeChange| pressure.projection.forecast(&change).outlook.level().unwrap().0 >> 30;
    assert!(level(VolumeChange { deleted_record_bytes: 200 << 30, ..VolumeChange::default() }).abs_diff(700) < 5);
    assert!(level(VolumeChange { freed_file_bytes: 200 << 30, ..VolumeChange::default() }).abs_diff(500) < 5);
}

/// These topics level off at 1,110 GiB, and the last one never does.
fn growing() -> SimulatedVolume {
    let days = |count: f64| Policy::Time(count * DAY);
    host(
        &[
            (100.0, WEEK),
            (50.0, days(3.0)),
            (36.0, WEEK),
            (1.0, WEEK),
            (9.0, Policy::Compact(Keys::fixed(GIB))),
            (7.0, Policy::ForEver),
        ],
        5.5,
    )
}

#[test]
fn ordinary_growth_shortens_the_large_topics_by_the_same_share_and_the_volume_then_fits() {
    let mut host = growing();
    let pressure = Observer::new(1_050.0 * GIB).inspect(&host);
    assert!(pressure.time_left().is_some() && pressure.flood().is_none());
    let fit = pressure.projection.fit_time_limits(&TopicChoices::new(), None).unwrap();
    assert_eq!(fit.shortened().map(|topic| topic.0.name.as_str()).collect::<Vec<_>>(), ["t0", "t2", "t1"]);
    assert_eq!(fit.topics[3].protection, Some(ProtectionReason::KeptForEver));
    let mut unchanged = host.clone();
    unchanged.run(14.0 * DAY);
    assert!((0.78..0.82).contains(&(unchanged.peak(0.0) / fit.needed_size as f64)));
    for (topic, seconds) in fit.shortened() {
        assert!((0.6..0.7).contains(&(seconds as f64 / topic.current_s as f64)), "{fit:?}");
        host.topics[topic.name[1..].parse::<usize>().unwrap()].policy = Policy::Time(seconds as f64);
    }
    assert_eq!(Observer::new(1_050.0 * GIB).inspect(&host).time_left(), None);
    let changed = host.now;
    host.run(9.0 * DAY);
    let percent = host.peak(changed + HOUR) / (10.5 * GIB);
    assert!((74.0..=80.5).contains(&percent) && (percent - fit.percent as f64).abs() < 2.0, "{percent} {fit:?}");
}

#[test]
fn the_operator_chooses_the_topics_and_small_ones_do_not_pay_for_all() {
    let pressure = Observer::new(1_050.0 * GIB).inspect(&growing());
    let shortened = |choices: &[(&str, bool)]| {
        let choices = choices.iter().map(|choice| (choice.0.to_owned(), choice.1)).collect();
        let fit = pressure.projection.fit_time_limits(&choices, None).unwrap();
        fit.shortened().map(|topic| topic.0.name.clone()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(shortened(&[("t2", false), ("t5", true)]), "t0 t1 t5");
    assert_eq!(shortened(&[("t0", false), ("t2", false)]), "");
}

#[test]
fn topics_that_fill_a_volume_with_active_segments_get_smaller_ones_in_the_same_plan() {
    let pressure = Observer::new(4.0 * GIB).inspect(&host(&[(1.0, WEEK); 3], 0.5));
    let fit = pressure.projection.fit_time_limits(&TopicChoices::new(), None).unwrap();
    // Six segments fit in a tenth of the volume. Today's 1.5 GiB expire together, so 92% leave 17 hours for them.
    assert_eq!((fit.segment_bytes, fit.shortened().count()), (Some(64 << 20), 3));
    assert!(fit.shortened().all(|topic| (16.0..=18.0).contains(&(topic.1 as f64 / HOUR))), "{fit:?}");
}

const NEW_KEYS: Policy = Policy::Compact(Keys { new_share: 1.0, reused: 0.0 });

/// Returns a host with one compacted partition, which has got 1 GiB an hour for these `hours`.
fn compacted(policy: Policy, hours: f64) -> SimulatedVolume {
    let mut host = SimulatedVolume::new(100.0 * DAY, vec![Topic::new(GIB / HOUR, Shape::Steady, policy, &[1.0])]);
    host.run(hours * HOUR);
    host
}

#[test]
fn the_cleaners_copy_fills_a_volume_that_the_writes_alone_would_not() {
    // The cleaner ran at 3 GiB. Its next run copies 7 GiB, so 13 GiB are full in 2 hours and not in 8.
    let mut host = compacted(NEW_KEYS, 5.0);
    let pressure = Observer::new(13.0 * GIB).inspect(&host);
    let inspected = host.now;
    host.run(DAY);
    let truth = host.usage.iter().find(|sample| sample.1 > 13.0 * GIB).unwrap().0 - inspected;
    assert!((1.9..2.2).contains(&(truth / HOUR)), "{truth}");
    assert!((pressure.time_left().unwrap() as f64 - truth).abs() < 0.1 * truth, "{:?}", pressure.time_left());
    assert_eq!(pressure.fastest().unwrap().cause, UsageCause::Topic("t0".to_owned()));
    assert!(pressure.is_filled_by_cleaner());
}

#[test]
fn a_small_key_set_levels_off_once_the_cleaner_has_run_and_is_neither_level_nor_filling_before() {
    let outlook = |policy, hours| Observer::new(4.0 * GIB).inspect(&compacted(policy, hours)).forecast.outlook;
    let few_keys = Policy::Compact(Keys::fixed(GIB / 100.0));
    assert!(matches!(outlook(few_keys, 0.9), VolumeOutlook::Grows { .. }));
    assert_eq!(outlook(few_keys, 0.9), outlook(NEW_KEYS, 0.9));
    assert!(outlook(few_keys, 1.5).level().is_some());
    assert!(outlook(NEW_KEYS, 1.5).full_in().is_some());
}

#[test]
fn a_log_that_the_cleaner_leaves_dirty_gets_no_level() {
    let mut host = compacted(Policy::Compact(Keys::fixed(GIB / 100.0)), 20.0);
    let policy = std::mem::replace(&mut host.topics[0].policy, Policy::DeadCleaner);
    host.run(3.0 * HOUR);
    // The settings and the server log show no fault, as with an open transaction.
    host.topics[0].policy = policy;
    assert!(matches!(Observer::new(50.0 * GIB).inspect(&host).forecast.outlook, VolumeOutlook::Grows { .. }));
}
