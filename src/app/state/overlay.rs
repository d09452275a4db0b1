//! The dialogs that cover the panes and take the keys.

use std::sync::Arc;

use tui_input::Input;

use crate::app::operation::MenuItem;
use crate::app::plan_text::PlanLine;
use crate::present::confirm::Phrase;
use crate::present::facts::BackupFacts;
use crate::terms::Timestamp;

use super::forms::Form;
use super::free_space::FreeDialog;
use super::live::LiveDialog;
use crate::app::kit::Filter;

/// A new prompt ignores keys for this many milliseconds, because keys typed ahead were not meant for it.
pub const PROMPT_GUARD_MS: i64 = 500;

/// The `:` command line.
#[derive(Debug, Clone, Default)]
pub struct CommandLine {
    /// The typed text.
    pub input: Input,
    /// The completions, as whole lines.
    pub candidates: Vec<String>,
    /// The completion that Tab inserted last.
    pub picked: Option<usize>,
    /// The error in the typed command.
    pub error: Option<String>,
}

/// The confirmation of a plan.
#[derive(Debug, Clone)]
pub struct Prompt {
    /// What the user must type to confirm the plan.
    pub phrase: Phrase,
    /// What the user has typed so far.
    pub input: Input,
    /// The time when the prompt appeared.
    pub opened: Timestamp,
    /// Whether Enter was pressed on a wrong phrase.
    pub wrong: bool,
}

impl Prompt {
    /// Returns an empty prompt.
    pub fn new(phrase: Phrase, opened: Timestamp) -> Self {
        Self { phrase, input: Input::default(), opened, wrong: false }
    }

    /// Checks whether a key at `at` was typed ahead.
    pub fn is_deaf(&self, at: Timestamp) -> bool {
        at.0.saturating_sub(self.opened.0) < PROMPT_GUARD_MS
    }
}

/// The dialog of an offline plan.
#[derive(Debug, Clone)]
pub struct PlanDialog {
    /// The hash of the plan that is shown. No other plan can be confirmed here.
    pub hash: String,
    /// The details of the plan.
    pub lines: Arc<[PlanLine]>,
    /// The first line shown.
    pub scroll: usize,
    /// The confirmation, while it is open.
    pub prompt: Option<Prompt>,
    /// Why the plan cannot be applied now.
    pub refused: Option<String>,
}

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

/// The fields that both kinds of plan dialog have.
pub(crate) struct PlanControls<'a> {
    pub(crate) scroll: &'a mut usize,
    pub(crate) prompt: &'a mut Option<Prompt>,
    pub(crate) refused: &'a mut Option<String>,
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
            Self::Form(form) if let super::forms::OpenForm::Service(it) = &form.0 => it.prompt.as_ref(),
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
