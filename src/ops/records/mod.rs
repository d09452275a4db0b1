//! Reads the records that the dashboard shows, searches and exports. Nothing here logs a record.

mod export;
mod window;

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use memchr::memmem::Finder;

use self::window::Collector;
use super::{Context, OpError};
use crate::disk::{ReadRateLimiter, RealStorage};
use crate::engine::{ExportCheckpoints, ExportPart, ExportSource};
use crate::format::file_name::DirName;
use crate::format::legacy_message::MessageSet;
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::HEADER_LEN;
use crate::present::records::decode::decoded;
use crate::present::records::{Anchor, Grain, Window};
use crate::settings::record_view_ban;
use crate::terms::{Offset, Timestamp, limits};

/// The files of one partition dir.
pub(crate) struct PartitionRecords {
    source: ExportSource,
    limiter: ReadRateLimiter,
}

/// A record of any format. Kafka's own records are decoded to text.
struct Fields<'a> {
    offset: Offset,
    timestamp: Timestamp,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
    /// The record that has the headers; `None` for magic 0 and 1.
    stored: Option<Record<'a>>,
}

impl<'a> Fields<'a> {
    fn headers(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        self.stored.iter().flat_map(Record::headers)
    }
}

impl PartitionRecords {
    /// Lists the segments. Unless the broker is known to be stopped, they are read at the limited rate.
    pub(crate) fn open(context: &Context, (log_dir, name): (&Path, &str), is_stopped: bool) -> Result<Self, OpError> {
        if let Some(why) = record_view_ban() {
            return Err(OpError::refused(why));
        }
        let parsed = DirName::parse(name);
        let partition = parsed.partition().cloned();
        let partition = partition.ok_or_else(|| OpError::usage("this directory is not a partition"))?;
        let checkpoints = match parsed {
            DirName::Normal(_) => ExportCheckpoints::read(&RealStorage, log_dir, &mut Vec::new()),
            _ => ExportCheckpoints::default(),
        };
        let source = ExportSource::list(&RealStorage, &log_dir.join(name), partition, &checkpoints)
            .map_err(|error| OpError::failed(error.message()))?;
        let rate = (!is_stopped).then_some(context.settings.live_read_rate.value);
        let limiter = ReadRateLimiter::limited(rate);
        Ok(Self { source, limiter })
    }

    /// Reads the rows around `anchor`. Returns `None` if no record matches it.
    pub(crate) fn window(&self, anchor: &Anchor, grain: Grain, stop: &AtomicBool) -> Option<Window> {
        let offset = match anchor {
            Anchor::Offset(offset) => *offset,
            Anchor::Time(time) => {
                let from = self.source.offset_before(&RealStorage, *time);
                self.find(from, stop, &|record| record.timestamp >= *time)?
            }
            Anchor::Text(from, text) => {
                let finder = Finder::new(text);
                self.find(*from, stop, &|record| {
                    let headers = record.headers().flat_map(|(name, value)| [Some(name), value]);
                    let mut all = [record.key, record.value].into_iter().chain(headers).flatten();
                    all.any(|bytes| finder.find(bytes).is_some())
                })?
            }
        };
        let mut segment = self.source.segment_of(offset);
        loop {
            let mut rows = Collector::new(&self.source, offset, grain);
            self.browse((segment, offset), stop, &mut |base, part| rows.take(base, &part));
            if segment == 0 || !rows.lacks_earlier() || stop.load(Ordering::Relaxed) {
                return Some(rows.finish(segment > 0));
            }
            segment -= 1;
        }
    }

    fn browse(
        &self,
        start: (usize, Offset),
        stop: &AtomicBool,
        visit: &mut dyn FnMut(Offset, ExportPart<'_>) -> ControlFlow<()>,
    ) {
        self.source.browse((&RealStorage, &self.limiter), start, &mut |segment, part| {
            if stop.load(Ordering::Relaxed) {
                return ControlFlow::Break(());
            }
            visit(segment, part)
        });
    }

    /// Returns the offset of the first matching record from `from` on.
    fn find(&self, from: Offset, stop: &AtomicBool, matches: &dyn Fn(&Fields<'_>) -> bool) -> Option<Offset> {
        let mut found = None;
        let topic = &self.source.partition.topic;
        self.browse((self.source.segment_of(from), from), stop, &mut |_, part| {
            // A batch that cannot be decoded has no match.
            let _ = each_record(topic, &part, &mut |record| {
                if found.is_none() && record.offset >= from && matches(record) {
                    found = Some(record.offset);
                }
            });
            found.map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()))
        });
        found
    }
}

/// Passes each record of a batch to `visit`, or returns why it cannot be decoded.
fn each_record(topic: &str, part: &ExportPart<'_>, visit: &mut dyn FnMut(&Fields<'_>)) -> Result<(), String> {
    let limit = limits::DECOMPRESSED_BATCH.len();
    match *part {
        ExportPart::Batch { header, bytes, .. } => {
            let payload = bytes.get(HEADER_LEN..).unwrap_or_default();
            let plain = plain_records(header, payload, limit).map_err(|error| error.to_string())?;
            if let Some(error) = Records::new(header, &plain).find_map(Result::err) {
                return Err(error.to_string());
            }
            for record in Records::new(header, &plain).flatten() {
                let (key, value) = decoded(topic, header, &record).unzip();
                let value = value.flatten();
                visit(&Fields {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: key.as_deref().map(str::as_bytes).or(record.key),
                    value: value.as_deref().map(str::as_bytes).or(record.value),
                    stored: Some(record),
                });
            }
        }
        ExportPart::Legacy { bytes, .. } => {
            let set = MessageSet::decode(bytes, limit).map_err(|error| error.to_string())?;
            for message in set.messages() {
                visit(&Fields {
                    offset: message.offset,
                    timestamp: message.timestamp,
                    key: message.key,
                    value: message.value,
                    stored: None,
                });
            }
        }
        _ => {}
    }
    Ok(())
}
