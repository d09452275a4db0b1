//! Builds the review of a plan that changes the running cluster: what the operator reads before confirming it.
//! `present::review` calls this module. A plan has one or more *parts*, each the change of one topic or partition, or
//! it is a *task*, such as an election. Its class is its risk, from A (no data loss) to C (valid records are deleted).
//!
//! `rows` is the whole review, for the command line. A dialog opens with `brief` and unfolds `details`. The functions
//! named `combined_*` serve a plan that changes the config of several topics, and `deletion_*` one that deletes records
//! from several partitions. A plan that changes several quota levels is shown like a single change.

use std::collections::{BTreeMap, BTreeSet};

use super::{change_text, changed_values, plan_effects, plan_title};
use crate::plan::loss::{LossAccount, LossEvidence};
use crate::plan::{
    AdminAction, AdminChange, AdminMirrors, AdminPlan, AdminPlanKind, AdminTask, Class, Retained, TimeKept,
};
use crate::present::command_line::short_hash;
use crate::present::confirm::{Confirmation, Phrase};
use crate::present::plan_line::{PlanLine, Tone, first_few, line};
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
            format!("change the config of {}", combined_object(plan))
        }
        AdminPlanKind::Topics { .. } => format!("restore the previous config of {}", combined_object(plan)),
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

/// Returns what a plan does, as one sentence.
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
    let special = if plan.loss.only_compacts_sooner() {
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
    let label = special.unwrap_or_else(|| account::claim_label(&claim));
    Risk { label, tone, class: Some(plan.class()), explanation: None, not_checked: account::not_checked_line(&claim) }
}

pub(in crate::present) fn confirmation(plan: &AdminPlan, host: &str) -> Confirmation {
    match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            Confirmation::of_admin_change(change, &plan.loss, host)
        }
        AdminPlanKind::Task(task) => Confirmation::new(None, leaders::phrase(task)),
        AdminPlanKind::Topics { .. } => combined_confirmation(plan),
        AdminPlanKind::Deletions { .. } => deletion_confirmation(plan),
    }
}

pub(in crate::present) fn rows(plan: &AdminPlan, risk: PlanLine, loss: Vec<PlanLine>) -> Vec<PlanLine> {
    let (changes, effects) = match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            let changes = changed_values(change).into_iter().map(|text| line("Changes", Tone::Plain, text));
            let effects = plan_effects(change).into_iter().map(|(label, text)| line(label, Tone::Plain, text));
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
            let mut effects = combined_effects(plan);
            effects.extend(plan.parts().iter().any(AdminChange::can_be_restored).then_some(undo));
            ([topic_table(plan), combined_changes(plan)].concat(), effects)
        }
    };
    let cluster = line("Cluster", Tone::Plain, plan.cluster_id().unwrap_or("unknown").escape_debug().to_string());
    [vec![risk], changes, loss, effects, operator_lines(plan, "Warning"), vec![cluster]].concat()
}

pub(in crate::present) fn brief(plan: &AdminPlan, risk: Risk, context: &ReviewContext<'_>) -> BriefReview {
    let way_back = way_back(plan, context.is_lasting);
    let (effect, notes) = match &plan.kind {
        AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => {
            let effect = [change_effect(change, plan), way_back].concat();
            let warnings = admin::warnings(change).into_iter().map(|note| line("", Tone::Warn, note));
            let notes = warnings.chain(operator_lines(plan, "")).collect();
            return BriefReview { title: title(change), risk, effect, notes, fold: "Details".to_owned() };
        }
        AdminPlanKind::Topics { .. } => {
            let notes = [combined_warnings(plan), operator_lines(plan, "")].concat();
            ([combined_brief_effect(plan), way_back].concat(), notes)
        }
        AdminPlanKind::Deletions { .. } => {
            ([deletion_brief_effect(plan), way_back].concat(), deletion_note_lines(plan, ""))
        }
        AdminPlanKind::Task(task) => (task_effect(task, &plan.loss), Vec::new()),
    };
    let fold = format!("Details of plan {}", short_hash(&plan.hash));
    BriefReview { title: capitalized(&action_text(plan)), risk, effect, notes, fold }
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
            [topic_table(plan), combined_changes(plan), combined_effects(plan), account::detail_lines(&plan.loss)]
                .concat()
        }
    }
}

/// Warns that Strimzi's Topic Operator may revert the change, and lists the commands that change its resources too.
fn operator_lines(plan: &AdminPlan, label: &'static str) -> Vec<PlanLine> {
    let text = "Strimzi's Topic Operator may revert this within two minutes. If a KafkaTopic manages the topic, change that too:";
    let warning = plan.operator_commands.first().map(|_| line(label, Tone::Warn, text));
    warning.into_iter().chain(plan.operator_commands.iter().map(|command| line("", Tone::Plain, command))).collect()
}

fn note_lines(plan: &AdminTask) -> Vec<PlanLine> {
    plan.notes.iter().map(|note| line("Note", Tone::Warn, note)).collect()
}

/// Lists a task's changes and its loss. Only one change comes first, so that the loss is visible on a small screen.
fn task_effect(plan: &AdminTask, loss: &LossAccount) -> Vec<PlanLine> {
    let mut changes = leaders::change_lines(plan).into_iter().take(MAX_CHANGES);
    let first = changes.next().into_iter();
    first.chain(account::brief_lines(loss, "Afterwards")).chain(note_lines(plan)).chain(changes).collect()
}

fn change_effect(plan: &AdminChange, whole: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = vec![line("Changes", Tone::Plain, change_text(plan))];
    effect.extend(keeps_line(whole));
    effect.extend(account::brief_lines(&whole.loss, "Afterwards"));
    effect.extend(reader_risks(plan, MAX_RISKS));
    effect.extend(summary_line("Moves", Tone::Plain, &admin::moves(plan), MAX_CHANGES));
    effect
}

/// Returns one line with the first few of `texts` as sentences, unless there are none.
fn summary_line(label: &'static str, tone: Tone, texts: &[String], limit: usize) -> Option<PlanLine> {
    let sentences: Vec<_> = texts.iter().map(|text| with_period(text)).collect();
    (!texts.is_empty()).then(|| line(label, tone, first_few(&sentences, limit)))
}

/// Names the first few groups and mirrors that may not have read the deleted records.
fn reader_risks(plan: &AdminChange, limit: usize) -> Vec<PlanLine> {
    let groups = summary_line("Groups", Tone::Warn, &admin::not_checked(&plan.groups_unasked), limit);
    let mirrors = summary_line("Mirrors", Tone::Danger, &admin::mirror_risks(&plan.mirrors), limit);
    groups.into_iter().chain(mirrors).collect()
}

/// Says how the change is undone, and whether it is meant to stay.
fn way_back(plan: &AdminPlan, is_lasting: bool) -> Vec<PlanLine> {
    let mut effect = Vec::from_iter(plan.parts().first().map(|part| undo(part, &plan.loss)));
    if plan.parts().iter().any(AdminChange::is_temporary) {
        let text = if is_lasting { "Lasting." } else { "Temporary: DEGRADED until you keep or undo it." };
        effect.push(line("Duration", Tone::Plain, text));
    }
    effect
}

fn title(plan: &AdminChange) -> String {
    let object = plan.object();
    let verb = if plan.restores.is_some() { "Restore" } else { "Change" };
    match &plan.act {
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
fn undo(plan: &AdminChange, loss: &LossAccount) -> PlanLine {
    let (tone, text) = match &plan.act {
        AdminAction::DeleteRecords { .. } | AdminAction::AbortTransaction(_) => {
            (Tone::Danger, "Not possible. There is no backup.".to_owned())
        }
        AdminAction::TopicConfigs { .. } if plan.can_be_restored() && !loss.is_empty() => {
            (Tone::Warn, "U restores the config, but no deleted record.".to_owned())
        }
        _ if plan.can_be_restored() && plan.restore_request().is_some() => {
            (Tone::Plain, "U restores the old values.".to_owned())
        }
        _ => match admin::restoring_saved(plan) {
            Some(command) => (Tone::Plain, format!("krescue saves the old values. To restore them: {command}")),
            None => (Tone::Plain, "Only with another change.".to_owned()),
        },
    };
    line("Undo", tone, text)
}

/// Returns what the brief review leaves out, for the unfolded details.
fn change_details(plan: &AdminChange, loss: &LossAccount, hash: &str) -> Vec<PlanLine> {
    let groups = admin::not_checked(&plan.groups_unasked).into_iter().skip(MAX_RISKS);
    let mirrors = admin::mirror_risks(&plan.mirrors).into_iter().skip(MAX_RISKS);
    let offsets = admin::offset_changes(plan).into_iter();
    let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
    let mut lines = vec![line("Plan", Tone::Plain, format!("{} for cluster {cluster}", short_hash(hash)))];
    if let Some(restore) = admin::restoring_saved(plan) {
        lines.push(line("Restore", Tone::Plain, restore.apply().to_string()));
    }
    let notes = admin::deletion_notes(plan).into_iter();
    lines.extend(notes.map(|text| line("Note", Tone::Plain, text)));
    let summary = account::brief_lines(loss, "Afterwards");
    let is_new = |detail: &PlanLine| summary.iter().all(|shown| shown.label != detail.label);
    lines.extend(account::admin_lines(loss).into_iter().filter(is_new));
    let further = account::further_lines(loss).into_iter();
    lines.extend(further.filter(|further_line| !summary.contains(further_line)));
    lines.extend(groups.map(|text| line("Groups", Tone::Warn, text)));
    lines.extend(mirrors.map(|text| line("Mirror", Tone::Warn, text)));
    lines.extend(offsets.map(|text| line("Offset", Tone::Plain, text)));
    lines.extend(admin::moves(plan).into_iter().skip(MAX_CHANGES).map(|text| line("Move", Tone::Plain, text)));
    lines.extend(plan.topic_id.iter().map(|id| line("Topic ID", Tone::Plain, id)));
    lines
}

fn combined_object(plan: &AdminPlan) -> String {
    plural(plan.parts().len() as u64, "topic", "topics")
}

fn combined_confirmation(plan: &AdminPlan) -> Confirmation {
    let is_known = plan.parts().iter().all(|part| part.loss.bytes.is_some());
    let size = if is_known {
        bytes(plan.loss.entries.iter().map(|entry| entry.bytes).sum())
    } else {
        "unknown loss".to_owned()
    };
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B => Phrase::Exactly(combined_object(plan)),
        Class::C => Phrase::Exactly(format!("{} {size}", combined_object(plan))),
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
fn keeps_line(plan: &AdminPlan) -> Option<PlanLine> {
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

/// Returns a table of what each topic keeps and loses under its new limits. A `*` marks a rough estimate.
fn topic_table(plan: &AdminPlan) -> Vec<PlanLine> {
    let unknown = || "unknown".to_owned();
    let rows = plan.parts().iter().map(|part| {
        let retained = plan.retained.iter().find(|retained| part.topic() == Some(retained.topic.as_str()));
        let mark = if retained.is_some_and(Retained::is_rough) { "*" } else { "" };
        let groups: BTreeSet<_> = part.groups.iter().map(|group| &group.group).collect();
        let groups = match groups.len() {
            0 if part.groups_unasked.is_empty() => "none".to_owned(),
            0 => unknown(),
            number => number.to_string(),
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
    lines.chain(estimate_footnote(plan)).collect()
}

fn estimate_footnote(plan: &AdminPlan) -> Option<PlanLine> {
    let is_rough = plan.retained.iter().any(Retained::is_rough);
    is_rough.then(|| line("", Tone::Plain, "* A rough estimate: the topic has little history."))
}

/// Lists each of the `texts` of the parts once, and names its topics unless it holds for all.
fn merged_lines(plan: &AdminPlan, texts: impl Fn(&AdminChange) -> Vec<(&'static str, String)>) -> Vec<PlanLine> {
    let mut all: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for part in plan.parts() {
        for text in texts(part) {
            all.entry(text).or_default().extend(part.topic());
        }
    }
    let lines = all.into_iter().map(|((label, text), topics)| {
        let is_common = topics.len() == plan.parts().len();
        line(label, Tone::Plain, if is_common { text } else { format!("For {}: {text}", topic_list(topics)) })
    });
    lines.collect()
}

fn combined_changes(plan: &AdminPlan) -> Vec<PlanLine> {
    merged_lines(plan, |part| vec![("Changes", change_text(part))])
}

/// Says what the plan leaves out, if anything.
pub(crate) fn skipped_text(plan: &AdminPlan) -> Option<String> {
    plan.skipped().first()?;
    let names = topic_list(plan.skipped().iter().map(String::as_str));
    if matches!(plan.kind, AdminPlanKind::Deletions { .. }) {
        return Some(format!("without a leader, no record is deleted in {names}"));
    }
    Some(format!("there is nothing to restore for {names}"))
}

fn skipped_line(plan: &AdminPlan) -> Option<PlanLine> {
    skipped_text(plan).map(|text| line("Note", Tone::Warn, sentence(&text)))
}

fn combined_effects(plan: &AdminPlan) -> Vec<PlanLine> {
    merged_lines(plan, plan_effects).into_iter().chain(skipped_line(plan)).collect()
}

fn combined_warnings(plan: &AdminPlan) -> Vec<PlanLine> {
    let notes = merged_lines(plan, |part| admin::warnings(part).into_iter().map(|warning| ("", warning)).collect());
    notes.into_iter().chain(skipped_line(plan)).map(|note| line("", Tone::Warn, note.text)).collect()
}

/// Shortens the review of several topics for a dialog. The settings get a line only if the table does not show them.
fn combined_brief_effect(plan: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = topic_table(plan);
    if plan.parts().len() > MAX_TOPICS {
        effect.truncate(MAX_TOPICS);
        effect.push(line("", Tone::Plain, format!("The details list all {}.", combined_object(plan))));
        effect.extend(estimate_footnote(plan));
    }
    let is_in_table = |part: &AdminChange| matches!(&part.act, AdminAction::TopicConfigs { changes, .. } if changes.iter().all(|change| change.key == "retention.ms"));
    let texts = |lines: Vec<PlanLine>| lines.into_iter().map(|line| line.text).collect::<Vec<_>>();
    if plan.retained.len() < plan.parts().len() || !plan.parts().iter().all(is_in_table) {
        effect.extend(summary_line("Changes", Tone::Plain, &texts(combined_changes(plan)), 1));
    }
    effect.extend(account::brief_total_lines(&plan.loss, "Afterwards"));
    let mirrors = merged_lines(plan, |part| {
        admin::mirror_risks(&part.mirrors).into_iter().map(|risk| ("Mirrors", risk)).collect()
    });
    effect.extend(summary_line("Mirrors", Tone::Danger, &texts(mirrors), 1));
    effect
}

fn deletion_partitions_text(plan: &AdminPlan) -> String {
    plural(plan.cuts().len() as u64, "partition", "partitions")
}

fn deletion_records_text(parts: &[AdminChange]) -> String {
    plural(parts.iter().filter_map(|part| part.loss.records).sum(), "record", "records")
}

fn by_topic(plan: &AdminPlan) -> impl Iterator<Item = (&str, &[AdminChange])> {
    let topics = plan.parts().chunk_by(|a, b| a.topic() == b.topic());
    topics.filter_map(|parts| Some((parts.first()?.topic()?, parts)))
}

fn deletion_action_text(plan: &AdminPlan) -> String {
    let topics = topic_list(by_topic(plan).map(|group| group.0));
    if plan.cuts().is_empty() {
        return format!("delete no record of {topics}");
    }
    format!("delete the oldest records in {} of {topics}", deletion_partitions_text(plan))
}

fn deletion_confirmation(plan: &AdminPlan) -> Confirmation {
    let phrase = match plan.class() {
        Class::A => Phrase::Yes,
        Class::B | Class::C => Phrase::Exactly(
            format!("{} {}", deletion_partitions_text(plan), deletion_records_text(plan.parts())).replace(',', ""),
        ),
    };
    Confirmation::new(None, phrase)
}

fn deletion_changes(plan: &AdminPlan) -> Vec<PlanLine> {
    let lines = by_topic(plan).enumerate().map(|(index, (topic, parts))| {
        let losing = parts.iter().filter(|part| !part.changes_nothing()).count() as u64;
        let size: Option<u64> = parts.iter().map(|part| part.loss.bytes).sum();
        let size = size.map_or_default(|size| format!(" ({})", bytes(size)));
        let text = match losing {
            0 => format!("Topic {topic} loses no record."),
            _ => format!(
                "Topic {topic} loses up to {}{size} in {}.",
                deletion_records_text(parts),
                plural(losing, "partition", "partitions")
            ),
        };
        line(if index == 0 { "Topics" } else { "" }, Tone::Plain, text)
    });
    lines.collect()
}

/// Returns a copy of the part that deletes the most, with the mirror risks of all parts, so that each is named once.
fn deletion_risks(plan: &AdminPlan) -> Option<AdminChange> {
    let below = plan.parts().iter().flat_map(|part| part.mirrors.below.iter().cloned()).collect();
    let unread: BTreeSet<_> = plan.parts().iter().flat_map(|part| part.mirrors.unread.iter().cloned()).collect();
    let mirrors = AdminMirrors { below, unread: unread.into_iter().collect() };
    let largest = plan.parts().iter().max_by_key(|part| (!part.changes_nothing(), part.loss.bytes))?;
    Some(AdminChange { mirrors, notes: Vec::new(), ..largest.clone() })
}

/// Returns each note once, with the partitions that it is about.
fn deletion_note_lines(plan: &AdminPlan, label: &'static str) -> Vec<PlanLine> {
    let mut all: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for part in plan.parts() {
        for note in &part.notes {
            all.entry(note).or_default().push(part.object());
        }
    }
    let notes =
        all.into_iter().map(|(note, names)| format!("{}: {note}", topic_list(names.iter().map(String::as_str))));
    notes.chain(skipped_text(plan).as_deref().map(sentence)).map(|text| line(label, Tone::Warn, text)).collect()
}

fn deletion_effects(plan: &AdminPlan) -> Vec<PlanLine> {
    let risks = deletion_risks(plan).into_iter().flat_map(|risk| plan_effects(&risk));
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
    effect.extend(deletion_risks(plan).map_or_default(|risks| reader_risks(&risks, 1)));
    effect
}
