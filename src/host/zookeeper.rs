//! Reads the cluster metadata of a broker in ZooKeeper mode, and confirms that it belongs to these log dirs.
//!
//! `host::topics` uses the result in place of a KRaft metadata log. The *image* is that metadata: the topics, their
//! settings and replicas, and the brokers.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::client::network;
use crate::client::zookeeper::{Ensemble, ZooKeeperError};
use crate::context::clock;
use crate::engine::lock;
use crate::metadata::MetadataImage;
use crate::settings::BrokerConfig;

/// How long an answer is used again, so that the steps of one command read ZooKeeper once.
const MAX_ANSWER_AGE: Duration = Duration::from_secs(5);

/// What the ZooKeeper of a broker's configuration answered.
#[derive(Debug, Clone)]
pub(crate) struct ZooKeeperReading {
    pub(crate) connect_string: String,
    pub(crate) outcome: ZooKeeperOutcome,
}

#[derive(Debug, Clone)]
pub(crate) enum ZooKeeperOutcome {
    /// krescue did not connect, or did not get all topics, for this reason.
    NotRead(String),
    Failed(ZooKeeperError),
    /// ZooKeeper has no cluster id below the chroot.
    Empty,
    /// ZooKeeper has the cluster with this id, and the log dirs have no cluster id to compare it with.
    Unconfirmed(String),
    /// ZooKeeper has the cluster with this id, which is not that of the log dirs.
    OtherCluster(String),
    Confirmed(Arc<ZooKeeperCluster>),
}

#[derive(Debug)]
pub(crate) struct ZooKeeperCluster {
    id: Option<String>,
    pub(crate) image: Arc<MetadataImage>,
    /// The path of each znode that the image lacks, with the cause.
    pub(crate) unusable_znodes: Vec<(String, String)>,
}

type ZooKeeperAnswer = Result<Arc<ZooKeeperCluster>, ZooKeeperError>;

impl ZooKeeperReading {
    /// Reads the ZooKeeper of `broker`, whose log dirs have `cluster_id`. Returns `None` if it names none.
    pub(crate) fn query(broker: &BrokerConfig, cluster_id: Option<&str>) -> Option<Self> {
        let connect = broker.properties.get("zookeeper.connect")?.trim();
        let outcome = match ensemble_to_ask(broker, connect).map(|ensemble| read_cached(&ensemble)) {
            Err(why) => ZooKeeperOutcome::NotRead(why),
            Ok(Err(error)) => ZooKeeperOutcome::Failed(error),
            Ok(Ok(cluster)) => match (cluster.id.clone(), cluster_id) {
                (None, _) => ZooKeeperOutcome::Empty,
                (Some(theirs), None) => ZooKeeperOutcome::Unconfirmed(theirs),
                (Some(theirs), Some(ours)) if theirs != ours => ZooKeeperOutcome::OtherCluster(theirs),
                (Some(_), Some(_)) => confirm_if_complete(cluster),
            },
        };
        Some(Self { connect_string: connect.to_owned(), outcome })
    }

    /// Returns the cluster's metadata, or a clause that says why there is none.
    pub(crate) fn cluster(&self) -> Result<&ZooKeeperCluster, String> {
        let why = match &self.outcome {
            ZooKeeperOutcome::Confirmed(cluster) => return Ok(cluster),
            ZooKeeperOutcome::NotRead(why) => format!("was not read, because {why}"),
            ZooKeeperOutcome::Failed(error) => format!("cannot be read: {error}"),
            ZooKeeperOutcome::Empty => "has no Kafka cluster".to_owned(),
            ZooKeeperOutcome::Unconfirmed(theirs) => {
                format!("has cluster {theirs}, but the cluster id of these log dirs is unknown")
            }
            ZooKeeperOutcome::OtherCluster(theirs) => format!("has another cluster, {theirs}"),
        };
        Err(format!("ZooKeeper at {} {why}", self.connect_string))
    }
}

/// Accepts `cluster` unless it lacks more than dynamic broker settings, which a secured ZooKeeper protects.
///
/// A topic that is missing from the image would count as deleted.
fn confirm_if_complete(cluster: Arc<ZooKeeperCluster>) -> ZooKeeperOutcome {
    match cluster.unusable_znodes.iter().find(|(path, _)| !path.contains("/config/brokers")) {
        Some((path, cause)) => ZooKeeperOutcome::NotRead(format!("{path} is unusable ({cause})")),
        None => ZooKeeperOutcome::Confirmed(cluster),
    }
}

/// Returns the servers to ask, or why krescue cannot ask them.
fn ensemble_to_ask(broker: &BrokerConfig, connect: &str) -> Result<Ensemble, String> {
    if network::why_disabled().is_some() {
        return Err("this session uses no network".to_owned());
    }
    if broker.is_enabled("zookeeper.ssl.client.enable") {
        return Err("krescue does not connect to ZooKeeper with TLS".to_owned());
    }
    if connect.contains("${") {
        return Err("zookeeper.connect has a placeholder".to_owned());
    }
    Ensemble::parse(connect).map_err(|cause| format!("zookeeper.connect is invalid: {cause}"))
}

fn read_cached(ensemble: &Ensemble) -> ZooKeeperAnswer {
    static LAST: Mutex<Option<(Ensemble, Instant, ZooKeeperAnswer)>> = Mutex::new(None);
    // Other threads wait for this answer instead of asking too.
    let mut last = lock(&LAST);
    if let Some((last_ensemble, at, answer)) = last.as_ref()
        && last_ensemble == ensemble
        && at.elapsed() < MAX_ANSWER_AGE
    {
        return answer.clone();
    }
    let at = clock::now();
    let answer = ensemble.read_znodes().map(|znodes| {
        Arc::new(ZooKeeperCluster {
            image: Arc::new(MetadataImage::from_znodes(&znodes, at)),
            id: znodes.cluster_id,
            unusable_znodes: znodes.unusable,
        })
    });
    tracing::debug!(?ensemble, error = ?answer.as_ref().err(), "read ZooKeeper");
    *last = Some((ensemble.clone(), Instant::now(), answer.clone()));
    answer
}
