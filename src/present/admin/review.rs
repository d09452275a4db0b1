//! Builds the review of a plan that changes the running cluster: what the operator reads before confirming it. `rows`
//! is the whole review, for the command line. A dialog opens with `brief` and unfolds `details`.
//!
//! A plan has one or more *parts*, each the change of one topic or partition, or it is a *task*, such as an election.
//! The functions named `topics_*` serve a plan that changes the config of several topics, and `deletion_*` one that
//! deletes records from several partitions. The class is the risk, from A (no data loss) to C (valid records are lost).

use std::collections::{BTreeMap, BTreeSet};

use super::{change_text, changed_values, plan_title, risks_and_notes};
use crate::plan::loss::{LossAccount, LossEvidence};
use crate::plan::{
    AdminAction, AdminChange, AdminMirrors, AdminPlan, AdminPlanKind, AdminTask, Class, Retained, TimeKept,
};
use crate::present::command_line::short_hash;
use crate::present::confirm::{Confirmation, Phrase};
use crate::present::partition_text::partition_count;
use crate::present::plan_line::{PlanLine, Tone, first_sentences, line};
use crate::present::review::{BriefReview, ReviewContext, Risk};
use crate::present::text::{self, bytes, capitalized, count, plural, sentence, topic_list, with_period};
use crate::present::{account, admin, leaders};

/// The brief review names this many risks of a kind, and this many moves or other changes.
const MAX_RISKS: usize = 2;
const MAX_CHANGES: usize = 3;

/// The brief review lists this many topics, so that it fits 24 lines with its prompt.
const MAX_TOPICS: usize = 6;

/// Returns what a plan does, as a phrase in lower case.
pub(crate) fn action_text(plan: &AdminPlan) -> String {
    match &plan.kind {
        AdminPlanKind::Single(_) | AdminPlanKind::Quota { .. } => audit_text(plan),
        AdminPlanKind::Topics { parts, .. } if parts.iter().any(AdminChange::can_be_restored) => {
            format!("change the config of {}", topics_count_text(plan))
        }
        AdminPlanKind::Topics { .. } => format!("restore the previous config of {}", topics_count_text(plan)),
        AdminPlanKind::Deletions { .. } => deletion_action_text(plan),
        AdminPlanKind::Task(task) => leaders::action_text(task),
    }
}

/// Returns a plan with all of its old and new values in one line.
pub(crate) fn audit_text(plan: &AdminPlan) -> String {
    let mut texts: Vec<_> = match &plan.kind {
        AdminPlanKind::Task(task) => return leaders::audit_text(task),
        AdminPlanKind::Deletions { parts, .. } => {
            parts.iter().filter(|part| !part.changes_nothing()).map(AdminChange::description).collect()
        }
        _ => plan.parts().iter().map(AdminChange::description).collect(),
    };
    texts.extend(plan.quota_levels().iter().map(admin::quota_change_text));
    texts.join("; ")
}

pub(crate) fn headline(plan: &AdminPlan) -> String {
    match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => plan_title(change),
        _ => sentence(&action_text(plan)),
    }
}

/// Returns the answer in place of a review, if the request has selected nothing to change.
pub(crate) fn nothing_text(plan: &AdminPlan) -> Option<&'static str> {
    let task = plan.task()?;
    task.changes_nothing().then(|| leaders::nothing_text(task))
}

pub(in crate::present) fn risk(plan: &AdminPlan) -> Risk {
    let claim = LossEvidence::of_admin(plan).claim();
    // A plan that only makes the cleaner run sooner deletes no live value, so it must not say "Kafka will delete data".
    let special_label = if plan.loss.only_compacts_sooner() {
        None
    } else if let Some(task) = plan.task() {
        leaders::risk_label(task)
    } else {
        plan.parts().iter().max_by_key(|part| part.class()).and_then(admin::risk_label)
    };
    let tone = match plan.class() {
        Class::A => Tone::Good,
        Class::B => Tone::Warn,
        Class::C => Tone::Danger,
    };
    let label = special_label.unwrap_or_else(|| account::claim_label(&claim));
    Risk { label, tone, class: Some(plan.class()), explanation: None, not_checked: account::not_checked_line(&claim) }
}

pub(in crate::present) fn confirmation(plan: &AdminPlan, host: &str) -> Confirmation {
    match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            Confirmation::of_admin_change(change, &plan.loss, host)
        }
        AdminPlanKind::Task(task) => Confirmation::new(None, leaders::phrase(task)),
        AdminPlanKind::Topics { .. } => topics_confirmation(plan),
        AdminPlanKind::Deletions { .. } => deletion_confirmation(plan),
    }
}

pub(in crate::present) fn rows(plan: &AdminPlan, risk: PlanLine, loss: Vec<PlanLine>) -> Vec<PlanLine> {
    let (changes, effects) = match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            let changes = changed_values(change).into_iter().map(|text| line("Changes", Tone::Plain, text));
            let effects = risks_and_notes(change).into_iter().map(|(label, text)| line(label, Tone::Plain, text));
            let undo = line("Undo", Tone::Plain, "krescue saves the previous value, and --restore sets it again.");
            (
                changes.chain(keeps_line(plan)).collect(),
                effects.chain(change.can_be_restored().then_some(undo)).collect(),
            )
        }
        AdminPlanKind::Task(task) => (leaders::change_lines(task), note_lines(task)),
        AdminPlanKind::Deletions { .. } => (deletion_changes(plan), deletion_effects(plan)),
        AdminPlanKind::Topics { .. } => {
            let undo = line("Undo", Tone::Plain, "krescue saves the previous values, and --restore sets all again.");
            let mut effects = topics_effects(plan);
            effects.extend(plan.parts().iter().any(AdminChange::can_be_restored).then_some(undo));
            ([topics_table(plan), topics_changes(plan)].concat(), effects)
        }
    };
    let cluster = line("Cluster", Tone::Plain, plan.cluster_id().unwrap_or("unknown").escape_debug().to_string());
    [vec![risk], changes, loss, effects, strimzi_lines(plan, "Warning"), vec![cluster]].concat()
}

pub(in crate::present) fn brief(plan: &AdminPlan, risk: Risk, context: &ReviewContext<'_>) -> BriefReview {
    let undo_lines = undo_and_duration_lines(plan, context.is_lasting);
    let (effect, notes) = match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            let effect = [change_brief_effect(change, plan), undo_lines].concat();
            let warnings = admin::warnings(change).into_iter().map(|note| line("", Tone::Warn, note));
            let notes = warnings.chain(strimzi_lines(plan, "")).collect();
            return BriefReview {
                title: change_title(change),
                risk,
                effect,
                notes,
                details_heading: "Details".to_owned(),
            };
        }
        AdminPlanKind::Topics { .. } => {
            let notes = [topics_warnings(plan), strimzi_lines(plan, "")].concat();
            ([topics_brief_effect(plan), undo_lines].concat(), notes)
        }
        AdminPlanKind::Deletions { .. } => {
            ([deletion_brief_effect(plan), undo_lines].concat(), deletion_note_lines(plan, ""))
        }
        AdminPlanKind::Task(task) => (task_brief_effect(task, &plan.loss), Vec::new()),
    };
    let details_heading = format!("Details of plan {}", short_hash(&plan.hash));
    BriefReview { title: capitalized(&action_text(plan)), risk, effect, notes, details_heading }
}

pub(in crate::present) fn details(plan: &AdminPlan) -> Vec<PlanLine> {
    match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            change_details(change, &plan.loss, &plan.hash)
        }
        AdminPlanKind::Task(task) => [leaders::change_lines(task), account::detail_lines(&plan.loss)].concat(),
        AdminPlanKind::Deletions { .. } => {
            [deletion_changes(plan), deletion_effects(plan), account::detail_lines(&plan.loss)].concat()
        }
        AdminPlanKind::Topics { .. } => {
            [topics_table(plan), topics_changes(plan), topics_effects(plan), account::detail_lines(&plan.loss)].concat()
        }
    }
}

/// Warns that Strimzi's Topic Operator may revert the change, and lists the commands that change its resources too.
fn strimzi_lines(plan: &AdminPlan, label: &'static str) -> Vec<PlanLine> {
    let text = "Strimzi's Topic Operator may revert this within two minutes. If a KafkaTopic manages the topic, \
                change that too:";
    let warning = plan.operator_commands.first().map(|_| line(label, Tone::Warn, text));
    warning.into_iter().chain(plan.operator_commands.iter().map(|command| line("", Tone::Plain, command))).collect()
}

fn note_lines(task: &AdminTask) -> Vec<PlanLine> {
    task.notes.iter().map(|note| line("Note", Tone::Warn, note)).collect()
}

/// Lists a task's changes and its loss. Only one change comes first, so that the loss is visible on a small screen.
fn task_brief_effect(task: &AdminTask, loss: &LossAccount) -> Vec<PlanLine> {
    let mut changes = leaders::change_lines(task).into_iter().take(MAX_CHANGES);
    let first = changes.next().into_iter();
    first.chain(account::brief_lines(loss, "Afterwards")).chain(note_lines(task)).chain(changes).collect()
}

fn change_brief_effect(change: &AdminChange, plan: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = vec![line("Changes", Tone::Plain, change_text(change))];
    effect.extend(keeps_line(plan));
    effect.extend(account::brief_lines(&plan.loss, "Afterwards"));
    effect.extend(reader_risks(change, MAX_RISKS));
    effect.extend(summary_line("Moves", Tone::Plain, &admin::move_texts(change), MAX_CHANGES));
    effect
}

/// Returns one line with the first few of `texts` as sentences, unless there are none.
fn summary_line(label: &'static str, tone: Tone, texts: &[String], limit: usize) -> Option<PlanLine> {
    let sentences: Vec<_> = texts.iter().map(|text| with_period(text)).collect();
    (!texts.is_empty()).then(|| line(label, tone, first_sentences(&sentences, limit)))
}

/// Names the first few groups and mirrors that may not have read the deleted records.
fn reader_risks(change: &AdminChange, limit: usize) -> Vec<PlanLine> {
    let groups = summary_line("Groups", Tone::Warn, &admin::not_checked_texts(&change.groups_unasked), limit);
    let mirrors = summary_line("Mirrors", Tone::Danger, &admin::mirror_risks(&change.mirrors), limit);
    groups.into_iter().chain(mirrors).collect()
}

/// Says how the change is undone, and whether it is meant to stay.
fn undo_and_duration_lines(plan: &AdminPlan, is_lasting: bool) -> Vec<PlanLine> {
    let mut lines = Vec::from_iter(plan.parts().first().map(|part| undo_line(part, &plan.loss)));
    if plan.parts().iter().any(AdminChange::is_temporary) {
        let text = if is_lasting { "Lasting." } else { "Temporary: DEGRADED until you keep or undo it." };
        lines.push(line("Duration", Tone::Plain, text));
    }
    lines
}

fn change_title(change: &AdminChange) -> String {
    let object = change.object_name();
    let verb = if change.restores.is_some() { "Restore" } else { "Change" };
    match &change.act {
        AdminAction::TopicConfigs { .. } => format!("{verb} the config of {object}"),
        AdminAction::DeleteRecords { before, .. } => {
            format!("Delete records of {object} before offset {}", text::offset(*before))
        }
        AdminAction::MoveReplica { from, to, .. } if from == to => format!("Cancel the move of {object}"),
        AdminAction::MoveReplica { to, .. } => format!("Move {object} to {to}"),
        AdminAction::ProducerQuota { .. } => format!("{verb} the producer quota of {object}"),
        AdminAction::Cordon { on: true, .. } => format!("Cordon {object}"),
        AdminAction::Cordon { .. } => format!("Uncordon {object}"),
        AdminAction::AbortTransaction(_) => format!("Abort a transaction in {object}"),
        AdminAction::Balance(_) => format!("Balance the log dirs of {object}"),
        AdminAction::GroupPositions(_) => format!("{verb} the group offsets of {object}"),
    }
}

/// Describes whether and how a change can be undone. `U` is the dashboard's undo key.
fn undo_line(change: &AdminChange, loss: &LossAccount) -> PlanLine {
    let (tone, text) = match &change.act {
        AdminAction::DeleteRecords { .. } | AdminAction::AbortTransaction(_) => {
            (Tone::Danger, "Not possible. There is no backup.".to_owned())
        }
        AdminAction::TopicConfigs { .. } if change.can_be_restored() && !loss.proves_no_loss() => {
            (Tone::Warn, "U restores the config, but no deleted record.".to_owned())
        }
        _ if change.can_be_restored() && change.restore_request().is_some() => {
            (Tone::Plain, "U restores the old values.".to_owned())
        }
        _ => match admin::restore_command_if_saved(change) {
            Some(command) => (Tone::Plain, format!("krescue saves the old values. To restore them: {command}")),
            None => (Tone::Plain, "Only with another change.".to_owned()),
        },
    };
    line("Undo", tone, text)
}

/// Returns what the brief review leaves out, for the unfolded details.
fn change_details(change: &AdminChange, loss: &LossAccount, hash: &str) -> Vec<PlanLine> {
    let groups = admin::not_checked_texts(&change.groups_unasked).into_iter().skip(MAX_RISKS);
    let mirrors = admin::mirror_risks(&change.mirrors).into_iter().skip(MAX_RISKS);
    let offsets = admin::offset_changes(change).into_iter();
    let cluster = change.cluster_id.as_deref().unwrap_or("unknown");
    let mut lines = vec![line("Plan", Tone::Plain, format!("{} for cluster {cluster}", short_hash(hash)))];
    if let Some(restore) = admin::restore_command_if_saved(change) {
        lines.push(line("Restore", Tone::Plain, restore.apply().to_string()));
    }
    lines.extend(admin::deletion_notes(change).into_iter().map(|text| line("Note", Tone::Plain, text)));
    let summary = account::brief_lines(loss, "Afterwards");
    let is_new = |detail: &PlanLine| summary.iter().all(|brief| brief.label != detail.label);
    lines.extend(account::admin_lines(loss).into_iter().filter(is_new));
    lines.extend(account::extra_detail_lines(loss).into_iter().filter(|further_line| !summary.contains(further_line)));
    lines.extend(groups.map(|text| line("Groups", Tone::Warn, text)));
    lines.extend(mirrors.map(|text| line("Mirror", Tone::Warn, text)));
    lines.extend(offsets.map(|text| line("Offset", Tone::Plain, text)));
    lines.extend(admin::move_texts(change).into_iter().skip(MAX_CHANGES).map(|text| line("Move", Tone::Plain, text)));
    lines.extend(change.topic_id.iter().map(|id| line("Topic ID", Tone::Plain, id)));
    lines
}

fn topics_count_text(plan: &AdminPlan) -> String {
    plural(plan.parts().len() as u64, "topic", "topics")
}

fn topics_confirmation(plan: &AdminPlan) -> Confirmation {
    let is_known = plan.parts().iter().all(|part| part.loss.bytes.is_some());
    let size = if is_known {
        bytes(plan.loss.entries.iter().map(|entry| entry.bytes).sum())
    } else {
        "unknown loss".to_owned()
    };
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B => Phrase::Exactly(topics_count_text(plan)),
        Class::C => Phrase::Exactly(format!("{} {size}", topics_count_text(plan))),
    };
    Confirmation::new(None, phrase)
}

/// Rounds to a tenth of the largest unit that fits twice, or exactly once: `36 h`, `2.5 d`, `1 d`.
fn rounded_duration(ms: u64) -> String {
    let mut units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min")].into_iter();
    let (unit, name) = units.find(|&(unit, _)| ms >= 2 * unit || ms == unit).unwrap_or((1000, "s"));
    let tenths = ms.saturating_add(unit / 20) / (unit / 10);
    match tenths % 10 {
        0 => format!("{} {name}", count(tenths / 10)),
        rest => format!("{}.{rest} {name}", count(tenths / 10)),
    }
}

/// Says how long a topic keeps its records before and after the change: `7 d → about 3 d`.
fn kept_time_change(retained: &Retained) -> String {
    let times = [retained.before, retained.after].map(|time| match time {
        TimeKept::TimeLimit(ms) => rounded_duration(ms),
        TimeKept::SizeLimit(ms) => format!("about {}", rounded_duration(ms)),
        TimeKept::Unlimited => "for ever".to_owned(),
        TimeKept::Unknown => "unknown".to_owned(),
    });
    times.join(" → ")
}

/// Says how much time and space the only topic of a plan keeps, if it has a limit.
fn keeps_line(plan: &AdminPlan) -> Option<PlanLine> {
    let retained = plan.retained.first().filter(|retained| retained.after != TimeKept::Unlimited)?;
    let space = match retained.bytes {
        Some(size) if retained.is_rough() => {
            let history = rounded_duration(retained.history_ms.unwrap_or(0));
            format!(", in about {} per replica if the rate of the last {history} holds.", bytes(size))
        }
        Some(size) => format!(", in about {} per replica.", bytes(size)),
        None => ". The write rate is unknown.".to_owned(),
    };
    Some(line("Keeps", Tone::Plain, kept_time_change(retained) + &space))
}

/// Returns a table of what each topic keeps and loses under its new limits. A `*` marks a rough estimate.
fn topics_table(plan: &AdminPlan) -> Vec<PlanLine> {
    let unknown = || "unknown".to_owned();
    let rows = plan.parts().iter().map(|part| {
        let retained = plan.retained.iter().find(|retained| part.topic() == Some(retained.topic.as_str()));
        let mark = if retained.is_some_and(Retained::is_rough) { "*" } else { "" };
        let groups: BTreeSet<_> = part.groups.iter().map(|group| &group.group).collect();
        let groups = match groups.len() {
            // `groups_unasked` has messages about the groups whose offsets could not be fetched.
            0 if part.groups_unasked.is_empty() => "none".to_owned(),
            0 => unknown(),
            number => number.to_string(),
        };
        [
            part.object_name(),
            retained.map_or_else(|| "-".to_owned(), kept_time_change),
            retained.and_then(|retained| retained.bytes).map_or_else(|| "-".to_owned(), bytes) + mark,
            part.loss.records.map_or_else(unknown, count),
            groups,
        ]
    });
    let heading = ["NAME", "KEEPS", "TAKES", "RECORDS LOST", "GROUPS"].map(str::to_owned);
    let rows: Vec<_> = std::iter::once(heading).chain(rows).collect();
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
    let [name_width, keeps_width, takes_width, lost_width] = [0, 1, 2, 3].map(|column| width(column).unwrap_or(0));
    let lines = rows.iter().enumerate().map(|(index, [name, keeps, takes, lost, groups])| {
        let text =
            format!("{name:name_width$}  {keeps:keeps_width$}  {takes:>takes_width$}  {lost:>lost_width$}  {groups}");
        line(if index == 0 { "Topics" } else { "" }, Tone::Plain, text)
    });
    lines.chain(estimate_footnote(plan)).collect()
}

fn estimate_footnote(plan: &AdminPlan) -> Option<PlanLine> {
    let is_rough = plan.retained.iter().any(Retained::is_rough);
    is_rough.then(|| line("", Tone::Plain, "* A rough estimate: the topic has little history."))
}

/// Lists each of the `texts` of the parts once, and names its topics unless it holds for all.
fn merged_lines(plan: &AdminPlan, texts: impl Fn(&AdminChange) -> Vec<(&'static str, String)>) -> Vec<PlanLine> {
    let mut topics_by_text: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for part in plan.parts() {
        for text in texts(part) {
            topics_by_text.entry(text).or_default().extend(part.topic());
        }
    }
    let lines = topics_by_text.into_iter().map(|((label, text), topics)| {
        let is_common = topics.len() == plan.parts().len();
        line(label, Tone::Plain, if is_common { text } else { format!("For {}: {text}", topic_list(topics)) })
    });
    lines.collect()
}

fn topics_changes(plan: &AdminPlan) -> Vec<PlanLine> {
    merged_lines(plan, |part| vec![("Changes", change_text(part))])
}

pub(crate) fn skipped_text(plan: &AdminPlan) -> Option<String> {
    if plan.skipped().is_empty() {
        return None;
    }
    let names = topic_list(plan.skipped().iter().map(String::as_str));
    if matches!(plan.kind, AdminPlanKind::Deletions { .. }) {
        return Some(format!("without a leader, no record is deleted in {names}"));
    }
    Some(format!("there is nothing to restore for {names}"))
}

fn skipped_line(plan: &AdminPlan) -> Option<PlanLine> {
    skipped_text(plan).map(|text| line("Note", Tone::Warn, sentence(&text)))
}

fn topics_effects(plan: &AdminPlan) -> Vec<PlanLine> {
    merged_lines(plan, risks_and_notes).into_iter().chain(skipped_line(plan)).collect()
}

fn topics_warnings(plan: &AdminPlan) -> Vec<PlanLine> {
    let notes = merged_lines(plan, |part| admin::warnings(part).into_iter().map(|warning| ("", warning)).collect());
    notes.into_iter().chain(skipped_line(plan)).map(|note| line("", Tone::Warn, note.text)).collect()
}

/// Shortens the review of several topics for a dialog. The settings get a line only if the table does not show them.
fn topics_brief_effect(plan: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = topics_table(plan);
    if plan.parts().len() > MAX_TOPICS {
        effect.truncate(MAX_TOPICS);
        effect.push(line("", Tone::Plain, format!("The details list all {}.", topics_count_text(plan))));
        effect.extend(estimate_footnote(plan));
    }
    let is_in_table = |part: &AdminChange| match &part.act {
        AdminAction::TopicConfigs { changes, .. } => changes.iter().all(|change| change.key == "retention.ms"),
        _ => false,
    };
    let texts = |lines: Vec<PlanLine>| lines.into_iter().map(|line| line.text).collect::<Vec<_>>();
    if plan.retained.len() < plan.parts().len() || !plan.parts().iter().all(is_in_table) {
        effect.extend(summary_line("Changes", Tone::Plain, &texts(topics_changes(plan)), 1));
    }
    effect.extend(account::brief_total_lines(&plan.loss, "Afterwards"));
    let mirrors = merged_lines(plan, |part| {
        admin::mirror_risks(&part.mirrors).into_iter().map(|risk| ("Mirrors", risk)).collect()
    });
    effect.extend(summary_line("Mirrors", Tone::Danger, &texts(mirrors), 1));
    effect
}

fn deletion_records_text(parts: &[AdminChange]) -> String {
    plural(parts.iter().filter_map(|part| part.loss.records).sum(), "record", "records")
}

fn parts_by_topic(plan: &AdminPlan) -> impl Iterator<Item = (&str, &[AdminChange])> {
    let topics = plan.parts().chunk_by(|a, b| a.topic() == b.topic());
    topics.filter_map(|parts| Some((parts.first()?.topic()?, parts)))
}

fn deletion_action_text(plan: &AdminPlan) -> String {
    let topics = topic_list(parts_by_topic(plan).map(|(topic, _)| topic));
    // `cuts` has the new log start offset of each partition that loses records.
    if plan.cuts().is_empty() {
        return format!("delete no record of {topics}");
    }
    format!("delete the oldest records in {} of {topics}", partition_count(plan.cuts().len()))
}

fn deletion_confirmation(plan: &AdminPlan) -> Confirmation {
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B | Class::C => Phrase::Exactly(
            format!("{} {}", partition_count(plan.cuts().len()), deletion_records_text(plan.parts())).replace(',', ""),
        ),
    };
    Confirmation::new(None, phrase)
}

fn deletion_changes(plan: &AdminPlan) -> Vec<PlanLine> {
    let lines = parts_by_topic(plan).enumerate().map(|(index, (topic, parts))| {
        let losing_partitions = parts.iter().filter(|part| !part.changes_nothing()).count();
        let size: Option<u64> = parts.iter().map(|part| part.loss.bytes).sum();
        let size = size.map_or_default(|size| format!(" ({})", bytes(size)));
        let text = match losing_partitions {
            0 => format!("Topic {topic} loses no record."),
            _ => format!(
                "Topic {topic} loses up to {}{size} in {}.",
                deletion_records_text(parts),
                partition_count(losing_partitions)
            ),
        };
        line(if index == 0 { "Topics" } else { "" }, Tone::Plain, text)
    });
    lines.collect()
}

/// Returns a copy of the part that deletes the most, with the mirror risks of all parts, so that each is named once.
fn deletion_merged_part(plan: &AdminPlan) -> Option<AdminChange> {
    let below = plan.parts().iter().flat_map(|part| part.mirrors.below.iter().cloned()).collect();
    let unread: BTreeSet<_> = plan.parts().iter().flat_map(|part| part.mirrors.unread.iter().cloned()).collect();
    let mirrors = AdminMirrors { below, unread: unread.into_iter().collect() };
    let largest = plan.parts().iter().max_by_key(|part| (!part.changes_nothing(), part.loss.bytes))?;
    Some(AdminChange { mirrors, notes: Vec::new(), ..largest.clone() })
}

/// Returns each note once, with the partitions that it is about.
fn deletion_note_lines(plan: &AdminPlan, label: &'static str) -> Vec<PlanLine> {
    let mut by_note: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for part in plan.parts() {
        for note in &part.notes {
            by_note.entry(note).or_default().push(part.object_name());
        }
    }
    let notes =
        by_note.into_iter().map(|(note, names)| format!("{}: {note}", topic_list(names.iter().map(String::as_str))));
    notes.chain(skipped_text(plan).as_deref().map(sentence)).map(|text| line(label, Tone::Warn, text)).collect()
}

fn deletion_effects(plan: &AdminPlan) -> Vec<PlanLine> {
    let risks = deletion_merged_part(plan).into_iter().flat_map(|risk| risks_and_notes(&risk));
    risks.map(|(label, text)| line(label, Tone::Plain, text)).chain(deletion_note_lines(plan, "Note")).collect()
}

fn deletion_brief_effect(plan: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = deletion_changes(plan);
    if effect.len() > MAX_TOPICS {
        let rest = line("", Tone::Plain, format!("The details list all {} topics.", effect.len()));
        effect.truncate(MAX_TOPICS - 1);
        effect.push(rest);
    }
    effect.extend(account::brief_total_lines(&plan.loss, "Afterwards"));
    effect.extend(deletion_merged_part(plan).map_or_default(|risks| reader_risks(&risks, 1)));
    effect
}
