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
use crate::dashboard::kit::view::{BACK, CANCEL, CHOOSE, Dialog, KeyHint, Prose, Theme, fit, gauge, row_mark};
use crate::dashboard::state::State;
use crate::plan::OnLoss;
use crate::plan::loss::Count;
use crate::present::offline::repair_options::RepairOption;
use crate::present::text;

const TITLE: &str = "Recover the broker";
const LABEL_WIDTH: usize = 41;
const LOST_WIDTH: usize = 15;
/// Below this width, only the selected option shows its outcome.
const MIN_WIDTH_OF_THREE_COLUMNS: u16 = 100;

pub(crate) fn dialog(form: &RecoverForm, state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let of_request = state.view.dialogs.progress;
    let (text, progress) = match form.step {
        RecoverStage::Choosing(index) => return choice(form, index, theme, screen),
        RecoverStage::Scanning => {
            let of_scan = state.world.running().map(|work| work.progress.bytes());
            ("Waiting for the check to finish. This dialog continues by itself.", of_scan.or(of_request))
        }
        RecoverStage::Comparing => ("Counting the records that each repair loses.", of_request),
        RecoverStage::Planning => return planning(state, theme, screen),
    };
    waiting(TITLE, text, progress, theme, screen)
}

pub(crate) fn planning(state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let text = "Reading the files. Nothing is changed yet.";
    let progress = state.view.dialogs.progress;
    waiting("Preparing the plan", text, progress, theme, screen)
}

fn waiting(title: &str, text: &str, progress: Option<(u64, u64)>, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new(title, 72);
    dialog.body.text(text, theme.text);
    if let Some((done, total)) = progress
        && let Some(percent) = text::percent(done, total)
    {
        let label = format!(" {percent:>3}%  {}", text::bytes_of(done, total));
        let width = dialog.inner_width(screen).saturating_sub(26);
        let mut spans = gauge(done, total, width, theme.bar, theme);
        spans.push(Span::styled(label, theme.text));
        dialog.body.line(spans);
    }
    dialog.keys = vec![CANCEL];
    dialog
}

fn choice(form: &RecoverForm, index: usize, theme: &Theme, screen: Rect) -> Dialog {
    let Some(choice) = form.choices.get(index) else {
        return Dialog::new(TITLE, 72);
    };
    let repair = &choice.repairs;
    let count = form.choices.len();
    let mut dialog = Dialog::new(format!("Repair {}", repair.dir_name), 120);
    dialog.badge = (count > 1).then(|| Span::raw(format!("Decision {} of {count}", index + 1)));
    let is_wide = dialog.inner_width(screen) >= MIN_WIDTH_OF_THREE_COLUMNS;
    if repair.dir_name.len() > LABEL_WIDTH {
        // A title would shorten the name.
        "Repair".clone_into(&mut dialog.title);
        dialog.body.text(&repair.dir_name, theme.title);
    }
    dialog.body.text(&repair.problem, theme.text).blank();

    let last_column = if is_wide { "  WHAT HAPPENS" } else { "" };
    let heading = format!("  {}{:>LOST_WIDTH$}{last_column}", fit("OPTION", LABEL_WIDTH), "RECORDS LOST");
    dialog.body.text(heading, theme.heading());
    for position in 0..repair.options.len() {
        add_option(&mut dialog.body, choice, position, is_wide, theme);
        if position == choice.selected {
            dialog.keep_visible = Some(dialog.body.len() - 1);
        }
    }
    if !is_wide && let Some(option) = repair.options.get(choice.selected) {
        dialog.pinned.line(vec![outcome(option, theme)]);
    }
    dialog.essential = dialog.body.len();
    let is_last = index + 1 == count;
    let is_available = choice.available().is_some();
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
    let Some(option) = choice.repairs.options.get(position) else {
        return;
    };
    let is_selected = position == choice.selected;
    let (mark, row_style) = row_mark(is_selected, theme);
    let (label_style, lost_style) = match (&option.outcome, option.lost()) {
        _ if is_selected => (row_style, row_style),
        (Err(_), _) => (theme.dim, theme.dim),
        (Ok(_), _) if option.decision == OnLoss::Leave => (theme.title, theme.warn),
        (Ok(_), Count::Exact(0)) => (theme.title, theme.good),
        (Ok(_), _) if option.decision == OnLoss::Ask => (theme.title, theme.text),
        (Ok(_), _) => (theme.title, theme.danger),
    };
    let best = if position == 0 && choice.repairs.best().is_some() { " (best)" } else { "" };
    let label = fit(&format!("{}{best}", option.label()), LABEL_WIDTH);
    let mut row = vec![
        mark,
        Span::styled(label, label_style),
        Span::styled(format!("{:>LOST_WIDTH$}", lost_text(option)), lost_style),
    ];
    if is_wide {
        row.push(Span::raw("  "));
        body.hanging(row, vec![outcome(option, theme)]);
    } else {
        row.extend(option.outcome.is_err().then(|| Span::styled("  Not available", theme.dim)));
        body.line(row);
    }
    body.clickable(ClickTarget::row(position, choice.selected));
}

fn outcome(option: &RepairOption, theme: &Theme) -> Span<'static> {
    match &option.outcome {
        Ok(text) => Span::styled(text.clone(), theme.text),
        Err(why) => Span::styled(format!("Not available: {why}"), theme.warn),
    }
}

fn lost_text(option: &RepairOption) -> String {
    match option.lost() {
        _ if option.outcome.is_err() || option.decision == OnLoss::Ask => "-".to_owned(),
        Count::Exact(count) => text::count(count),
        Count::AtLeast(count) => format!("at least {}", text::count(count)),
        Count::AtMost(count) => format!("up to {}", text::count(count)),
        Count::Unknown => "unknown".to_owned(),
    }
}
