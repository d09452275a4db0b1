//! Stores plans for a running cluster, and the old values of the changes that are still active.
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/plans/HASH.json` | from when the plan is shown until it is applied or pruned |
//! | `STATE/live/losses/HASH.json` | the same; it holds the loss account that was shown with the plan |
//! | `STATE/live/in-force/HASH.json` | from just before it is sent until it is rejected or its old values are restored |

use std::fs::File;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::plan_store::{create_dirs, remove_if_there, sync_dir};
use super::prune::prune_admin_plans;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::audit::audit_file::{AuditAction, AuditEntry, AuditRecord, audit_line};
use crate::engine::{Confirmed, EngineError, Who};
use crate::plan::loss::LossAccount;
use crate::plan::{Combination, LivePlan, ReplicaSize};
use crate::terms::{CommandLine, Order, Timestamp, limits};

const MIN_PREFIX: usize = 8;

/// An active change to a running cluster, whose old values can be restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveChange {
    pub hash: String,
    /// When the plan was applied, in milliseconds since the Unix epoch.
    pub since: i64,
    /// The name of the user who applied it.
    pub who: String,
    /// The plan, with the old values.
    pub plan: LivePlan,
    /// The topic's replica sizes just before the change; empty for other kinds of plan.
    #[serde(default)]
    pub before: Vec<ReplicaSize>,
}

/// The file of an active change.
#[derive(Serialize, Deserialize)]
struct SavedChange {
    #[serde(flatten)]
    change: ActiveChange,
    /// Whether the operator meant the change to stay.
    #[serde(default)]
    lasting: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    combination: Option<Combination>,
}

/// The plans for a running cluster in one state dir.
#[derive(Debug, Clone)]
pub struct LiveStore {
    state_dir: PathBuf,
}

impl LiveStore {
    /// Returns the store of a state dir; nothing is created yet.
    pub fn new(state_dir: &Path) -> Self {
        Self { state_dir: state_dir.to_owned() }
    }

    /// Stores a plan and returns its hash.
    ///
    /// # Errors
    ///
    /// The state dir cannot be written.
    pub fn keep(&self, plan: &LivePlan) -> Result<String, EngineError> {
        let hash = plan.hash();
        prune_admin_plans(&self.plans());
        prune_admin_plans(&self.losses());
        write(&self.plans(), &hash, plan)?;
        Ok(hash)
    }

    /// Stores the loss account that was shown with a plan.
    pub(crate) fn save_loss(&self, hash: &str, loss: &LossAccount) -> Result<(), EngineError> {
        write(&self.losses(), hash, loss)
    }

    /// Returns the loss account of a plan. For one that was stored without it, that is what the plan alone shows.
    pub(crate) fn loss_of(&self, hash: &str, plan: &LivePlan) -> LossAccount {
        read(&self.losses().join(format!("{hash}.json"))).unwrap_or_else(|_| LossAccount::of_admin_plan(plan))
    }

    /// Returns the full hash and the plan whose hash starts with `prefix`, which needs at least 8 digits.
    ///
    /// # Errors
    ///
    /// No plan or several plans match, or the plan is damaged.
    pub fn find(&self, prefix: &str) -> Result<(String, LivePlan), EngineError> {
        let hash = find_hash(&self.plans(), prefix)?;
        let plan: LivePlan = read(&self.plans().join(format!("{hash}.json")))?;
        if plan.hash() != hash {
            return Err(EngineError::damaged("a plan for the running cluster", &"it does not match its hash"));
        }
        Ok((hash, plan))
    }

    /// Saves a plan's old values, if it has any. Call this before sending the plan, so that they can be restored even
    /// if krescue is killed.
    ///
    /// # Errors
    ///
    /// The state dir cannot be written.
    pub(crate) fn keep_old_values(
        &self,
        (hash, plan): (&str, &LivePlan),
        before: &[ReplicaSize],
        who: &Who,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        if !plan.can_be_restored() {
            return Ok(());
        }
        let kept = ActiveChange {
            hash: hash.to_owned(),
            since: at.0,
            who: who.user.clone(),
            plan: plan.clone(),
            before: before.to_vec(),
        };
        write(&self.active_dir(), hash, &kept)
    }

    /// Like [`Self::keep_old_values`], for a part of a combined plan.
    pub(crate) fn keep_part(&self, change: ActiveChange, combination: &Combination) -> Result<(), EngineError> {
        let saved = SavedChange { change, lasting: false, combination: Some(combination.clone()) };
        write(&self.active_dir(), &saved.change.hash, &saved)
    }

    /// Returns what else the plan has changed that the active change `hash` was a part of.
    pub(crate) fn combination(&self, hash: &str) -> Option<Combination> {
        read::<SavedChange>(&self.active_dir().join(format!("{hash}.json"))).ok()?.combination
    }

    /// Groups `changes` by the plan that made them, in their order.
    pub(crate) fn by_plan(&self, changes: &[ActiveChange]) -> Vec<Vec<LivePlan>> {
        let mut groups: Vec<(String, Vec<LivePlan>)> = Vec::new();
        for change in changes {
            let hash =
                self.combination(&change.hash).map_or_else(|| change.hash.clone(), |combination| combination.plan);
            match groups.iter_mut().find(|group| group.0 == hash) {
                Some((_, parts)) => parts.push(change.plan.clone()),
                None => groups.push((hash, vec![change.plan.clone()])),
            }
        }
        groups.into_iter().map(|group| group.1).collect()
    }

    /// Deletes the old values of a change that is not active.
    ///
    /// # Errors
    ///
    /// The state dir cannot be written.
    pub(crate) fn drop_old_values(&self, hash: &str) -> Result<(), EngineError> {
        remove(&self.active_dir().join(format!("{hash}.json")))
    }

    /// Records that a plan was applied at `at`, so that it cannot be applied again. If it is a restore, the change that
    /// it restores is no longer active.
    ///
    /// # Errors
    ///
    /// The state dir cannot be written.
    pub(crate) fn mark_applied(
        &self,
        (hash, plan): (&str, &LivePlan),
        before: &[ReplicaSize],
        who: &Who,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        if let Some(restored) = &plan.restores {
            self.drop_old_values(restored)?;
        }
        remove(&self.plans().join(format!("{hash}.json")))?;
        remove(&self.losses().join(format!("{hash}.json")))?;
        self.keep_old_values((hash, plan), before, who, at)
    }

    /// Returns the active changes, oldest first. Damaged files are left out.
    pub fn active_changes(&self) -> Vec<ActiveChange> {
        let dir = self.active_dir();
        let mut all: Vec<ActiveChange> =
            names(&dir).iter().filter_map(|hash| read(&dir.join(format!("{hash}.json"))).ok()).collect();
        all.order_by_key(|kept| kept.since);
        all
    }

    /// Returns the active changes that the operator has yet to restore or keep, oldest first.
    pub(crate) fn temporary_changes(&self) -> Vec<ActiveChange> {
        let mut all = self.active_changes();
        all.retain(|change| !change.plan.only_keeps_more() && !self.is_lasting(&change.hash));
        all
    }

    /// Records that an active change is meant to stay. Its old values remain, for an undo.
    pub(crate) fn mark_lasting(&self, hash: &str) -> Result<(), EngineError> {
        let dir = self.active_dir();
        let mut saved: SavedChange = read(&dir.join(format!("{hash}.json")))?;
        saved.lasting = true;
        write(&dir, hash, &saved)
    }

    pub(crate) fn is_lasting(&self, hash: &str) -> bool {
        read::<SavedChange>(&self.active_dir().join(format!("{hash}.json"))).is_ok_and(|change| change.lasting)
    }

    /// Returns a message for each record that [`Self::active_changes`] leaves out because it cannot be read.
    pub(crate) fn unreadable(&self) -> Vec<String> {
        let dir = self.active_dir();
        if let Err(error) = std::fs::read_dir(&dir)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            let cause = DiskError::new(DiskAction::List, &dir, error).message();
            return vec![format!("unknown whether a change to a running cluster is still active: {cause}")];
        }
        let mut hashes = names(&dir);
        hashes.sort();
        let message = |hash: &String| match read::<ActiveChange>(&dir.join(format!("{hash}.json"))) {
            Ok(_) => None,
            // Another process restored the change after the directory was listed.
            Err(EngineError::Disk(error)) if error.is_not_found() => None,
            Err(error) => Some(format!(
                "a change to a running cluster may still be active, but its saved values cannot be read: {}. \
                 Find the change with {}, restore it by hand, then delete that file",
                error.sentence(),
                CommandLine::audit()
            )),
        };
        hashes.iter().filter_map(message).collect()
    }

    fn plans(&self) -> PathBuf {
        self.state_dir.join("live").join("plans")
    }

    fn losses(&self) -> PathBuf {
        self.state_dir.join("live").join("losses")
    }

    fn active_dir(&self) -> PathBuf {
        self.state_dir.join("live").join("in-force")
    }
}

/// Records `act` for the plan `hash`, with the hash of the plan that it undoes.
pub(crate) fn audit_change(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    (hash, undoes, loss): (&str, Option<String>, Option<&LossAccount>),
    (confirmed, broker_login): (Confirmed, Option<&str>),
    act: AuditAction,
) -> Result<(), EngineError> {
    let entry = AuditEntry {
        at: at.rfc3339(),
        who: who.into(),
        confirmed: Some(confirmed),
        plan: Some(hash.to_owned()),
        undoes,
        act,
    };
    let record = AuditRecord { entry, loss_account: loss.cloned(), broker_login: broker_login.map(str::to_owned) };
    audit_line(state_dir, &record)
}

/// Records `act`, which has no plan and was confirmed at a prompt.
pub(crate) fn audit_confirmed(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    act: AuditAction,
) -> Result<(), EngineError> {
    let entry = AuditEntry {
        at: at.rfc3339(),
        who: who.into(),
        confirmed: Some(Confirmed::Typed),
        plan: None,
        undoes: None,
        act,
    };
    audit_line(state_dir, &entry)
}

/// Returns the full hash of the one plan in `plans` that starts with `prefix`.
pub(super) fn find_hash(plans: &Path, prefix: &str) -> Result<String, EngineError> {
    let mut found: Vec<_> =
        names(plans).into_iter().filter(|hash| hash.starts_with(prefix) && prefix.len() >= MIN_PREFIX).collect();
    let none = || EngineError::NoSuchPlan { prefix: prefix.to_owned(), plans: plans.to_owned() };
    let hash = found.pop().ok_or_else(none)?;
    if !found.is_empty() {
        return Err(EngineError::AmbiguousPlan { prefix: prefix.to_owned(), count: found.len() + 1 });
    }
    Ok(hash)
}

/// Writes a value as JSON, atomically and durably.
pub(super) fn write(dir: &Path, name: &str, value: &impl Serialize) -> Result<(), EngineError> {
    create_dirs(dir)?;
    let path = dir.join(format!("{name}.json"));
    let failed = |error| DiskError::new(DiskAction::Write, &path, error);
    let bytes = serde_json::to_vec(value).map_err(|error| failed(error.into()))?;
    files::replace(&path, &bytes, files::PRIVATE).map_err(failed)?;
    Ok(sync_dir(dir)?)
}

pub(super) fn names(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    names.filter_map(|name| name.strip_suffix(".json").map(str::to_owned)).collect()
}

pub(super) fn read<T: for<'de> Deserialize<'de>>(path: &Path) -> Result<T, EngineError> {
    use std::io::Read as _;
    let failed = |error| DiskError::new(DiskAction::Read, path, error);
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(failed)?;
    let mut bounded = file.take(limits::ADMIN_PLAN.bytes() + 1);
    if bounded.read_to_end(&mut bytes).map_err(failed)? > limits::ADMIN_PLAN.len() {
        let text = format!("the file exceeds the limit of {}", limits::ADMIN_PLAN);
        return Err(failed(std::io::Error::other(text)).into());
    }
    serde_json::from_slice(&bytes).map_err(|error| EngineError::damaged(path, &error))
}

pub(super) fn remove(path: &Path) -> Result<(), EngineError> {
    Ok(remove_if_there(path)?)
}
