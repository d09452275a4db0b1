//! Splits the list of a cleanup that frees several volumes, and joins their selections.

use std::fmt;
use std::path::PathBuf;

use super::{
    Candidates, Choices, CleanupChoice, FreeableLog, Marks, MoveDestination, Remedy, RemedyAction, Selection,
    StaleFiles, VolumeRemedies,
};
use crate::plan::budget::VolumeBudget;

/// The amount to free on one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VolumeGoal {
    /// A log dir on the volume.
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The topic that loses valid records there, in place of [`Choices::topic`].
    pub(crate) topic: Option<String>,
}

impl fmt::Display for VolumeGoal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topic = self.topic.as_ref().map_or_default(|topic| format!(",{topic}"));
        write!(f, "{}{topic}:{}", self.bytes, self.dir.display())
    }
}

/// One of the volumes of a cleanup.
#[derive(Debug, Clone)]
pub(crate) struct VolumePart {
    pub(crate) goal: VolumeGoal,
    pub(crate) log_dirs: Vec<PathBuf>,
    pub(crate) others: VolumeRemedies,
}

/// The candidates of one volume, with their indexes in the list of all volumes.
pub(crate) struct VolumeList<'a> {
    all: Candidates<'a>,
    stale: Vec<StaleFiles>,
    stale_indexes: Vec<usize>,
    logs: Vec<FreeableLog>,
    log_indexes: Vec<usize>,
    others: VolumeRemedies,
}

impl VolumeList<'_> {
    pub(crate) fn list(&self) -> Candidates<'_> {
        Candidates { stale: &self.stale, logs: &self.logs, others: &self.others, ..self.all }
    }

    /// Takes `files` out of the list, and gives the volume their space.
    pub(crate) fn delete(&mut self, files: &Remedy) {
        self.others.ways.retain(|way| way != files);
        let budget = &mut self.others.budget;
        *budget =
            VolumeBudget { repairs: budget.repairs.saturating_sub(files.gain()), ..budget.without_files(files.gain()) };
    }

    pub(crate) fn keep_unknown_files(&mut self) {
        self.others.ways.retain(|way| !way.is_unrecognized());
    }

    /// Adds a selection from this list to one from the list of all volumes.
    fn add_to(&self, joint: &mut Selection, own: Selection) {
        let log_index = |at: usize| self.log_indexes.get(at).copied();
        joint.plan.choices.extend(own.plan.choices.into_iter().filter_map(|mut choice| {
            match &mut choice {
                CleanupChoice::Leftover(at) => *at = *self.stale_indexes.get(*at)?,
                CleanupChoice::Segments { log, .. } => *log = log_index(*log)?,
            }
            Some(choice)
        }));
        joint.plan.uploaded.extend(own.plan.uploaded.into_iter().filter_map(log_index));
        joint.plan.freed = joint.plan.freed.saturating_add(own.plan.freed);
        joint.plan.missing = joint.plan.missing.saturating_add(own.plan.missing);
        joint.gain = joint.gain.saturating_add(own.gain);
        joint.ways.extend(own.ways);
    }
}

impl Selection {
    /// Takes the space of the selected moves from `rooms`, which all volumes of a plan share.
    pub(crate) fn occupy(&self, rooms: &mut [MoveDestination]) {
        for way in self.marked() {
            if let RemedyAction::Move { to, .. } = &way.action
                && let Some(room) = rooms.iter_mut().find(|room| room.dir == *to)
            {
                room.bytes = room.bytes.saturating_sub(way.gain());
            }
        }
    }
}

impl<'a> Candidates<'a> {
    /// Returns the candidates of one volume, whose moves can use `rooms`.
    pub(crate) fn on(&self, part: &VolumePart, rooms: &[MoveDestination]) -> VolumeList<'a> {
        let stale = self.stale.iter().enumerate().filter(|(_, files)| part.log_dirs.contains(&files.log_dir));
        let (stale_indexes, stale) = stale.map(|(at, files)| (at, files.clone())).unzip();
        let logs = self.logs.iter().enumerate().filter(|(_, log)| part.log_dirs.contains(&log.log_dir));
        let (log_indexes, logs) = logs.map(|(at, log)| (at, log.clone())).unzip();
        let others = VolumeRemedies { rooms: rooms.to_vec(), ..part.others.clone() };
        VolumeList { all: *self, stale, stale_indexes, logs, log_indexes, others }
    }

    /// Selects for the goal of each volume. Returns the joint selection, and the gain of each volume.
    pub(crate) fn select_on(&self, parts: &[VolumePart], choices: &Choices) -> (Selection, Vec<u64>) {
        let mut joint = Selection::default();
        let mut gains = Vec::new();
        let mut rooms = self.others.rooms.clone();
        for part in parts {
            let volume = self.on(part, &rooms);
            let choices = Choices { topic: part.goal.topic.clone(), ..choices.clone() };
            let own = volume.list().select(part.goal.bytes, &choices, &Marks::default());
            own.occupy(&mut rooms);
            gains.push(own.gain);
            volume.add_to(&mut joint, own);
        }
        (joint, gains)
    }
}
