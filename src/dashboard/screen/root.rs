//! Draws the whole screen: the header, one pane, the dialogs over it and the footer.
//!
//! ```text
//!  krescue  broker 3 on kafka-07  Kafka 4.1.1  STOPPED (crashed)     READ-ONLY  14:02:31
//!  DO NOT START  Kafka would delete 207 records of payments-1.
//!  Next: press R to salvage payments-1 and recover the broker.
//!  1 Overview  2 Recovery  3 Segments  4 Volumes  5 Replicas  6 Mirror  7 Log
//!  ... pane ...
//!  R Recover  T Truncate  W Retention  F Free space  x Actions  ? Help  q Quit
//! ```

use std::cell::RefCell;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget as _};

use super::header::{self, Banner, banner_rows};
use super::keymap::Binding;
use super::pane::Pane;
use super::{footer, mentions};
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{
    command, free_space, help, menu, move_replica, next_step, plan, recover, retention, route, service, shell_commands,
    truncate, undo,
};
use crate::dashboard::kit::view::canvas::{strip_unprintable, to_ascii, width};
use crate::dashboard::kit::view::drawn::{self, ClickTarget, FrameRecord};
use crate::dashboard::kit::view::{CHOOSE, CLOSE, Dialog, KeyHint, Prose, Theme, highlight_keys, names, row_mark};
use crate::dashboard::panes::cluster_volumes::view::ClusterVolumesPane;
use crate::dashboard::panes::controller::ControllerPage;
use crate::dashboard::panes::kafka_log::view::KafkaLogPane;
use crate::dashboard::panes::log::view::EventLogPane;
use crate::dashboard::panes::mirror::view::MirrorPane;
use crate::dashboard::panes::overview::view::OverviewPane;
use crate::dashboard::panes::records::view::ViewerPane;
use crate::dashboard::panes::recovery::view::RecoveryPane;
use crate::dashboard::panes::replicas::view::ReplicasPane;
use crate::dashboard::panes::segments::view::SegmentsPane;
use crate::dashboard::panes::volumes::view::VolumesPane;
use crate::dashboard::state::State;
use crate::dashboard::state::work::WorkKind;
use crate::present::facts::BrokerChoice;
use crate::present::text::capitalized;

/// The smallest screen that shows panes. A smaller one shows only the verdict.
const MIN_WIDTH: u16 = 40;
const MIN_HEIGHT: u16 = 10;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Appearance {
    pub theme: Theme,
    pub charset: Charset,
    /// Whether log lines begin with their time.
    pub shows_event_times: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Charset {
    Unicode,
    Ascii,
}

/// The panes, each with the scroll position and other drawing state that it keeps between frames.
#[derive(Debug)]
pub struct ScreenRoot {
    appearance: Appearance,
    overview: OverviewPane,
    recovery: RecoveryPane,
    mirror: MirrorPane,
    segments: SegmentsPane,
    volumes: VolumesPane,
    cluster_volumes: ClusterVolumesPane,
    replicas: ReplicasPane,
    log: EventLogPane,
    kafka_log: KafkaLogPane,
    viewer: ViewerPane,
    /// The click targets and tables of the last frame, which resolve the input until the next one.
    pub(crate) last_frame: RefCell<FrameRecord>,
}

impl ScreenRoot {
    pub fn new(appearance: Appearance) -> Self {
        Self {
            overview: OverviewPane::new(appearance.shows_event_times),
            recovery: RecoveryPane::default(),
            mirror: MirrorPane::default(),
            segments: SegmentsPane::default(),
            volumes: VolumesPane::default(),
            cluster_volumes: ClusterVolumesPane::default(),
            replicas: ReplicasPane::default(),
            log: EventLogPane::new(appearance.shows_event_times),
            kafka_log: KafkaLogPane::default(),
            viewer: ViewerPane::default(),
            last_frame: RefCell::default(),
            appearance,
        }
    }

    pub fn render(&mut self, state: &State, area: Rect, buf: &mut Buffer) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        Clear.render(area, buf);
        names::set_host_topics(state.world_on_screen().logs.topics());
        if area.width < MIN_WIDTH || area.height < MIN_HEIGHT {
            self.last_frame.take();
            let theme = &self.appearance.theme;
            let rest = Banner::new(state, theme, area).render(area, buf);
            let hint = format!("Enlarge the terminal to {MIN_WIDTH}x{MIN_HEIGHT} to see the panes.");
            Prose::default().text(hint, theme.warn).render(rest, buf);
        } else {
            let resorts = self.last_frame.take().sort_changes;
            let drawn = drawn::record_frame(resorts, || self.render_all(state, area, buf));
            self.last_frame.replace(drawn);
        }
        strip_unprintable(buf);
        if self.appearance.charset == Charset::Ascii {
            to_ascii(buf);
        }
    }

    fn render_all(&mut self, state: &State, area: Rect, buf: &mut Buffer) {
        let theme = self.appearance.theme.clone();
        let text_area = |area: Rect| area.inner(Margin::new(1, 0));
        let width = text_area(area).width;
        let mut banner = Banner::new(state, &theme, text_area(area));
        if state.view.overlays.iter().any(blocks_step_keys) {
            banner = banner.without_keys();
        }
        let message = footer::notice_and_hint(state, &theme);

        // The title, the tabs and the keys take a line each. The banner and a message get theirs before the pane.
        let available = area.height - 3;
        let banner_height = banner_rows(width).min(available);
        let message_height = message.height(width).min(available - banner_height);
        let pane_height = available - banner_height - message_height;
        let heights = [1, banner_height, 1, pane_height, message_height, 1];
        let [title, banner_area, tabs, pane, message_area, keys] =
            Layout::vertical(heights.map(Constraint::Length)).areas(area);

        header::render_title(state, &theme, title, buf);
        banner.render(text_area(banner_area), buf);
        banner.render_more_hint(text_area(banner_area.union(tabs)), buf);
        header::render_tabs(state, &theme, tabs, buf);
        match ControllerPage::in_place_of(state.view.pane, state) {
            Some(mut controller) if state.view.record_viewer.is_none() => controller.render(state, &theme, pane, buf),
            _ => self.front_pane_mut(state).render(state, &theme, pane, buf),
        }
        names::render_prefix_legend(&theme, pane, buf);
        message.render(text_area(message_area), buf);
        let hints = self.front_pane(state).key_hints(state);
        footer::render_keys(state, &hints, &theme, text_area(keys), buf);

        mentions::make_clickable(banner_area, buf);
        mentions::make_clickable(message_area, buf);
        // Records and log lines are not krescue's text, so a "press X" in them must not become clickable.
        if state.view.record_viewer.is_none() && !matches!(state.view.pane, PaneId::Log | PaneId::KafkaLog) {
            mentions::make_clickable(pane, buf);
        }

        let bindings = self.front_pane(state).bindings(state);
        // A dialog may use the rows that the banner leaves empty.
        let below_banner = Rect { y: banner_area.y + banner.height(width).min(banner_height), ..tabs };
        // A dialog takes the place of those below it. Only the command line leaves one visible.
        let overlays = &state.view.overlays;
        let first_visible = overlays.iter().rposition(|overlay| !matches!(overlay, Overlay::CommandLine(_)));
        for overlay in overlays.iter().skip(first_visible.unwrap_or(0)) {
            // Only the dialog on top takes input, so forget the click targets of everything below it.
            drawn::edit_frame_record(|drawn| *drawn = FrameRecord::default());
            render_dialog(overlay, state, &theme, &bindings, below_banner.union(pane), banner_area.union(pane), buf);
        }
    }

    /// Returns the pane in front. The record viewer covers any pane, and a controller replaces some with its own pages.
    pub(crate) fn front_pane(&self, state: &State) -> &dyn Pane {
        match state.view.pane {
            _ if state.view.record_viewer.is_some() => &self.viewer,
            id if let Some(page) = ControllerPage::in_place_of(id, state) => match page {
                ControllerPage::Quorum => &ControllerPage::Quorum,
                ControllerPage::MetadataLog => &ControllerPage::MetadataLog,
            },
            PaneId::Overview => &self.overview,
            PaneId::Recovery => &self.recovery,
            PaneId::Segments => &self.segments,
            PaneId::Volumes if state.view.cluster_volumes.is_some() => &self.cluster_volumes,
            PaneId::Volumes => &self.volumes,
            PaneId::Replicas => &self.replicas,
            PaneId::Mirror => &self.mirror,
            PaneId::KafkaLog => &self.kafka_log,
            PaneId::Log => &self.log,
        }
    }

    /// Returns the pane in front like `front_pane`, but never a controller's page, which has no state here.
    fn front_pane_mut(&mut self, state: &State) -> &mut dyn Pane {
        match state.view.pane {
            _ if state.view.record_viewer.is_some() => &mut self.viewer,
            PaneId::Overview => &mut self.overview,
            PaneId::Recovery => &mut self.recovery,
            PaneId::Segments => &mut self.segments,
            PaneId::Volumes if state.view.cluster_volumes.is_some() => &mut self.cluster_volumes,
            PaneId::Volumes => &mut self.volumes,
            PaneId::Replicas => &mut self.replicas,
            PaneId::Mirror => &mut self.mirror,
            PaneId::KafkaLog => &mut self.kafka_log,
            PaneId::Log => &mut self.log,
        }
    }
}

/// Checks whether the keys of the next step do not work while this dialog is open.
fn blocks_step_keys(overlay: &Overlay) -> bool {
    !matches!(overlay, Overlay::CommandLine(_) | Overlay::Filter { .. } | Overlay::Menu { .. })
}

/// Draws a dialog over the panes in `area`. If its essential text, such as a data loss, does not fit there, it uses
/// `tall_area`, which also covers the verdict.
fn render_dialog(
    overlay: &Overlay,
    state: &State,
    theme: &Theme,
    bindings: &[&Binding],
    area: Rect,
    tall_area: Rect,
    buf: &mut Buffer,
) {
    let dialog = match overlay {
        Overlay::FreeSpace(dialog) => return free_space::view::render(dialog, state, theme, (area, tall_area), buf),
        Overlay::Retention => return retention::view::render(state, theme, area, buf),
        Overlay::BrokerChooser { cursor } => brokers_dialog(&state.world.found_brokers, *cursor, theme),
        Overlay::Help { input, scroll } => help::dialog(input, *scroll, bindings, state, theme),
        Overlay::CommandLine(line) => command::view::command_dialog(line, theme),
        Overlay::Filter { input, .. } => command::view::filter_dialog(input, state, theme),
        Overlay::Menu { items, cursor, refusal } => {
            menu::menu_dialog(items, *cursor, refusal.as_deref(), state, theme, area)
        }
        Overlay::UndoList { items, cursor, refusal } => {
            let mut dialog = undo::dialog(items, *cursor, state, theme, area);
            if let Some(why) = refusal {
                dialog.pinned.text(why, theme.warn);
            }
            dialog
        }
        Overlay::Plan(dialog) => plan::view::dialog(dialog, state, theme),
        Overlay::AwaitingPlan => recover::view::planning_dialog(state, theme, area),
        Overlay::Recover(form) => recover::view::dialog(form, state, theme, area),
        Overlay::Truncate(form) => truncate::dialog(form, state, theme),
        Overlay::MoveReplica(form) => move_replica::dialog(form, theme, area),
        Overlay::KafkaVersion(form) => next_step::version_dialog(form, state, theme),
        Overlay::Service(form) => service::view::dialog(form, state, theme),
        Overlay::Route(form) => route::view::dialog(form, state, theme, area),
        Overlay::ShellCommands(page) => shell_commands::dialog(page, theme),
        Overlay::PlanRefused(refusal) => next_step::refusal_dialog(refusal, theme),
        Overlay::QuitQuestion => quit_dialog(state, theme),
        Overlay::Text { title, lines, scroll } => text_dialog(title, lines, *scroll, theme),
    };
    let area = if dialog.fits_essentials(theme, area) { area } else { tall_area };
    dialog.render(theme, area, buf);
}

fn quit_dialog(state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Quit krescue?", 72);
    let (text, keys) = match state.world.requested_work().map(|work| &work.kind) {
        Some(WorkKind::Apply { job, .. }) => (
            format!(
                "Job {job} is applying a plan. It can continue without the dashboard, and krescue shows it again at \
                 the next start."
            ),
            vec![KeyHint::new("y", "Leave it running and quit"), KeyHint::new("t", "Stop it after this step and quit")],
        ),
        Some(_) => (
            "A scan is running. It changes nothing, but its results are lost if you quit.".to_owned(),
            vec![KeyHint::new("y", "End the scan and quit")],
        ),
        None if state.active_run().is_some() => (
            "The run of the route ends with this dashboard. The next one shows where it stands, and can continue."
                .to_owned(),
            vec![KeyHint::new("y", "Quit")],
        ),
        None => ("The work has finished.".to_owned(), vec![KeyHint::new("q", "Quit")]),
    };
    dialog.body.text(text, theme.text);
    dialog.keys = keys;
    dialog.keys.push(KeyHint::new("Esc", "Stay"));
    dialog
}

/// Returns a dialog with scrollable text. A line that starts with `# ` is a heading.
fn text_dialog(title: &str, lines: &[String], scroll: usize, theme: &Theme) -> Dialog {
    let longest = lines.iter().map(|line| width(line)).max().unwrap_or(0);
    let mut dialog = Dialog::new(capitalized(title), longest.saturating_add(4).clamp(60, 120));
    for line in lines {
        match line.strip_prefix("# ") {
            Some(heading) => dialog.body.text(heading, theme.title),
            None => dialog.body.line(highlight_keys(line, theme)),
        };
    }
    dialog.scroll = scroll;
    dialog.keys = vec![KeyHint::new("s", "Save the screen"), CLOSE];
    dialog
}

fn brokers_dialog(choices: &[BrokerChoice], cursor: usize, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Choose a broker", 100);
    dialog.body.text("Several brokers were found on this host.", theme.text).blank();
    for (index, choice) in choices.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let label = Span::styled(choice.label.clone(), theme.title.patch(style));
        dialog.body.hanging(vec![mark], vec![label]).clickable(ClickTarget::row(index, cursor));
        let dirs = choice.log_dirs.iter().map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let facts = format!("Found through {}. Log dirs: {dirs}", choice.source);
        dialog.body.hanging(vec![Span::raw("    ")], vec![Span::styled(facts, theme.text)]);
        if index == cursor {
            dialog.keep_visible = Some(dialog.body.paragraph_count() - 1);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Open"), KeyHint::new("q", "Quit")];
    dialog
}
