//! Reads the Java stack trace in the status of a connector or task.

/// Returns the innermost exception of a Java stack trace.
pub(in crate::mirror) fn last_cause(trace: &str) -> Option<String> {
    let mut causes = trace.lines().filter_map(|line| line.strip_prefix("Caused by: "));
    let cause = causes.next_back().or_else(|| trace.lines().next())?;
    Some(cause.trim().to_owned())
}

/// Returns the size of the record in the exception of a producer whose `max.request.size` is too small.
pub(in crate::mirror) fn oversized_record(cause: &str) -> Option<i64> {
    let (_, rest) = cause.split_once("RecordTooLargeException: The message is ")?;
    let (bytes, rest) = rest.split_once(' ')?;
    if rest.contains("max.request.size") { bytes.parse().ok() } else { None }
}
