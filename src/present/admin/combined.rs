//! The review of a plan for several topics, and the time and space that a topic's limits keep.

use std::collections::{BTreeMap, BTreeSet};

use super::quotas;
use super::report::{change_text, plan_effects};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, Class, CombinedPlan, LiveAction, LivePlan, Retained, TimeKept};
use crate::present::account::brief;
use crate::present::confirm::{Confirmation, Phrase};
use crate::present::plan_line::{PlanLine, Tone, first_few, line};
use crate::present::text::{bytes, count, plural, sentence, topic_list, with_period};

/// The brief review lists this many topics, so that it fits 24 lines with its prompt.
const MAX_TOPICS: usize = 6;

fn object(plan: &CombinedPlan) -> String {
    plural(plan.parts.len() as u64, "topic", "topics")
}

pub(super) fn action_text(plan: &CombinedPlan) -> String {
    match plan.quota() {
        Some(_) => audit_text(plan),
        None if plan.deletes_records() => super::deletions::action_text(plan),
        None if plan.parts.iter().any(LivePlan::can_be_restored) => format!("change the config of {}", object(plan)),
        None => format!("restore the previous config of {}", object(plan)),
    }
}

/// Returns a plan with all of its old and new values in one line.
pub(crate) fn audit_text(plan: &CombinedPlan) -> String {
    let parts = plan.parts.iter().filter(|part| !plan.deletes_records() || !part.changes_nothing());
    let parts = parts.map(LivePlan::description);
    parts.chain(plan.quotas.iter().map(quotas::change_text)).collect::<Vec<_>>().join("; ")
}

pub(super) fn confirmation(plan: &CombinedPlan, loss: &LossAccount) -> Confirmation {
    let is_known = plan.parts.iter().all(|part| part.loss.bytes.is_some());
    let size =
        if is_known { bytes(loss.entries.iter().map(|entry| entry.bytes).sum()) } else { "unknown loss".to_owned() };
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B => Phrase::Exactly(object(plan)),
        Class::C => Phrase::Exactly(format!("{} {size}", object(plan))),
    };
    Confirmation::new(None, phrase)
}

/// Rounds to a tenth of the largest unit that fits twice.
fn span_text(ms: u64) -> String {
    let mut units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min")].into_iter();
    let (unit, name) = units.find(|unit| ms >= 2 * unit.0 || ms == unit.0).unwrap_or((1000, "s"));
    let tenths = ms.saturating_add(unit / 20) / (unit / 10);
    match tenths % 10 {
        0 => format!("{} {name}", count(tenths / 10)),
        rest => format!("{}.{rest} {name}", count(tenths / 10)),
    }
}

fn times_text(retained: &Retained) -> String {
    let times = [retained.before, retained.after].map(|time| match time {
        TimeKept::TimeLimit(ms) => span_text(ms),
        TimeKept::SizeLimit(ms) => format!("about {}", span_text(ms)),
        TimeKept::Unlimited => "for ever".to_owned(),
        TimeKept::Unknown => "unknown".to_owned(),
    });
    times.join(" → ")
}

/// Says how much time and space the only topic of a plan keeps, if it has a limit.
pub(super) fn keeps_line(plan: &AdminPlan) -> Option<PlanLine> {
    let retained = plan.retained.first().filter(|retained| retained.after != TimeKept::Unlimited)?;
    let space = match retained.bytes {
        Some(size) if retained.is_rough() => {
            let history = span_text(retained.history_ms.unwrap_or(0));
            format!(", in about {} per replica if the rate of the last {history} holds.", bytes(size))
        }
        Some(size) => format!(", in about {} per replica.", bytes(size)),
        None => ". The write rate is unknown.".to_owned(),
    };
    Some(line("Keeps", Tone::Plain, times_text(retained) + &space))
}

/// Returns a heading, and a row for each topic.
pub(super) fn table(plan: &AdminPlan) -> Vec<PlanLine> {
    let unknown = || "unknown".to_owned();
    let rows = plan.parts().iter().map(|part| {
        let retained = plan.retained.iter().find(|retained| part.topic() == Some(retained.topic.as_str()));
        let mark = if retained.is_some_and(Retained::is_rough) { "*" } else { "" };
        let groups = match groups(part).as_slice() {
            [] if part.groups_unasked.is_empty() => "none".to_owned(),
            [] => unknown(),
            all => all.len().to_string(),
        };
        [
            part.object(),
            retained.map_or_else(|| "-".to_owned(), times_text),
            retained.and_then(|retained| retained.bytes).map_or_else(|| "-".to_owned(), bytes) + mark,
            part.loss.records.map_or_else(unknown, count),
            groups,
        ]
    });
    let heading = ["NAME", "KEEPS", "TAKES", "RECORDS LOST", "GROUPS"].map(str::to_owned);
    let rows: Vec<_> = std::iter::once(heading).chain(rows).collect();
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
    let [first, second, third, fourth] = [0, 1, 2, 3].map(|column| width(column).unwrap_or(0));
    let lines = rows.iter().enumerate().map(|(index, [cell, keeps, takes, lost, groups])| {
        let text = format!("{cell:first$}  {keeps:second$}  {takes:>third$}  {lost:>fourth$}  {groups}");
        line(if index == 0 { "Topics" } else { "" }, Tone::Plain, text)
    });
    lines.chain(footnote(plan)).collect()
}

fn footnote(plan: &AdminPlan) -> Option<PlanLine> {
    plan.retained
        .iter()
        .any(Retained::is_rough)
        .then(|| line("", Tone::Plain, "* A rough estimate: the topic has little history."))
}

fn groups(part: &LivePlan) -> Vec<&str> {
    part.groups.iter().map(|group| group.group.as_str()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Lists each of the `texts` of the parts once, and names its topics unless it holds for all.
fn merged(plan: &CombinedPlan, texts: impl Fn(&LivePlan) -> Vec<(&'static str, String)>) -> Vec<PlanLine> {
    let mut all: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for part in &plan.parts {
        for text in texts(part) {
            all.entry(text).or_default().extend(part.topic());
        }
    }
    let lines = all.into_iter().map(|((label, text), topics)| {
        let is_common = topics.len() == plan.parts.len();
        line(label, Tone::Plain, if is_common { text } else { format!("For {}: {text}", topic_list(topics)) })
    });
    lines.collect()
}

pub(super) fn changes(plan: &CombinedPlan) -> Vec<PlanLine> {
    merged(plan, |part| vec![("Changes", change_text(part))])
}

/// Says what the plan leaves out, if anything.
pub(crate) fn skipped_text(plan: &CombinedPlan) -> Option<String> {
    plan.skipped.first()?;
    let names = topic_list(plan.skipped.iter().map(String::as_str));
    if plan.deletes_records() {
        return Some(format!("without a leader, no record is deleted in {names}"));
    }
    Some(format!("there is nothing to restore for {names}"))
}

fn skipped_line(plan: &CombinedPlan) -> Option<PlanLine> {
    skipped_text(plan).map(|text| line("Note", Tone::Warn, sentence(&text)))
}

pub(super) fn effects(plan: &CombinedPlan) -> Vec<PlanLine> {
    merged(plan, plan_effects).into_iter().chain(skipped_line(plan)).collect()
}

pub(super) fn warnings(plan: &CombinedPlan) -> Vec<PlanLine> {
    let notes = merged(plan, |part| super::warnings(part).into_iter().map(|warning| ("", warning)).collect());
    notes.into_iter().chain(skipped_line(plan)).map(|note| line("", Tone::Warn, note.text)).collect()
}

pub(super) fn brief_effect(plan: &AdminPlan, combined: &CombinedPlan) -> Vec<PlanLine> {
    let mut effect = table(plan);
    if combined.parts.len() > MAX_TOPICS {
        effect.truncate(MAX_TOPICS);
        effect.push(line("", Tone::Plain, format!("The details list all {}.", object(combined))));
        effect.extend(footnote(plan));
    }
    let is_in_table = |part: &LivePlan| matches!(&part.act, LiveAction::TopicConfigs { changes, .. } if changes.iter().all(|change| change.key == "retention.ms"));
    let first = |lines: Vec<PlanLine>, tone| {
        let sentences: Vec<_> = lines.iter().map(|line| with_period(&line.text)).collect();
        lines.first().map(|shown| line(shown.label, tone, first_few(&sentences, 1)))
    };
    if plan.retained.len() < combined.parts.len() || !combined.parts.iter().all(is_in_table) {
        effect.extend(first(changes(combined), Tone::Plain));
    }
    effect.extend(brief::total_lines(&plan.loss, "Afterwards"));
    let mirrors =
        merged(combined, |part| super::mirror_risks(&part.mirrors).into_iter().map(|risk| ("Mirrors", risk)).collect());
    effect.extend(first(mirrors, Tone::Danger));
    effect
}
