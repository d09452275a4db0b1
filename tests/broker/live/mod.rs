//! krescue inspects and changes a running cluster of three brokers. Each test starts its own cluster.

/// Turns each named `fn(&mut Trio)` into one test for each Kafka release.
macro_rules! on_each_release {
    ($($scenario:ident),+ $(,)?) => {$(
        mod $scenario {
            #[test]
            fn kafka_3_9_1() {
                crate::live::with_cluster("3.9.1", stringify!($scenario), super::$scenario);
            }

            #[test]
            fn kafka_4_4_0() {
                crate::live::with_cluster("4.4.0", stringify!($scenario), super::$scenario);
            }
        }
    )+};
}

mod cleaner;
mod cluster_changes;
mod compacted;
mod deletions;
mod forecast;
mod load;
mod replicas;
mod rescue;
mod runbooks;
mod scale;
mod security;
mod segments;
mod small_broker;
mod space;

use std::fs;

use test_support::real_kafka::trio::Trio;

use crate::reference_loader::work_folder;

/// Runs `scenario` on a new cluster. After a failure the cluster's folder is kept.
fn with_cluster(version: &str, name: &str, scenario: fn(&mut Trio)) {
    let folder = work_folder(&format!("live-{name}-{version}"));
    let mut trio = Trio::start(version, &folder);
    scenario(&mut trio);
    drop(trio);
    fs::remove_dir_all(&folder).unwrap();
}

/// Creates `orders` with 3,000 records in partition 0 and 500 in partition 1, and waits until all replicas have them.
fn create_orders(trio: &mut Trio) {
    trio.admin.run("create orders 1,2,3/2,3,1 min.insync.replicas=2");
    trio.admin.run("produce orders 0 3000 1000");
    trio.admin.run("produce orders 1 500 1000");
    for broker in ["1", "2", "3"] {
        let wait = ["replicas", "orders", "--wait-in-sync", "3m", "--broker"];
        trio.krescue(&[&wait[..], &[broker]].concat()).exits(0);
    }
}

/// Creates `clicks` with 5,000 records and a retention of one day.
fn create_clicks(trio: &mut Trio) {
    trio.admin.run("create clicks 1,2,3 retention.ms=86400000");
    trio.admin.run("produce clicks 0 5000 1000");
}
