//! What a command opens the dashboard with.

use std::path::PathBuf;

use crate::dashboard::action::PaneId;
use crate::dashboard::screen::root::Appearance;
use crate::host::Candidate;
use crate::ops::Context;
use crate::ops::recording::Recording;

/// What the dashboard is opened with.
#[derive(Debug)]
pub(crate) struct Opening {
    /// Settings and host.
    pub context: Context,
    /// The brokers that were found; several make a chooser.
    pub candidates: Vec<Candidate>,
    /// What else was found while looking for brokers, a sentence each.
    pub notes: Vec<String>,
    /// The theme and the character set.
    pub look: Appearance,
    /// Whether the terminal is remote, so that frames are sent less often.
    pub remote: bool,
    /// The host or the recording to show.
    pub show: Show,
}

/// What the dashboard opens on.
#[derive(Debug)]
pub(crate) enum Show {
    Host,
    /// This host, with the mirror pane in front.
    Mirror,
    /// This host; what is seen goes to a new file too.
    AndRecord(PathBuf),
    Recording {
        recording: Recording,
        /// How many times faster than it happened.
        speed: u32,
    },
}

/// What the dashboard shows first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Start {
    /// The pane in front, if not the usual one.
    pub(crate) pane: Option<PaneId>,
    /// One line that suggests what to try.
    pub(crate) hint: Option<String>,
    /// The line that replaces it once a job has ended.
    pub(crate) hint_after_job: Option<String>,
}
