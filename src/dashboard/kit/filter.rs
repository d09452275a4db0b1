//! The text filter of a table.

use regex::Regex;

/// A pattern that selects rows.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    text: String,
    regex: Option<Regex>,
    inverted: bool,
    error: Option<String>,
}

impl Filter {
    /// Parses `text` as a case-insensitive regular expression. A leading `!` inverts it.
    ///
    /// An invalid pattern hides nothing and keeps its error.
    pub fn new(text: &str) -> Self {
        let (inverted, pattern) = match text.strip_prefix('!') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let mut filter = Self { text: text.to_owned(), inverted, ..Self::default() };
        if pattern.is_empty() {
            return filter;
        }
        match regex::RegexBuilder::new(pattern).case_insensitive(true).size_limit(1 << 20).build() {
            Ok(regex) => filter.regex = Some(regex),
            Err(error) => {
                let text = error.to_string();
                let last = text.lines().last().unwrap_or_default();
                filter.error = Some(last.trim_start_matches("error: ").to_owned());
            }
        }
        filter
    }

    /// Returns what was typed.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns what is wrong with the pattern.
    pub(crate) fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Checks whether the filter can hide rows.
    pub fn is_active(&self) -> bool {
        self.regex.is_some()
    }

    /// Removes the filter if it can hide rows, and returns whether it did.
    pub(crate) fn clear(&mut self) -> bool {
        let was_active = self.is_active();
        if was_active {
            *self = Self::default();
        }
        was_active
    }

    /// Checks whether a row with these texts is shown.
    pub(crate) fn lets_pass<'a>(&self, mut texts: impl Iterator<Item = &'a str>) -> bool {
        self.regex.as_ref().is_none_or(|regex| texts.any(|text| regex.is_match(text)) != self.inverted)
    }
}

impl PartialEq for Filter {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}
