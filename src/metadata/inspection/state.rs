//! Keeps the current value of everything that a [`MetadataImage`] does not hold, so that a snapshot can be written.
//!
//! A snapshot must hold a state and no history. Kafka loads it as one change, in which the deletion of a topic does not
//! remove the settings that precede it.

use std::collections::BTreeMap;

use crate::format::metadata_record::{
    MetadataRecord, PartitionRecord, PartitionTransition, QuotaEntity, ResourceType, encode,
};
use crate::format::{Cursor, FormatError};
use crate::metadata::release_support::{KRAFT_VERSION, METADATA_VERSION};
use crate::metadata::replay::{PRODUCER_IDS_RECORD, next_producer_id};
use crate::metadata::{MetadataImage, PartitionImage};
use crate::terms::{Order, Uuid};

// Kafka's type numbers of the records that `MetadataRecord` does not decode.
const DELEGATION_TOKEN: u32 = 10;
const SCRAM_CREDENTIAL: u32 = 11;
const ACL: u32 = 18;
const REMOVE_ACL: u32 = 19;
const ZK_MIGRATION_STATE: u32 = 21;
const REMOVE_SCRAM_CREDENTIAL: u32 = 22;
const REMOVE_DELEGATION_TOKEN: u32 = 26;
pub(super) const REGISTER_CONTROLLER: u32 = 27;
const UNREGISTER_CONTROLLER: u32 = 29;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AccessKind {
    Acl,
    ScramCredential,
    DelegationToken,
}

/// The bytes of the records that are in effect. They hold secrets and are never shown.
#[derive(Default)]
pub(crate) struct SnapshotState {
    pub(crate) next_producer_id: i64,
    migration: Option<Vec<u8>>,
    /// Each broker's last registration, followed by the changes to it.
    brokers: BTreeMap<i32, Vec<Vec<u8>>>,
    controllers: BTreeMap<i32, Vec<u8>>,
    /// The configs of anything but topics, by resource and key.
    configs: BTreeMap<(ResourceType, String, String), Vec<u8>>,
    quotas: BTreeMap<(QuotaEntity, String), Vec<u8>>,
    access: BTreeMap<(AccessKind, Vec<u8>), Vec<u8>>,
    /// The unfinished reassignment or leader recovery of each partition, by topic id and partition.
    transitions: BTreeMap<(Uuid, i32), PartitionTransition>,
}

impl SnapshotState {
    pub(super) fn apply(&mut self, record: &MetadataRecord, value: Vec<u8>) -> Result<(), FormatError> {
        match record {
            MetadataRecord::RegisterBroker(broker) => {
                self.brokers.insert(broker.broker_id, vec![value]);
            }
            MetadataRecord::UnregisterBroker { broker_id } => {
                self.brokers.remove(broker_id);
            }
            MetadataRecord::FenceBroker { broker_id, .. } => self.change_broker(*broker_id, value),
            MetadataRecord::BrokerRegistrationChange(change) => self.change_broker(change.broker_id, value),
            MetadataRecord::Config(config) if config.resource_type != ResourceType::Topic => {
                let key = (config.resource_type, config.resource_name.clone(), config.key.clone());
                set_or_remove(&mut self.configs, key, config.value.is_some().then_some(value));
            }
            MetadataRecord::ClientQuota(quota) => {
                let key = (quota.entity.clone(), quota.key.clone());
                set_or_remove(&mut self.quotas, key, quota.value.is_some().then_some(value));
            }
            MetadataRecord::Partition(partition) => {
                self.set_transition(
                    (partition.topic_id, partition.partition),
                    PartitionTransition::from_partition_record(&value)?,
                );
            }
            MetadataRecord::PartitionChange(change) => {
                let key = (change.topic_id, change.partition);
                let mut transition = self.transitions.remove(&key).unwrap_or_default();
                transition.apply_change_record(&value)?;
                self.set_transition(key, transition);
            }
            MetadataRecord::Other(kind) => return self.apply_other(kind.key, &value),
            _ => {}
        }
        Ok(())
    }

    fn set_transition(&mut self, key: (Uuid, i32), transition: PartitionTransition) {
        let is_set = transition != PartitionTransition::default();
        set_or_remove(&mut self.transitions, key, is_set.then_some(transition));
    }

    /// Stores a change of a broker's registration. An equal earlier change is dropped, because this one repeats it.
    fn change_broker(&mut self, id: i32, value: Vec<u8>) {
        if let Some(values) = self.brokers.get_mut(&id) {
            values.retain(|stored| *stored != value);
            values.push(value);
        }
    }

    /// Applies a record that `MetadataRecord` does not decode. Only the fields that identify it are read, and
    /// its bytes are stored under them, or dropped for a removal.
    fn apply_other(&mut self, record_type: u32, value: &[u8]) -> Result<(), FormatError> {
        let mut fields = Cursor::new(value);
        // Skip the frame version, the record type and the record version.
        for _ in 0..3 {
            fields.unsigned_varint()?;
        }
        let removals = [REMOVE_ACL, REMOVE_SCRAM_CREDENTIAL, REMOVE_DELEGATION_TOKEN, UNREGISTER_CONTROLLER];
        let kept = (!removals.contains(&record_type)).then(|| value.to_vec());
        let access_key = match record_type {
            ACL | REMOVE_ACL => (AccessKind::Acl, fields.uuid()?.0.to_vec()),
            SCRAM_CREDENTIAL | REMOVE_SCRAM_CREDENTIAL => {
                let user = fields.compact_string()?.as_bytes();
                let mechanism = fields.bytes(1)?;
                (AccessKind::ScramCredential, [user, mechanism].concat())
            }
            DELEGATION_TOKEN | REMOVE_DELEGATION_TOKEN => {
                if record_type == DELEGATION_TOKEN {
                    // The owner, the requester, the renewers and three timestamps precede the id.
                    fields.compact_string()?;
                    fields.compact_string()?;
                    fields.compact_array(Cursor::compact_string)?;
                    fields.bytes(24)?;
                }
                (AccessKind::DelegationToken, fields.compact_string()?.as_bytes().to_vec())
            }
            PRODUCER_IDS_RECORD => {
                self.next_producer_id = self.next_producer_id.max(next_producer_id(value)?);
                return Ok(());
            }
            ZK_MIGRATION_STATE => {
                self.migration = kept;
                return Ok(());
            }
            REGISTER_CONTROLLER | UNREGISTER_CONTROLLER => {
                set_or_remove(&mut self.controllers, fields.i32()?, kept);
                return Ok(());
            }
            _ => return Ok(()),
        };
        set_or_remove(&mut self.access, access_key, kept);
        Ok(())
    }

    /// Checks whether the cluster comes from ZooKeeper mode. The state precedes the tagged fields, and 0 means no
    /// migration.
    pub(crate) fn was_migrated(&self) -> bool {
        matches!(self.migration.as_deref(), Some([.., 1..=u8::MAX, 0]))
    }

    pub(crate) fn access_count(&self, kind: AccessKind) -> u64 {
        self.access.keys().filter(|(stored_kind, _)| *stored_kind == kind).count() as u64
    }

    /// Checks whether an ACL is in effect that differs from the record `value` at most in its id.
    pub(crate) fn has_acl(&self, value: &[u8]) -> bool {
        let mut acls = self.access.iter().filter(|((kind, _), _)| *kind == AccessKind::Acl);
        acls.any(|(_, stored)| stored.get(encode::ACL_ID_END..) == value.get(encode::ACL_ID_END..))
    }

    /// Returns the migration state, the quotas, what grants access, and the configs of anything but topics whose key
    /// `is_kept`.
    pub(crate) fn setting_records<'a>(
        &'a self,
        is_kept: impl Fn(&str) -> bool + 'a,
    ) -> impl Iterator<Item = Vec<u8>> + 'a {
        let configs = self.configs.iter().filter(move |((.., key), _)| is_kept(key));
        (self.migration.iter())
            .chain(configs.map(|(_, value)| value))
            .chain(self.quotas.values())
            .chain(self.access.values())
            .cloned()
    }

    /// Returns the records of a snapshot of `image` and this state, apart from the next producer id.
    pub(crate) fn snapshot_records(&self, image: &MetadataImage) -> Vec<Vec<u8>> {
        let mut values = encode_feature_levels(image.features());
        let nodes = self.brokers.values().flatten().chain(self.controllers.values());
        values.extend(nodes.cloned());
        let no_transition = PartitionTransition::default();
        for (name, topic) in image.topics() {
            let id = topic.topic_id;
            values.push(encode::topic(name, id));
            values.extend(topic.partitions.numbered().iter().map(|(number, partition)| {
                let transition = self.transitions.get(&(id, *number)).unwrap_or(&no_transition);
                encode::partition(&partition_record(id, *number, partition), transition)
            }));
            let configs = image.topic_configs(name);
            values.extend(configs.map(|(key, value)| encode::topic_config(name, key, value)));
        }
        values.extend(self.setting_records(|_| true));
        values
    }
}

/// Returns the records that set `levels`. Kafka needs `metadata.version` first, and keeps `kraft.version` elsewhere.
pub(crate) fn encode_feature_levels<'a>(levels: impl Iterator<Item = (&'a str, i16)>) -> Vec<Vec<u8>> {
    let mut levels: Vec<_> = levels.filter(|(name, _)| *name != KRAFT_VERSION).collect();
    levels.order_by_key(|(name, _)| *name != METADATA_VERSION);
    levels.into_iter().map(|(name, level)| encode::feature_level(name, level)).collect()
}

fn set_or_remove<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

fn partition_record(topic_id: Uuid, number: i32, partition: &PartitionImage) -> PartitionRecord {
    PartitionRecord {
        topic_id,
        partition: number,
        replicas: partition.replicas.clone(),
        isr: partition.isr.clone(),
        leader: partition.leader.unwrap_or(-1),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        directories: partition.directories.clone(),
        elr: partition.elr.clone(),
        last_known_elr: partition.last_known_elr.clone(),
    }
}
