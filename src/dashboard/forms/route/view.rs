//! Draws the *route*, the list of steps to a serving broker. An *outline* has the text and the cost of each step. A
//! *run* takes the steps after one confirmation, and the confirmed outline is its *consent*. An `Outside` step is one
//! that only the operator can take.
//!
//! ```text
//! ┌ Bring broker 3 back ───────────────────────────────────────────── DATA LOSS ┐
//! │ ✓ 1  Stop the restart loop                                                  │
//! │ ▶ 2  Delete records of clicks older than 9 h   frees 41 GiB   ██████░░ 74%  │
//! │   3  Start the broker                                                       │
//! │   4  Limit clicks to 20 GiB per partition      keeps about 2 d              │
//! │                                                                             │
//! │ Loses  Up to 38,000 records of clicks.                                      │
//! │ Ends   data1 levels off at 78%.                                             │
//! └─────────────────────────────────────────────────────────────────────────────┘
//! ```

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::state::{ActiveRun, RouteForm, RoutePage, RoutePreview, RouteRunEnd, RunPhase};
use super::update::{run_obstacle, runnable_outline, topics_to_spare};
use crate::dashboard::forms::plan::view::add_prompt;
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::{
    BACK, CHOOSE, CLOSE, Dialog, KeyHint, Theme, add_aligned_plan_line, fit_to_width, gauge, row_mark,
};
use crate::dashboard::state::State;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::verdict::stopped::check_progress_suffix;
use crate::dashboard::verdict::wording::with_dir_labels;
use crate::plan::Class;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::route::{hint_text, risk, total_lines};
use crate::present::text::{duration, percent, with_period};
use crate::route::outline::{Outline, OutlineStep, OutlineTask};
use crate::terms::GlobalOptions;
use crate::terms::broker_login::LoginOffer;

const WIDTH: u16 = 100;
/// The columns of a row before its title.
const PREFIX_WIDTH: usize = 5;
const BAR_WIDTH: u16 = 8;
/// The columns of that bar with its percentage and the gaps.
const PROGRESS_WIDTH: usize = 17;
const LABEL_WIDTH: usize = 6;

struct StepRow {
    mark: Span<'static>,
    title: String,
    effect: String,
    style: Style,
    /// The work that a running job has done, and its total.
    progress: Option<(u64, u64)>,
}

pub(crate) fn dialog(form: &RouteForm, state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let being_confirmed = form.confirmation.as_ref().map(|question| &question.outline);
    let outline = being_confirmed.or(state.view.route.current_outline()).map(|outline| &**outline);
    match (&form.page, outline.and_then(|outline| outline.listed_steps().nth(form.cursor))) {
        (RoutePage::Topics(topics, cursor), _) => topics_dialog(topics, *cursor, state, theme),
        (RoutePage::Details(scroll), Some(step)) => details_dialog(step, *scroll, state, theme),
        _ => steps_dialog(form, outline, state, theme, screen),
    }
}

/// Returns "Make room" for a broker that keeps serving, and "Bring back" for a route that involves a start.
fn title(state: &State, outline: Option<&Outline>) -> String {
    let id = state.world.broker.as_ref().and_then(|broker| broker.node_id);
    let broker = id.map_or_else(|| "the broker".to_owned(), |id| format!("broker {id}"));
    let confirmed = state.active_run().map(|active| active.run.consent.outline());
    let is_serving = state.world.is_broker_running()
        && !state.must_stop_broker()
        && state.view.route.taken_steps.iter().all(|step| step.task != OutlineTask::Start)
        && confirmed.or(outline).is_none_or(|outline| !outline.has_task(OutlineTask::Start));
    if is_serving { format!("Make room on {broker}") } else { format!("Bring {broker} back") }
}

fn steps_dialog(form: &RouteForm, outline: Option<&Outline>, state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new(title(state, outline), WIDTH);
    let active = state.active_run();
    // A run keeps the totals that were confirmed.
    let confirmed = active.map(|active| active.run.consent.outline());
    let outline_for_totals = confirmed.or(outline).filter(|outline| !outline.steps.is_empty());
    if let Some((label, tone)) = outline_for_totals.map(risk) {
        dialog.badge = Some(Span::styled(format!(" {label} "), Theme::badge(theme.tone(tone))));
        dialog.border = (tone == Tone::Danger).then_some(theme.tone(tone));
    }
    let rows = step_rows(form, outline, state, theme);
    add_rows(&mut dialog, &rows, theme, screen);
    if outline.is_none() {
        let text = match &state.view.route.preview {
            RoutePreview::Failed(cause) => cause.clone(),
            _ => checking_text(state),
        };
        dialog.body.text(text, theme.busy);
    }
    let lines = outline_for_totals.or(outline).map_or_default(total_lines);
    if !dialog.body.is_empty() && !lines.is_empty() {
        dialog.body.blank();
    }
    for total in &lines {
        add_line(&mut dialog, total, state, theme);
    }
    if let Some(action) = advice_after_route(outline, state) {
        add_line(&mut dialog, &line("Next", Tone::Plain, format!("Press R to {}", with_period(&action))), state, theme);
    }
    dialog.essential_paragraphs = dialog.body.paragraph_count();
    if active.is_none()
        && let Some(outline) = outline
    {
        for hint in &outline.hints {
            add_line(&mut dialog, &line("Hint", Tone::Plain, hint_text(hint, &GlobalOptions::NONE).0), state, theme);
        }
    }
    if let Some(question) = &form.confirmation {
        add_prompt(&mut dialog, &question.prompt, ["Run", "all steps"], None, state, theme);
    } else {
        dialog.keep_visible = Some(state.view.route.taken_steps.len() + form.cursor).filter(|at| *at < rows.len());
        add_status(&mut dialog, state, theme);
        dialog.keys = keys(outline, state);
    }
    dialog
}

/// Returns the plan that krescue proposes once no run has anything left to do. It has its own confirmation.
fn advice_after_route(outline: Option<&Outline>, state: &State) -> Option<String> {
    if state.active_run().is_some() || !outline?.steps.is_empty() {
        return None;
    }
    state.world.logs.advice()?.step_to_open()?.action()
}

fn add_line(dialog: &mut Dialog, line: &PlanLine, state: &State, theme: &Theme) {
    let short = PlanLine { text: with_dir_labels(&state.world, &line.text), ..line.clone() };
    add_aligned_plan_line(&mut dialog.body, &short, LABEL_WIDTH, theme);
}

fn current_mark(theme: &Theme) -> Span<'static> {
    Span::styled("▶ ", theme.busy)
}

/// Returns the rows of the steps that the run has taken. The one whose job is running has its progress.
fn taken_rows(state: &State, theme: &Theme) -> Vec<StepRow> {
    let job = state.world.running_work().and_then(|work| match &work.kind {
        WorkKind::Apply { plan_hash, .. } => Some((plan_hash, (work.progress.steps_done, work.progress.steps_total))),
        _ => None,
    });
    let mut rows = Vec::new();
    for taken in &state.view.route.taken_steps {
        let is_running = taken.running_plan.is_some();
        rows.push(StepRow {
            mark: if is_running { current_mark(theme) } else { Span::styled("✓ ", theme.good) },
            title: with_dir_labels(&state.world, &taken.title),
            effect: taken.effect.clone(),
            style: if is_running { theme.title } else { theme.dim },
            progress: job
                .filter(|(plan_hash, _)| Some(*plan_hash) == taken.running_plan.as_ref())
                .map(|(_, done)| done),
        });
    }
    rows
}

/// Returns the steps that were taken, followed by the remaining ones. During a run, `▶` marks the current step, and a
/// step that exceeds the consent is labelled as not confirmed.
fn step_rows(form: &RouteForm, outline: Option<&Outline>, state: &State, theme: &Theme) -> Vec<StepRow> {
    let mut rows = taken_rows(state, theme);
    let consent = state.active_run().map(|active| &active.run.consent);
    let mut steps: Vec<&OutlineStep> = outline.iter().flat_map(|outline| outline.listed_steps()).collect();
    let first = outline.and_then(|outline| outline.steps.first());
    let mut is_waiting = consent.is_some() && first.is_some_and(|step| step.task == OutlineTask::Wait);
    // Until a started broker has a process, the check shows no step that follows the start.
    if let Some(active) = state.active_run()
        && active.run.has_started()
        && state.world.is_broker_down()
    {
        steps =
            active.run.consent.outline().steps_after_start().filter(|step| step.task != OutlineTask::Wait).collect();
        is_waiting = true;
    }
    if is_waiting && let Some(last) = rows.last_mut() {
        last.mark = current_mark(theme);
        last.style = theme.title;
    }
    let has_current = is_waiting || state.view.route.taken_steps.iter().any(|taken| taken.running_plan.is_some());
    for (index, step) in steps.into_iter().enumerate() {
        let is_selected = index == form.cursor && form.confirmation.is_none() && consent.is_none();
        let is_confirmed = consent.map(|consent| consent.excess_before_planning(step).is_none());
        let (mut mark, mut style) = row_mark(is_selected, theme);
        if is_confirmed == Some(true) && index == 0 && !has_current {
            mark = current_mark(theme);
            style = theme.title;
        } else if step.cost.class == Class::C && !is_selected {
            style = theme.danger;
        }
        let is_by_hand = matches!(step.task, OutlineTask::Stop | OutlineTask::Start) && !state.can_start_and_stop();
        let effect = if is_confirmed == Some(false) && step.task.is_plan() {
            "not confirmed".to_owned()
        } else if is_by_hand && step.effect.is_empty() {
            "by hand".to_owned()
        } else {
            step.effect.clone()
        };
        rows.push(StepRow { mark, title: with_dir_labels(&state.world, &step.title), effect, style, progress: None });
    }
    rows
}

/// Aligns the effects in a column. A title that is too long for that wraps, and its effect follows it.
fn add_rows(dialog: &mut Dialog, rows: &[StepRow], theme: &Theme, screen: Rect) {
    let columns = |text: &str| usize::from(width(text));
    let available = usize::from(dialog.inner_width(screen)).saturating_sub(PREFIX_WIDTH);
    let with_effect = || rows.iter().filter(|row| !row.effect.is_empty());
    let widest_effect = with_effect().map(|row| columns(&row.effect)).max().unwrap_or(0);
    let fitting = with_effect().map(|row| columns(&row.title)).filter(|title| title + 2 + widest_effect <= available);
    let title_width = fitting.max().unwrap_or(0);
    for (index, row) in rows.iter().enumerate() {
        let prefix = vec![row.mark.clone(), Span::styled(format!("{:<3}", index + 1), theme.dim)];
        let title = fit_to_width(&row.title, title_width.max(columns(&row.title)));
        let mut body = vec![Span::styled(title, row.style)];
        let has_width_for_effect = row.progress.is_none() || title_width + widest_effect + PROGRESS_WIDTH <= available;
        if !row.effect.is_empty() && has_width_for_effect {
            body.push(Span::styled(format!("  {}", row.effect), theme.text));
        }
        if let Some((done, total)) = row.progress {
            body.push(Span::raw("  "));
            body.extend(gauge(done, total, BAR_WIDTH, theme.busy, theme));
            body.push(Span::styled(format!(" {}%", percent(done, total).unwrap_or(0)), theme.text));
        }
        dialog.body.hanging(prefix, body);
    }
}

fn checking_text(state: &State) -> String {
    if state.world.is_broker_down()
        && let Some(progress) = check_progress_suffix(state)
    {
        return format!("Checking the broker{progress}.");
    }
    "Working out the steps…".to_owned()
}

fn add_status(dialog: &mut Dialog, state: &State, theme: &Theme) {
    if let Some(active) = state.active_run() {
        let (text, style) = run_status(active, state, theme);
        dialog.pinned.text(text, style);
        if state.has_temporary_quota() {
            dialog.pinned.text("A quota is slowing the producers.", theme.warn);
        }
        return;
    }
    if let Some(end) = &state.view.route.last_run_end {
        let style = if *end == RouteRunEnd::Finished { theme.good } else { theme.warn };
        dialog.pinned.text(with_dir_labels(&state.world, &end.text()), style);
        if state.has_temporary_quota() {
            dialog.pinned.text("A quota still slows the producers. To lift it, close this and press U.", style);
        }
    }
    if let Some(why) = run_obstacle(state)
        && runnable_outline(state).is_some()
    {
        dialog.pinned.text(why, theme.warn);
    }
}

fn run_status(active: &ActiveRun, state: &State, theme: &Theme) -> (String, Style) {
    let is_down = state.world.is_broker_down();
    let text = match (&active.phase, &active.awaited_step) {
        (RunPhase::Waiting, Some(step)) => return (operator_task_text(step, state), theme.warn),
        (RunPhase::Preparing(step), _) if step.task.is_plan() => "Planning the step.".to_owned(),
        (RunPhase::Preparing(_), _) => "Running the command of the service.".to_owned(),
        (RunPhase::Applying(..), _) => "Applying the plan.".to_owned(),
        (RunPhase::Watching(until), _) => {
            let seconds_left = u64::try_from(until.0 - state.now.0).unwrap_or(0).div_ceil(1000);
            let back = if active.run.has_started() { "The broker is back. " } else { "" };
            format!("{back}krescue watches the volumes for {} more.", duration(seconds_left))
        }
        _ if is_down && active.run.has_started() => "Waiting for the broker's process.".to_owned(),
        _ if is_down && state.world.logs.awaits_verdict() => checking_text(state),
        _ => match state.view.route.outline.as_ref().and_then(|outline| outline.steps.first()) {
            Some(step) if step.task == OutlineTask::Outside => return (operator_task_text(step, state), theme.warn),
            Some(step) if step.task == OutlineTask::Wait => with_period(&step.title.replacen("Wait", "Waiting", 1)),
            _ => "Waiting for Kafka.".to_owned(),
        },
    };
    (text, theme.busy)
}

fn operator_task_text(step: &OutlineStep, state: &State) -> String {
    let details: Vec<&str> = step.details.iter().map(|(_, text)| text.as_str()).collect();
    let is_by_hand = step.task == OutlineTask::Start && !state.can_start_and_stop();
    let place = if is_by_hand { " Keep this open, and use another terminal." } else { "" };
    format!("The run waits for you.{place} {}", details.join(" "))
}

fn keys(outline: Option<&Outline>, state: &State) -> Vec<KeyHint> {
    let login = (state.view.broker_login.offer() != LoginOffer::Nothing).then_some(KeyHint::new("L", "Log in"));
    if state.active_run().is_some() {
        let keys = [Some(KeyHint::new("t", "Stop after this step")), login, Some(KeyHint::new("Esc", "Hide"))];
        return keys.into_iter().flatten().collect();
    }
    let has_steps = outline.is_some_and(|outline| outline.listed_steps().next().is_some());
    let can_run = runnable_outline(state).is_some() && run_obstacle(state).is_none();
    let is_new_run = matches!(state.view.route.last_run_end, None | Some(RouteRunEnd::Finished));
    let run_label = if is_new_run { "Run all" } else { "Continue" };
    let keys = [
        can_run.then_some(KeyHint::new("w", run_label)),
        has_steps.then_some(KeyHint::new("R", "Next step only")),
        advice_after_route(outline, state).map(|_| KeyHint::new("R", "Next step")),
        has_steps.then_some(KeyHint::new("Enter", "Inspect")),
        (!topics_to_spare(state).is_empty()).then_some(KeyHint::new("x", "Spare a topic")),
        login,
        Some(CLOSE),
    ];
    keys.into_iter().flatten().collect()
}

fn details_dialog(step: &OutlineStep, scroll: usize, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new(with_dir_labels(&state.world, &step.title), WIDTH);
    let label_width = step.details.iter().map(|(label, _)| label.len()).max().unwrap_or(0);
    for (label, text) in &step.details {
        add_aligned_plan_line(&mut dialog.body, &line(label, Tone::Plain, text), label_width, theme);
    }
    if step.task.is_plan() {
        dialog.body.blank();
        let text = "krescue plans this step again when its turn has come, and asks if it would then lose more.";
        dialog.body.text(text, theme.dim);
    }
    dialog.scroll = scroll;
    dialog.keys = vec![BACK];
    dialog
}

fn topics_dialog(topics: &[String], cursor: usize, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Spare a topic", WIDTH);
    let text = "A spared topic loses no record, and gets no limit. Other topics may pay in its place.";
    dialog.body.text(text, theme.text);
    for (index, topic) in topics.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let check = if state.view.route.spared_topics.contains(topic) { "[x] " } else { "[ ] " };
        dialog.body.hanging(vec![mark, Span::styled(check, theme.key)], vec![Span::styled(topic.clone(), style)]);
    }
    dialog.keep_visible = Some(cursor + 1);
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Spare or include"), BACK];
    dialog
}
