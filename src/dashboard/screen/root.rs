//! The whole screen: the header, one pane, the dialogs over it and the footer.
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
use ratatui::widgets::{Clear, Widget as _};

use super::banner::{Banner, reserved_rows};
use super::pane::Pane;
use super::{dialogs, footer, header, mentions};
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::view::canvas::{strip_unprintable, to_ascii};
use crate::dashboard::kit::view::drawn::Drawn;
use crate::dashboard::kit::view::{Prose, Theme, drawn, names};
use crate::dashboard::panes::cluster_volumes::view::ClusterVolumesPane;
use crate::dashboard::panes::controller::ControllerPage;
use crate::dashboard::panes::kafka_log::view::KafkaLogPane;
use crate::dashboard::panes::log::view::LogPane;
use crate::dashboard::panes::mirror::view::MirrorPane;
use crate::dashboard::panes::overview::view::OverviewPane;
use crate::dashboard::panes::records::view::ViewerPane;
use crate::dashboard::panes::recovery::view::RecoveryPane;
use crate::dashboard::panes::replicas::view::ReplicasPane;
use crate::dashboard::panes::segments::view::SegmentsPane;
use crate::dashboard::panes::volumes::view::VolumesPane;
use crate::dashboard::state::State;

/// The smallest screen that shows panes. A smaller one shows only the verdict.
const MIN_WIDTH: u16 = 40;
const MIN_HEIGHT: u16 = 10;

/// The appearance of the screen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Appearance {
    /// The colors.
    pub theme: Theme,
    /// The characters that may be used.
    pub charset: Charset,
    /// Whether log lines begin with their time.
    pub log_times: bool,
}

/// The characters that the screen may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Charset {
    /// Lines, blocks and arrows.
    Unicode,
    Ascii,
}

/// The whole screen.
#[derive(Debug)]
pub struct Root {
    appearance: Appearance,
    overview: OverviewPane,
    recovery: RecoveryPane,
    mirror: MirrorPane,
    segments: SegmentsPane,
    volumes: VolumesPane,
    cluster_volumes: ClusterVolumesPane,
    replicas: ReplicasPane,
    log: LogPane,
    kafka_log: KafkaLogPane,
    viewer: ViewerPane,
    pub(crate) drawn: RefCell<Drawn>,
}

impl Root {
    /// Returns the screen with its panes.
    pub fn new(look: Appearance) -> Self {
        Self {
            overview: OverviewPane::new(look.log_times),
            recovery: RecoveryPane::default(),
            mirror: MirrorPane::default(),
            segments: SegmentsPane::default(),
            volumes: VolumesPane::default(),
            cluster_volumes: ClusterVolumesPane::default(),
            replicas: ReplicasPane::default(),
            log: LogPane::new(look.log_times),
            kafka_log: KafkaLogPane::default(),
            viewer: ViewerPane::default(),
            drawn: RefCell::default(),
            appearance: look,
        }
    }

    /// Draws the screen at any size.
    pub fn render(&mut self, state: &State, area: Rect, buf: &mut Buffer) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        Clear.render(area, buf);
        names::set_topics(state.shown().logs.topics());
        if area.width < MIN_WIDTH || area.height < MIN_HEIGHT {
            self.drawn.take();
            let theme = &self.appearance.theme;
            let rest = Banner::new(state, theme, area).render(area, buf);
            let hint = format!("Enlarge the terminal to {MIN_WIDTH}x{MIN_HEIGHT} to see the panes.");
            Prose::default().text(hint, theme.warn).render(rest, buf);
        } else {
            let resorts = self.drawn.take().resorts;
            let drawn = drawn::record(resorts, || self.render_all(state, area, buf));
            self.drawn.replace(drawn);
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
        let mut verdict = Banner::new(state, &theme, text_area(area));
        if state.view.overlays.iter().any(takes_step_keys) {
            verdict = verdict.without_keys();
        }
        let message = footer::message(state, &theme);

        // The verdict and a message get all their lines before the pane gets any.
        let available = area.height - 3;
        let verdict_height = reserved_rows(width).min(available);
        let message_height = message.height(width).min(available - verdict_height);
        let pane_height = available - verdict_height - message_height;
        let heights = [1, verdict_height, 1, pane_height, message_height, 1];
        let [title, verdict_area, tabs, pane, message_area, keys] =
            Layout::vertical(heights.map(Constraint::Length)).areas(area);

        header::render_title(state, &theme, title, buf);
        verdict.render(text_area(verdict_area), buf);

        verdict.render_more(text_area(verdict_area.union(tabs)), buf);
        header::render_tabs(state, &theme, tabs, buf);
        match ControllerPage::in_place_of(state.view.pane, state) {
            Some(mut controller) if state.view.viewer.is_none() => controller.render(state, &theme, pane, buf),
            _ => self.pane_mut(state).render(state, &theme, pane, buf),
        }
        names::render_legend(&theme, pane, buf);
        message.render(text_area(message_area), buf);
        let hints = self.pane(state).key_hints(state);
        footer::render_keys(state, &hints, &theme, text_area(keys), buf);

        mentions::record(verdict_area, buf);
        mentions::record(message_area, buf);
        // Records and the logs quote the text of others.
        if state.view.viewer.is_none() && !matches!(state.view.pane, PaneId::Log | PaneId::KafkaLog) {
            mentions::record(pane, buf);
        }

        let bindings = self.pane(state).bindings(state);
        // A dialog may use the rows that the banner leaves empty.
        let below_banner = Rect { y: verdict_area.y + verdict.height(width).min(verdict_height), ..tabs };
        let screen = (below_banner.union(pane), verdict_area.union(pane));
        for overlay in &state.view.overlays {
            // Only the dialog on top takes input.
            drawn::note(|drawn| *drawn = Drawn::default());
            dialogs::render(overlay, state, &theme, &bindings, screen, buf);
        }
    }

    pub(crate) fn pane(&self, state: &State) -> &dyn Pane {
        match state.view.pane {
            _ if state.view.viewer.is_some() => &self.viewer,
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

    fn pane_mut(&mut self, state: &State) -> &mut dyn Pane {
        match state.view.pane {
            _ if state.view.viewer.is_some() => &mut self.viewer,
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

/// Checks whether the keys of the next step are out of reach while a dialog is open.
fn takes_step_keys(overlay: &Overlay) -> bool {
    !matches!(overlay, Overlay::Command(_) | Overlay::Filter { .. } | Overlay::Acts { .. })
}
