//! `balance` evens out a running broker and a stopped one, and the broker serves every record afterwards.

use std::path::Path;
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;

use super::{eventually, kafka_tool, krescue, lines};

const PARTITIONS: usize = 8;

on_each_release!(evens_out);

/// Returns for each partition whether the broker reports it in `data1`, once no move is running.
fn in_first_dir(admin: &mut Admin) -> Vec<bool> {
    let is_settled = |answer: &Result<String, String>| {
        answer.as_ref().is_ok_and(|text| text.matches('=').count() == PARTITIONS && !text.contains("+="))
    };
    let dirs = eventually(|| admin.try_run("dirs 1 orders"), is_settled).unwrap();
    dirs.split(", ").map(|entry| entry.trim_end_matches('}').ends_with("data1")).collect()
}

/// Gives four empty partitions of one log dir the same number of records.
fn fill(admin: &mut Admin, partitions: &[usize], records: u32) {
    assert_eq!(partitions.len(), 4);
    for partition in partitions {
        admin.run(&format!("produce orders {partition} {records} 1000"));
    }
}

fn moved(before: &[bool], after: &[bool]) -> Vec<usize> {
    (0..PARTITIONS).filter(|at| before[*at] != after[*at]).collect()
}

fn evens_out(kafka: &Arc<Kafka>, folder: &Path) {
    let mut broker = Broker::create(Arc::clone(kafka), folder, &["log.segment.bytes=1048576"]);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run(&format!("create orders {}", ["1"; PARTITIONS].join("/")));
    let placed = in_first_dir(&mut admin);
    let (first, second): (Vec<usize>, Vec<usize>) = (0..PARTITIONS).partition(|at| placed[*at]);

    // All records are in four equal partitions of one dir, so two of them must move.
    fill(&mut admin, &first, 1000);
    let plan = krescue(kafka, &broker, "balance --json").exits(3);
    let hash = lines(&plan, "live_plan")[0]["plan"].as_str().unwrap();
    let applied = krescue(kafka, &broker, &format!("balance --apply --yes {hash}")).exits(0);
    eprintln!("{}", applied.out);
    let after_live = in_first_dir(&mut admin);
    assert_eq!(moved(&placed, &after_live).len(), 2);
    krescue(kafka, &broker, "balance").exits(0);

    // The second dir now has 4 x 2 MB more than the first. Moving two of those is the only way with two moves.
    fill(&mut admin, &second, 2000);
    broker.kill();
    let applied = krescue(kafka, &broker, "balance --apply --yes-to-all").exits(0);
    eprintln!("{}", applied.out);
    krescue(kafka, &broker, "balance").exits(0);
    broker.start();
    let after_offline = in_first_dir(&mut admin);
    let offline_moves = moved(&after_live, &after_offline);
    assert_eq!(offline_moves.len(), 2);
    assert!(offline_moves.iter().all(|at| second.contains(at)));
    admin.run("read-all orders 12000");
    krescue(kafka, &broker, "balance").exits(0);

    // Kafka's own tool accepts the printed command, and makes the same moves.
    admin.run(&format!("produce orders {} 4000 1000", offline_moves[0]));
    let plan = krescue(kafka, &broker, "balance --json").exits(3);
    let plan = lines(&plan, "live_plan")[0];
    let moves = plan["moves"].as_array().unwrap().iter();
    let mut planned: Vec<usize> = moves
        .map(|planned_move| usize::try_from(planned_move["partition"]["partition"].as_u64().unwrap()).unwrap())
        .collect();
    planned.sort_unstable();
    kafka_tool(kafka, folder, plan["kafka_line"].as_str().unwrap());
    eventually(|| moved(&after_offline, &in_first_dir(&mut admin)), |now| *now == planned);
    admin.run("read-all orders 16000");
}
