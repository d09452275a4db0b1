//! Fuzz checks for the records of internal topics. The first byte is the length of the key, and the value follows the key.

use krescue::testing::format::connect_record::{SourcePosition, connect_status, connector_config};
use krescue::testing::format::group_record::{ClassicGroupValue, GroupRecordKey, OffsetCommitValue};
use krescue::testing::format::mirror_record::{MirrorCheckpoint, MirrorHeartbeat, OffsetSync};
use krescue::testing::format::transaction_record::transactional_id;
use krescue::testing::ops::fuzzing::remote_log_record;

fn key_and_value(bytes: &[u8]) -> (&[u8], &[u8]) {
    let (length, rest) = bytes.split_first().unwrap_or((&0, &[]));
    rest.split_at(rest.len().min(usize::from(*length)))
}

/// Decodes a record of `__consumer_offsets`, `__transaction_state` or `__remote_log_metadata`.
pub(crate) fn internal_topics(bytes: &[u8]) {
    let (key, value) = key_and_value(bytes);
    let _ = GroupRecordKey::decode(key);
    let _ = OffsetCommitValue::decode(value);
    let _ = ClassicGroupValue::decode(value);
    let _ = transactional_id(key, Some(value));
    remote_log_record(value);
}

/// Decodes a record of MirrorMaker 2 or Connect. What was decoded survives its encoding.
pub(crate) fn mirror_records(bytes: &[u8]) {
    let (key, value) = key_and_value(bytes);
    let value = Some(value).filter(|bytes| !bytes.is_empty());
    if let Ok((_, _, Some(sync))) = OffsetSync::decode(key, value) {
        let (key, value) = sync.encode();
        assert_eq!(OffsetSync::decode(&key, Some(&value)).unwrap().2, Some(sync));
    }
    if let Ok((_, Some(checkpoint))) = MirrorCheckpoint::decode(key, value) {
        let (key, value) = checkpoint.encode();
        let (_, again) = MirrorCheckpoint::decode(&key, Some(&value)).unwrap();
        assert_eq!(again, Some(checkpoint));
    }
    if let Ok(Some(heartbeat)) = MirrorHeartbeat::decode(key, value) {
        let (key, value) = heartbeat.encode();
        assert_eq!(MirrorHeartbeat::decode(&key, Some(&value)), Ok(Some(heartbeat)));
    }
    let _ = SourcePosition::parse(key, value);
    let _ = connector_config(key, value);
    let _ = connect_status(key, value);
}
