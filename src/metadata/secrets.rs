//! Decides which records of the metadata log may be shown. Configs, SCRAM credentials and tokens can hold secrets.

use super::ConfigKey;
use crate::format::harmless::redacted_setting;
use crate::format::metadata_record::{MetadataRecord, RecordType};
use crate::format::{Cursor, FormatError};

const DELEGATION_TOKEN: u32 = 10;
const SCRAM_CREDENTIAL: u32 = 11;

/// Returns the value of a dynamic config of a topic or a broker, as it may be shown.
pub(crate) fn redacted_config_value<'a>(key: &'a str, value: &'a str) -> &'a str {
    // Kafka's topic settings hold no secrets. Those of Confluent Server are not known.
    let is_topic_setting = ConfigKey::why_not_a_topic_key(key).is_none() && !key.starts_with("confluent.");
    if is_topic_setting { value } else { redacted_setting(key, value).1 }
}

/// Checks whether the bytes of a record of the metadata log may be shown. Those of an unknown record may not.
pub(crate) fn is_harmless_record(value: &[u8]) -> bool {
    match MetadataRecord::decode(value) {
        Ok(MetadataRecord::Config(config)) => {
            config.value.is_none_or(|value| redacted_config_value(&config.key, &value) == value)
        }
        Ok(MetadataRecord::Other(kind)) => {
            !kind.is_unknown() && ![DELEGATION_TOKEN, SCRAM_CREDENTIAL].contains(&kind.key)
        }
        Ok(_) => true,
        Err(_) => false,
    }
}

/// Checks whether bytes of unknown origin are exactly a config record or a SCRAM credential of a metadata log.
pub(crate) fn is_config_or_credential(value: &[u8]) -> bool {
    match MetadataRecord::decode(value) {
        Ok(MetadataRecord::Config(_)) => true,
        Ok(MetadataRecord::Other(RecordType { key: SCRAM_CREDENTIAL, .. })) => skip_credential(value).is_ok(),
        _ => false,
    }
}

/// Walks the frame, the user, the mechanism, the salt, the stored key, the server key and the iterations.
fn skip_credential(value: &[u8]) -> Result<(), FormatError> {
    let mut cursor = Cursor::new(value);
    cursor.bytes(3)?;
    cursor.compact_string()?;
    cursor.i8()?;
    for _ in 0..3 {
        cursor.compact_chunks::<1>()?;
    }
    cursor.i32()?;
    cursor.skip_tagged_fields()?;
    cursor.expect_end()
}
