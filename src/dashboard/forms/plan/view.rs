//! Draws the dialog of a plan: its effect and details, then the confirmation, and for a cluster change the result.
//!
//! ```text
//! ┌ Truncate orders-1 at offset 100 ───────────────────────────────── DATA LOSS ┐
//! │ Deletes    165 records of orders-1 (offsets 100 to 264, 64.3 KiB).          │
//! │ Replicas   No other copy has these records.                                 │
//! │                                                                             │
//! │ ▸ 12 file operations                                                        │
//! │                                                                             │
//! │ To confirm, type:  165                                                      │
//! │ > ▏  (the number of records that orders-1 loses)                            │
//! │                                                                             │
//! │ Enter Apply  Esc Cancel                                                     │
//! └─────────────────────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::KeyCode;
use ratatui::text::Span;

use super::state::{DetailsFold, PlanDialog, PlanDialogContent};
use crate::dashboard::forms::route::limits;
use crate::dashboard::kit::ConfirmPrompt;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{
    BACK, CANCEL, CLOSE, Dialog, KeyHint, NEXT_STEP, Theme, add_aligned_plan_line, add_plan_line, input_spans,
};
use crate::dashboard::state::State;
use crate::plan::{AdminAction, HandOver};
use crate::present::admin::OutcomeKind;
use crate::present::confirm::Phrase;
use crate::present::plan_line::{Tone, line};

const WIDTH: u16 = 100;
/// Only this many details before and after the scroll position are formatted. A plan can have 100,000.
const DETAILS_MARGIN: usize = 200;

pub(crate) fn dialog(plan: &PlanDialog, state: &State, theme: &Theme) -> Dialog {
    let review = state.view.dialogs.review.as_ref();
    let mut dialog = Dialog::new(review.map_or("Plan", |review| &review.brief.title), WIDTH);
    dialog.scroll = plan.scroll;
    if plan.is_sent {
        add_outcome(&mut dialog, plan, state, theme);
    } else if let Some(review) = review {
        add_review(&mut dialog, plan, review, theme);
        let meaning = review.confirmation.meaning.as_deref();
        match &plan.prompt {
            Some(prompt) => add_prompt(&mut dialog, prompt, ["Apply", "this plan"], meaning, state, theme),
            None => add_keys(&mut dialog, plan, review, state, theme),
        }
    }
    dialog
}

fn add_outcome(dialog: &mut Dialog, plan: &PlanDialog, state: &State, theme: &Theme) {
    let (badge, style) = match &plan.outcome {
        None => {
            let text = "Waiting for the brokers. If you close this dialog, the result appears in the Log pane.";
            dialog.body.text(text, theme.text);
            ("Applying", theme.busy)
        }
        Some(Err(cause)) => {
            dialog.body.text(cause, theme.danger);
            ("FAILED", theme.danger)
        }
        Some(Ok(done)) => {
            let can_restore = plan.single_change().is_some_and(|change| change.restore_request().is_some());
            for (kind, label, mut text) in state.result_lines(plan, done) {
                if kind == OutcomeKind::Restore && can_restore {
                    "Close this dialog and press U.".clone_into(&mut text);
                }
                let tone = match kind {
                    OutcomeKind::Change | OutcomeKind::Freed | OutcomeKind::Restore => Tone::Plain,
                    OutcomeKind::Done => Tone::Good,
                    OutcomeKind::Remains => Tone::Warn,
                };
                add_plan_line(&mut dialog.body, &line(label, tone, text), theme);
            }
            ("Applied", theme.good)
        }
    };
    dialog.badge = Some(Span::styled(format!(" {badge} "), Theme::badge(style)));
    if let Some(why) = &plan.refusal {
        dialog.pinned.text(why, theme.warn);
    }
    if state.can_keep_change(plan) {
        dialog.keys.push(KeyHint::new("K", "Keep the change"));
    }
    dialog.keys.extend([KeyHint::new("s", "Save the screen"), CLOSE]);
}

fn add_review(dialog: &mut Dialog, plan: &PlanDialog, review: &PlanDialogContent, theme: &Theme) {
    let text = &review.brief;
    let style = theme.tone(text.risk.tone);
    dialog.badge = Some(Span::styled(format!(" {} ", text.risk.label), Theme::badge(style)));
    dialog.border = (text.risk.tone == Tone::Danger).then_some(style);
    let body = &mut dialog.body;
    let is_unfolded = review.details_fold != DetailsFold::Folded;
    let details = if is_unfolded { &review.details[..] } else { &[] };
    let labels = review.effect().iter().chain(details).map(|line| line.label.len());
    let label_width = labels.max().unwrap_or(0);
    for line in review.effect() {
        add_aligned_plan_line(body, line, label_width, theme);
    }
    // Every warning must be visible without scrolling.
    let last_warning = review.effect().iter().rposition(|line| matches!(line.tone, Tone::Warn | Tone::Danger));
    dialog.essential_paragraphs = last_warning.map_or(0, |index| index + 1);
    for note in &text.notes {
        let mark = Span::styled("• ", theme.dim);
        let note = Span::styled(note.text.clone(), theme.tone(note.tone));
        body.hanging(vec![mark], vec![note]);
    }
    if plan.prompt.is_some() && !is_unfolded {
        return;
    }
    body.blank();
    let mark = Span::styled(if is_unfolded { "▾ " } else { "▸ " }, theme.key);
    body.hanging(vec![mark], vec![Span::styled(text.details_heading.clone(), theme.text)]);
    body.clickable(ClickTarget::Key(KeyCode::Char('d')));
    if is_unfolded {
        let skipped = plan.scroll.saturating_sub(body.paragraph_count() + DETAILS_MARGIN);
        for line in details.iter().skip(skipped).take(2 * DETAILS_MARGIN) {
            add_aligned_plan_line(body, line, label_width, theme);
        }
        dialog.scroll -= skipped;
    }
}

fn add_keys(dialog: &mut Dialog, plan: &PlanDialog, review: &PlanDialogContent, state: &State, theme: &Theme) {
    if let Some(why) = &plan.refusal {
        dialog.pinned.text(why, theme.warn);
    }
    let details = if review.details_fold == DetailsFold::Folded { "Details" } else { "Hide" };
    let has_records =
        state.plan_loss().is_some_and(|loss| loss.entries.iter().any(|entry| entry.first_offset.is_some()));
    let proceed = if state.session.is_write_enabled() {
        KeyHint::new("Enter", "Continue")
    } else {
        KeyHint::new("w", "Enable changes")
    };
    let recovery = if review.is_recovery { state.world.plan.as_ref() } else { None };
    let hand_over = recovery.map(|shown| match shown.next_hand_over() {
        HandOver::None => "Let Kafka repeat recovery",
        HandOver::Verify => "Let Kafka repeat a part",
        HandOver::Clean => "Let Kafka skip recovery",
    });
    let can_proceed = plan.refusal.is_none() || review.lacks_only_write_mode;
    let keys = [
        can_proceed.then_some(proceed),
        state.view.dialogs.step_after_refusal(&plan.hash).is_some().then_some(NEXT_STEP),
        has_records.then_some(KeyHint::new("V", "Records")),
        Some(KeyHint::new("d", details)),
        Some(KeyHint::new("c", "Show command")),
        hand_over.map(|label| KeyHint::new("A", label)),
        toggle_label(plan, state).map(|label| KeyHint::new("t", label)),
        Some(match (&state.view.dialogs.origin_form, can_proceed) {
            (Some(_), _) => BACK,
            (None, true) => CANCEL,
            (None, false) => CLOSE,
        }),
    ];
    dialog.keys = keys.into_iter().flatten().collect();
}

/// Returns the label of `t`. That key switches the throttle of a balance, whether a cleanup also sets its limit on the
/// topic, or whether a change to the cluster is meant to stay.
fn toggle_label(plan: &PlanDialog, state: &State) -> Option<&'static str> {
    match plan.single_change() {
        Some(change) if matches!(change.act, AdminAction::Balance(_)) => Some("Throttle"),
        None if let Some(typed) = limits::typed_for_plan(state) => {
            Some(if typed.is_set_after_start { "Only this once" } else { "Also set the limit" })
        }
        _ => {
            let can_be_lasting = state.can_be_lasting(&state.admin_plan_on_screen()?.plan);
            can_be_lasting.then_some(if state.view.dialogs.is_lasting { "Temporary" } else { "Lasting" })
        }
    }
}

/// Adds the question whether to do `verb` to `object`. `meaning` explains a phrase that must be typed.
pub(crate) fn add_prompt(
    dialog: &mut Dialog,
    prompt: &ConfirmPrompt,
    [verb, object]: [&'static str; 2],
    meaning: Option<&str>,
    state: &State,
    theme: &Theme,
) {
    // A new prompt ignores keys for a moment, so that none that was typed ahead confirms it.
    let wait = Span::styled(if prompt.ignores_key_at(state.now) { " (wait)" } else { "" }, theme.dim);
    // A slow terminal draws the title first, so the prompt never seems ready before it is.
    dialog.title.push_str(&wait.content);
    let Phrase::Exactly(phrase) = &prompt.phrase else {
        let question = Span::styled(format!("{verb} {object}? y/N"), theme.title);
        dialog.pinned.line(vec![question, wait, Span::raw(format!(" {}", prompt.input.value()))]);
        dialog.keys = vec![KeyHint::new("y", verb), CANCEL];
        return;
    };
    let label = Span::styled("To confirm, type:  ", theme.text);
    let phrase = Span::styled(phrase.clone(), theme.title.patch(theme.warn));
    dialog.pinned.hanging(vec![label], vec![phrase]);
    let mut typed = input_spans(&prompt.input, theme);
    typed.push(wait);
    if prompt.was_phrase_wrong {
        typed.push(Span::styled(" That does not match. Nothing was changed.", theme.danger));
    } else if let Some(meaning) = meaning {
        typed.push(Span::styled(format!("  ({meaning})"), theme.text));
    }
    dialog.pinned.hanging(vec![Span::styled("> ", theme.key)], typed);
    dialog.keys = vec![KeyHint::new("Enter", verb), CANCEL];
}
