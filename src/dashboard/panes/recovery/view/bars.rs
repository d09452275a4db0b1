//! A bar for each log dir: its progress while it is read, and its results afterwards.
//!
//! ```text
//! data1  ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇·········  64%  0.78/1.21 TiB  1.40 GiB/s  4 min left  257/401 partitions
//! data2  ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▅▅▃▃  398 partitions  1.18 TiB  unclean shutdown
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::kit::view::{Cell, Column, DataTable, Row, Rows, Theme, gauge, stacked_bar};
use crate::dashboard::panes::recovery::state::digest::{Digest, Tally};
use crate::dashboard::panes::recovery::state::progress::{Activity, Fraction, Meter};
use crate::dashboard::panes::recovery::text::current_startup;
use crate::dashboard::state::logs::row::DirRow;
use crate::dashboard::state::logs::status::Status;
use crate::dashboard::state::world::World;
use crate::plan::StopState;
use crate::present::facts::Presence;
use crate::present::text;

const MIN_BAR: u16 = 10;
const MAX_BAR: u16 = 150;
/// The index of the time left among the cells of a moving bar. During a startup, only the verdict gives that time.
const TIME_LEFT: usize = 4;

/// Draws one line for each log dir. If `area` is too low for that, it draws one line for all of them.
pub(super) fn render(world: &World, digest: &Digest, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let dirs = &world.logs.dirs;
    let is_merged = dirs.len() > usize::from(area.height);
    let activity = Activity::of(world).filter(|activity| match activity {
        Activity::Startup(boot) => boot.has_logs_to_load(),
        Activity::Preflight(_) | Activity::Scan(_) | Activity::Apply(_) => true,
    });
    let is_merged = is_merged || matches!(activity, Some(Activity::Preflight(_)));
    let is_startup = matches!(activity, Some(Activity::Startup(_)));
    let row = |index: usize| {
        let dir = if !is_merged || dirs.len() == 1 { dirs.get(index) } else { None };
        let label = dir.map_or_else(|| format!("{} dirs", dirs.len()), |dir| dir.label.clone());
        let mut cells = vec![Cell::text(label, theme.title)];
        let tally = dir.and(digest.dirs.get(index)).unwrap_or(&digest.total);
        cells.extend(match (activity, dir) {
            (_, Some(dir)) if is_offline(world, dir) => {
                vec![Cell::drawn(|_| vec![Span::styled("OFFLINE", theme.danger)])]
            }
            (None, Some(dir)) if dir.stop.is_none() && tally.partitions == 0 => {
                vec![Cell::drawn(|_| vec![Span::styled("unreadable", theme.warn)])]
            }
            (Some(activity), _) => {
                let mut meter = if !is_merged && let Some(dir) = dir {
                    activity.dir(dir).unwrap_or_default()
                } else {
                    activity.total()
                };
                // A scan also counts the metadata log, which is no partition on screen.
                if let (Activity::Scan(_), Some(items)) = (activity, &mut meter.items)
                    && items.total == tally.partitions + 1
                {
                    (items.done, items.total) = (items.done.min(tally.partitions), tally.partitions);
                }
                let mut cells = moving(meter, theme);
                if is_startup {
                    cells.remove(TIME_LEFT);
                }
                cells
            }
            (None, _) => still(tally, shutdown(world, dir), theme),
        });
        Row::new(cells)
    };
    let mut columns = vec![Column::name(""), Column::flexible("", MIN_BAR, MAX_BAR)];
    // A bar keeps a useful length, so the columns are chosen by the width and not by what still fits.
    let orders: &[u8] = match (activity, area.width) {
        (Some(_), ..60) => &[0, 1, 2],
        (Some(_), 90..) if !is_startup => &[0, 1, 2, 3, 4],
        (Some(_), _) => &[0, 1, 2, 3],
        (None, 70..) if has_odd_dir(world) => &[1, 0, 2],
        (None, _) => &[1, 0],
    };
    columns.extend(orders.iter().map(|&order| Column::number("").optional(order)));
    let rows =
        Rows { columns: &columns, len: if is_merged { dirs.len().min(1) } else { dirs.len() }, cursor: None, row };
    DataTable::default().render(&rows, theme, area, buf);
}

/// Checks whether the bars would be empty, because the running broker's partitions have no results.
pub(super) fn show_nothing(world: &World, digest: &Digest) -> bool {
    let is_unscanned = digest.total.count(Status::NotScanned) == digest.total.partitions;
    world.is_live() && is_unscanned && Activity::of(world).is_none() && !has_odd_dir(world)
}

/// Checks whether the log dirs were left in different states. The header shows a state that all share.
fn has_odd_dir(world: &World) -> bool {
    let dirs = &world.logs.dirs;
    let first = shutdown(world, dirs.first());
    dirs.iter().any(|dir| dir.stop.is_none() || world.is_offline(&dir.path) || shutdown(world, Some(dir)) != first)
}

fn is_offline(world: &World, dir: &DirRow) -> bool {
    let report = current_startup(world).and_then(|boot| boot.dir(dir));
    report.is_some_and(|report| report.offline)
}

/// Returns how the broker left a log dir. A running broker has no shutdown marker, so its absence means nothing then.
fn shutdown(world: &World, dir: Option<&DirRow>) -> &'static str {
    match (world.presence(), dir.map(|dir| dir.stop)) {
        _ if dir.is_some_and(|dir| world.is_offline(&dir.path)) => "offline",
        (Some(Presence::Running { .. }), _) => "in use",
        _ if dir.is_some_and(|dir| world.logs.has_own_marker(&dir.path)) => "recovered",
        (_, Some(Some(StopState::Clean))) => "clean shutdown",
        (_, Some(Some(StopState::Unclean))) => "unclean shutdown",
        (_, Some(None)) => "unreadable",
        (_, None) => "",
    }
}

/// The cells have a fixed minimum width, so that the bar does not change its length with the numbers.
fn moving(meter: Meter, theme: &Theme) -> Vec<Cell<'_>> {
    let Fraction { done, total } = meter.fraction().unwrap_or(Fraction { done: 0, total: 0 });
    let is_done = total > 0 && done == total;
    let style = if is_done { theme.good } else { theme.busy };
    let cell =
        |text: Option<String>, width: usize| Cell::text(format!("{:>width$}", text.unwrap_or_default()), theme.text);
    let digits = meter.items.map_or(0, |items| items.total.to_string().len()).max(2);
    let left = meter.seconds_left.map(|seconds| format!("{} left", text::duration(seconds)));
    // The figure next to the percentage is the one that it is computed from.
    let items = meter.items.map(|items| format!("{}/{}", items.done, items.total));
    let (amount, partitions) = match meter.bytes {
        Some(bytes) => (Some(text::bytes_of(bytes.done, bytes.total)), items),
        None => (items, None),
    };
    vec![
        Cell::drawn(move |width| gauge(done, total, width, style, theme)),
        cell(text::percent(done, total).map(|percent| format!("{percent}%")), 4),
        cell(amount, 13),
        cell(meter.rate.map(text::rate), 10),
        cell(left.or(is_done.then(|| "done".to_owned())), 15),
        cell(partitions.map(|count| format!("{count} partitions")), 2 * digits + 12),
    ]
}

fn still<'a>(tally: &Tally, shutdown: &'static str, theme: &'a Theme) -> Vec<Cell<'a>> {
    let unread = [Status::Waiting, Status::NotScanned, Status::Skipped];
    let unread: u64 = unread.into_iter().map(|status| tally.count(status)).sum();
    let healthy = tally.count(Status::Ok);
    let problems = tally.problems();
    let parts = [
        (healthy, '▇', theme.good),
        (tally.partitions - healthy - problems - unread, '▅', theme.warn),
        (problems, '▃', theme.danger),
        (unread.max(u64::from(tally.partitions == 0)), '·', theme.bar_rest),
    ];
    let partitions = text::plural(tally.partitions, "partition", "partitions");
    vec![
        Cell::drawn(move |width| stacked_bar(&parts, width)),
        Cell::text(partitions, theme.text),
        Cell::text(size_text(tally), theme.text),
        Cell::text(shutdown, theme.text),
    ]
}

fn size_text(tally: &Tally) -> String {
    match (tally.lacks_bytes, tally.bytes) {
        (false, bytes) => text::bytes(bytes),
        (true, 0) => "unknown".to_owned(),
        (true, bytes) => format!(">{}", text::bytes(bytes)),
    }
}
