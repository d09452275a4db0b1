//! `quorum-state` of a KRaft node: its vote.
//!
//! ```text
//! version 0: {"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,
//!             "currentVoters":[{"voterId":1}],"data_version":0}
//! version 1: {"leaderId":1,"leaderEpoch":2,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA",
//!             "data_version":1}
//! ```
//!
//! One line of JSON. It holds no high watermark: `appliedOffset` was always 0.

use serde_json::Value;

use crate::format::java;
use crate::terms::{LeaderEpoch, Uuid};

/// The vote of a KRaft node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumState {
    /// The layout, 0 or 1.
    pub data_version: i16,
    /// The leader that the node knows, or −1 if there is none.
    pub leader_id: i32,
    /// The node's current epoch.
    pub leader_epoch: LeaderEpoch,
    /// The node that this one voted for, or −1 if it has not voted.
    pub voted_id: i32,
    /// The log dir of that voter; from version 1 on.
    pub voted_directory_id: Option<Uuid>,
    /// The voters; in version 0 only.
    pub current_voters: Vec<i32>,
}

/// The reason why a node cannot read its vote. The node then does not start.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QuorumStateError {
    /// The first line is not a JSON object.
    #[error("quorum-state is not a JSON object")]
    NotAnObject,
    /// `data_version` is missing or unknown.
    #[error("quorum-state has data_version {0:?}")]
    DataVersion(Option<i64>),
    /// A field is missing or of another type.
    #[error("quorum-state has no valid {0}")]
    Field(&'static str),
}

impl QuorumState {
    /// Returns the file of a node that has not voted in `epoch`. Every KRaft release reads this layout.
    pub(crate) fn encode_without_vote(epoch: LeaderEpoch, leader: Option<i32>) -> Vec<u8> {
        let state = serde_json::json!({
            "clusterId": "",
            "leaderId": leader.unwrap_or(-1),
            "leaderEpoch": epoch.0,
            "votedId": -1,
            "appliedOffset": 0,
            "currentVoters": [],
            "data_version": 0,
        });
        state.to_string().into_bytes()
    }

    pub fn parse(bytes: &[u8]) -> Result<Self, QuorumStateError> {
        let line = bytes.split(|byte| matches!(byte, b'\n' | b'\r')).next().unwrap_or_default();
        let value: Value = serde_json::from_slice(line).map_err(|_| QuorumStateError::NotAnObject)?;
        if !value.is_object() {
            return Err(QuorumStateError::NotAnObject);
        }
        let data_version = match value.get("data_version").and_then(Value::as_i64) {
            Some(0) => 0,
            Some(1) => 1,
            other => return Err(QuorumStateError::DataVersion(other)),
        };
        let voted_directory_id = if data_version == 0 { None } else { Some(uuid(&value, "votedDirectoryId")?) };
        let state = Self {
            data_version,
            leader_id: i32_field(&value, "leaderId")?,
            leader_epoch: LeaderEpoch(i32_field(&value, "leaderEpoch")?),
            voted_id: i32_field(&value, "votedId")?,
            voted_directory_id,
            current_voters: voters(&value)?,
        };
        // Kafka requires these fields in version 0, even those that it does not use.
        let missing = ["clusterId", "appliedOffset", "currentVoters"]
            .into_iter()
            .find(|name| data_version == 0 && value.get(name).is_none());
        missing.map_or(Ok(state), |name| Err(QuorumStateError::Field(name)))
    }
}

fn i32_field(value: &Value, name: &'static str) -> Result<i32, QuorumStateError> {
    let number = value.get(name).and_then(Value::as_i64);
    number.and_then(|number| number.try_into().ok()).ok_or(QuorumStateError::Field(name))
}

fn uuid(value: &Value, name: &'static str) -> Result<Uuid, QuorumStateError> {
    value.get(name).and_then(Value::as_str).and_then(java::parse_uuid).ok_or(QuorumStateError::Field(name))
}

fn voters(value: &Value) -> Result<Vec<i32>, QuorumStateError> {
    match value.get("currentVoters") {
        None | Some(Value::Null) => Ok(vec![]),
        Some(Value::Array(voters)) => voters.iter().map(|voter| i32_field(voter, "voterId")).collect(),
        Some(_) => Err(QuorumStateError::Field("currentVoters")),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn both_layouts_are_read() {
        let old = br#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1},{"voterId":3}],"data_version":0}"#;
        let old = QuorumState::parse(old).unwrap();
        assert_eq!((old.leader_id, old.leader_epoch, old.voted_id), (1, LeaderEpoch(2), -1));
        assert_eq!(old.current_voters, [1, 3]);
        let new = br#"{"leaderId":-1,"leaderEpoch":2,"votedId":1,"votedDirectoryId":"J8aAPcfLQt2bqs1JT_rMgQ","data_version":1}"#;
        let new = QuorumState::parse(new).unwrap();
        assert_eq!(new.voted_directory_id, Uuid::parse("J8aAPcfLQt2bqs1JT_rMgQ"));
    }

    #[test]
    fn what_kafka_does_not_read_is_an_error() {
        for (text, error) in [
            ("", QuorumStateError::NotAnObject),
            ("[]", QuorumStateError::NotAnObject),
            ("{}", QuorumStateError::DataVersion(None)),
            (r#"{"data_version":2}"#, QuorumStateError::DataVersion(Some(2))),
            (r#"{"data_version":0}"#, QuorumStateError::Field("leaderId")),
            (
                r#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"currentVoters":[],"data_version":0}"#,
                QuorumStateError::Field("appliedOffset"),
            ),
        ] {
            assert_eq!(QuorumState::parse(text.as_bytes()), Err(error), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_are_parsed_without_a_panic(bytes: Vec<u8>) {
            let _ = QuorumState::parse(&bytes);
        }
    }
}
