//! The effect of a plan in at most five labelled lines.

use crate::app::state::{ShownPlan, State, shortens};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{Class, HandOver, OnLoss, PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::present::{recovery, text};

use super::{PlanLine, Tone, applied, changes_nothing, dir_label, first_few, line};
use crate::present::balance::move_text;
use crate::present::loss::{Loss, MAX_NAMES, Replicas, decision, names_text, partitions};
use crate::present::offline::salvage::{repairs_text, salvaged};
use crate::present::offline::summary;
use crate::present::text::with_period;

pub(super) fn lines(state: &State, shown: &ShownPlan) -> Vec<PlanLine> {
    let plan = &shown.plan;
    if changes_nothing(shown) {
        let reasons = plan.partitions().flat_map(|log| &log.findings);
        let mut reasons = reasons.filter(|finding| finding.code == FindingCode::NoEffect);
        let reason = reasons.next().map_or("", |finding| &finding.text);
        let text = format!("Nothing. {reason}");
        let nothing = line("Changes", Tone::Plain, text.trim_end());
        return [nothing].into_iter().chain(remains(plan)).collect();
    }
    if plan.undoes.is_some() {
        return undo(plan);
    }
    let losses = Loss::all(plan);
    let change = match plan.act {
        PlanKind::CleanUp => Some(frees(shown)),
        PlanKind::Mend => Some(fixes(state, plan)),
        PlanKind::Metadata(_) => return metadata_repair(shown),
        PlanKind::Recover | PlanKind::Truncate | PlanKind::Salvage => repairs(plan),
        PlanKind::Move => Some(moves(state, plan)),
    };
    let lines = [
        Some(deletes(plan, &losses)),
        replicas(plan, &losses),
        change,
        remains(plan),
        Some(backup(shown)),
    ];
    lines.into_iter().flatten().collect()
}

fn metadata_repair(shown: &ShownPlan) -> Vec<PlanLine> {
    let plan = &shown.plan;
    let mut lines = vec![line(
        "Repairs",
        Tone::Plain,
        summary::headline(plan, &shown.hash),
    )];
    let findings = plan.partitions().flat_map(|log| &log.findings);
    for finding in findings.filter(|it| it.severity > Severity::Routine) {
        let (label, tone) = match finding.code {
            FindingCode::MetadataLost => ("Loses", Tone::Danger),
            FindingCode::RetentionSuspended => ("Retention", Tone::Warn),
            _ => ("Note", Tone::Warn),
        };
        lines.push(line(
            label,
            tone,
            format!("{} {}", finding.text, finding.next).trim_end(),
        ));
    }
    lines.push(backup(shown));
    lines
}

fn undo(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let logs = applied(plan);
    let names: Vec<_> = logs.iter().map(|(_, log)| log.dir_name.as_str()).collect();
    let restores = if names.is_empty() {
        "The log dirs' own files, as they were before that plan.".to_owned()
    } else {
        let names = names_text(&names);
        format!("The files of {names} and the checkpoints, as they were before that plan.")
    };
    let then =
        "Problems that the plan repaired come back. Check the verdict before you start the broker.";
    vec![
        line("Restores", Tone::Plain, restores),
        line("Then", Tone::Warn, then),
    ]
}

fn deletes(plan: &RecoveryPlan, losses: &[Loss<'_>]) -> PlanLine {
    let (refetched, lost): (Vec<_>, Vec<_>) = losses.iter().partition(|loss| loss.is_refetched());
    let groups = [&lost, &refetched].into_iter().filter(|it| !it.is_empty());
    let mut sentences: Vec<_> = groups.map(|group| Loss::total_text(group)).collect();
    let expired = names_where(
        plan,
        |log| matches!(&log.verdict, Verdict::Delete(deletion) if deletion.cost.class() == Class::B),
    );
    if !expired.is_empty() {
        let names = names_text(&expired);
        sentences.push(format!(
            "Expired segments of {names}, which retention would delete too."
        ));
    }
    let mut tone = match (lost.is_empty(), sentences.is_empty()) {
        (false, _) => Tone::Danger,
        (true, false) => Tone::Warn,
        (true, true) => Tone::Good,
    };
    if sentences.is_empty() {
        sentences.push("Nothing that holds valid records.".to_owned());
    }
    let corrupt: Vec<_> = plan.partitions().filter_map(corrupt_end).collect();
    if !corrupt.is_empty() {
        tone = if lost.is_empty() { Tone::Warn } else { tone };
        sentences.push(first_few(&corrupt, MAX_NAMES));
    }
    let is_unmentioned = |log: &&PartitionPlan| log.verdict.is_applied() && Loss::of(log).is_none();
    let missing = plan.partitions().filter(is_unmentioned);
    let missing: Vec<_> = missing.filter_map(below_high_watermark).collect();
    if !missing.is_empty() {
        tone = Tone::Danger;
        sentences.push(format!(
            "Acknowledged records are missing on this broker: {}",
            first_few(&missing, MAX_NAMES)
        ));
    }
    line("Deletes", tone, sentences.join(" "))
}

/// Describes the corrupt batches that a recovery trims off the end of a partition.
fn corrupt_end(log: &PartitionPlan) -> Option<String> {
    let is_trimmed = log.verdict == Verdict::Recover && !log.steps.is_empty();
    let is_loss = |it: &&Finding| it.severity == Severity::Loss && it.lost_bytes > 0;
    let finding = log.findings.iter().find(is_loss).filter(|_| is_trimmed)?;
    let size = text::bytes(finding.lost_bytes);
    let extent = match log.log_end_offset {
        Some(end) => format!("{size} from offset {}", text::offset(end)),
        None => size,
    };
    let name = &log.dir_name;
    Some(format!(
        "This broker loses the unreadable end of {name} ({extent})."
    ))
}

/// Explains why a truncation deletes more than was asked for.
pub(crate) fn rounding(log: &PartitionPlan) -> Option<String> {
    let Verdict::Truncate(cut) = &log.verdict else {
        return None;
    };
    let is_rounding = |it: &&Finding| it.code == FindingCode::WholeBatchCut;
    Some(format!(
        "Offset {} is inside a batch, and Kafka deletes whole batches, so the deletion starts at offset {}.",
        text::offset(cut.offset),
        text::offset(log.findings.iter().find(is_rounding)?.offset?)
    ))
}

/// Describes a partition that ends before records that were acknowledged.
pub(super) fn below_high_watermark(log: &PartitionPlan) -> Option<String> {
    let code = FindingCode::EndBelowHighWatermark;
    log.findings.iter().find(|finding| finding.code == code)?;
    Some(format!(
        "{} will end at offset {}, below its high watermark {}.",
        log.dir_name,
        text::offset(log.log_end_offset?),
        text::offset(log.high_watermark?)
    ))
}

fn replicas(plan: &RecoveryPlan, losses: &[Loss<'_>]) -> Option<PlanLine> {
    let all: Vec<_> = losses.iter().map(|loss| loss.replicas(plan.now)).collect();
    let first = all.first()?;
    let count = |wanted: &Replicas| all.iter().filter(|it| *it == wanted).count();
    let (alone, unknown) = (count(&Replicas::None), count(&Replicas::Unknown));
    let text = if count(first) == all.len() {
        first.text().to_owned()
    } else {
        let counts = [
            ("No other in-sync replica", alone),
            ("Replicas unknown", unknown),
            ("In sync on other brokers", all.len() - alone - unknown),
        ];
        let counts = counts.into_iter().filter(|(_, count)| *count > 0);
        let sentences = counts.map(|(what, count)| format!("{what}: {}.", partitions(count)));
        sentences.collect::<Vec<_>>().join(" ")
    };
    let tone = if alone + unknown > 0 {
        Tone::Danger
    } else {
        Tone::Warn
    };
    Some(line("Replicas", tone, text))
}

fn repairs(plan: &RecoveryPlan) -> Option<PlanLine> {
    let is_recovered = |log: &PartitionPlan| log.verdict == Verdict::Recover;
    let trimmed = names_where(plan, |log| is_recovered(log) && shortens(log));
    let rebuilt = names_where(plan, |log| is_recovered(log) && !shortens(log));
    let salvages: Vec<_> = salvaged(plan)
        .map(|(log, salvage)| format!("{}: {}", log.dir_name, repairs_text(salvage)))
        .collect();
    let mut sentences = Vec::new();
    if !salvages.is_empty() {
        sentences.push(first_few(&salvages, MAX_NAMES));
    }
    if !trimmed.is_empty() {
        let names = names_text(&trimmed);
        sentences.push(format!("Trims the invalid end of {names}, as Kafka would."));
    }
    if !rebuilt.is_empty() {
        let names = names_text(&rebuilt);
        sentences.push(format!("Updates the indexes and snapshots of {names}."));
    }
    (!sentences.is_empty()).then(|| line("Repairs", Tone::Plain, sentences.join(" ")))
}

fn moves(state: &State, plan: &RecoveryPlan) -> PlanLine {
    let label = |path: &std::path::Path| {
        let dir = plan.log_dirs.iter().find(|dir| dir.path == path);
        dir.map(|dir| dir_label(state, dir)).unwrap_or_default()
    };
    let mut sentences = Vec::new();
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            if let Verdict::Move(it) = &log.verdict {
                let text = move_text(&log.dir_name, it.bytes, label(&dir.path), label(&it.to));
                sentences.push(with_period(&text));
            }
        }
    }
    line("Moves", Tone::Plain, first_few(&sentences, 4))
}

fn frees(shown: &ShownPlan) -> PlanLine {
    let names = names_where(&shown.plan, |log| matches!(log.verdict, Verdict::Delete(_)));
    let freed = text::bytes(shown.sum.freed_bytes);
    let text = format!("{freed} in {}.", names_text(&names));
    line("Frees", Tone::Good, text)
}

fn fixes(state: &State, plan: &RecoveryPlan) -> PlanLine {
    let of_dirs = plan.log_dirs.iter().flat_map(|dir| {
        let label = dir_label(state, dir);
        let fixes = dir.mends.iter();
        fixes.map(move |fix| format!("{label}: {} ({}).", recovery::mend(fix), fix.reason()))
    });
    let of_partitions = applied(plan).into_iter().flat_map(|(_, log)| {
        let steps = log.steps.iter();
        steps.map(|step| {
            format!(
                "{}: {} ({}).",
                log.dir_name,
                recovery::step(step),
                step.reason
            )
        })
    });
    let all: Vec<_> = of_dirs.chain(of_partitions).collect();
    line("Fixes", Tone::Plain, first_few(&all, MAX_NAMES))
}

fn remains(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut problems: Vec<_> = plan.partitions().filter_map(remaining_problem).collect();
    problems.sort_by_key(|problem| problem.tone != Tone::Danger);
    let tone = problems.first()?.tone;
    let sentences: Vec<_> = problems.into_iter().map(|problem| problem.text).collect();
    Some(line("Remains", tone, first_few(&sentences, 2)))
}

/// Describes what is still wrong with a partition after the plan is applied.
pub(super) fn remaining_problem(log: &PartitionPlan) -> Option<PlanLine> {
    let name = &log.dir_name;
    let is_kept = decision(log) == Some(OnLoss::Leave) || log.verdict.is_unresolved();
    let damage = log.findings.iter().filter_map(|finding| finding.damage);
    let damage = damage.filter(|damage| is_kept || damage.survives_startup);
    let mut sentences: Vec<_> = damage
        .map(|damage| {
            let resume = damage.resume_offset.map_or_else(String::new, |offset| {
                format!(" Consumers can resume at {}.", text::offset(offset))
            });
            format!("{name} is corrupt at {}.{resume}", damage.offsets_text())
        })
        .collect();
    let refusals = log.findings.iter();
    let refusals = refusals.filter(|finding| finding.code == FindingCode::DecisionRefused);
    sentences.extend(refusals.map(|finding| finding.text.clone()));
    let blocker = match &log.verdict {
        Verdict::Ask(ask) if !ask.accepted => {
            let loss = ask.lost_records.map_or_else(
                || format!("{} of valid records", text::bytes(ask.lost_bytes)),
                |count| text::plural(count, "valid record", "valid records"),
            );
            Some(format!(
                "{name} needs a decision: Kafka would delete {loss}."
            ))
        }
        Verdict::Refused { cause } => Some(with_period(&format!("{name} is not changed: {cause}"))),
        Verdict::Unreadable { cause } => {
            Some(with_period(&format!("{name} cannot be read: {cause}")))
        }
        _ => None,
    };
    let tone = blocker.as_ref().map_or(Tone::Warn, |_| Tone::Danger);
    let all: Vec<_> = blocker.into_iter().chain(sentences).collect();
    (!all.is_empty()).then(|| line("Remains", tone, all.join(" ")))
}

fn backup(shown: &ShownPlan) -> PlanLine {
    let (plan, sum) = (&shown.plan, &shown.sum);
    let saves_nothing = plan.act == PlanKind::CleanUp && sum.quarantine_bytes == 0;
    match &plan.quarantine {
        _ if plan.act == PlanKind::Move => line(
            "Backup",
            Tone::Plain,
            "Each original is deleted only after its copy is verified.",
        ),
        Some(dir) if !saves_nothing => {
            let text = format!(
                "Saved in {}. You can undo this with U until the broker writes to these files.",
                dir.display()
            );
            line("Backup", Tone::Plain, text)
        }
        _ => {
            let tone = match plan.class() {
                Some(Class::C) => Tone::Danger,
                _ => Tone::Plain,
            };
            line("Backup", tone, "None. This cannot be undone.")
        }
    }
}

/// Returns the remarks about the next startup and about the service manager.
pub(super) fn notes(state: &State, shown: &ShownPlan) -> Vec<PlanLine> {
    let plan = &shown.plan;
    let roundings = plan.partitions().filter_map(rounding);
    let mut notes: Vec<_> = roundings.map(|text| line("", Tone::Warn, text)).collect();
    if plan.act == PlanKind::Recover && plan.undoes.is_none() {
        notes.push(line("", Tone::Plain, startup_text(plan.hand_over)));
        let falls_back = plan
            .log_dirs
            .iter()
            .filter(|dir| plan.hand_over == HandOver::Clean && dir.hand_over == HandOver::Verify);
        notes.extend(falls_back.map(|dir| {
            let label = dir_label(state, dir);
            let text = format!("{label} is not marked clean: a partition in it is not recovered.");
            line("", Tone::Warn, text)
        }));
    }
    let broker = state.world.broker.as_ref();
    if let Some(supervisor) = broker.and_then(|broker| broker.supervisor.as_ref()) {
        let (name, hold) = (&supervisor.name, &supervisor.hold);
        let text = format!("{name} may start the broker. To prevent that, run: {hold}");
        notes.push(line("", Tone::Warn, text));
    }
    notes
}

/// Describes how much Kafka reads at the next startup.
pub(crate) fn startup_text(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "At startup, Kafka will repeat the whole recovery.",
        HandOver::Verify => {
            "At startup, Kafka will check only the newest segment of each partition."
        }
        HandOver::Clean => "At startup, Kafka will see a clean shutdown and skip recovery.",
    }
}

/// Returns the names of the changed partitions that match.
fn names_where(plan: &RecoveryPlan, matches: impl Fn(&PartitionPlan) -> bool) -> Vec<&str> {
    let logs = plan.partitions();
    let logs = logs.filter(|log| !log.steps.is_empty() && matches(log));
    logs.map(|log| log.dir_name.as_str()).collect()
}
