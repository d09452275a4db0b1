//! Keeps a verdict or a plan within [`MAX_LINES`], and turns many similar items into one line.
//!
//! A command prints everything, and marks the parts that may be left out. [`FoldingWriter`] holds the text back until
//! the next flush, and then shows as many parts as fit, lowest rank first. Text without a mark is always shown.

use std::collections::HashMap;
use std::fmt::Display;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::io::{self, Write};
use std::sync::OnceLock;

use super::style::verbose;
use crate::present::partition_text::fitting_name_count;
use crate::present::text::count;
use crate::terms::Order;

const MAX_LINES: usize = 40;
/// A part of a higher rank is left out even if it would fit.
const MAX_RANK: usize = 19;

/// Begins each line that is meant for the [`FoldingWriter`], if there is one. It is random, so no name can imitate it.
static MARK: OnceLock<String> = OnceLock::new();

/// A part that may be left out, with its rank. A part inside another one adds its rank to that one's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Foldable {
    /// An entry of a list. Hidden entries are counted in a line such as `... 7 more`, and a hidden `Detail` is not.
    Item(usize),
    Detail(usize),
}

impl Foldable {
    /// Marks the whole lines that `write` prints.
    pub(crate) fn write(
        self,
        out: &mut dyn Write,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let Some((begin, end)) = self.marker_lines() else {
            return write(out);
        };
        writeln!(out, "{begin}")?;
        write(out)?;
        writeln!(out, "{end}")
    }

    /// Returns the lines before and after the part.
    pub(super) fn marker_lines(self) -> Option<(String, String)> {
        let mark = MARK.get()?;
        let begin = match self {
            Self::Item(rank) => format!("{mark}item {rank}"),
            Self::Detail(rank) => format!("{mark}detail {rank}"),
        };
        Some((begin, format!("{mark}end 0")))
    }
}

/// Shows the text so far, and reserves `lines` of the page for the rest. A plain flush begins a new page.
pub(crate) fn flush_and_reserve(out: &mut dyn Write, lines: usize) -> io::Result<()> {
    if let Some(mark) = MARK.get() {
        writeln!(out, "{mark}keep {lines}")?;
    }
    out.flush()
}

pub(in crate::cli) struct FoldingWriter<W> {
    out: W,
    /// `None` if the text is never folded.
    mark: Option<&'static str>,
    /// The text from the first mark on.
    buffer: Vec<u8>,
    lines_on_page: usize,
}

impl<W> FoldingWriter<W> {
    pub(in crate::cli) fn new(out: W, folds: bool) -> Self {
        let random = || format!("{:x}:", RandomState::new().hash_one(0));
        Self { out, mark: folds.then(|| MARK.get_or_init(random).as_str()), buffer: Vec::new(), lines_on_page: 0 }
    }
}

impl<W: Write> Write for FoldingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(mark) = self.mark else {
            return self.out.write(bytes);
        };
        let text = String::from_utf8_lossy(bytes);
        if self.buffer.is_empty() && !text.contains(mark) {
            self.lines_on_page += text.matches('\n').count();
            self.out.write_all(bytes)?;
        } else {
            self.buffer.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let buffer = std::mem::take(&mut self.buffer);
        let buffer = String::from_utf8_lossy(&buffer);
        let text = MarkedText::parse(&buffer, self.mark.unwrap_or_default());
        let lines = text.fit(MAX_LINES.saturating_sub(self.lines_on_page + text.reserved_lines.unwrap_or(0)));
        let page_continues = text.reserved_lines.is_some();
        self.lines_on_page = if page_continues { self.lines_on_page + lines.len() } else { 0 };
        self.out.write_all(lines.concat().as_bytes())?;
        self.out.flush()
    }
}

/// When a part gets its turn to be shown. A page shows all parts up to some turn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The sum of the ranks of the part and of those around it.
    rank: usize,
    position: usize,
}

const ALWAYS: Turn = Turn { rank: 0, position: 0 };
/// The rank of a part that is left out of every page.
const NEVER: usize = usize::MAX;

/// Consecutive items of one list that are left out. One line counts them.
struct HiddenItems {
    list: Turn,
    indent: usize,
    items: u64,
    /// The hidden items of an inner list just before them, which the same line counts.
    inner_items: u64,
}

struct MarkedLine<'a> {
    text: &'a str,
    turn: Turn,
    /// Set on the first line of an `Item`. It is the turn of the part around the item, which identifies its list.
    list: Option<Turn>,
}

#[derive(Default)]
struct MarkedText<'a> {
    lines: Vec<MarkedLine<'a>>,
    reserved_lines: Option<usize>,
}

impl<'a> MarkedText<'a> {
    /// Gives each line the turn of the innermost marked part around it, and removes the marks.
    fn parse(all: &'a str, mark: &str) -> Self {
        let mut parsed = Self::default();
        let mut open_parts = Vec::<Turn>::new();
        let mut list = None;
        for (position, text) in all.split_inclusive('\n').enumerate() {
            let turn = open_parts.last().copied().unwrap_or(ALWAYS);
            let words = text.strip_prefix(mark).and_then(|rest| rest.trim_end().split_once(' '));
            match words.map(|(kind, number)| (kind, number.parse().unwrap_or(NEVER))) {
                None => parsed.lines.push(MarkedLine { text, turn, list: list.take() }),
                Some(("keep", lines)) => parsed.reserved_lines = Some(lines),
                Some(("end", _)) => {
                    open_parts.pop();
                    list = None;
                }
                Some((kind, rank)) => {
                    let rank = if rank > MAX_RANK { NEVER } else { rank };
                    open_parts.push(Turn { rank: turn.rank.saturating_add(rank), position: position + 1 });
                    list = list.or((kind == "item").then_some(turn));
                }
            }
        }
        parsed
    }

    /// Returns the fullest text that has at most `max` lines, or else the shortest one.
    fn fit(&self, max: usize) -> Vec<String> {
        let mut turns: Vec<Turn> = self.lines.iter().map(|line| line.turn).filter(|turn| turn.rank != NEVER).collect();
        turns.order_by_key(|turn| *turn);
        // There is one entry for each line, so no later turn can fit.
        turns.truncate(max);
        turns.dedup();
        let mut texts = turns.into_iter().rev().map(|last| self.page_up_to(last));
        texts.find(|lines| lines.len() <= max).unwrap_or_else(|| self.page_up_to(ALWAYS))
    }

    /// Returns the lines whose turn is not after `until`, and those that say what is left out.
    ///
    /// Each run of hidden items becomes one line such as `... 7 more (--verbose)`. If only details are hidden, one line
    /// points to `--verbose`.
    fn page_up_to(&self, until: Turn) -> Vec<String> {
        let mut page: Vec<String> = Vec::new();
        let mut current_run: Option<HiddenItems> = None;
        let mut last_gap = None;
        let mut has_count_line = false;
        for line in &self.lines {
            if line.turn <= until {
                page.push(line.text.to_owned());
                current_run = None;
                continue;
            }
            last_gap = Some(page.len());
            // An item is counted at its first line, and only if the part around its list is shown.
            let Some(list) = line.list.filter(|turn| *turn <= until) else {
                continue;
            };
            let indent = line.text.len() - line.text.trim_start_matches(' ').len();
            // A run that continues replaces its count, which is the last line of the page.
            let run = match current_run.take() {
                Some(run) if run.list == list => {
                    page.pop();
                    HiddenItems { items: run.items + 1, ..run }
                }
                Some(inner) if inner.indent > indent => {
                    page.pop();
                    HiddenItems { list, indent, items: 1, inner_items: inner.inner_items + inner.items }
                }
                _ => HiddenItems { list, indent, items: 1, inner_items: 0 },
            };
            let inner = match run.inner_items {
                0 => String::new(),
                more => format!("{} more of this entry, then ", count(more)),
            };
            page.push(format!("{}... {inner}{} more (--verbose)\n", " ".repeat(run.indent), count(run.items)));
            current_run = Some(run);
            has_count_line = true;
        }
        if !has_count_line && let Some(gap) = last_gap {
            let rest_of_paragraph = page.iter().skip(gap).take_while(|line| *line != "\n").count();
            page.insert(gap + rest_of_paragraph, "--verbose shows more details.\n".to_owned());
        }
        page
    }
}

/// Groups items by a key. Groups and their items keep the order in which they first appear.
pub(crate) fn group_by<T, K: Eq + Hash + Clone>(
    items: impl IntoIterator<Item = T>,
    key_of: impl Fn(&T) -> K,
) -> Vec<(K, Vec<T>)> {
    let mut indexes = HashMap::new();
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for item in items {
        let key = key_of(&item);
        let index = *indexes.entry(key.clone()).or_insert(groups.len());
        match groups.get_mut(index) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

/// Lists the first `max` names and counts the rest: "a-0, a-1 and 7 more". With `--verbose`, lists all of them.
pub(crate) fn abridged_list(names: impl IntoIterator<Item = impl Display>, max: usize) -> String {
    let mut names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    let fitting = if verbose() { names.len() } else { fitting_name_count(&names, max) };
    match names.drain(fitting..).count() {
        0 => names.join(", "),
        rest => format!("{} and {} more", names.join(", "), count(rest as u64)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_ranks_are_left_out_first_and_counted() {
        let text =
            "top\n#item 0\n a\n#detail 9\n x\n y\n#end 0\n#end 0\n#item 2\n b\n#end 0\n#item 1\n c\n#end 0\n\nnext\n";
        let fit = |max| MarkedText::parse(text, "#").fit(max).concat();
        assert_eq!(fit(8), "top\n a\n x\n y\n b\n c\n\nnext\n");
        assert_eq!(fit(7), "top\n a\n b\n c\n--verbose shows more details.\n\nnext\n");
        assert_eq!(fit(5), "top\n a\n ... 2 more (--verbose)\n\nnext\n");
        assert_eq!(fit(0), "top\n ... 3 more (--verbose)\n\nnext\n");
    }

    #[test]
    fn groups_keep_their_order() {
        let groups = group_by([3, 2, 5, 4], |number| number % 2);
        assert_eq!(groups, [(1, vec![3, 5]), (0, vec![2, 4])]);
    }

    #[test]
    fn a_long_list_counts_the_rest() {
        assert_eq!(abridged_list(["a", "b"], 2), "a, b");
        assert_eq!(abridged_list(["a", "b", "c", "d"], 2), "a, b and 2 more");
    }
}
