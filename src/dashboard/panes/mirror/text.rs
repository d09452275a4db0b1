//! The labels and sentences of the Mirror pane.
//!
//! A *flow* is MirrorMaker 2's replication from a source cluster to a target, and a *lint* is a finding about it. A
//! *failover* moves the consumers to the target, and loses the records that were not copied yet.

use super::state::{MirrorItem, MirrorPage, MirrorView};
use crate::dashboard::panes::replicas::text::{TextTone, TonedText};
use crate::dashboard::state::State;
use crate::mirror::{FailoverPosition, FlowState, Lint, LintSeverity};
use crate::present::mirror::{
    FailoverLoss, FlowFigures, MirrorFlow, MirrorState, UNKNOWN, flow_state, partition_text, position_text,
    version_text,
};
use crate::present::text::{age, count, offset, plural, recent_age, sentence};
use crate::terms::command_line::CommandWord;
use crate::terms::{CommandLine, Placeholder};

pub(crate) fn loss_label(loss: FailoverLoss) -> TonedText {
    match loss {
        FailoverLoss::Exactly(0) => TextTone::Good.note("0"),
        FailoverLoss::Exactly(records) => TextTone::Danger.note(count(records)),
        FailoverLoss::AtLeast(records) => TextTone::Danger.note(format!("{}+", count(records))),
        FailoverLoss::Unknown => TextTone::Warn.note(UNKNOWN),
    }
}

pub(crate) fn severity_label(lint: &Lint) -> TonedText {
    match lint.severity() {
        LintSeverity::Error => TextTone::Danger.note("error"),
        LintSeverity::Warning => TextTone::Warn.note("warning"),
        LintSeverity::Info => TextTone::Plain.note("note"),
    }
}

/// Returns what a failover of `flow` loses, without a final period.
fn loss_phrase(flow: &MirrorFlow, loss: FailoverLoss) -> TonedText {
    loss_label(loss).tone.note(format!("failover to {} loses {}", flow.name.target, loss.records_text()))
}

/// Returns the loss of the open flow, or else of the flow that loses the most.
pub(crate) fn headline(world: &MirrorState, view: &MirrorView) -> Option<TonedText> {
    let open = view.page.flow();
    let flows = world.flows.iter().zip(&view.figures);
    let active =
        flows.filter(|(flow, _)| flow.state == FlowState::Active && open.is_none_or(|name| flow.name == *name));
    let (flow, figures) = active.rev().max_by_key(|(_, figures)| figures.loss.rank())?;
    Some(loss_phrase(flow, figures.loss))
}

/// Returns the age of the facts.
pub(crate) fn freshness(state: &State, world: &MirrorState) -> String {
    match world.read_at.map(|at| recent_age(at, world.clock.unwrap_or(state.now))) {
        _ if state.view.mirror.reading => "reading again".to_owned(),
        Some(age) => format!("read {age}"),
        None => "from the configuration only".to_owned(),
    }
}

/// Describes a flow. `stalled` is the age of its last heartbeat, if it has stalled.
fn flow_notes(flow: &MirrorFlow, figures: &FlowFigures, stalled: Option<String>) -> Vec<TonedText> {
    let name = &flow.name;
    let mut notes = Vec::new();
    if flow.state == FlowState::Active {
        let loss = loss_phrase(flow, figures.loss);
        let purged = match figures.purged {
            0 => String::new(),
            number => format!(" Retention deleted {} more before they were copied.", count(number)),
        };
        let source = &name.source;
        let result = &loss.text;
        let text = match stalled {
            Some(age) => format!("The last heartbeat from {source} arrived {age}. A {result}.{purged}"),
            None => format!("If {source} fails, a {result}.{purged}"),
        };
        notes.push(loss.tone.note(text));
        if figures.loss.rank().0 > 0 {
            notes.push(TextTone::Next.note(format!(
                "These records exist only on {source}, so keep its disks. Press f to see where each consumer group resumes."
            )));
        }
        if !matches!(figures.loss, FailoverLoss::Exactly(_)) {
            let command = CommandLine::mirror()
                .cluster(CommandWord::pair(&name.source, Placeholder::Dir))
                .cluster(CommandWord::pair(&name.target, Placeholder::Address));
            notes.push(
                TextTone::Next.note(format!("Some partitions could not be counted. Name both clusters: {command}")),
            );
        }
    } else {
        notes.push(TextTone::Plain.note(format!("The flow {}.", flow_state(flow.state))));
    }
    let failure = flow.status.task_state().and_then(|task| task.cause.as_ref());
    notes.extend(failure.map(|cause| TextTone::Danger.note(format!("A task failed: {cause}"))));
    notes
}

fn group_notes(failover: &FailoverPosition, loss: FailoverLoss) -> Vec<TonedText> {
    let replayed = match failover.read_again {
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
    let mut notes = vec![TextTone::Plain.note(format!("{} {replayed} and {amount}.", position_text(failover)))];
    notes.extend(failover.notes.iter().map(|note| TextTone::Warn.note(format!("Note: {note}."))));
    let known = [
        ("Commit on the source", failover.upstream),
        ("Commit on the target", failover.target_commit),
        ("Checkpoint", failover.checkpoint),
    ];
    let known = known.map(|(label, at)| at.map(|at| format!("{label}: {}.", offset(at))));
    let known: Vec<_> = known.into_iter().flatten().collect();
    notes.extend((!known.is_empty()).then(|| TextTone::Plain.note(known.join(" "))));
    notes
}

/// Checks whether the cluster `alias` was named by an address, so that krescue can set offsets on it.
pub(crate) fn is_running(state: &State, alias: &str) -> bool {
    matches!(&state.shown().mirror, Some(Ok(world)) if world.living.iter().any(|running| running == alias))
}

/// Returns the keys that finish a failover.
fn finish_note(state: &State, flow: &MirrorFlow) -> TonedText {
    let target = &flow.name.target;
    TextTone::Next.note(if is_running(state, target) {
        format!("Press C for the checklist, then press f to set the offsets on {target}.")
    } else if state.view.mirror.exported.as_ref() == Some(&flow.name) {
        "Done here: the offset files are written. Finish with the checklist's commands, outside krescue.".to_owned()
    } else {
        "Press f to write the offset files and open the checklist.".to_owned()
    })
}

fn lint_notes(lint: &Lint) -> Vec<TonedText> {
    let next = (!lint.next.is_empty()).then(|| TextTone::Next.note(&lint.next));
    let text = severity_label(lint).tone.note(&lint.text);
    [text].into_iter().chain(next).collect()
}

/// Returns the place of a finding, or its flow if it has none.
pub(crate) fn place(lint: &Lint) -> String {
    let flow = || lint.flow.as_ref().map(ToString::to_string);
    lint.place.clone().or_else(flow).unwrap_or_default()
}

/// Returns the name of the selected row and the full text about it.
pub(crate) fn selection(state: &State, world: &MirrorState) -> Option<(String, Vec<TonedText>)> {
    let view = &state.view.mirror;
    let flow = |index: usize| world.flows.get(index).zip(view.figures.get(index));
    Some(match view.selected_item()? {
        MirrorItem::Flow(index) => {
            let (flow, figures) = flow(index)?;
            let now = world.clock.unwrap_or(state.now);
            let stalled = world.stalled_since(flow).map(|since| age(since, now));
            let mut notes = flow_notes(flow, figures, stalled);
            notes.extend(world.unreached.iter().map(|problem| TextTone::Warn.note(format!("Cluster {problem}."))));
            (flow.name.to_string(), notes)
        }
        MirrorItem::Lint(index) => {
            let lint = world.lints.get(index)?;
            let flow = lint.flow.as_ref().map(ToString::to_string);
            let names: Vec<_> = [lint.place.clone(), flow].into_iter().flatten().collect();
            let name = format!("{} [{}]", names.join(", "), lint.code);
            (name.trim_start().to_owned(), lint_notes(lint))
        }
        MirrorItem::Partition(of, index) => {
            let lag = flow(of)?.0.status.partitions.get(index)?;
            let text = partition_text(lag, world.clock.unwrap_or(state.now));
            (lag.name(), vec![TextTone::Plain.note(text)])
        }
        MirrorItem::Group(of, index) => {
            let (flow, figures) = flow(of)?;
            let position = flow.positions.get(index)?;
            let name = format!("{} on {}-{}", position.group, position.topic, position.partition);
            let mut notes = group_notes(position, *figures.groups.get(index)?);
            if figures.loss.rank().0 > 0 && position.read_again > Some(0) {
                let text = "Records that are not copied yet replay only if MirrorMaker 2 still copies them.";
                notes.push(TextTone::Plain.note(text));
            }
            if matches!(view.page, MirrorPage::Groups(_, None)) {
                notes.insert(1, finish_note(state, flow));
            }
            (name, notes)
        }
    })
}

/// Returns why there are no facts to show, and which key reads them.
pub(crate) fn why_unread(state: &State) -> Vec<TonedText> {
    match &state.shown().mirror {
        _ if state.view.mirror.reading => {
            vec![TextTone::Busy.note("Reading MirrorMaker 2's topics and the consumer groups.")]
        }
        Some(Err(cause)) => vec![
            TextTone::Warn.note(format!("The mirror could not be read: {cause}")),
            TextTone::Next.note("Press r to try again."),
        ],
        _ => vec![
            TextTone::Plain.note("The state of MirrorMaker 2 has not been read yet."),
            TextTone::Next.note(
                "Press r to read its offset syncs, checkpoints and heartbeats and the groups' commits from this broker's log dirs. While the broker is running, krescue reads at most 50 MiB/s.",
            ),
            TextTone::Next.note(both_clusters()),
        ],
    }
}

fn both_clusters() -> String {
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
                TextTone::Plain.note("No MirrorMaker 2 flow was found."),
                TextTone::Next.note("Press r to read again."),
                TextTone::Next.note(both_clusters()),
            ];
        }
        MirrorPage::Partitions(_) => ("this flow copies no known partition", BACK),
        MirrorPage::Groups(..) => ("no consumer group has a commit or a checkpoint here", BACK),
    };
    vec![TextTone::Plain.note(sentence(reason)), TextTone::Next.note(next)]
}

/// Returns everything that the pane says about the selection, for the details dialog.
pub(crate) fn details(state: &State) -> Vec<TonedText> {
    let Some(Ok(world)) = &state.shown().mirror else {
        return why_unread(state);
    };
    let Some((name, notes)) = selection(state, world) else {
        return why_empty(&state.view.mirror);
    };
    let flow = state.view.mirror.selected_item().and_then(|item| item.flow(world));
    let version = flow.map(|flow| format!("MirrorMaker 2 version: {}", version_text(flow.version.0, flow.version.1)));
    let sources = world.sources.iter().map(|source| format!("Source {source}"));
    let background = version.into_iter().chain(sources).map(|line| TextTone::Plain.note(line));
    [TextTone::Plain.note(name)].into_iter().chain(notes).chain(background).collect()
}
