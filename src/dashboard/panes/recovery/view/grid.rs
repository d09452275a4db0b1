//! The partitions that have no row in the table, in columns, for the space that it leaves.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::head::lines;
use crate::dashboard::kit::minor_label;
use crate::dashboard::kit::view::canvas::put;
use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::kit::view::{Theme, names};
use crate::dashboard::state::logs::row::{LogId, LogRow};
use crate::dashboard::state::logs::status::Status;
use crate::dashboard::state::world::World;
use crate::present::text;

const USUAL_NAME: u16 = 24;
const MAX_NAME: u16 = 44;
/// The columns of a cell for its mark and gaps, and for its size.
const GAPS: u16 = 5;
const SIZE: u16 = 10;
/// From this width on, the grid shows sizes.
const WIDE: u16 = 70;
/// The names that decide the width of a cell. Later ones are shortened to it.
const MEASURED: usize = 200;

pub(super) struct Grid<'a> {
    rows: Vec<&'a LogRow>,
    /// The empty and internal partitions, which share the last line.
    minor: usize,
    name_width: u16,
}

impl<'a> Grid<'a> {
    pub(super) fn new(world: &'a World, ids: &[LogId]) -> Self {
        let all = ids.iter().filter_map(|&id| world.logs.row(id));
        let (minor, rows): (Vec<_>, Vec<_>) = all.partition(|row| row.is_minor());
        let mut widths: Vec<u16> = rows.iter().take(MEASURED).map(|row| names::listed_width(&row.dir_name)).collect();
        widths.sort_unstable();
        // A few long names, such as those of stale dirs, must not cost a column.
        let usual = widths.get(widths.len() * 2 / 3).copied().unwrap_or(0).max(USUAL_NAME);
        let name_width = widths.last().copied().unwrap_or(0).min(usual).min(MAX_NAME);
        Self { rows, minor: minor.len(), name_width }
    }

    fn cell_width(&self, width: u16) -> u16 {
        self.name_width + GAPS + if width >= WIDE { SIZE } else { 0 }
    }

    /// The last column needs no gap after it.
    fn columns(&self, width: u16) -> u16 {
        (width.saturating_add(3) / self.cell_width(width)).max(1)
    }

    pub(super) fn height(&self, width: u16) -> u16 {
        lines(self.rows.len()).div_ceil(self.columns(width)).saturating_add(u16::from(self.minor > 0))
    }

    pub(super) fn render(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let columns = self.columns(area.width);
        let cell_width = self.cell_width(area.width);
        let height = lines(self.rows.len()).div_ceil(columns).min(area.height);
        let capacity = usize::from(columns) * usize::from(height);
        let cells = (0..columns).flat_map(|x| (0..height).map(move |y| (x * cell_width, y)));
        for (index, ((x, y), row)) in cells.zip(&self.rows).enumerate() {
            if index + 1 == capacity && self.rows.len() > capacity {
                let more = format!("  and {} more", text::count((self.rows.len() + self.minor - index) as u64));
                put(buf, area, (x, y), &more, theme.text);
                return;
            }
            let (mark, style) = match row.status() {
                Status::Ok => ("✓", theme.good),
                _ => ("·", theme.dim),
            };
            put(buf, area, (x, y), mark, style);
            let place = Rect::new(area.x + x, area.y + y, cell_width, 1).intersection(area);
            clickable(place, Target::Listed(index, row.dir_name.clone()));
            put(buf, area, (x + 2, y), &names::listed(&row.dir_name, self.name_width, place), theme.text);
            if area.width >= WIDE {
                let size = format!("{:>8}", row.bytes.map_or_default(text::bytes));
                put(buf, area, (x + self.name_width + 4, y), &size, theme.text);
            }
        }
        if self.minor > 0 {
            put(buf, area, (2, height), &minor_label(self.minor as u64), theme.dim);
        }
    }
}
