//! Forecasts what the first retention pass after a startup deletes. It runs in a thread, because a broker can have many
//! partitions.
//!
//! Kafka runs that pass 30 seconds after it has loaded the partitions, and deletes all that expired while it was down.
//! `krescue watch` and the dashboard show the forecast. The `candidate` is the configuration of the watched broker.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::observe::FirstPass;
use crate::ops::retention::host_logs::read_logs_with_cluster;
use crate::ops::{Context, OpError};
use crate::plan::retention::{WhatIf, WhatIfScope};
use crate::terms::{CommandLine, Order};

/// The forecast, once its thread has made it.
#[derive(Debug)]
pub(crate) struct FirstPassWatch(Arc<OnceLock<FirstPass>>);

impl FirstPassWatch {
    /// Starts the forecast for `candidate`. It reads file names, sizes, indexes and the metadata log.
    pub(crate) fn start(context: &Context, candidate: &BrokerCandidate) -> Self {
        let forecast = Arc::new(OnceLock::new());
        let watch = Self(Arc::clone(&forecast));
        let context = context.clone();
        let candidate = candidate.clone();
        std::thread::spawn(move || {
            if let Ok(pass) = forecast_first_pass(&context, candidate) {
                tracing::debug!(
                    target: "startup",
                    segments = pass.segments,
                    bytes = pass.bytes,
                    topics = pass.topics.len(),
                    unknown_topics = pass.unknown_topics.len(),
                    "Forecast the first retention pass."
                );
                let _ = forecast.set(pass);
            } else {
                // The error is not logged, because it may quote a broker setting.
                tracing::warn!(
                    target: "startup",
                    "krescue cannot forecast what the first retention pass will delete. Run `{}` to see why.",
                    CommandLine::segments()
                );
            }
        });
        watch
    }

    /// Returns the forecast; `None` until it is ready, or if it failed.
    pub(crate) fn poll(&self) -> Option<FirstPass> {
        self.0.get().cloned()
    }
}

fn forecast_first_pass(context: &Context, candidate: BrokerCandidate) -> Result<FirstPass, OpError> {
    let host = Host::open(context, candidate, HostAccess::FILES)?;
    let read = read_logs_with_cluster(context, &host, None)?;
    let mut retention = read.host;
    retention.now = context.current_time();
    let judged = retention.judge(WhatIf::default(), &WhatIfScope::Host);
    let mut pass = FirstPass { unknown_topics: read.unsure.into_keys().collect(), ..FirstPass::default() };
    let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
    for (log, judged) in retention.logs.iter().zip(&judged) {
        let deleted = judged.totals.delete;
        pass.segments += deleted.segments;
        pass.bytes = pass.bytes.saturating_add(deleted.bytes);
        if deleted.segments > 0 {
            *topics.entry(&log.facts.topic_partition.topic).or_default() += deleted.bytes;
        }
    }
    let topics = topics.into_iter().map(|(name, bytes)| (name.to_owned(), bytes));
    pass.topics = topics.collect();
    pass.topics.order_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    Ok(pass)
}
