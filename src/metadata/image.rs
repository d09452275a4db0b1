//! Topics, partitions, configs and brokers at one offset of the metadata log.
//!
//! An image can also be built from ZooKeeper's znodes, so that the same rules serve both modes.

use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::format::metadata_record::{
    BrokerIds, BrokerRegistrationChange, ConfigRecord, DirectoryIds, EndPoint, FencingChange, MetadataRecord,
    PartitionChangeRecord, PartitionRecord, QuotaEntity, RegisterBroker, ResourceType,
};
use crate::format::znode::{ConfigZnode, RegistrationZnode, Znodes};
use crate::terms::{IsrExits, LeaderEpoch, Offset, Timestamp, TopicPartition, Uuid};

/// The start of the id that stands in for a topic without one. Kafka's ids have their UUID version in byte 6.
const STAND_IN_ID_PREFIX: [u8; 8] = *b"no id\0\0\0";

#[derive(Debug, Clone, PartialEq)]
pub struct MetadataImage {
    /// The first offset that is not in the image.
    pub next_offset: Offset,
    /// The epoch of the last record in it; −1 if there is none.
    pub epoch: LeaderEpoch,
    /// The timestamp of the last record, which shows the image's age. An idle leader writes a record every 500 ms.
    pub timestamp: Timestamp,
    /// The voter ids of a dynamic quorum (KIP-853). Empty for a static quorum.
    pub voters: Vec<i32>,
    /// The followers that have left an ISR since the last snapshot.
    pub(crate) isr_exits: IsrExits,
    /// The topic names that were deleted since the last snapshot, each with the time at which it was last used again.
    deleted_names: Uncompared<BTreeMap<String, Option<Timestamp>>>,
    /// The highest `metadata.version` with which each broker has last registered.
    pub(super) highest_metadata_versions: Uncompared<BTreeMap<i32, Option<i16>>>,
    /// Each topic with its name. A hash map by id, because every partition record looks up its topic.
    topics: HashMap<Uuid, (String, TopicImage)>,
    topic_ids: BTreeMap<String, Uuid>,
    configs: BTreeMap<(ResourceType, String), BTreeMap<String, String>>,
    brokers: BTreeMap<i32, BrokerImage>,
    features: BTreeMap<String, i16>,
    quotas: BTreeMap<QuotaEntity, BTreeMap<String, f64>>,
}

/// A part of the image that depends on the records that were read, and not only on the state.
#[derive(Debug, Clone, Default)]
pub(super) struct Uncompared<T>(pub(super) T);

/// Two images of the same state are equal, whichever snapshot they began with.
impl<T> PartialEq for Uncompared<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicImage {
    /// Its id; a topic that is deleted and created again has another.
    pub topic_id: Uuid,
    pub partitions: Partitions,
}

impl TopicImage {
    /// Returns the topic's id, or `None` for a topic in ZooKeeper that has none.
    pub(crate) fn assigned_id(&self) -> Option<Uuid> {
        (!self.topic_id.0.starts_with(&STAND_IN_ID_PREFIX)).then_some(self.topic_id)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionImage {
    /// The brokers that hold it, the preferred leader first.
    pub replicas: BrokerIds,
    pub isr: BrokerIds,
    pub leader: Option<i32>,
    pub leader_epoch: LeaderEpoch,
    /// A counter that increases with each change to the partition.
    pub partition_epoch: i32,
    /// The log dir of each replica, in their order; empty in metadata from before 3.7.
    pub directories: DirectoryIds,
    /// The eligible leader replicas: not in the ISR, but able to lead without data loss (KIP-966).
    pub elr: BrokerIds,
    /// The last known eligible replicas, used once the ELR is empty.
    pub last_known_elr: BrokerIds,
}

impl PartitionImage {
    /// Returns the brokers from which the controller elects a leader without an unclean election being enabled.
    ///
    /// With eligible leader replicas (KIP-966) the ISR becomes empty when its last member stops. The controller then
    /// elects from the ELR, and if that is empty too, it waits for the last known leader.
    pub(crate) fn leader_candidates(&self) -> &[i32] {
        let lists = [&self.isr, &self.elr, &self.last_known_elr];
        let first = lists.into_iter().find(|list| !list.is_empty());
        first.map_or(&[], |list| list)
    }

    pub(crate) fn has_other_in_sync(&self, broker: i32) -> bool {
        self.isr.iter().any(|id| *id != broker)
    }

    /// Returns the id of the log dir to which the replica on `broker` is assigned.
    pub(crate) fn directory_of(&self, broker: i32) -> Option<Uuid> {
        let at = self.replicas.iter().position(|id| *id == broker)?;
        self.directories.get(at).copied()
    }
}

/// The partitions of a topic by number.
///
/// This is a sorted list because the controller writes partitions in order, which would leave each node of a B-tree
/// half empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Partitions(Vec<(i32, PartitionImage)>);

impl Partitions {
    pub fn get(&self, number: i32) -> Option<&PartitionImage> {
        Some(&self.0.get(self.index_of(number).ok()?)?.1)
    }

    /// Returns the partitions with their numbers, in ascending order.
    pub fn numbered(&self) -> &[(i32, PartitionImage)] {
        &self.0
    }

    /// Returns the partitions in ascending order of number.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &PartitionImage> {
        self.0.iter().map(|(_, partition)| partition)
    }

    fn get_mut(&mut self, number: i32) -> Option<&mut PartitionImage> {
        let at = self.index_of(number).ok()?;
        Some(&mut self.0.get_mut(at)?.1)
    }

    #[inline]
    fn insert(&mut self, number: i32, partition: PartitionImage) {
        match self.index_of(number) {
            Ok(at) => drop(self.0.splice(at..=at, [(number, partition)])),
            Err(at) => self.0.insert(at, (number, partition)),
        }
    }

    /// Returns the index of partition `number`, or `Err` with the index at which to insert it.
    fn index_of(&self, number: i32) -> Result<usize, usize> {
        if self.0.last().is_none_or(|(last, _)| *last < number) {
            return Err(self.0.len());
        }
        self.0.binary_search_by_key(&number, |(number, _)| *number)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerImage {
    /// Its epoch: the offset of its registration.
    pub broker_epoch: i64,
    /// The id of the broker process, which changes at every startup.
    pub incarnation_id: Uuid,
    pub rack: Option<String>,
    pub fenced: bool,
    /// The ids of its online log dirs. Empty in metadata from before 3.7.
    pub log_dirs: Vec<Uuid>,
    pub endpoints: Vec<EndPoint>,
}

impl Default for MetadataImage {
    fn default() -> Self {
        Self {
            next_offset: Offset::ZERO,
            epoch: LeaderEpoch(-1),
            timestamp: Timestamp::NONE,
            voters: Vec::new(),
            isr_exits: IsrExits::default(),
            deleted_names: Uncompared::default(),
            topics: HashMap::default(),
            topic_ids: BTreeMap::new(),
            configs: BTreeMap::new(),
            brokers: BTreeMap::new(),
            features: BTreeMap::new(),
            highest_metadata_versions: Uncompared::default(),
            quotas: BTreeMap::new(),
        }
    }
}

impl MetadataImage {
    /// Returns the topics that were deleted and created again since the last snapshot, with about the time of that.
    pub(crate) fn recreated_topics(&self) -> impl Iterator<Item = (String, Timestamp)> {
        self.deleted_names.0.iter().filter_map(|(name, at)| at.map(|at| (name.clone(), at)))
    }

    pub fn topics(&self) -> impl Iterator<Item = (&str, &TopicImage)> {
        self.topic_ids.values().filter_map(|id| self.topics.get(id)).map(|(name, topic)| (name.as_str(), topic))
    }

    pub fn topic(&self, name: &str) -> Option<&TopicImage> {
        self.topics.get(self.topic_ids.get(name)?).map(|(_, topic)| topic)
    }

    pub fn topic_name(&self, id: Uuid) -> Option<&str> {
        self.topics.get(&id).map(|(name, _)| name.as_str())
    }

    /// Returns the topic, the number and the state of each partition, ordered by topic and number.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (&str, i32, &PartitionImage)> {
        self.topics()
            .flat_map(|(name, topic)| topic.partitions.0.iter().map(move |(number, state)| (name, *number, state)))
    }

    pub fn partition(&self, partition: &TopicPartition) -> Option<&PartitionImage> {
        self.topic(&partition.topic)?.partitions.get(partition.partition)
    }

    /// Replaces the leader and the ISR of a partition with those that the running cluster reports.
    pub(crate) fn set_leader(&mut self, partition: &TopicPartition, leader: i32, isr: &[i32]) {
        let id = self.topic_ids.get(&partition.topic);
        let topic = id.and_then(|id| self.topics.get_mut(id));
        if let Some(state) = topic.and_then(|(_, topic)| topic.partitions.get_mut(partition.partition)) {
            state.leader = Some(leader);
            state.isr = isr.into();
        }
    }

    pub fn topic_configs(&self, name: &str) -> impl Iterator<Item = (&str, &str)> {
        self.configs(ResourceType::Topic, name)
    }

    /// Returns the dynamic configs of broker `id`. With `None`, it returns the defaults of all brokers.
    pub fn broker_configs(&self, id: Option<i32>) -> impl Iterator<Item = (&str, &str)> {
        self.configs(ResourceType::Broker, &broker_resource_name(id))
    }

    pub fn topic_config(&self, name: &str, key: &str) -> Option<&str> {
        self.config(ResourceType::Topic, name, key)
    }

    /// Returns the dynamic config `key` of broker `id`. With `None`, it returns the default of all brokers.
    pub fn broker_config(&self, id: Option<i32>, key: &str) -> Option<&str> {
        self.config(ResourceType::Broker, &broker_resource_name(id), key)
    }

    pub fn brokers(&self) -> impl ExactSizeIterator<Item = (i32, &BrokerImage)> {
        self.brokers.iter().map(|(id, broker)| (*id, broker))
    }

    pub fn broker(&self, id: i32) -> Option<&BrokerImage> {
        self.brokers.get(&id)
    }

    /// Returns the level of a feature; `metadata.version` is one.
    pub fn feature_level(&self, name: &str) -> Option<i16> {
        self.features.get(name).copied()
    }

    pub(crate) fn highest_metadata_version_of(&self, broker: i32) -> Option<i16> {
        *self.highest_metadata_versions.0.get(&broker)?
    }

    pub(crate) fn features(&self) -> impl ExactSizeIterator<Item = (&str, i16)> {
        self.features.iter().map(|(name, level)| (name.as_str(), *level))
    }

    pub fn quotas(&self) -> impl ExactSizeIterator<Item = (&QuotaEntity, &BTreeMap<String, f64>)> {
        self.quotas.iter()
    }

    fn configs<'a>(&'a self, kind: ResourceType, name: &str) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let configs = self.configs.get(&(kind, name.to_owned()));
        configs.into_iter().flatten().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    fn config(&self, kind: ResourceType, name: &str, key: &str) -> Option<&str> {
        let configs = self.configs.get(&(kind, name.to_owned()))?;
        configs.get(key).map(String::as_str)
    }

    /// Applies one record; returns false if it names a topic, partition or broker that is not there.
    pub(crate) fn apply(&mut self, record: MetadataRecord) -> bool {
        match record {
            MetadataRecord::Topic { name, topic_id } => {
                if let Some(at) = self.deleted_names.0.get_mut(&name) {
                    *at = Some(self.timestamp);
                }
                if let Some(older) = self.topic_ids.insert(name.clone(), topic_id) {
                    self.topics.remove(&older);
                }
                let topic = TopicImage { topic_id, partitions: Partitions::default() };
                self.topics.insert(topic_id, (name, topic));
            }
            MetadataRecord::RemoveTopic { topic_id } => return self.apply_remove_topic(topic_id),
            MetadataRecord::Partition(record) => return self.apply_partition(record),
            MetadataRecord::PartitionChange(record) => return self.apply_partition_change(record).is_some(),
            MetadataRecord::Config(record) => {
                let resource = (record.resource_type, record.resource_name);
                set_or_remove(&mut self.configs, resource, record.key, record.value);
            }
            MetadataRecord::FeatureLevel { name, level: 0 } => {
                self.features.remove(&name);
            }
            MetadataRecord::FeatureLevel { name, level } => {
                self.features.insert(name, level);
            }
            MetadataRecord::RegisterBroker(record) => self.apply_registration(record),
            MetadataRecord::UnregisterBroker { broker_id } => return self.brokers.remove(&broker_id).is_some(),
            MetadataRecord::FenceBroker { broker_id, fenced } => {
                let Some(broker) = self.brokers.get_mut(&broker_id) else { return false };
                broker.fenced = fenced;
            }
            MetadataRecord::BrokerRegistrationChange(record) => return self.apply_broker_change(record).is_some(),
            MetadataRecord::ClientQuota(record) => {
                set_or_remove(&mut self.quotas, record.entity, record.key, record.value);
            }
            MetadataRecord::ClearElr { topic } => return self.clear_elr(&topic),
            MetadataRecord::BeginTransaction
            | MetadataRecord::EndTransaction
            | MetadataRecord::AbortTransaction
            | MetadataRecord::Other(_) => {}
        }
        true
    }

    fn apply_remove_topic(&mut self, id: Uuid) -> bool {
        let Some((name, _)) = self.topics.remove(&id) else {
            return false;
        };
        self.topic_ids.remove(&name);
        self.deleted_names.0.entry(name.clone()).or_default();
        self.configs.remove(&(ResourceType::Topic, name));
        true
    }

    /// Clears the eligible leader replicas of `topic_name`, or of all topics if it is empty.
    fn clear_elr(&mut self, topic_name: &str) -> bool {
        let mut found = topic_name.is_empty();
        for (name, topic) in self.topics.values_mut() {
            if topic_name.is_empty() || name == topic_name {
                found = true;
                for (_, partition) in &mut topic.partitions.0 {
                    partition.elr.clear();
                    partition.last_known_elr.clear();
                }
            }
        }
        found
    }

    fn apply_partition(&mut self, record: PartitionRecord) -> bool {
        let Some((_, topic)) = self.topics.get_mut(&record.topic_id) else {
            return false;
        };
        let partition = PartitionImage {
            replicas: record.replicas,
            isr: record.isr,
            leader: leader_id(record.leader),
            leader_epoch: record.leader_epoch,
            partition_epoch: record.partition_epoch,
            directories: record.directories,
            elr: record.elr,
            last_known_elr: record.last_known_elr,
        };
        topic.partitions.insert(record.partition, partition);
        true
    }

    fn apply_partition_change(&mut self, record: PartitionChangeRecord) -> Option<()> {
        let (name, topic) = self.topics.get_mut(&record.topic_id)?;
        let partition = topic.partitions.get_mut(record.partition)?;
        partition.partition_epoch = partition.partition_epoch.wrapping_add(1);
        if let Some(isr) = record.isr {
            // Count the followers that leave the ISR, unless the replicas change too: a reassignment removes healthy
            // ones.
            if record.replicas.is_none() {
                self.isr_exits.change(name, record.partition, &partition.isr, &isr, self.timestamp);
            }
            partition.isr = isr;
        }
        if let Some(leader) = record.leader {
            partition.leader = leader_id(leader);
            partition.leader_epoch = LeaderEpoch(partition.leader_epoch.0.wrapping_add(1));
            // With a new leader, each follower outside the ISR has a new chance to join it. Note the time.
            for follower in partition.replicas.iter().filter(|broker| !partition.isr.contains(broker)) {
                self.isr_exits.add_chance(*follower, self.timestamp);
            }
        }
        if let Some(replicas) = record.replicas {
            partition.replicas = replicas;
        }
        if let Some(directories) = record.directories {
            partition.directories = directories;
        }
        if let Some(elr) = record.elr {
            partition.elr = elr;
        }
        if let Some(last_known_elr) = record.last_known_elr {
            partition.last_known_elr = last_known_elr;
        }
        Some(())
    }

    fn apply_registration(&mut self, record: RegisterBroker) {
        let broker = BrokerImage {
            broker_epoch: record.broker_epoch,
            incarnation_id: record.incarnation_id,
            rack: record.rack,
            fenced: record.fenced,
            log_dirs: record.log_dirs,
            endpoints: record.endpoints,
        };
        // Forget a broker's ISR exits only if its process is new. The same process may register again.
        let previous = self.brokers.insert(record.broker_id, broker);
        if previous.is_some_and(|old| old.incarnation_id != record.incarnation_id) {
            self.isr_exits.forget(record.broker_id);
        }
    }

    fn apply_broker_change(&mut self, record: BrokerRegistrationChange) -> Option<()> {
        let broker = self.brokers.get_mut(&record.broker_id)?;
        match record.fenced {
            FencingChange::Fence => broker.fenced = true,
            FencingChange::Unfence => {
                broker.fenced = false;
                self.isr_exits.add_chance(record.broker_id, self.timestamp);
            }
            FencingChange::None => {}
        }
        if !record.log_dirs.is_empty() {
            broker.log_dirs = record.log_dirs;
        }
        Some(())
    }

    /// Returns the image of `znodes`, which were read at `at`. It has no offset, no features and no directory ids.
    pub(crate) fn from_znodes(znodes: &Znodes, at: Timestamp) -> Self {
        let mut image = Self::default();
        for ((name, topic), number) in znodes.topics.iter().zip(0_u128..) {
            let stand_in = (u128::from(u64::from_be_bytes(STAND_IN_ID_PREFIX)) << 64) | number;
            let id = topic.assignment.topic_id;
            let topic_id = id.unwrap_or(Uuid(stand_in.to_be_bytes()));
            image.apply(MetadataRecord::Topic { name: name.clone(), topic_id });
            image.apply_config_znode(ResourceType::Topic, name, &topic.config);
            for (partition, replicas) in &topic.assignment.partitions {
                let state = topic.states.get(partition);
                image.apply(MetadataRecord::Partition(PartitionRecord {
                    topic_id,
                    partition: *partition,
                    replicas: replicas.as_slice().into(),
                    isr: state.map_or_else(BrokerIds::new, |state| state.isr.as_slice().into()),
                    leader: state.map_or(-1, |state| state.leader),
                    leader_epoch: LeaderEpoch(state.map_or(-1, |state| state.leader_epoch)),
                    partition_epoch: 0,
                    directories: DirectoryIds::new(),
                    elr: BrokerIds::new(),
                    last_known_elr: BrokerIds::new(),
                }));
            }
        }
        for (id, config) in &znodes.broker_configs {
            image.apply_config_znode(ResourceType::Broker, &broker_resource_name(*id), config);
        }
        for (id, broker) in &znodes.brokers {
            let endpoints = broker.endpoints.iter();
            image.apply(MetadataRecord::RegisterBroker(RegisterBroker {
                broker_id: *id,
                incarnation_id: Uuid::ZERO,
                broker_epoch: -1,
                rack: broker.rack.clone(),
                fenced: false,
                log_dirs: Vec::new(),
                endpoints: endpoints.filter_map(|text| parse_endpoint(text, broker)).collect(),
                highest_level: None,
            }));
        }
        image.timestamp = at;
        image
    }

    fn apply_config_znode(&mut self, resource_type: ResourceType, name: &str, config: &ConfigZnode) {
        for (key, value) in &config.config {
            self.apply(MetadataRecord::Config(ConfigRecord {
                resource_type,
                resource_name: name.to_owned(),
                key: key.clone(),
                value: Some(value.clone()),
            }));
        }
    }
}

/// Sets `key` for `owner`, or removes it if `value` is `None`. An owner without keys is removed too.
fn set_or_remove<O: Ord, V>(owners: &mut BTreeMap<O, BTreeMap<String, V>>, owner: O, key: String, value: Option<V>) {
    if let Some(value) = value {
        owners.entry(owner).or_default().insert(key, value);
    } else if let Some(values) = owners.get_mut(&owner) {
        values.remove(&key);
        if values.is_empty() {
            owners.remove(&owner);
        }
    }
}

fn leader_id(id: i32) -> Option<i32> {
    (id >= 0).then_some(id)
}

fn broker_resource_name(id: Option<i32>) -> String {
    id.map_or_default(|id| id.to_string())
}

fn parse_endpoint(text: &str, broker: &RegistrationZnode) -> Option<EndPoint> {
    let (name, address) = text.split_once("://")?;
    let (host, port) = address.rsplit_once(':')?;
    let mapped = broker.listener_security_protocol_map.get(name);
    let protocol = mapped.map_or(name, String::as_str);
    let port = port.parse().ok()?;
    // Find Kafka's id of the protocol by trying all four.
    let mut candidates = (0..4).map(|security_protocol| EndPoint {
        name: name.to_owned(),
        host: host.trim_matches(['[', ']']).to_owned(),
        port,
        security_protocol,
    });
    candidates.find(|candidate| candidate.protocol() == Some(protocol))
}

/// Returns an image of single-partition topics, given each topic's name and ISR.
#[cfg(test)]
pub(crate) fn image_of(topics: &[(&str, Vec<i32>)]) -> MetadataImage {
    let mut image = MetadataImage::default();
    for ((name, isr), id) in topics.iter().zip(1_u8..) {
        let topic_id = Uuid([id; 16]);
        image.apply(MetadataRecord::Topic { name: (*name).to_owned(), topic_id });
        image.apply(MetadataRecord::Partition(PartitionRecord {
            topic_id,
            partition: 0,
            replicas: isr.as_slice().into(),
            isr: isr.as_slice().into(),
            leader: isr.first().copied().unwrap_or(-1),
            leader_epoch: LeaderEpoch(0),
            partition_epoch: 0,
            directories: vec![].into(),
            elr: vec![].into(),
            last_known_elr: vec![].into(),
        }));
    }
    image
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn topic(name: &str, id: u8) -> MetadataRecord {
        MetadataRecord::Topic { name: name.to_owned(), topic_id: Uuid([id; 16]) }
    }

    fn partition(id: u8) -> MetadataRecord {
        MetadataRecord::Partition(PartitionRecord {
            topic_id: Uuid([id; 16]),
            partition: 0,
            replicas: vec![1, 2].into(),
            isr: vec![1, 2].into(),
            leader: 1,
            leader_epoch: LeaderEpoch(4),
            partition_epoch: 7,
            directories: vec![].into(),
            elr: vec![].into(),
            last_known_elr: vec![].into(),
        })
    }

    fn change(id: u8) -> PartitionChangeRecord {
        PartitionChangeRecord {
            topic_id: Uuid([id; 16]),
            partition: 0,
            isr: None,
            leader: None,
            replicas: None,
            directories: None,
            elr: None,
            last_known_elr: None,
        }
    }

    fn config(value: Option<&str>) -> MetadataRecord {
        MetadataRecord::Config(ConfigRecord {
            resource_type: ResourceType::Topic,
            resource_name: "t".to_owned(),
            key: "retention.ms".to_owned(),
            value: value.map(str::to_owned),
        })
    }

    #[test]
    fn an_election_of_the_same_leader_still_raises_the_leader_epoch() {
        let mut image = MetadataImage::default();
        assert!(image.apply(topic("t", 1)));
        assert!(image.apply(partition(1)));
        let shrink = PartitionChangeRecord { isr: Some(vec![1].into()), ..change(1) };
        assert!(image.apply(MetadataRecord::PartitionChange(shrink)));
        let elect = PartitionChangeRecord { leader: Some(1), ..change(1) };
        assert!(image.apply(MetadataRecord::PartitionChange(elect)));
        let partition = image.partition(&TopicPartition::new("t", 0)).unwrap();
        assert_eq!(*partition.isr, [1]);
        assert_eq!(partition.leader_epoch, LeaderEpoch(5));
        assert_eq!(partition.partition_epoch, 9);
    }

    #[test]
    fn a_deleted_topic_takes_its_configs_along() {
        let mut image = MetadataImage::default();
        image.apply(topic("t", 1));
        image.apply(config(Some("5")));
        assert_eq!(image.topic_config("t", "retention.ms"), Some("5"));
        assert!(image.apply(MetadataRecord::RemoveTopic { topic_id: Uuid([1; 16]) }));
        image.apply(topic("t", 2));
        assert_eq!(image.topic_config("t", "retention.ms"), None);
        assert_eq!(image.topic("t").unwrap().topic_id, Uuid([2; 16]));
        assert_eq!(image.topic_name(Uuid([1; 16])), None);
    }

    #[test]
    fn eligible_leaders_follow_their_records_and_are_cleared_by_topic_or_all() {
        let mut image = MetadataImage::default();
        for (name, id) in [("t", 1), ("u", 2)] {
            image.apply(topic(name, id));
            image.apply(partition(id));
            let shrink = PartitionChangeRecord {
                isr: Some(vec![].into()),
                leader: Some(-1),
                elr: Some(vec![2].into()),
                last_known_elr: Some(vec![1].into()),
                ..change(id)
            };
            assert!(image.apply(MetadataRecord::PartitionChange(shrink)));
            // Fields that a change omits keep their values.
            let other = PartitionChangeRecord { directories: Some(vec![].into()), ..change(id) };
            assert!(image.apply(MetadataRecord::PartitionChange(other)));
        }
        let of = |image: &MetadataImage, name: &str| {
            let partition = image.partition(&TopicPartition::new(name, 0)).unwrap();
            (partition.leader, partition.elr.to_vec(), partition.last_known_elr.to_vec())
        };
        assert_eq!(of(&image, "t"), (None, vec![2], vec![1]));
        let clear = |topic: &str| MetadataRecord::ClearElr { topic: topic.to_owned() };
        assert!(image.apply(clear("t")) && !image.apply(clear("unknown")));
        assert_eq!(of(&image, "t"), (None, vec![], vec![]));
        assert_eq!(of(&image, "u"), (None, vec![2], vec![1]));
        assert!(image.apply(clear("")));
        assert_eq!(of(&image, "u"), (None, vec![], vec![]));
    }

    #[test]
    fn a_null_value_removes_a_config() {
        let mut image = MetadataImage::default();
        image.apply(config(Some("5")));
        image.apply(config(None));
        assert_eq!(image.topic_configs("t").count(), 0);
    }

    #[test]
    fn records_with_unknown_targets_are_reported() {
        let mut image = MetadataImage::default();
        assert!(!image.apply(partition(1)));
        assert!(!image.apply(MetadataRecord::PartitionChange(change(1))));
        assert!(!image.apply(MetadataRecord::UnregisterBroker { broker_id: 1 }));
    }

    proptest! {
        #[test]
        fn in_any_order_and_told_twice_they_are_a_map(numbers in prop::collection::vec(-3..12, 0..30)) {
            let (mut partitions, mut map) = (Partitions::default(), BTreeMap::new());
            for (number, partition_epoch) in numbers.into_iter().zip(0..) {
                let partition = PartitionImage {
                    replicas: BrokerIds::new(),
                    isr: BrokerIds::new(),
                    leader: None,
                    leader_epoch: LeaderEpoch(0),
                    partition_epoch,
                    directories: DirectoryIds::new(),
                    elr: BrokerIds::new(),
                    last_known_elr: BrokerIds::new(),
                };
                partitions.insert(number, partition.clone());
                map.insert(number, partition);
            }
            for number in -4..13 {
                prop_assert_eq!(partitions.get(number), map.get(&number));
            }
            prop_assert_eq!(partitions.numbered(), Vec::from_iter(map));
        }
    }
}
