//! The labels and sentences of the Mirror pane.
//!
//! A *flow* is MirrorMaker 2's replication from a source cluster to a target, and a *lint* is a finding about it. A
//! *failover* moves the consumers to the target, and loses the records that were not copied yet.

use super::state::{MirrorItem, MirrorPage, MirrorView};
use crate::dashboard::panes::replicas::text::{TextTone, TonedText};
use crate::dashboard::state::State;
use crate::mirror::{FailoverPosition, FlowState, Lint, LintSeverity};
use crate::present::mirror::{
    FailoverLoss, FlowFigures, MirrorFlow, MirrorState, UNKNOWN, flow_state_text, partition_text, position_text,
    version_text,
};
use crate::present::text::{age, count, offset, plural, recent_age, sentence};
use crate::terms::command_line::CommandWord;
use crate::terms::{CommandLine, Placeholder};

pub(crate) fn loss_label(loss: FailoverLoss) -> TonedText {
    match loss {
        FailoverLoss::Exactly(0) => TextTone::Good.text("0"),
        FailoverLoss::Exactly(records) => TextTone::Danger.text(count(records)),
        FailoverLoss::AtLeast(records) => TextTone::Danger.text(format!("{}+", count(records))),
        FailoverLoss::Unknown => TextTone::Warn.text(UNKNOWN),
    }
}

pub(crate) fn severity_label(lint: &Lint) -> TonedText {
    match lint.severity() {
        LintSeverity::Error => TextTone::Danger.text("error"),
        LintSeverity::Warning => TextTone::Warn.text("warning"),
        LintSeverity::Info => TextTone::Plain.text("note"),
    }
}

/// Returns what a failover of `flow` loses, without a final period.
fn loss_phrase(flow: &MirrorFlow, loss: FailoverLoss) -> TonedText {
    loss_label(loss).tone.text(format!("failover to {} loses {}", flow.name.target, loss.records_text()))
}

/// Returns the loss of the open flow, or else of the flow that loses the most.
pub(crate) fn headline(mirror: &MirrorState, view: &MirrorView) -> Option<TonedText> {
    let open = view.page.flow();
    let flows = mirror.flows.iter().zip(&view.flow_figures);
    let active =
        flows.filter(|(flow, _)| flow.state == FlowState::Active && open.is_none_or(|name| flow.name == *name));
    let (flow, figures) = active.rev().max_by_key(|(_, figures)| figures.loss.rank())?;
    Some(loss_phrase(flow, figures.loss))
}

/// Returns how long ago the state of MirrorMaker 2 was read.
pub(crate) fn freshness_text(state: &State, mirror: &MirrorState) -> String {
    match mirror.read_at.map(|at| recent_age(at, mirror.fixed_now.unwrap_or(state.now))) {
        _ if state.view.mirror.is_reading => "reading again".to_owned(),
        Some(age) => format!("read {age}"),
        None => "from the configuration only".to_owned(),
    }
}

/// Says what a failover of an active flow loses. `stalled` is the age of its last heartbeat, if it has stalled.
fn loss_notes(flow: &MirrorFlow, figures: &FlowFigures, stalled: Option<String>) -> Vec<TonedText> {
    let source = &flow.name.source;
    let loss = loss_phrase(flow, figures.loss);
    let result = &loss.text;
    let purged = match figures.purged {
        0 => String::new(),
        number => format!(" Retention deleted {} more before they were copied.", count(number)),
    };
    let mut notes = vec![loss.tone.text(match stalled {
        Some(age) => format!("The last heartbeat from {source} arrived {age}. A {result}.{purged}"),
        None => format!("If {source} fails, a {result}.{purged}"),
    })];
    if loses_records(figures) {
        notes.push(TextTone::NextStep.text(format!(
            "These records exist only on {source}, so keep its disks. Press f to see where each consumer group resumes."
        )));
    }
    if !matches!(figures.loss, FailoverLoss::Exactly(_)) {
        let command = CommandLine::mirror()
            .cluster(CommandWord::pair(source, Placeholder::Dir))
            .cluster(CommandWord::pair(&flow.name.target, Placeholder::Address));
        notes.push(
            TextTone::NextStep.text(format!("Some partitions could not be counted. Name both clusters: {command}")),
        );
    }
    notes
}

fn loses_records(figures: &FlowFigures) -> bool {
    matches!(figures.loss, FailoverLoss::Exactly(1..) | FailoverLoss::AtLeast(1..))
}

fn group_notes(failover: &FailoverPosition, loss: FailoverLoss) -> Vec<TonedText> {
    let replayed = match failover.max_replayed {
        Some(0) => "Replays no records".to_owned(),
        Some(number) => format!("Replays up to {}", plural(number, "record", "records")),
        None => "Replays an unknown number of records".to_owned(),
    };
    let amount = match loss {
        FailoverLoss::Exactly(0) => "loses none".to_owned(),
        FailoverLoss::Exactly(number) => format!("never sees {}", count(number)),
        FailoverLoss::AtLeast(number) => format!("never sees at least {}", count(number)),
        FailoverLoss::Unknown => "may lose an unknown number".to_owned(),
    };
    let mut notes = vec![TextTone::Plain.text(format!("{} {replayed} and {amount}.", position_text(failover)))];
    notes.extend(failover.notes.iter().map(|note| TextTone::Warn.text(format!("Note: {note}."))));
    let offsets = [
        ("Commit on the source", failover.source_commit),
        ("Commit on the target", failover.target_commit),
        ("Checkpoint", failover.checkpoint_offset),
    ];
    let sentences = offsets.into_iter().filter_map(|(label, at)| Some(format!("{label}: {}.", offset(at?))));
    let sentences: Vec<_> = sentences.collect();
    notes.extend((!sentences.is_empty()).then(|| TextTone::Plain.text(sentences.join(" "))));
    notes
}

/// Checks whether the cluster `alias` was named by an address, so that krescue can set offsets on it.
pub(crate) fn is_cluster_running(state: &State, alias: &str) -> bool {
    matches!(&state.world_on_screen().mirror, Some(Ok(mirror)) if mirror.running_clusters.iter().any(|running| running == alias))
}

/// Says which keys finish a failover.
fn finish_note(state: &State, flow: &MirrorFlow) -> TonedText {
    let target = &flow.name.target;
    TextTone::NextStep.text(if is_cluster_running(state, target) {
        format!("Press C for the checklist, then press f to set the offsets on {target}.")
    } else if state.view.mirror.exported_flow.as_ref() == Some(&flow.name) {
        "Done here: the offset files are written. Finish with the checklist's commands, outside krescue.".to_owned()
    } else {
        "Press f to write the offset files and open the checklist.".to_owned()
    })
}

fn lint_notes(lint: &Lint) -> Vec<TonedText> {
    let next = (!lint.next_step.is_empty()).then(|| TextTone::NextStep.text(&lint.next_step));
    let text = severity_label(lint).tone.text(&lint.text);
    [text].into_iter().chain(next).collect()
}

/// Returns what a finding is about, or else its flow.
pub(crate) fn lint_subject(lint: &Lint) -> String {
    let flow = || lint.flow.as_ref().map(ToString::to_string);
    lint.place.clone().or_else(flow).unwrap_or_default()
}

pub(crate) fn selection_name_and_notes(state: &State, mirror: &MirrorState) -> Option<(String, Vec<TonedText>)> {
    let view = &state.view.mirror;
    let now = mirror.fixed_now.unwrap_or(state.now);
    let flow = |index: usize| mirror.flows.get(index).zip(view.flow_figures.get(index));
    Some(match view.selected_item()? {
        MirrorItem::Flow(index) => {
            let (flow, figures) = flow(index)?;
            let stalled = mirror.stalled_since(flow).map(|since| age(since, now));
            let mut notes = match flow.state {
                FlowState::Active => loss_notes(flow, figures, stalled),
                other => vec![TextTone::Plain.text(format!("The flow {}.", flow_state_text(other)))],
            };
            let failure = flow.status.worst_task_status().and_then(|task| task.cause.as_ref());
            notes.extend(failure.map(|cause| TextTone::Danger.text(format!("A task failed: {cause}"))));
            notes.extend(mirror.unreached.iter().map(|problem| TextTone::Warn.text(format!("Cluster {problem}."))));
            (flow.name.to_string(), notes)
        }
        MirrorItem::Lint(index) => {
            let lint = mirror.lints.get(index)?;
            let flow = lint.flow.as_ref().map(ToString::to_string);
            let names: Vec<_> = [lint.place.clone(), flow].into_iter().flatten().collect();
            let name = format!("{} [{}]", names.join(", "), lint.code);
            (name.trim_start().to_owned(), lint_notes(lint))
        }
        MirrorItem::Partition(flow_index, index) => {
            let lag = flow(flow_index)?.0.status.partitions.get(index)?;
            (lag.name(), vec![TextTone::Plain.text(partition_text(lag, now))])
        }
        MirrorItem::Group(flow_index, index) => {
            let (flow, figures) = flow(flow_index)?;
            let position = flow.positions.get(index)?;
            let name = format!("{} on {}-{}", position.group, position.topic, position.partition);
            let mut notes = group_notes(position, *figures.position_losses.get(index)?);
            if loses_records(figures) && position.max_replayed > Some(0) {
                let text = "Records that are not copied yet replay only if MirrorMaker 2 still copies them.";
                notes.push(TextTone::Plain.text(text));
            }
            // The page of all groups, without a topic, is the failover plan.
            if matches!(view.page, MirrorPage::Groups(_, None)) {
                notes.insert(1, finish_note(state, flow));
            }
            (name, notes)
        }
    })
}

/// Returns why there are no facts to show, and which key reads them.
pub(crate) fn why_unread(state: &State) -> Vec<TonedText> {
    match &state.world_on_screen().mirror {
        _ if state.view.mirror.is_reading => {
            vec![TextTone::Busy.text("Reading MirrorMaker 2's topics and the consumer groups.")]
        }
        Some(Err(cause)) => vec![
            TextTone::Warn.text(format!("The mirror could not be read: {cause}")),
            TextTone::NextStep.text("Press r to try again."),
        ],
        _ => vec![
            TextTone::Plain.text("The state of MirrorMaker 2 has not been read yet."),
            TextTone::NextStep.text(
                "Press r to read its offset syncs, checkpoints and heartbeats and the groups' commits from this broker's log dirs. While the broker is running, krescue reads at most 50 MiB/s.",
            ),
            TextTone::NextStep.text(compare_clusters_advice()),
        ],
    }
}

fn compare_clusters_advice() -> String {
    format!(
        "To compare both clusters, run {}",
        CommandLine::mirror()
            .cluster(CommandWord::pair(Placeholder::Alias, Placeholder::Dir))
            .cluster(CommandWord::pair(Placeholder::Alias, Placeholder::Address))
    )
}

/// Returns why the page has no rows, and what fills it.
pub(crate) fn why_empty(view: &MirrorView) -> Vec<TonedText> {
    const BACK: &str = "Press Esc to go back.";
    let (reason, next) = match &view.page {
        _ if view.filter.is_active() => ("no row matches the filter", "Press Esc to clear it."),
        MirrorPage::Flows => {
            return vec![
                TextTone::Plain.text("No MirrorMaker 2 flow was found."),
                TextTone::NextStep.text("Press r to read again."),
                TextTone::NextStep.text(compare_clusters_advice()),
            ];
        }
        MirrorPage::Partitions(_) => ("this flow copies no known partition", BACK),
        MirrorPage::Groups(..) => ("no consumer group has a commit or a checkpoint here", BACK),
    };
    vec![TextTone::Plain.text(sentence(reason)), TextTone::NextStep.text(next)]
}

/// Returns everything that the pane says about the selection, for the details dialog.
pub(crate) fn details_notes(state: &State) -> Vec<TonedText> {
    let Some(Ok(mirror)) = &state.world_on_screen().mirror else {
        return why_unread(state);
    };
    let Some((name, notes)) = selection_name_and_notes(state, mirror) else {
        return why_empty(&state.view.mirror);
    };
    let flow = state.view.mirror.selected_item().and_then(|item| item.flow(mirror));
    let version = flow.map(|flow| format!("MirrorMaker 2 version: {}", version_text(flow.version.0, flow.version.1)));
    let sources = mirror.sources.iter().map(|source| format!("Source {source}"));
    let background = version.into_iter().chain(sources).map(|line| TextTone::Plain.text(line));
    [TextTone::Plain.text(name)].into_iter().chain(notes).chain(background).collect()
}
