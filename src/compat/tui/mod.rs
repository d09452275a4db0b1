//! The released paths below `krescue::tui`.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub mod widgets;

pub use crate::compat::tui::Appearance as Look;
pub use crate::dashboard::kit::view::canvas::to_text;
pub use crate::dashboard::screen::root::{Appearance, Charset, Root};

pub mod canvas {
    pub use crate::dashboard::kit::view::canvas::{Pen, to_text};
}

pub mod keymap {
    pub use crate::compat::tui::keymap::KeyEffect as Does;
    pub use crate::dashboard::panes::cluster_volumes::view::CLUSTER_VOLUMES;
    pub use crate::dashboard::panes::mirror::view::MIRROR;
    pub use crate::dashboard::panes::overview::view::OVERVIEW;
    pub use crate::dashboard::panes::recovery::view::keys::DETAIL;
    pub use crate::dashboard::panes::recovery::view::keys::TABLE;
    pub use crate::dashboard::panes::replicas::view::REPLICAS;
    pub use crate::dashboard::panes::segments::view::SEGMENTS;
    pub use crate::dashboard::panes::volumes::view::VOLUMES;
    pub use crate::dashboard::screen::keymap::{Binding, GLOBAL, KeyEffect, MOVES, edit, find, is_interrupt};
}

pub mod pane {
    pub use crate::dashboard::action::PaneId;
    pub use crate::dashboard::kit::view::KeyHint;
    pub use crate::dashboard::screen::pane::Pane;
}

pub mod panes {
    pub use crate::dashboard::panes::cluster_volumes::view::ClusterVolumesPane;
    pub use crate::dashboard::panes::log::view::LogPane;
    pub use crate::dashboard::panes::mirror::view::MirrorPane;
    pub use crate::dashboard::panes::overview::view::OverviewPane;
    pub use crate::dashboard::panes::recovery::view::RecoveryPane;
    pub use crate::dashboard::panes::replicas::view::ReplicasPane;
    pub use crate::dashboard::panes::segments::view::SegmentsPane;
    pub use crate::dashboard::panes::volumes::view::VolumesPane;
}

pub mod terminal {
    pub use crate::dashboard::run::terminal::Screen;
}

pub mod theme {
    pub use crate::dashboard::kit::view::{Theme, ThemeError};
}
