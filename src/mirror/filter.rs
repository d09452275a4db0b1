//! The filters that select which topics and groups MirrorMaker 2 copies (`DefaultTopicFilter`, `DefaultGroupFilter`).
//!
//! The items of a list are joined by `|` and compiled as one Java pattern, which must match the whole name. An empty
//! list matches nothing. The exclusion overrides the inclusion.

use std::fmt;
use std::sync::OnceLock;

use crate::format::java::{escape_quoted_parts, whole_match_regex};

/// Why a list of patterns cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot parse the pattern \"{pattern}\": {detail}")]
pub struct PatternError {
    /// The joined pattern.
    pub pattern: String,
    pub detail: String,
}

/// A compiled list of patterns.
#[derive(Clone)]
pub struct NamePattern {
    items: Vec<String>,
    /// The items compiled one by one, on first use. An item that is invalid alone is `None`.
    item_regexes: OnceLock<Vec<Option<fancy_regex::Regex>>>,
    /// All items as one pattern; `None` for an empty list.
    joined_regex: Option<fancy_regex::Regex>,
}

impl fmt::Debug for NamePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NamePattern").field(&self.items).finish()
    }
}

impl NamePattern {
    /// Compiles a comma-separated list from a properties file.
    ///
    /// # Errors
    ///
    /// Fails if Java would reject the pattern, or if krescue's regex engine does not support it.
    pub fn parse(list: &str) -> Result<Self, PatternError> {
        let items = split_list(list);
        if items.is_empty() {
            return Ok(Self { items, item_regexes: OnceLock::new(), joined_regex: None });
        }
        let joined = items.join("|");
        let regex = match illegal_repetition(&escape_quoted_parts(&joined)) {
            Some(at) => Err(format!("illegal repetition near index {at}")),
            None => whole_match_regex(&joined),
        };
        let regex = regex.map_err(|detail| PatternError { pattern: joined, detail })?;
        Ok(Self { items, item_regexes: OnceLock::new(), joined_regex: Some(regex) })
    }

    /// Returns whether the whole of `name` matches; `None` if the backtracking limit is reached.
    pub fn matches(&self, name: &str) -> Option<bool> {
        self.joined_regex.as_ref().map_or(Some(false), |regex| regex.is_match(name).ok())
    }

    /// Returns the first item that matches the whole of `name` by itself.
    pub fn item_that_matches(&self, name: &str) -> Option<&str> {
        let compile = || self.items.iter().map(|item| whole_match_regex(item).ok()).collect();
        let mut items = self.items.iter().zip(self.item_regexes.get_or_init(compile));
        let found = items.find(|(_, regex)| regex.as_ref().is_some_and(|regex| regex.is_match(name).unwrap_or(false)));
        found.map(|(item, _)| item.as_str())
    }

    pub fn items(&self) -> &[String] {
        &self.items
    }
}

/// Splits a LIST value as `ConfigDef` does: at commas, trimming each item and keeping empty ones.
pub(crate) fn split_list(list: &str) -> Vec<String> {
    let list = list.trim();
    if list.is_empty() {
        return vec![];
    }
    list.split(',').map(|item| item.trim().to_owned()).collect()
}

/// Returns the position of a `{` that does not start a valid repetition. Java rejects it, while other engines take it
/// literally. It results from `{1,3}`, because the list is split at the comma.
fn illegal_repetition(pattern: &str) -> Option<usize> {
    let mut rest = pattern.char_indices();
    let mut open_brackets = 0_usize;
    while let Some((at, character)) = rest.next() {
        match character {
            '\\' => {
                let escaped = rest.next().map(|(_, escaped)| escaped);
                // The braces of an escape such as `\p{Alpha}` are no repetition.
                let takes_braces = matches!(escaped, Some('p' | 'P' | 'x' | 'N'));
                if takes_braces && rest.as_str().starts_with('{') {
                    rest.find(|(_, character)| *character == '}');
                }
            }
            '[' => open_brackets += 1,
            ']' => open_brackets = open_brackets.saturating_sub(1),
            '{' if open_brackets == 0 => {
                let (count, _) = rest.as_str().split_once('}').unwrap_or_default();
                let (min, max) = count.split_once(',').unwrap_or((count, ""));
                let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
                if min.is_empty() || !is_digits(min) || !is_digits(max) {
                    return Some(at);
                }
            }
            _ => {}
        }
    }
    None
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FilterResult {
    /// The flow includes the name.
    Included,
    /// No item of the inclusion matches.
    NotIncluded,
    /// The exclusion matches. `item` is the one that matches by itself, if there is one.
    Excluded { item: Option<String> },
    /// The filter cannot be evaluated.
    Unknown,
}

impl FilterResult {
    /// Returns whether the flow includes the name; `None` if it is unknown.
    pub(crate) fn is_included(&self) -> Option<bool> {
        match self {
            Self::Included => Some(true),
            Self::NotIncluded | Self::Excluded { .. } => Some(false),
            Self::Unknown => None,
        }
    }
}

/// The patterns of the names to include, and of those to exclude from them.
#[derive(Debug, Clone)]
pub struct NameFilter {
    pub include: Result<NamePattern, PatternError>,
    pub exclude: Result<NamePattern, PatternError>,
}

impl NameFilter {
    pub fn parse(include: &str, exclude: &str) -> Self {
        Self { include: NamePattern::parse(include), exclude: NamePattern::parse(exclude) }
    }

    pub(crate) fn evaluate(&self, name: &str) -> FilterResult {
        let (Ok(include), Ok(exclude)) = (&self.include, &self.exclude) else {
            return FilterResult::Unknown;
        };
        match (include.matches(name), exclude.matches(name)) {
            (Some(false), _) => FilterResult::NotIncluded,
            (_, Some(true)) => FilterResult::Excluded { item: exclude.item_that_matches(name).map(str::to_owned) },
            (Some(true), Some(false)) => FilterResult::Included,
            _ => FilterResult::Unknown,
        }
    }

    /// Returns the error of the first list that does not compile.
    pub(crate) fn pattern_error(&self) -> Option<&PatternError> {
        self.include.as_ref().err().or(self.exclude.as_ref().err())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn takes(include: &str, exclude: &str, name: &str) -> Option<bool> {
        NameFilter::parse(include, exclude).evaluate(name).is_included()
    }

    #[test]
    fn an_item_matches_the_whole_name() {
        for (name, taken) in [("sensor-suhu", true), ("my-sensor-suhu", false), ("primary.sensor-suhu", false)] {
            assert_eq!(takes("sensor-.*", "", name), Some(taken), "{name}");
        }
        assert_eq!(takes("sensor", "", "sensor-suhu"), Some(false));
        assert_eq!(takes("foo|bar-.*", "", "foo-1"), Some(false));
        assert_eq!(takes("foo|bar-.*", "", "bar-1"), Some(true));
        assert_eq!(takes("", "", "t"), Some(false));
        assert_eq!(takes("a, b ", "", "b"), Some(true));
    }

    #[test]
    fn the_exclusion_wins_and_is_named() {
        let groups = NameFilter::parse(".*", "console-consumer-.*, connect-.*, __.*");
        assert_eq!(groups.evaluate("grup-analitik"), FilterResult::Included);
        assert_eq!(groups.evaluate("my-connect-sink"), FilterResult::Included);
        for (group, item) in [("console-consumer-1", "console-consumer-.*"), ("connect-sink", "connect-.*")] {
            let item = Some(item.to_owned());
            assert_eq!(groups.evaluate(group), FilterResult::Excluded { item }, "{group}");
        }
        assert_eq!(takes(".*", "", "console-consumer-1"), Some(true));
    }

    #[test]
    fn java_regex_extensions_are_supported() {
        assert_eq!(takes("^(?!tmp).*", "", "tmp-1"), Some(false));
        assert_eq!(takes("^(?!tmp).*", "", "orders"), Some(true));
        assert_eq!(takes("\\Qa.b\\E.*", "", "a.b-1"), Some(true));
        assert_eq!(takes("\\Qa.b\\E.*", "", "axb-1"), Some(false));
        assert_eq!(takes("(a)\\1", "", "aa"), Some(true));
        assert_eq!(takes("t[{]\\p{Alpha}{2}", "", "t{ab"), Some(true));
    }

    #[test]
    fn an_invalid_pattern_is_reported() {
        for list in ["t[0-9]{1,3}", "*", "a),(b", "(?z)x", "a{", "x{,3}"] {
            let error = NamePattern::parse(list).unwrap_err();
            assert_eq!(error.pattern, split_list(list).join("|"));
            assert_eq!(takes(list, "", "t1"), None, "{list}");
        }
    }

    #[test]
    fn excessive_backtracking_gives_an_unknown_result() {
        let name = "a".repeat(40);
        assert_eq!(takes("(?=a)(a|aa)+\\1b", "", &name), None);
    }
}
