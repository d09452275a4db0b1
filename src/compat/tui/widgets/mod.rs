//! Widgets for programs that use the library. krescue's own panes are built from `kit`.

mod bar;
mod boot_threads;
mod dir_rows;
mod list_box;
mod log_table;
mod sortable_table;

pub use bar::bar;
pub use boot_threads::{boot_threads, boot_threads_height};
pub use dir_rows::{dir_rows, dir_rows_height};
pub use list_box::{ListBox, Overflow, Placement};
pub use log_table::log_table;
pub use sortable_table::{Align, Cell, Column, Cursor, Mark, SortableTable, TableRow};

#[doc(hidden)]
pub use list_box::{Overflow as Long, Placement as Place};
