//! Keeps the marks of the segment map current.

use super::state::marks::{OpenPlan, SegmentMarks};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;
use crate::plan::{LiveAction, LivePlan, Verdict};
use crate::present::facts::Presence;

impl State {
    /// Gives the segment map what the other panes and the open plan know.
    pub(crate) fn refresh_marks(&mut self) {
        let world = self.shown();
        let is_stopped = world.presence() == Some(&Presence::Down) && world.booting().is_none();
        let start = if is_stopped { world.logs.start_loss() } else { None };
        let plan = match self.view.top() {
            Some(Overlay::Plan(dialog)) if !dialog.applied => Some(dialog.hash.clone()),
            _ => None,
        };
        let wanted = (start.is_some(), plan);
        if self.view.table.is_stale || wanted != self.view.segments.marked_for {
            let of_plan = wanted.1.as_ref().map_or_default(|hash| self.open_plan(hash));
            let marks = SegmentMarks::new(&world.logs, start, &of_plan);
            self.view.segments.set_marks(marks);
            self.view.segments.marked_for = wanted;
        }
        self.view.segments.set_growing(&self.view.volumes.loads.growing);
    }

    fn open_plan(&self, hash: &str) -> OpenPlan<'_> {
        let open = self.world.plan.iter().filter(|shown| shown.hash == hash);
        let recovered = open.flat_map(|shown| shown.plan.partitions()).filter(|log| {
            log.verdict.is_applied()
                && matches!(
                    log.verdict,
                    Verdict::Recover | Verdict::Ask(_) | Verdict::Truncate(_) | Verdict::Salvage(_)
                )
        });
        let is_config = |part: &LivePlan| matches!(part.act, LiveAction::TopicConfigs { .. });
        OpenPlan {
            loss: self.plan_loss().unwrap_or_default(),
            recovered: recovered.map(|log| log.dir_name.as_str()).collect(),
            changes_retention: self.shown_change().is_some_and(|checked| checked.plan.parts().iter().any(is_config)),
        }
    }
}
