//! The next step on a full volume when no metadata describes the topic that fills it.

use std::path::Path;

use super::space::{Freeing, request};
use super::{Advisor, Proposal};
use crate::check::step::{NextStep, StepKind};
use crate::ops::cleanup::CleanupInspection;
use crate::plan::cleanup::{Choices, Marks};
use crate::present::cleanup::request::CleanupAsk;
use crate::terms::CommandLine;

/// The code of the step that asks whether such a topic may lose records.
const NAME_TOPIC: &str = "name_topic";

impl Advisor<'_> {
    /// Asks for records of the flooding topic if it is unknown, or of the largest unknown one if the others are not enough.
    ///
    /// The topic may be compacted. Only the operator knows, so a script gets no command for this step.
    pub(super) fn ask_about_topic(
        &mut self,
        dir: &Path,
        known: &CleanupInspection,
        needed: u64,
        more: u64,
    ) -> Option<Proposal> {
        let (largest, _) = known.unnamed.iter().max_by_key(|(_, bytes)| **bytes)?;
        if known.parts.len() > 1 {
            // The question is about the topics of one volume.
            let listed = (&request(dir, CleanupAsk::Free(0)), &Choices::default());
            let alone = CleanupInspection::read(&self.context, self.host, listed, false).ok()?;
            return self.ask_about_topic(dir, &alone, needed, more);
        }
        let list = known.list();
        let of_known = list.select(needed, &Choices::all(false), &Marks::default()).gain;
        let is_enough = of_known + known.unnamed.values().sum::<u64>() >= needed;
        let topic = match list.others.inflow.topic() {
            _ if !is_enough => return None,
            Some(flood) => known.unnamed.get_key_value(flood)?.0,
            None if of_known < needed => largest,
            None => return None,
        };
        let named = Choices { topic: Some(topic.clone()), ..Choices::all(true) };
        let asked = (&request(dir, CleanupAsk::Free(0)), &named);
        let is_running = self.host.presence.is_running();
        let read = CleanupInspection::read(&self.context, self.host, asked, is_running).ok()?;
        let list = read.list();
        let proposed = list.propose(needed, more, &named);
        let choices = Choices { topic: named.topic, ..proposed.choices };
        // If this topic is not enough, the step after it asks about another one.
        let gain = list.select(proposed.target, &choices, &Marks::default()).gain;
        let target = Some(gain.min(proposed.target)).filter(|it| *it > 0)?;
        let mut proposal = self.cleanup(&Freeing::new(dir, &list, target, choices), &[]);
        if let StepKind::Plan { action, arguments, .. } = &proposal.shown.kind {
            let text = format!(
                "Choose a topic that is not compacted: no metadata has the settings of {topic}. To {action}, run: {}",
                CommandLine::text_of(arguments)
            );
            proposal.shown = NextStep::outside(Some(NAME_TOPIC), text);
        }
        Some(proposal)
    }
}
