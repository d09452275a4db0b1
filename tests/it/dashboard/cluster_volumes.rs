//! The log dirs of the whole cluster in the volumes pane.

use crossterm::event::KeyCode;
use krescue::app::state::ClusterFacts;
use krescue::app::{Effect, Event};
use krescue::client::{DirReplica, KafkaError, LogDirReport};
use krescue::observe::cluster::BrokerVolume;
use krescue::plan::LiveWish;
use krescue::terms::TopicPartition;

use super::fixtures::listed;
use super::replicas::facts;
use super::screens::keep;
use super::session::Session;

/// A log dir of 1,000 GiB with so many free; offline without.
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
        total: free.map(|_| 1000 << 30),
        usable: free.map(|free| free << 30),
        replicas: free.map(replica).into_iter().collect(),
    }
}

/// Brokers 1 and 2 tell their dirs; broker 3 is down.
fn look(free_on_the_first: u64) -> Event {
    let first = [
        dir("/var/lib/k1", Some(free_on_the_first)),
        dir("/var/lib/k2", None),
    ];
    let second = [dir("/var/lib/k1", Some(40)), dir("/var/lib/k2", Some(700))];
    let volumes = BrokerVolume::worst_first([(1, &first[..]), (2, &second[..])].into_iter());
    Event::Cluster(Box::new(ClusterFacts { volumes, ..facts() }))
}

fn told() -> Session {
    let mut session = listed();
    session.type_keys("4v");
    session.event(look(500));
    session
}

#[test]
fn the_worst_dir_comes_first_and_a_broker_that_told_nothing_is_named() {
    keep("volumes-cluster", &mut told());
}

#[test]
fn brokers_are_asked_only_while_their_dirs_are_shown() {
    let mut session = told();
    assert!(session.take_acts().contains(&Effect::WatchCluster(true)));
    session.type_keys("r");
    session.press(KeyCode::Esc);
    assert_eq!(
        session.take_acts(),
        [Effect::AskCluster, Effect::WatchCluster(false)]
    );
}

#[test]
fn an_act_is_of_the_dir_that_was_selected_though_the_order_has_changed() {
    let mut session = told();
    session.type_keys("j");
    session.event(look(1));
    session.take();
    session.type_keys("xh");
    let wish = LiveWish::Cordon {
        broker: 2,
        dir: "/var/lib/k1".to_owned(),
        on: true,
    };
    assert_eq!(session.take_acts(), [Effect::PlanLive(wish)]);
}

#[test]
fn a_filter_shows_one_broker() {
    let mut session = told();
    session.type_keys("/broker 2\n");
    let screen = session.screen(80, 24);
    assert!(
        screen.contains("96%") && !screen.contains("offline"),
        "{screen}"
    );
}
