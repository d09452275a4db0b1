//! Builds a metadata image from ZooKeeper's znodes, so that the same rules serve both modes.

use super::image::{MetadataImage, TopicImage};
use crate::format::metadata_record::{
    BrokerIds, ConfigRecord, DirectoryIds, EndPoint, MetadataRecord, PartitionRecord, RegisterBroker, ResourceType,
};
use crate::format::znode::{Config, Registration, Znodes};
use crate::terms::{LeaderEpoch, Timestamp, Uuid};

/// The start of the id that stands in for a topic without one. Kafka's ids have their UUID version in byte 6.
const STAND_IN: [u8; 8] = *b"no id\0\0\0";

impl TopicImage {
    /// Returns the topic's id, or `None` for a topic in ZooKeeper that has none.
    pub(crate) fn assigned_id(&self) -> Option<Uuid> {
        (!self.topic_id.0.starts_with(&STAND_IN)).then_some(self.topic_id)
    }
}

impl MetadataImage {
    /// Returns the image of `znodes`, which were read at `at`. It has no offset, no features and no directory ids.
    pub(crate) fn of_znodes(znodes: &Znodes, at: Timestamp) -> Self {
        let mut image = Self::default();
        for ((name, topic), number) in znodes.topics.iter().zip(0_u128..) {
            let stand_in = (u128::from(u64::from_be_bytes(STAND_IN)) << 64) | number;
            let id = topic.assignment.topic_id;
            let topic_id = id.unwrap_or(Uuid(stand_in.to_be_bytes()));
            image.apply(MetadataRecord::Topic { name: name.clone(), topic_id });
            image.apply_znode(ResourceType::Topic, name, &topic.config);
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
            let name = id.map_or_default(|id| id.to_string());
            image.apply_znode(ResourceType::Broker, &name, config);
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
                endpoints: endpoints.filter_map(|text| endpoint(text, broker)).collect(),
                highest_level: None,
            }));
        }
        image.timestamp = at;
        image
    }

    fn apply_znode(&mut self, resource_type: ResourceType, name: &str, config: &Config) {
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

/// Parses `NAME://HOST:PORT`, a listener of `broker`.
fn endpoint(text: &str, broker: &Registration) -> Option<EndPoint> {
    let (name, address) = text.split_once("://")?;
    let (host, port) = address.rsplit_once(':')?;
    let mapped = broker.listener_security_protocol_map.get(name);
    let protocol = mapped.map_or(name, String::as_str);
    let port = port.parse().ok()?;
    let mut candidates = (0..4).map(|security_protocol| EndPoint {
        name: name.to_owned(),
        host: host.trim_matches(['[', ']']).to_owned(),
        port,
        security_protocol,
    });
    candidates.find(|candidate| candidate.protocol() == Some(protocol))
}
