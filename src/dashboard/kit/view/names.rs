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
use unicode_width::UnicodeWidthChar as _;

use super::canvas::{cut, width};
use super::drawn;
use super::theme::Theme;
use crate::dashboard::kit::is_internal;

/// Stands for the prefix that the host's topics share. Kafka allows no such character in a topic's name.
const PREFIX_MARK: char = '*';
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// A shorter prefix is not worth its legend.
const MIN_PREFIX: usize = 6;
/// Topics whose names are no longer than this fit every table as they are.
const SHORT_NAME: usize = 24;
/// A name within a longer text is not shortened below this width.
const MIN_WIDTH: u16 = 12;

#[derive(Default)]
struct Names {
    /// Both lists are sorted.
    topics: Arc<Vec<String>>,
    abbreviated: Vec<String>,
    /// The prefix that most of them share, or nothing.
    prefix: String,
}

thread_local! {
    /// The topics of the host that this thread draws. Every widget that shortens a name needs them.
    static NAMES: RefCell<Names> = RefCell::default();
}

/// Sets the topics with which every name is compared.
pub(crate) fn set_topics(sorted: &Arc<Vec<String>>) {
    if NAMES.with_borrow(|names| Arc::ptr_eq(&names.topics, sorted)) {
        return;
    }
    let prefix = shared_prefix(sorted).to_owned();
    let abbreviated = sorted.iter().filter_map(|topic| without_prefix(topic, &prefix)).collect();
    NAMES.set(Names { topics: Arc::clone(sorted), abbreviated, prefix });
}

/// Returns the prefix that saves the most columns, of those that more than half of the users' topics have.
fn shared_prefix(sorted: &[String]) -> &str {
    let topics: Vec<&str> = sorted.iter().map(String::as_str).filter(|topic| !is_internal(topic)).collect();
    if topics.len() < 2 || topics.iter().all(|topic| topic.len() <= SHORT_NAME) {
        return "";
    }
    // In a sorted list, the middle entry has every prefix that more than half of the entries have.
    let middle = topics.get(topics.len() / 2).copied().unwrap_or_default();
    let prefixes = middle.match_indices(SEPARATORS).filter_map(|(at, _)| middle.get(..at));
    let counted =
        prefixes.map(|prefix| (prefix, topics.iter().filter(|topic| rest_after(topic, prefix).is_some()).count()));
    let usable = counted.filter(|(prefix, count)| prefix.len() >= MIN_PREFIX && count * 2 > topics.len());
    usable.max_by_key(|(prefix, count)| prefix.len() * count).map_or("", |(prefix, _)| prefix)
}

/// Returns what follows `prefix` in `name`, if a word ends there.
fn rest_after<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    let rest = name.strip_prefix(prefix)?;
    (!prefix.is_empty() && rest.starts_with(SEPARATORS)).then_some(rest)
}

fn without_prefix(name: &str, prefix: &str) -> Option<String> {
    rest_after(name, prefix).map(|rest| format!("{PREFIX_MARK}{rest}"))
}

/// Returns `name` with a mark in place of the shared prefix, if it has that. Whoever draws it calls [`request_legend`].
pub(crate) fn abbreviated(name: &str) -> Option<String> {
    NAMES.with_borrow(|names| without_prefix(name, &names.prefix))
}

/// Notes that an abbreviated name is drawn in `area`.
pub(crate) fn request_legend(area: Rect) {
    drawn::note(|drawn| {
        drawn.first_abbreviation.get_or_insert(area.as_position());
    });
}

/// Returns the columns that a name takes in a row if it is not shortened.
pub(crate) fn listed_width(name: &str) -> u16 {
    NAMES.with_borrow(|names| rest_after(name, &names.prefix).map_or_else(|| width(name), |rest| 1 + width(rest)))
}

/// Returns a name for a row that is drawn in `area`, in at most `room` columns.
pub(crate) fn listed(name: &str, room: u16, area: Rect) -> String {
    let Some(short) = abbreviated(name) else {
        return cut_middle(name, room);
    };
    request_legend(area);
    cut_middle(&short, room)
}

/// Spells out the shared prefix once, on the first free border of `pane` below the first name that lacks it.
pub(crate) fn render_legend(theme: &Theme, pane: Rect, buf: &mut Buffer) {
    let mut first = None;
    drawn::note(|drawn| first = drawn.first_abbreviation);
    let Some(first) = first else { return };
    let prefix = NAMES.with_borrow(|names| cut_in_half(&names.prefix, pane.width / 2));
    let legend = format!(" {PREFIX_MARK} = {prefix} ");
    let symbol = |x, y| buf.cell((x, y)).map_or("", ratatui::buffer::Cell::symbol);
    let left = (pane.x..first.x).rfind(|x| symbol(*x, first.y) == "│").unwrap_or(pane.x);
    let is_free = |at: &Position| (at.x..at.x.saturating_add(width(&legend))).all(|x| symbol(x, at.y) == "─");
    let mut places = (first.y..pane.bottom()).map(|y| Position::new(left + 1, y));
    if let Some(place) = places.find(is_free) {
        buf.set_string(place.x, place.y, legend, ratatui::style::Style::reset().patch(theme.text));
    }
}

/// Shortens a name, or the name in a title, and keeps what tells it apart from the host's other topics.
pub(crate) fn cut_middle(text: &str, room: u16) -> String {
    shorten(text, room, &[])
}

/// Shortens text in the middle, because partitions and files differ at the end of their names.
fn cut_in_half(text: &str, room: u16) -> String {
    if width(text) <= room || room < 5 {
        return cut(text, room);
    }
    let mut left = usize::from((room - 1) / 2);
    let fits = |(_, c): &(usize, char)| {
        let rest = left.checked_sub(c.width().unwrap_or(0));
        left = rest.unwrap_or(0);
        rest.is_some()
    };
    let start = text.char_indices().rev().take_while(fits).last();
    let tail = text.split_at(start.map_or(text.len(), |(at, _)| at)).1;
    format!("{}{tail}", cut(text, room - width(tail)))
}

/// Shortens the longest word of `text`, and keeps where it differs from the host's topics and from the sorted `neighbors`.
pub(super) fn shorten(text: &str, room: u16, neighbors: &[String]) -> String {
    let excess = width(text).saturating_sub(room);
    let name = text.split(' ').max_by_key(|word| word.len()).unwrap_or(text);
    let name_room = width(name).saturating_sub(excess);
    if excess == 0 || name_room < MIN_WIDTH {
        return cut_in_half(text, room);
    }
    let is_abbreviated = name.starts_with(PREFIX_MARK);
    let mut places =
        NAMES.with_borrow(|names| differences(name, if is_abbreviated { &names.abbreviated } else { &names.topics }));
    places.extend(differences(name, neighbors));
    // A cut in the middle is enough unless it hits a word that differs. Both ends always stay.
    let end = usize::from((name_room - 1) / 2);
    let middle = end..name.len().saturating_sub(end);
    let mut words = parts(name, |character| !character.is_alphanumeric());
    words.retain(|word| word.end >= middle.start && word.start < middle.end);
    let hits_difference =
        words.iter().any(|word| places.range(word.start.max(middle.start)..=word.end).next().is_some());
    let short =
        if hits_difference || is_abbreviated { keep(name, &places, name_room) } else { cut_in_half(name, name_room) };
    text.replacen(name, &short, 1)
}

/// Returns each byte position at which one of the sorted `others` first differs from `name`.
fn differences(name: &str, mut others: &[String]) -> BTreeSet<usize> {
    let mut places = BTreeSet::new();
    for (at, byte) in name.bytes().enumerate() {
        let start = others.partition_point(|other| other.as_bytes().get(at) < Some(&byte));
        let end = others.partition_point(|other| other.as_bytes().get(at) <= Some(&byte));
        places.extend((end - start < others.len()).then_some(at));
        others = others.get(start..end).unwrap_or_default();
    }
    places
}

/// Keeps the characters at `places`, and then as much around them as fits: their words, their dotted parts, and other words.
fn keep(name: &str, places: &BTreeSet<usize>, room: u16) -> String {
    let words = parts(name, |character| !character.is_alphanumeric());
    let dotted = parts(name, |character| matches!(character, '.' | '/'));
    let letters: Vec<_> = name.char_indices().map(|(at, letter)| at..at + letter.len_utf8()).collect();
    // The last word is the number of a partition, or the state of its dir. The latest difference is that from the most similar name.
    let mut wanted = Vec::from_iter(words.last().filter(|word| word.len() <= "delete".len()).cloned());
    wanted.extend(name.starts_with(PREFIX_MARK).then_some(0..2));
    for units in [&letters, &words, &dotted] {
        let holder = |at: &usize| units.iter().find(|unit| unit.end > *at).cloned();
        wanted.extend(places.iter().rev().filter_map(holder));
    }
    // A first word that does not fit is kept as far as possible.
    let first_end = words.first().map_or(0, |word| word.end);
    let starts = letters.iter().take_while(|letter| letter.end < first_end).chain(&words);
    wanted.extend(starts.map(|part| 0..part.end));
    wanted.extend(words.iter().rev().map(|word| word.start..name.len()));
    let mut kept = vec![false; name.len()];
    for range in wanted {
        let mut more = kept.clone();
        more.get_mut(range).unwrap_or_default().fill(true);
        if width(&elided(name, &more)) <= room {
            kept = more;
        }
    }
    elided(name, &kept)
}

/// Returns the byte ranges between the separators.
fn parts(name: &str, is_separator: fn(char) -> bool) -> Vec<Range<usize>> {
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
        assert_eq!(without_prefix("prod.eu-west-10.raw-0", "prod.eu-west-1"), None);
    }
}
