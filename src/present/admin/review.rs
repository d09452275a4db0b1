//! The parts of the review of a plan that changes the running cluster.

use super::report::{change_text, changed_values, plan_effects, plan_title};
use super::{combined, deletions};
use crate::plan::loss::{LossAccount, LossEvidence};
use crate::plan::{AdminChange, AdminPlan, Class, ClusterPlan, CombinedPlan, LiveAction, LivePlan};
use crate::present::account::{brief, claim};
use crate::present::command_line::short_hash;
use crate::present::confirm::Confirmation;
use crate::present::plan_line::{PlanLine, Tone, first_few, line};
use crate::present::review::{BriefReview, ReviewContext, Risk};
use crate::present::text::{capitalized, sentence, with_period};
use crate::present::{account, admin, leaders, text};

/// The brief review names this many risks of a kind, and this many moves or other changes.
const MAX_RISKS: usize = 2;
const MAX_CHANGES: usize = 3;

/// The form of a review. A quota on several levels reads like one on a single level, whose notes name the others.
enum Layout<'a> {
    Live(&'a LivePlan),
    Cluster(&'a ClusterPlan),
    Topics(&'a CombinedPlan),
    Deletions(&'a CombinedPlan),
}

impl<'a> Layout<'a> {
    fn of(plan: &'a AdminPlan) -> Self {
        match &plan.change {
            AdminChange::Live(live) => Self::Live(live),
            AdminChange::Cluster(cluster) => Self::Cluster(cluster),
            AdminChange::Combined(all) if all.deletes_records() => Self::Deletions(all),
            AdminChange::Combined(all) => all.quota().map_or(Self::Topics(all), Self::Live),
        }
    }
}

/// Returns what a plan does, as a phrase in lower case.
pub(crate) fn action_text(plan: &AdminPlan) -> String {
    match &plan.change {
        AdminChange::Live(live) => live.description(),
        AdminChange::Cluster(cluster) => leaders::action_text(cluster),
        AdminChange::Combined(all) => combined::action_text(all),
    }
}

/// Returns what a plan does, as one sentence.
pub(crate) fn headline(plan: &AdminPlan) -> String {
    match Layout::of(plan) {
        Layout::Live(live) => plan_title(live),
        Layout::Cluster(cluster) => sentence(&leaders::action_text(cluster)),
        Layout::Topics(all) | Layout::Deletions(all) => sentence(&combined::action_text(all)),
    }
}

/// Returns the answer in place of a review, if the request has selected nothing to change.
pub(crate) fn nothing_text(plan: &AdminPlan) -> Option<&'static str> {
    match Layout::of(plan) {
        Layout::Cluster(cluster) if cluster.changes_nothing() => Some(leaders::nothing_text(cluster)),
        _ => None,
    }
}

pub(in crate::present) fn risk(plan: &AdminPlan) -> Risk {
    let claim = LossEvidence::of_admin(plan).claim();
    let special = match Layout::of(plan) {
        _ if plan.loss.only_compacts_sooner() => None,
        Layout::Live(live) => admin::risk_label(live),
        Layout::Cluster(cluster) => leaders::risk_label(cluster),
        Layout::Topics(all) | Layout::Deletions(all) => {
            all.parts.iter().max_by_key(|part| part.class()).and_then(admin::risk_label)
        }
    };
    let tone = match plan.class() {
        Class::A => Tone::Good,
        Class::B => Tone::Warn,
        Class::C => Tone::Danger,
    };
    let label = special.unwrap_or_else(|| claim::label(&claim));
    Risk { label, tone, class: Some(plan.class()), explanation: None, not_checked: claim::not_checked_line(&claim) }
}

pub(in crate::present) fn confirmation(plan: &AdminPlan, host: &str) -> Confirmation {
    match Layout::of(plan) {
        Layout::Live(live) => Confirmation::of_live(live, &plan.loss, host),
        Layout::Cluster(cluster) => Confirmation::new(None, leaders::phrase(cluster)),
        Layout::Topics(all) => combined::confirmation(all, &plan.loss),
        Layout::Deletions(all) => deletions::confirmation(all),
    }
}

pub(in crate::present) fn rows(plan: &AdminPlan, risk: PlanLine, loss: Vec<PlanLine>) -> Vec<PlanLine> {
    let (changes, effects) = match Layout::of(plan) {
        Layout::Live(live) => {
            let changes = changed_values(live).into_iter().map(|text| line("Changes", Tone::Plain, text));
            let effects = plan_effects(live).into_iter().map(|(label, text)| line(label, Tone::Plain, text));
            let undo = line("Undo", Tone::Plain, "krescue saves the previous value, and --restore sets it again.");
            (
                changes.chain(combined::keeps_line(plan)).collect(),
                effects.chain(live.can_be_restored().then_some(undo)).collect(),
            )
        }
        Layout::Cluster(cluster) => (leaders::change_lines(cluster), note_lines(cluster)),
        Layout::Deletions(all) => (deletions::changes(all), deletions::effects(all)),
        Layout::Topics(all) => {
            let undo = line("Undo", Tone::Plain, "krescue saves the previous values, and --restore sets all again.");
            let mut effects = combined::effects(all);
            effects.extend(all.parts.iter().any(LivePlan::can_be_restored).then_some(undo));
            ([combined::table(plan), combined::changes(all)].concat(), effects)
        }
    };
    let cluster = line("Cluster", Tone::Plain, plan.cluster_id().unwrap_or("unknown").escape_debug().to_string());
    [vec![risk], changes, loss, effects, operator_lines(plan, "Warning"), vec![cluster]].concat()
}

pub(in crate::present) fn brief(plan: &AdminPlan, risk: Risk, context: &ReviewContext<'_>) -> BriefReview {
    match Layout::of(plan) {
        Layout::Live(live) => BriefReview {
            title: title(live),
            risk,
            effect: [live_effect(live, plan), way_back(plan, context.is_lasting)].concat(),
            notes: admin::warnings(live)
                .into_iter()
                .map(|note| line("", Tone::Warn, note))
                .chain(operator_lines(plan, ""))
                .collect(),
            fold: "Details".to_owned(),
        },
        Layout::Topics(all) => BriefReview {
            title: capitalized(&combined::action_text(all)),
            risk,
            effect: [combined::brief_effect(plan, all), way_back(plan, context.is_lasting)].concat(),
            notes: [combined::warnings(all), operator_lines(plan, "")].concat(),
            fold: format!("Details of plan {}", short_hash(&plan.hash)),
        },
        Layout::Deletions(all) => BriefReview {
            title: capitalized(&combined::action_text(all)),
            risk,
            effect: [deletions::brief_effect(all, &plan.loss), way_back(plan, context.is_lasting)].concat(),
            notes: deletions::notes(all, ""),
            fold: format!("Details of plan {}", short_hash(&plan.hash)),
        },
        Layout::Cluster(cluster) => BriefReview {
            title: capitalized(&leaders::action_text(cluster)),
            risk,
            effect: cluster_effect(cluster, &plan.loss),
            notes: Vec::new(),
            fold: format!("Details of plan {}", short_hash(&plan.hash)),
        },
    }
}

pub(in crate::present) fn details(plan: &AdminPlan) -> Vec<PlanLine> {
    match Layout::of(plan) {
        Layout::Live(live) => live_details(live, &plan.loss, &plan.hash),
        Layout::Cluster(cluster) => [leaders::change_lines(cluster), account::detail_lines(&plan.loss)].concat(),
        Layout::Deletions(all) => {
            [deletions::changes(all), deletions::effects(all), account::detail_lines(&plan.loss)].concat()
        }
        Layout::Topics(all) => {
            [combined::table(plan), combined::changes(all), combined::effects(all), account::detail_lines(&plan.loss)]
                .concat()
        }
    }
}

fn operator_lines(plan: &AdminPlan, label: &'static str) -> Vec<PlanLine> {
    let text = "Strimzi's Topic Operator may revert this within two minutes. If a KafkaTopic manages the topic, change that too:";
    let warning = plan.operator_commands.first().map(|_| line(label, Tone::Warn, text));
    warning.into_iter().chain(plan.operator_commands.iter().map(|command| line("", Tone::Plain, command))).collect()
}

fn note_lines(plan: &ClusterPlan) -> Vec<PlanLine> {
    plan.notes.iter().map(|note| line("Note", Tone::Warn, note)).collect()
}

/// One change comes before the loss, so that the loss is visible on a small screen.
fn cluster_effect(plan: &ClusterPlan, loss: &LossAccount) -> Vec<PlanLine> {
    let mut changes = leaders::change_lines(plan).into_iter().take(MAX_CHANGES);
    let first = changes.next().into_iter();
    first.chain(brief::lines(loss, "Afterwards")).chain(note_lines(plan)).chain(changes).collect()
}

fn live_effect(plan: &LivePlan, whole: &AdminPlan) -> Vec<PlanLine> {
    let mut effect = vec![line("Changes", Tone::Plain, change_text(plan))];
    effect.extend(combined::keeps_line(whole));
    effect.extend(brief::lines(&whole.loss, "Afterwards"));
    let risks = [
        ("Groups", Tone::Warn, admin::unchecked_groups(plan)),
        ("Mirrors", Tone::Danger, admin::mirror_risks(&plan.mirrors)),
    ];
    for (label, tone, risks) in risks.iter().filter(|group| !group.2.is_empty()) {
        let sentences: Vec<_> = risks.iter().map(|risk| with_period(risk)).collect();
        effect.push(line(label, *tone, first_few(&sentences, MAX_RISKS)));
    }
    let moves: Vec<_> = admin::moves(plan).iter().map(|text| with_period(text)).collect();
    effect.extend((!moves.is_empty()).then(|| line("Moves", Tone::Plain, first_few(&moves, MAX_CHANGES))));
    effect
}

/// Says how the change is undone, and whether it is meant to stay.
fn way_back(plan: &AdminPlan, is_lasting: bool) -> Vec<PlanLine> {
    let mut effect = Vec::from_iter(plan.parts().first().map(|part| undo(part, &plan.loss)));
    if plan.parts().iter().any(LivePlan::is_temporary) {
        let text = if is_lasting { "Lasting." } else { "Temporary: DEGRADED until you keep or undo it." };
        effect.push(line("Duration", Tone::Plain, text));
    }
    effect
}

fn title(plan: &LivePlan) -> String {
    let object = plan.object();
    let verb = if plan.restores.is_some() { "Restore" } else { "Change" };
    match &plan.act {
        LiveAction::TopicConfigs { .. } => format!("{verb} the config of {object}"),
        LiveAction::DeleteRecords { before, .. } => {
            let offset = text::offset(*before);
            format!("Delete records of {object} before offset {offset}")
        }
        LiveAction::MoveReplica { from, to, .. } if from == to => {
            format!("Cancel the move of {object}")
        }
        LiveAction::MoveReplica { to, .. } => format!("Move {object} to {to}"),
        LiveAction::ProducerQuota { .. } => format!("{verb} the producer quota of {object}"),
        LiveAction::Cordon { on: true, .. } => format!("Cordon {object}"),
        LiveAction::Cordon { .. } => format!("Uncordon {object}"),
        LiveAction::AbortTransaction(_) => format!("Abort a transaction in {object}"),
        LiveAction::Balance(_) => format!("Balance the log dirs of {object}"),
        LiveAction::GroupPositions(_) => format!("{verb} the group offsets of {object}"),
    }
}

fn undo(plan: &LivePlan, loss: &LossAccount) -> PlanLine {
    let (tone, text) = match &plan.act {
        LiveAction::DeleteRecords { .. } | LiveAction::AbortTransaction(_) => {
            (Tone::Danger, "Not possible. There is no backup.".to_owned())
        }
        LiveAction::TopicConfigs { .. } if plan.can_be_restored() && !loss.is_empty() => {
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
fn live_details(plan: &LivePlan, loss: &LossAccount, hash: &str) -> Vec<PlanLine> {
    let groups = admin::unchecked_groups(plan).into_iter().skip(MAX_RISKS);
    let mirrors = admin::mirror_risks(&plan.mirrors).into_iter().skip(MAX_RISKS);
    let offsets = admin::offset_changes(plan).into_iter();
    let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
    let mut lines = vec![line("Plan", Tone::Plain, format!("{} for cluster {cluster}", short_hash(hash)))];
    if let Some(restore) = admin::restoring_saved(plan) {
        lines.push(line("Restore", Tone::Plain, restore.apply().to_string()));
    }
    let notes = admin::deletion_notes(plan).into_iter();
    lines.extend(notes.map(|text| line("Note", Tone::Plain, text)));
    let summary = brief::lines(loss, "Afterwards");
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
