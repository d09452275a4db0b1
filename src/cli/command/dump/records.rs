//! Dumps the records of a batch.

use super::record_row::{Headers, RecordKind, RecordRow};
use super::report::{Report, Severity};
use crate::cluster::secrets::is_config_or_credential;
use crate::format::compression::DecompressError;
use crate::format::legacy_message::MessageRef;
use crate::format::record::{Record, RecordError, Records, plain_records};
use crate::format::record_batch::BatchHeader;
use crate::ops::OpError;
use crate::present::dump::Row;
use crate::present::records::decode::{base_row, control_row, metadata_row};
use crate::terms::limits::{DECOMPRESSED_BATCH, DUMPED_METADATA_RECORD};

/// Reports the records of the batch at `position`.
pub(super) fn dump_records(
    header: &BatchHeader,
    payload: &[u8],
    kind: RecordKind,
    position: u64,
    report: &mut Report<'_>,
) -> Result<(), OpError> {
    let plain = match plain_records(header, payload, DECOMPRESSED_BATCH.len()) {
        Ok(plain) => plain,
        Err(error) => {
            let code = match error {
                RecordError::Decompress(DecompressError::TooLarge { .. }) => "batch_too_long",
                _ => "record_invalid",
            };
            return Ok(report.finding(code, Severity::Warning, position, error.to_string())?);
        }
    };
    let is_control = header.attributes.is_control();
    for record in Records::new(header, &plain) {
        let row = match record {
            Err(error) => Err(error.to_string()),
            Ok(record) if !is_control && !is_metadata(kind, &record) => {
                let head = base_row("record", &record).with("sequence", record.sequence);
                let headers = Some(Headers(|| record.headers()));
                report.row(&RecordRow::new(head, record.key, record.value, headers, kind))?;
                continue;
            }
            // The decoded fields take many times the size of the record.
            Ok(record) if record.value.map_or(0, <[u8]>::len) > DUMPED_METADATA_RECORD.len() => {
                let text = format!(
                    "The record at offset {} is larger than the limit of {DUMPED_METADATA_RECORD}.",
                    record.offset
                );
                report.finding("batch_too_long", Severity::Warning, position, text)?;
                continue;
            }
            Ok(record) if is_control => control_row(&record),
            Ok(record) => metadata_row(&record),
        };
        match row {
            Ok(row) => report.row(&row)?,
            Err(text) => report.finding("record_invalid", Severity::Warning, position, text)?,
        }
    }
    Ok(())
}

/// A segment of the metadata log that was copied to another folder has the same name as one of a topic.
fn is_metadata(kind: RecordKind, record: &Record<'_>) -> bool {
    let has_only_value = record.key.is_none() && record.header_count() == 0;
    kind == RecordKind::Metadata || has_only_value && record.value.is_some_and(is_config_or_credential)
}

/// Reports a message of magic 0 or 1.
pub(super) fn dump_message(message: MessageRef<'_>, kind: RecordKind, report: &mut Report<'_>) -> Result<(), OpError> {
    let head = Row::new("record").with("offset", message.offset).with("timestamp", message.timestamp);
    let headers = None::<Headers<fn() -> std::iter::Empty<_>>>;
    Ok(report.row(&RecordRow::new(head, message.key, message.value, headers, kind))?)
}
