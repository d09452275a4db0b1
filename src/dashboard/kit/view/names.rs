//! Fits the names of topics and partitions into few columns, and keeps what tells them apart.
//!
//! ```text
//! │ *.web.clickstream.raw.v2     302 GiB │
//! │ *.payments…state-changed.v2  123 GiB │
//! └ * = prod.eu-west-1 ──────────────────┘
//! ```

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::canvas::{cut_end, fitting_len, width};
use super::drawn;
use super::theme::Theme;
use crate::dashboard::kit::is_internal_topic;

/// Stands for the prefix that the host's topics share. Kafka allows no such character in a topic's name.
const PREFIX_MARK: char = '*';
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// A shorter prefix is not worth its legend.
const MIN_PREFIX_LEN: usize = 6;
/// Topics whose names are no longer than this fit every table as they are.
const SHORT_NAME_LEN: usize = 24;
/// A name within a longer text is not shortened below this width.
const MIN_WIDTH: u16 = 12;

#[derive(Default)]
struct HostTopicNames {
    /// All topics, sorted.
    topics: Arc<Vec<String>>,
    /// Those that have the prefix, with `PREFIX_MARK` in its place. They are sorted too.
    abbreviated: Vec<String>,
    /// The prefix that most of them share, or nothing.
    prefix: String,
}

thread_local! {
    /// The topics of the host that this thread draws. Every widget that shortens a name needs them.
    static NAMES: RefCell<HostTopicNames> = RefCell::default();
}

/// Sets the topics with which every name is compared.
pub(crate) fn set_host_topics(sorted: &Arc<Vec<String>>) {
    if NAMES.with_borrow(|names| Arc::ptr_eq(&names.topics, sorted)) {
        return;
    }
    let prefix = shared_prefix(sorted).to_owned();
    let abbreviated = sorted.iter().filter_map(|topic| mark_prefix(topic, &prefix)).collect();
    NAMES.set(HostTopicNames { topics: Arc::clone(sorted), abbreviated, prefix });
}

/// Returns the prefix that saves the most columns, of those that more than half of the users' topics have.
fn shared_prefix(sorted: &[String]) -> &str {
    let topics: Vec<&str> = sorted.iter().map(String::as_str).filter(|topic| !is_internal_topic(topic)).collect();
    if topics.len() < 2 || topics.iter().all(|topic| topic.len() <= SHORT_NAME_LEN) {
        return "";
    }
    // In a sorted list, the middle entry has every prefix that more than half of the entries have.
    let middle = topics.get(topics.len() / 2).copied().unwrap_or_default();
    let prefixes = middle.match_indices(SEPARATORS).filter_map(|(at, _)| middle.get(..at));
    let count = |prefix: &str| topics.iter().filter(|topic| rest_after(topic, prefix).is_some()).count();
    let with_counts = prefixes.map(|prefix| (prefix, count(prefix)));
    let usable = with_counts.filter(|(prefix, count)| prefix.len() >= MIN_PREFIX_LEN && count * 2 > topics.len());
    usable.max_by_key(|(prefix, count)| prefix.len() * count).map_or("", |(prefix, _)| prefix)
}

/// Returns what follows `prefix` in `name`, if a word ends there.
fn rest_after<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    let rest = name.strip_prefix(prefix)?;
    (!prefix.is_empty() && rest.starts_with(SEPARATORS)).then_some(rest)
}

fn mark_prefix(name: &str, prefix: &str) -> Option<String> {
    rest_after(name, prefix).map(|rest| format!("{PREFIX_MARK}{rest}"))
}

/// Returns `name` with `*` for the shared prefix, if it has that. Whoever draws it calls [`request_prefix_legend`].
pub(crate) fn abbreviated(name: &str) -> Option<String> {
    NAMES.with_borrow(|names| mark_prefix(name, &names.prefix))
}

/// Notes that an abbreviated name is drawn in `area`.
pub(crate) fn request_prefix_legend(area: Rect) {
    drawn::edit_frame_record(|drawn| {
        drawn.first_abbreviation.get_or_insert(area.as_position());
    });
}

/// Returns the columns that a name takes in a row if it is not shortened.
pub(crate) fn width_in_row(name: &str) -> u16 {
    NAMES.with_borrow(|names| rest_after(name, &names.prefix).map_or_else(|| width(name), |rest| 1 + width(rest)))
}

/// Returns a name for a row that is drawn in `area`, in at most `max_width` columns.
pub(crate) fn fit_for_row(name: &str, max_width: u16, area: Rect) -> String {
    let Some(short) = abbreviated(name) else {
        return cut_middle(name, max_width);
    };
    request_prefix_legend(area);
    cut_middle(&short, max_width)
}

/// Spells out the shared prefix once, on the first free horizontal border below the first abbreviated name.
pub(crate) fn render_prefix_legend(theme: &Theme, pane: Rect, buf: &mut Buffer) {
    let mut name_at = None;
    drawn::edit_frame_record(|drawn| name_at = drawn.first_abbreviation);
    let Some(name_at) = name_at else { return };
    let prefix = NAMES.with_borrow(|names| cut_in_half(&names.prefix, pane.width / 2));
    let legend = format!(" {PREFIX_MARK} = {prefix} ");
    let symbol = |x, y| buf.cell((x, y)).map_or("", ratatui::buffer::Cell::symbol);
    let left_border = (pane.x..name_at.x).rfind(|x| symbol(*x, name_at.y) == "│").unwrap_or(pane.x);
    let is_free = |at: &Position| (at.x..at.x.saturating_add(width(&legend))).all(|x| symbol(x, at.y) == "─");
    let mut candidates = (name_at.y..pane.bottom()).map(|y| Position::new(left_border + 1, y));
    if let Some(at) = candidates.find(is_free) {
        buf.set_string(at.x, at.y, legend, ratatui::style::Style::reset().patch(theme.text));
    }
}

/// Shortens a name, or the name in a title, and keeps what tells it apart from the host's other topics.
pub(crate) fn cut_middle(text: &str, max_width: u16) -> String {
    shorten_among(text, max_width, &[])
}

/// Shortens text in the middle, because partitions and files differ at the end of their names.
fn cut_in_half(text: &str, max_width: u16) -> String {
    if width(text) <= max_width || max_width < 5 {
        return cut_end(text, max_width);
    }
    let tail_len = fitting_len(text.chars().rev(), usize::from((max_width - 1) / 2));
    let (_, tail) = text.split_at(text.len() - tail_len);
    format!("{}{tail}", cut_end(text, max_width - width(tail)))
}

/// Shortens the longest word of `text`, which is taken to be the name. It keeps the parts in which that differs from
/// the host's topics and from `neighbors`, the sorted names that are drawn beside it.
pub(super) fn shorten_among(text: &str, max_width: u16, neighbors: &[String]) -> String {
    let excess = width(text).saturating_sub(max_width);
    let name = text.split(' ').max_by_key(|word| word.len()).unwrap_or(text);
    let name_width = width(name).saturating_sub(excess);
    if excess == 0 || name_width < MIN_WIDTH {
        return cut_in_half(text, max_width);
    }
    let is_abbreviated = name.starts_with(PREFIX_MARK);
    let mut differences = first_differences(name, neighbors);
    NAMES.with_borrow(|names| {
        differences.extend(first_differences(name, if is_abbreviated { &names.abbreviated } else { &names.topics }));
    });
    let short = if is_abbreviated || middle_cut_hides_difference(name, &differences, name_width) {
        cut_around_differences(name, &differences, name_width)
    } else {
        cut_in_half(name, name_width)
    };
    text.replacen(name, &short, 1)
}

/// Checks whether [`cut_in_half`] would cut into a word that holds one of the `differences`.
fn middle_cut_hides_difference(name: &str, differences: &BTreeSet<usize>, max_width: u16) -> bool {
    let kept_per_side = usize::from((max_width - 1) / 2);
    let middle = kept_per_side..name.len().saturating_sub(kept_per_side);
    let mut words = split_ranges(name, |character| !character.is_alphanumeric());
    words.retain(|word| word.end >= middle.start && word.start < middle.end);
    words.iter().any(|word| differences.range(word.start.max(middle.start)..=word.end).next().is_some())
}

/// Returns each byte position at which one of the sorted `others` first differs from `name`.
fn first_differences(name: &str, mut others: &[String]) -> BTreeSet<usize> {
    let mut positions = BTreeSet::new();
    for (at, byte) in name.bytes().enumerate() {
        // All `others` agree with `name` before `at`. Those in `start..end` also agree at `at`.
        let start = others.partition_point(|other| other.as_bytes().get(at) < Some(&byte));
        let end = others.partition_point(|other| other.as_bytes().get(at) <= Some(&byte));
        positions.extend((end - start < others.len()).then_some(at));
        others = others.get(start..end).unwrap_or_default();
    }
    positions
}

/// Keeps each of the [`ranges_by_priority`] that still fits, and replaces the rest with `…`.
fn cut_around_differences(name: &str, differences: &BTreeSet<usize>, max_width: u16) -> String {
    let mut kept = vec![false; name.len()];
    for range in ranges_by_priority(name, differences) {
        let mut with_range = kept.clone();
        with_range.get_mut(range).unwrap_or_default().fill(true);
        if width(&elided(name, &with_range)) <= max_width {
            kept = with_range;
        }
    }
    elided(name, &kept)
}

/// Returns the byte ranges of `name` that are worth keeping, most important first.
fn ranges_by_priority(name: &str, differences: &BTreeSet<usize>) -> Vec<Range<usize>> {
    let words = split_ranges(name, |character| !character.is_alphanumeric());
    let dotted_parts = split_ranges(name, |character| matches!(character, '.' | '/'));
    let letters: Vec<_> = name.char_indices().map(|(at, letter)| at..at + letter.len_utf8()).collect();
    // A short last word is the number of a partition, or the state of its dir, as in `-delete`.
    let mut ranges = Vec::from_iter(words.last().filter(|word| word.len() <= "delete".len()).cloned());
    ranges.extend(name.starts_with(PREFIX_MARK).then_some(0..2));
    // The last difference comes first, because it is the one from the most similar name.
    for units in [&letters, &words, &dotted_parts] {
        let unit_at = |at: &usize| units.iter().find(|unit| unit.end > *at).cloned();
        ranges.extend(differences.iter().rev().filter_map(unit_at));
    }
    // Then come ever longer beginnings, by letters within the first word, and last ever longer endings.
    let first_word_end = words.first().map_or(0, |word| word.end);
    let beginnings = letters.iter().take_while(|letter| letter.end < first_word_end).chain(&words);
    ranges.extend(beginnings.map(|part| 0..part.end));
    ranges.extend(words.iter().rev().map(|word| word.start..name.len()));
    ranges
}

fn split_ranges(name: &str, is_separator: fn(char) -> bool) -> Vec<Range<usize>> {
    let mut start = 0;
    let ranges = name.split_inclusive(is_separator).map(|part| {
        let range = start..start + part.trim_end_matches(is_separator).len();
        start += part.len();
        range
    });
    ranges.filter(|range| !range.is_empty()).collect()
}

/// Replaces each run of bytes that are not kept with `…`, unless that saves nothing.
fn elided(name: &str, kept: &[bool]) -> String {
    let mut text = String::new();
    let mut start = 0;
    for run in kept.chunk_by(|a, b| a == b) {
        let part = name.get(start..start + run.len());
        let is_shown = matches!(run, [_] | [true, ..]);
        text.push_str(if is_shown { part.unwrap_or("…") } else { "…" });
        start += run.len();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prefix_of(topics: &[&str]) -> String {
        let mut topics: Vec<String> = topics.iter().map(|topic| (*topic).to_owned()).collect();
        topics.sort();
        shared_prefix(&topics).to_owned()
    }

    #[test]
    fn the_end_of_a_cut_name_stays() {
        assert_eq!(cut_middle("__consumer_offsets-12", 11), "__con…ts-12");
        assert_eq!(cut_middle("日本語のトピック-12", 11), "日本…ク-12");
    }

    #[test]
    fn the_prefix_is_that_of_most_topics_and_ends_with_a_word() {
        let [raw, retry, refunds] =
            ["prod.eu-west-1.web.clicks.raw", "prod.eu-west-1.web.clicks.retry", "prod.eu-west-1.payments.refunds"];
        assert_eq!(prefix_of(&[raw, retry]), "prod.eu-west-1.web.clicks");
        assert_eq!(prefix_of(&[raw, refunds, "heartbeats", "__consumer_offsets"]), "prod.eu-west-1");
        assert_eq!(prefix_of(&[raw, refunds, "heartbeats", "connect-offsets"]), "");
        assert_eq!(prefix_of(&[raw]), "");
        assert_eq!(prefix_of(&["payments-eu", "payments-us"]), "");
        assert_eq!(mark_prefix("prod.eu-west-10.raw-0", "prod.eu-west-1"), None);
    }
}
