//! The actions of the Mirror pane: set the groups' offsets on a flow's target, or restore the previous ones.

use crate::dashboard::forms::plan::admin_state::TemporaryChange;
use crate::dashboard::panes::mirror::state::MirrorRow;
use crate::dashboard::state::State;
use crate::plan::LiveAction;
use crate::present::mirror::failover::{FailoverAction, FailoverRequest};
use crate::terms::command_line::Word;
use crate::terms::{CommandLine, Placeholder, shell};

fn request(state: &State, act: FailoverAction) -> Result<FailoverRequest, String> {
    let Some(Ok(world)) = &state.shown().mirror else {
        return Err("the flows have not been read yet: run :failover first".to_owned());
    };
    let flow = state.view.mirror.active_flow(world)?;
    Ok(FailoverRequest { flow, act })
}

/// Parses the arguments of `:failover`.
pub(crate) fn parse(words: &[&str], state: &State) -> Result<FailoverRequest, String> {
    let act = match words {
        ["set", groups @ ..] => FailoverAction::Set(groups.iter().map(|group| (*group).to_owned()).collect()),
        ["restore"] => FailoverAction::Restore,
        _ => return Err("usage: :failover set [GROUP...] or :failover restore".to_owned()),
    };
    request(state, act)
}

/// Returns the items of the menu, each with its key.
pub(crate) fn menu_requests(state: &State) -> Vec<(char, FailoverRequest)> {
    let mut acts = vec![];
    if let Some(MirrorRow::Group(group, ..)) = state.view.mirror.selected() {
        acts.push(('s', FailoverAction::Set(vec![group.clone()])));
    }
    acts.extend([('a', FailoverAction::Set(vec![])), ('r', FailoverAction::Restore)]);
    acts.into_iter().filter_map(|(letter, act)| Some((letter, request(state, act).ok()?))).collect()
}

/// Returns why a request cannot be planned now. It needs the target only, not this host's own cluster.
pub(super) fn refusal(state: &State, request: &FailoverRequest) -> Option<String> {
    let world = &state.world;
    let target = &request.flow.target;
    if let Some(work) = &world.live_work {
        return Some(format!("{} is in progress", work.what));
    }
    if !matches!(&world.mirror, Some(Ok(mirror)) if mirror.living.contains(target)) {
        return Some(format!(
            "the address of {target} is unknown: run {}",
            CommandLine::mirror().cluster(Word::pair(target, Placeholder::Address)),
            target = shell::quote_display(&target)
        ));
    }
    let flow = request.flow.to_string();
    let of_flow = |kept: &TemporaryChange| matches!(&kept.plan.act, LiveAction::GroupPositions(positions) if positions.flow == flow);
    (request.act == FailoverAction::Restore && !world.changes.all.iter().any(of_flow))
        .then(|| "no previous offsets are saved on this host".to_owned())
}
