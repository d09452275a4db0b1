//! Measures how fast the lagging flows between running clusters copy.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::sources::MirrorInspection;
use crate::client::{Client, OffsetSpec};
use crate::mirror::rate::{FlowRate, Growth, lagging};
use crate::mirror::{Flow, Lint};
use crate::present::mirror::summary::rate_text;
use crate::terms::{Offset, Order, TopicPartition};

/// The time between the two samples.
const INTERVAL: Duration = Duration::from_secs(5);

/// The high watermark of each partition, and when it was read.
type Sample = BTreeMap<TopicPartition, (Offset, Instant)>;

impl MirrorInspection {
    /// Returns at once if no flow lags.
    pub(crate) fn measure_rates(&self) -> Vec<(&Flow, FlowRate)> {
        let aliases = |flow: &Flow| [flow.name.source.clone(), flow.name.target.clone()];
        let running =
            self.flows.iter().filter(|flow| aliases(flow).iter().all(|alias| self.clients.contains_key(alias)));
        let flows: Vec<_> = running.filter(|flow| !lagging(&self.facts, flow).is_empty()).collect();
        if flows.is_empty() {
            return Vec::new();
        }
        let wanted: BTreeSet<_> = flows.iter().copied().flat_map(aliases).collect();
        let clients = self.clients.iter().filter(|(alias, _)| wanted.contains(*alias));
        let before: Vec<_> = clients.clone().map(|(_, live)| live.run(sample(&live.client))).collect();
        std::thread::sleep(INTERVAL);
        let grown: BTreeMap<_, _> = clients
            .zip(before)
            .map(|((alias, live), before)| (alias, growth(&before, live.run(sample(&live.client)))))
            .collect();
        let rate =
            |flow: &Flow| FlowRate::of(&self.facts, flow, grown.get(&flow.name.source)?, grown.get(&flow.name.target)?);
        flows.into_iter().filter_map(|flow| Some((flow, rate(flow)?))).collect()
    }

    /// Adds the trend of each lagging flow to `lints`, first among those of its severity.
    pub(crate) fn add_trends(&self, lints: &mut Vec<Lint>) {
        let rates = self.measure_rates().into_iter();
        lints.splice(..0, rates.map(|(flow, rate)| rate.lint(flow, rate_text(&rate))));
        lints.order_by_key(Lint::severity);
    }
}

async fn sample(client: &Client) -> Sample {
    let mut ends = Sample::new();
    let leaders = client.metadata(None).await.map(|metadata| metadata.by_leader());
    for (leader, partitions) in leaders.unwrap_or_default() {
        let answers = client.offsets(leader, OffsetSpec::HighWatermark, &partitions).await;
        let answers = answers.unwrap_or_default().into_iter();
        let at = Instant::now();
        ends.extend(answers.filter_map(|(partition, end)| Some((partition, (end.ok()??, at)))));
    }
    ends
}

fn growth(before: &Sample, after: Sample) -> Growth {
    let rates = after.into_iter().filter_map(|(partition, (end, at))| {
        let (start, since) = before.get(&partition)?;
        let gained = u128::try_from(end.0.checked_sub(start.0)?).ok()?;
        let rate = (gained * 60_000).checked_div(at.duration_since(*since).as_millis())?;
        Some((partition, u64::try_from(rate).ok()?))
    });
    rates.collect()
}
