//! The public items of `krescue::cluster` at commit `b715774f`. Generated: do not edit.

use krescue::cluster::{Bootstrap, BrokerImage, CleanupPolicy, ConfigKey, ConfigLevels, ConfigMoment, ConfigSource,
    ConfigUnit, EffectiveSetting, FoldError, FoldFinding, FoldedDir, FollowedDir, ImageFold, InvalidConfig,
    LeveledValue, LogConfig, LogConfigValue, MetadataImage, NodeMetadata, PartitionImage, Partitions, ReportedConfig,
    SettingsTable, TopicImage, VotersSource};
use krescue::format::{FormatError};
use krescue::format::metadata_record::{BrokerIds, DirectoryIds, EndPoint, QuotaEntity, RecordType, Voter};
use krescue::format::quorum_state::{QuorumState};
use krescue::format::record_batch::{Batch};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, Timestamp, TopicPartition, Uuid};
use std::collections::{BTreeMap};
use std::error::{Error};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::panic::{RefUnwindSafe, UnwindSafe};

use crate::released::pins::Auto;

items!(krescue: cluster);
items!(krescue::cluster: Bootstrap, BrokerImage, CleanupPolicy, ConfigKey, ConfigLevels, ConfigMoment, ConfigPhase,
    ConfigSource, ConfigUnit, EffectiveSetting, FoldError, FoldFinding, FoldedDir, FollowedDir, ImageFold,
    InvalidConfig, LeveledValue, LogConfig, LogConfigValue, MetadataImage, NodeMetadata, PartitionImage, Partitions,
    ReportedConfig, SettingsTable, ToldConfig, TopicImage, VotersSource, features, fold_dir, misplaced_broker_keys,
    misplaced_keys);

fields!(Bootstrap { file: String, features: Result<BTreeMap<String, i16>, FoldError> });
implements!(Bootstrap: Auto + Clone + Debug + Eq + PartialEq);
signature!(Bootstrap::parse => fn(&str, &[u8]) -> Bootstrap);

fields!(BrokerImage { broker_epoch: i64, incarnation_id: Uuid, rack: Option<String>, fenced: bool, log_dirs: Vec<Uuid>,
    endpoints: Vec<EndPoint> });
implements!(BrokerImage: Auto + Clone + Debug + Eq + PartialEq);

variants!(CleanupPolicy { Delete, Compact, CompactDelete, Nothing });
implements!(CleanupPolicy: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(CleanupPolicy::compacts => fn(CleanupPolicy) -> bool);
signature!(CleanupPolicy::deletes => fn(CleanupPolicy) -> bool);

fields!(ConfigKey { topic: &'static str, broker: &'static [(&'static str, ConfigUnit)], default: &'static str });
implements!(ConfigKey: Auto + Clone + Copy + Debug + Eq + PartialEq);
constant!(ConfigKey::ALL => [ConfigKey; 20]);
constant!(ConfigKey::CLEANUP_POLICY => ConfigKey);
constant!(ConfigKey::DELETE_RETENTION_MS => ConfigKey);
constant!(ConfigKey::FILE_DELETE_DELAY_MS => ConfigKey);
constant!(ConfigKey::INDEX_INTERVAL_BYTES => ConfigKey);
constant!(ConfigKey::INTERNAL_SEGMENT_BYTES => ConfigKey);
constant!(ConfigKey::LOCAL_RETENTION_BYTES => ConfigKey);
constant!(ConfigKey::LOCAL_RETENTION_MS => ConfigKey);
constant!(ConfigKey::MAX_COMPACTION_LAG_MS => ConfigKey);
constant!(ConfigKey::MIN_CLEANABLE_DIRTY_RATIO => ConfigKey);
constant!(ConfigKey::MIN_COMPACTION_LAG_MS => ConfigKey);
constant!(ConfigKey::MIN_INSYNC_REPLICAS => ConfigKey);
constant!(ConfigKey::OTHERS => &'static [ConfigKey]);
constant!(ConfigKey::PREALLOCATE => ConfigKey);
constant!(ConfigKey::REMOTE_LOG_COPY_DISABLE => ConfigKey);
constant!(ConfigKey::REMOTE_STORAGE_ENABLE => ConfigKey);
constant!(ConfigKey::RETENTION_BYTES => ConfigKey);
constant!(ConfigKey::RETENTION_MS => ConfigKey);
constant!(ConfigKey::SEGMENT_BYTES => ConfigKey);
constant!(ConfigKey::SEGMENT_INDEX_BYTES => ConfigKey);
constant!(ConfigKey::SEGMENT_JITTER_MS => ConfigKey);
constant!(ConfigKey::SEGMENT_MS => ConfigKey);

fields!(where['a] ConfigLevels<'a> { told: Option<&'a BTreeMap<String, ReportedConfig>>, image: Option<&'a
    MetadataImage>, broker_id: Option<i32>, named: Option<&'a BTreeMap<String, String>>, server_properties: &'a
    BTreeMap<String, String>, moment: ConfigMoment });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for ConfigLevels<'a> {});

variants!(ConfigMoment { Boot, Running });
alias!(krescue::cluster::ConfigPhase = ConfigMoment);
implements!(ConfigMoment: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

variants!(ConfigSource { Topic, Broker, AllBrokers, Static, Default, WhatIf });
implements!(ConfigSource: Auto + Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd);

variants!(ConfigUnit { Same, Minutes, Hours });
implements!(ConfigUnit: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(ConfigUnit::factor => fn(ConfigUnit) -> i64);

fields!(EffectiveSetting { name: String, in_force: LeveledValue, behind: Vec<LeveledValue> });
implements!(EffectiveSetting: Auto + Clone + Debug + Eq + PartialEq);

variants!(FoldError { TooSmall { position: u64, size: i32 }, NoFooter, Corrupt { position: u64 } });
implements!(FoldError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

variants!(FoldFinding { Undecodable { offset: Offset, error: Option<FormatError> }, UnknownRecord { offset: Offset,
    kind: RecordType }, Gap { from: Offset, to: Offset }, Dangling { offset: Offset } });
implements!(FoldFinding: Auto + Clone + Debug + Display + Eq + PartialEq);

fields!(FoldedDir { image: MetadataImage, snapshot: Option<String>, deleted_topics: BTreeMap<Uuid, String>, findings:
    Vec<FoldFinding>, findings_left_out: u64, voters: Option<Vec<Voter>>, kraft_version: Option<i16>, given_up:
    Vec<(String, FoldError)> });
implements!(FoldedDir: Auto + Clone + Debug + PartialEq);

implements!(FollowedDir: Auto + Debug + Default);
compiles!(fn pin<'this, E>(this: &'this mut FollowedDir, names: &[String], read: impl FnMut(&str, u64, usize) ->
    Result<Vec<u8>, E>) -> Result<Option<&'this MetadataImage>, E> { FollowedDir::advance::<E>(this, names, read) });

implements!(ImageFold: Auto + Clone + Debug + Default);
signature!(ImageFold::deleted_topics => for<'this> fn(&'this ImageFold) -> &'this BTreeMap<Uuid, String>);
signature!(ImageFold::end_snapshot => fn(&mut ImageFold, Offset, LeaderEpoch) -> bool);
signature!(ImageFold::findings => for<'this> fn(&'this ImageFold) -> (&'this [FoldFinding], u64));
signature!(ImageFold::finish => fn(ImageFold) -> MetadataImage);
signature!(ImageFold::image => for<'this> fn(&'this ImageFold) -> &'this MetadataImage);
signature!(ImageFold::log_batch => fn(&mut ImageFold, &Batch<'_>));
signature!(ImageFold::new => fn() -> ImageFold);
signature!(ImageFold::quorum => for<'this> fn(&'this ImageFold) -> (Option<&'this [Voter]>, Option<i16>));
signature!(ImageFold::snapshot_batch => fn(&mut ImageFold, &Batch<'_>));
signature!(ImageFold::up_to => fn(Offset) -> ImageFold);

fields!(InvalidConfig { key: &'static str, value: String, origin: ConfigSource });
implements!(InvalidConfig: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

fields!(LeveledValue { value: String, source: ConfigSource, key: String });
implements!(LeveledValue: Auto + Clone + Debug + Eq + PartialEq);

fields!(LogConfig { index_interval_bytes: LogConfigValue<i32>, segment_index_bytes: LogConfigValue<i32>, segment_bytes:
    LogConfigValue<i32>, preallocate: LogConfigValue<bool>, segment_ms: LogConfigValue<i64>, segment_jitter_ms:
    LogConfigValue<i64>, retention_ms: LogConfigValue<i64>, retention_bytes: LogConfigValue<i64>, local_retention_ms:
    LogConfigValue<i64>, local_retention_bytes: LogConfigValue<i64>, file_delete_delay_ms: LogConfigValue<i64>,
    cleanup_policy: LogConfigValue<CleanupPolicy>, min_insync_replicas: LogConfigValue<i32>, delete_retention_ms:
    LogConfigValue<i64>, min_compaction_lag_ms: LogConfigValue<i64>, max_compaction_lag_ms: LogConfigValue<i64>,
    min_cleanable_dirty_ratio: LogConfigValue<f64>, remote_storage_enable: LogConfigValue<bool>,
    remote_log_copy_disable: LogConfigValue<bool> });
implements!(LogConfig: Auto + Clone + Copy + Debug + Default + PartialEq);
signature!(LogConfig::resolve => fn(&str, &ConfigLevels<'_>) -> Result<LogConfig, InvalidConfig>);

fields!(where[T] LogConfigValue<T> { value: T, source: ConfigSource, key: &'static str });
compiles!(trait Pinned: Clone {} impl<T: Clone> Pinned for LogConfigValue<T> {});
compiles!(trait Pinned: Eq {} impl<T: Eq> Pinned for LogConfigValue<T> {});
compiles!(trait Pinned: PartialEq {} impl<T: PartialEq> Pinned for LogConfigValue<T> {});
compiles!(trait Pinned: Debug {} impl<T: Debug> Pinned for LogConfigValue<T> {});
compiles!(trait Pinned: Copy {} impl<T: Copy> Pinned for LogConfigValue<T> {});
compiles!(trait Pinned: Send {} impl<T> Pinned for LogConfigValue<T> where T: Send {});
compiles!(trait Pinned: Sync {} impl<T> Pinned for LogConfigValue<T> where T: Sync {});
compiles!(trait Pinned: Unpin {} impl<T> Pinned for LogConfigValue<T> where T: Unpin {});
compiles!(trait Pinned: RefUnwindSafe {} impl<T> Pinned for LogConfigValue<T> where T: RefUnwindSafe {});
compiles!(trait Pinned: UnwindSafe {} impl<T> Pinned for LogConfigValue<T> where T: UnwindSafe {});

fields!(MetadataImage { next_offset: Offset, epoch: LeaderEpoch, timestamp: Timestamp, voters: Vec<i32>; .. });
implements!(MetadataImage: Auto + Clone + Debug + Default + PartialEq);
signature!(MetadataImage::broker => for<'this> fn(&'this MetadataImage, i32) -> Option<&'this BrokerImage>);
signature!(MetadataImage::broker_config => for<'this> fn(&'this MetadataImage, Option<i32>, &str) -> Option<&'this
    str>);
compiles!(fn pin<'this>(this: &'this MetadataImage, id: Option<i32>) -> impl Iterator<Item = (&'this str, &'this str)> {
    MetadataImage::broker_configs(this, id) });
compiles!(fn pin<'this>(this: &'this MetadataImage) -> impl ExactSizeIterator<Item = (i32, &'this BrokerImage)> {
    MetadataImage::brokers(this) });
signature!(MetadataImage::feature => fn(&MetadataImage, &str) -> Option<i16>);
compiles!(fn pin<'this>(this: &'this MetadataImage) -> impl ExactSizeIterator<Item = (&'this str, i16)> {
    MetadataImage::features(this) });
signature!(MetadataImage::partition => for<'this> fn(&'this MetadataImage, &TopicPartition) -> Option<&'this
    PartitionImage>);
compiles!(fn pin<'this>(this: &'this MetadataImage) -> impl ExactSizeIterator<Item = (&'this QuotaEntity, &'this
    BTreeMap<String, f64>)> { MetadataImage::quotas(this) });
signature!(MetadataImage::topic => for<'this> fn(&'this MetadataImage, &str) -> Option<&'this TopicImage>);
signature!(MetadataImage::topic_config => for<'this> fn(&'this MetadataImage, &str, &str) -> Option<&'this str>);
compiles!(fn pin<'this>(this: &'this MetadataImage, name: &str) -> impl Iterator<Item = (&'this str, &'this str)> {
    MetadataImage::topic_configs(this, name) });
signature!(MetadataImage::topic_name => for<'this> fn(&'this MetadataImage, Uuid) -> Option<&'this str>);
compiles!(fn pin<'this>(this: &'this MetadataImage) -> impl Iterator<Item = (&'this str, &'this TopicImage)> {
    MetadataImage::topics(this) });

fields!(NodeMetadata { as_of: Option<(Offset, Timestamp)>, features: BTreeMap<String, i16>, quorum:
    Option<Result<QuorumState, String>>, voters: Option<(Vec<i32>, VotersSource)>, bootstrap: Option<Bootstrap> });
implements!(NodeMetadata: Auto + Clone + Debug + Eq + PartialEq);

fields!(PartitionImage { replicas: BrokerIds, isr: BrokerIds, leader: Option<i32>, leader_epoch: LeaderEpoch,
    partition_epoch: i32, directories: DirectoryIds, elr: BrokerIds, last_known_elr: BrokerIds });
implements!(PartitionImage: Auto + Clone + Debug + Eq + PartialEq);

implements!(Partitions: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Partitions::get => for<'this> fn(&'this Partitions, i32) -> Option<&'this PartitionImage>);
signature!(Partitions::numbered => for<'this> fn(&'this Partitions) -> &'this [(i32, PartitionImage)]);
compiles!(fn pin<'this>(this: &'this Partitions) -> impl ExactSizeIterator<Item = &'this PartitionImage> {
    Partitions::values(this) });

fields!(ReportedConfig { value: String, source: ConfigSource });
alias!(krescue::cluster::ToldConfig = ReportedConfig);
implements!(ReportedConfig: Auto + Clone + Debug + Eq + PartialEq);

implements!(SettingsTable: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(SettingsTable::new => fn(&ConfigLevels<'_>, BTreeMap<String, BTreeMap<String, String>>, BTreeMap<String,
    BTreeMap<String, ReportedConfig>>) -> SettingsTable);
signature!(SettingsTable::of => fn(&SettingsTable, &str) -> Vec<EffectiveSetting>);

fields!(TopicImage { topic_id: Uuid, partitions: Partitions });
implements!(TopicImage: Auto + Clone + Debug + Eq + PartialEq);

variants!(VotersSource { Records, QuorumState, Config });
implements!(VotersSource: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(VotersSource::label => fn(VotersSource) -> &'static str);
signature!(VotersSource::words => fn(VotersSource) -> &'static str);

signature!(krescue::cluster::features => fn(&MetadataImage) -> BTreeMap<String, i16>);

compiles!(fn pin<E>(names: &[String], high_watermark: Option<Offset>, read: impl FnMut(&str, u64, usize) ->
    Result<Vec<u8>, E>) -> Result<Option<FoldedDir>, E> { krescue::cluster::fold_dir::<E>(names, high_watermark, read)
    });

signature!(krescue::cluster::misplaced_broker_keys => fn(Option<&MetadataImage>, Option<i32>, &BTreeMap<String, String>)
    -> Vec<String>);

signature!(krescue::cluster::misplaced_keys => fn(&str, &ConfigLevels<'_>, KafkaVersion) -> Vec<String>);
