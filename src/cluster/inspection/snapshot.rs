//! Loads a metadata snapshot as Kafka does, and checks its header, checksums and footer.

use super::loader::Loader;
use super::walk::{Item, walk};
use super::{BadKind, SnapshotFile};
use crate::format::control_record::ControlType;
use crate::format::record::Records;
use crate::format::record_batch::{Batch, MAGIC};

/// The size of the batch that holds the footer.
pub(super) const FOOTER_BATCH_BYTES: u64 = 75;

/// What is wrong with a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SnapshotFault {
    /// The file has no bytes.
    Empty,
    /// The file does not begin with a snapshot header.
    NoHeader,
    /// A batch is invalid, and Kafka fails on it.
    Corrupt(BadKind),
    /// The records end before the footer. Kafka loads those that are there and reports no error.
    Incomplete,
    /// Only the footer is cut short, or stray bytes follow it. Kafka loads every record.
    RaggedEnd,
}

/// The first fault of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotDamage {
    pub(crate) position: u64,
    pub(crate) fault: SnapshotFault,
}

/// Loads `snapshot` up to its first fault, and returns that fault.
pub(super) fn load<E>(
    snapshot: &SnapshotFile,
    loader: &mut Loader,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<SnapshotDamage>, E> {
    let mut damage = None;
    let mut has_footer = false;
    let read = |position, count| read(&snapshot.name, position, count);
    walk(snapshot.bytes, read, |position, item| {
        let fault = match item {
            _ if damage.is_some() => return,
            Item::Batch(batch) if batch.header().magic != MAGIC => {
                SnapshotFault::Corrupt(BadKind::Magic(batch.header().magic))
            }
            Item::Batch(batch) if position == 0 && control_type(batch) != Some(ControlType::SnapshotHeader) => {
                SnapshotFault::NoHeader
            }
            Item::Batch(batch) => {
                has_footer = control_type(batch) == Some(ControlType::SnapshotFooter);
                return loader.snapshot_batch(&snapshot.name, position, batch);
            }
            Item::Bad(bad) if !bad.looks_like_end => SnapshotFault::Corrupt(bad.kind),
            Item::Bad(_) if position == 0 => SnapshotFault::NoHeader,
            Item::Bad(bad) => {
                let is_footer = bad.batch_bytes == Some(FOOTER_BATCH_BYTES) && position + bad.len == snapshot.bytes;
                if has_footer || is_footer { SnapshotFault::RaggedEnd } else { SnapshotFault::Incomplete }
            }
        };
        damage = Some(SnapshotDamage { position, fault });
    })?;
    loader.fold.end_snapshot(snapshot.end_offset, snapshot.epoch);
    let position = snapshot.bytes;
    let fault = if position == 0 { SnapshotFault::Empty } else { SnapshotFault::Incomplete };
    Ok(damage.or((!has_footer).then_some(SnapshotDamage { position, fault })))
}

/// Returns the type of the first record of a control batch.
fn control_type(batch: &Batch<'_>) -> Option<ControlType> {
    if !batch.header().attributes.is_control() {
        return None;
    }
    let record = Records::new(batch.header(), batch.payload()).next()?.ok()?;
    ControlType::decode_key(record.key?).ok()
}
