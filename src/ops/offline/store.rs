//! Keeps a plan in the state dir under its hash, so that a later command or a job can apply exactly that plan.

use std::path::PathBuf;

use crate::engine::{DraftPlan, PlanStore, StoredPlan, prune_history};
use crate::ops::state_dir::is_usable;
use crate::ops::{Context, OpError};
use crate::plan::RecoveryPlan;

/// A finished plan with its hash.
pub(crate) enum PreparedPlan {
    /// The plan is in the state dir and can be applied.
    Stored(Box<StoredPlan>),
    /// The plan can only be shown, for example because the session is read-only or the state dir is full.
    Shown { plan: Box<RecoveryPlan>, hash: String },
}

impl PreparedPlan {
    pub(super) fn shown(made: DraftPlan) -> Self {
        Self::Shown { hash: made.hash(), plan: Box::new(made.plan) }
    }

    pub(crate) fn plan(&self) -> &RecoveryPlan {
        match self {
            Self::Stored(stored) => &stored.plan,
            Self::Shown { plan, .. } => plan,
        }
    }

    pub(crate) fn hash(&self) -> &str {
        match self {
            Self::Stored(stored) => &stored.hash,
            Self::Shown { hash, .. } => hash,
        }
    }
}

/// Returns the state dir if this session may write there and its volume has space for a plan.
pub(crate) fn writable_state_dir(context: &Context) -> Option<PathBuf> {
    let dir = &context.settings.state_dir.as_ref()?.value;
    (context.forbidden().is_none() && is_usable(dir)).then(|| dir.clone())
}

/// Stores a plan. Without a [`writable_state_dir`], returns it as [`PreparedPlan::Shown`].
pub(crate) fn store_plan(context: &Context, made: DraftPlan) -> Result<PreparedPlan, OpError> {
    // This comes first, because old plans may be what fills the volume.
    if let (Some(dir), None) = (&context.settings.state_dir, context.forbidden()) {
        prune_history(&dir.value);
    }
    Ok(match writable_state_dir(context) {
        Some(dir) => PreparedPlan::Stored(Box::new(PlanStore::new(&dir).save(made)?)),
        None => PreparedPlan::shown(made),
    })
}

/// Loads the stored plan whose hash starts with `prefix`.
pub(crate) fn find_plan(context: &Context, prefix: &str) -> Result<StoredPlan, OpError> {
    Ok(PlanStore::new(&context.state_dir()?.value).find(prefix)?)
}
