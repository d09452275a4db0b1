//! Tables whose columns are as wide as their widest cell.
//!
//! A library such as `comfy-table` cannot put free text under a row, and would break the commands in a wrapped cell.

use std::borrow::Cow;
use std::io::{self, Write};

use super::escape::escape;
use super::fold::Foldable;
use super::paragraph::{paragraph_lines, width};
use super::style::{heading, options};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Align {
    /// For names and text.
    Left,
    /// For numbers.
    Right,
}

/// Rows of cells, with two spaces between columns. Cells may be styled.
///
/// If the last column is left-aligned, it wraps on a terminal and may have several lines, from `join_lines`.
#[derive(Debug)]
pub(crate) struct Table {
    aligns: Vec<Align>,
    headings: Option<Vec<String>>,
    rows: Vec<Row>,
    indent: usize,
}

#[derive(Debug)]
struct Row {
    cells: Vec<String>,
    /// Lines after the row, which do not affect the widths of the columns.
    lines_under: Vec<String>,
    fold: Option<Foldable>,
}

impl Table {
    pub(crate) fn new(columns: &[(&str, Align)]) -> Self {
        let names = columns.iter().map(|(name, _)| heading(name).to_string());
        let aligns: Vec<Align> = columns.iter().map(|(_, align)| *align).collect();
        Self { headings: Some(names.collect()), ..Self::without_headings(&aligns) }
    }

    /// Returns a table with no heading row, for a list or for labels and values.
    pub(crate) fn without_headings(aligns: &[Align]) -> Self {
        Self { aligns: aligns.to_vec(), headings: None, rows: Vec::new(), indent: 0 }
    }

    pub(crate) fn indented(self, indent: usize) -> Self {
        Self { indent, ..self }
    }

    pub(crate) fn row(&mut self, mut cells: Vec<String>) {
        for cell in &mut cells {
            if let Cow::Owned(escaped) = escape(cell) {
                *cell = escaped;
            }
        }
        self.rows.push(Row { cells, lines_under: Vec::new(), fold: None });
    }

    /// Adds a line under the last row, outside the columns.
    pub(crate) fn line_under_row(&mut self, line: String) {
        if let Some(row) = self.rows.last_mut() {
            row.lines_under.push(line);
        }
    }

    /// Lets a full page leave out the last row.
    pub(crate) fn fold_last_row(&mut self, fold: Foldable) {
        if let Some(row) = self.rows.last_mut() {
            row.fold = Some(fold);
        }
    }

    /// Writes the table, or nothing if it has no rows.
    pub(crate) fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        for line in self.lines(options().columns) {
            writeln!(out, "{line}")?;
        }
        Ok(())
    }

    /// Writes an empty line and the table, or nothing if it has no rows.
    pub(crate) fn write_section(&self, out: &mut dyn Write) -> io::Result<()> {
        if !self.rows.is_empty() {
            writeln!(out)?;
        }
        self.write(out)
    }

    fn lines(&self, terminal_width: Option<usize>) -> Vec<String> {
        if self.rows.is_empty() {
            return Vec::new();
        }
        let widest = |column: usize| {
            let rows = self.rows.iter().map(|row| &row.cells).chain(&self.headings);
            let cells = rows.filter_map(|cells| cells.get(column));
            cells.map(|cell| width(cell)).max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..self.aligns.len()).map(widest).collect();
        let mut lines = Vec::new();
        if let Some(headings) = &self.headings {
            lines.extend(self.row_lines(headings, &widths, None));
        }
        for row in &self.rows {
            let (begin, end) = row.fold.and_then(Foldable::marker_lines).unzip();
            lines.extend(begin);
            lines.extend(self.row_lines(&row.cells, &widths, terminal_width));
            for line in &row.lines_under {
                let text = line.trim_start_matches(' ');
                let indent = " ".repeat(self.indent + line.len() - text.len());
                lines.extend(paragraph_lines(&indent, text, terminal_width));
            }
            lines.extend(end);
        }
        lines
    }

    fn row_lines(&self, cells: &[String], widths: &[usize], terminal_width: Option<usize>) -> Vec<String> {
        let mut line = " ".repeat(self.indent);
        for (index, ((cell, align), widest)) in cells.iter().zip(&self.aligns).zip(widths).enumerate() {
            let padding = " ".repeat(widest.saturating_sub(width(cell)));
            match align {
                Align::Left if index + 1 == widths.len() => return paragraph_lines(&line, cell, terminal_width),
                Align::Left => line.extend([cell.as_str(), &padding, "  "]),
                Align::Right => line.extend([padding.as_str(), cell, "  "]),
            }
        }
        vec![line.trim_end().to_owned()]
    }
}

pub(crate) fn write_field_table(
    out: &mut dyn Write,
    rows: impl IntoIterator<Item = (impl Into<String>, String)>,
) -> io::Result<()> {
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    for (label, value) in rows {
        table.row(vec![label.into(), value]);
    }
    table.write(out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::output::escape::mark_as_own;

    #[test]
    fn columns_align_despite_styles_and_wide_characters() {
        let mut table = Table::new(&[("NAME", Align::Left), ("LAG", Align::Right)]);
        assert!(table.lines(None).is_empty());
        table.row(vec!["日本語".into(), "7".into()]);
        table.line_under_row("  a note that is wider than the table".into());
        table.row(vec![mark_as_own("\x1b[1ma\x1b[0m"), "1200".into()]);
        assert_eq!(
            table.lines(None),
            [
                "NAME     LAG",
                "日本語     7",
                "  a note that is wider than the table",
                mark_as_own("\x1b[1ma\x1b[0m       1200").as_str()
            ]
        );
    }

    #[test]
    fn the_last_column_wraps_under_itself() {
        let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
        let text = "The last batch is incomplete. Kafka will trim it.";
        table.row(vec!["a-0".into(), text.into()]);
        assert_eq!(table.lines(Some(40)), ["  a-0  The last batch is incomplete.", "       Kafka will trim it."]);
    }
}
