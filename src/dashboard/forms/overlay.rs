//! The dialogs that cover the panes and take the keys. They form a stack, and only the one on top gets a key.

use tui_input::Input;

use super::command::state::CommandInput;
use super::free_space::state::FreeSpaceForm;
use super::move_replica::MoveForm;
use super::next_step::VersionForm;
use super::plan::state::PlanDialog;
use super::recover::state::RecoverForm;
use super::route::state::RouteForm;
use super::service::state::ServiceForm;
use super::shell_commands::CommandsPage;
use super::truncate::TruncateForm;
use crate::dashboard::action::MenuItem;
use crate::dashboard::kit::{ConfirmPrompt, Filter};
use crate::dashboard::state::advice::PlanRefusal;
use crate::present::facts::BackupFacts;

#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "few dialogs are open at once")]
pub(crate) enum Overlay {
    BrokerChooser {
        cursor: usize,
    },
    Help {
        input: Input,
        /// The first line shown.
        scroll: usize,
    },
    CommandLine(CommandInput),
    Filter {
        input: Input,
        /// The filter that Esc restores.
        previous: Filter,
    },
    Menu {
        items: Vec<MenuItem>,
        cursor: usize,
        /// Why the chosen action is not available.
        refusal: Option<String>,
    },
    /// The applied plans, newest first, to choose one to undo.
    UndoList {
        items: Vec<BackupFacts>,
        cursor: usize,
        /// Why the chosen plan cannot be undone.
        refusal: Option<String>,
    },
    /// The newest offline plan, or a plan for the running cluster.
    Plan(PlanDialog),
    FreeSpace(FreeSpaceForm),
    /// The retention form. Its fields are in the state of the Segments pane, which previews their effect.
    Retention,
    AwaitingPlan,
    Recover(RecoverForm),
    Truncate(TruncateForm),
    MoveReplica(MoveForm),
    KafkaVersion(VersionForm),
    /// No plan could be made, but another step resolves the refusal.
    PlanRefused(PlanRefusal),
    ShellCommands(CommandsPage),
    /// The start or the stop of the broker.
    Service(Box<ServiceForm>),
    /// The list of steps to a serving broker.
    Route(Box<RouteForm>),
    /// The question how to quit while a scan or a job is running.
    QuitQuestion,
    Text {
        title: String,
        /// The paragraphs. One that starts with `#` is a heading.
        lines: Vec<String>,
        /// The first line shown.
        scroll: usize,
    },
}

impl Overlay {
    pub(crate) fn text(title: &str, lines: Vec<String>) -> Self {
        Self::Text { title: title.to_owned(), lines, scroll: 0 }
    }

    pub(crate) fn is_plan(&self) -> bool {
        matches!(self, Self::Plan(_))
    }

    /// Checks whether it only shows text, so that nothing in it depends on the newest check.
    pub(crate) fn only_shows_text(&self) -> bool {
        matches!(self, Self::Help { .. } | Self::Text { .. })
    }

    /// Checks whether this is one of the forms that [`stack`](super::stack) handles. At most one of them is open.
    pub(crate) fn is_form(&self) -> bool {
        match self {
            Self::AwaitingPlan
            | Self::Recover(_)
            | Self::Truncate(_)
            | Self::MoveReplica(_)
            | Self::KafkaVersion(_)
            | Self::PlanRefused(_)
            | Self::ShellCommands(_)
            | Self::Service(_)
            | Self::Route(_) => true,
            Self::BrokerChooser { .. }
            | Self::Help { .. }
            | Self::CommandLine(_)
            | Self::Filter { .. }
            | Self::Menu { .. }
            | Self::UndoList { .. }
            | Self::Plan(_)
            | Self::FreeSpace(_)
            | Self::Retention
            | Self::QuitQuestion
            | Self::Text { .. } => false,
        }
    }

    pub(crate) fn has_prompt(&self) -> bool {
        self.prompt().is_some()
    }

    pub(crate) fn prompt(&self) -> Option<&ConfirmPrompt> {
        match self {
            Self::Plan(dialog) => dialog.prompt.as_ref(),
            Self::Service(form) => form.prompt.as_ref(),
            Self::Route(form) => form.confirmation.as_ref().map(|question| &question.prompt),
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
