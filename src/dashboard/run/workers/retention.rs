//! Reads the facts of the Segments pane in the background.

use std::sync::Arc;

use super::admin::with_cluster;
use super::inspect::Opened;
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::host::{Host, HostBrokerState};
use crate::ops::cleanup::backup_place;
use crate::ops::clock::now;
use crate::ops::cluster::ReportedLogs;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::add_cleaner_facts;
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::{Context, OpError};

/// Reads all partitions of a broker in a thread of its own. It takes the closed segments from the `sampled` facts.
pub(crate) fn read_retention(
    context: &Arc<Context>,
    opened: Opened,
    sampled: Option<Arc<RetentionFacts>>,
    messages: &MessageSender,
) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let host = opened.for_pane(&context);
        messages.emit(Event::BackupPlace(backup_place(&context, &host)));
        let is_wanted = || !messages.is_closed();
        let (answer, failure) = match &host.broker_state {
            HostBrokerState::Down | HostBrokerState::Unknown { .. } if context.bootstrap.is_none() => (None, None),
            _ => match ask(&context, &host) {
                Ok(answer) => (Some(answer), None),
                Err(error) => (None, Some(error.in_one_line())),
            },
        };
        let earlier: Vec<_> = sampled.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts).collect();
        let read = read_logs(&context, &host, (None, answer.as_ref()), Extent::Since(&earlier), &is_wanted);
        let read = read.map(|mut read| {
            read.sources.silence = failure;
            add_cleaner_facts(&host, &mut read.host);
            Arc::new(facts(&context, read))
        });
        messages.emit(Event::Retention(read.map_err(|error| error.to_string())));
    });
}

/// Asks the brokers for high watermarks, log start offsets and settings, which are newer than those in the files.
fn ask(context: &Context, host: &Host) -> Result<ReportedLogs, OpError> {
    with_cluster(context, Some(host.candidate.clone()), async |live| ReportedLogs::query(live, host).await)
}

pub(crate) fn facts(context: &Context, read: HostLogs) -> RetentionFacts {
    let at = now();
    let mut host = read.host;
    // The dashboard may have been open for hours, so the time of its launch is too old.
    if !context.now_given {
        host.now = at;
    }
    let of_logs = host.logs.iter().flat_map(|log| {
        let named = move |finding: &crate::log::Finding| format!("{}: {}", log.facts.dir_name, finding.text);
        log.facts.findings.iter().map(named)
    });
    let notes = read.findings.iter().map(|(dir, finding)| match dir {
        Some(dir) => format!("{}: {}", dir.display(), finding.text),
        None => finding.text.clone(),
    });
    RetentionFacts {
        notes: notes.chain(of_logs).collect(),
        host,
        settings_source: read.settings_source,
        settings: read.settings,
        sources: read.sources,
        at,
    }
}
