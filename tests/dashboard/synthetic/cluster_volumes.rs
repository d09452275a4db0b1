//! The log dirs of the whole cluster in the volumes pane.

use crate::client::{DirReplica, KafkaError, LogDirReport};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::observe::cluster::BrokerVolume;
use crate::plan::AdminRequest;
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::TopicPartition;
use crossterm::event::KeyCode;

use super::fixtures::listed;
use super::replicas::facts;
use super::screens::keep;
use super::session::Session;

/// Returns a log dir of 1,000 GiB with `free` GiB free, or an offline one.
fn dir(path: &str, free: Option<u64>) -> LogDirReport {
    let replica = |free: u64| DirReplica {
        partition: TopicPartition::new("orders", 7),
        bytes: (990 - free) << 30,
        offset_lag: 0,
        is_future: false,
    };
    LogDirReport {
        path: path.into(),
        error: free.is_none().then_some(KafkaError(56)),
        total_bytes: free.map(|_| 1000 << 30),
        usable_bytes: free.map(|free| free << 30),
        replicas: free.map(replica).into_iter().collect(),
    }
}

/// Returns the log dirs of brokers 1 and 2. Broker 3 is down.
fn sample(free_on_the_first: u64) -> Event {
    let first = [dir("/var/lib/k1", Some(free_on_the_first)), dir("/var/lib/k2", None)];
    let second = [dir("/var/lib/k1", Some(40)), dir("/var/lib/k2", Some(700))];
    let volumes = BrokerVolume::worst_first([(1, &first[..]), (2, &second[..])].into_iter());
    Event::ClusterSampled(Box::new(ClusterFacts { volumes, ..facts() }))
}

fn on_cluster() -> Session {
    let mut session = listed();
    session.type_keys("4v");
    session.event(sample(500));
    session
}

#[test]
fn the_worst_dir_comes_first_and_a_missing_broker_is_named() {
    let mut session = on_cluster();
    keep("volumes-cluster", &mut session);
    session.assert_readable("No log dirs from broker 3: down, not answering, or not authorized.");
    session.assert_readable("Broker 1, /var/lib/k2: size unknown");
}

#[test]
fn brokers_are_asked_again_on_request() {
    let mut session = on_cluster();
    assert!(session.take_acts().contains(&Effect::WatchCluster(true)));
    session.type_keys("r");
    session.press(KeyCode::Esc);
    assert_eq!(session.take_acts(), [Effect::PollCluster]);
}

#[test]
fn an_action_uses_the_selected_dir_after_the_order_changes() {
    let mut session = on_cluster();
    session.type_keys("j");
    session.event(sample(1));
    session.take();
    session.type_keys("xC");
    let wish = AdminRequest::Cordon { broker: 2, dir: "/var/lib/k1".to_owned(), on: true };
    assert_eq!(session.take_acts(), [Effect::PlanChange(wish)]);
}

#[test]
fn a_filter_shows_one_broker() {
    let mut session = on_cluster();
    session.type_keys("/broker 2\n");
    let screen = session.screen(80, 24);
    assert!(screen.contains("96%") && !screen.contains("offline"), "{screen}");
}
