//! Finds the exception that follows an event. It is on its own line, without a time or level.

use super::event::capped;
use super::signature::needs_frame;

/// The longest prefix from the journal, a container runtime or a log collector, in bytes.
const PREFIX_CAP: usize = 512;
/// The longest class name, in bytes.
const CLASS_CAP: usize = 256;
const CAUSED_BY: &str = "Caused by: ";
/// The starts of the lines with which the JVM itself reports the end of the process.
const JVM_FAILURES: [&str; 4] = [
    "Terminating due to java.lang.OutOfMemoryError",
    "Exception in thread \"main\" ",
    "# There is insufficient memory for the Java Runtime Environment",
    "# A fatal error has been detected by the Java Runtime Environment",
];

/// Returns the exception at the start of a line, after any prefix from the journal, a container runtime or a log
/// collector. Returns `None` for stack frames and other text.
pub fn cause(line: &str) -> Option<&str> {
    exception(java_line(line)?)
}

/// Returns the exception of a `Caused by:` line.
pub(super) fn nested_cause(line: &str) -> Option<&str> {
    exception(java_line(line)?.strip_prefix(CAUSED_BY)?)
}

/// Returns a stack frame that a signature needs, as `at Class.method`.
pub(super) fn needed_frame(line: &str) -> Option<String> {
    let frame = java_line(Some(line).filter(|line| needs_frame(line))?)?.strip_prefix("at ")?;
    let mut names = capped(frame).split('(').next()?.rsplit('.');
    let method = names.next()?;
    let class = names.next()?;
    Some(format!("at {class}.{method}"))
}

/// Returns what a later line of a stack trace adds to its first exception.
pub(super) fn detail(line: &str) -> Option<String> {
    nested_cause(line).map(str::to_owned).or_else(|| needed_frame(line))
}

/// Returns a line with which the JVM itself reports the end of the process, outside Kafka's logging.
pub(super) fn jvm_failure(line: &str) -> Option<&str> {
    // Most lines fail this quick test.
    if !["\"main\"", "Java Runtime", "due to java"].iter().any(|part| line.contains(part)) {
        return None;
    }
    let text = java_line(line).filter(|text| is_jvm_failure(text))?;
    Some(capped(text.trim_start_matches("# ").trim_end()))
}

/// Returns a line of a stack trace or of a JVM failure without its prefix, whatever that is. The causes of a suppressed
/// exception keep a character of their indentation.
pub(super) fn java_line(line: &str) -> Option<&str> {
    let bytes = line.bytes().take(PREFIX_CAP).enumerate();
    let words = bytes.filter_map(|(at, byte)| b" \t:|]=".contains(&byte).then_some(at + 1));
    std::iter::once(0).chain(words).find_map(|at| {
        let (before, text) = line.split_at_checked(at)?;
        if text.starts_with(CAUSED_BY) && (before.ends_with('\t') || before.ends_with("    ")) {
            return line.get(at - 1..);
        }
        let is_java = text.starts_with(CAUSED_BY)
            || text.starts_with("Suppressed: ")
            || text.starts_with("Exception in thread ")
            || (text.starts_with("at ") && (at == 0 || before.ends_with('\t') || before.ends_with("  ")))
            || is_jvm_failure(text)
            || exception(text).is_some();
        is_java.then_some(text)
    })
}

fn is_jvm_failure(text: &str) -> bool {
    JVM_FAILURES.iter().any(|start| text.starts_with(start))
}

fn exception(text: &str) -> Option<&str> {
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b".$_".contains(byte);
    let (class, rest) = text.split_at_checked(text.bytes().take(CLASS_CAP).take_while(is_name).count())?;
    let is_class = class.contains('.') && (rest.is_empty() || rest.starts_with([':', ' ', '\r']));
    let fails = class.ends_with("Exception") || class.ends_with("Error");
    (is_class && fails).then(|| capped(text.trim_end()))
}
