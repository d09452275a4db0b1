//! The review of a plan that deletes records from several partitions. It has a row for each topic.

use std::collections::{BTreeMap, BTreeSet};

use super::combined::skipped_text;
use super::report::plan_effects;
use crate::plan::loss::LossAccount;
use crate::plan::{Class, CombinedPlan, LiveMirrors, LivePlan};
use crate::present::account::brief;
use crate::present::confirm::{Confirmation, Phrase};
use crate::present::plan_line::{PlanLine, Tone, first_few, line};
use crate::present::text::{bytes, plural, sentence, topic_list, with_period};

/// The brief review lists this many topics, so that it fits 24 lines with its prompt.
const MAX_TOPICS: usize = 6;

fn partitions(plan: &CombinedPlan) -> String {
    plural(plan.cuts().len() as u64, "partition", "partitions")
}

fn records(parts: &[LivePlan]) -> String {
    plural(parts.iter().filter_map(|part| part.loss.records).sum(), "record", "records")
}

fn by_topic(plan: &CombinedPlan) -> impl Iterator<Item = (&str, &[LivePlan])> {
    let topics = plan.parts.chunk_by(|a, b| a.topic() == b.topic());
    topics.filter_map(|parts| Some((parts.first()?.topic()?, parts)))
}

pub(super) fn action_text(plan: &CombinedPlan) -> String {
    let topics = topic_list(by_topic(plan).map(|group| group.0));
    if plan.cuts().is_empty() {
        return format!("delete no record of {topics}");
    }
    format!("delete the oldest records in {} of {topics}", partitions(plan))
}

pub(super) fn confirmation(plan: &CombinedPlan) -> Confirmation {
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B | Class::C => {
            Phrase::Exactly(format!("{} {}", partitions(plan), records(&plan.parts)).replace(',', ""))
        }
    };
    Confirmation::new(None, phrase)
}

/// Returns a line for each topic.
pub(super) fn changes(plan: &CombinedPlan) -> Vec<PlanLine> {
    let lines = by_topic(plan).enumerate().map(|(index, (topic, parts))| {
        let losing = parts.iter().filter(|part| !part.changes_nothing()).count() as u64;
        let size: Option<u64> = parts.iter().map(|part| part.loss.bytes).sum();
        let size = size.map_or_default(|size| format!(" ({})", bytes(size)));
        let text = match losing {
            0 => format!("Topic {topic} loses no record."),
            _ => format!(
                "Topic {topic} loses up to {}{size} in {}.",
                records(parts),
                plural(losing, "partition", "partitions")
            ),
        };
        line(if index == 0 { "Topics" } else { "" }, Tone::Plain, text)
    });
    lines.collect()
}

/// Returns one plan with the risks of all parts, so that each risk is named once.
fn risks(plan: &CombinedPlan) -> Option<LivePlan> {
    let below = plan.parts.iter().flat_map(|part| part.mirrors.below.iter().cloned()).collect();
    let unread: BTreeSet<_> = plan.parts.iter().flat_map(|part| part.mirrors.unread.iter().cloned()).collect();
    let mirrors = LiveMirrors { below, unread: unread.into_iter().collect() };
    let largest = plan.parts.iter().max_by_key(|part| (!part.changes_nothing(), part.loss.bytes))?;
    Some(LivePlan { mirrors, notes: Vec::new(), ..largest.clone() })
}

/// Returns each note once, with the partitions that it is about.
pub(super) fn notes(plan: &CombinedPlan, label: &'static str) -> Vec<PlanLine> {
    let mut all: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for part in &plan.parts {
        for note in &part.notes {
            all.entry(note).or_default().push(part.object());
        }
    }
    let notes =
        all.into_iter().map(|(note, names)| format!("{}: {note}", topic_list(names.iter().map(String::as_str))));
    notes.chain(skipped_text(plan).map(|text| sentence(&text))).map(|text| line(label, Tone::Warn, text)).collect()
}

pub(super) fn effects(plan: &CombinedPlan) -> Vec<PlanLine> {
    let risks = risks(plan).into_iter().flat_map(|risk| plan_effects(&risk));
    risks.map(|(label, text)| line(label, Tone::Plain, text)).chain(notes(plan, "Note")).collect()
}

pub(super) fn brief_effect(plan: &CombinedPlan, loss: &LossAccount) -> Vec<PlanLine> {
    let mut effect = changes(plan);
    if effect.len() > MAX_TOPICS {
        let rest = line("", Tone::Plain, format!("The details list all {} topics.", effect.len()));
        effect.truncate(MAX_TOPICS - 1);
        effect.push(rest);
    }
    effect.extend(brief::total_lines(loss, "Afterwards"));
    let Some(risks) = risks(plan) else {
        return effect;
    };
    let groups = ("Groups", Tone::Warn, super::unchecked_groups(&risks));
    for (label, tone, texts) in [groups, ("Mirrors", Tone::Danger, super::mirror_risks(&risks.mirrors))] {
        if !texts.is_empty() {
            let sentences: Vec<_> = texts.iter().map(|text| with_period(text)).collect();
            effect.push(line(label, tone, first_few(&sentences, 1)));
        }
    }
    effect
}
