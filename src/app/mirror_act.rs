//! Acts of the mirror pane: the positions of groups are set on a flow's living target, or put back.

use super::state::{KeptChange, MirrorRow, State};
use crate::mirror::FlowName;
use crate::plan::LiveAct;

/// What a person wants of the groups on a flow's target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailoverWish {
    /// The flow.
    pub flow: FlowName,
    /// What is to be done.
    pub act: FailoverAct,
}

/// What is done with the groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FailoverAct {
    /// The positions of these groups are set; of all if none is named.
    Set(Vec<String>),
    /// What the last setting wrote over is put back.
    Restore,
}

impl FailoverWish {
    /// Returns it as a line of the menu.
    pub(super) fn sentence(&self) -> String {
        let target = &self.flow.target;
        match &self.act {
            FailoverAct::Set(groups) if groups.is_empty() => {
                format!("set all idle groups on {target}")
            }
            FailoverAct::Set(groups) => format!("set {} on {target}", groups.join(", ")),
            FailoverAct::Restore => format!("put back the old positions on {target}"),
        }
    }
}

fn wish(state: &State, act: FailoverAct) -> Result<FailoverWish, String> {
    let Some(Ok(world)) = &state.shown().mirror else {
        return Err("no flow is known yet: :failover reads them".to_owned());
    };
    let flow = state.view.mirror.active_flow(world)?;
    Ok(FailoverWish { flow, act })
}

/// Returns what the words behind `:failover` wish.
pub(super) fn parse(words: &[&str], state: &State) -> Result<FailoverWish, String> {
    let act = match words {
        ["set", groups @ ..] => {
            FailoverAct::Set(groups.iter().map(|it| (*it).to_owned()).collect())
        }
        ["restore"] => FailoverAct::Restore,
        _ => return Err("say what: set [GROUP..] or restore".to_owned()),
    };
    wish(state, act)
}

/// Returns what the menu offers, each with its letter.
pub(super) fn wishes(state: &State) -> Vec<(char, FailoverWish)> {
    let mut acts = vec![];
    if let Some(MirrorRow::Group(group, ..)) = state.view.mirror.selected() {
        acts.push(('s', FailoverAct::Set(vec![group.clone()])));
    }
    acts.extend([('a', FailoverAct::Set(vec![])), ('o', FailoverAct::Restore)]);
    acts.into_iter()
        .filter_map(|(letter, act)| Some((letter, wish(state, act).ok()?)))
        .collect()
}

/// Returns why a wish cannot be planned now; that this host's own cluster is lost is no reason.
pub(super) fn refusal(state: &State, wish: &FailoverWish) -> Option<String> {
    let (world, target) = (&state.world, &wish.flow.target);
    if let Some(work) = &world.live_work {
        return Some(format!("{} is under way", work.what));
    }
    if !matches!(&world.mirror, Some(Ok(mirror)) if mirror.living.contains(target)) {
        return Some(format!(
            "no address is known: krescue mirror --cluster {target}=HOST:PORT"
        ));
    }
    let flow = wish.flow.to_string();
    let of_flow = |kept: &KeptChange| matches!(&kept.plan.act, LiveAct::GroupPositions(it) if it.flow == flow);
    (wish.act == FailoverAct::Restore && !world.in_force.iter().any(of_flow))
        .then(|| "no old position is kept here".to_owned())
}
