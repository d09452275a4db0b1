//! The Volumes pane, on the overview and in full.

mod fit;
mod forecast;
mod free_space;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::log::{FindingCode, Usage, UsageByKind, UsageKind};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::plan::volumes::{
    DirProblem, DirUsage, FileUsage, ForeignEntry, LogUsage, OpenDeletedFiles, RecentGrowth, ReplicaLoad, SegmentTimes,
    SizeLimits, SpaceFacts, UsageCause, UsedSample, VolumeFacts, VolumeLoad, VolumeReport, Written,
};
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;
use crossterm::event::KeyCode;

use super::fixtures::{NOW, begin_check, broker, dirs, end_check, listed, plan_of_indexes};
use super::screens::keep;
use super::session::{SIZES, Session};

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
const ID: &str = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";

pub(super) fn used(kind: UsageKind, name: &str, mib: u64) -> LogUsage {
    let mut usage = UsageByKind::default();
    let files = Usage { files: 2 + mib / 512, len: mib * MIB, allocated: mib * MIB };
    usage.add(kind, files);
    let indexes = Usage { files: 2, len: 20 * MIB, allocated: 8192 };
    usage.add(kind, indexes);
    LogUsage {
        name: name.to_owned(),
        kind,
        usage,
        segments: 1 + mib / 1024,
        data: files,
        indexes,
        holes: 0,
        written_at: Some(Timestamp(NOW.0 - 40_000)),
        written: Written { minutes: mib * 1024, day: mib * MIB / 20 },
        elsewhere: false,
        error: None,
        gaps: crate::log::GapSearch::default(),
    }
}

pub(super) fn volume(dir: usize, free_mib: u64, logs: Vec<LogUsage>) -> VolumeFacts {
    VolumeFacts {
        dir: dirs()[dir].clone(),
        volume: Some(format!("disk {dir}")),
        mount_point: Some(dirs()[dir].clone()),
        fs_type: Some("xfs".to_owned()),
        source: Some(format!("/dev/sd{}1", ["b", "c"][dir])),
        options: "rw,noatime".to_owned(),
        space: Some(SpaceFacts {
            total: 1800 * GIB,
            free: free_mib * MIB,
            free_root: free_mib * MIB,
            inodes: Some(1 << 20),
            free_inodes: Some(1 << 19),
        }),
        device_bytes: None,
        problems: vec![],
        usage: DirUsage { logs, own: Usage { files: 6, len: 900, allocated: 24_576 }, foreign: vec![], is_whole: true },
        held: vec![],
    }
}

/// Returns a full log dir, which is offline if `offline` is set, and one with space.
pub(super) fn facts(offline: bool) -> VolumesFacts {
    let mut first = volume(
        0,
        0,
        vec![
            used(UsageKind::Topics, "orders-0", 600_000),
            used(UsageKind::Topics, "orders-2", 580_000),
            used(UsageKind::Topics, "audit-0", 420_000),
            used(UsageKind::DeleteDirs, &format!("old-3.{ID}-delete"), 71_000),
            used(UsageKind::StrayDirs, &format!("lost-1.{ID}-stray"), 22_000),
            used(UsageKind::Internal, "__consumer_offsets-0", 84_000),
            used(UsageKind::Metadata, "__cluster_metadata-0", 90),
        ],
    );
    if offline {
        first.problems.push(DirProblem::Offline {
            since: Some(Timestamp(NOW.0 - 960_000)),
            cause: Some("java.io.IOException: No space left on device".to_owned()),
        });
    }
    first.usage.foreign.push(ForeignEntry {
        name: "java_pid812.hprof".to_owned(),
        usage: Usage { files: 1, len: 4 * GIB, allocated: 4 * GIB },
        stops_startup: false,
    });
    first.held.push(OpenDeletedFiles {
        pid: 812,
        command: "java".to_owned(),
        files: 3,
        allocated: 3 * GIB,
        largest: PathBuf::from("/var/lib/kafka/data1/orders-0/00000000000000000000.log"),
    });
    let second = volume(
        1,
        820_000,
        vec![used(UsageKind::Topics, "clicks-0", 500_000), used(UsageKind::Topics, "clicks-10", 500_000)],
    );
    let samples = [0, 1].map(|dir: u64| UsedSample {
        at: Timestamp(NOW.0 - 600_000),
        volume: format!("disk {dir}"),
        used: 1800 * GIB - dir * (820_000 + 300) * MIB,
    });
    VolumesFacts {
        report: VolumeReport::of(vec![first, second], &samples, NOW, 100),
        dirs_done: 9,
        dirs_total: 9,
        at: NOW,
    }
}

fn on_pane(offline: bool) -> Session {
    let mut session = listed();
    session.event(Event::VolumesMeasured(Ok(Arc::new(facts(offline)))));
    session.type_keys("4");
    session
}

/// The pane after a check that has found the first volume full.
fn checked(offline: bool) -> Session {
    let text = "Startup writes 12.0 MiB, but its volume has only 0 B free.";
    let full = Problem::new(FindingCode::NoSpace, StartupEffect::Exits, text).dir(&dirs()[0]);
    let remedy = "Free space on /var/lib/kafka/data1 before you start the broker.";
    let mut session = on_pane(offline);
    begin_check(&mut session, vec![Problem { kind: ProblemKind::Blocks, ..full.next(remedy) }]);
    end_check(&mut session, plan_of_indexes());
    session
}

fn with_volumes(volumes: Vec<VolumeFacts>) -> Session {
    let mut session = listed();
    session.event(Event::VolumesMeasured(Ok(Arc::new(VolumesFacts {
        report: VolumeReport::of(volumes, &[], NOW, 100),
        ..facts(false)
    }))));
    session
}

/// Lets the first volume fill at 1 MiB/s, with `seconds` left at the end.
pub(super) fn fill_in(session: &mut Session, seconds: u64) {
    let volumes = vec![volume(0, seconds, orders(1_000))];
    session.event(Event::VolumesMeasured(Ok(Arc::new(VolumesFacts {
        report: VolumeReport::of(volumes, &[], NOW, 100),
        ..facts(false)
    }))));
    // The rate must have held for a twentieth of the time left.
    for step in (0..=3).rev() {
        measure(session, seconds + step * seconds / 50);
        session.later(if step > 0 { seconds.cast_signed() * 20 } else { 0 });
    }
}

fn start_broker(session: &mut Session) {
    session.event(Event::BrokerOpened(Box::new(BrokerFacts {
        broker_state: BrokerRunState::Running { pid: Some(812) },
        ..broker()
    })));
}

/// Measures the first volume with this much free space.
fn measure(session: &mut Session, free_mib: u64) {
    let space = volume(0, free_mib, vec![]).space.unwrap();
    let at = session.state.now;
    let dirs = BTreeMap::from([(dirs()[0].clone(), space)]);
    session.event(Event::SpaceMeasured { at, dirs });
}

fn count(session: &Session, effect: &Effect) -> usize {
    session.effects.iter().filter(|other| *other == effect).count()
}

#[track_caller]
fn assert_shows(session: &mut Session, size: (u16, u16), texts: &[&str]) {
    let screen = session.screen(size.0, size.1);
    for text in texts {
        assert!(screen.contains(text), "{text} is missing:\n{screen}");
    }
}

fn orders(mib: u64) -> Vec<LogUsage> {
    vec![used(UsageKind::Topics, "orders-0", mib)]
}

#[test]
fn the_next_replica_goes_to_the_first_dir_where_all_are_cordoned() {
    let dirs = |cordoned: [bool; 2]| {
        let logs = ["a-0", "b-0"].map(|name| used(UsageKind::Topics, name, 1));
        let mut volumes = [volume(0, 9, logs.to_vec()), volume(1, 9, vec![])];
        for (volume, cordoned) in volumes.iter_mut().zip(cordoned) {
            volume.problems.extend(cordoned.then_some(DirProblem::Cordoned));
        }
        let report = VolumeReport::of(volumes.into(), &[], NOW, 100);
        let takes: Vec<bool> = report.rows.iter().map(|row| row.takes_next).collect();
        takes
    };
    assert_eq!(dirs([false, false]), [false, true]);
    assert_eq!(dirs([false, true]), [true, false]);
    assert_eq!(dirs([true, true]), [true, false]);
}

#[test]
fn the_pane_shows_a_bar_for_each_volume_and_the_sizes_of_the_selected_one() {
    let mut session = checked(true);
    keep("volumes", &mut session);
    for size in SIZES {
        let texts = ["data1 is offline", "█ topics 1.52 TiB", "▓ stale", "90.8 GiB", "0 B  100%", "56%"];
        assert_shows(&mut session, size, &texts);
    }
}

#[test]
fn the_overview_shows_the_usage_of_each_volume_at_every_size() {
    let mut session = checked(false);
    session.type_keys("1");
    for size in SIZES {
        assert_shows(&mut session, size, &["data1 is full", "100%       0 B free", "56%   800 GiB free"]);
    }
    keep("overview-volumes", &mut session);
}

#[test]
fn enter_drills_down_to_the_segments_of_a_partition() {
    let mut session = checked(false);
    session.type_keys("\n");
    keep("volumes-kinds", &mut session);
    session.type_keys("\n");
    let screen = session.screen(120, 32);
    assert!(screen.contains("data1 › topics"), "{screen}");
    session.take();
    session.type_keys("\nj\n");
    let wanted = Effect::ListFiles { dir: dirs()[0].clone(), name: "orders-2".to_owned() };
    assert_eq!(session.take_acts(), [wanted]);
    assert!(session.screen(80, 24).contains("Listing the files"));
    let file = |base: i64, suffix: &str, mib: u64| FileUsage {
        name: format!("{base:020}.{suffix}"),
        kind: UsageKind::Topics,
        base_offset: Some(base),
        is_log: suffix == "log",
        usage: Usage { files: 1, len: mib * MIB, allocated: mib * MIB },
        written_at: Timestamp(NOW.0 - 3_600_000),
    };
    session.event(Event::FilesListed {
        dir: dirs()[0].clone(),
        name: "orders-2".to_owned(),
        files: Ok(vec![file(0, "log", 1024), file(0, "index", 1), file(48_211_904, "log", 600)]),
    });
    keep("volumes-segments", &mut session);
    for place in ["data1 › topics › orders ─", "data1 › topics ─", "› data1 ─"] {
        session.press(KeyCode::Esc);
        let screen = session.screen(120, 32);
        assert!(screen.contains(place), "{place}: {screen}");
    }
}

#[test]
fn a_selected_partition_shows_its_allocated_bytes_and_its_log_bytes() {
    let mut session = with_volumes(vec![volume(
        0,
        9000,
        vec![used(UsageKind::Topics, "payments-1", 2), used(UsageKind::Topics, "payments-2", 1)],
    )]);
    session.type_keys("4\nj\n\nj");
    session.assert_readable("1.00 MiB in .log files");
    session.assert_readable("1.00 MiB allocated by 4 files, with indexes");
    // The indexes are 20 MiB long and almost empty.
    let screen = session.screen(200, 50);
    assert!(!screen.contains("21.0 MiB") && !screen.contains("22.0 MiB"), "{screen}");
    let mut sparse = used(UsageKind::Topics, "payments-1", 0);
    sparse.data.len = 256 << 10;
    let mut session = with_volumes(vec![volume(0, 9000, vec![sparse])]);
    session.type_keys("4\n");
    session.type_keys("/topics\n");
    assert_shows(&mut session, (80, 24), &["ON DISK    8.00 KiB", "SIZE       256 KiB"]);
}

#[test]
fn a_walk_shows_its_progress_and_a_later_one_is_shown_only_when_complete() {
    let mut session = listed();
    session.type_keys("4");
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
    assert_shows(&mut session, (80, 24), &["Measuring the volumes"]);
    let mut half = facts(false);
    half.dirs_done = 4;
    for row in &mut half.report.rows {
        row.facts.usage.is_whole = false;
    }
    session.event(Event::VolumesMeasured(Ok(Arc::new(half.clone()))));
    assert_shows(&mut session, (80, 24), &["4 of 9 dirs"]);
    session.event(Event::VolumesMeasured(Ok(Arc::new(facts(false)))));
    assert_shows(&mut session, (80, 24), &["xfs, 1.75 TiB ┤"]);
    session.later(59_000);
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
    session.later(1_000);
    assert_eq!(count(&session, &Effect::ReadVolumes), 2);
    session.event(Event::VolumesMeasured(Ok(Arc::new(half))));
    assert_shows(&mut session, (80, 24), &["counting again"]);
    session.event(Event::VolumesMeasured(Err("no such dir".to_owned())));
    assert_shows(&mut session, (120, 32), &["no such dir"]);
}

#[test]
fn a_refresh_during_a_walk_starts_another_walk_after_it() {
    let mut session = listed();
    session.type_keys("4r");
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
    session.event(Event::VolumesMeasured(Ok(Arc::new(facts(false)))));
    assert_eq!(count(&session, &Effect::ReadVolumes), 2);
}

#[test]
fn the_overview_samples_often_and_walks_rarely() {
    let mut session = with_volumes(vec![volume(0, 9000, orders(1_000_000))]);
    measure(&mut session, 9000);
    session.take();
    for _ in 0..59 {
        session.later(5_000);
        measure(&mut session, 9000);
    }
    assert_eq!(count(&session, &Effect::MeasureFreeSpace), 59);
    assert_eq!(count(&session, &Effect::ReadVolumes), 0);
    // A sample that does not return is not followed by another one.
    session.later(5_000);
    session.later(5_000);
    assert_eq!(count(&session, &Effect::MeasureFreeSpace), 60);
    assert_eq!(count(&session, &Effect::ReadVolumes), 1);
}

#[test]
fn samples_give_a_history_and_the_time_until_the_volume_is_full() {
    let mut session = with_volumes(vec![volume(0, 60_000, orders(1_700_000))]);
    start_broker(&mut session);
    // 300 MiB a minute leave 57,000 MiB, or 190 minutes.
    for minute in 0..=10 {
        measure(&mut session, 60_000 - minute * 300);
        session.later(60_000);
    }
    let headline = "data1 is full in 3 h";
    assert_shows(&mut session, (120, 32), &[headline, "55.6 GiB free", "▇█  +2.92 GiB in 10 min"]);
    session.type_keys("4");
    for size in SIZES {
        let texts = [headline, "USED  measured", "• full in 3 h", "10 min ago"];
        assert_shows(&mut session, size, &texts);
    }
    keep("volumes-filling", &mut session);
}

#[test]
fn a_volume_at_its_retention_limit_is_steady_and_has_a_day_of_writes() {
    // A week of hourly segments of 1 GiB. The walk alone would count 8.4 GiB as written in the last day.
    let hour = |number: i64| Timestamp(NOW.0 - (168 - number) * 3_600_000);
    let segment = |number: i64| SegmentTimes { base_offset: 500 + number, bytes: GIB, written_at: hour(number + 1) };
    let facts = volume(0, 1_600 << 10, orders(168 << 10));
    let replica = ReplicaLoad {
        segments: (0..168).map(segment).collect(),
        begun_at: Some(hour(0)),
        limits: Some(SizeLimits { ms: Some(7 * 86_400_000), deletes: true, ..SizeLimits::NONE }),
        ..ReplicaLoad::new(facts.dir.join("orders-0"), UsageCause::Topic("orders".to_owned()))
    };
    let load = VolumeLoad::new(vec![facts.dir.clone()], facts.space.unwrap(), NOW);
    let mut session = with_volumes(vec![facts]);
    session.event(Event::VolumeHistory(vec![RecentGrowth::measure(&VolumeLoad {
        replicas: Some(vec![replica]),
        ..load
    })]));
    assert_shows(&mut session, (120, 32), &["steady for 24 h (estimated)"]);
    session.type_keys("4");
    assert_shows(&mut session, (120, 32), &["+24.0 GiB", "USED  estimated", "••••"]);
}

#[test]
fn preallocated_blocks_are_shown_apart_from_the_records() {
    let mut log = used(UsageKind::Topics, "orders-0", 100 << 10);
    let reserved = Usage { allocated: 32 * GIB, ..Usage::default() };
    log.data.add(reserved);
    log.usage.add(UsageKind::Topics, reserved);
    let mut session = with_volumes(vec![volume(0, 1_600 << 10, vec![log])]);
    session.type_keys("4");
    assert_shows(&mut session, (80, 24), &["topics 100 GiB", "preallocated 32.0 GiB"]);
    session.type_keys("\n");
    assert_shows(&mut session, (80, 24), &["The file system has preallocated 32.0 GiB"]);
}

#[test]
fn a_filling_log_dir_leads_to_the_list_until_the_check_has_a_step() {
    let empty = volume(1, 1_700_000, vec![used(UsageKind::Topics, "audit-0", 9)]);
    let mut session = with_volumes(vec![volume(0, 60_000, orders(1_700_000)), empty]);
    start_broker(&mut session);
    for minute in 0..=10 {
        measure(&mut session, 60_000 - minute * 300);
        session.later(60_000);
    }
    let texts = ["DISK FILLING", "press F to free space"];
    assert_shows(&mut session, (80, 24), &texts);
}

#[test]
fn log_dirs_on_one_file_system_have_one_bar() {
    let mut second = volume(1, 900_000, orders(200_000));
    second.volume = Some("disk 0".to_owned());
    let mut session = with_volumes(vec![volume(0, 900_000, orders(100_000)), second]);
    let count = |session: &mut Session| session.screen(120, 32).matches("52%  ").count();
    assert_shows(&mut session, (200, 50), &["the shared disk is 52% full"]);
    assert_shows(&mut session, (120, 32), &["data1+data2 █", "LARGEST"]);
    assert_eq!(count(&mut session), 1);
    session.type_keys("4");
    assert_shows(&mut session, (120, 32), &["same volume as data1", "█ topics 292 GiB"]);
    assert_eq!(count(&mut session), 1);
}

#[test]
fn only_proved_bytes_are_promised() {
    let amount = |proved: &[(usize, u64)]| {
        let mut second = volume(1, 9000, orders(200_000));
        second.volume = Some("disk 0".to_owned());
        let mut session = with_volumes(vec![volume(0, 9000, orders(100_000)), second]);
        let proved = proved.iter().map(|&(dir, gib)| (dirs()[dir].clone(), gib * GIB));
        session.event(Event::Reclaimable(proved.collect()));
        session.type_keys("4F");
        match session.state.view.overlays.last() {
            Some(Overlay::FreeSpace(form)) => form.amount_input.value().to_owned(),
            _ => panic!("F opened no form"),
        }
    };
    assert_eq!(amount(&[]), "");
    // The second log dir was not checked, so the volume has no total.
    assert_eq!(amount(&[(0, 69)]), "");
    assert_eq!(amount(&[(0, 69), (1, 2)]), "71.0 GiB");
}

#[test]
fn failures_and_their_remedies_are_shown_in_full() {
    let failing = |problem| VolumeFacts { problems: vec![problem], ..volume(0, 9000, orders(100)) };
    let missing = |cause: &str| VolumeFacts {
        space: None,
        ..failing(DirProblem::Missing { cause: serde_json::from_value(cause.into()).unwrap() })
    };
    let mut no_inodes = volume(0, 9000, orders(100));
    no_inodes.space.as_mut().unwrap().free_inodes = Some(0);
    let last = "blk_update_request: I/O error, dev sdb, sector 81920".to_owned();
    let cases = [
        ("read-only", failing(DirProblem::ReadOnly)),
        ("failing", failing(DirProblem::Failing { errors: 7, last })),
        ("offline", failing(DirProblem::Offline { since: None, cause: None })),
        ("missing", missing("No such file or directory (os error 2)")),
        ("unknown", missing("cannot list /var/lib/kafka/data1: Permission denied (os error 13)")),
        ("out of inodes", no_inodes),
    ];
    for (word, facts) in cases {
        let mut session = with_volumes(vec![facts, volume(1, 900_000, orders(100))]);
        assert_shows(&mut session, (80, 24), &[&format!("  {word}")]);
        session.type_keys("4g");
        let report = session.state.world.volumes.as_ref().unwrap().report.clone();
        let finding = report.findings(&report.rows[0]).remove(0);
        session.assert_readable(&format!("{} {}", finding.text, finding.next));
    }
}

#[test]
fn findings_that_do_not_fit_are_counted_and_open_with_i() {
    let unreadable = |number| LogUsage {
        error: Some(crate::terms::FileError::other(format!("cannot read file {number} of this partition."))),
        ..used(UsageKind::Topics, &format!("orders-{number}"), 1)
    };
    let mut session = with_volumes(vec![volume(0, 9000, (0..30).map(unreadable).collect())]);
    session.type_keys("4");
    assert_shows(&mut session, (80, 24), &["Press d to read", "more findings"]);
    session.type_keys("i");
    session.assert_readable("orders-7: cannot read file 7 of this partition.");
}

fn many_topics() -> Session {
    let topic = |number: u64| used(UsageKind::Topics, &format!("topic{number}-0"), 100 + number);
    let mut session = with_volumes(vec![volume(0, 9000, (1..=60).map(topic).collect())]);
    session.type_keys("4\nj\n");
    session
}

#[test]
fn sorting_keeps_the_selection() {
    let mut session = many_topics();
    session.type_keys("j");
    assert_shows(&mut session, (80, 24), &["› topic59 "]);
    session.type_keys("o");
    assert_shows(&mut session, (80, 24), &["› topic59 "]);
    session.type_keys("g");
    assert_shows(&mut session, (80, 24), &["› topic1 ", "topic2 "]);
}

#[test]
fn the_filter_applies_to_this_pane() {
    let mut session = many_topics();
    session.type_keys("/topic7\n");
    assert_shows(&mut session, (80, 24), &["4 Volumes › data1 › topics › /topic7", "› topic7 "]);
    assert!(!session.screen(80, 24).contains("topic60"));
}

#[test]
fn any_size_and_any_name_can_be_drawn() {
    let long = format!("{}-0", "日本語".repeat(40));
    let mut session = with_volumes(vec![volume(0, 9, vec![used(UsageKind::Topics, &long, 9)])]);
    for free in [9, 5] {
        measure(&mut session, free);
        session.later(400_000);
    }
    for keys in ["", "4", "\n", "j\n", "F"] {
        session.type_keys(keys);
        for width in [0, 1, 5, 20, 41, 76, 90, 200] {
            for height in [0, 1, 4, 7, 9, 13, 18, 60] {
                assert_eq!(session.screen(width, height).lines().count(), usize::from(height));
            }
        }
    }
}

#[test]
fn the_bar_names_no_files_between_a_cleanup_and_the_next_count() {
    let mut session = on_pane(false);
    assert_shows(&mut session, (120, 32), &["▓"]);
    measure(&mut session, 93_000);
    let screen = session.screen(120, 32);
    assert!(!screen.contains('▓') && screen.contains("▒ uncounted"), "{screen}");
    session.event(Event::VolumesMeasured(Ok(Arc::new(facts(false)))));
    assert_shows(&mut session, (120, 32), &["▓"]);
}
