//! Decides where a plan backs up the bytes that it removes.

use std::path::PathBuf;

use crate::ops::{Context, OpError};
use crate::settings::{Quarantine, Sourced, check_state_dir};

impl Context {
    /// Returns the absolute path of the quarantine: the configured one, or else `quarantine` in the state dir. Returns
    /// `None` if no backup is kept.
    ///
    /// # Errors
    ///
    /// The quarantine is inside one of `log_dirs`, where it would keep Kafka from starting.
    pub(crate) fn quarantine(&self, log_dirs: &[PathBuf]) -> Result<Option<PathBuf>, OpError> {
        let in_state_dir = || {
            let state_dir = self.settings.state_dir.clone()?;
            Some(state_dir.map(|dir| Quarantine::Dir(dir.join("quarantine"))))
        };
        let Some(setting) = self.settings.quarantine.clone().or_else(in_state_dir) else {
            return Ok(None);
        };
        let Quarantine::Dir(dir) = setting.value else {
            return Ok(None);
        };
        let dir = std::path::absolute(&dir).unwrap_or(dir);
        check_state_dir(&Sourced::new(dir.clone(), setting.source), log_dirs)?;
        Ok(Some(dir))
    }
}
