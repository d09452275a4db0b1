//! Reports the space that a change has freed on the running brokers, once or until the deletion has finished.

use std::io::Write;
use std::time::{Duration, Instant};

use super::output::{self, Align, Table};
use super::report::{FreedLine, JsonReport, Line};
use crate::host::Host;
use crate::host::HostAccess;
use crate::ops::admin::freed::{FreedSample, FreedWatch};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, OpError, clock};
use crate::plan::{BrokerResult, DeletionTimes, NothingFreed};
use crate::present::admin::freed::remark;
use crate::present::admin::wait_text;
use crate::present::text::{bytes, count, sentence};
use crate::terms::Timestamp;

/// The time between two polls while waiting.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The report about one applied change.
pub(super) struct FreedReport<'a> {
    pub(super) context: &'a Context,
    pub(super) live: &'a BlockingClient,
    pub(super) watch: &'a FreedWatch,
    pub(super) json: bool,
}

impl FreedReport<'_> {
    /// Writes the freed space, and then why the other segments remain.
    ///
    /// With a `timeout`, polls until every broker has freed the expected space or must have run its retention check.
    pub(super) fn write(&self, timeout: Option<Duration>, out: &mut dyn Write) -> Result<(), OpError> {
        let is_final = if let Some(timeout) = timeout {
            self.wait(timeout, out)?
        } else {
            let freed = self.sample(&mut DeletionTimes::default());
            self.write_sample(&freed, out)?;
            !freed.so_far.brokers.is_empty()
        };
        if is_final && !self.json {
            let context = self.context;
            let live = self.live;
            let local = Host::find(context, HostAccess::FILES).ok();
            let host = live.host.as_ref();
            let local = local.as_ref();
            let reasons = self.watch.why_segments_remain(context, &live.client, host, local);
            let reasons = live.run(reasons)?;
            writeln!(out, "\n{}", output::heading("Remaining segments"))?;
            for reason in reasons {
                output::paragraph(out, 2, reason)?;
            }
        }
        Ok(())
    }

    /// Writes each sample that differs from the last one. Returns whether the deletion finished in time.
    fn wait(&self, timeout: Duration, out: &mut dyn Write) -> Result<bool, OpError> {
        let start = Instant::now();
        let mut reported: Option<Vec<BrokerResult>> = None;
        let mut times = DeletionTimes::default();
        loop {
            let freed = self.sample(&mut times);
            if reported.as_ref() != Some(&freed.brokers) {
                self.write_sample(&freed, out)?;
                out.flush()?;
            }
            if freed.is_over() {
                return Ok(true);
            }
            reported = Some(freed.brokers);
            if start.elapsed() + POLL_INTERVAL >= timeout {
                if !self.json {
                    writeln!(out, "Stopped waiting. The brokers may still delete more.")?;
                }
                return Ok(false);
            }
            self.live.run(async { tokio::time::sleep(POLL_INTERVAL).await });
        }
    }

    fn sample(&self, times: &mut DeletionTimes) -> FreedSample {
        self.live.run(self.watch.sample(&self.live.client, times))
    }

    fn write_sample(&self, freed: &FreedSample, out: &mut dyn Write) -> Result<(), OpError> {
        if !self.json {
            return write_table(freed, self.watch.waits_for_cleaner, out);
        }
        for broker in &freed.brokers {
            JsonReport::new(out).line(&Line::Freed(FreedLine {
                topic: self.watch.topic().to_owned(),
                broker: broker.broker,
                before_bytes: broker.before.unwrap_or(0),
                bytes: broker.now,
                freed_bytes: broker.freed,
                promised_bytes: freed.so_far.promised,
                freed_records: broker.records.unwrap_or(0),
                pending_bytes: broker.pending.map_or(0, |pending| pending.bytes),
                pending_until: broker.pending.and_then(|pending| pending.until).map(Timestamp::rfc3339),
                reason: broker.reason,
            }))?;
        }
        Ok(())
    }
}

fn write_table(sample: &FreedSample, waits_for_cleaner: bool, out: &mut dyn Write) -> Result<(), OpError> {
    let freed = &sample.so_far;
    let expected = freed
        .promised
        .map_or_else(String::new, |expected| format!(" (expected: at most {} on each broker)", bytes(expected)));
    writeln!(out, "\n{}{expected}", output::heading("Freed so far"))?;
    let headings = ["BROKER", "FREED", "BEFORE", "NOW", "RECORDS DELETED"];
    let mut table = Table::new(&headings.map(|name| (name, Align::Right))).indented(2);
    let known = |text: Option<String>| text.unwrap_or_else(|| "unknown".to_owned());
    for broker in &sample.brokers {
        let cell = |text: Option<String>| match broker.reason {
            Some(NothingFreed::NoReplica) => "-".to_owned(),
            _ => known(text),
        };
        table.row(vec![
            broker.broker.to_string(),
            known(broker.freed.map(bytes)),
            cell(broker.before.map(bytes)),
            cell(broker.now.map(bytes)),
            cell(broker.records.map(count)),
        ]);
    }
    table.write(out)?;
    for broker in &sample.brokers {
        if let Some(remark) = remark(broker) {
            output::paragraph(out, 2, format!("Broker {}: {remark}.", broker.broker))?;
        }
    }
    let next_check = wait_text(freed, waits_for_cleaner, clock::now());
    Ok(output::paragraph(out, 2, sentence(&next_check))?)
}
