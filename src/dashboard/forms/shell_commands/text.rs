//! Shell commands that do what the screen shows, to paste into a script or a ticket.

use crate::dashboard::action::PaneId;
use crate::dashboard::operation::rules::repair_choices;
use crate::dashboard::panes::mirror::columns::MirrorPage;
use crate::dashboard::panes::mirror::state::MirrorRow;
use crate::dashboard::panes::recovery::state::detail::{Detail, DetailItem};
use crate::dashboard::state::State;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::ShownPlan;
use crate::dashboard::{operation, selection};
use crate::plan::retention::WhatIfScope;
use crate::present::cleanup::request::Copies;
use crate::present::command_line::command_of;
use crate::present::command_line::short_hash;
use crate::present::offline::decision::option_name;
use crate::terms::{CommandLine, shell};

/// Returns a `krescue` command for the open broker.
fn command(state: &State, arguments: &[&str]) -> String {
    let flags = state.shown().broker.iter().flat_map(|broker| &broker.flags);
    CommandLine::text_of(flags.map(String::as_str).chain(arguments.iter().copied()))
}

/// Returns the command that applies a plan.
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
            let kind = Detail::items(world, row);
            if matches!(kind.get(detail.cursor), Some(DetailItem::Segment(_))) {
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
    let (limits, _) = view.what_if.wish();
    let values = limits.to_string();
    let mut words = vec!["segments"];
    words.extend(view.open.as_ref().map(|(_, name)| name.as_str()));
    if !values.is_empty() {
        words.extend(["--what-if", &values]);
    }
    let mut lines = vec!["# List these segments".to_owned(), line(&words)];
    let scope = state.shown().retention.as_ref().map(|facts| view.scope(facts));
    if let Some(of) = operation::rules::tried(state, Copies::Kept) {
        let mut words = vec!["cleanup", "--past-retention"];
        let names: Vec<String> = match &scope {
            // `a-1` would select a topic of that name.
            Some(WhatIfScope::Partition(partition)) => vec![format!("{}:{}", partition.topic, partition.partition)],
            _ => of.names.iter().map(|name| shell::name_argument(name)).collect(),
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
