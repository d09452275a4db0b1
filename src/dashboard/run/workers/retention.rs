//! Reads the facts of the Segments pane in a thread: the segments and the retention settings of each partition.

use std::sync::Arc;

use super::admin::with_cluster;
use super::inspect::OpenedBroker;
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::host::{Host, HostBrokerState};
use crate::ops::cleanup::backup_volume;
use crate::ops::clock::now;
use crate::ops::cluster::ReportedLogs;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::add_cleaner_facts;
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::{Context, OpError};

/// Reads all partitions of a broker in a thread. Closed segments are taken from the `earlier` facts, if any.
pub(crate) fn read_retention(
    context: &Arc<Context>,
    opened: OpenedBroker,
    earlier: Option<Arc<RetentionFacts>>,
    messages: &MessageSender,
) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let host = opened.host_for_pane(&context);
        messages.emit(Event::BackupVolume(backup_volume(&context, &host)));
        let is_dashboard_open = || !messages.is_closed();
        // Unless this broker is running, only `--bootstrap` names a broker to ask.
        let (answer, failure) = match &host.broker_state {
            HostBrokerState::Down | HostBrokerState::Unknown { .. } if context.bootstrap.is_none() => (None, None),
            _ => match ask_brokers(&context, &host) {
                Ok(answer) => (Some(answer), None),
                Err(error) => (None, Some(error.in_one_line())),
            },
        };
        let earlier: Vec<_> = earlier.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts).collect();
        // `None` selects all partitions. The reading stops early once the dashboard has closed.
        let read = read_logs(&context, &host, None, answer.as_ref(), Extent::Reusing(&earlier), &is_dashboard_open);
        let read = read.map(|mut read| {
            read.sources.silence = failure;
            add_cleaner_facts(&host, &mut read.host);
            Arc::new(pane_facts(&context, read))
        });
        messages.emit(Event::RetentionRead(read.map_err(|error| error.to_string())));
    });
}

/// Asks the brokers for high watermarks, log start offsets and settings, which are newer than those in the files.
fn ask_brokers(context: &Context, host: &Host) -> Result<ReportedLogs, OpError> {
    with_cluster(context, Some(host.candidate.clone()), async |live| ReportedLogs::query(live, host).await)
}

fn pane_facts(context: &Context, read: HostLogs) -> RetentionFacts {
    let read_at = now();
    let mut host = read.host;
    // The dashboard may have been open for hours, so the time of its launch is too old. A time from `--now` stays.
    if !context.is_now_given {
        host.now = read_at;
    }
    let partition_notes = host.logs.iter().flat_map(|log| {
        let named = move |finding: &crate::log::Finding| format!("{}: {}", log.facts.dir_name, finding.text);
        log.facts.findings.iter().map(named)
    });
    let notes = read.findings.iter().map(|(dir, finding)| match dir {
        Some(dir) => format!("{}: {}", dir.display(), finding.text),
        None => finding.text.clone(),
    });
    RetentionFacts {
        warnings: notes.chain(partition_notes).collect(),
        host,
        settings_source: read.settings_source,
        settings: read.settings,
        sources: read.sources,
        read_at,
    }
}
