//! The explanation of an unexpected verdict on the selected row of the Segments pane.

use crate::app::operation::{self, Operation};
use crate::app::replica_pane::{Note, Tone};
use crate::app::state::{HostRow, State};
use crate::present::retention::advice::{Advice, Change, Step};
use crate::terms::GlobalOptions;

/// Returns the advice on the open or selected partition. For a topic, it is about the first partition that has one.
pub(crate) fn selected(state: &State) -> Option<(String, Advice)> {
    let (view, facts) = (&state.view.segments, state.shown().retention.as_ref()?);
    if view.is_preview() {
        return None;
    }
    let judged = view.judged();
    let of_log = |number: usize| {
        let (log, verdicts) = facts.host.logs.get(number).zip(judged.logs.get(number))?;
        let advice = Advice::of(log, verdicts, &facts.settings, facts.host.now)?;
        Some((log.facts.dir_name.clone(), advice))
    };
    if let Some((number, _)) = view.open_log(facts) {
        return of_log(number);
    }
    match *view.rows().get(view.host_cursor(facts)?)? {
        HostRow::Log(number) => of_log(number),
        HostRow::Topic(number) => {
            let mut logs = judged.topics.get(number)?.logs.iter();
            let (name, mut advice) = logs.find_map(|it| of_log(*it))?;
            advice.cause = format!("Partition {name}: {}", advice.cause);
            Some((name, advice))
        }
    }
}

/// Returns the operation that plans `step`, unless krescue does not plan it or no broker would answer.
pub(crate) fn operation_of(state: &State, step: &Step) -> Option<Operation> {
    let Change::Plan(request) = &step.change else {
        return None;
    };
    let world = state.shown();
    let is_running = world.retention.as_ref().is_some_and(|it| it.host.is_served);
    let operation = Operation::Live(request.clone());
    let is_reachable = is_running || world.cluster.facts.is_some();
    (is_reachable && operation::refusal(state, &operation).is_none()).then_some(operation)
}

/// Returns the steps with their keys.
pub(crate) fn steps(state: &State, advice: &Advice) -> Vec<Note> {
    let note = |step: &Step| {
        let key = match (operation_of(state, step), &step.change) {
            (Some(_), _) => " Press f to plan it.",
            (None, Change::Append) => "",
            (None, _) => " Press C for the command.",
        };
        Tone::Next.note(format!("{}{key}", step.text))
    };
    advice.steps.iter().map(note).collect()
}

/// Returns the cause and the steps with their commands, for a dialog.
pub(crate) fn details(advice: Advice) -> Vec<String> {
    let mut lines = vec![advice.cause];
    for step in advice.steps {
        let command = step.command(&GlobalOptions::default(), "--bootstrap-server HOST:PORT");
        lines.extend([String::new(), format!("# {}", step.text)]);
        lines.extend(command);
    }
    lines
}
