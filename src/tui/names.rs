//! Shortens a long name so that it keeps what tells it apart from similar ones.
//!
//! ```text
//! prod.eu-west-1.payments.tenant-007.state-changed.avro.v1-3    prod…tenant-007…v1-3
//! prod.eu-west-1.payments.tenant-017.state-changed.avro.v2-3    prod…tenant-017…v2-3
//! ```

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use super::canvas::{cut_in_half, width};

/// A name within a longer text is not shortened below this width.
const MIN_WIDTH: u16 = 12;

thread_local! {
    /// The sorted topics of the host that this thread draws. The public `Pane` trait has no way to pass them down.
    static TOPICS: RefCell<Arc<Vec<String>>> = RefCell::default();
}

/// Sets the topics with which every name is compared.
pub(super) fn set_topics(sorted: &Arc<Vec<String>>) {
    TOPICS.set(Arc::clone(sorted));
}

/// Shortens the longest word of `text`, and keeps where it differs from the host's topics and from the sorted `neighbors`.
pub(super) fn shorten(text: &str, room: u16, neighbors: &[String]) -> String {
    let excess = width(text).saturating_sub(room);
    let name = text.split(' ').max_by_key(|it| it.len()).unwrap_or(text);
    let name_room = width(name).saturating_sub(excess);
    if excess == 0 || name_room < MIN_WIDTH {
        return cut_in_half(text, room);
    }
    let mut places = TOPICS.with_borrow(|topics| differences(name, topics));
    places.extend(differences(name, neighbors));
    // A cut in the middle is enough unless it hits a word that differs. Both ends always stay.
    let end = usize::from((name_room - 1) / 2);
    let middle = end..name.len().saturating_sub(end);
    let mut words = parts(name, |it| !it.is_alphanumeric());
    words.retain(|it| it.end >= middle.start && it.start < middle.end);
    let short = if words.iter().any(|it| places.range(it.start.max(middle.start)..=it.end).next().is_some()) {
        keep(name, &places, name_room)
    } else {
        cut_in_half(name, name_room)
    };
    text.replacen(name, &short, 1)
}

/// Returns each byte position at which one of the sorted `others` first differs from `name`.
fn differences(name: &str, mut others: &[String]) -> BTreeSet<usize> {
    let mut places = BTreeSet::new();
    for (at, byte) in name.bytes().enumerate() {
        let start = others.partition_point(|it| it.as_bytes().get(at) < Some(&byte));
        let end = others.partition_point(|it| it.as_bytes().get(at) <= Some(&byte));
        places.extend((end - start < others.len()).then_some(at));
        others = others.get(start..end).unwrap_or_default();
    }
    places
}

/// Keeps the characters at `places`, and then as much around them as fits: their words, their dotted parts, and other words.
fn keep(name: &str, places: &BTreeSet<usize>, room: u16) -> String {
    let words = parts(name, |it| !it.is_alphanumeric());
    let dotted = parts(name, |it| matches!(it, '.' | '/'));
    let letters: Vec<_> = name.char_indices().map(|(at, it)| at..at + it.len_utf8()).collect();
    // The last word is the number of a partition, or the state of its dir. The latest difference is that from the most similar name.
    let mut wanted = Vec::from_iter(words.last().filter(|it| it.len() <= "delete".len()).cloned());
    for units in [&letters, &words, &dotted] {
        let holder = |at: &usize| units.iter().find(|it| it.end > *at).cloned();
        wanted.extend(places.iter().rev().filter_map(holder));
    }
    // A first word that does not fit is kept as far as possible.
    let first_end = words.first().map_or(0, |it| it.end);
    let starts = letters.iter().take_while(|it| it.end < first_end).chain(&words);
    wanted.extend(starts.map(|it| 0..it.end));
    wanted.extend(words.iter().rev().map(|it| it.start..name.len()));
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
    ranges.filter(|it| !it.is_empty()).collect()
}

/// Replaces each run of bytes that are not kept with `…`, unless that saves nothing.
fn elided(name: &str, kept: &[bool]) -> String {
    let (mut text, mut start) = (String::new(), 0);
    for run in kept.chunk_by(|a, b| a == b) {
        let part = name.get(start..start + run.len());
        let is_shown = matches!(run, [_] | [true, ..]);
        text.push_str(part.filter(|_| is_shown).unwrap_or("…"));
        start += run.len();
    }
    text
}
