//! Finds the error that made a startup fail, among the lines that it logged.
//!
//! A broker that could not register is a special case. Kafka's fatal error is the same for every cause, and the lines
//! that have the cause are often no errors.

use super::cause_kind::ErrorCauseKind;
use super::event::{NOT_REGISTERED_PREFIX, RAFT_PREFIX, StartupEvent, capped_text};
use super::exception::exception_in_line;
use super::line::{LineTime, LogLevel, LogLine};
use super::startup::LoggedProblem;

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

/// A broker tries again at least every 9 seconds, so an obstacle that was not logged for this long has ended.
const MAX_OBSTACLE_AGE_MS: i64 = 20_000;

/// Checks whether the cause of a failed startup says that it hangs. Recordings hold the cause only as text.
pub(crate) fn is_hang(cause: &str) -> bool {
    cause.starts_with(HANGS)
}

/// Returns Kafka's errors in the cause of a failed startup, the fatal one first.
pub(crate) fn errors_in(cause: &str) -> impl Iterator<Item = &str> {
    cause.split(EARLIER_ERROR)
}

/// What the log shows so far about the reason for a failure. Its numbers refer to the startup's list of problems.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct FailureEvidence {
    /// The number of problems after which the startup still reached its next phase.
    pub(super) survived_count: usize,
    /// The index of the problem that is the first fault in loading the metadata log.
    pub(super) loading_fault_index: Option<usize>,
    /// Whether Kafka failed to pass the metadata on to the broker, which then waits forever.
    pub(super) hangs: bool,
}

impl FailureEvidence {
    /// Returns the first fatal error, with the error that explains it; `None` if no line is fatal.
    pub(super) fn fatal_cause(&self, problems: &[LoggedProblem]) -> Option<String> {
        let FatalLines { main, earlier } = self.fatal_lines(problems)?;
        Some(match earlier {
            Some(error) => format!("{}{EARLIER_ERROR}{}", describe(main), describe(error)),
            None => describe(main),
        })
    }

    pub(super) fn hang_cause(&self, problems: &[LoggedProblem]) -> Option<String> {
        Some(format!("{HANGS}: {}", describe(self.hang_line(problems)?)))
    }

    /// Returns the error after which a log breaks off at `last` without a fatal line.
    pub(super) fn last_error_cause(&self, problems: &[LoggedProblem], last: LineTime) -> Option<String> {
        Some(format!("{} (the log ends after this error)", describe(self.last_error_line(problems, last)?)))
    }

    /// Returns the logged problem that best explains the failure: the one that `fatal_cause`, `hang_cause` or
    /// `last_error_cause` quotes first, tried in this order.
    pub(super) fn main_line<'a>(&self, problems: &'a [LoggedProblem], last: LineTime) -> Option<&'a LoggedProblem> {
        let fatal = self.fatal_lines(problems).map(|lines| lines.main);
        fatal.or_else(|| self.hang_line(problems)).or_else(|| self.last_error_line(problems, last))
    }

    /// Chooses the lines that explain the first fatal error. An earlier error replaces it if it names the failed log
    /// dir, or has the same exception. Otherwise the first error of this phase within `SURVIVED_MS` is added as a
    /// possible cause.
    fn fatal_lines<'a>(&self, problems: &'a [LoggedProblem]) -> Option<FatalLines<'a>> {
        let is_fatal = |problem: &LoggedProblem| matches!(problem.event, StartupEvent::Fatal(_));
        let fatal_index = problems.iter().position(is_fatal)?;
        let earlier_problems = problems.get(..fatal_index)?;
        let fatal = problems.get(fatal_index)?;
        let text = describe(fatal);
        if text.starts_with("Shutdown broker because ") {
            // A log dir failed earlier, possibly in an earlier phase.
            let names_dir = |error: &&LoggedProblem| {
                let message = describe(error);
                let mut dirs = text.split([' ', ',']).filter(|word| word.starts_with('/'));
                dirs.any(|dir| message.contains(dir))
            };
            let main = serious_errors(earlier_problems).find(names_dir).unwrap_or(fatal);
            return Some(FatalLines { main, earlier: None });
        }
        let recent = earlier_problems.get(self.survived_count..).unwrap_or_default();
        if let Some(same) = serious_errors(recent).find(|error| has_same_exception(error, fatal)) {
            return Some(FatalLines { main: same, earlier: None });
        }
        let earlier = serious_errors(recent).find(|error| fatal.time.0 - error.time.0 <= SURVIVED_MS);
        Some(FatalLines { main: fatal, earlier })
    }

    fn hang_line<'a>(&self, problems: &'a [LoggedProblem]) -> Option<&'a LoggedProblem> {
        if self.hangs { problems.get(self.loading_fault_index?) } else { None }
    }

    /// Returns the first error of the current phase, if the log ends at `last` soon after the newest one.
    fn last_error_line<'a>(&self, problems: &'a [LoggedProblem], last: LineTime) -> Option<&'a LoggedProblem> {
        let recent = problems.get(self.survived_count..)?;
        let newest = serious_errors(recent).last()?;
        let has_survived = last.0 - newest.time.0 > SURVIVED_MS;
        if has_survived { None } else { serious_errors(recent).next() }
    }
}

struct FatalLines<'a> {
    /// The fatal line, or the error that it only repeats.
    main: &'a LoggedProblem,
    /// An error before it that may or may not have caused it.
    earlier: Option<&'a LoggedProblem>,
}

pub(super) fn add_exception(problem: &mut LoggedProblem, exception: String) {
    match (&mut problem.cause, &mut problem.event) {
        (Some(cause), _) => add_detail(cause, &exception),
        // The event itself is an exception that was printed outside Kafka's logging.
        (None, StartupEvent::Error(text) | StartupEvent::Fatal(text)) if exception.starts_with("at ") => {
            add_detail(text, &exception);
        }
        (None, _) => problem.cause = Some(exception),
    }
}

/// Adds a stack frame or a cause to an exception. Only the first frame and the innermost cause are kept.
pub(super) fn add_detail(exception: &mut String, detail: &str) {
    let outer_end = exception.find(CAUSED_BY).unwrap_or(exception.len());
    match detail.strip_prefix("at ") {
        Some(frame) if !exception.contains(FRAME) => exception.insert_str(outer_end, &format!("{FRAME}{frame})")),
        None if !exception.contains(message_of(detail)) => {
            exception.replace_range(outer_end.., &format!("{CAUSED_BY}{detail}"));
        }
        _ => {}
    }
}

/// Returns the errors that can end a startup.
fn serious_errors(problems: &[LoggedProblem]) -> impl Iterator<Item = &LoggedProblem> {
    problems.iter().filter(|problem| match &problem.event {
        StartupEvent::Error(text) => !HARMLESS.iter().any(|part| text.contains(part)),
        StartupEvent::MetadataNotApplied { .. } => true,
        _ => false,
    })
}

/// Returns whether `fatal` only repeats an exception of `error`.
fn has_same_exception(error: &LoggedProblem, fatal: &LoggedProblem) -> bool {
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
fn describe(problem: &LoggedProblem) -> String {
    let text = problem.event.error_text().unwrap_or_default();
    match &problem.cause {
        Some(cause) if text.starts_with(NOT_REGISTERED_PREFIX) => format!("{}: {cause}", text.trim_end_matches('.')),
        Some(cause) => format!("{text}: {cause}"),
        None => text.to_owned(),
    }
}

/// The newest logged *obstacles*: the reasons why a broker cannot register with its controllers.
#[derive(Debug, Default)]
pub(super) struct RegistrationObstacles {
    /// The newest error that a controller has answered with. It is preferred to `connection`, the newest failed
    /// connection, because the broker needs to reach only one controller.
    answer: Option<(LineTime, String)>,
    connection: Option<(LineTime, String)>,
    /// Whether the next line may be the exception of `connection`.
    expects_exception: bool,
}

impl RegistrationObstacles {
    /// Notes a line and its event. Returns the cause if the broker gives up with this line.
    pub(super) fn note_line(
        &mut self,
        time: LineTime,
        line: &LogLine<'_>,
        event: Option<&StartupEvent>,
    ) -> Option<StartupEvent> {
        let first_sentence = |text: &str| Some((time, capped_text(text).split(". ").next()?.to_owned()));
        let is_obstacle = |text: &str| ErrorCauseKind::classify(text) == ErrorCauseKind::Registration;
        self.expects_exception = false;
        match event {
            Some(StartupEvent::ProcessStarted) => *self = Self::default(),
            Some(StartupEvent::RegistrationRefused { .. }) => self.answer = first_sentence(line.message),
            Some(StartupEvent::Error(text)) if text.starts_with(RAFT_PREFIX) && is_obstacle(text) => {
                self.answer = first_sentence(text);
            }
            Some(StartupEvent::Fatal(text)) if text.starts_with(NOT_REGISTERED_PREFIX) => {
                let mut obstacles = self.answer.take().into_iter().chain(self.connection.take());
                let found = obstacles.find(|(at, text)| time.0 - at.0 <= MAX_OBSTACLE_AGE_MS && is_obstacle(text));
                return found.map(|(_, text)| StartupEvent::Cause(text));
            }
            None if line.level == LogLevel::Warn && line.message.starts_with(RAFT_PREFIX) => {
                self.connection = first_sentence(line.message);
                self.expects_exception = true;
            }
            _ => {}
        }
        None
    }

    /// Notes a line without a time and a level.
    pub(super) fn note_trace_line(&mut self, text: &str) {
        if std::mem::take(&mut self.expects_exception)
            && let (Some((_, failure)), Some(exception)) = (&mut self.connection, exception_in_line(text))
        {
            *failure = format!("{failure}: {exception}");
        }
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
