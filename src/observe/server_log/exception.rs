//! Finds exceptions and JVM errors in lines that have no time or level.
//!
//! Such lines follow an event of the server log. They also make up a bare stack trace, and the output of a container or
//! a start script.

use super::cause_kind::needs_frame;
use super::event::{StartupEvent, capped_text};

/// The longest prefix from the journal, a container runtime or a log collector, in bytes.
const MAX_PREFIX_BYTES: usize = 512;
const MAX_CLASS_BYTES: usize = 256;
const CAUSED_BY: &str = "Caused by: ";
/// The starts of the lines with which the JVM itself reports the end of the process.
const JVM_FAILURES: [&str; 4] = [
    "Terminating due to java.lang.OutOfMemoryError",
    "Exception in thread \"main\" ",
    "# There is insufficient memory for the Java Runtime Environment",
    "# A fatal error has been detected by the Java Runtime Environment",
];

/// The JVM gives the reason on the next line.
pub(super) const VM_FAILED: &str = "Error occurred during initialization of VM";
/// Part of the only line that a JVM without memory writes to stderr. It has the word INFO, so it looks like a log line.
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
/// The number of lines with one of the `LAUNCH_ERRORS` that are quoted.
const MAX_LAUNCH_ERRORS: usize = 3;
/// The number of events that `OutsideErrors` keeps. The first ones are the causes.
const MAX_OUTSIDE_EVENTS: usize = 64;

/// Returns the exception at the start of a line, after any prefix from the journal, a container runtime or a log
/// collector. Returns `None` for stack frames and other text.
pub fn exception_in_line(line: &str) -> Option<&str> {
    leading_exception(java_trace_text(line)?)
}

pub(super) fn caused_by_in_line(line: &str) -> Option<&str> {
    leading_exception(java_trace_text(line)?.strip_prefix(CAUSED_BY)?)
}

/// Returns a stack frame as `at Class.method`, if `assets/signatures.toml` needs it to recognize a known error.
fn needed_frame(line: &str) -> Option<String> {
    if !needs_frame(line) {
        return None;
    }
    let frame = java_trace_text(line)?.strip_prefix("at ")?;
    let mut names = capped_text(frame).split('(').next()?.rsplit('.');
    let method = names.next()?;
    let class = names.next()?;
    Some(format!("at {class}.{method}"))
}

/// Returns what a later line of a stack trace adds to its first exception.
pub(super) fn trace_detail(line: &str) -> Option<String> {
    caused_by_in_line(line).map(str::to_owned).or_else(|| needed_frame(line))
}

/// Returns a line with which the JVM itself reports the end of the process, outside Kafka's logging.
pub(super) fn jvm_failure(line: &str) -> Option<&str> {
    // Most lines fail this quick test.
    if !["\"main\"", "Java Runtime", "due to java"].iter().any(|part| line.contains(part)) {
        return None;
    }
    let text = java_trace_text(line).filter(|text| is_jvm_failure(text))?;
    Some(capped_text(text.trim_start_matches("# ").trim_end()))
}

/// Returns a line of a stack trace or of a JVM failure without its prefix. The format of the prefix is unknown, so the
/// start of each word is tried.
pub(super) fn java_trace_text(line: &str) -> Option<&str> {
    let bytes = line.bytes().take(MAX_PREFIX_BYTES).enumerate();
    let word_starts = bytes.filter_map(|(at, byte)| b" \t:|]=".contains(&byte).then_some(at + 1));
    std::iter::once(0).chain(word_starts).find_map(|at| {
        let (before, text) = line.split_at_checked(at)?;
        // An indented cause belongs to a suppressed exception. It keeps one character of its indentation, so that
        // `caused_by_in_line` does not take it for a cause of the main exception.
        if text.starts_with(CAUSED_BY) && (before.ends_with('\t') || before.ends_with("    ")) {
            return line.get(at - 1..);
        }
        let is_java = text.starts_with(CAUSED_BY)
            || text.starts_with("Suppressed: ")
            || text.starts_with("Exception in thread ")
            || (text.starts_with("at ") && (at == 0 || before.ends_with('\t') || before.ends_with("  ")))
            || is_jvm_failure(text)
            || leading_exception(text).is_some();
        is_java.then_some(text)
    })
}

fn is_jvm_failure(text: &str) -> bool {
    JVM_FAILURES.iter().any(|start| text.starts_with(start))
}

/// Returns `text` if it starts with the full name of an exception or error class.
fn leading_exception(text: &str) -> Option<&str> {
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b".$_".contains(byte);
    let (class, rest) = text.split_at_checked(text.bytes().take(MAX_CLASS_BYTES).take_while(is_name).count())?;
    let is_class = class.contains('.') && (rest.is_empty() || rest.starts_with([':', ' ', '\r']));
    let is_throwable = class.ends_with("Exception") || class.ends_with("Error");
    (is_class && is_throwable).then(|| capped_text(text.trim_end()))
}

/// The errors that are printed outside Kafka's logging, as in a pasted stack trace or a start script's output. They
/// count only if no startup follows, because start scripts also print harmless errors.
#[derive(Debug, Default)]
pub(super) struct OutsideErrors {
    events: Vec<StartupEvent>,
    /// Whether the last event is a log line that has no exception yet.
    expects_exception: bool,
    launch_errors: Vec<String>,
}

impl OutsideErrors {
    /// Adds the event of a line that has a level.
    pub(super) fn add_logged_event(&mut self, event: StartupEvent) {
        self.add(event);
        self.expects_exception = true;
    }

    fn add(&mut self, event: StartupEvent) {
        self.expects_exception = false;
        if self.events.len() < MAX_OUTSIDE_EVENTS {
            self.events.push(event);
        }
    }

    /// Adds a line without a level, before any line with a timestamp.
    pub(super) fn add_text(&mut self, text: &str) {
        if let Some(failure) = jvm_failure(text) {
            self.add(StartupEvent::Fatal(failure.to_owned()));
        } else if let Some(exception) = exception_in_line(text) {
            let event = if self.expects_exception { StartupEvent::Cause } else { StartupEvent::Error };
            self.add(event(exception.to_owned()));
        } else if let Some(exception) = caused_by_in_line(text) {
            let event = if self.events.is_empty() { StartupEvent::Error } else { StartupEvent::Cause };
            self.add(event(exception.to_owned()));
        } else if let Some(frame) = needed_frame(text)
            && !self.events.is_empty()
        {
            self.add(StartupEvent::Cause(frame));
        } else {
            self.add_script_output(text);
        }
    }

    /// Forgets the errors of a script, because the process has logged after them.
    pub(super) fn forget_script_errors(&mut self) {
        self.launch_errors.clear();
    }

    pub(super) fn add_script_output(&mut self, text: &str) {
        if self.launch_errors.len() < MAX_LAUNCH_ERRORS
            && java_trace_text(text).is_none()
            && LAUNCH_ERRORS.iter().any(|part| text.contains(part))
        {
            self.launch_errors.push(capped_text(text.trim()).to_owned());
        }
    }

    /// Returns the events. Java's errors come before those of a script, which often only reports that Java failed.
    pub(super) fn into_events(self) -> Vec<StartupEvent> {
        if self.events.is_empty() && !self.launch_errors.is_empty() {
            return vec![StartupEvent::Fatal(self.launch_errors.join("; "))];
        }
        self.events
    }
}
