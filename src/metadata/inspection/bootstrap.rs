//! Reads `bootstrap.checkpoint` as Kafka does at every startup: without comparing checksums.

use crate::format::batch::{FrameEnd, frame};
use crate::format::control_record::ControlType;
use crate::format::metadata_record::MetadataRecord;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{HEADER_LEN, UncheckedBatch};
use crate::metadata::release_support::{METADATA_VERSION, is_vendor_feature};
use crate::terms::limits;

/// The file in which `kafka-storage.sh format` stores the initial feature levels, up to Kafka 4.3.
pub(crate) const BOOTSTRAP_FILE: &str = "bootstrap.checkpoint";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BootstrapContents {
    Readable {
        metadata_version: i16,
        /// The position of the first batch whose checksum is wrong.
        corrupt_at: Option<u64>,
    },
    /// Kafka cannot parse the batch at this position.
    Malformed {
        position: u64,
    },
    NoMetadataVersion,
    /// A record sets a feature of another distribution, whose rules for this file are unknown.
    HasVendorFeature,
}

#[derive(Default)]
struct BootstrapFeatures {
    metadata_version: Option<i16>,
    has_vendor_feature: bool,
}

pub(crate) fn inspect_bootstrap(bytes: &[u8]) -> BootstrapContents {
    let mut features = BootstrapFeatures::default();
    let contents = read_batches(bytes, &mut features);
    if features.has_vendor_feature { BootstrapContents::HasVendorFeature } else { contents }
}

fn read_batches(bytes: &[u8], features: &mut BootstrapFeatures) -> BootstrapContents {
    let mut corrupt_at = None;
    let mut rest = bytes;
    loop {
        let position = (bytes.len() - rest.len()) as u64;
        let malformed = BootstrapContents::Malformed { position };
        match frame(rest, rest.len() as u64) {
            Err(FrameEnd::EndOfLog) => break,
            Ok(frame) if !frame.is_legacy() => {}
            _ => return malformed,
        }
        let Ok((batch, remainder)) = UncheckedBatch::split_first(rest) else {
            return malformed;
        };
        let payload = rest.get(HEADER_LEN..rest.len() - remainder.len());
        if read_batch(&batch, payload.unwrap_or_default(), features).is_none() {
            return malformed;
        }
        if batch.check_crc().is_err() {
            corrupt_at.get_or_insert(position);
        }
        rest = remainder;
    }
    features.metadata_version.map_or(BootstrapContents::NoMetadataVersion, |metadata_version| {
        BootstrapContents::Readable { metadata_version, corrupt_at }
    })
}

/// Decodes each record of a batch. Returns `None` if one is malformed.
fn read_batch(batch: &UncheckedBatch<'_>, payload: &[u8], features: &mut BootstrapFeatures) -> Option<()> {
    let header = batch.header();
    let plain = plain_records(header, payload, limits::BOOTSTRAP_CHECKPOINT.len()).ok()?;
    for record in Records::new(header, &plain) {
        let record = record.ok()?;
        if header.attributes.is_control() {
            match ControlType::decode_key(record.key?).ok()? {
                ControlType::Abort | ControlType::Commit | ControlType::Unknown(_) => return None,
                _ => continue,
            }
        }
        match MetadataRecord::decode(record.value?).ok()? {
            MetadataRecord::FeatureLevel { name, level } if name == METADATA_VERSION => {
                features.metadata_version = Some(level);
            }
            MetadataRecord::FeatureLevel { name, .. } => features.has_vendor_feature |= is_vendor_feature(&name),
            MetadataRecord::Other(kind) if kind.is_unknown() => return None,
            _ => {}
        }
    }
    Some(())
}
