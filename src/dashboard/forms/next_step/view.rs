//! The dialogs that lead on from a refusal.

use ratatui::text::Span;

use super::state::VersionForm;
use crate::dashboard::kit::view::{CANCEL, Dialog, KeyHint, NEXT_STEP, Theme, field_spans, with_keys};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;

pub(crate) fn refused(refused: &Refused, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("No plan was made", 88);
    dialog.body.line(with_keys(&refused.text(), theme));
    dialog.keys = vec![NEXT_STEP, CANCEL];
    dialog
}

pub(crate) fn version(form: &VersionForm, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Which Kafka version will start?", 76);
    let text = "The plan depends on the version, and krescue could not detect it. The name of the broker's jar has \
                it: kafka_2.13-VERSION.jar. krescue supports 2.8 to 4.4.";
    dialog.body.text(text, theme.text);
    if let Some(broker) = &state.world.broker {
        let guess = format!("So far krescue has used Kafka {} ({}).", broker.version, broker.version_source);
        dialog.body.text(guess, theme.dim);
    }
    let label = Span::styled("Version  ", theme.title);
    dialog.pinned.hanging(vec![label], field_spans(&form.version, true, theme));
    if let Some(why) = &form.error {
        dialog.pinned.text(why, theme.danger);
    }
    dialog.keys = vec![KeyHint::new("Enter", "Continue"), CANCEL];
    dialog
}
