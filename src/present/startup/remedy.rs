//! The remedies for failed startups. Kafka's and Java's exceptions often name neither the file nor the fix.

use crate::observe::server_log::{
    ErrorCauseKind, ErrorSignature, LOADING_FAULT_PREFIX, LoggedProblem, LoggedStartup, StartupEnd, StartupEvent,
};

const TRUNCATED_METADATA: &str = "Kafka truncated the metadata log, and topics created after that point may be lost. Kill the node now \
     (kill -9) and copy __cluster_metadata-0 with its *.deleted files: Kafka removes them after 60 seconds, or at the next \
     startup. Stop the other brokers too, before they truncate their copies. Then run krescue metadata check";

/// Returns the remedy for an exception or an error line.
pub(crate) fn remedy(text: &str) -> Option<&'static str> {
    ErrorSignature::find(text)?.next.as_deref()
}

/// Returns what to do at once about damage to the metadata log; `None` for any other trouble.
pub(crate) fn urgent_remedy(trouble: &LoggedProblem) -> Option<&'static str> {
    match &trouble.event {
        StartupEvent::MetadataNotApplied { what } if what.starts_with(LOADING_FAULT_PREFIX) => {
            remedy(LOADING_FAULT_PREFIX)
        }
        event if event.truncates_metadata_log() && trouble.is_loss() => Some(TRUNCATED_METADATA),
        _ => None,
    }
}

/// Returns the remedy for a failed startup: by its fatal error, or without one by the last known problem.
pub(crate) fn for_failed_startup(startup: &LoggedStartup) -> Option<&'static str> {
    let metadata_remedy = || startup.problems.iter().find_map(urgent_remedy);
    if let Some(StartupEnd::Died { cause }) = &startup.end {
        return remedy(cause).or_else(metadata_remedy);
    }
    metadata_remedy().or_else(|| {
        startup.problems.iter().rev().find_map(|trouble| match &trouble.event {
            StartupEvent::Error(text) if ErrorCauseKind::classify(text) == ErrorCauseKind::Registration => remedy(text),
            _ => remedy(trouble.cause.as_deref()?),
        })
    })
}
