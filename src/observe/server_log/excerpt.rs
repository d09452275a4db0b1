//! Finds the error in text without timestamps: a bare stack trace, or the output of a container or a start script.

use super::cause::{cause, java_line, jvm_failure, needed_frame, nested_cause};
use super::event::{BootEvent, capped};

/// The JVM gives the reason on the next line.
pub(super) const VM_FAILED: &str = "Error occurred during initialization of VM";
/// Part of the only line that a JVM without memory writes to stderr. That line has the word INFO.
pub(super) const COMMIT_FAILED: &str = "os::commit_memory(";
/// Parts of the lines with which a shell, an image's entry point or the `java` launcher gives up.
const LAUNCH_ERRORS: [&str; 18] = [
    "Error: ",
    "Error opening zip file",
    ": unbound variable",
    VM_FAILED,
    "Could not reserve enough space",
    "Could not allocate compressed class space",
    COMMIT_FAILED,
    "Unrecognized VM option",
    "Invalid maximum heap size",
    "Initial heap size set to a larger value",
    " is required",
    "] FAILED",
    ": Permission denied",
    ": Read-only file system",
    ": No space left on device",
    ": Disk quota exceeded",
    ": No such file or directory",
    "java: not found",
];
/// The number of such lines that are quoted.
const MAX_LAUNCH_ERRORS: usize = 3;
/// The number of events that are kept. The first ones are the causes.
const MAX_EVENTS: usize = 64;

/// The errors of a text so far. They count only if no startup follows, because start scripts print harmless errors.
#[derive(Debug, Default)]
pub(super) struct Excerpt {
    events: Vec<BootEvent>,
    /// Whether the last event is a log line that has no exception yet.
    expects_exception: bool,
    launch_errors: Vec<String>,
}

impl Excerpt {
    /// Adds the event of a line that has a level.
    pub(super) fn line(&mut self, event: BootEvent) {
        self.add(event);
        self.expects_exception = true;
    }

    fn add(&mut self, event: BootEvent) {
        self.expects_exception = false;
        if self.events.len() < MAX_EVENTS {
            self.events.push(event);
        }
    }

    /// Adds a line without a level, before any line with a timestamp.
    pub(super) fn text(&mut self, text: &str) {
        let exception = cause(text).map(|exception| (exception, self.expects_exception));
        let nested = || nested_cause(text).map(|exception| (exception, !self.events.is_empty()));
        match (jvm_failure(text), exception.or_else(nested)) {
            (Some(failure), _) => self.add(BootEvent::Fatal(failure.to_owned())),
            (None, Some((exception, true))) => self.add(BootEvent::Cause(exception.to_owned())),
            (None, Some((exception, false))) => self.add(BootEvent::Error(exception.to_owned())),
            (None, None) => match needed_frame(text) {
                Some(frame) if !self.events.is_empty() => self.add(BootEvent::Cause(frame)),
                _ => self.script_output(text),
            },
        }
    }

    /// Forgets the errors of a script, because the process has logged after them.
    pub(super) fn survive(&mut self) {
        self.launch_errors.clear();
    }

    /// Adds a line that may come from a script.
    pub(super) fn script_output(&mut self, text: &str) {
        if self.launch_errors.len() < MAX_LAUNCH_ERRORS
            && java_line(text).is_none()
            && LAUNCH_ERRORS.iter().any(|part| text.contains(part))
        {
            self.launch_errors.push(capped(text.trim()).to_owned());
        }
    }

    /// Returns the events. Java's errors come before those of a script, which often only reports that Java failed.
    pub(super) fn into_events(self) -> Vec<BootEvent> {
        if self.events.is_empty() && !self.launch_errors.is_empty() {
            return vec![BootEvent::Fatal(self.launch_errors.join("; "))];
        }
        self.events
    }
}
