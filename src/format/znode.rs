//! The JSON that a cluster in ZooKeeper mode keeps in its znodes.
//!
//! | Path below the chroot | Type |
//! |---|---|
//! | `/cluster/id` | [`ClusterIdZnode`] |
//! | `/brokers/ids/N`, ephemeral | [`RegistrationZnode`] |
//! | `/brokers/topics/T` | [`AssignmentZnode`] |
//! | `/brokers/topics/T/partitions/P/state` | [`PartitionStateZnode`] |
//! | `/config/topics/T`, `/config/brokers/N`, `/config/brokers/<default>` | [`ConfigZnode`] |

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::terms::Uuid;

/// The id of the cluster, which the first broker generates.
#[derive(Debug, Deserialize)]
pub(crate) struct ClusterIdZnode {
    pub(crate) id: String,
}

/// A broker that has a session.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct RegistrationZnode {
    /// The advertised listeners, each as `NAME://HOST:PORT`.
    #[serde(default)]
    pub(crate) endpoints: Vec<String>,
    #[serde(default)]
    pub(crate) listener_security_protocol_map: BTreeMap<String, String>,
    pub(crate) rack: Option<String>,
}

/// The replicas of a topic.
#[derive(Debug, Deserialize)]
pub(crate) struct AssignmentZnode {
    /// The brokers of each partition. During a reassignment these are the old and the new ones.
    pub(crate) partitions: BTreeMap<i32, Vec<i32>>,
    /// Topics have no id while `inter.broker.protocol.version` is below 2.8.
    pub(crate) topic_id: Option<Uuid>,
}

/// The leader and the ISR of a partition.
#[derive(Debug, Deserialize)]
pub(crate) struct PartitionStateZnode {
    /// The leader's id, or a negative number if there is no leader.
    pub(crate) leader: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) isr: Vec<i32>,
}

/// The overrides of a topic, or the dynamic settings of brokers.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct ConfigZnode {
    pub(crate) config: BTreeMap<String, String>,
}

#[derive(Debug)]
pub(crate) struct TopicZnodes {
    pub(crate) assignment: AssignmentZnode,
    pub(crate) config: ConfigZnode,
    /// A partition that never had a leader has no state.
    pub(crate) states: BTreeMap<i32, PartitionStateZnode>,
}

#[derive(Debug, Default)]
pub(crate) struct Znodes {
    /// `None` if no broker has ever used this ZooKeeper and chroot, or if their data is lost.
    pub(crate) cluster_id: Option<String>,
    pub(crate) brokers: BTreeMap<i32, RegistrationZnode>,
    pub(crate) topics: BTreeMap<String, TopicZnodes>,
    /// The dynamic settings by broker id. `None` stands for all brokers.
    pub(crate) broker_configs: BTreeMap<Option<i32>, ConfigZnode>,
    /// The path of each znode that is left out because it is protected or malformed, with the cause.
    pub(crate) unusable: Vec<(String, String)>,
}
