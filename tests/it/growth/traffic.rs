//! What krescue asks of a large cluster follows this host's partitions.

use tempfile::TempDir;
use test_support::growth::wide_cluster::{Exchange, LIST_OFFSETS, LOG_DIRS, Layout, METADATA, WideCluster, topic_name};
use test_support::program::run;
use test_support::volumes::fast_tempdir;

const HOST: [&str; 4] = ["--config", "server.properties", "--kafka-version", "4.4.0"];
/// Brokers 4 to 8 share nothing with this host, which has 10 of the 500 partitions.
const SMALL: Layout = Layout { brokers: 8, peers: 2, topics: 5, topics_here: 2, partitions_here: 5 };

fn start(layout: Layout) -> (WideCluster, TempDir) {
    let folder = fast_tempdir();
    (WideCluster::start(layout, folder.path()), folder)
}

fn count(cluster: &WideCluster, matches: impl Fn(&Exchange) -> bool) -> usize {
    cluster.script().exchanges.iter().filter(|exchange| matches(exchange)).count()
}

fn is_whole_metadata(exchange: &Exchange) -> bool {
    exchange.api == METADATA && exchange.is_for_all
}

fn measures_other_partitions(exchange: &Exchange) -> bool {
    matches!(exchange.api, LIST_OFFSETS | LOG_DIRS)
        && (exchange.broker > 3 || exchange.broker > 1 && exchange.is_for_all)
}

#[test]
fn preflight_and_a_plan_fetch_the_metadata_once_whichever_peers_are_frozen() {
    let truncate = format!("truncate {}-0 --delete-from 0", topic_name(0));
    for (command, frozen) in [("preflight", 0..0), ("preflight", 4..9), (&truncate, 0..0)] {
        let (cluster, folder) = start(SMALL);
        cluster.script().ports.remove(&1);
        cluster.script().frozen.extend(frozen);
        let ran = run(folder.path(), &HOST.into_iter().chain(command.split(' ')).collect::<Vec<_>>());
        assert_eq!(count(&cluster, is_whole_metadata), 1, "{ran:?}");
        assert!(count(&cluster, |exchange| exchange.api == LIST_OFFSETS) >= 2, "{ran:?}");
        assert_eq!(count(&cluster, measures_other_partitions), 0, "{command}");
    }
}

mod dashboard {
    use super::*;
    use test_support::lock::{hold_lock, hold_lock_as_broker};
    use test_support::program::open_terminal;
    use test_support::terminal::Terminal;

    /// Waits for a sample that begins after this call, and returns its bytes.
    fn next_sample(terminal: &mut Terminal, cluster: &WideCluster) -> usize {
        let next = cluster.sample_sizes().len() + 1;
        terminal.wait_for("sample", |_| cluster.sample_sizes().len() > next);
        cluster.sample_sizes()[next]
    }

    #[test]
    fn other_partitions_are_sampled_only_while_shown_and_do_not_change_the_verdict() {
        const VERDICT: &str = "HEALTHY";
        let (cluster, folder) = start(SMALL);
        cluster.script().topics.get_mut(&topic_name(4)).unwrap()[0].isr.truncate(1);
        let _lock = hold_lock(&folder.path().join("data"));
        let mut terminal = open_terminal(&HOST, folder.path(), (200, 50));
        terminal.see("This broker: 10 partitions");
        terminal.see(VERDICT);
        assert_eq!(count(&cluster, measures_other_partitions), 0);
        terminal.type_keys("5");
        let screen = terminal.see("1 under-replicated, 1 below min ISR");
        assert!(screen.contains(VERDICT), "{screen}");
        terminal.type_keys("1");
        terminal.see("This broker: 10 partitions");
        cluster.script().topics.get_mut(&topic_name(4)).unwrap()[0].leader = -1;
        let screen = terminal.see("1 offline");
        assert!(!screen.contains(VERDICT), "{screen}");
    }

    #[test]
    #[ignore = "slow"]
    fn a_host_with_one_partition_of_every_topic_describes_them_in_turns() {
        let (cluster, folder) = start(Layout { topics: 120, topics_here: 120, partitions_here: 1, ..SMALL });
        let _lock = hold_lock_as_broker(&folder.path().join("data"));
        let opened = std::time::Instant::now();
        let mut terminal = open_terminal(&HOST, folder.path(), (200, 50));
        terminal.see("This broker: 120 partitions");
        // The metadata of these topics has 600 kB. Other requests may fall between two samples.
        let bytes = next_sample(&mut terminal, &cluster).min(next_sample(&mut terminal, &cluster));
        assert!(bytes < 350_000, "{bytes}");
        assert_eq!(count(&cluster, measures_other_partitions), 0);
        // No offset shows this change.
        cluster.script().topics.get_mut(&topic_name(119)).unwrap()[0].isr.truncate(2);
        let before = cluster.sample_sizes().len();
        terminal.see("1 under-replicated");
        assert!(cluster.sample_sizes().len() <= before + 5);
        let mut script = cluster.script();
        script.topics.get_mut(&topic_name(7)).unwrap()[50].leader = -1;
        script.ports.remove(&8);
        script.exchanges.clear();
        drop(script);
        terminal.see("1 offline");
        // The whole metadata is also requested once a minute, by the sampler and by the check.
        let most = 1 + 2 * usize::from(opened.elapsed().as_secs() >= 60);
        assert!((1..=most).contains(&count(&cluster, is_whole_metadata)));
    }
}
