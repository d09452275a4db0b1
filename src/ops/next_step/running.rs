//! The next step of a running broker. A volume that it serves is freed without a stop.

use std::path::Path;

use super::host::{outside, remedy, shortage};
use super::remedy::Remedy;
use super::{Advisor, Proposal, Situation};
use crate::check::step::NextStep;
use crate::client::Client;
use crate::host::HostAccess;
use crate::host::Presence;
use crate::log::FindingCode;
use crate::ops::admin::flood::{MAKE_IT_FIT, limit_topic, quota_in_effect, slow_producers};
use crate::ops::admin::next_step::{change_step, trial};
use crate::ops::cleanup::{cleaned_up_topics, files_request, is_served, live_ways, way_command};
use crate::ops::cluster::connection::{live_client, runtime};
use crate::ops::offline::gate::check_dirs_offline;
use crate::ops::offline::repeated_options;
use crate::ops::volumes::pressure::pressures;
use crate::plan::ChangeRequest;
use crate::plan::cleanup::{Inflow, LiveStep, LiveWay, LiveWays};
use crate::plan::preflight::ProblemKind;
use crate::plan::volumes::Cause;
use crate::present::cleanup::lasting::lasts_text;
use crate::present::cleanup::list::unrecognized_text;
use crate::present::cleanup::{live, size};
use crate::present::findings::code_name;
use crate::present::text::{bytes, sentence};
use crate::terms::CommandLine;

impl Advisor<'_> {
    /// Kafka's files can be changed only in a log dir that the broker has taken offline. It runs no retention there.
    pub(super) fn while_running(&mut self, found: Situation<'_>) -> Proposal {
        let full = found.serious().find(|it| remedy(it) == Remedy::FreeSpace);
        let Some(dir) = full.and_then(|it| it.dir.clone()) else {
            let offline = found.serious().find(|it| it.kind() == ProblemKind::Offline);
            if let Some(dir) = offline.and_then(|it| it.dir.as_deref()) {
                return self.restart(dir, "");
            }
            // The lock is a reason not to start only if its holder is no broker.
            let mut blocking = found.blocking();
            let lock = blocking.find(|it| it.finding.code == FindingCode::LockHeld);
            let step =
                lock.map(outside).or_else(|| self.for_tight_volume()).or_else(|| super::refetch::before_start(found));
            return step.unwrap_or_else(|| NextStep::NOTHING.into());
        };
        if matches!(&self.host.presence, Presence::Running { locked, .. } if locked.contains(&dir)) {
            return self.relieve(&dir);
        }
        if let Err(error) = check_dirs_offline(self.host, std::slice::from_ref(&dir)) {
            if self.host.offline_dirs().any(|it| *it == dir) {
                return self.restart(&dir, " The broker still has files of it open.");
            }
            return Proposal::outside(&error);
        }
        // A check leaves the metadata log of a running broker unread, but a cleanup needs the topic settings.
        let host = match self
            .host
            .reopen(HostAccess { batches: self.host.access().batches, ..HostAccess::PLAN_WITH_METADATA })
        {
            Ok(host) => host,
            Err(error) => return Proposal::outside(&error),
        };
        Advisor::new(&self.context, &host, None, &mut self.observer)
            .free_space(&dir, shortage(&host, found.facts, &dir, 0))
            .unwrap_or_else(|| NextStep::NOTHING.into())
    }

    /// Returns the step for the served volumes that are nearly full or filling. A command goes before waiting.
    pub(crate) fn for_tight_volume(&mut self) -> Option<Proposal> {
        let host = self.host;
        let volumes = pressures(&self.context, host);
        let tight = volumes.iter().filter(|it| it.is_tight()).filter_map(|it| it.dirs.first());
        let mut first = None;
        for dir in tight.filter(|dir| is_served(host, dir)) {
            let proposal = self.relieve(dir);
            if proposal.shown.arguments().is_some() {
                return Some(proposal);
            }
            first.get_or_insert(proposal);
        }
        first
    }

    /// Returns the step for the served volume of `dir`: the best row, or else a size limit. A quota can come first.
    fn relieve(&mut self, dir: &Path) -> Proposal {
        let (context, host) = (&self.context, self.host);
        let ways = match live_ways(context, host, dir, None) {
            Ok(ways) => ways,
            Err(error) => return Proposal::outside(&error),
        };
        let filling = Some(&ways.pressure).filter(|it| it.fastest().is_some_and(|it| it.cause.topic().is_some()));
        let on_cluster = filling.and_then(|pressure| {
            let inflow = &Inflow::of(pressure).among(&pressures(context, host));
            // While there is time, a limit is proposed only if it deletes nothing yet on any broker. The time that a
            // quota or a cleanup of the topic buys does not count, because neither ends the growth.
            let limit = async |client: &Client| {
                let found = limit_topic(context, client, inflow).await?;
                let is_due = pressure.is_soon_full()
                    || quota_in_effect(client).await.is_some_and(|quota| inflow.is_held_back_by(quota))
                    || cleaned_up_topics(context, host).contains(inflow.topic()?);
                let Some(ChangeRequest::Live(request)) = found.change() else { return None };
                (is_due || trial(context, client, request).await?.live()?.loss.records == Some(0)).then_some(found)
            };
            // The limit lowers `segment.bytes` too, so it takes the place of a roll.
            let rolls_flood = |it: &LiveWay| {
                matches!(it.action, LiveStep::Roll { segment_bytes: Some(_), .. }) && it.topic() == inflow.topic()
            };
            let is_calm = ways.best_way().is_none_or(rolls_flood) && ways.pending == 0;
            let limit = is_calm.then(|| self.ask(limit)).flatten();
            let has_limit = limit.is_some() || ways.best_way().is_some_and(LiveWay::is_limit);
            let quota = needs_quota(&ways, has_limit)
                .then(|| self.ask(async |client| slow_producers(context, client, inflow).await));
            quota.flatten().or(limit)
        });
        let found = on_cluster.map(Proposal::from).or_else(|| self.for_ways(&ways));
        found.unwrap_or_else(|| {
            let size = ways.ways.iter().find_map(LiveWay::fit).map(|it| format!(" to {}", bytes(it.needed_size)));
            let first = match ways.pressure.fastest().map(|it| &it.cause) {
                Some(Cause::File(path)) => format!("Stop what writes to {}", path.display()),
                _ => format!("Enlarge the volume{}", size.unwrap_or_default()),
            };
            no_space(format!("{first}, or choose what to free: {}", self.list_command(&ways)))
        })
    }

    /// Returns the step after the list that the operator has asked for.
    pub(crate) fn after_list(&mut self, ways: &LiveWays) -> Proposal {
        self.for_ways(ways).unwrap_or_else(|| {
            let choice = if ways.ways.is_empty() { "" } else { " choose one of the listed ways," };
            no_space(format!("Enlarge the volume,{choice} or stop the broker and run this command again."))
        })
    }

    /// Returns the step that takes the best row, or that waits for Kafka.
    fn for_ways(&mut self, ways: &LiveWays) -> Option<Proposal> {
        let Some(way) = ways.best_way() else {
            let pending = if ways.pending > 0 {
                live::pending_text(ways)
            } else {
                let (topic, list) = (ways.rolling.as_ref()?, self.list_command(ways));
                format!(
                    "Kafka rolls the active segments of {topic} when records arrive. If none do, `{list}` lists other ways."
                )
            };
            let options = repeated_options(&self.context);
            let text = format!("Wait. {pending} Then check again: {}", CommandLine::status().with(&options));
            return Some(NextStep::outside(Some(NextStep::FREEING_SPACE), text).into());
        };
        let inflow = (ways.pressure.fastest().is_some() && !way.is_limit()).then(|| Inflow::of(&ways.pressure));
        let files = if way.loses_records() { 0 } else { way.freed };
        let lasts = inflow.and_then(|it| lasts_text(&it.without_files(files), way.freed - files));
        let action = live::action(way) + &lasts.map(|it| format!(" and {it}")).unwrap_or_default();
        if let LiveStep::Files(files) = &way.action {
            if files.is_unrecognized() {
                let text = unrecognized_text(files, self.context.now, &self.list_command(ways));
                return Some(NextStep::outside(Some(NextStep::OTHER_FILES), text).into());
            }
            let mut proposal = self.propose(files_request(&ways.dir, files), &action, None)?;
            if let Some(command) = proposal.shown.command() {
                proposal.shown.code = Some(NextStep::OTHER_FILES.to_owned());
                // Only the operator knows whether a backup is still needed, so this step has no command.
                if way.may_be_needed() {
                    let list = self.list_command(ways);
                    let text = format!(
                        "If it is no longer needed, {action}. `{list}` lists other ways. To delete it, run: {command}"
                    );
                    proposal = NextStep::outside(Some(NextStep::OTHER_FILES), text).into();
                }
            }
            return Some(proposal);
        }
        let (context, request) = (&self.context, way.request()?);
        if self.ask(async |client| trial(context, client, &request).await).is_none() {
            let command = way_command(context, &ways.dir, way);
            let what = sentence(&live::what(way));
            return Some(no_space(format!("{what} krescue cannot plan that yet. This shows why: {command}")));
        }
        let code = way.fit().map_or_else(|| code_name(FindingCode::NoSpace), |_| MAKE_IT_FIT.to_owned());
        Some(change_step(context, &action, request, &code).into())
    }

    fn list_command(&self, ways: &LiveWays) -> String {
        let (options, dir) = (repeated_options(&self.context), &ways.dir);
        CommandLine::cleanup().free(size(ways.target)).on(dir).with(&options).to_string()
    }

    /// Asks the running broker. Returns `None` if there is no way to reach it.
    fn ask<T>(&self, question: impl AsyncFnOnce(&Client) -> Option<T>) -> Option<T> {
        let live = live_client(&self.context, Ok(self.host.candidate.clone())).ok()?;
        runtime().ok()?.block_on(question(&live.client))
    }
}

fn no_space(text: String) -> Proposal {
    NextStep::outside(Some(&code_name(FindingCode::NoSpace)), text).into()
}

/// Checks whether the remedy would come too late, or is no limit and would not last. Deleting a file is faster than
/// setting a quota.
fn needs_quota(ways: &LiveWays, has_limit: bool) -> bool {
    let pressure = &ways.pressure;
    let (inflow, best) = (Inflow::of(pressure), ways.best_way());
    if best.is_some_and(|it| it.request().is_none() && (it.is_harmless() || inflow.topic().is_none())) {
        return false;
    }
    let delay_s = best.and_then(|it| it.within_ms).map_or(pressure.projection.delay_s(), |ms| ms / 1000);
    let is_late = pressure.full_in().is_some_and(|it| it <= delay_s.saturating_mul(2));
    is_late || !has_limit && pressure.is_soon_full() && inflow.is_short(ways.pending + best.map_or(0, |it| it.freed))
}
