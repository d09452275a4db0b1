//! The steps against producers that fill a volume: a quota buys time, and a size limit lasts.

use super::facts::{producer_quotas, topic_values};
use super::next_step::trial;
use crate::check::step::NextStep;
use crate::client::Client;
use crate::ops::Context;
use crate::ops::admin::next_step::change_step;
use crate::plan::AdminRequest;
use crate::plan::cleanup::Inflow;
use crate::plan::retention::segment_size::fitting_segment_bytes;
use crate::plan::volumes::Fit;
use crate::present::cleanup::live::{fit_action, kept_remark};
use crate::present::text::bytes;

const SLOW_PRODUCERS: &str = "slow_producers";
const LIMIT_TOPIC: &str = "limit_topic";
pub(crate) const MAKE_IT_FIT: &str = "make_it_fit";
const RETENTION_BYTES: &str = "retention.bytes";

/// Returns the highest rate that the quotas allow any producer, if every producer is known to have one.
pub(crate) async fn quota_in_effect(client: &Client) -> Option<u64> {
    producer_quotas(client).await.ok()?.ceiling()
}

/// Checks whether a quota that is low enough is in effect.
pub(crate) async fn is_slowed(client: &Client, inflow: &Inflow) -> bool {
    quota_in_effect(client).await.is_some_and(|quota| inflow.is_slowed_by(quota))
}

/// Returns the step that sets a quota, unless one is in effect, it may miss the flood, or the gate refuses it.
pub(crate) async fn slow_producers(context: &Context, client: &Client, inflow: &Inflow) -> Option<NextStep> {
    if !producer_quotas(client).await.ok()?.lacks_only_a_default(|quota| inflow.is_slowed_by(quota)) {
        return None;
    }
    let request = inflow.quota();
    trial(context, client, &request).await?;
    let action = format!("slow every producer to {}/s, so that freed space lasts", bytes(inflow.quota_rate()));
    Some(change_step(context, &action, request, SLOW_PRODUCERS))
}

/// Returns the step that limits the size of the flooding topic, unless it has such a limit or Kafka would ignore one.
pub(crate) async fn limit_topic(context: &Context, client: &Client, inflow: &Inflow) -> Option<NextStep> {
    let topic = inflow.topic()?;
    let values = topic_values(client, topic).await.ok()?;
    let value = |key: &str| values.get(key)?.value.as_deref();
    let number = |key: &str| value(key)?.parse::<u64>().ok();
    // Retention deletes no active segment, so a limit alone cannot bound segments that are too large.
    let segment_bytes = number("segment.bytes")?;
    let smaller = fitting_segment_bytes(inflow.total, inflow.flood.as_ref()?.partitions, segment_bytes);
    let limit = inflow.retention_bytes(smaller.unwrap_or(segment_bytes))?;
    // The margin keeps the growth of the other topics from asking for a new limit at once.
    let is_limited = number(RETENTION_BYTES).is_some_and(|it| it <= limit.saturating_add(limit / 8));
    // The limit of a tiered topic would delete its remote segments too.
    let is_plain = value("cleanup.policy") == Some("delete") && value("remote.storage.enable") != Some("true");
    if is_limited && smaller.is_none() || !is_plain {
        return None;
    }
    let limit = number(RETENTION_BYTES).map_or(limit, |current| current.min(limit));
    let mut set = vec![(RETENTION_BYTES.to_owned(), limit.to_string())];
    set.extend(smaller.map(|it| ("segment.bytes".to_owned(), it.to_string())));
    let request = AdminRequest::Configs { topic: topic.to_owned(), set, reset: Vec::new() };
    trial(context, client, &request).await?;
    let action = format!(
        "limit each partition of {topic} to {}{}, beyond which Kafka deletes its oldest records",
        bytes(limit),
        kept_remark(inflow.seconds_in(limit))
    );
    Some(change_step(context, &action, request, LIMIT_TOPIC))
}

/// Returns the step that shortens the large topics by the same share, unless the gate refuses it.
pub(crate) async fn make_it_fit(context: &Context, client: &Client, fit: &Fit) -> Option<NextStep> {
    let request = fit.request()?;
    trial(context, client, &request).await?;
    Some(change_step(context, &fit_action(fit), request, MAKE_IT_FIT))
}
