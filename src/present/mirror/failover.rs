//! A request to set or restore the offsets of consumer groups in a failover.

use crate::mirror::FlowName;

/// A request to change the offsets of the groups on a flow's target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailoverRequest {
    /// The flow on whose target the offsets change.
    pub flow: FlowName,
    pub act: FailoverAction,
}

impl FailoverRequest {
    pub(crate) fn label(&self) -> String {
        let target = &self.flow.target;
        match &self.act {
            FailoverAction::Set(groups) if groups.is_empty() => {
                format!("Set the offsets of all idle groups on {target}")
            }
            FailoverAction::Set(groups) => {
                format!("Set the offsets of {} on {target}", groups.join(", "))
            }
            FailoverAction::Restore => format!("Restore the previous offsets on {target}"),
        }
    }
}

/// A change to the offsets of consumer groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FailoverAction {
    /// Sets the offsets of these groups, or of all idle groups if the list is empty.
    Set(Vec<String>),
    /// Restores the offsets that the last change replaced.
    Restore,
}

/// A request for the checklist of a failover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChecklistRequest {
    pub(crate) flow: FlowName,
    pub(crate) files: OffsetFiles,
}

/// Whether the resume offsets are written to files first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OffsetFiles {
    Write,
    Skip,
}
