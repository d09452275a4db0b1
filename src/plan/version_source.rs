//! Records in a text that the Kafka version was guessed. A stored file has no flag for that, only the *source* of its
//! version, such as `class path of pid 812`. The source of a guess ends in ", not detected".

/// The end of the source of an assumed version.
const NOT_DETECTED: &str = "not detected";

/// Returns the source of a version that was guessed. `basis` says how.
pub(crate) fn source_of_guess(basis: &str) -> String {
    format!("{basis}, {NOT_DETECTED}")
}

/// Checks whether the source in a stored plan, a recording or a status file marks its version as a guess.
pub(crate) fn is_stored_guess(source: &str) -> bool {
    source.ends_with(NOT_DETECTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guesses_in_released_plans_are_recognized() {
        for source in [
            "newest known, not detected",
            "newest known with ZooKeeper mode, not detected",
            "newest known that reads metadata.version level 21, not detected",
        ] {
            assert!(is_stored_guess(source), "{source}");
        }
        assert_eq!(source_of_guess("newest known"), "newest known, not detected");
    }

    #[test]
    fn a_given_or_detected_version_is_no_guess() {
        for source in ["flag", "kafka_2.13-4.1.0.jar in /opt/not detected/libs", ""] {
            assert!(!is_stored_guess(source), "{source}");
        }
    }
}
