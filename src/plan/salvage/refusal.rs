//! Writes a refused salvage as a finding, and reads it back. A plan holds the refusal only in that form.

use crate::log::{Finding, FindingCode, Severity};

/// The start of the text of each finding that refuses a salvage.
const REFUSED: &str = "Salvage is not possible: ";

/// Returns the finding that refuses a salvage. `cause` is in lower case and has no final period.
pub(super) fn finding(cause: &str) -> Finding {
    let text = format!("{REFUSED}{cause}.");
    Finding::new(FindingCode::DecisionRefused, Severity::Warning, text)
}

impl Finding {
    /// Returns why a salvage is refused, or `None` if this finding is about something else.
    pub(crate) fn salvage_refusal(&self) -> Option<&str> {
        let cause = self.text.strip_prefix(REFUSED)?;
        (self.code == FindingCode::DecisionRefused).then(|| cause.trim_end_matches('.'))
    }

    /// Checks whether this is a reason why a salvage is refused.
    pub(crate) fn refuses_salvage(&self) -> bool {
        self.salvage_refusal().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RELEASED: &str = "Salvage is not possible: no lost offset is left for the marker of the transaction of \
                            producer 7 from offset 40.";
    const CAUSE: &str = "no lost offset is left for the marker of the transaction of producer 7 from offset 40";

    fn stored(code: FindingCode, text: &str) -> Finding {
        Finding::new(code, Severity::Warning, text)
    }

    #[test]
    fn a_released_refusal_is_read_and_written_unchanged() {
        let released = stored(FindingCode::DecisionRefused, RELEASED);
        assert_eq!(released.salvage_refusal(), Some(CAUSE));
        assert_eq!(finding(CAUSE), released);
    }

    #[test]
    fn another_finding_is_no_refusal() {
        assert!(!stored(FindingCode::DecisionTaken, RELEASED).refuses_salvage());
        assert!(!stored(FindingCode::DecisionRefused, CAUSE).refuses_salvage());
    }
}
