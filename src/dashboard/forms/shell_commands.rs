//! `c` shows the shell commands that do what the screen shows, to paste into a script or a ticket.

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::{close, push, replace, shift};
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{BACK, Dialog, DialogPlacement, KeyHint, Theme, row_mark};
use crate::dashboard::operation::rules::repair_choices;
use crate::dashboard::panes::mirror::state::{MirrorPage, MirrorRow};
use crate::dashboard::panes::recovery::state::detail::DetailItem;
use crate::dashboard::query::Query;
use crate::dashboard::state::State;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::ShownPlan;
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
    copy(&page, effects);
    push(state, Overlay::Commands(page), &mut Effects::default());
}

fn copy(page: &CommandsPage, effects: &mut Effects) {
    if let Some((_, command)) = page.commands.get(page.selected) {
        common::ask(Query::Copy(command.clone()), effects);
    }
}

pub(crate) fn on_action(state: &mut State, mut page: CommandsPage, action: &Action, effects: &mut Effects) {
    match action {
        Action::Enter | Action::Choose('c') => close(state),
        Action::OpenCommand => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        Action::Choose('M') => state.follow_with(Action::ToggleMouse),
        Action::MoveBy(_) | Action::First | Action::Last => {
            shift(&mut page.selected, action, page.commands.len());
            copy(&page, effects);
            replace(state, Overlay::Commands(page));
        }
        _ => {}
    }
}

pub(crate) fn commands(page: &CommandsPage, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("", 0);
    dialog.anchor = DialogPlacement::Bare;
    for (index, (heading, command)) in page.commands.iter().enumerate() {
        if let Some(heading) = heading {
            dialog.body.text(heading, theme.dim);
        }
        let (_, style) = row_mark(index == page.selected, theme);
        if index == page.selected {
            dialog.keep_visible = Some(dialog.body.len());
        }
        let step = index.cast_signed() - page.selected.cast_signed();
        dialog.body.text(command, style).clickable(ClickTarget::Act(Action::MoveBy(step)));
    }
    let text = "The highlighted command is on the clipboard, if the terminal allows that.";
    dialog.pinned.text(text, theme.text);
    dialog.keys.extend((page.commands.len() > 1).then_some(KeyHint::new("↑↓", "Copy another")));
    dialog.keys.extend([KeyHint::new("M", "Mouse off or on"), BACK]);
    dialog
}

/// Returns a `krescue` command for the open broker.
fn command(state: &State, arguments: &[&str]) -> String {
    let flags = state.shown().broker.iter().flat_map(|broker| &broker.flags);
    CommandLine::text_of(flags.map(String::as_str).chain(arguments.iter().copied()))
}

pub(crate) fn plan_command(state: &State, shown: &ShownPlan) -> String {
    let start = match &state.view.dialogs.facts_of(shown).arguments {
        Some(arguments) => CommandLine::text_of(arguments),
        None => format!("{} {}", command(state, &[]), command_of(&shown.plan).arguments_text()),
    };
    format!("{start} --apply --yes {}", short_hash(&shown.hash))
}

/// Returns the commands for this screen. A line that starts with `#` is a heading.
pub(crate) fn lines(state: &State) -> Vec<String> {
    let line = |words: &[&str]| command(state, words);
    let world = state.shown();
    let mut lines = Vec::new();
    if let Some(viewer) = &state.view.viewer {
        let dir = &viewer.partition.log_dir.join(&viewer.partition.name);
        let from = viewer.selected().map_or(0, |entry| entry.first.0);
        lines.push("# Print these records".to_owned());
        lines.push(CommandLine::export().target(dir).from_offset(from).to_string());
    }
    if state.view.pane == PaneId::Segments {
        lines.extend(segment_lines(state, &line));
    }
    if state.view.pane == PaneId::Mirror {
        lines.extend(mirror_lines(state));
    }
    if let Some(row) = selection::selected_partition(state) {
        let choices = repair_choices(state, row).into_iter();
        let available: Vec<_> = choices.filter(|(_, why_not)| why_not.is_none()).collect();
        if !available.is_empty() {
            lines.push("# Plan a repair of the selected partition".to_owned());
        }
        for (option, _) in available {
            let decision = format!("{}={}", row.dir_name, option_name(option));
            lines.push(line(&["recover", "--partition", &row.dir_name, "--decide", &decision]));
        }
        if let Some(detail) = &state.view.detail
            && detail.log == row.id
            && let Some((path, _)) = detail.place(world)
        {
            lines.push("# Dump the selected file".to_owned());
            let path = path.display().to_string();
            lines.push(CommandLine::dump().file(std::path::Path::new(&path)).to_string());
            if matches!(detail.selected(world), Some(DetailItem::Segment(_))) {
                let path = shell::quote(&path);
                lines.push(format!("kafka-dump-log.sh --files {path} --deep-iteration"));
            }
        }
    }
    let heading = "# Inspect, without changing anything".to_owned();
    lines.extend([heading, line(&["scan"]), line(&["recover"])]);
    if let Some(broker) = &world.broker
        && let Some(supervisor) = &broker.supervisor
    {
        lines.push(format!("# Keep {} stopped during a change", supervisor.name));
        lines.push(supervisor.hold.clone());
        lines.push("# Allow it to start afterward".to_owned());
        lines.push(supervisor.release.clone());
    }
    if let Some(shown) = world.plan.as_ref().filter(|shown| !shown.applied) {
        lines.push("# Apply the newest plan".to_owned());
        lines.push(plan_command(state, shown));
    }
    if let Some(WorkKind::Apply { job, .. }) = world.work.as_ref().map(|w| &w.kind) {
        lines.push("# Follow or stop the job".to_owned());
        lines.push(CommandLine::jobs().to_string());
        lines.push(CommandLine::stop().job(job).to_string());
    }
    lines
}

/// Returns the commands for the Segments pane and its previewed limits.
fn segment_lines(state: &State, line: &dyn Fn(&[&str]) -> String) -> Vec<String> {
    let view = &state.view.segments;
    let values = view.tried_limits().to_string();
    let mut words = vec!["segments"];
    words.extend(view.open.as_ref().map(|(_, name)| name.as_str()));
    if !values.is_empty() {
        words.extend(["--what-if", &values]);
    }
    let mut lines = vec!["# List these segments".to_owned(), line(&words)];
    let scope = state.shown().retention.as_ref().map(|facts| view.scope(facts));
    if let Some(CleanupGoal::Shorten { names, .. }) = operation::rules::tried(state) {
        let mut words = vec!["cleanup", "--past-retention"];
        let names: Vec<String> = match &scope {
            // `a-1` would select a topic of that name.
            Some(WhatIfScope::Partition(partition)) => vec![format!("{}:{}", partition.topic, partition.partition)],
            _ => names.iter().map(|name| shell::name_argument(name)).collect(),
        };
        words.extend(names.iter().map(String::as_str));
        words.extend(["--what-if", &values]);
        lines.push("# Delete by these limits while the broker is stopped".to_owned());
        lines.push(line(&words));
    }
    if values.is_empty() {
        return lines;
    }
    let entity = match scope {
        Some(WhatIfScope::Partition(partition)) => Some(partition.topic),
        Some(WhatIfScope::Topic(topic)) => Some(topic),
        _ => None,
    };
    for topic in entity.iter().chain(view.more_topics()) {
        let entity = format!("topics {}", shell::quote_option("--entity-name", topic));
        lines.push("# Set these limits for the whole topic on the running cluster".to_owned());
        lines.push(format!(
            "kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type {entity} --add-config {values}",
            values = shell::quote_display(&values)
        ));
    }
    lines
}

/// Returns the commands for the Mirror pane and its selected flow.
fn mirror_lines(state: &State) -> Vec<String> {
    let Some(Ok(world)) = &state.shown().mirror else {
        return vec![];
    };
    let line = |words: &[&str]| {
        let words = ["mirror"].iter().chain(words).copied();
        let sources = world.words.iter().map(String::as_str);
        CommandLine::text_of(words.chain(sources))
    };
    let mut lines = vec!["# Inspect MirrorMaker 2".to_owned(), line(&["flows", "--partitions"]), line(&["lint"])];
    let flow = match &state.view.mirror.page {
        MirrorPage::Flows => match state.view.mirror.selected() {
            Some(MirrorRow::Flow(name)) => Some(name.to_string()),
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
