//! `c` shows the shell commands that do what the screen shows, to paste into a script or a ticket.

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::{close_form, move_cursor, push_form, store_form};
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{BACK, Dialog, DialogPlacement, KeyHint, Theme, row_mark};
use crate::dashboard::operation::rules::repair_choices;
use crate::dashboard::panes::mirror::state::{MirrorPage, MirrorRowKey};
use crate::dashboard::panes::recovery::state::detail::DetailItem;
use crate::dashboard::query::Query;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::CurrentPlan;
use crate::dashboard::update::common;
use crate::dashboard::{operation, selection};
use crate::plan::cleanup::CleanupGoal;
use crate::plan::retention::WhatIfScope;
use crate::present::command_line::{command_of, short_hash};
use crate::present::offline::repair_options::option_name;
use crate::terms::{CommandLine, shell};

/// Shell commands, of which the selected one is copied.
#[derive(Debug, Clone)]
pub(crate) struct CommandsPage {
    /// Each command, and the heading above it.
    commands: Vec<(Option<String>, String)>,
    selected: usize,
}

/// Shows the commands and copies the first. A line that starts with `#` is a heading.
///
/// Only one is copied at a time, because some of them change the host.
pub(crate) fn open_commands(state: &mut State, lines: Vec<String>, effects: &mut Effects) {
    let mut heading = None;
    let mut commands = Vec::new();
    for line in lines {
        if line.starts_with('#') {
            heading = Some(line);
        } else {
            commands.push((heading.take(), line));
        }
    }
    let page = CommandsPage { commands, selected: 0 };
    copy_selected(&page, effects);
    // The page confirms nothing, so the effect that discards keys typed ahead is dropped.
    push_form(state, Overlay::ShellCommands(page), &mut Effects::default());
}

fn copy_selected(page: &CommandsPage, effects: &mut Effects) {
    if let Some((_, command)) = page.commands.get(page.selected) {
        common::send_query(Query::CopyToClipboard(command.clone()), effects);
    }
}

/// Handles a key. The arrows select and copy another command. `M` frees the mouse, so that text can be selected.
pub(crate) fn on_action(state: &mut State, mut page: CommandsPage, action: &Action, effects: &mut Effects) {
    match action {
        Action::Enter | Action::Letter('c') => close_form(state),
        Action::OpenCommandLine => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        Action::Letter('M') => state.queue_action(Action::ToggleMouse),
        Action::MoveBy(_) | Action::MoveToFirst | Action::MoveToLast => {
            move_cursor(&mut page.selected, action, page.commands.len());
            copy_selected(&page, effects);
            store_form(state, Overlay::ShellCommands(page));
        }
        _ => {}
    }
}

pub(crate) fn dialog(page: &CommandsPage, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("", 0);
    dialog.placement = DialogPlacement::Borderless;
    for (index, (heading, command)) in page.commands.iter().enumerate() {
        if let Some(heading) = heading {
            dialog.body.text(heading, theme.dim);
        }
        let (_, style) = row_mark(index == page.selected, theme);
        if index == page.selected {
            dialog.keep_visible = Some(dialog.body.paragraph_count());
        }
        let distance = index.cast_signed() - page.selected.cast_signed();
        dialog.body.text(command, style).clickable(ClickTarget::Action(Action::MoveBy(distance)));
    }
    dialog.pinned.text("The highlighted command is on the clipboard, if the terminal allows that.", theme.text);
    dialog.keys.extend((page.commands.len() > 1).then_some(KeyHint::new("↑↓", "Copy another")));
    dialog.keys.extend([KeyHint::new("M", "Mouse off or on"), BACK]);
    dialog
}

/// Returns a `krescue` command with the flags that select the open broker.
fn krescue_command(state: &State, arguments: &[&str]) -> String {
    let flags = state.world_on_screen().broker.iter().flat_map(|broker| &broker.flags);
    CommandLine::text_of(flags.map(String::as_str).chain(arguments.iter().copied()))
}

/// Returns the command that makes this plan again and applies it.
pub(crate) fn plan_command(state: &State, shown: &CurrentPlan) -> String {
    let start = match &state.view.dialogs.facts_of(shown).arguments {
        Some(arguments) => CommandLine::text_of(arguments),
        None => format!("{} {}", krescue_command(state, &[]), command_of(&shown.plan).arguments_text()),
    };
    format!("{start} --apply --yes {}", short_hash(&shown.hash))
}

/// Returns the commands for this screen. A line that starts with `#` is a heading.
pub(crate) fn commands_for_screen(state: &State) -> Vec<String> {
    let world = state.world_on_screen();
    let mut lines = Vec::new();
    if let Some(viewer) = &state.view.record_viewer {
        let dir = &viewer.partition.log_dir.join(&viewer.partition.name);
        let from = viewer.selected_row().map_or(0, |entry| entry.first_offset.0);
        lines.push("# Print these records".to_owned());
        lines.push(CommandLine::export().target(dir).from_offset(from).to_string());
    }
    if state.view.pane == PaneId::Segments {
        lines.extend(segment_lines(state));
    }
    if state.view.pane == PaneId::Mirror {
        lines.extend(mirror_lines(state));
    }
    if let Some(row) = selection::selected_partition(state) {
        lines.extend(partition_lines(state, row));
    }
    let heading = "# Inspect, without changing anything".to_owned();
    lines.extend([heading, krescue_command(state, &["scan"]), krescue_command(state, &["recover"])]);
    if let Some(broker) = &world.broker
        && let Some(supervisor) = &broker.supervisor
    {
        lines.push(format!("# Keep {} stopped during a change", supervisor.name));
        lines.push(supervisor.hold.clone());
        lines.push("# Allow it to start afterward".to_owned());
        lines.push(supervisor.release.clone());
    }
    if let Some(shown) = world.plan.as_ref().filter(|shown| !shown.is_applied) {
        lines.push("# Apply the newest plan".to_owned());
        lines.push(plan_command(state, shown));
    }
    if let Some(WorkKind::Apply { job, .. }) = world.work.as_ref().map(|work| &work.kind) {
        lines.push("# Follow or stop the job".to_owned());
        lines.push(CommandLine::jobs().to_string());
        lines.push(CommandLine::stop().job(job).to_string());
    }
    lines
}

/// Returns the commands that repair the selected partition, and those that dump its selected file.
fn partition_lines(state: &State, row: &PartitionRow) -> Vec<String> {
    let mut lines = Vec::new();
    let choices = repair_choices(state, row).into_iter();
    let available: Vec<_> = choices.filter(|(_, why_not)| why_not.is_none()).collect();
    if !available.is_empty() {
        lines.push("# Plan a repair of the selected partition".to_owned());
    }
    for (option, _) in available {
        let decision = format!("{}={}", row.dir_name, option_name(option));
        lines.push(krescue_command(state, &["recover", "--partition", &row.dir_name, "--decide", &decision]));
    }
    if let Some(detail) = &state.view.partition_detail
        && detail.row_id == row.id
        && let Some((path, _)) = detail.selected_position(state.world_on_screen())
    {
        lines.push("# Dump the selected file".to_owned());
        let path = path.display().to_string();
        lines.push(CommandLine::dump().file(std::path::Path::new(&path)).to_string());
        if matches!(detail.selected_item(state.world_on_screen()), Some(DetailItem::Segment(_))) {
            let path = shell::quote(&path);
            lines.push(format!("kafka-dump-log.sh --files {path} --deep-iteration"));
        }
    }
    lines
}

fn segment_lines(state: &State) -> Vec<String> {
    let view = &state.view.segments;
    let limits = view.tried_limits().to_string();
    let mut words = vec!["segments"];
    words.extend(view.open_partition.as_ref().map(|(_, name)| name.as_str()));
    if !limits.is_empty() {
        words.extend(["--what-if", &limits]);
    }
    let mut lines = vec!["# List these segments".to_owned(), krescue_command(state, &words)];
    let scope = state.world_on_screen().retention.as_ref().map(|facts| view.limits_scope(facts));
    if let Some(CleanupGoal::Shorten { names, .. }) = operation::rules::previewed_cleanup(state) {
        let mut words = vec!["cleanup", "--past-retention"];
        let names: Vec<String> = match &scope {
            // `a-1` would select a topic of that name.
            Some(WhatIfScope::Partition(partition)) => vec![format!("{}:{}", partition.topic, partition.partition)],
            _ => names.iter().map(|name| shell::name_argument(name)).collect(),
        };
        words.extend(names.iter().map(String::as_str));
        words.extend(["--what-if", &limits]);
        lines.push("# Delete by these limits while the broker is stopped".to_owned());
        lines.push(krescue_command(state, &words));
    }
    if limits.is_empty() {
        return lines;
    }
    let scope_topic = match scope {
        Some(WhatIfScope::Partition(partition)) => Some(partition.topic),
        Some(WhatIfScope::Topic(topic)) => Some(topic),
        _ => None,
    };
    for topic in scope_topic.iter().chain(view.more_topics()) {
        let entity = format!("topics {}", shell::quote_option("--entity-name", topic));
        lines.push("# Set these limits for the whole topic on the running cluster".to_owned());
        lines.push(format!(
            "kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type {entity} --add-config {configs}",
            configs = shell::quote_display(&limits)
        ));
    }
    lines
}

fn mirror_lines(state: &State) -> Vec<String> {
    let Some(Ok(mirror)) = &state.world_on_screen().mirror else { return vec![] };
    let line = |words: &[&str]| {
        let words = ["mirror"].iter().chain(words).copied();
        let source_flags = mirror.command_options.iter().map(String::as_str);
        CommandLine::text_of(words.chain(source_flags))
    };
    let mut lines = vec!["# Inspect MirrorMaker 2".to_owned(), line(&["flows", "--partitions"]), line(&["lint"])];
    let flow = match &state.view.mirror.page {
        MirrorPage::Flows => match state.view.mirror.selected_key() {
            Some(MirrorRowKey::Flow(name)) => Some(name.to_string()),
            _ => None,
        },
        MirrorPage::Partitions(name) | MirrorPage::Groups(name, _) => Some(name.to_string()),
    };
    if let Some(flow) = flow {
        lines.push("# Write the failover offsets for kafka-consumer-groups.sh, and check a promotion".to_owned());
        lines.push(line(&["failover", &flow, "--csv", "positions"]));
        lines.push(line(&["promote", &flow]));
    }
    lines
}
