//! The public items of `krescue::terms` at commit `b715774f`. Generated: do not edit.

use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, ParseVersionError, Position, ProducerEpoch, ProducerId,
    Timestamp, TopicPartition, Uuid};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::error::{Error};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::str::{FromStr};

use crate::released::pins::Auto;

items!(krescue: terms);
items!(krescue::terms: KafkaVersion, LeaderEpoch, Offset, ParseVersionError, Position, ProducerEpoch, ProducerId,
    Timestamp, TopicPartition, Uuid);

fields!(KafkaVersion { major: u16, minor: u16, patch: u16 });
implements!(KafkaVersion: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + FromStr<Err =
    ParseVersionError> + Hash + Ord + PartialEq + PartialOrd + Serialize);
constant!(KafkaVersion::NEWEST_KNOWN => KafkaVersion);
constant!(KafkaVersion::OLDEST_KNOWN => KafkaVersion);
signature!(KafkaVersion::is_compared => fn(KafkaVersion) -> bool);
signature!(KafkaVersion::new => fn(u16, u16, u16) -> KafkaVersion);
compiles!(const fn pin(major: u16, minor: u16, patch: u16) -> KafkaVersion { KafkaVersion::new(major, minor, patch) });

fields!(LeaderEpoch { 0: i32 });
signature!(krescue::terms::LeaderEpoch => fn(i32) -> LeaderEpoch);
implements!(LeaderEpoch: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);

fields!(Offset { 0: i64 });
signature!(krescue::terms::Offset => fn(i64) -> Offset);
implements!(Offset: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);
constant!(Offset::ZERO => Offset);
signature!(Offset::plus => fn(Offset, i64) -> Offset);

implements!(ParseVersionError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

fields!(Position { 0: u64 });
signature!(krescue::terms::Position => fn(u64) -> Position);
implements!(Position: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);

fields!(ProducerEpoch { 0: i16 });
signature!(krescue::terms::ProducerEpoch => fn(i16) -> ProducerEpoch);
implements!(ProducerEpoch: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);

fields!(ProducerId { 0: i64 });
signature!(krescue::terms::ProducerId => fn(i64) -> ProducerId);
implements!(ProducerId: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);
signature!(ProducerId::is_some => fn(ProducerId) -> bool);

fields!(Timestamp { 0: i64 });
signature!(krescue::terms::Timestamp => fn(i64) -> Timestamp);
implements!(Timestamp: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);
constant!(Timestamp::NONE => Timestamp);
signature!(Timestamp::rfc3339 => fn(Timestamp) -> String);

fields!(TopicPartition { topic: String, partition: i32 });
implements!(TopicPartition: Auto + Clone + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd
    + Serialize);
compiles!(fn pin(topic: impl Into<String>, partition: i32) -> TopicPartition { TopicPartition::new(topic, partition) });

fields!(Uuid { 0: [u8; 16] });
signature!(krescue::terms::Uuid => fn([u8; 16]) -> Uuid);
implements!(Uuid: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);
constant!(Uuid::ZERO => Uuid);
signature!(Uuid::is_reserved => fn(Uuid) -> bool);
signature!(Uuid::parse => fn(&str) -> Option<Uuid>);
