//! The routes of single brokers in the model. All sizes are in GiB.

use std::collections::BTreeSet;

use super::actions::{Action, Adviser as _, LimitChange};
use super::adviser::Planner;
use super::cluster::{
    Broker, Cluster, Damage, FileKind, MIB, OtherFile, Partition, Placement, Replica, ReplicaId, State, Surge, Topic,
    Volume,
};
use super::host::{DAY, GIB, HOUR, Shape};
use super::log::{KIB, Limits, Log};
use super::view::partition;
use crate::plan::PendingLimit;
use crate::route::next_step::StepKind;
use crate::route::{self, RouteChoices, RouteStep};
use crate::terms::Offset;

/// The only broker of a cluster, and its krescue.
struct Scene {
    cluster: Cluster,
    planner: Planner,
}

impl Scene {
    /// Takes the size of each volume, and the sizes of its topics. Each has one partition, and keeps 7 days.
    fn new(volumes: &[(f64, &[f64])]) -> Self {
        let mut cluster = Cluster { now: 100.0 * DAY, brokers: vec![Broker::default()], ..Cluster::default() };
        for (volume, (capacity, sizes)) in volumes.iter().enumerate() {
            cluster.brokers[0].volumes.push(Volume { capacity: capacity * GIB, ..Volume::default() });
            sizes.iter().for_each(|size| add_topic(&mut cluster, volume, *size));
        }
        cluster.elect();
        cluster.leap_until(cluster.now + 9.0 * DAY, 2.0 * HOUR);
        cluster.brokers[0].timer = cluster.now + 300.0;
        Self { cluster, planner: Planner::default() }
    }

    /// Adds a broker with a replica of each partition, on a volume of this size.
    fn with_peer(mut self, capacity: f64) -> Self {
        let mut peer = self.cluster.brokers[0].clone();
        peer.volumes[0].capacity = capacity * GIB;
        for (replica, partition) in self.cluster.partitions.iter_mut().enumerate() {
            partition.placements.push(Placement { broker: self.cluster.brokers.len(), replica });
        }
        self.cluster.brokers.push(peer);
        self
    }

    /// Lets topic 0 get `mib_per_s` more from now on, and lets `seconds` pass.
    fn surge(mut self, mib_per_s: f64, seconds: f64) -> Self {
        self.cluster.topics[0].surge = Surge { rate: mib_per_s * MIB, from: self.cluster.now, until: f64::MAX };
        self.cluster.run(seconds);
        self
    }

    /// Leaves the first volume `free_kib`, and the broker in `state`.
    fn full(mut self, free_kib: f64, state: State, damage: &[Damage]) -> Self {
        let broker = &mut self.cluster.brokers[0];
        broker.volumes[0].capacity = broker.used()[0] + free_kib * KIB;
        broker.state = state;
        broker.damage = damage.to_vec();
        broker.timer = f64::MAX;
        self.cluster.elect();
        self
    }

    fn with_file(mut self, kind: FileKind, size: f64, mib_per_s: f64) -> Self {
        let now = self.cluster.now;
        let file = OtherFile { kind, bytes: size * GIB, rate: mib_per_s * MIB, created: now - DAY, modified: now };
        self.cluster.brokers[0].volumes[0].files.push(file);
        self
    }

    /// Makes the operator follow the capacity advice too.
    fn with_advice(mut self) -> Self {
        self.planner.turn_to_capacity();
        self
    }

    /// Makes all topics write `factor` times as much for two days, and then leaves the volume `percent` full.
    fn grown(mut self, factor: f64, percent: f64) -> Self {
        for topic in &mut self.cluster.topics {
            (topic.growth, topic.grown_at) = (factor, self.cluster.now);
        }
        self.cluster.leap_until(self.cluster.now + 2.0 * DAY, HOUR);
        let broker = &mut self.cluster.brokers[0];
        broker.volumes[0].capacity = broker.used()[0] * 100.0 / percent;
        self
    }

    /// Returns the GiB that each topic has lost.
    fn lost(&self) -> Vec<f64> {
        let lost = |replica: &Replica| self.cluster.partitions[replica.partition].original.bytes - replica.log.bytes;
        self.cluster.brokers[0].replicas.iter().map(|replica| (lost(replica) / GIB).round()).collect()
    }

    /// Takes the next step, and lets 20 seconds pass.
    fn step(&mut self) -> Action {
        let action = self.planner.advise(&self.cluster, 0);
        self.planner.approve(&self.cluster, 0, &action);
        self.cluster.apply(0, &action).unwrap();
        self.cluster.run(20.0);
        action
    }

    /// Follows the advice to its end, and returns the names of the steps without the waits.
    fn follow(&mut self) -> String {
        let steps = std::iter::repeat_with(|| self.step()).take(500).take_while(|action| *action != Action::Nothing);
        let names =
            steps.filter(|action| !matches!(action, Action::Wait | Action::Glance)).map(|action| format!("{action:?}"));
        names.map(|name| name.split([' ', '(']).next().unwrap().to_owned()).collect::<Vec<_>>().join(" ")
    }

    fn percent(&self, volume: usize) -> f64 {
        let broker = &self.cluster.brokers[0];
        100.0 * broker.used()[volume] / broker.volumes[volume].capacity
    }
}

fn add_topic(cluster: &mut Cluster, volume: usize, size: f64) {
    let limits = Limits {
        seconds: Some(7.0 * DAY),
        bytes: None,
        segment_bytes: GIB,
        delete_delay: super::host::DELETE_DELAY,
        keys: None,
    };
    let rate = size * GIB / (7.0 * DAY);
    let index = cluster.topics.len();
    let id = ReplicaId { topic: index, partition: 0 };
    let placements = vec![Placement { broker: 0, replica: index }];
    let surge = Surge::default();
    cluster.topics.push(Topic {
        rate,
        shape: Shape::Steady,
        growth: 1.0,
        grown_at: 0.0,
        surge,
        clients: 1.0,
        limits,
        original_limits: limits,
    });
    cluster.partitions.push(Partition {
        id,
        share: 1.0,
        placements,
        leader: None,
        original: Log::default(),
        start: 0.0,
    });
    cluster.brokers[0].replicas.push(Replica { id, partition: index, volume, log: Log::default(), future: None });
}

fn limits(action: Action) -> Vec<LimitChange> {
    let Action::SetLimits(limits) = action else { panic!("{action:?} sets no limits") };
    limits
}

#[test]
fn a_volume_with_room_needs_no_step() {
    assert_eq!(Scene::new(&[(1000.0, &[400.0, 300.0])]).follow(), "");
}

#[test]
fn a_broker_that_could_start_but_not_run_gets_room_first() {
    let mut scene = Scene::new(&[(1000.0, &[400.0, 300.0])]).full(108.0, State::Stopped, &[]);
    assert_eq!(scene.follow(), "Cleanup Start");
    assert_eq!(scene.with_advice().follow(), "SetLimits");
}

#[test]
fn a_small_fix_comes_first_and_makes_a_move_possible() {
    let scene = Scene::new(&[(1000.0, &[400.0, 300.0]), (1000.0, &[100.0])]);
    let mut scene = scene.full(0.0, State::CrashLoop, &[Damage::BrokenCheckpoint, Damage::TornTail]);
    assert_eq!(scene.follow(), "Stop Fix Cleanup Recover Start");
    assert_eq!(scene.cluster.first_loss, None);
}

#[test]
fn no_move_fills_its_destination() {
    let mut scene = Scene::new(&[(750.0, &[400.0, 300.0]), (1000.0, &[670.0])]).with_advice();
    assert_eq!(scene.follow(), "SetLimits");
    let mut scene = Scene::new(&[(750.0, &[400.0, 300.0]), (1000.0, &[500.0])]).with_advice();
    assert_eq!(scene.follow(), "Move");
    assert!((79.0..81.0).contains(&scene.percent(1)));
}

#[test]
fn large_topics_lose_the_same_share_and_the_cut_is_not_repeated() {
    let mut scene = Scene::new(&[(750.0, &[400.0, 300.0])]);
    assert_eq!(scene.follow(), "", "the volume lasts 12 hours");
    let mut scene = scene.with_advice();
    // 600 of the 700 GiB are 80% of the volume, and 6 of the 7 days.
    let hours: Vec<_> = limits(scene.step()).iter().map(|limit| limit.seconds.unwrap() / HOUR).collect();
    assert!(hours.len() == 2 && hours.iter().all(|hours| (132.0..=144.0).contains(hours)), "{hours:?}");
    assert_eq!(scene.step(), Action::Wait);
    assert_eq!(scene.follow(), "");
}

#[test]
fn a_burst_does_not_change_the_cut() {
    let calm = limits(Scene::new(&[(750.0, &[400.0, 300.0])]).with_advice().step());
    assert_eq!(limits(Scene::new(&[(750.0, &[400.0, 300.0])]).with_advice().surge(10.0, 30.0).step()), calm);
}

#[test]
fn a_flood_pays_alone_and_gets_a_quota_only_if_its_limit_would_be_late() {
    let flooded = |seconds| Scene::new(&[(1000.0, &[100.0, 300.0])]).surge(100.0, seconds);
    let mut early = flooded(3_000.0);
    assert_eq!(early.follow(), "SetLimits");
    assert_eq!(early.cluster.topics[1].limits, early.cluster.topics[1].original_limits);
    assert_eq!(flooded(5_800.0).follow(), "SetQuota SetLimits LiftQuota");
}

#[test]
fn a_flood_is_cut_again_only_once_the_forecast_fills_the_volume_within_twelve_hours() {
    let mut scene = Scene::new(&[(1000.0, &[100.0, 300.0])]).surge(300.0, 1_500.0);
    assert_eq!(scene.follow(), "SetLimits");
    // The new topic takes 43 GiB in 12 hours.
    add_topic(&mut scene.cluster, 0, 600.0);
    scene.cluster.elect();
    scene.cluster.run(60.0);
    let mut steps = Vec::new();
    for _ in 0..48 {
        scene.cluster.run(HOUR / 2.0);
        steps.push(scene.follow());
    }
    assert_eq!(steps[..4], ["", "", "", ""]);
    assert!(steps.contains(&"SetLimits".to_owned()), "{steps:?}");
    assert_eq!(scene.cluster.brokers[0].failures, 0);
}

#[test]
fn a_flood_remains_the_cause_while_its_limit_and_a_quota_hold_it() {
    let mut scene = Scene::new(&[(200.0, &[20.0, 60.0])]).surge(600.0, 100.0);
    // Only this small topic still grows afterwards.
    add_topic(&mut scene.cluster, 0, 400.0);
    scene.cluster.elect();
    scene.cluster.brokers[0].timer = scene.cluster.now + 300.0;
    assert!(matches!((scene.step(), scene.step()), (Action::SetQuota(_), Action::SetLimits(_))));
    scene.cluster.run(600.0);
    assert_eq!(scene.step(), Action::KeepQuota);
    let first = scene.planner.ask(&scene.cluster, &RouteChoices::default(), route::choose).steps.remove(0);
    let RouteStep::Manual(step) = first else { panic!("{first:?}") };
    let StepKind::KeepQuota { topics, .. } = &step.kind else { panic!("{step:?}") };
    assert_eq!(*topics, ["t0".to_owned()].into());
    scene.cluster.topics[0].surge.until = scene.cluster.now;
    scene.cluster.run(120.0);
    assert_eq!(scene.step(), Action::LiftQuota);
}

#[test]
fn a_quota_stays_until_the_new_limit_has_freed_space() {
    let mut scene = Scene::new(&[(200.0, &[20.0, 60.0])]).surge(200.0, 420.0);
    scene.cluster.brokers[0].timer = scene.cluster.now + 300.0;
    assert_eq!(scene.follow(), "SetQuota SetLimits LiftQuota");
    scene.cluster.run(HOUR);
    assert_eq!(scene.cluster.brokers[0].failures, 0);
}

#[test]
fn a_quota_stays_until_an_oversized_segment_is_gone() {
    // The flood has written 600 MiB to its active segment, which only the smaller ones after it can push out.
    let mut scene = Scene::new(&[(1.0, &[0.001, 0.001])]).surge(1.0, 600.0);
    scene.cluster.brokers[0].timer = scene.cluster.now + 300.0;
    assert!(matches!((scene.step(), scene.step()), (Action::SetQuota(_), Action::SetLimits(_))));
    assert!(std::iter::repeat_with(|| scene.step()).take(500).any(|action| action == Action::LiftQuota));
    assert!(scene.percent(0) < 50.0, "{}", scene.percent(0));
    assert_eq!(scene.follow(), "");
    scene.cluster.run(12.0 * HOUR);
    assert_eq!(scene.cluster.brokers[0].failures, 0);
}

#[test]
fn other_files_go_before_any_record() {
    for (kind, mib_per_s, steps) in [
        (FileKind::HeapDump, 0.0, "DeleteFile Start"),
        (FileKind::Unknown, 0.0, "DeleteFile Start"),
        (FileKind::Log, 5.0, "StopWriter DeleteFile Start"),
    ] {
        let scene = Scene::new(&[(1000.0, &[400.0, 300.0])]).with_file(kind, 250.0, mib_per_s);
        assert_eq!(scene.full(0.0, State::Stopped, &[]).follow(), steps);
    }
}

#[test]
fn ordinary_growth_loses_only_what_twelve_hours_require_and_keeps_its_retention() {
    // In 12 hours, the topics write 100 GiB, and retention deletes 50 GiB.
    let grown = |percent| Scene::new(&[(1000.0, &[400.0, 300.0])]).grown(2.0, percent);
    assert_eq!(grown(92.0).follow(), "");
    let mut running = grown(98.0);
    let mut stopped = grown(98.0).full(0.0, State::Stopped, &[]);
    assert_eq!((running.follow(), stopped.follow()), ("DeleteRecords".to_owned(), "Cleanup Start".to_owned()));
    for (mut scene, least) in [(running, 82.0), (stopped, 100.0)] {
        scene.cluster.run(600.0);
        let lost: f64 = scene.lost().iter().sum();
        assert!((least..1.25 * least).contains(&lost), "{lost}");
        scene.cluster.run(12.0 * HOUR);
        assert_eq!(scene.cluster.brokers[0].failures, 0);
        assert!(scene.cluster.topics.iter().all(|topic| topic.limits == topic.original_limits));
    }
}

#[test]
fn records_that_every_group_has_read_go_before_unread_ones() {
    let mut scene = Scene::new(&[(1000.0, &[400.0, 300.0])]).grown(2.0, 98.0);
    for (topic, committed) in [(0, 0), (1, i64::MAX)] {
        let groups = [("billing".to_owned(), Offset(committed))].into();
        scene.planner.commits.committed.insert(partition(ReplicaId { topic, partition: 0 }), groups);
    }
    assert_eq!(scene.follow(), "DeleteRecords");
    scene.cluster.run(600.0);
    assert!(matches!(scene.lost()[..], [0.0, read] if read > 0.0), "{:?}", scene.lost());
}

#[test]
fn a_quota_that_many_clients_outwrite_is_lowered_and_then_the_producers_must_stop() {
    for (clients, steps) in [
        (8.0, "SetQuota SetLimits SetQuota LiftQuota"),
        (1_000.0, "SetQuota SetLimits SetQuota PauseProducers LiftQuota"),
    ] {
        let mut scene = Scene::new(&[(1000.0, &[100.0, 300.0])]).surge(100.0, 5_900.0);
        scene.cluster.topics[0].clients = clients;
        scene.cluster.brokers[0].timer = scene.cluster.now + 300.0;
        let taken = scene.follow().replace("SetQuota SetQuota", "SetQuota");
        assert_eq!(taken.split(' ').collect::<BTreeSet<_>>(), steps.split(' ').collect(), "{taken}");
        assert_eq!(scene.cluster.brokers[0].failures, 0);
    }
}

#[test]
fn a_limit_that_has_waited_follows_a_quota_if_it_would_be_late() {
    let first_step = |seconds, is_proposed| {
        let mut scene = Scene::new(&[(1000.0, &[100.0, 300.0])]);
        assert_eq!(scene.step(), Action::Nothing);
        let scene = scene.surge(100.0, seconds);
        let set = vec![("retention.bytes".to_owned(), "1000000".to_owned())];
        let pending_limits = vec![PendingLimit { topic: "t0".to_owned(), set, is_proposed }];
        let choices = RouteChoices { pending_limits, ..RouteChoices::default() };
        scene.planner.ask(&scene.cluster, &choices, route::choose).steps.remove(0)
    };
    assert!(matches!(first_step(3_000.0, true), RouteStep::SendLimits(_)));
    assert!(matches!(first_step(5_800.0, true), RouteStep::SlowProducers { .. }));
    assert!(matches!(first_step(5_800.0, false), RouteStep::SendLimits(_)));
}

#[test]
fn a_limit_before_the_start_leaves_room_for_what_other_topics_fetch_again() {
    let scene = Scene::new(&[(1000.0, &[100.0, 300.0])]).with_peer(3000.0).surge(30.0, 18_000.0);
    let mut scene = scene.full(0.0, State::Stopped, &[]);
    // A failed startup has emptied the quiet topic, and another program has taken that space.
    let broker = &mut scene.cluster.brokers[0];
    broker.replicas[1].log = Log::default();
    broker.volumes[0].capacity = broker.used()[0];
    let steps = scene.follow();
    assert_eq!(steps.matches("SetLimits").count(), 1, "{steps}");
    scene.cluster.run(12.0 * HOUR);
    assert_eq!(scene.cluster.brokers[0].failures, 0, "{steps}");
}

#[test]
fn hosts_with_unequal_volumes_propose_one_limit_that_all_can_hold() {
    for (mib_per_s, seconds) in [(20.0, 15_000.0), (100.0, 3_000.0), (300.0, 600.0), (600.0, 200.0)] {
        let scene = Scene::new(&[(1000.0, &[100.0, 300.0])]).with_peer(1100.0).with_peer(1250.0);
        let mut cluster = scene.surge(mib_per_s, seconds).cluster;
        let proposals = [0, 1, 2].map(|host| Planner::default().advise(&cluster, host));
        assert!(matches!(proposals[0], Action::SetLimits(_)), "{proposals:?}");
        assert!(proposals.iter().all(|proposal| *proposal == proposals[0]), "{mib_per_s} MiB/s: {proposals:?}");
        cluster.apply(2, &proposals[2]).unwrap();
        cluster.run(12.0 * HOUR);
        assert!(cluster.brokers.iter().all(|broker| broker.failures == 0), "{mib_per_s} MiB/s");
    }
}

#[test]
fn a_confirmed_cleanup_is_not_replaced_by_a_question_about_an_unknown_file() {
    let mut scene = Scene::new(&[(1000.0, &[400.0, 300.0])]);
    assert_eq!(scene.step(), Action::Nothing);
    let scene = scene.with_file(FileKind::Unknown, 250.0, 0.0).full(0.0, State::Stopped, &[]);
    let first_step = |keeps_unknown_files| {
        let choices = RouteChoices { keeps_unknown_files, ..RouteChoices::default() };
        scene.planner.ask(&scene.cluster, &choices, route::choose).steps.remove(0)
    };
    assert!(matches!(first_step(false), RouteStep::AskAboutFiles(_)));
    assert!(matches!(first_step(true), RouteStep::Cleanup(_)));
}
