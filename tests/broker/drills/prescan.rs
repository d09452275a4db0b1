//! Kills, power cuts and truncations while `krescue prescan` runs.

use std::fs;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;

use super::cluster::{Cluster, Shape};
use super::faults::Scene;
use super::intact::segments;
use super::judge::Unavoidable;
use super::operator::{binary, options};
use super::passes::Meter;

// The service outlives the broker, and runs during the recovery and the startup.
drill!(@tests large_kill, One, Nothing, [commands_4_4_0, commands_3_9_1, dashboard_4_4_0], |scene| {
    start_service(scene);
    scene.cluster.start();
    scene.write_a_gibibyte();
    await_pass(scene);
    scene.load("orders audit payments profiles");
    scene.kill(&[1]);
    scene.unavoidable = Unavoidable::Nothing;
    compare_with_full_scan(scene);
});

// Kafka checkpoints its high watermarks between the last pass and the cut, so its files show the loss.
drill!(@tests power_cut, One, Loss, [commands_4_4_0, commands_3_9_1], |scene| {
    prescan_a_volume(scene);
    signal_service(scene, Signal::SIGSTOP);
    cut_power_under_load(scene, "orders audit video-1");
});

// The last sync can leave Kafka's files without any sign of the loss.
drill!(@tests power_cut_after_a_pass, One, Loss, [commands_4_4_0, commands_3_9_1], |scene| {
    prescan_a_volume(scene);
    cut_power_under_load(scene, "orders audit video-1");
});

drill!(@tests truncated_follower, Three, Nothing, [commands_4_4_0, commands_3_9_1], |scene| {
    scene.use_one_volume(2);
    scene.cluster.start();
    start_service(scene);
    truncate_between_passes(scene);
    cut_power_under_load(scene, "orders");
});

fn prescan_a_volume(scene: &mut Scene) {
    scene.use_one_volume(1);
    scene.cluster.start();
    start_service(scene);
    scene.cluster.client().run("create video 1/1");
    scene.cluster.client().run("fill 60 10000 video");
    scene.write("payments");
    await_pass(scene);
}

/// Replaces the scanned end of broker 2's replica with other records of the same size.
fn truncate_between_passes(scene: &mut Scene) {
    let cluster = &mut scene.cluster;
    cluster.client().run("create video 2,1 unclean.leader.election.enable=true");
    cluster.client().run("fill 100 10000 video");
    cluster.node(1).stop(Signal::SIGTERM);
    // These records will be truncated, so their producer has a ledger of its own.
    let mut other = Cluster::at(&cluster.kafka, Shape::Three, &cluster.folder.join("other"));
    other.client().run("fill 10 10000 video-0");
    drop(other);
    let segment = segments(&cluster.node(2).partition_dir("video-0").unwrap()).remove(0);
    let scanned = fs::read(&segment).unwrap();
    await_pass(scene);
    signal_service(scene, Signal::SIGSTOP);

    let cluster = &mut scene.cluster;
    cluster.node(2).stop(Signal::SIGTERM);
    cluster.node(1).launch(&[]);
    cluster.node(1).wait_until_up().unwrap();
    cluster.client().run("fill 20 10000 video");
    cluster.node(2).launch(&[]);
    cluster.node(2).wait_until_up().unwrap();
    cluster.wait_until_healthy().unwrap();
    let refetched = fs::read(&segment).unwrap();
    assert!(refetched.len() > scanned.len() && !refetched.starts_with(&scanned));
    signal_service(scene, Signal::SIGCONT);
    await_pass(scene);
}

/// Cuts the victim's power. The state dir loses nothing, which is the worst case for a scan that was saved too early.
fn cut_power_under_load(scene: &mut Scene, topics: &str) {
    scene.load(topics);
    scene.prescan.as_mut().unwrap().stop(Signal::SIGKILL);
    scene.cut_power(&[scene.victim]);
    scene.recovers_before_start = true;
    compare_with_full_scan(scene);
}

pub(super) fn start_service(scene: &mut Scene) {
    let mut command = Command::new(binary());
    command.args(options(&mut scene.cluster, scene.victim)).stdin(Stdio::null());
    command.args(["prescan", "--json", "--interval", "2s"]);
    scene.prescan = Some(Process::spawn(&mut command, &scene.cluster.folder.join("prescan.log")));
}

fn signal_service(scene: &Scene, signal: Signal) {
    let id = scene.prescan.as_ref().unwrap().id();
    kill(Pid::from_raw(id.cast_signed()), signal).unwrap();
}

/// Waits for the end of a pass that begins after this call.
pub(super) fn await_pass(scene: &mut Scene) {
    let service = scene.prescan.as_mut().unwrap();
    let passes = |service: &Process| service.output().matches(r#""kind":"pass""#).count();
    let before = passes(service);
    scene.cluster.wait_until("the service has made a pass", |_| {
        assert!(!service.has_ended(), "{}", service.output());
        passes(service) >= before + 2
    });
}

/// Checks that the saved scan spares most reads, and gives the plan that an empty state dir gives.
fn compare_with_full_scan(scene: &mut Scene) {
    let saved = options(&mut scene.cluster, scene.victim);
    let empty: Vec<_> = saved
        .iter()
        .map(|word| word.strip_suffix("/state").map_or_else(|| word.clone(), |node| format!("{node}/empty-state")))
        .collect();
    let now = jiff::Timestamp::now().as_millisecond().to_string();
    let [saved, full] = [(saved, true), (empty, false)].map(|(options, is_saved)| {
        let mut meter = Meter::start(scene.cluster.node(scene.victim), |_| false);
        meter.has_saved_scan = true;
        let mut command = Command::new(binary());
        command.args(options).envs(meter.for_krescue());
        command.args(["--now", &now, "recover", "--json", "--quarantine", "none"]);
        let mut answer = Answer::new(&command.output().unwrap());
        let passes = meter.finish();
        eprintln!("a plan: {passes:?}");
        assert_eq!(passes.skips_most(), is_saved, "{}", answer.tail());
        // The hash covers the contents of the files that the plan writes.
        answer.lines.pop().unwrap()["plan"].as_str().unwrap().to_owned()
    });
    assert_eq!(saved, full);
}
