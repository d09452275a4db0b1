//! Copies an inspection without reading the metadata log again.

use std::sync::Arc;

use super::Inspection;
use super::hung_dirs::check_answering;

impl Inspection {
    /// Returns a copy that shares the snapshot. It has no answer of the cluster.
    pub(crate) fn sharing(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), ..self.unshared() }
    }

    /// Returns a copy that has neither a snapshot nor an answer of the cluster.
    pub(crate) fn unshared(&self) -> Self {
        // An error cannot be cloned.
        let checked = self.broken.first().and_then(|_| check_answering(&self.candidate.broker.log_dirs).ok());
        Self {
            named_by: self.named_by,
            candidate: self.candidate.clone(),
            identity: self.identity.clone(),
            log_dirs: self.log_dirs.clone(),
            guarded: self.guarded.clone(),
            broken: checked.map(|it| it.broken).unwrap_or_default(),
            presence: self.presence.clone(),
            version: self.version.clone(),
            topics: self.topics.clone(),
            launch: self.launch.clone(),
            cluster: None,
            cluster_error: None,
            shared: Arc::default(),
        }
    }
}
