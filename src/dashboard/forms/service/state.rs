//! The dialog that starts or stops the broker.

use crate::dashboard::kit::Prompt;
use crate::plan::preflight::StopReport;
use crate::present::service::{ServiceAction, ServiceOffer, ServiceOrder};

pub(crate) const START_KEY: char = 'B';
pub(crate) const STOP_KEY: char = 'H';

#[derive(Debug, Clone)]
pub(crate) struct ServiceForm {
    /// Identifies the dialog, so that late answers for an earlier one are ignored.
    pub(crate) id: u64,
    pub(crate) action: ServiceAction,
    pub(crate) offer: Option<ServiceOffer>,
    pub(crate) stop_check: Option<StopReport>,
    pub(crate) prompt: Option<Prompt>,
    /// Whether write mode was enabled before the dialog opened.
    pub(crate) was_armed: bool,
    pub(crate) scroll: usize,
}

#[derive(Debug)]
pub(crate) enum ServiceEvent {
    /// Whether this session can start and stop the broker.
    Available(bool),
    Offered(u64, ServiceOffer),
    StopChecked(u64, StopReport),
    /// The command has ended with this output or error.
    Ended(ServiceOrder, Result<String, String>),
}
