//! Reads what a session shows and asks for.

use super::session::Session;
use crate::dashboard::effect::Effect;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::verdict::HostVerdict;

pub(super) fn is_confirming(session: &Session) -> bool {
    matches!(session.state.view.top_overlay(), Some(Overlay::Plan(dialog)) if dialog.prompt.is_some())
}

/// Returns the label of the verdict and its whole reason.
pub(super) fn verdict(session: &Session) -> String {
    let verdict = HostVerdict::from_state(&session.state);
    format!("{}: {}", verdict.label, verdict.full_reason())
}

/// Returns the effects so far, without the polling of the cluster that a change of pane starts or stops.
pub(super) fn requests(session: &mut Session) -> Vec<Effect> {
    let mut effects = session.take_acts();
    effects.retain(|effect| !matches!(effect, Effect::WatchCluster(_)));
    effects
}

/// Returns the first line of the pane that contains `text`. The header above the pane is skipped.
pub(super) fn line_with<'a>(screen: &'a str, text: &str) -> &'a str {
    let mut lines = screen.lines().filter(|line| line.starts_with('│'));
    let line = lines.find(|line| line.contains(text));
    line.unwrap_or_else(|| panic!("no line has {text}:\n{screen}"))
}

pub(super) fn selected(session: &mut Session) -> String {
    session.state.refresh_tables();
    session.state.selected_partition_row().unwrap().dir_name.clone()
}
