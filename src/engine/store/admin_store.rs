//! Stores the plans for a running cluster, and what their changes leave for later runs.
//!
//! [`LiveStore`] has the plans, and the old values of the changes that are still active:
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/plans/HASH.json` | from when the plan is shown until it is applied or pruned |
//! | `STATE/live/losses/HASH.json` | the same; it holds the loss account that was shown with the plan |
//! | `STATE/live/in-force/HASH.json` | from just before it is sent until it is rejected or its old values are back |
//!
//! [`ClusterStore`] has the plans for leaders, reassignments and consumer groups:
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/cluster-plans/HASH.json` | from when the plan is shown until it is applied; it has the loss account |
//! | `STATE/live/combined-plans/HASH.json` | the same, for a plan of several topics or quota levels |
//! | `STATE/live/orders/CLUSTER.json` | from before an election changes the order of replicas until that is restored |
//! | `STATE/live/resets/CLUSTER.json` | for ever; it holds when each commit was last reset |
//!
//! A [`SavedThrottle`] lets krescue remove the throttle that a balance has set on a broker, whatever happens to the
//! balance:
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/throttles/KEY.json` | from just before the throttle is set until it is removed |
//! | `STATE/live/throttles/KEY.lock` | locked while a balance of that broker runs |

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::plan_store::{create_dirs, remove_if_there, sync_dir};
use super::prune::prune_admin_plans;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::{EngineError, Who};
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminChange, AdminPlan, ClusterPlan, Combination, CombinedPlan, LivePlan, ReplicaOrder, ReplicaSize, sha256,
};
use crate::terms::{CommandLine, Order, Timestamp, TopicPartition, limits};

const MIN_PREFIX: usize = 8;

const CLUSTER_PLANS: &str = "cluster-plans";
const COMBINED_PLANS: &str = "combined-plans";
const ORDERS: &str = "orders";
const RESETS: &str = "resets";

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

/// Returns the full hash of the one plan in `plans` that starts with `prefix`.
fn find_hash(plans: &Path, prefix: &str) -> Result<String, EngineError> {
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

fn names(dir: &Path) -> Vec<String> {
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

/// The reset of a commit. It settles every cut before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitReset {
    pub(crate) group: String,
    pub(crate) partition: TopicPartition,
    /// The time in the form of the audit log, which sorts as text.
    pub(crate) at: String,
}

/// The plans for leaders, reassignments and consumer groups in one state dir.
#[derive(Debug, Clone)]
pub(crate) struct ClusterStore {
    dir: PathBuf,
}

impl ClusterStore {
    pub(crate) fn new(state_dir: &Path) -> Self {
        let dir = state_dir.join("live");
        Self { dir }
    }

    pub(crate) fn keep(&self, plan: &ClusterPlan, loss: &LossAccount) -> Result<(), EngineError> {
        prune_admin_plans(&self.dir.join(CLUSTER_PLANS));
        write(&self.dir.join(CLUSTER_PLANS), &plan.hash(), &(plan, loss))
    }

    /// Returns the plan whose hash starts with `prefix`, with its account.
    pub(crate) fn find(&self, prefix: &str) -> Result<(ClusterPlan, LossAccount), EngineError> {
        let hash = find_hash(&self.dir.join(CLUSTER_PLANS), prefix)?;
        let path = self.file(CLUSTER_PLANS, &hash);
        let found: (ClusterPlan, LossAccount) = read(&path)?;
        if found.0.hash() != hash {
            return Err(EngineError::damaged(&*path, &"it does not match its hash"));
        }
        Ok(found)
    }

    pub(crate) fn keep_combined(&self, combined: &CombinedPlan, plan: &AdminPlan) -> Result<(), EngineError> {
        prune_admin_plans(&self.dir.join(COMBINED_PLANS));
        write(&self.dir.join(COMBINED_PLANS), &plan.hash, &(combined, &plan.loss, &plan.retained))
    }

    /// Returns the combined plan whose hash starts with `prefix`, if there is one.
    pub(crate) fn find_combined(&self, prefix: &str) -> Result<Option<AdminPlan>, EngineError> {
        let hash = match find_hash(&self.dir.join(COMBINED_PLANS), prefix) {
            Err(EngineError::NoSuchPlan { .. }) => return Ok(None),
            other => other?,
        };
        let path = self.file(COMBINED_PLANS, &hash);
        let (plan, loss, retained): (CombinedPlan, _, _) = read(&path)?;
        if plan.hash() != hash {
            return Err(EngineError::damaged(&*path, &"it does not match its hash"));
        }
        Ok(Some(AdminPlan {
            hash,
            change: AdminChange::Combined(plan.into()),
            loss,
            retained,
            operator_commands: Vec::new(),
        }))
    }

    pub(crate) fn mark_applied(&self, hash: &str) -> Result<(), EngineError> {
        remove(&self.file(COMBINED_PLANS, hash))?;
        remove(&self.file(CLUSTER_PLANS, hash))
    }

    /// Returns the replica orders that an election may have left changed.
    pub(crate) fn orders(&self, cluster: Option<&str>) -> Result<Vec<ReplicaOrder>, EngineError> {
        self.list(ORDERS, cluster)
    }

    pub(crate) fn set_orders(&self, cluster: Option<&str>, orders: &[ReplicaOrder]) -> Result<(), EngineError> {
        if orders.is_empty() {
            return remove(&self.file(ORDERS, &cluster_key(cluster)));
        }
        write(&self.dir.join(ORDERS), &cluster_key(cluster), &orders)
    }

    pub(crate) fn resets(&self, cluster: Option<&str>) -> Result<Vec<CommitReset>, EngineError> {
        self.list(RESETS, cluster)
    }

    pub(crate) fn add_resets(&self, cluster: Option<&str>, mut resets: Vec<CommitReset>) -> Result<(), EngineError> {
        resets.extend(self.resets(cluster)?);
        resets.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
        resets.dedup_by(|a, b| (&a.group, &a.partition) == (&b.group, &b.partition));
        write(&self.dir.join(RESETS), &cluster_key(cluster), &resets)
    }

    fn list<T: DeserializeOwned>(&self, kind: &str, cluster: Option<&str>) -> Result<Vec<T>, EngineError> {
        match read(&self.file(kind, &cluster_key(cluster))) {
            Err(EngineError::Disk(error)) if error.is_not_found() => Ok(Vec::new()),
            other => other,
        }
    }

    fn file(&self, kind: &str, name: &str) -> PathBuf {
        self.dir.join(kind).join(format!("{name}.json"))
    }
}

/// A cluster id is any text that a broker sends, so it cannot be a file name itself.
fn cluster_key(cluster: Option<&str>) -> String {
    sha256(cluster.unwrap_or_default().as_bytes())
}

/// A throttle that may be set on a broker.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SavedThrottle {
    pub(crate) plan: LivePlan,
    pub(crate) broker: i32,
    pub(crate) bytes_per_s: u64,
    /// The broker's own dynamic value from before.
    pub(crate) before: Option<String>,
}

/// The exclusive right to balance one broker and to change its throttle. It ends with the process.
#[derive(Debug)]
pub(crate) struct BalanceLock {
    dir: PathBuf,
    key: String,
    _file: File,
}

fn throttles_dir(state_dir: &Path) -> PathBuf {
    state_dir.join("live").join("throttles")
}

/// Returns the throttles that were not removed yet.
pub(crate) fn saved_throttles(state_dir: &Path) -> Vec<Result<SavedThrottle, EngineError>> {
    let dir = throttles_dir(state_dir);
    let keys = names(&dir).into_iter();
    keys.map(|key| read(&dir.join(format!("{key}.json")))).collect()
}

impl BalanceLock {
    /// Takes the lock, or returns `None` if a balance of the broker is running.
    pub(crate) fn take(state_dir: &Path, cluster_id: Option<&str>, broker: i32) -> Result<Option<Self>, EngineError> {
        let dir = throttles_dir(state_dir);
        create_dirs(&dir)?;
        let cluster = cluster_key(cluster_id);
        let key = format!("{cluster:.16}-{broker}");
        let path = dir.join(format!("{key}.lock"));
        let file = files::append(&path);
        let file = file.map_err(DiskError::of(DiskAction::Create, &path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self { dir, key, _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(DiskError::new(DiskAction::Lock, &path, error).into()),
        }
    }

    pub(crate) fn saved(&self) -> Result<Option<SavedThrottle>, EngineError> {
        match read(&self.path()) {
            Err(EngineError::Disk(error)) if error.is_not_found() => Ok(None),
            other => other.map(Some),
        }
    }

    pub(crate) fn save(&self, throttle: &SavedThrottle) -> Result<(), EngineError> {
        write(&self.dir, &self.key, throttle)
    }

    pub(crate) fn forget(&self) -> Result<(), EngineError> {
        remove(&self.path())
    }

    fn path(&self) -> PathBuf {
        self.dir.join(format!("{}.json", self.key))
    }
}
