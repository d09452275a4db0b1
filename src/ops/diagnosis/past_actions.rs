//! Notes what earlier actions of krescue have left behind, so that the health check can remind the operator.
//!
//! It reports the losses of an unattended recovery, a default producer quota that is still set, and a *temporary
//! change* that is no longer in effect. That is a topic setting or a quota whose old value krescue has saved.

use std::collections::{BTreeMap, BTreeSet};

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::engine::{Confirmed, JobOutcome, JobState, PlanStore};
use crate::host::Host;
use crate::metadata::MetadataImage;
use crate::ops::clock;
use crate::ops::offline::planning_options;
use crate::plan::loss::LossCause;
use crate::plan::{AdminAction, AdminChange, PlanKind, ProducerQuotas, QUOTA_PLUGIN, QuotaLevel};
use crate::present::account::entries_text;
use crate::present::admin::readable_description;
use crate::present::replicas::rounded;
use crate::present::text::{date_time, rate};
use crate::terms::CommandLine;

/// A loss is named for this many seconds, which is Kafka's default retention.
const LOSS_REMINDER_SECONDS: u64 = 7 * 86_400;
/// A change has reached the metadata log of a broker within this many ms, even if the clocks differ a little.
const ARRIVAL_MS: i64 = 10_000;

/// Returns a note for each recent recovery that lost records under `--yes-to-all`, and was not undone.
pub(crate) fn unattended_losses(host: &Host) -> Vec<Diagnosis> {
    let context = host.context();
    let mut seen_plans = BTreeSet::new();
    let jobs = host.jobs(context).filter(|job| {
        matches!(job.state, JobState::Ended(JobOutcome::Done | JobOutcome::DoneButLeft { .. }))
            && clock::now().seconds_since(job.spec.started_at) < LOSS_REMINDER_SECONDS
    });
    let notes = jobs.map(|job| job.spec).filter_map(|job| {
        // The newest job comes first, so an undo comes before its plan.
        let is_newest = seen_plans.insert(job.undoes.as_ref().unwrap_or(&job.plan).clone());
        if !is_newest || job.undoes.is_some() || job.confirmed != Confirmed::YesToAll {
            return None;
        }
        let store = PlanStore::new(context.state_path()?);
        let account = store.saved_loss(&job.plan)?;
        let lost =
            account.entries.iter().filter(|entry| matches!(entry.cause, LossCause::Plan | LossCause::AlreadyLost));
        let lost: Vec<_> = lost.filter(|entry| entry.is_data_loss()).collect();
        if lost.is_empty() || !matches!(store.read(&job.plan).ok()?.act, PlanKind::Recover | PlanKind::Salvage) {
            return None;
        }
        let at = date_time(job.started_at, &jiff::tz::TimeZone::system());
        let reason = format!("An unattended recovery at {at} reported the loss of {}.", entries_text(&lost));
        let step = format!("See what it did: {}", CommandLine::audit().with(&planning_options(context)));
        Some(Diagnosis::new("loss_accepted", Harm::Note, reason, step))
    });
    notes.collect()
}

/// Returns a note for each temporary change from this host that the cluster's metadata no longer shows, and one for a
/// default producer quota that is not among those changes.
pub(super) fn diagnose_temporary_changes(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    let Some(image) = facts.image.as_deref() else {
        return Vec::new();
    };
    if facts.host.topics().is_zookeeper {
        return Vec::new();
    }
    let options = planning_options(facts.context);
    let mut changes = facts.context.admin_store().map_or_default(|store| store.temporary_changes());
    changes.retain(|change| !change.plan.is_for_other_cluster(facts.host.identity.cluster_id.as_deref()));
    // A change that a later one of the same topic or client has overwritten still counts as active, because restoring
    // the later one brings it back.
    let (active, replaced): (Vec<_>, Vec<_>) = changes.iter().partition(|change| {
        let mut related = changes.iter().filter(|other| other.plan.keep_request() == change.plan.keep_request());
        related
            .any(|other| image.timestamp.0 < other.since.saturating_add(ARRIVAL_MS) || is_in_image(&other.plan, image))
    });
    let replaced = replaced.into_iter().filter_map(|change| {
        let reason = format!("This temporary change is no longer in effect: {}.", readable_description(&change.plan));
        let step = format!(
            "To plan the value from before it: {}",
            change.plan.restore_request()?.command_line().with(&options)
        );
        Some(Diagnosis {
            plan_hash: Some(change.hash.clone()),
            ..Diagnosis::new(Diagnosis::SETTING_REPLACED, Harm::Note, reason, step)
        })
    });
    let is_quota_from_here =
        active.iter().any(|change| matches!(change.plan.act, AdminAction::ProducerQuota { client_id: None, .. }));
    let quota = if is_quota_from_here { None } else { default_quota_note(facts, image) };
    replaced.chain(quota).collect()
}

/// Reports a default producer quota. krescue on another host may have set it, or the operator has kept it.
fn default_quota_note(facts: &RunningFacts<'_>, image: &MetadataImage) -> Option<Diagnosis> {
    let quotas = producer_quotas(image);
    // Without a default for all clients (`None`), there is nothing to report.
    quotas.get(&QuotaLevel::of_client(None))?;
    let (_, limit) = quotas.effective_quota(None, None)?;
    let plugin = facts.host.candidate.broker.properties.get(QUOTA_PLUGIN);
    let reason = if plugin.is_some_and(|class| !class.trim().is_empty()) {
        format!("A default quota of {} is set, but this broker's quota plug-in may ignore it.", rate(limit))
    } else {
        format!("A quota limits each producer without its own to {} per broker.", rate(limit))
    };
    let step =
        format!("If krescue set it in an emergency, {} on that host shows how to lift it.", CommandLine::status());
    Some(Diagnosis::new("producer_quota", Harm::Note, reason, step))
}

fn is_in_image(plan: &AdminChange, image: &MetadataImage) -> bool {
    match &plan.act {
        AdminAction::TopicConfigs { topic, changes } => {
            changes.iter().any(|change| image.topic_config(topic, &change.key) == change.value.as_deref())
        }
        AdminAction::ProducerQuota { client_id, bytes_per_s, .. } => {
            producer_quotas(image).get(&QuotaLevel::of_client(client_id.as_deref())) == *bytes_per_s
        }
        _ => true,
    }
}

fn producer_quotas(image: &MetadataImage) -> ProducerQuotas {
    let rate = |values: &BTreeMap<String, f64>| values.get("producer_byte_rate").copied().map(rounded);
    ProducerQuotas::new(image.quotas().filter_map(|(entity, values)| Some((entity.clone(), rate(values)?))))
}
