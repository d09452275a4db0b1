//! The future of a volume before and after the change in an open form.

use std::sync::Arc;

use crate::dashboard::forms::free_space::state::FreeDialog;
use crate::dashboard::panes::volumes::state::row_of;
use crate::dashboard::panes::volumes::text::volume_label;
use crate::dashboard::state::State;
use crate::plan::retention::WhatIfScope;
use crate::plan::volumes::{Change, Forecast, Pressure, VolumeRow};

/// The two lines of a form's chart.
pub(crate) struct VolumePreview {
    pub(crate) name: String,
    pub(crate) before: Arc<Forecast>,
    /// `None` while nothing is typed or selected.
    pub(crate) after: Option<Forecast>,
}

impl VolumePreview {
    /// Returns the preview of the selection in the form that frees space.
    pub(crate) fn of_selection(state: &State, form: &FreeDialog) -> Option<Self> {
        let row = row_of(&state.shown().volumes.as_ref()?.report, &form.dir)?;
        if let Some(list) = &form.live {
            let change = list.selected().fold(Change::default(), |change, way| way.added_to(change));
            return Self::of(state, row, &list.all.pressure, &change);
        }
        let startup = form.candidates.as_ref()?.others.budget.startup;
        let files: u64 = form.marked_ways().map(crate::plan::cleanup::Remedy::gain).sum();
        let change = Change { records: form.gain().saturating_sub(files), files, startup, ..Change::default() };
        Self::of(state, row, state.view.volumes.loads.of(row)?, &change)
    }

    /// Returns the preview of the typed limits, for the worst volume that has one of their topics.
    pub(crate) fn of_limits(state: &State) -> Option<Self> {
        let form = state.view.segments.form.as_ref()?;
        let named = form.topic_limits();
        let (limits, _) = form.typed().wish();
        let topics = |volume: &Pressure| -> Vec<String> {
            let is_meant = |topic: &&str| match &form.scope {
                WhatIfScope::Host => true,
                WhatIfScope::Topic(_) => named.iter().any(|limit| limit.0 == *topic),
                WhatIfScope::Partition(_) => false,
            };
            volume.shares.iter().filter_map(|share| share.cause.topic()).filter(is_meant).map(str::to_owned).collect()
        };
        let rows = state.shown().volumes.iter().flat_map(|facts| &facts.report.rows);
        let volumes = rows.filter_map(|row| Some((row, state.view.volumes.loads.of(row)?)));
        let (row, volume) = volumes.filter(|pair| !topics(pair.1).is_empty()).min_by_key(|pair| pair.1.rank())?;
        let mut change = Change::default();
        if !limits.is_empty() {
            change.limits = topics(volume).into_iter().map(|topic| (topic, limits)).collect();
        }
        if !volume.is_served {
            // A stopped broker deletes once, and keeps its settings.
            change = Change { records: volume.projection.deleted_by(&change), ..Change::default() };
        }
        Self::of(state, row, volume, &change)
    }

    /// A volume that nothing writes to has no future worth the space, and neither has a stopped one with room.
    fn of(state: &State, row: &VolumeRow, volume: &Pressure, change: &Change) -> Option<Self> {
        let is_empty = *change == Change { startup: change.startup, ..Change::default() };
        (volume.bytes_per_s() > 0 && (volume.is_served || volume.is_tight())).then(|| Self {
            name: volume_label(state.shown(), row),
            before: Arc::clone(&volume.forecast),
            after: (!is_empty).then(|| volume.projection.forecast(change)),
        })
    }
}
