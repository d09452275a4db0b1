//! Decoders never panic on any input, and decoded values encode back to the same bytes.

use krescue::testing::format::batch::frame;
use krescue::testing::format::checksum::crc32c;
use krescue::testing::format::clean_shutdown::parse_broker_epoch;
use krescue::testing::format::compression::{Compression, Lz4Header, decompress};
use krescue::testing::format::control_record::decode_end_txn_marker;
use krescue::testing::format::file_name::{DirName, PartitionFile, leading_offset, segment_file_name};
use krescue::testing::format::leader_epoch_checkpoint;
use krescue::testing::format::legacy_message::{MessageSet, base_offset};
use krescue::testing::format::meta_properties::MetaProperties;
use krescue::testing::format::metadata_record::{
    MetadataRecord, decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters,
};
use krescue::testing::format::offset_checkpoint::OffsetCheckpoint;
use krescue::testing::format::partition_metadata::PartitionMetadataFile;
use krescue::testing::format::producer_snapshot::{decode, encode};
use krescue::testing::format::properties::Properties;
use krescue::testing::format::quorum_state::QuorumState;
use krescue::testing::format::record::{Records, plain_records};
use krescue::testing::format::record_batch::{BatchHeader, HEADER_LEN, UncheckedBatch, crc_matches};
use krescue::testing::format::{offset_index, time_index, txn_index};
use krescue::testing::metadata::fold_metadata_dir;

/// Checks that no frame extends past the end of the input.
pub(crate) fn batch_framing(bytes: &[u8]) {
    let mut position = 0;
    while let Ok(framed) = frame(&bytes[position..], (bytes.len() - position) as u64) {
        position += usize::try_from(framed.size).unwrap();
        assert!(position <= bytes.len());
    }
}

/// Decodes a batch of magic 2 with its records and their headers.
pub(crate) fn record_batch(bytes: &[u8]) {
    if let Some(header) = BatchHeader::decode(bytes) {
        assert_eq!(header.encode(), bytes[..HEADER_LEN]);
        if let Ok(plain) = plain_records(&header, &bytes[HEADER_LEN..], 1 << 20) {
            // A record takes at least one byte.
            let records = Records::new(&header, &plain).take(plain.len() + 2);
            for record in records.flatten() {
                assert_eq!(record.headers().count(), record.header_count());
            }
        }
    }
    if let Ok((batch, rest)) = UncheckedBatch::split_first(bytes) {
        let whole = &bytes[..bytes.len() - rest.len()];
        assert_eq!(batch.check_crc().is_ok(), crc_matches(whole));
    }
}

/// Decodes a transaction marker.
pub(crate) fn control_record(bytes: &[u8]) {
    let _ = decode_end_txn_marker(bytes);
}

/// Decodes messages of magic 0 and 1, including compressed wrappers.
pub(crate) fn legacy_message(bytes: &[u8]) {
    if let Ok(set) = MessageSet::decode(bytes, 1 << 20) {
        let messages: Vec<_> = set.messages().collect();
        assert_eq!(base_offset(bytes, 1 << 20), Ok(messages[0].offset));
    }
}

/// Decompresses with the codec that the first byte selects, under a size limit.
pub(crate) fn compression(bytes: &[u8]) {
    let Some((choice, bytes)) = bytes.split_first() else {
        return;
    };
    let header = if choice & 0x80 == 0 { Lz4Header::Checked } else { Lz4Header::Unreliable };
    if let Ok(codec) = Compression::from_id(choice & 7)
        && let Ok(plain) = decompress(codec, header, bytes, 1 << 20)
    {
        assert!(plain.len() <= 1 << 20);
    }
}

/// Decodes the offset, time and transaction indexes.
pub(crate) fn indexes(bytes: &[u8]) {
    let entries: Vec<_> = offset_index::decode(bytes).collect();
    assert!(bytes.starts_with(&offset_index::encode(&entries)));
    let entries: Vec<_> = time_index::decode(bytes).collect();
    assert!(bytes.starts_with(&time_index::encode(&entries)));
    let entries: Vec<_> = txn_index::decode(bytes).collect();
    assert!(bytes.starts_with(&txn_index::encode(&entries)));
}

/// Decodes a producer snapshot, also with a corrected checksum.
pub(crate) fn producer_snapshot(bytes: &[u8]) {
    let mut bytes = bytes.to_vec();
    let _ = decode(&bytes);
    // With a valid checksum the decoder reaches the entries.
    if bytes.len() >= 10 {
        let crc = crc32c(&bytes[6..]).to_be_bytes();
        bytes[..2].copy_from_slice(&[0, 1]);
        bytes[2..6].copy_from_slice(&crc);
        if let Ok(entries) = decode(&bytes) {
            assert_eq!(decode(&encode(&entries)), Ok(entries));
        }
    }
}

/// Parses offset and leader epoch checkpoints.
pub(crate) fn checkpoints(bytes: &[u8]) {
    if let Ok(checkpoint) = OffsetCheckpoint::parse(bytes) {
        assert_eq!(OffsetCheckpoint::parse(&checkpoint.encode()), Ok(checkpoint));
    }
    if let Ok(entries) = leader_epoch_checkpoint::parse(bytes) {
        let encoded = leader_epoch_checkpoint::encode(&entries);
        assert_eq!(leader_epoch_checkpoint::parse(&encoded), Ok(entries));
    }
}

/// Parses a Java properties file.
pub(crate) fn properties(bytes: &[u8]) {
    let _ = Properties::parse(bytes);
    if let Ok(meta) = MetaProperties::parse(bytes) {
        let back = MetaProperties::parse(&meta.encode("today"));
        // A cluster id with characters outside Latin-1 changes when it is read back, as in Kafka.
        if meta.cluster_id.as_deref().is_none_or(str::is_ascii) {
            assert_eq!(back, Ok(meta));
        }
    }
}

/// Parses the clean-shutdown marker, the quorum state and `partition.metadata`.
pub(crate) fn small_files(bytes: &[u8]) {
    let _ = parse_broker_epoch(bytes);
    let _ = QuorumState::parse(bytes);
    if let Ok(metadata) = PartitionMetadataFile::parse(bytes) {
        assert_eq!(PartitionMetadataFile::parse(&metadata.encode()), Ok(metadata));
    }
}

/// Parses file and directory names.
pub(crate) fn file_names(bytes: &[u8]) {
    let Ok(name) = std::str::from_utf8(bytes) else {
        return;
    };
    let _ = DirName::parse(name);
    if let PartitionFile::Segment { offset, kind } = PartitionFile::parse(name) {
        assert_eq!(leading_offset(name), Some(offset));
        let written = segment_file_name(offset, kind);
        assert_eq!(PartitionFile::parse(&written), PartitionFile::Segment { offset, kind });
    }
}

/// Decodes a KRaft metadata record.
pub(crate) fn metadata_record(bytes: &[u8]) {
    let _ = decode_kraft_version(bytes);
    let _ = decode_voters(bytes);
    let _ = decode_leader_change(bytes);
    let _ = decode_snapshot_header(bytes);
    if MetadataRecord::decode(bytes).is_ok() {
        assert!(MetadataRecord::decode_type(bytes).is_ok());
    }
}

/// Builds the image from a metadata log and a snapshot.
pub(crate) fn metadata_image(bytes: &[u8]) {
    let (snapshot, log) = bytes.split_at(bytes.len() / 2);
    fold(snapshot, log);
    let whole = super::sealed(bytes);
    fold(&whole, &[]);
    fold(&[], &whole);
}

fn fold(snapshot: &[u8], log: &[u8]) {
    let names = ["00000000000000000000.log".to_owned(), "00000000000000000007-0000000001.checkpoint".to_owned()];
    let folded = fold_metadata_dir(&names, None, |name, position, count| {
        let file = if name.contains('-') { snapshot } else { log };
        let from = usize::try_from(position).map_or(&[][..], |at| file.get(at..).unwrap_or_default());
        Ok::<_, ()>(from[..count.min(from.len())].to_vec())
    });
    assert!(folded.is_ok());
}
