//! Makes the plans that change the running cluster, or a volume that the broker serves.

use std::collections::BTreeMap;

use super::driver::{Failure, Prepared};
use super::outline::Preview;
use super::{Advisor, Proposal, moves};
use crate::check::report::{BrokerState, HostReport};
use crate::check::step::{NextStep, SpaceStep};
use crate::client::Client;
use crate::cluster::min_segment_bytes;
use crate::ops::admin::facts::{producer_quotas, quota_enforcer, retention_check_interval, topic_values};
use crate::ops::admin::next_step::{change_step, lasting_step, trial, trial_of_pending};
use crate::ops::admin::pending;
use crate::ops::admin::route::Route;
use crate::ops::admin::rules::largest_fetch;
use crate::ops::cleanup::{files_request, way_command};
use crate::ops::cluster::of_host;
use crate::ops::offline::repeated_options;
use crate::ops::volumes::pressure::pressures;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction, RemedyList};
use crate::plan::volumes::{CleanerSettings, RESCUE_SECONDS, SizeLimits};
use crate::plan::{AdminPlan, AdminRequest, ChangeRequest, PendingLimit, QuotaEnforcer, QuotaLimit};
use crate::present::cleanup::lasting::refill_remark;
use crate::present::cleanup::{live, size};
use crate::present::route::limits_title;
use crate::present::text::bytes;
use crate::route::{self, ClusterChange, ClusterState, Step};
use crate::terms::CommandLine;

impl Advisor<'_> {
    /// Returns the step after the list that the operator has asked for.
    pub(crate) fn after_list(&mut self, list: &RemedyList) -> Proposal {
        let host = self.host;
        let budgets = || pressures(host.context(), host).iter().map(VolumeBudget::of).collect::<Vec<_>>();
        let proposal = match route::after_list(list) {
            Step::Relieve(change) => self.prepare_change(&change, Some(list), &budgets()).ok(),
            Step::Manual(step) => Some(step.into()),
            _ => None,
        };
        let choice = || NextStep::from(SpaceStep::ChooseWay { has_ways: !list.ways.is_empty() }).into();
        self.naming_this_broker(proposal.unwrap_or_else(choice))
    }

    /// Makes the plan of a remedy. `list` has the other remedies of its volume, if the broker serves that.
    pub(super) fn prepare_change(
        &mut self,
        change: &ClusterChange,
        list: Option<&RemedyList>,
        budgets: &[VolumeBudget],
    ) -> Prepared {
        let remedy = &change.remedy;
        let mut action = live::action(remedy) + &list.map_or_default(|list| effect_text(remedy, list));
        if remedy.is_move() {
            action.push_str(&moves::remark(&[remedy], budgets));
        }
        if remedy.is_outside_kafka() {
            return self.prepare_deletion(remedy, list.ok_or(Failure::Unavailable)?, action);
        }
        let request = remedy.request().ok_or(Failure::Unavailable)?;
        let context = &self.context;
        let Some(plan) = self.ask(async |client| trial(context, client, &request).await) else {
            let list = list.ok_or(Failure::Unavailable)?;
            // The files show a new log start offset only after Kafka's next checkpoint.
            let draft = self.ask(async |client| Route::new(context, client).draft(&request).await.ok());
            if remedy.loses_records() && draft.is_some_and(|plan| plan.changes_nothing()) {
                let dir = list.dir.clone();
                let within_ms = remedy.within_ms.unwrap_or(list.pending_ms);
                return Ok(NextStep::from(SpaceStep::AwaitFreeing { dir, bytes: remedy.freed, within_ms }).into());
            }
            let command = way_command(context, &change.dir, remedy);
            return Ok(NextStep::from(SpaceStep::ExplainRefusal { remedy: remedy.clone(), command }).into());
        };
        self.note_admin(&plan, &request, remedy.is_lasting());
        let context = &self.context;
        Ok(match remedy.action {
            RemedyAction::Fit(_) => lasting_step(context, &action, request, "make_it_fit"),
            RemedyAction::KeepCompacted { .. } => lasting_step(context, &action, request, "keep_compacted"),
            _ if remedy.is_lasting() => lasting_step(context, &action, request, "limit_topic"),
            _ => change_step(context, &action, request, "no_space"),
        }
        .into())
    }

    /// Only the operator knows whether an unrecognized file or a backup is still needed, so that step has no command.
    fn prepare_deletion(&mut self, files: &Remedy, list: &RemedyList, action: String) -> Prepared {
        let dir = list.dir.clone();
        let amount = list.target;
        if files.is_unrecognized() {
            let options = repeated_options(&self.context);
            let list = CommandLine::cleanup().free(size(amount)).on(&dir).with(&options);
            return Ok(NextStep::from(SpaceStep::AskOwner { files: files.clone(), now: self.context.now, list }).into());
        }
        let step = self.step(files_request(&dir, files));
        let proposal = match self.try_step(step, &action, None) {
            Ok(proposal) => proposal,
            Err(Failure::LacksSpace(_, refusal) | Failure::Blocked(refusal)) => {
                return Ok((*refusal).into());
            }
            Err(failure) => return Err(failure),
        };
        if files.may_be_needed()
            && let Some(command) = proposal.shown.command()
        {
            return Ok(NextStep::from(SpaceStep::DeleteIfUnneeded { action, dir, amount, command }).into());
        }
        Ok(Proposal { shown: proposal.shown.with_code(SpaceStep::OTHER_FILES), ..proposal })
    }

    /// Makes the plan of a quota, unless it may miss the flood, a plug-in may ignore it, or the gate refuses it.
    pub(super) fn prepare_quota(&mut self, bytes_per_s: u64) -> Prepared {
        // Kafka has no quota for a topic, so it is the default of all clients.
        let request = AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(bytes_per_s) };
        let context = &self.context;
        let plan = self.ask(async |client| {
            let quotas = producer_quotas(client).await.ok()?;
            if !quotas.lacks_only_a_default(|quota| quota <= bytes_per_s) {
                return None;
            }
            if matches!(quota_enforcer(client).await, QuotaEnforcer::Plugin { .. }) {
                return None;
            }
            trial(context, client, &request).await
        });
        self.note_admin(&plan.ok_or(Failure::Unavailable)?, &request.clone().into(), false);
        let action = format!("slow every producer to {}/s, so that freed space lasts", bytes(bytes_per_s));
        Ok(change_step(&self.context, &action, request, "slow_producers").into())
    }

    pub(super) fn prepare_end_of_quota(&mut self) -> Prepared {
        let request = AdminRequest::Quota { client_id: None, cap: QuotaLimit::Restore };
        let context = &self.context;
        let plan = self.ask(async |client| trial(context, client, &request).await).ok_or(Failure::Unavailable)?;
        self.note_admin(&plan, &request.clone().into(), false);
        let action = "lift the quota, because the volumes no longer need it";
        Ok(change_step(&self.context, action, request, "lift_quota").into())
    }

    /// Makes the one plan that sends the limits which have waited for a broker.
    pub(super) fn prepare_limits(&mut self, limits: &[PendingLimit]) -> Prepared {
        let context = &self.context;
        let request = PendingLimit::request(limits);
        let plan =
            self.ask(async |client| trial_of_pending(context, client, limits).await).ok_or(Failure::Unavailable)?;
        self.note_admin(&plan, &request, true);
        let action = format!("{}, which has waited for the broker", limits_title(limits));
        Ok(lasting_step(&self.context, &action, request, "pending_limit").into())
    }

    /// Returns the limits that wait for a broker. It forgets those that the cluster has by now.
    pub(super) fn unmet_limits(&self, report: &HostReport) -> Vec<PendingLimit> {
        let waiting = pending::limits(&self.context, self.host).unwrap_or_default();
        if waiting.is_empty() || report.broker == BrokerState::Starting {
            return waiting;
        }
        let Some(unmet) = self.ask(async |client| pending::unmet(client, &waiting).await) else {
            return waiting;
        };
        for met in waiting.iter().filter(|limit| self.saves_lists && !unmet.contains(limit)) {
            if let Err(error) = pending::forget(&self.context, self.host, &met.topic) {
                tracing::warn!(target: "plan", "Cannot forget the limit of {}: {}", met.topic, error.in_one_line());
            }
        }
        unmet
    }

    fn note_admin(&mut self, plan: &AdminPlan, request: &ChangeRequest, is_lasting: bool) {
        self.preview = self.is_outlining.then(|| Preview::of_admin(plan, request, is_lasting));
    }

    pub(super) fn ask_cluster(&self, budgets: &[VolumeBudget]) -> ClusterState {
        let own = self.host.node_id();
        let answer = self.ask(async |client| {
            client.metadata(Some(&[])).await.ok()?;
            let mut quota = producer_quotas(client).await.ok().and_then(|quotas| quotas.ceiling());
            if quota.is_some() && quota_enforcer(client).await != QuotaEnforcer::Kafka {
                quota = None;
            }
            let mut limits = BTreeMap::new();
            for topic in budgets.iter().filter_map(VolumeBudget::topic) {
                if !limits.contains_key(topic)
                    && let Some(known) = limits_of(client, topic).await
                {
                    limits.insert(topic.to_owned(), known);
                }
            }
            let brokers = of_host::broker_spaces(client, own).await;
            Some(ClusterState { answers: true, quota, limits, brokers, ..ClusterState::default() })
        });
        answer.unwrap_or_default()
    }

    fn ask<T: Send>(&self, question: impl AsyncFnOnce(&Client) -> Option<T> + Send) -> Option<T> {
        of_host::ask(&self.context, self.host, question)
    }
}

/// Returns the end of a remedy's action: how long it lasts, and its reason if the verdict gives none.
fn effect_text(remedy: &Remedy, list: &RemedyList) -> String {
    if !list.pressure.is_tight() && route::is_at_risk(&list.pressure) {
        return format!(". Otherwise {} is nearly full within a week", list.dir.display());
    }
    let budget = VolumeBudget::of(&list.pressure);
    let has_time = list.pressure.full_in().is_none_or(|seconds| seconds >= RESCUE_SECONDS);
    if remedy.is_limit() && has_time && budget.growing_topic().is_none() {
        return ". That is a lasting change, and the volume has room for the next 12 hours without it".to_owned();
    }
    if list.pressure.fastest().is_none() || remedy.is_limit() || remedy.is_move() || remedy.bounds_growth() {
        return String::new();
    }
    let files = if remedy.loses_records() { 0 } else { remedy.freed };
    refill_remark(&budget.without_files(files), remedy.freed - files).unwrap_or_default()
}

async fn limits_of(client: &Client, topic: &str) -> Option<SizeLimits> {
    let values = topic_values(client, topic).await.ok()?;
    let value = |key: &str| values.get(key)?.value.as_deref();
    // A negative value is no limit.
    let number = |key: &str| value(key)?.parse::<u64>().ok();
    let policy = value("cleanup.policy")?;
    let deletes = policy.contains("delete");
    let is_tiered = value("remote.storage.enable") == Some("true");
    let delays = [retention_check_interval(client).await, number("file.delete.delay.ms")];
    let known_delay: u64 = delays.into_iter().flatten().fold(0, u64::saturating_add);
    let ratio = value("min.cleanable.dirty.ratio").and_then(|text| text.parse().ok());
    let default = CleanerSettings::DEFAULT;
    // This host knows the local limits of a tiered topic.
    (!is_tiered).then_some(SizeLimits {
        ms: if deletes { number("retention.ms") } else { None },
        bytes: if deletes { number("retention.bytes") } else { None },
        deletes,
        is_compacted: policy.contains("compact"),
        is_tiered,
        segment_bytes: number("segment.bytes")?,
        min_segment_bytes: min_segment_bytes(number("max.message.bytes"), largest_fetch(client).await),
        segment_ms: number("segment.ms").unwrap_or(SizeLimits::NONE.segment_ms),
        delay_ms: if delays.contains(&None) { known_delay.max(SizeLimits::NONE.delay_ms) } else { known_delay },
        cleaner: CleanerSettings {
            min_dirty_ratio: ratio.unwrap_or(default.min_dirty_ratio),
            min_lag_ms: number("min.compaction.lag.ms").unwrap_or(default.min_lag_ms),
            max_lag_ms: number("max.compaction.lag.ms").unwrap_or(default.max_lag_ms),
            delete_delay_ms: number("file.delete.delay.ms").unwrap_or(default.delete_delay_ms),
        },
    })
}
