//! The backup that the forms for free space and for retention propose.

use crate::present::cleanup::request::Copies;
use crate::present::offline::review::backup_time;

/// What a backup would hold, and the room for it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BackupRoom {
    pub(crate) bytes: u64,
    /// The free bytes of a quarantine on another volume; `None` until they are known.
    pub(crate) space: Option<u64>,
}

impl BackupRoom {
    pub(crate) fn fits(self) -> bool {
        self.space.is_none_or(|space| space > self.bytes)
    }

    /// Proposes a backup only if the plan can have one, as the next step does.
    pub(crate) fn proposal(self) -> Copies {
        if self.fits() { Copies::Kept } else { Copies::None }
    }

    /// Returns the value of the field, and what it means.
    pub(crate) fn text(self, copies: Copies) -> (&'static str, String) {
        let (value, note) = match (copies, self.fits()) {
            (Copies::Kept, true) if self.bytes > 0 => {
                // Only the plan knows the size of the copy.
                let time = backup_time(self.bytes);
                return ("keep a copy", format!("Copying takes about {time}."));
            }
            (Copies::Kept, true) => ("keep a copy", "allows undo"),
            (Copies::Kept, false) => ("keep a copy", "needs --quarantine DIR on another volume"),
            (Copies::None, true) => ("keep no copy", "cannot be undone"),
            (Copies::None, false) => ("keep no copy", "cannot be undone: no spare volume"),
        };
        (value, note.to_owned())
    }
}
