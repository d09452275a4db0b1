//! Decodes the fields of partition records that are set only during a reassignment or after an unclean election.

use super::BrokerIds;
use crate::format::cursor::{Cursor, FormatError};

/// An unfinished change of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Transition {
    pub(crate) removing: BrokerIds,
    pub(crate) adding: BrokerIds,
    /// Whether the leader was elected uncleanly and has not confirmed its recovery.
    pub(crate) is_recovering: bool,
}

impl Transition {
    /// Reads the value of a `PartitionRecord`.
    pub(crate) fn of_partition(value: &[u8]) -> Result<Self, FormatError> {
        let (mut cursor, version) = after_partition_id(value)?;
        // The replicas and the ISR come first.
        ids(&mut cursor)?;
        ids(&mut cursor)?;
        let mut this = Self {
            removing: ids(&mut cursor)?.unwrap_or_default(),
            adding: ids(&mut cursor)?.unwrap_or_default(),
            is_recovering: false,
        };
        // The leader and both epochs follow.
        cursor.bytes(12)?;
        if version > 0 {
            cursor.compact_chunks::<16>()?;
        }
        cursor.tagged_fields(|tag, field| {
            this.is_recovering |= tag == 0 && field.i8()? == 1;
            Ok(())
        })?;
        Ok(this)
    }

    /// Applies the value of a `PartitionChangeRecord`.
    pub(crate) fn change(&mut self, value: &[u8]) -> Result<(), FormatError> {
        after_partition_id(value)?.0.tagged_fields(|tag, field| {
            match tag {
                3 => self.removing = ids(field)?.unwrap_or_else(|| self.removing.clone()),
                4 => self.adding = ids(field)?.unwrap_or_else(|| self.adding.clone()),
                5 => match field.i8()? {
                    -1 => {}
                    state => self.is_recovering = state == 1,
                },
                _ => {}
            }
            Ok(())
        })
    }
}

/// Skips the frame, the partition number and the topic id. Also returns the record's version.
fn after_partition_id(value: &[u8]) -> Result<(Cursor<'_>, u32), FormatError> {
    let mut cursor = Cursor::new(value);
    cursor.unsigned_varint()?;
    cursor.unsigned_varint()?;
    let version = cursor.unsigned_varint()?;
    cursor.bytes(20)?;
    Ok((cursor, version))
}

fn ids(cursor: &mut Cursor<'_>) -> Result<Option<BrokerIds>, FormatError> {
    let stored = cursor.compact_nullable_chunks::<4>()?;
    Ok(stored.map(|ids| ids.iter().copied().map(i32::from_be_bytes).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::metadata_record::{MetadataRecord, encode};
    use crate::format::testing::hex;

    const ID: &str = "00000002 00112233445566778899aabbccddeeff";

    #[test]
    fn a_partition_with_every_field_is_encoded_as_it_was_read() {
        let directory = "ffeeddccbbaa99887766554433221100";
        let value = hex(&format!(
            "01 03 02 {ID} 03 00000001 00000002 02 00000001 02 00000001 02 00000002 00000001 00000003 00000004 \
             03 {directory} {directory} 03 00 01 01 01 05 02 00000002 02 05 02 00000001"
        ));
        let Ok(MetadataRecord::Partition(record)) = MetadataRecord::decode(&value) else {
            panic!("no partition");
        };
        let transition = Transition::of_partition(&value).unwrap();
        assert_eq!((&*transition.removing, &*transition.adding), (&[1][..], &[2][..]));
        assert_eq!(encode::partition(&record, &transition), value);
    }

    #[test]
    fn a_change_replaces_only_its_own_fields() {
        let mut transition = Transition::default();
        let mut change = |tags: &str| {
            transition.change(&hex(&format!("01 05 00 {ID} {tags}"))).unwrap();
            (transition.adding.to_vec(), transition.is_recovering)
        };
        assert_eq!(change("02 04 05 02 00000007 05 01 01"), (vec![7], true));
        assert_eq!(change("00"), (vec![7], true));
        assert_eq!(change("02 04 01 01 05 01 00"), (vec![], false));
    }
}
