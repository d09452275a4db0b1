//! Finds the error that made a startup fail, among the errors that it logged.

use super::event::{BootEvent, NOT_REGISTERED};
use super::line::LineTime;
use super::problem::BootProblem;

/// Separates a fatal error from an earlier error that may or may not have caused it.
const EARLIER_ERROR: &str = "; earlier error: ";
/// Starts the cause of a startup that hangs.
const HANGS: &str = "the startup hangs because Kafka cannot load its metadata log";
/// Separates an exception from its root cause.
const CAUSED_BY: &str = "; caused by: ";
/// Separates an exception from a frame of its stack trace.
const FRAME: &str = " (at ";
/// A process that keeps logging for this long after an error has survived it.
const SURVIVED_MS: i64 = 60_000;

/// Parts of ERROR messages that concern one request or one peer. Healthy brokers log them during startup.
const HARMLESS: [&str; 12] = [
    "[ControllerApis ",
    "[ControllerRegistrationManager ",
    "Exceptionally slow controller event",
    "controller event queue overloaded",
    "[KafkaApi-",
    "[ReplicaFetcher",
    "[GroupCoordinator",
    "[TransactionCoordinator",
    "Error processing append operation",
    "Error processing fetch",
    "Closing socket for",
    "Exception while processing request",
];

/// Checks whether the cause of a failed startup says that it hangs. Recordings hold the cause only as text.
pub(crate) fn is_hang(cause: &str) -> bool {
    cause.starts_with(HANGS)
}

/// Returns Kafka's errors in the cause of a failed startup, the fatal one first.
pub(crate) fn errors_in(cause: &str) -> impl Iterator<Item = &str> {
    cause.split(EARLIER_ERROR)
}

/// What the log shows so far about the reason for a failure.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Failure {
    /// The number of troubles after which the startup still reached its next phase.
    pub(super) survived: usize,
    /// The index of the trouble that is the first fault in loading the metadata log.
    pub(super) loading_fault: Option<usize>,
    /// Whether Kafka failed to pass the metadata on to the broker, which then waits forever.
    pub(super) hangs: bool,
}

/// The lines that explain a fatal error.
struct FatalLines<'a> {
    /// The fatal line, or the error that it only repeats.
    main: &'a BootProblem,
    /// An error before it that may or may not have caused it.
    earlier: Option<&'a BootProblem>,
}

impl Failure {
    /// Returns the first fatal error, with the error that explains it; `None` if no line is fatal.
    pub(super) fn fatal(&self, troubles: &[BootProblem]) -> Option<String> {
        let FatalLines { main, earlier } = self.fatal_lines(troubles)?;
        Some(match earlier {
            Some(error) => format!("{}{EARLIER_ERROR}{}", describe(main), describe(error)),
            None => describe(main),
        })
    }

    /// Returns why the startup hangs; `None` if it does not.
    pub(super) fn hang(&self, troubles: &[BootProblem]) -> Option<String> {
        Some(format!("{HANGS}: {}", describe(self.hang_line(troubles)?)))
    }

    /// Returns the error after which a log breaks off at `last` without a fatal line.
    pub(super) fn last_error(&self, troubles: &[BootProblem], last: LineTime) -> Option<String> {
        Some(format!("{} (the log ends after this error)", describe(self.last_error_line(troubles, last)?)))
    }

    /// Returns the line that one of the three causes above begins with.
    pub(super) fn main_line<'a>(&self, troubles: &'a [BootProblem], last: LineTime) -> Option<&'a BootProblem> {
        let fatal = self.fatal_lines(troubles).map(|lines| lines.main);
        fatal.or_else(|| self.hang_line(troubles)).or_else(|| self.last_error_line(troubles, last))
    }

    fn fatal_lines<'a>(&self, troubles: &'a [BootProblem]) -> Option<FatalLines<'a>> {
        let is_fatal = |trouble: &BootProblem| matches!(trouble.event, BootEvent::Fatal(_));
        let at = troubles.iter().position(is_fatal)?;
        let before = troubles.get(..at)?;
        let fatal = troubles.get(at)?;
        let text = describe(fatal);
        if text.starts_with("Shutdown broker because ") {
            // A log dir failed earlier, possibly in an earlier phase.
            let names_dir = |error: &&BootProblem| {
                let message = describe(error);
                let mut dirs = text.split([' ', ',']).filter(|word| word.starts_with('/'));
                dirs.any(|dir| message.contains(dir))
            };
            return Some(FatalLines { main: errors(before).find(names_dir).unwrap_or(fatal), earlier: None });
        }
        let recent = before.get(self.survived..).unwrap_or_default();
        if let Some(same) = errors(recent).find(|error| has_same_exception(error, fatal)) {
            return Some(FatalLines { main: same, earlier: None });
        }
        let earlier = errors(recent).find(|error| fatal.time.0 - error.time.0 <= SURVIVED_MS);
        Some(FatalLines { main: fatal, earlier })
    }

    fn hang_line<'a>(&self, troubles: &'a [BootProblem]) -> Option<&'a BootProblem> {
        if self.hangs { troubles.get(self.loading_fault?) } else { None }
    }

    fn last_error_line<'a>(&self, troubles: &'a [BootProblem], last: LineTime) -> Option<&'a BootProblem> {
        let recent = troubles.get(self.survived..)?;
        errors(recent).last().filter(|error| last.0 - error.time.0 <= SURVIVED_MS)?;
        errors(recent).next()
    }
}

/// Adds an exception or a stack frame to a trouble.
pub(super) fn add_exception(trouble: &mut BootProblem, exception: String) {
    match (&mut trouble.cause, &mut trouble.event) {
        (Some(known), _) => add_detail(known, &exception),
        // The event itself is an exception that was printed outside Kafka's logging.
        (None, BootEvent::Error(text) | BootEvent::Fatal(text)) if exception.starts_with("at ") => {
            add_detail(text, &exception);
        }
        (None, _) => trouble.cause = Some(exception),
    }
}

/// Adds a stack frame or a cause to an exception. Only the first frame and the innermost cause are kept.
pub(super) fn add_detail(known: &mut String, detail: &str) {
    let outer_end = known.find(CAUSED_BY).unwrap_or(known.len());
    match detail.strip_prefix("at ") {
        Some(frame) if !known.contains(FRAME) => {
            known.insert_str(outer_end, &format!("{FRAME}{frame})"));
        }
        None if !known.contains(message_of(detail)) => {
            known.replace_range(outer_end.., &format!("{CAUSED_BY}{detail}"));
        }
        _ => {}
    }
}

/// Returns the errors that can end a startup.
fn errors(troubles: &[BootProblem]) -> impl Iterator<Item = &BootProblem> {
    troubles.iter().filter(|trouble| match &trouble.event {
        BootEvent::Error(text) => !HARMLESS.iter().any(|part| text.contains(part)),
        BootEvent::MetadataNotApplied { .. } => true,
        _ => false,
    })
}

/// Returns whether `fatal` only repeats an exception of `error`.
fn has_same_exception(error: &BootProblem, fatal: &BootProblem) -> bool {
    let text = describe(error);
    // Kafka 4 fails to rethrow a `java.lang.Error` and logs the failed cast instead.
    let miscast = fatal.cause.as_deref().and_then(|cause| {
        let rest = cause.strip_prefix("java.lang.ClassCastException: class ")?;
        rest.split(' ').next()
    });
    if miscast.is_some_and(|class| text.contains(class)) {
        return true;
    }
    let mut exceptions = fatal.cause.iter().flat_map(|cause| cause.split(CAUSED_BY));
    exceptions.any(|exception| text.contains(message_of(exception)))
}

/// Returns an exception without its class, or the class if it has no message.
fn message_of(exception: &str) -> &str {
    let exception = exception.split(FRAME).next().unwrap_or(exception);
    let message = exception.split_once(": ").map(|(_, message)| message);
    message.unwrap_or(exception)
}

/// Returns an error with its exception, as one line.
fn describe(trouble: &BootProblem) -> String {
    let text = match &trouble.event {
        BootEvent::Error(text) | BootEvent::Fatal(text) | BootEvent::MetadataNotApplied { what: text } => text.as_str(),
        _ => "",
    };
    match &trouble.cause {
        Some(cause) if text.starts_with(NOT_REGISTERED) => {
            format!("{}: {cause}", text.trim_end_matches('.'))
        }
        Some(cause) => format!("{text}: {cause}"),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_causes_in_released_recordings_are_read() {
        assert!(is_hang(
            "the startup hangs because Kafka cannot load its metadata log: Error loading metadata log record"
        ));
        let failed = "Exiting Kafka due to fatal exception; earlier error: Error while loading logs";
        assert!(!is_hang(failed));
        assert_eq!(
            errors_in(failed).collect::<Vec<_>>(),
            ["Exiting Kafka due to fatal exception", "Error while loading logs"]
        );
    }
}
