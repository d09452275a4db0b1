//! The dialogs that cover the panes and take the keys.

use tui_input::Input;

use super::command::state::CommandLine;
use super::free_space::state::FreeDialog;
use super::move_replica::state::MoveForm;
use super::next_step::state::VersionForm;
use super::plan::admin_state::LiveDialog;
use super::plan::state::{PlanControls, PlanDialog};
use super::recover::state::RecoverForm;
use super::route::state::RouteForm;
use super::service;
use super::shell_commands::state::CommandsPage;
use super::truncate::state::TruncateForm;
use crate::dashboard::action::MenuItem;
use crate::dashboard::kit::{Filter, Prompt};
use crate::dashboard::state::advice::Refused;
use crate::present::facts::BackupFacts;

/// A dialog.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "the variants are public, and few dialogs are open at once")]
pub enum Overlay {
    /// The choice between several brokers on this host.
    Chooser {
        /// The index of the selected broker.
        cursor: usize,
    },
    /// The help.
    Help {
        /// The search text.
        input: Input,
        /// The first line shown.
        scroll: usize,
    },
    /// The command line.
    Command(CommandLine),
    /// The filter line.
    Filter {
        /// The typed text.
        input: Input,
        /// The filter that Esc restores.
        before: Filter,
    },
    /// The menu of actions.
    Acts {
        /// The actions.
        items: Vec<MenuItem>,
        /// The index of the selected action in `items`.
        cursor: usize,
        /// Why the chosen action is not available.
        refused: Option<String>,
    },
    /// The applied plans, to choose one to undo.
    Kept {
        /// The plans, newest first.
        items: Vec<BackupFacts>,
        /// The index of the selected plan.
        cursor: usize,
        /// Why the chosen plan cannot be undone.
        refused: Option<String>,
    },
    /// The newest plan.
    Plan(PlanDialog),
    /// The form that frees disk space.
    FreeSpace(FreeDialog),
    /// A plan for the running cluster.
    Live(LiveDialog),
    /// The retention form.
    WhatIf,
    /// A form that leads to a plan.
    Form(Box<Form>),
    /// The question how to quit while a scan or a job is running.
    Quit,
    /// A text viewer.
    Lines {
        /// The title.
        title: String,
        /// The paragraphs. One that starts with `#` is a heading.
        lines: Vec<String>,
        /// The first line shown.
        scroll: usize,
    },
}

impl Overlay {
    pub(crate) fn is_plan(&self) -> bool {
        matches!(self, Self::Plan(_) | Self::Live(_))
    }

    /// Checks whether the dialog waits for a confirmation.
    pub(crate) fn has_prompt(&self) -> bool {
        self.prompt().is_some()
    }

    pub(crate) fn prompt(&self) -> Option<&Prompt> {
        match self {
            Self::Plan(it) => it.prompt.as_ref(),
            Self::Live(it) => it.prompt.as_ref(),
            Self::Form(form) if let OpenForm::Service(it) = &form.0 => it.prompt.as_ref(),
            Self::Form(form) if let OpenForm::Route(it) = &form.0 => it.question.as_ref().map(|it| &it.prompt),
            _ => None,
        }
    }

    pub(crate) fn plan_controls(&mut self) -> Option<PlanControls<'_>> {
        let (scroll, prompt, refused) = match self {
            Self::Plan(it) => (&mut it.scroll, &mut it.prompt, &mut it.refused),
            Self::Live(it) => (&mut it.scroll, &mut it.prompt, &mut it.refused),
            _ => return None,
        };
        Some(PlanControls { scroll, prompt, refused })
    }
}

/// A form that is open.
#[derive(Debug, Clone)]
pub struct Form(pub(crate) OpenForm);

#[derive(Debug, Clone)]
pub(crate) enum OpenForm {
    /// A plan was requested and is not ready yet.
    Planning,
    Recover(RecoverForm),
    Truncate(TruncateForm),
    Move(MoveForm),
    Version(VersionForm),
    /// No plan could be made, but another request leads on.
    Refused(Refused),
    Commands(CommandsPage),
    Service(Box<service::state::ServiceForm>),
    Route(Box<RouteForm>),
}
