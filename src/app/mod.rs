//! The dashboard's state and `handle`, the only function that changes it.
//!
//! This layer is pure: it has no I/O, no clock and no terminal types. `tui` turns a key into an [`Action`]. `handle`
//! changes the [`State`] and returns effects. The event loop runs them and reports their results as events.

pub mod action;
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
pub mod state;
mod update;
pub(crate) mod verdict;
pub(crate) mod verdict_log;
pub mod volume_pane;
pub(crate) mod volume_preview;

#[doc(hidden)]
pub use crate::compat::app::*;
pub use action::{Action, PaneId};
pub(crate) use effect::AppEffect;
use effect::Effects;
pub use effect::{PlanRequest, Scope};
pub(crate) use event::AppEvent;
pub use event::Level;
pub use state::State;
pub(crate) use update::handle;
