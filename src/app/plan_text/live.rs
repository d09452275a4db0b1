//! The dialog text of a plan that changes the running cluster.

use crate::plan::loss::LossAccount;
use crate::plan::{Class, LiveAction, LivePlan};
use crate::present::account::brief;
use crate::present::admin::report::change_text;
use crate::present::command_line::short_hash;
use crate::present::{account, admin, text};

use super::{PlanLine, PlanText, Tone, first_few, line};
use crate::present::text::with_period;

/// The summary names this many risks of a kind, and this many moves.
const MAX_RISKS: usize = 2;
const MAX_MOVES: usize = 3;

impl PlanText {
    pub(crate) fn of_live(plan: &LivePlan, loss: &LossAccount, is_lasting: bool) -> Self {
        let risk_tone = match plan.class() {
            Class::A => Tone::Good,
            Class::B => Tone::Warn,
            Class::C => Tone::Danger,
        };
        let mut effect = vec![line("Changes", Tone::Plain, change_text(plan))];
        effect.extend(brief::lines(loss, "Afterwards"));
        let risks = [
            ("Groups", Tone::Warn, admin::unchecked_groups(plan)),
            ("Mirrors", Tone::Danger, admin::mirror_risks(&plan.mirrors)),
        ];
        for (label, tone, risks) in risks.iter().filter(|it| !it.2.is_empty()) {
            let sentences: Vec<_> = risks.iter().map(|risk| with_period(risk)).collect();
            effect.push(line(label, *tone, first_few(&sentences, MAX_RISKS)));
        }
        let moves: Vec<_> = admin::moves(plan).iter().map(|it| with_period(it)).collect();
        effect.extend((!moves.is_empty()).then(|| line("Moves", Tone::Plain, first_few(&moves, MAX_MOVES))));
        effect.push(undo(plan, loss));
        if is_temporary(plan) {
            let text = if is_lasting { "Lasting." } else { "Temporary: DEGRADED until you keep or undo it." };
            effect.push(line("Duration", Tone::Plain, text));
        }
        let notes = admin::warnings(plan).into_iter();
        Self {
            title: title(plan),
            risk: admin::risk_label(plan),
            risk_tone,
            effect,
            notes: notes.map(|note| line("", Tone::Warn, note)).collect(),
            fold: "Details".to_owned(),
        }
    }
}

/// Checks whether the verdict reminds of a change that was not applied as a lasting one.
pub(crate) fn is_temporary(plan: &LivePlan) -> bool {
    plan.can_be_restored() && plan.keep_request().is_some() && !plan.only_keeps_more()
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
    let command = admin::restore_arguments(plan);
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
        _ if plan.can_be_restored() => {
            (Tone::Plain, format!("krescue saves the old values. To restore them: krescue {command}"))
        }
        _ => (Tone::Plain, "Only with another change.".to_owned()),
    };
    line("Undo", tone, text)
}

/// Returns what the summary of the plan leaves out, for the unfolded details.
pub(crate) fn details(plan: &LivePlan, loss: &LossAccount, hash: &str) -> Vec<PlanLine> {
    let groups = admin::unchecked_groups(plan).into_iter().skip(MAX_RISKS);
    let mirrors = admin::mirror_risks(&plan.mirrors).into_iter().skip(MAX_RISKS);
    let offsets = admin::offset_changes(plan).into_iter();
    let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
    let mut lines = vec![line("Plan", Tone::Plain, format!("{} for cluster {cluster}", short_hash(hash)))];
    if plan.can_be_restored() {
        let command = format!("krescue {} --apply", admin::restore_arguments(plan));
        lines.push(line("Restore", Tone::Plain, command));
    }
    let notes = admin::deletion_notes(plan).into_iter();
    lines.extend(notes.map(|text| line("Note", Tone::Plain, text)));
    let summary = brief::lines(loss, "Afterwards");
    let is_new = |it: &PlanLine| summary.iter().all(|shown| shown.label != it.label);
    lines.extend(account::admin_lines(loss).into_iter().filter(is_new));
    let further = account::further_lines(loss).into_iter();
    lines.extend(further.filter(|it| !summary.contains(it)));
    lines.extend(groups.map(|text| line("Groups", Tone::Warn, text)));
    lines.extend(mirrors.map(|text| line("Mirror", Tone::Warn, text)));
    lines.extend(offsets.map(|text| line("Offset", Tone::Plain, text)));
    lines.extend(admin::moves(plan).into_iter().skip(MAX_MOVES).map(|text| line("Move", Tone::Plain, text)));
    lines.extend(plan.topic_id.iter().map(|id| line("Topic ID", Tone::Plain, id)));
    lines
}
