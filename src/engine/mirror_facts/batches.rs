//! Iterates over the complete batches of a segment.

use std::path::Path;

use crate::disk::{DiskError, ReadOptions, SegmentBytes, Storage, WindowBuffer};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::terms::{Offset, limits};

/// Returns the base offset, file name and length of each segment in a partition directory, in offset order.
///
/// # Errors
///
/// The directory cannot be listed.
pub(in crate::engine) fn segments_in(
    storage: &dyn Storage,
    dir: &Path,
) -> Result<Vec<(Offset, String, u64)>, DiskError> {
    let listed = storage.list(dir)?.into_iter();
    let mut segments: Vec<_> = listed
        .filter_map(|entry| match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind: FileKind::Log } => Some((offset, entry.name, entry.stat.len)),
            _ => None,
        })
        .collect();
    segments.sort_unstable();
    Ok(segments)
}

/// Receives one batch. An error describes what is wrong with it.
pub(super) type OnBatch<'a> = dyn FnMut(Frame, &[u8]) -> Result<(), String> + 'a;

/// Passes each batch of the segment at `path` to `on_batch`, and returns a message for each part that was skipped.
///
/// A batch that `on_batch` rejects is skipped. Bytes that cannot be framed as a batch end the segment.
///
/// # Errors
///
/// The file cannot be read.
pub(in crate::engine) fn each_batch(
    storage: &dyn Storage,
    path: &Path,
    manner: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
    on_batch: &mut OnBatch<'_>,
) -> Result<Vec<String>, DiskError> {
    each_batch_from(storage, path, 0, manner, buffer, on_batch)
}

/// Works like [`each_batch`], from the batch at `start`.
pub(super) fn each_batch_from(
    storage: &dyn Storage,
    path: &Path,
    start: u64,
    manner: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
    on_batch: &mut OnBatch<'_>,
) -> Result<Vec<String>, DiskError> {
    let len = storage.stat(path)?.len;
    let file = storage.open(path)?;
    let mut bytes = SegmentBytes::new(file, path, len, buffer, manner);
    let mut skipped = vec![];
    let mut position = start.min(len);
    let mut needed = HEADER_UP_TO_MAGIC;
    loop {
        // Requesting a window moves bytes in the buffer, so consume all batches of one window first.
        let window = bytes.window(position, needed)?;
        let mut rest = window;
        needed = loop {
            let left = len - position;
            // If the first batch of a window is incomplete, the file was truncated in the meantime.
            let is_first = rest.len() == window.len();
            if !is_first && rest.len() < HEADER_UP_TO_MAGIC && (rest.len() as u64) < left {
                break HEADER_UP_TO_MAGIC;
            }
            let framed = match frame(rest, left) {
                Ok(framed) => framed,
                Err(end) => {
                    skipped.extend(unframed(end, position, left));
                    return Ok(skipped);
                }
            };
            let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
            let is_asked_for = is_first && needed >= size;
            if framed.size <= limits::WHOLE_BATCH.bytes() && rest.len() < size && !is_asked_for {
                break size;
            }
            let whole = if framed.size <= limits::WHOLE_BATCH.bytes() { rest.get(..size) } else { None };
            let taken = match whole {
                None => Err(format!("a batch of {} bytes exceeds the limit of {}", framed.size, limits::WHOLE_BATCH)),
                Some(batch) => on_batch(framed, batch),
            };
            if let Err(text) = taken {
                skipped.push(format!("skipped the batch at byte {position}: {text}"));
            }
            position += framed.size;
            rest = rest.get(size..).unwrap_or_default();
        };
    }
}

/// Describes bytes that are not a batch; `None` at the end of the file.
fn unframed(end: FrameEnd, position: u64, left: u64) -> Option<String> {
    let what = match end {
        FrameEnd::EndOfLog => "incomplete batch",
        FrameEnd::TooSmall { .. } => "invalid batch header",
    };
    (left > 0).then(|| format!("{what} at byte {position}, {left} bytes before the end"))
}
