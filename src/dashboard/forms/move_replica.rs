//! The form that moves a replica to another log dir of its broker.

use std::cmp::Reverse;
use std::path::Path;

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::forms::stack;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CANCEL, CHOOSE, Dialog, KeyHint, Theme, fit_to_width, row_mark};
use crate::dashboard::operation::admin::is_own_broker_stopped;
use crate::dashboard::panes::volumes::state::report_row_of;
use crate::dashboard::selection::find_partition;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::DirRow;
use crate::observe::cluster::BrokerDirState;
use crate::plan::AdminRequest;
use crate::present::offline::request::Request;
use crate::present::text;
use crate::terms::{Offset, Order, TopicPartition};

/// The columns of the cursor and of the free space.
const FIXED_WIDTH: usize = 14;

/// The replica to move, and the log dirs that it can go to.
#[derive(Debug, Clone)]
pub(crate) struct MoveForm {
    partition: TopicPartition,
    broker: i32,
    /// Whether krescue moves the files itself, because the broker is stopped.
    is_offline: bool,
    /// The first corrupt offset that a scan has found, if the broker is to copy the replica.
    corrupt_at: Option<Offset>,
    from: String,
    bytes: Option<u64>,
    /// The other log dirs, the one with the most free space first.
    targets: Vec<MoveTarget>,
    selected: usize,
}

#[derive(Debug, Clone)]
struct MoveTarget {
    dir: String,
    free: Option<u64>,
}

struct Placement<'a> {
    dir: &'a Path,
    bytes: Option<u64>,
    log_dirs: Vec<MoveTarget>,
}

/// Opens the form, or explains why the replica cannot move. It warns of a known corrupt batch if the running broker is
/// to copy the replica, because Kafka cannot copy past it.
pub(crate) fn open(state: &mut State, partition: TopicPartition, broker: i32) {
    const TITLE: &str = "Cannot move now";
    let is_offline = is_own_broker_stopped(state);
    let placement =
        if is_offline { placement_on_disk(state, &partition) } else { reported_placement(state, &partition, broker) };
    let Some(Placement { dir, bytes, log_dirs: mut targets }) = placement else {
        let why = format!("No log dir of broker {broker} is known to hold {partition}.");
        return stack::show_explanation(state, TITLE, vec![why]);
    };
    let from = dir.display().to_string();
    targets.retain(|target| Path::new(&target.dir) != dir);
    targets.order_by_key(|target| Reverse(target.free));
    if targets.is_empty() {
        return stack::show_explanation(
            state,
            TITLE,
            vec![format!("Broker {broker} has no other log dir that is online.")],
        );
    }
    let is_served_here = !is_offline && state.world.broker.as_ref().is_some_and(|here| here.node_id == Some(broker));
    let row = find_partition(&partition.to_string(), state).and_then(|id| state.world.logs.row(id));
    // The findings describe this host's files, so they say nothing about another broker's replica.
    let findings = row.iter().flat_map(|row| &row.findings);
    let mut unrepaired = findings.filter(|finding| is_served_here && finding.survives_startup());
    let corrupt_at = unrepaired.find_map(|finding| Some(finding.damage?.first_offset));
    let form = MoveForm { partition, broker, is_offline, corrupt_at, from, bytes, targets, selected: 0 };
    stack::open_form_alone(state, Overlay::MoveReplica(form));
}

fn placement_on_disk<'a>(state: &'a State, partition: &TopicPartition) -> Option<Placement<'a>> {
    let logs = &state.world.logs;
    let volumes = state.world.volumes.as_ref();
    let row = logs.row(find_partition(&partition.to_string(), state)?)?;
    let target = |dir: &DirRow| MoveTarget {
        dir: dir.path.display().to_string(),
        free: volumes.and_then(|volumes| Some(report_row_of(&volumes.report, &dir.path)?.facts.space?.free)),
    };
    let log_dirs = logs.dirs.iter().map(target).collect();
    Some(Placement { dir: &logs.dir_of(row)?.path, bytes: row.bytes, log_dirs })
}

/// Returns the placement that a running broker reports. In a container, its paths differ from this host's.
fn reported_placement<'a>(state: &'a State, partition: &TopicPartition, broker: i32) -> Option<Placement<'a>> {
    let facts = state.world.cluster.facts.as_ref()?;
    let replica = facts.rows.iter().find(|row| row.broker == broker && row.partition == *partition)?;
    let online =
        facts.volumes.iter().filter(|volume| volume.broker == broker && volume.state == BrokerDirState::Online);
    let log_dirs = online.map(|volume| MoveTarget { dir: volume.dir.clone(), free: volume.free }).collect();
    Some(Placement { dir: replica.dir.as_ref()?, bytes: replica.bytes, log_dirs })
}

/// Handles a key. The arrows select the target, and Enter asks for the plan of the move.
pub(crate) fn on_action(state: &mut State, mut form: MoveForm, action: &Action, effects: &mut Effects) {
    let chosen = if *action == Action::Enter { form.targets.get(form.selected) } else { None };
    let Some(target) = chosen else {
        stack::move_cursor(&mut form.selected, action, form.targets.len());
        return stack::store_form(state, Overlay::MoveReplica(form));
    };
    let partition = form.partition.clone();
    let to = target.dir.clone();
    if form.is_offline {
        open::submit_and_wait(state, Submission::plan(Request::Move { partition, to }), effects);
    } else {
        let request = AdminRequest::Move { partition, broker: form.broker, to: Some(to) };
        stack::close_form(state);
        state.queue_action(Action::Do(Operation::ChangeCluster(request)));
    }
    stack::remember_origin(state, Overlay::MoveReplica(form));
}

pub(crate) fn dialog(form: &MoveForm, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new(format!("Move {} on broker {}", form.partition, form.broker), 80);
    let dir_width = usize::from(dialog.inner_width(screen)).saturating_sub(FIXED_WIDTH);
    let size = |bytes: Option<u64>| bytes.map_or_else(|| "unknown".to_owned(), text::bytes);
    let row = |dir: &str, free: &str| format!("{}{free:>12}", fit_to_width(dir, dir_width));
    let body = &mut dialog.body;
    body.labelled(Span::styled("From", theme.title), Span::styled(form.from.clone(), theme.text));
    body.labelled(Span::styled("Size", theme.title), Span::styled(size(form.bytes), theme.text));
    body.blank().text(format!("  {}", row("TO LOG DIR", "FREE")), theme.heading());
    dialog.keep_visible = Some(body.paragraph_count() + form.selected);
    for (index, target) in form.targets.iter().enumerate() {
        let (mark, style) = row_mark(index == form.selected, theme);
        body.line(vec![mark, Span::styled(row(&target.dir, &size(target.free)), style)]);
        body.clickable(ClickTarget::row(index, form.selected));
    }
    if let Some(offset) = form.corrupt_at.map(text::offset) {
        let warning =
            format!("Kafka cannot copy past the corrupt batch at offset {offset}. Salvage the partition first.");
        dialog.pinned.text(warning, theme.danger);
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Review the plan"), CANCEL];
    dialog
}
