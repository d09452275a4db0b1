//! The state of the dialog that starts or stops the broker, and what threads report to it.

use crate::dashboard::kit::ConfirmPrompt;
use crate::plan::preflight::StopReport;
use crate::present::service::{ConfirmedServiceAction, ServiceAction, ServiceOffer};

pub(crate) const START_KEY: char = 'B';
pub(crate) const STOP_KEY: char = 'H';

#[derive(Debug, Clone)]
pub(crate) struct ServiceForm {
    /// Identifies the dialog, so that late answers for an earlier one are ignored.
    pub(crate) id: u64,
    pub(crate) action: ServiceAction,
    /// The command to run, or why there is none. It is `None` until a thread has prepared it.
    pub(crate) offer: Option<ServiceOffer>,
    /// Whether the broker is safe to stop, once that is known.
    pub(crate) stop_check: Option<StopReport>,
    pub(crate) prompt: Option<ConfirmPrompt>,
    /// Whether write mode was on when the dialog opened. If not, cancelling turns it off again.
    pub(crate) was_write_enabled: bool,
    pub(crate) scroll: usize,
}

/// What a thread reports. Each `u64` is the id of the dialog that has asked.
#[derive(Debug)]
pub(crate) enum ServiceEvent {
    /// Whether this session can start and stop the broker.
    Available(bool),
    Prepared(u64, ServiceOffer),
    StopChecked(u64, StopReport),
    /// The command has ended with this output or error.
    Ended(ConfirmedServiceAction, Result<String, String>),
}
