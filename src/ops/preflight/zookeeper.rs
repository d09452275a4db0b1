//! Checks whether ZooKeeper lets a broker start: it must answer, have this cluster, and not have this broker's id.

use crate::client::zookeeper::{Ensemble, ZooKeeperError};
use crate::host::Host;
use crate::host::zookeeper::ZooKeeperOutcome;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::terms::CommandLine;

/// The default of `zookeeper.session.timeout.ms`.
const SESSION_TIMEOUT_MS: u64 = 18_000;

/// Returns the problem that the broker's next startup has with ZooKeeper. There is none if ZooKeeper was not read.
pub(super) fn zookeeper_problem(host: &Host) -> Option<Problem> {
    let reading = host.topics().zookeeper.as_ref()?;
    let why = reading.cluster().err().unwrap_or_default();
    let ours = host.identity.cluster_id.as_deref();
    let unchecked = |text: String| Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, text);
    let exits = |code, text: String| Problem::new(code, StartupEffect::Exits, text);
    let mismatch = |ours: &str| {
        let text = format!("{why}. These log dirs belong to cluster {ours}, so Kafka will exit at startup.");
        exits(FindingCode::ZookeeperClusterId, text).next(
            "Check zookeeper.connect with its chroot, and that ZooKeeper runs on its old dataDir. If its data is \
             lost, restore it from a backup. Do not delete meta.properties: the broker would start without its topics.",
        )
    };
    let is_brokers_way = || {
        Ensemble::parse(&reading.connect)
            .is_ok_and(|ensemble| ensemble.servers().iter().all(|server| host.launch.reaches_alike(server)))
    };
    let problem = match &reading.outcome {
        ZooKeeperOutcome::NotRead(_) | ZooKeeperOutcome::Unconfirmed(_) => unchecked(format!("{why}."))
            .next("Check by hand that ZooKeeper answers and has this cluster: zookeeper-shell.sh HOST:PORT get /cluster/id"),
        ZooKeeperOutcome::Failed(ZooKeeperError::Unreachable(_)) if !is_brokers_way() => {
            unchecked(format!("{why}. The broker's container has its own network, in which ZooKeeper may answer."))
                .next("Check that ZooKeeper is running.")
        }
        ZooKeeperOutcome::Failed(ZooKeeperError::Unreachable(_)) => exits(
            FindingCode::ZookeeperAway,
            format!("{why}. Kafka will exit before it loads a partition."),
        )
        .next("Start ZooKeeper first, or correct zookeeper.connect, DNS or the network."),
        ZooKeeperOutcome::Failed(ZooKeeperError::NotServed(_)) => exits(
            FindingCode::ZookeeperAway,
            format!("{why}. If the ensemble has no quorum, Kafka will exit before it loads a partition."),
        )
        .severity(Severity::Warning)
        .next("Check that a majority of the ZooKeeper servers is up. If they demand TLS or a login, only krescue is refused."),
        // Without a stored id the broker joins, or founds, whichever cluster it finds.
        ZooKeeperOutcome::Empty | ZooKeeperOutcome::OtherCluster(_) => match ours {
            Some(ours) => mismatch(ours),
            None => unchecked(format!("{why}. Kafka will create a new cluster without topics."))
                .next("Unless this is a new cluster, check zookeeper.connect with its chroot."),
        },
        ZooKeeperOutcome::Confirmed(cluster) => {
            let id = host.node_id()?;
if !host.presence.is_down() { return None; }
            cluster.image.broker(id)?;
            still_registered(host, id)
        }
    };
    Some(Problem { kind: ProblemKind::Other("zookeeper"), ..problem })
}

fn still_registered(host: &Host, id: i32) -> Problem {
    let properties = &host.candidate.broker.properties;
    let timeout = properties.get("zookeeper.session.timeout.ms");
    let timeout = timeout.and_then(|ms| ms.trim().parse().ok());
    let seconds = timeout.unwrap_or(SESSION_TIMEOUT_MS).div_ceil(1000);
    let text = format!(
        "ZooKeeper still has a session of broker {id} (/brokers/ids/{id}). If Kafka finishes loading its \
         partitions before that session expires, it exits with NodeExistsException."
    );
    Problem::new(FindingCode::ZookeeperSession, StartupEffect::Exits, text).severity(Severity::Warning).next(format!(
        "Wait {seconds} s (zookeeper.session.timeout.ms), then run {} again. If the \
             session is still there, another broker uses this broker.id.",
        CommandLine::preflight()
    ))
}
