//! Writes and recognizes the note of a lower limit that no record has passed yet. The stored format has no field for it.

use super::LivePlan;

/// The risk class of stored plans depends on these exact words.
const DELETES_LATER: &str = "No record is past the new limit yet, but Kafka will delete sooner.";

impl LivePlan {
    /// Records that the plan lowers a limit, unless its loss shows that already.
    pub(crate) fn note_lower_limit(&mut self) {
        if self.loses_nothing() {
            self.notes.push(DELETES_LATER.to_owned());
        }
    }

    pub(super) fn deletes_later(&self) -> bool {
        self.notes.iter().any(|note| note == DELETES_LATER)
    }
}
