//! The list of the form that frees space while the broker serves the volume.

use std::collections::BTreeSet;

use crate::plan::cleanup::{Remedy, RemedyAction, RemedyList};
use crate::plan::volumes::FitTopic;

/// The ways of a running broker. A plan is either one change to the cluster, or any number of files.
#[derive(Debug, Clone)]
pub(crate) struct LiveList {
    pub(crate) all: RemedyList,
    pub(crate) marked: BTreeSet<usize>,
    /// The value of the amount field that the rows were made for.
    pub(crate) amount: Option<u64>,
    /// The same, if the operator gave it.
    pub(super) asked: Option<u64>,
}

/// A row on screen, with the index of its way.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LiveRow<'a> {
    Way(usize, &'a Remedy),
    /// A topic under the way that makes the volume fit.
    Topic(usize, &'a FitTopic),
}

impl LiveList {
    pub(crate) fn rows(&self) -> impl Iterator<Item = LiveRow<'_>> {
        self.all.ways.iter().enumerate().flat_map(|(at, way)| {
            let topics = way.fit().into_iter().flat_map(|fit| &fit.topics).map(move |topic| LiveRow::Topic(at, topic));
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
        let Some(Remedy { action: RemedyAction::Fit(fit), freed, .. }) = self.all.ways.get_mut(at) else { return };
        for topic in &mut fit.topics {
            (topic.is_chosen, topic.after) = (topic.is_chosen != (topic.name == name), None);
        }
        let choices = fit.topics.iter().map(|topic| (topic.name.clone(), topic.is_chosen)).collect();
        let projection = &self.all.pressure.projection;
        if let Some(new) = projection.fit(&choices, self.asked) {
            *fit = new;
        }
        *freed = projection.deleted_by(&fit.change());
        self.marked = BTreeSet::from([at]);
    }

    pub(crate) fn selected(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.marked.iter().filter_map(|at| self.all.ways.get(*at))
    }

    pub(super) fn toggle(&mut self, at: usize) {
        let is_file = |at: usize| self.all.ways.get(at).is_some_and(Remedy::is_outside_kafka);
        if at < self.all.ways.len() && !self.marked.remove(&at) {
            self.marked.retain(|other| is_file(*other) && is_file(at));
            self.marked.insert(at);
        }
    }
}
