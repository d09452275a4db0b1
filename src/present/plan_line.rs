//! A labelled line in the description of a plan, such as `Deletes  No record.`, for the command line and the dashboard.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain,
    Good,
    /// The line describes a change or a problem.
    Warn,
    /// The line describes a loss of valid data.
    Danger,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlanLine {
    /// The label; empty if the line continues the one above.
    pub label: &'static str,
    pub text: String,
    pub tone: Tone,
}

pub(crate) fn line(label: &'static str, tone: Tone, text: impl Into<String>) -> PlanLine {
    PlanLine { label, text: text.into(), tone }
}

/// Joins the first few sentences, and says how many more the details have.
pub(crate) fn first_sentences(sentences: &[String], count: usize) -> String {
    let joined = sentences.get(..count).unwrap_or(sentences).join(" ");
    match sentences.len().saturating_sub(count) {
        0 => joined,
        more => format!("{joined} The details list {more} more."),
    }
}
