//! The recovery form, and the dialog that waits for a plan.
//!
//! ```text
//! ┌ Repair payments-1 ─────────────────────────────────────────────────────────────────────────┐
//! │   OPTION                              RECORDS LOST  WHAT HAPPENS                           │
//! │ › Move it away and refetch it (best)             0  Kafka copies 412 KiB from broker 1.    │
//! │   Do what Kafka would do                       781  Deletes 3 segments (96.0 KiB).         │
//! └────────────────────────────────────────────────────────────────────────────────────────────┘
//! ```

use ratatui::layout::Rect;
use ratatui::text::Span;

use super::state::{RecoverForm, RecoverStage, RepairChoice};
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{BACK, CANCEL, CHOOSE, Dialog, KeyHint, Prose, Theme, fit_to_width, gauge, row_mark};
use crate::dashboard::state::State;
use crate::plan::OnLoss;
use crate::plan::loss::Count;
use crate::present::offline::repair_options::RepairOption;
use crate::present::text;

const TITLE: &str = "Recover the broker";
const LABEL_WIDTH: usize = 41;
const LOST_WIDTH: usize = 15;
const PROGRESS_LABEL_WIDTH: u16 = 26;
/// Below this width, only the selected option shows its outcome.
const MIN_WIDTH_OF_THREE_COLUMNS: u16 = 100;

pub(crate) fn dialog(form: &RecoverForm, state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let request_progress = state.view.dialogs.request_progress;
    let (text, progress) = match form.stage {
        RecoverStage::Choosing(index) => return repairs_dialog(form, index, theme, screen),
        RecoverStage::Scanning => {
            let scan_progress = state.world.running_work().map(|work| work.progress.bytes());
            ("Waiting for the check to finish. This dialog continues by itself.", scan_progress.or(request_progress))
        }
        RecoverStage::Comparing => ("Counting the records that each repair loses.", request_progress),
        RecoverStage::Planning => return planning_dialog(state, theme, screen),
    };
    waiting_dialog(TITLE, text, progress, theme, screen)
}

pub(crate) fn planning_dialog(state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let text = "Reading the files. Nothing is changed yet.";
    waiting_dialog("Preparing the plan", text, state.view.dialogs.request_progress, theme, screen)
}

/// `progress` is the bytes that were read, and the bytes to read.
fn waiting_dialog(title: &str, text: &str, progress: Option<(u64, u64)>, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new(title, 72);
    dialog.body.text(text, theme.text);
    if let Some((done, total)) = progress
        && let Some(percent) = text::percent(done, total)
    {
        let label = format!(" {percent:>3}%  {}", text::bytes_out_of(done, total));
        let width = dialog.inner_width(screen).saturating_sub(PROGRESS_LABEL_WIDTH);
        let mut spans = gauge(done, total, width, theme.bar, theme);
        spans.push(Span::styled(label, theme.text));
        dialog.body.line(spans);
    }
    dialog.keys = vec![CANCEL];
    dialog
}

/// Returns the dialog in which the operator chooses the repair of the damaged partition `index`. Its keys mention a
/// *donor*: another copy of the partition, from which the damaged batches can be taken.
fn repairs_dialog(form: &RecoverForm, index: usize, theme: &Theme, screen: Rect) -> Dialog {
    let Some(choice) = form.choices.get(index) else {
        return Dialog::new(TITLE, 72);
    };
    let repairs = &choice.repairs;
    let count = form.choices.len();
    let mut dialog = Dialog::new(format!("Repair {}", repairs.dir_name), 120);
    dialog.badge = (count > 1).then(|| Span::raw(format!("Decision {} of {count}", index + 1)));
    let is_wide = dialog.inner_width(screen) >= MIN_WIDTH_OF_THREE_COLUMNS;
    if repairs.dir_name.len() > LABEL_WIDTH {
        // A title would shorten the name.
        "Repair".clone_into(&mut dialog.title);
        dialog.body.text(&repairs.dir_name, theme.title);
    }
    dialog.body.text(&repairs.problem, theme.text).blank();

    let last_column = if is_wide { "  WHAT HAPPENS" } else { "" };
    let heading = format!("  {}{:>LOST_WIDTH$}{last_column}", fit_to_width("OPTION", LABEL_WIDTH), "RECORDS LOST");
    dialog.body.text(heading, theme.heading());
    for position in 0..repairs.options.len() {
        add_option(&mut dialog.body, choice, position, is_wide, theme);
        if position == choice.selected {
            dialog.keep_visible = Some(dialog.body.paragraph_count() - 1);
        }
    }
    if !is_wide && let Some(option) = repairs.options.get(choice.selected) {
        dialog.pinned.line(vec![outcome_span(option, theme)]);
    }
    dialog.essential_paragraphs = dialog.body.paragraph_count();
    let is_last = index + 1 == count;
    let is_available = choice.selected_if_available().is_some();
    let enter = if is_last { "Review the plan" } else { "Next" };
    let keys = [
        Some(CHOOSE),
        is_available.then_some(KeyHint::new("Enter", enter)),
        (is_available && !is_last).then_some(KeyHint::new("a", "Best option for the rest")),
        Some(KeyHint::new("V", "Records")),
        Some(KeyHint::new("f", "From a donor")),
        Some(if index > 0 { BACK } else { CANCEL }),
    ];
    dialog.keys = keys.into_iter().flatten().collect();
    dialog
}

fn add_option(body: &mut Prose, choice: &RepairChoice, position: usize, is_wide: bool, theme: &Theme) {
    let Some(option) = choice.repairs.options.get(position) else { return };
    let is_selected = position == choice.selected;
    let (mark, row_style) = row_mark(is_selected, theme);
    let (label_style, lost_style) = if is_selected {
        (row_style, row_style)
    } else if option.outcome.is_err() {
        (theme.dim, theme.dim)
    } else {
        // `Leave` keeps the damage, at which consumers get stuck. `Ask` postpones the decision and changes nothing.
        let lost_style = match (option.decision, option.lost_records()) {
            (OnLoss::Leave, _) => theme.warn,
            (_, Count::Exact(0)) => theme.good,
            (OnLoss::Ask, _) => theme.text,
            _ => theme.danger,
        };
        (theme.title, lost_style)
    };
    let best = if position == 0 && choice.repairs.best().is_some() { " (best)" } else { "" };
    let label = fit_to_width(&format!("{}{best}", option.label()), LABEL_WIDTH);
    let mut row = vec![
        mark,
        Span::styled(label, label_style),
        Span::styled(format!("{:>LOST_WIDTH$}", lost_text(option)), lost_style),
    ];
    if is_wide {
        row.push(Span::raw("  "));
        body.hanging(row, vec![outcome_span(option, theme)]);
    } else {
        row.extend(option.outcome.is_err().then(|| Span::styled("  Not available", theme.dim)));
        body.line(row);
    }
    body.clickable(ClickTarget::row(position, choice.selected));
}

fn outcome_span(option: &RepairOption, theme: &Theme) -> Span<'static> {
    match &option.outcome {
        Ok(text) => Span::styled(text.clone(), theme.text),
        Err(why) => Span::styled(format!("Not available: {why}"), theme.warn),
    }
}

fn lost_text(option: &RepairOption) -> String {
    match option.lost_records() {
        _ if option.outcome.is_err() || option.decision == OnLoss::Ask => "-".to_owned(),
        Count::Exact(count) => text::count(count),
        Count::AtLeast(count) => format!("at least {}", text::count(count)),
        Count::AtMost(count) => format!("up to {}", text::count(count)),
        Count::Unknown => "unknown".to_owned(),
    }
}
