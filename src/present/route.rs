//! Describes the outline of a route: its totals, its confirmation and its JSON. A *route* is the list of steps back to
//! a broker that serves, and its *outline* adds the effect and the cost of each step, so that the operator can confirm
//! all at once. A *limit* is a retention setting that a step sets. Class C means that valid records are deleted.
//! A step's *task* is its kind: `Check` reads the batches for damage, and `Outside` is work that only the operator can
//! do. A limit's *uncounted topics* are those whose loss could not be counted. A *claim* is what krescue can promise
//! about a loss.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Serialize;

use super::account::{self, count_text};
use super::confirm::{MAX_TYPED_NAME, Phrase, typed_records};
use super::offline::review::MOVES_ONLY_COPY;
use super::plan_line::{PlanLine, Tone, line};
use super::retention::settings::time_limit_text;
use super::text::{bytes, capitalized, duration, plural, rate};
use super::volumes::rough_duration;
use crate::format::quantity::short_list;
use crate::plan::loss::{Count, GroupEffect, LossAccount, LossCause, LossEntry, RecordState, Unchecked};
use crate::plan::volumes::Heading;
use crate::plan::{Class, PendingLimit};
use crate::present::next_step::consumers_text;
use crate::route::next_step::{NextStep, StepKind};
use crate::route::outline::{Outline, OutlineStep, OutlineTask, RouteHint, topic_of};
use crate::terms::{CommandLine, GlobalOptions, Order};

const MAX_NAMES: usize = 3;
/// The topics that have already lost records share one count, so more of them fit.
const MAX_LOST_NAMES: usize = 12;

/// Returns a short title for a step that krescue does not apply as a plan, such as starting the broker or waiting.
pub(crate) fn manual_title(step: &NextStep) -> String {
    match (OutlineTask::of_manual(step), &step.kind) {
        (_, StepKind::StartWithoutConsumers { consumers, .. }) => {
            format!("Start the broker, without {}", consumers_text(consumers))
        }
        (_, StepKind::EndCrashLoop(_)) => "Stop the restart loop".to_owned(),
        (OutlineTask::Stop, _) => "Stop the broker".to_owned(),
        (OutlineTask::Start, _) => "Start the broker".to_owned(),
        (OutlineTask::Check, _) => "Check the batches, and recover if needed".to_owned(),
        (_, StepKind::FollowStartup) => "Wait for the startup".to_owned(),
        (OutlineTask::Wait, StepKind::HandleReplicas(_)) => "Wait until the replicas are in sync".to_owned(),
        (_, StepKind::AwaitFreeing { bytes: pending @ 1.., .. }) => {
            format!("Wait until Kafka has freed {}", bytes(*pending))
        }
        (OutlineTask::Wait, _) => "Wait for Kafka".to_owned(),
        _ => {
            // Take the first sentence, up to its colon if three words precede that. The details have the rest.
            let text = step.text().unwrap_or_default();
            let sentence = text.split(". ").next().unwrap_or_default();
            let clause = sentence.split(": ").next().filter(|clause| clause.split(' ').count() > 2);
            clause.unwrap_or(sentence).trim_end_matches('.').to_owned()
        }
    }
}

/// Returns the title of the step that sets `limits`, in lower case: `limit clicks to 2 days`.
pub(crate) fn limits_title(limits: &[PendingLimit]) -> String {
    match limits {
        [only] => match limit_values_text(only) {
            Some(values) => format!("limit {} to {values}", only.topic),
            None => format!("change the settings of {}", only.topic),
        },
        all => format!("limit {}", short_list(all.iter().map(|limit| &limit.topic), MAX_NAMES)),
    }
}

/// Returns the topic and its settings: `clicks retention.bytes=1024`.
pub(crate) fn limit_settings_text(limit: &PendingLimit) -> String {
    let settings: Vec<String> = limit.set.iter().map(|(key, value)| format!("{key}={value}")).collect();
    format!("{} {}", limit.topic, settings.join(" "))
}

/// Says what a new limit deletes of the records that exist now.
pub(crate) fn immediate_loss_text(step: &OutlineStep) -> Option<String> {
    if step.uncounted_topics().next().is_some() {
        return Some("This cannot be counted until the leaders of all partitions answer.".to_owned());
    }
    let entries = &step.cost.loss.entries;
    let count = capitalized(&count_text(Count::total(entries)));
    (!entries.is_empty()).then(|| format!("{count} of all partitions, as soon as Kafka applies the limit."))
}

/// Returns, for a step that sets limits, the shortest time for which one of its topics then keeps records.
pub(crate) fn kept_time_text(step: &OutlineStep) -> Option<String> {
    if step.uncounted_topics().next().is_some() {
        return Some("not counted yet".to_owned());
    }
    Some(format!("keeps about {}", rough_duration(*step.cost.kept_seconds.values().min()?)))
}

fn limit_values_text(limit: &PendingLimit) -> Option<String> {
    let time = limit.value("retention.ms").filter(|ms| *ms >= 0).map(time_limit_text);
    let size = limit.value("retention.bytes").and_then(|size| u64::try_from(size).ok());
    let size = size.map(|size| format!("{} per partition", bytes(size)));
    match (time, size) {
        (Some(time), Some(size)) => Some(format!("{time} and {size}")),
        (time, size) => time.or(size),
    }
}

pub(crate) fn risk(outline: &Outline) -> (&'static str, Tone) {
    let worst = outline.worst_claim();
    let mut class_c_costs = outline.costs().filter(|cost| cost.claim.class() == Class::C);
    if worst.class() == Class::C && class_c_costs.all(|cost| cost.is_sole_copy_move) {
        let (label, tone, _) = MOVES_ONLY_COPY;
        return (label, tone);
    }
    let tone = match worst.class() {
        Class::A if outline.has_task(OutlineTask::Check) => return ("Loss not known yet", Tone::Warn),
        Class::A => Tone::Good,
        Class::B => Tone::Warn,
        Class::C => Tone::Danger,
    };
    (account::claim_label(&worst), tone)
}

/// Returns what the route loses, how long it takes, and where the volumes end up.
pub(crate) fn total_lines(outline: &Outline) -> Vec<PlanLine> {
    let mut lines = Vec::from_iter(loss_line(outline));
    if let Some(quota) = outline.costs().find_map(|cost| cost.quota) {
        let mut text = format!("Each client id that has no quota of its own, on all topics, to {}.", rate(quota.rate));
        if quota.lowest < quota.rate {
            text = format!("{text} If that is not enough, the run may go down to {}.", rate(quota.lowest));
        }
        lines.push(line("Slows", Tone::Warn, text));
    }
    if !outline.spared_topics.is_empty() {
        lines.push(line("Spares", Tone::Plain, format!("{}.", short_list(&outline.spared_topics, MAX_NAMES))));
    }
    lines.extend(time_text(outline).map(|text| line("Takes", Tone::Plain, text)));
    if !outline.usage_afterward.is_empty() {
        let fills = |(_, heading): &(_, Heading)| matches!(heading, Heading::Fills { .. });
        let tone = if outline.usage_afterward.iter().any(fills) { Tone::Danger } else { Tone::Plain };
        let forecasts: Vec<String> =
            outline.usage_afterward.iter().map(|(dir, heading)| forecast_text(dir, *heading)).collect();
        let needs_quota = tone == Tone::Danger && outline.has_task(OutlineTask::Quota);
        let condition = if needs_quota { " if the flood continues without the quota. Stop its producers" } else { "" };
        lines.push(line("Ends", tone, format!("{}{condition}.", join_with_and(&forecasts))));
    }
    lines
}

/// Returns the loss that the operator agrees to by confirming the route. It leaves out half-written batches, which
/// Kafka never acknowledged, and what a limit deletes if that could not be counted, which is confirmed separately.
fn confirmed_loss(outline: &Outline) -> LossAccount {
    let mut counted = outline.clone();
    for limit in counted.steps.iter_mut().filter(|step| step.task == OutlineTask::Limit) {
        limit.cost.loss.entries.retain(|entry| entry.count.value().is_some());
    }
    let mut loss = counted.loss();
    loss.entries.retain(|entry| entry.state != RecordState::Incomplete);
    loss
}

/// Sums up what the route loses: the records by topic, then those already lost, then new limits.
fn loss_line(outline: &Outline) -> Option<PlanLine> {
    let mut loss = confirmed_loss(outline);
    let already_lost: Vec<_> = loss.entries.extract_if(.., |entry| entry.cause == LossCause::AlreadyLost).collect();
    let mut sentences = Vec::new();
    if !loss.entries.is_empty() {
        sentences.push(records_by_topic_text(&loss));
        sentences.extend(groups_text(&loss));
    }
    // A log end `may_lag` if it was read from a replica that may lack the newest records of the others.
    if outline.costs().flat_map(|cost| cost.log_ends.values()).any(|end| end.may_lag) {
        sentences.push("If other replicas turn out to have more, krescue asks again.".to_owned());
    }
    if !already_lost.is_empty() {
        let topics = short_list(already_lost.iter().map(topic_of).collect::<BTreeSet<_>>(), MAX_LOST_NAMES);
        sentences.push(format!("Already lost: {} of {topics}.", count_text(Count::total(&already_lost))));
    }
    let is_counted = outline.steps.iter().all(|step| step.uncounted_topics().next().is_none());
    if loss.entries.is_empty() && is_counted && outline.limits().any(PendingLimit::deletes_records) {
        sentences.push("No record is deleted at once.".to_owned());
    }
    sentences.extend(limit_sentences(outline));
    let tone = match risk(outline) {
        (_, Tone::Danger) => Tone::Danger,
        _ if sentences.is_empty() => Tone::Plain,
        _ => Tone::Warn,
    };
    if outline.has_task(OutlineTask::Check) {
        sentences.push("The batches are not checked yet.".to_owned());
    } else if loss.unchecked.contains(&Unchecked::LostWrites) {
        sentences.push("Writes that did not reach the disk may be missing.".to_owned());
    } else if sentences.is_empty() {
        sentences.push("No step deletes a valid record.".to_owned());
    }
    (!outline.steps.is_empty()).then(|| line("Loses", tone, sentences.join(" ")))
}

/// Counts the lost records of the topics that lose the most, and those of all other topics together.
fn records_by_topic_text(loss: &LossAccount) -> String {
    let total = |entries: &[&LossEntry]| Count::total(entries.iter().copied());
    let mut topics = Vec::from_iter(by_topic(loss));
    topics.order_by_cached_key(|(_, entries)| Reverse(total(entries).value().unwrap_or(u64::MAX)));
    let others = topics.split_off(topics.len().min(MAX_NAMES));
    let mut parts: Vec<String> =
        topics.iter().map(|(topic, entries)| format!("{} of {topic}", count_text(total(entries)))).collect();
    if !others.is_empty() {
        let count = count_text(Count::total(others.iter().flat_map(|(_, entries)| entries).copied()));
        parts.push(format!("{count} of {}", plural(others.len() as u64, "more topic", "more topics")));
    }
    format!("{}.", capitalized(&join_with_and(&parts)))
}

/// Says how little the limited topics keep, and which limits the confirmation leaves open.
fn limit_sentences(outline: &Outline) -> Vec<String> {
    let names = |topics: &BTreeSet<String>| match topics.len() {
        ..=MAX_NAMES => short_list(topics, MAX_NAMES),
        count => format!("{count} topics"),
    };
    let mut sentences = Vec::new();
    let limited: BTreeSet<String> =
        outline.limits().filter(|limit| limit.deletes_records()).map(|limit| limit.topic.clone()).collect();
    let shortest = outline.costs().flat_map(|cost| &cost.kept_seconds).min_by_key(|(_, seconds)| **seconds);
    if let Some((topic, seconds)) = shortest {
        let kept = rough_duration(*seconds);
        sentences.push(format!("With its new limit, {topic} keeps only about {kept}, and loses all older records."));
    }
    let topics_described = usize::from(shortest.is_some());
    if limited.len() > topics_described {
        sentences.push(format!("From then on, Kafka deletes what exceeds the new limit of {}.", names(&limited)));
    }
    let uncounted: BTreeSet<String> = outline.steps.iter().flat_map(OutlineStep::uncounted_topics).collect();
    if !uncounted.is_empty() {
        let topics = names(&uncounted);
        sentences
            .push(format!("What the limit deletes of {topics} is not counted yet, so it needs its own confirmation."));
    }
    sentences
}

fn join_with_and(parts: &[String]) -> String {
    match parts.split_last() {
        Some((last, others @ [_, ..])) => format!("{}, and {last}", others.join(", ")),
        _ => parts.concat(),
    }
}

fn by_topic(loss: &LossAccount) -> BTreeMap<String, Vec<&LossEntry>> {
    let mut topics: BTreeMap<String, Vec<&LossEntry>> = BTreeMap::new();
    for entry in &loss.entries {
        topics.entry(topic_of(entry)).or_default().push(entry);
    }
    topics
}

/// Names the consumer groups that have not read the lost records.
fn groups_text(loss: &LossAccount) -> Option<String> {
    let mut unread: BTreeMap<&str, u64> = BTreeMap::new();
    for entry in &loss.entries {
        for group in entry.groups.iter().filter(|group| group.effect == GroupEffect::Unread) {
            let from = entry.first_offset.map_or(group.committed, |first| first.max(group.committed));
            let offsets = entry.last_offset.and_then(|last| u64::try_from(last.0 - from.0 + 1).ok());
            *unread.entry(&group.group).or_default() += offsets.or(entry.count.value()).unwrap_or(0);
        }
    }
    let is_complete = loss.entries.iter().all(|entry| entry.groups_complete);
    match Vec::from_iter(unread).as_slice() {
        [] if is_complete => None,
        [] => Some("It is unknown which groups have read them.".to_owned()),
        [(group, count @ 1..)] => Some(format!("Group {group} has not read {} of them.", super::text::count(*count))),
        all => Some(format!("Not read yet by {}.", short_list(all.iter().map(|(group, _)| group), MAX_NAMES))),
    }
}

/// Says how long it takes until the broker serves, and until a new limit frees space.
fn time_text(outline: &Outline) -> Option<String> {
    let about = |seconds: u64| {
        if seconds < 60 { "about a minute".to_owned() } else { format!("about {}", rough_duration(seconds)) }
    };
    let limits = outline.steps.iter().filter(|step| step.task == OutlineTask::Limit);
    let freeing = limits.map(|step| step.seconds).max().filter(|seconds| *seconds > 0);
    let freeing = freeing.map(|seconds| format!("Kafka acts on a new limit within {}.", duration(seconds)));
    let start = outline.seconds_until_start().map(|seconds| {
        let own = if outline.has_task(OutlineTask::Outside) { ", apart from your own steps" } else { "" };
        format!("{} until the broker serves{own}.", capitalized(&about(seconds)))
    });
    let sentences: Vec<String> = start.into_iter().chain(freeing).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn forecast_text(dir: &Path, heading: Heading) -> String {
    let dir = dir.display();
    match heading {
        Heading::Stays(percent) => format!("{dir} stays at {percent}%"),
        Heading::LevelsOff(percent) => format!("{dir} levels off at {percent}%"),
        Heading::Rises { percent, seconds } => {
            format!("{dir} reaches {percent}% in {} and still grows", rough_duration(seconds))
        }
        Heading::Fills { seconds } => format!("{dir} is full again in {}", rough_duration(seconds)),
    }
}

/// Returns a hint as a sentence, and the command that follows it if there is one.
pub(crate) fn hint_text(hint: &RouteHint, options: &GlobalOptions) -> (String, Option<CommandLine>) {
    match hint {
        RouteHint::ShorterSegments(saving) => {
            let setting = format!("segment.ms={}", saving.segment_seconds * 1000);
            let text = format!(
                "Kafka deletes only whole segments, so {} keeps records after they expire. A segment.ms of {} would \
                 save about {}.",
                saving.topic,
                time_limit_text(i64::try_from(saving.segment_seconds * 1000).unwrap_or(i64::MAX)),
                bytes(saving.bytes)
            );
            (text, Some(CommandLine::retention().topic(&saving.topic).set(setting).with(options).lasting(true)))
        }
        RouteHint::RootReserve { dir, bytes: reserved } => {
            let text = format!(
                "The volume of {} reserves {} for root, which would cover the startup. On ext4, tune2fs -m 0 DEVICE \
                 releases it.",
                dir.display(),
                bytes(*reserved)
            );
            (text, None)
        }
    }
}

/// Returns what the operator types to confirm the whole route: `y`, or a phrase that names its loss, limits or steps.
pub(crate) fn phrase(outline: &Outline) -> Phrase {
    if !outline.costs().any(|cost| cost.needs_phrase) {
        return Phrase::Yes;
    }
    let mut loss = confirmed_loss(outline);
    // If the steps delete records themselves, the phrase counts only those, and not what is lost in any case.
    if loss.entries.iter().any(|entry| entry.cause == LossCause::Plan) {
        loss.entries.retain(|entry| entry.cause == LossCause::Plan);
    }
    let topics = by_topic(&loss);
    let counted = outline.steps.iter().filter(|step| step.uncounted_topics().next().is_none());
    let limits = counted.flat_map(|step| &step.cost.limits).filter(|limit| limit.deletes_records());
    let limited: BTreeSet<&str> = limits.map(|limit| limit.topic.as_str()).collect();
    let subject = |names: Vec<&str>| match names.as_slice() {
        [only] if only.len() <= MAX_TYPED_NAME => (*only).to_owned(),
        all => plural(all.len() as u64, "topic", "topics"),
    };
    let records = Count::total(topics.values().flatten().copied()).value().filter(|count| *count > 0);
    Phrase::Exactly(match records {
        Some(count) if outline.highest_class() == Class::C => {
            format!("{} {}", subject(topics.keys().map(String::as_str).collect()), typed_records(count))
        }
        _ if !limited.is_empty() => format!("limit {}", subject(limited.into_iter().collect())),
        _ => format!("run {}", plural(outline.listed_steps().count() as u64, "step", "steps")),
    })
}

/// The steps that bring the broker back to normal, in order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RouteFields {
    steps: Vec<StepFields>,
    /// Whether the result of a step can change the steps after it.
    open: bool,
    /// The highest risk class of all steps.
    class: Class,
    /// The records that all steps and the startup lose together.
    loss_account: LossAccount,
    /// The expected time until the broker serves clients. It is `None` if the route does not start the broker.
    seconds_until_start: Option<u64>,
    /// How full each volume will be after the last step. The list is empty if no volume is at risk.
    ends: Vec<EndFields>,
    /// Sentences about what else may help.
    hints: Vec<String>,
}

/// A step of a route, with a `code` like `next_code`, its main `effect` in words, and the expected `seconds`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct StepFields {
    task: OutlineTask,
    code: Option<String>,
    title: String,
    effect: String,
    seconds: u64,
    class: Class,
    /// For a step that sets retention limits: the new settings of each topic.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    set: BTreeMap<String, BTreeMap<String, String>>,
}

/// Where the usage of the volume with the log dir `dir` is heading.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct EndFields {
    dir: String,
    /// With `stays` or `levels_off`, it settles at `percent`. With `rises`, it reaches `percent` after `seconds` and
    /// still grows. With `fills`, the volume is full after `seconds`.
    heading: &'static str,
    percent: u64,
    seconds: Option<u64>,
}

impl RouteFields {
    /// Returns `None` for an outline that has nothing to say.
    pub(crate) fn of(outline: &Outline) -> Option<Self> {
        if outline.steps.is_empty() && outline.hints.is_empty() {
            return None;
        }
        let settings = |limit: &PendingLimit| (limit.topic.clone(), limit.set.iter().cloned().collect());
        let step = |step: &OutlineStep| StepFields {
            task: step.task,
            code: step.code.clone(),
            title: step.title.clone(),
            effect: step.effect.clone(),
            seconds: step.seconds,
            class: step.cost.class,
            set: step.cost.limits.iter().map(settings).collect(),
        };
        let end = |(dir, heading): &(std::path::PathBuf, Heading)| {
            let (heading, percent, seconds) = match *heading {
                Heading::Stays(percent) => ("stays", percent, None),
                Heading::LevelsOff(percent) => ("levels_off", percent, None),
                Heading::Rises { percent, seconds } => ("rises", percent, Some(seconds)),
                Heading::Fills { seconds } => ("fills", 100, Some(seconds)),
            };
            EndFields { dir: dir.display().to_string(), heading, percent, seconds }
        };
        Some(Self {
            steps: outline.steps.iter().map(step).collect(),
            open: outline.is_open_ended,
            class: outline.highest_class(),
            loss_account: outline.loss(),
            seconds_until_start: outline.seconds_until_start(),
            ends: outline.usage_afterward.iter().map(end).collect(),
            hints: outline.hints.iter().map(|hint| hint_text(hint, &GlobalOptions::NONE).0).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_that_has_yet_to_check_the_batches_promises_nothing() {
        let label = |task| {
            let steps = vec![OutlineStep::new(OutlineTask::Stop, String::new()), OutlineStep::new(task, String::new())];
            risk(&Outline { steps, ..Outline::default() }).0
        };
        assert_eq!([OutlineTask::Start, OutlineTask::Check].map(label), ["No data loss", "Loss not known yet"]);
    }
}
