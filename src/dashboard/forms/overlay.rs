//! The dialogs that cover the panes and take the keys.

use tui_input::Input;

use super::command::state::CommandInput;
use super::free_space::state::FreeDialog;
use super::move_replica::MoveForm;
use super::next_step::VersionForm;
use super::plan::state::PlanDialog;
use super::recover::state::RecoverForm;
use super::route::state::RouteForm;
use super::service::state::ServiceForm;
use super::shell_commands::CommandsPage;
use super::truncate::TruncateForm;
use crate::dashboard::action::MenuItem;
use crate::dashboard::kit::{Filter, Prompt};
use crate::dashboard::state::advice::Refused;
use crate::present::facts::BackupFacts;

#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "few dialogs are open at once")]
pub(crate) enum Overlay {
    /// The choice between several brokers on this host.
    Chooser {
        cursor: usize,
    },
    Help {
        input: Input,
        /// The first line shown.
        scroll: usize,
    },
    Command(CommandInput),
    Filter {
        input: Input,
        /// The filter that Esc restores.
        before: Filter,
    },
    /// The menu of actions.
    Acts {
        items: Vec<MenuItem>,
        cursor: usize,
        /// Why the chosen action is not available.
        refused: Option<String>,
    },
    /// The applied plans, to choose one to undo.
    Kept {
        /// The plans, newest first.
        items: Vec<BackupFacts>,
        cursor: usize,
        /// Why the chosen plan cannot be undone.
        refused: Option<String>,
    },
    /// The newest offline plan, or a plan for the running cluster.
    Plan(PlanDialog),
    FreeSpace(FreeDialog),
    /// The retention form.
    WhatIf,
    /// A plan was requested and is not ready yet.
    Planning,
    Recover(RecoverForm),
    Truncate(TruncateForm),
    Move(MoveForm),
    Version(VersionForm),
    /// No plan could be made, but another step resolves the refusal.
    Refused(Refused),
    Commands(CommandsPage),
    Service(Box<ServiceForm>),
    Route(Box<RouteForm>),
    /// The question how to quit while a scan or a job is running.
    Quit,
    /// A text viewer.
    Lines {
        title: String,
        /// The paragraphs. One that starts with `#` is a heading.
        lines: Vec<String>,
        /// The first line shown.
        scroll: usize,
    },
}

impl Overlay {
    pub(crate) fn lines(title: &str, lines: Vec<String>) -> Self {
        Self::Lines { title: title.to_owned(), lines, scroll: 0 }
    }

    pub(crate) fn is_plan(&self) -> bool {
        matches!(self, Self::Plan(_))
    }

    /// Checks whether it only shows text, so that nothing in it depends on the newest check.
    pub(crate) fn is_text(&self) -> bool {
        matches!(self, Self::Help { .. } | Self::Lines { .. })
    }

    /// Checks whether this is one of the forms that [`stack`](super::stack) handles. At most one of them is open.
    pub(crate) fn is_form(&self) -> bool {
        match self {
            Self::Planning
            | Self::Recover(_)
            | Self::Truncate(_)
            | Self::Move(_)
            | Self::Version(_)
            | Self::Refused(_)
            | Self::Commands(_)
            | Self::Service(_)
            | Self::Route(_) => true,
            Self::Chooser { .. }
            | Self::Help { .. }
            | Self::Command(_)
            | Self::Filter { .. }
            | Self::Acts { .. }
            | Self::Kept { .. }
            | Self::Plan(_)
            | Self::FreeSpace(_)
            | Self::WhatIf
            | Self::Quit
            | Self::Lines { .. } => false,
        }
    }

    pub(crate) fn has_prompt(&self) -> bool {
        self.prompt().is_some()
    }

    pub(crate) fn prompt(&self) -> Option<&Prompt> {
        match self {
            Self::Plan(dialog) => dialog.prompt.as_ref(),
            Self::Service(form) => form.prompt.as_ref(),
            Self::Route(form) => form.question.as_ref().map(|question| &question.prompt),
            _ => None,
        }
    }

    pub(crate) fn as_plan(&self) -> Option<&PlanDialog> {
        match self {
            Self::Plan(dialog) => Some(dialog),
            _ => None,
        }
    }

    pub(crate) fn as_plan_mut(&mut self) -> Option<&mut PlanDialog> {
        match self {
            Self::Plan(dialog) => Some(dialog),
            _ => None,
        }
    }
}
