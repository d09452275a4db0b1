//! The keys of single panes.

use crossterm::event::KeyCode::{BackTab, Char, Down, Enter, Esc, Tab, Up};

use super::{Binding, act, binding};
use crate::app::action::Action;
use crate::app::state::MapScale;

// The keys of every table that can be sorted.
const NEXT_COLUMN: Binding = binding(&[Char('>')], ">", "Sort by the next column", act(Action::SortBeside(1)));
const PREVIOUS_COLUMN: Binding = binding(&[Char('<')], "<", "Sort by the previous column", act(Action::SortBeside(-1)));
const REVERSE_ORDER: Binding = binding(&[Char('o')], "o", "Reverse the order", act(Action::TurnOrder));
pub(crate) static SORT: [Binding; 3] = [NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER];
const QUERY_BROKERS: Binding = binding(&[Char('r')], "r", "Query the brokers now", act(Action::Refresh));

/// Keys of the table of partitions.
pub static TABLE: [Binding; 7] = [
    binding(&[Enter], "Enter", "Show the findings and segments of the partition", act(Action::Enter)),
    binding(&[Char(' ')], "Space", "Mark or unmark the partition", act(Action::ToggleMark)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[Esc], "Esc", "Clear the filter, or go back to the overview", act(Action::Back)),
];

/// Keys of the segments pane.
pub static SEGMENTS: [Binding; 6] = [
    binding(&[Enter], "Enter", "Open the topic, the partition or the segment", act(Action::Enter)),
    binding(&[Char('b')], "b", "Scale the map by bytes", act(Action::SetScale(MapScale::Bytes))),
    binding(&[Char('e')], "e", "Show the topic's settings and their sources", act(Action::OpenSettings)),
    binding(&[Char('t')], "t", "Scale the map by time", act(Action::SetScale(MapScale::Time))),
    binding(&[Char('w')], "w", "Try other retention limits", act(Action::OpenWhatIf)),
    binding(&[Esc], "Esc", "Go back", act(Action::Back)),
];

/// Keys of the whole cluster's log dirs.
pub static CLUSTER_VOLUMES: [Binding; 3] = [
    binding(&[Char('v')], "v", "Show this host's volumes", act(Action::ClusterVolumes)),
    binding(&[Char('/')], "/", "Filter by dir, state or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

/// Keys of the volumes pane.
pub static VOLUMES: [Binding; 9] = [
    binding(&[Enter], "Enter", "Drill down to topics, partitions and files", act(Action::Enter)),
    binding(&[Char('f')], "f", "Free disk space", act(Action::FreeSpace { target: None, dir: None })),
    binding(&[Char(' ')], "Space", "Mark or unmark the row; F deletes marked rows first", act(Action::ToggleMark)),
    binding(&[Char('v')], "v", "Show the log dirs of the whole cluster", act(Action::ClusterVolumes)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[Esc], "Esc", "Clear the filter, or go up one level", act(Action::Back)),
];

/// Keys of the table of replicas.
pub static REPLICAS: [Binding; 6] = [
    binding(&[Char('v')], "v", "Show all replicas, this broker's followers or its leaders", act(Action::NextScope)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by partition or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

/// Keys of an open partition.
pub static DETAIL: [Binding; 1] = [binding(&[Esc], "Esc", "Go back to the table", act(Action::Back))];

/// Keys of the overview.
pub static OVERVIEW: [Binding; 1] = [binding(&[Enter], "Enter", "Open the focused pane", act(Action::Enter))];

/// The keys that move the focus of the overview.
pub(crate) static FOCUS: [Binding; 2] = [
    binding(&[Tab, Down], "Tab ↓", "Focus the next pane", act(Action::BesidePane(1))),
    binding(&[BackTab, Up], "Shift-Tab ↑", "Focus the previous pane", act(Action::BesidePane(-1))),
];

/// Keys of the mirror pane.
pub static MIRROR: [Binding; 7] = [
    binding(&[Enter], "Enter", "Open the selected row", act(Action::Enter)),
    binding(&[Esc], "Esc", "Go back", act(Action::Back)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[Char('r')], "r", "Read the topics of MirrorMaker 2 again", act(Action::Refresh)),
];
