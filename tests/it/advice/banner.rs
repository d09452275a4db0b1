//! The dashboard's banner gives the verdict and the step of `preflight --json`, whatever the damage and the cluster.
//!
//! `KRESCUE_SEED` is the first seed and `KRESCUE_ROUNDS` the number of seeds.

use std::fs;
use std::path::Path;

use test_support::program::{open_terminal, run};
use test_support::random::Random;
use test_support::sweep;

use super::broker::{Broker, delete_segment};
use super::damage::damage;
use crate::live::leaders::{assign, leaderless};
use crate::live::scripted::Scripted;

/// Compares the two front ends, and returns the verdict.
fn assert_same(case: &str, home: &Path, config: &Path) -> String {
    let state = home.join("banner-state");
    let options =
        ["--config", config.to_str().unwrap(), "--state-dir", state.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let summary = run(home, &[&options[..], &["preflight", "--json"]].concat()).summary();
    let verdict = summary["verdict"].as_str().unwrap();
    let step = summary["next_text"].as_str().unwrap();

    let mut terminal = open_terminal(&options, home, (400, 24));
    let squeeze = |text: &str| text.to_lowercase().split_whitespace().collect::<String>();
    let label = verdict.replace('_', "");
    let key = if summary["next_command"].is_null() { "" } else { "press R to" };
    let step = squeeze(&format!("{key}{}", step.trim_end_matches('.')));
    terminal.wait_for(&format!("{case}: {summary}"), |screen| {
        let lines = screen.lines().skip(1).take_while(|line| !line.contains("1 Overview"));
        let banner = squeeze(&lines.collect::<String>());
        banner.split_once("next:").is_some_and(|(head, next)| {
            head.starts_with(&label) && !head.contains("stillchecking") && next.contains(&step)
        })
    });
    terminal.type_keys("q");
    assert!(terminal.end());
    verdict.to_owned()
}

fn assert_same_in(case: &str, cluster: &Scripted) -> String {
    assert_same(case, &cluster.tree.path("."), &cluster.tree.path("server.properties"))
}

#[test]
fn any_damage_of_a_sole_broker() {
    for seed in sweep::seeds(0..6, 6) {
        let broker = Broker::sole();
        let mut random = Random::new(seed);
        let count = random.below(4);
        let case = format!("seed {seed}: {:?}", damage(&broker, random, count).described);
        assert_same(&case, broker.home(), &broker.path("server.properties"));
    }
}

#[test]
fn any_damage_in_any_state_of_the_cluster() {
    for seed in sweep::seeds(0..12, 4) {
        let mut random = Random::new(seed);
        let ends = [(); 2].map(|()| [2500, 4000, 5000][random.below(3)]);
        let (leader, isr) = [(3, &[2, 3][..]), (3, &[3]), (-1, &[1]), (-1, &[3])][random.below(4)];
        let cluster = if leader < 0 { leaderless(ends) } else { Scripted::start() };
        assign(&cluster, [isr, &[1, 2, 3]][random.below(2)]);
        let mut script = cluster.script();
        (script.leader, script.isr, script.ends) = (leader, isr.to_vec(), ends);
        script.epoch_end = [None, Some(2500), Some(ends[1])][random.below(3)];
        script.listed = if (leader, isr) == (-1, &[3][..]) { 1 } else { 2 };
        script.commits = vec![("billing", [10, 4500][random.below(2)])];
        drop(script);
        let tree = &cluster.tree;
        let kind = random.below(6);
        match kind {
            0 => tree.tear_tail(1 + random.below(50)),
            1 => tree.edit(&tree.t0(3000, "log"), |bytes| {
                let at = random.below(bytes.len());
                bytes[at] ^= 1;
            }),
            2 => delete_segment(&tree.t0([0, 1000, 3000][random.below(3)], "log")),
            3 => tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4050\n"),
            4 => tree.write("d1/recovery-point-offset-checkpoint", "0\n2\n"),
            _ => {}
        }
        assert_same_in(&format!("seed {seed}: damage {kind}, leader {leader}, ISR {isr:?}, ends {ends:?}"), &cluster);
    }
}

#[test]
fn a_follower_that_lost_its_tail_may_start_without_a_leader() {
    let cluster = leaderless([5000; 2]);
    cluster.script().isr = vec![3];
    // Broker 3 is down too.
    cluster.script().listed = 1;
    assign(&cluster, &[3]);
    cluster.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4050\n");
    assert_eq!(assert_same_in("lost tail", &cluster), "start_with_care");
}

#[test]
fn a_broker_without_its_controller_may_not_start() {
    let cluster = Scripted::start();
    // A connected socket holds its port, and accepts no connection.
    let held = std::net::TcpStream::connect(cluster.address()).unwrap();
    let config = fs::read_to_string(cluster.tree.path("server.properties")).unwrap();
    let voters = format!("controller.quorum.voters=9@{}", held.local_addr().unwrap());
    cluster.tree.write("server.properties", format!("{config}\n{voters}\n"));
    assert_eq!(assert_same_in("no controller", &cluster), "do_not_start");
}
