//! The dialog that starts or stops the broker: the verdict, the command and the confirmation.

use ratatui::text::Span;

use super::state::ServiceForm;
use crate::dashboard::forms::plan::view::add_prompt;
use crate::dashboard::kit::view::{CANCEL, CLOSE, Dialog, KeyHint, Prose, Theme};
use crate::dashboard::state::State;
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::host::is_before_serving;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::StopReport;
use crate::present::service::ServiceAction;
use crate::present::text::finding_sentence;

pub(crate) fn dialog(form: &ServiceForm, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new(form.action.title(), 100);
    let is_stop = form.action == ServiceAction::Stop;
    if is_stop && !is_before_serving(state) {
        let refusal = form.offer.as_ref().and_then(|offer| offer.refusal.as_deref()).unwrap_or_default();
        add_stop_check(&mut dialog.body, form.stop_check.as_ref(), refusal, theme);
    } else {
        let verdict = HostVerdict::from_state(state);
        dialog.body.text(format!("{}: {}", verdict.label, verdict.full_reason()), theme.urgency(verdict.urgency));
        if is_stop {
            let text = "The broker serves no clients now. A stop also ends its automatic restarts.";
            dialog.body.blank();
            dialog.body.text(text, theme.title);
            if form.offer.as_ref().is_some_and(|offer| offer.kills_entry_script) {
                let text = "Until Kafka runs, krescue kills the container's entry script. Kafka gets a clean shutdown.";
                dialog.body.text(text, theme.text);
            }
        }
    }
    dialog.scroll = form.scroll;
    dialog.essential_paragraphs = 1;
    if let Some(command) = form.offer.as_ref().and_then(|offer| offer.command.as_ref()) {
        let command = Span::styled(command.to_string(), theme.title);
        dialog.pinned.hanging(vec![Span::styled("$ ", theme.key)], vec![command]);
    }
    if let Some(why) = form.refusal(state) {
        dialog.pinned.text(why, theme.warn);
        dialog.keys = vec![CLOSE];
    } else if let Some(prompt) = &form.prompt {
        add_prompt(&mut dialog, prompt, ["Run", "this command"], None, state, theme);
    } else if form.command_and_phrase(state).is_none() {
        dialog.keys = vec![CANCEL];
    } else if state.session.is_write_enabled() {
        dialog.keys = vec![KeyHint::new("Enter", "Continue"), CANCEL];
    } else {
        dialog.keys = vec![KeyHint::new("w", "Enable changes"), CANCEL];
    }
    dialog
}

/// Adds whether the broker is safe to stop, with the serious findings that `refusal` does not already name.
fn add_stop_check(body: &mut Prose, check: Option<&StopReport>, refusal: &str, theme: &Theme) {
    let Some(check) = check else {
        body.text("Checking what a stop would do…", theme.busy);
        return;
    };
    // `NotLookedAt` means that a check could not run, which counts as a warning here.
    let findings = check.problems.iter().map(|problem| &problem.finding);
    let serious =
        findings.filter(|finding| finding.severity > Severity::Routine || finding.code == FindingCode::NotLookedAt);
    let worst = serious.clone().map(|finding| finding.severity.max(Severity::Warning)).max();
    body.text(check.headline(), worst.map_or(theme.title, |severity| theme.severity(severity)));
    for finding in serious.filter(|finding| !refusal.contains(&finding.text)) {
        let text = format!("{} {}", finding_sentence(&finding.text), finding.next);
        body.hanging(vec![Span::styled("• ", theme.dim)], vec![Span::styled(text, theme.text)]);
    }
}
