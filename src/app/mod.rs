//! The dashboard's state and [`update`], the only function that changes it.
//!
//! This layer is pure: it has no I/O, no clock and no terminal types. `tui` turns a key into an [`Action`]. [`update`]
//! changes the [`State`] and returns [`Effect`]s. The event loop runs them and reports their results as [`Event`]s.

pub mod action;
mod app_event;
pub mod cluster_volumes;
pub mod command;
pub mod effect;
pub mod event;
mod failover_actions;
pub(crate) mod kit;
pub mod lines;
pub(crate) mod live_actions;
pub(crate) mod menu;
pub mod operation;
pub mod plan_text;
pub mod recording;
pub mod recovery_pane;
pub(crate) mod replica_pane;
pub(crate) mod retention_pane;
pub mod session;
pub mod situation;
pub mod state;
mod update;
pub(crate) mod verdict;
pub mod volume_pane;

#[doc(hidden)]
pub use crate::compat::app::*;
pub use action::{Action, PaneId};
use app_event::Effects;
pub(crate) use app_event::{AppEffect, AppEvent};
pub use effect::{Effect, PlanRequest, Scope};
pub use event::{Event, Level};
pub use state::State;
pub(crate) use update::handle;
pub use update::update;
