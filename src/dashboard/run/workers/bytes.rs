//! Reads the bytes at the position of a finding for the Recovery pane, and decodes the batch header or index entry
//! there.

use std::path::{Path, PathBuf};

use crate::dashboard::panes::recovery::state::detail::{BytesView, DecodedField};
use crate::disk::{DiskAction, DiskError, ReadAt, RealStorage, Storage as _};
use crate::format::checksum::crc32c;
use crate::format::file_name::DirName;
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::format::{offset_index, time_index};
use crate::terms::{Position, limits};

const BYTES_BEFORE: u64 = 16;
const BYTES_AFTER: u64 = 112;
/// The checksum of a batch covers its bytes from this position on.
const CRC_START: usize = 21;
/// The `batchLength` of a batch without records: its header, less the base offset and the length itself.
const MIN_BATCH_LENGTH: i32 = 49;

/// Reads the bytes around `position`; an error is returned in the view.
pub(crate) fn read_bytes(path: PathBuf, position: Position) -> BytesView {
    let mut view = BytesView { file: path, position, ..BytesView::default() };
    if let Err(error) = read_and_decode(&mut view) {
        view.error = Some(error.message());
    }
    // The bytes may be part of a record. A setting can forbid showing records, and metadata records hold passwords.
    let dir = view.file.parent().and_then(Path::file_name).unwrap_or_default();
    if crate::settings::record_view_ban().is_some() || DirName::parse(&dir.to_string_lossy()).is_cluster_metadata() {
        view.bytes.clear();
    }
    view
}

fn read_and_decode(view: &mut BytesView) -> Result<(), DiskError> {
    let file = RealStorage.open(&view.file)?;
    let file = file.as_ref();
    view.file_len = file.file_len().map_err(DiskError::of(DiskAction::Read, &view.file))?;
    // The dump starts one line earlier, so that the position is the first byte of its line.
    view.start = Position(view.position.0.saturating_sub(BYTES_BEFORE));
    let end = view.position.0.saturating_add(BYTES_AFTER).min(view.file_len);
    let len = usize::try_from(end.saturating_sub(view.start.0)).unwrap_or(0);
    view.bytes = vec![0; len];
    let read = file.read_at(&mut view.bytes, view.start.0).map_err(DiskError::of(DiskAction::Read, &view.file))?;
    view.bytes.truncate(read);
    let skip = usize::try_from(view.position.0 - view.start.0).unwrap_or(0);
    let here = view.bytes.get(skip..).unwrap_or_default().to_vec();
    view.fields = match view.file.extension().and_then(|suffix| suffix.to_str()) {
        Some("log") => batch_fields(file, view, &here),
        Some("index") if let Some(entry) = offset_index::decode(&here).next() => {
            vec![field("relativeOffset", entry.relative_offset), field("position", entry.position)]
        }
        Some("timeindex") if let Some(entry) = time_index::decode(&here).next() => {
            vec![field("timestamp", entry.timestamp.rfc3339()), field("relativeOffset", entry.relative_offset)]
        }
        _ => Vec::new(),
    };
    Ok(())
}

fn field(name: &'static str, value: impl std::fmt::Display) -> DecodedField {
    DecodedField { name, value: value.to_string(), problem: None }
}

fn invalid_field(name: &'static str, value: impl std::fmt::Display, why: impl Into<String>) -> DecodedField {
    DecodedField { problem: Some(why.into()), ..field(name, value) }
}

fn batch_fields(file: &dyn ReadAt, view: &BytesView, here: &[u8]) -> Vec<DecodedField> {
    let left = view.file_len.saturating_sub(view.position.0);
    if left == 0 {
        return vec![field("end of file", view.file_len)];
    }
    if here.iter().all(|byte| *byte == 0) {
        return vec![field("zeros", format!("{} bytes here, {left} to the end of the file", here.len()))];
    }
    let Some(header) = BatchHeader::decode(here) else {
        return vec![invalid_field("bytes left", left, "(too few for a batch header)")];
    };
    let size = header.size();
    let length = if header.batch_length < MIN_BATCH_LENGTH {
        invalid_field("batchLength", header.batch_length, "(too small)")
    } else if size > left {
        invalid_field("batchLength", header.batch_length, format!("(needs {size} bytes, but {left} are left)"))
    } else {
        field("batchLength", header.batch_length)
    };
    vec![
        field("baseOffset", header.base_offset),
        length,
        field("partitionLeaderEpoch", header.partition_leader_epoch),
        field("magic", header.magic),
        crc_field(file, view, &header, left),
        field("attributes", attributes(&header)),
        field("lastOffsetDelta", header.last_offset_delta),
        field("baseTimestamp", header.base_timestamp.rfc3339()),
        field("maxTimestamp", header.max_timestamp.rfc3339()),
        field("producerId", header.producer_id),
        field("producerEpoch", header.producer_epoch),
        field("baseSequence", header.base_sequence),
        field("records", header.records_count),
    ]
}

/// Compares the checksum of a batch with magic 2 that is complete.
fn crc_field(file: &dyn ReadAt, view: &BytesView, header: &BatchHeader, left: u64) -> DecodedField {
    let stored = format!("{:08x}", header.crc);
    let size = header.size();
    if header.magic < 2 || size < HEADER_LEN as u64 || size > left || size > limits::WHOLE_BATCH.bytes() {
        return field("crc", stored);
    }
    let mut batch = vec![0; usize::try_from(size).unwrap_or(0)];
    if !matches!(file.read_at(&mut batch, view.position.0), Ok(read) if read == batch.len()) {
        return field("crc", stored);
    }
    match crc32c(batch.get(CRC_START..).unwrap_or_default()) {
        computed if computed == header.crc => field("crc", format!("{stored} (valid)")),
        computed => invalid_field("crc", stored, format!("≠ {computed:08x} (computed)")),
    }
}

fn attributes(header: &BatchHeader) -> String {
    let attributes = header.attributes;
    let codec = attributes
        .compression()
        .map_or_else(|codec| format!("unknown codec {codec}"), |codec| format!("{codec:?}").to_lowercase());
    let mut flags = vec![codec];
    for (is_set, name) in [
        (attributes.is_transactional(), "transactional"),
        (attributes.is_control(), "control"),
        (attributes.has_delete_horizon(), "delete horizon"),
    ] {
        if is_set {
            flags.push(name.to_owned());
        }
    }
    flags.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_byte_of_the_metadata_log_is_shown() {
        let folder = tempfile::tempdir().unwrap();
        for (dir, shown) in [("orders-0", 6), ("__cluster_metadata-0", 0)] {
            let file = folder.path().join(dir).join("00000000000000000000.log");
            std::fs::create_dir(file.parent().unwrap()).unwrap();
            std::fs::write(&file, "secret").unwrap();
            assert_eq!(read_bytes(file, Position(0)).bytes.len(), shown);
        }
    }
}
