//! The list of the form that frees space while the broker serves the volume.

use std::collections::BTreeSet;

use super::{FreeDialog, FreeFocus, FreeStage};
use crate::app::state::UsageKey;
use crate::app::state::volumes::Mark;
use crate::plan::cleanup::{LiveStep, LiveWay, LiveWays, Way};
use crate::plan::volumes::FitTopic;
use crate::plan::{AdminRequest, ChangeRequest};

/// The ways of a running broker. A plan is either one change to the cluster, or any number of files.
#[derive(Debug, Clone)]
pub(crate) struct LiveList {
    pub(crate) all: LiveWays,
    pub(crate) marked: BTreeSet<usize>,
    /// The value of the amount field that the rows were made for.
    pub(crate) amount: Option<u64>,
    /// The same, if the operator gave it.
    asked: Option<u64>,
}

/// A row on screen, with the index of its way.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LiveRow<'a> {
    Way(usize, &'a LiveWay),
    /// A topic under the way that makes the volume fit.
    Topic(usize, &'a FitTopic),
}

impl LiveList {
    pub(crate) fn rows(&self) -> impl Iterator<Item = LiveRow<'_>> {
        self.all.ways.iter().enumerate().flat_map(|(at, way)| {
            let topics = way.fit().into_iter().flat_map(|it| &it.topics).map(move |it| LiveRow::Topic(at, it));
            std::iter::once(LiveRow::Way(at, way)).chain(topics)
        })
    }

    pub(super) fn topic_of(&self, row: usize) -> Option<&str> {
        match self.rows().nth(row)? {
            LiveRow::Way(_, way) => way.topic(),
            LiveRow::Topic(_, topic) => Some(&topic.name),
        }
    }

    pub(super) fn toggle_row(&mut self, row: usize) {
        let found = self.rows().nth(row);
        match found {
            Some(LiveRow::Way(at, _)) => self.toggle(at),
            Some(LiveRow::Topic(at, topic)) => {
                let name = topic.name.clone();
                self.toggle_topic(at, &name);
            }
            None => {}
        }
    }

    /// Adds a topic or leaves it out, and finds the share for the topics that are then chosen.
    fn toggle_topic(&mut self, at: usize, name: &str) {
        let Some(LiveWay { action: LiveStep::Fit(fit), freed, .. }) = self.all.ways.get_mut(at) else { return };
        for topic in &mut fit.topics {
            (topic.is_chosen, topic.after) = (topic.is_chosen != (topic.name == name), None);
        }
        let choices = fit.topics.iter().map(|it| (it.name.clone(), it.is_chosen)).collect();
        let projection = &self.all.pressure.projection;
        if let Some(new) = projection.fit(&choices, self.asked) {
            *fit = new;
        }
        *freed = projection.deleted_by(&fit.change());
        self.marked = BTreeSet::from([at]);
    }

    pub(crate) fn selected(&self) -> impl Iterator<Item = &LiveWay> + Clone {
        self.marked.iter().filter_map(|at| self.all.ways.get(*at))
    }

    fn toggle(&mut self, at: usize) {
        let is_file = |at: usize| self.all.ways.get(at).and_then(files_of).is_some();
        if at < self.all.ways.len() && !self.marked.remove(&at) {
            self.marked.retain(|other| is_file(*other) && is_file(at));
            self.marked.insert(at);
        }
    }
}

pub(super) fn files_of(way: &LiveWay) -> Option<&Way> {
    match &way.action {
        LiveStep::Files(files) => Some(files),
        _ => None,
    }
}

/// Checks whether the next step names this row. Their amounts differ while the volume grows.
fn is_named_by(way: &LiveWay, step: &ChangeRequest) -> bool {
    let ChangeRequest::Live(step) = step else {
        return way.fit().is_some() && matches!(step, ChangeRequest::Topics(_));
    };
    match (&way.action, step) {
        (LiveStep::Fit(_), AdminRequest::Configs { set, .. }) => set.iter().any(|(key, _)| key == "retention.ms"),
        (LiveStep::Retention { topic, .. }, AdminRequest::Configs { topic: named, set, .. }) => {
            topic == named && set.iter().any(|(key, _)| key == "retention.bytes")
        }
        (LiveStep::DeleteRecords { partition, .. }, AdminRequest::DeleteRecords { partition: named, .. }) => {
            partition == named
        }
        _ => false,
    }
}

impl FreeDialog {
    /// Shows the ways of a running broker. `amount` is the one that was asked for, and `step` is the next step.
    pub(crate) fn show_live(&mut self, all: LiveWays, amount: Option<u64>, step: Option<&ChangeRequest>) {
        self.stage = FreeStage::Asking;
        if !self.fields.is_given {
            self.propose(Some(all.target).filter(|it| *it > 0));
        }
        let amount = if self.fields.is_given { amount } else { self.fields.target };
        let step = step.filter(|_| !self.fields.is_given);
        let may_select = |way: &LiveWay| way.is_harmless() || step.is_some_and(|it| is_named_by(way, it));
        let mut list =
            LiveList { all, marked: BTreeSet::new(), amount, asked: amount.filter(|_| self.fields.is_given) };
        let marks = &self.fields.marks;
        let rows = list.all.ways.iter().enumerate().filter(|(at, way)| match marks.as_slice() {
            [] => list.all.best == Some(*at) && may_select(way),
            marks => marks.iter().any(|mark| self.is_live_way_in(mark, way)),
        });
        // Of the rows that exclude each other, the one with the least loss comes last and stays.
        for at in rows.map(|it| it.0).rev().collect::<Vec<_>>() {
            list.toggle(at);
        }
        let is_used = |mark| list.selected().any(|way| self.is_live_way_in(mark, way));
        let used: Vec<bool> = marks.iter().map(is_used).collect();
        let way = list.marked.first().copied().or(list.all.best);
        let focused = list.rows().position(|it| matches!(it, LiveRow::Way(at, _) if Some(at) == way));
        let is_typing = self.fields.target != amount;
        self.fields.focus = if list.all.ways.is_empty() || is_typing {
            FreeFocus::Amount
        } else {
            FreeFocus::Way(focused.unwrap_or(0))
        };
        self.fields.live = Some(list);
        self.note_unused_marks(|at| used.get(at) != Some(&true));
        self.propose_backup();
    }

    /// Checks whether a way deletes nothing but what is marked.
    fn is_live_way_in(&self, mark: &Mark, way: &LiveWay) -> bool {
        match (&way.action, mark.path.last()) {
            (LiveStep::Files(files), _) => self.is_way_in(mark, files),
            (LiveStep::DeleteRecords { partition, .. }, Some(UsageKey::Log(name))) => {
                mark.topic().is_some() && partition.to_string() == *name
            }
            (LiveStep::Retention { topic, .. } | LiveStep::LocalRetention { topic, .. }, Some(UsageKey::Topic(_))) => {
                mark.topic() == Some(topic)
            }
            _ => false,
        }
    }
}
