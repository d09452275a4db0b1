//! Stores the plans for a running cluster, and what their changes leave for later runs.
//!
//! | File in `STATE/live` | Lifetime |
//! |---|---|
//! | `plans/HASH.json` | from when the plan of a single change is shown until it is applied or pruned |
//! | `losses/HASH.json` | the same; it holds the loss account that was shown with that plan |
//! | `cluster-plans/HASH.json` | the same, for a task; it has the loss account |
//! | `combined-plans/HASH.json` | the same, for a plan of several topics, partitions or quota levels |
//! | `in-force/HASH.json` | from just before a change is sent until it is rejected or its old values are back |
//! | `orders/CLUSTER.json` | from before an election changes the order of replicas until that is restored |
//! | `resets/CLUSTER.json` | for ever; it holds when each commit was last reset |
//! | `throttles/KEY.json` | from just before a balance sets a throttle until that is removed, even if it fails |
//! | `throttles/KEY.lock` | locked while a balance of that broker runs |
//!
//! A *change* sets values on the cluster, such as a topic's retention. It is *active* until its old values are
//! restored. A *combined plan* has several changes as its parts. A *loss account* lists the records that a plan
//! deletes. A *task* is any other plan, such as an election. A *balance* moves replicas between a broker's log dirs.

use std::fs::{File, TryLockError};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::plan_store::{MIN_HASH_DIGITS, create_dirs, remove_if_there, sync_dir};
use super::prune::prune_admin_plans;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::{EngineError, Who};
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminChange, AdminFolder, AdminPlan, AdminPlanKind, CombinedJson, QuotaChange, ReplicaOrder, ReplicaSize, sha256,
};
use crate::terms::{CommandLine, Order, Timestamp, TopicPartition, limits};

const PLANS: &str = "plans";
const LOSSES: &str = "losses";
const TASK_PLANS: &str = "cluster-plans";
const COMBINED_PLANS: &str = "combined-plans";
const ACTIVE: &str = "in-force";
const ORDERS: &str = "orders";
const RESETS: &str = "resets";
const THROTTLES: &str = "throttles";

/// An active change to a running cluster, whose old values can be restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveChange {
    pub hash: String,
    /// When the plan was applied, in milliseconds since the Unix epoch.
    pub since: i64,
    /// The name of the user who applied it.
    pub who: String,
    /// The plan, with the old values.
    pub plan: AdminChange,
    /// The topic's replica sizes just before the change; empty for other kinds of plan.
    #[serde(default)]
    pub before: Vec<ReplicaSize>,
}

/// The content of an `in-force` file.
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

/// The whole of a combined plan. It is saved with each part, so that all parts are restored together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Combination {
    /// The hash of the combined plan.
    pub(crate) plan: String,
    pub(crate) topics: Vec<String>,
    pub(crate) quotas: Vec<QuotaChange>,
}

/// When a group's committed offset was last reset. Earlier truncations of the partition no longer affect that group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitReset {
    pub(crate) group: String,
    pub(crate) partition: TopicPartition,
    /// The time in the form of the audit log, which sorts as text.
    pub(crate) at: String,
}

/// The plans for a running cluster in one state dir, and the old values of the changes that are still active.
#[derive(Debug, Clone)]
pub struct AdminStore {
    dir: PathBuf,
}

impl AdminStore {
    /// Returns the store of a state dir; nothing is created yet.
    pub fn new(state_dir: &Path) -> Self {
        Self { dir: state_dir.join("live") }
    }

    /// Stores a plan with its loss account. A combined plan also has `retained`: what its topics keep under new limits.
    pub(crate) fn save(&self, plan: &AdminPlan) -> Result<(), EngineError> {
        let AdminPlan { hash, kind, loss, retained, .. } = plan;
        let prune_and_get_path = |folder| {
            prune_admin_plans(&self.dir.join(folder));
            self.path(folder, hash)
        };
        match kind {
            AdminPlanKind::Single(_) => {
                let plan_file = prune_and_get_path(PLANS);
                let loss_file = prune_and_get_path(LOSSES);
                write_json(&plan_file, kind)?;
                write_json(&loss_file, loss)
            }
            AdminPlanKind::Task(_) => write_json(&prune_and_get_path(TASK_PLANS), &(kind, loss)),
            AdminPlanKind::Quota { .. } | AdminPlanKind::Topics { .. } | AdminPlanKind::Deletions { .. } => {
                write_json(&prune_and_get_path(COMBINED_PLANS), &(kind, loss, retained))
            }
        }
    }

    /// Returns the plan whose hash starts with `prefix`, among the combined plans and then in `folder`.
    pub(crate) fn find(&self, prefix: &str, folder: AdminFolder) -> Result<AdminPlan, EngineError> {
        match find_hash(&self.dir.join(COMBINED_PLANS), prefix) {
            Ok(hash) => {
                let path = self.path(COMBINED_PLANS, &hash);
                let (combined, loss, retained): (CombinedJson, _, _) = read_json(&path)?;
                return check_hash(AdminPlan { retained, ..AdminPlan::new(combined.into(), loss) }, &hash, &path);
            }
            Err(EngineError::NoSuchPlan { .. }) => {}
            Err(error) => return Err(error),
        }
        match folder {
            AdminFolder::Changes => {
                let (hash, change) = self.find_change(prefix)?;
                // A plan that was stored without its account has the losses that it shows by itself.
                let loss =
                    read_json(&self.path(LOSSES, &hash)).unwrap_or_else(|_| LossAccount::of_admin_change(&change));
                Ok(AdminPlan::of_change(change, loss))
            }
            AdminFolder::Tasks => {
                let hash = find_hash(&self.dir.join(TASK_PLANS), prefix)?;
                let path = self.path(TASK_PLANS, &hash);
                let (task, loss) = read_json(&path)?;
                check_hash(AdminPlan::of_task(task, loss), &hash, &path)
            }
        }
    }

    /// Returns the full hash and the single change whose hash starts with `prefix`.
    pub fn find_change(&self, prefix: &str) -> Result<(String, AdminChange), EngineError> {
        let hash = find_hash(&self.dir.join(PLANS), prefix)?;
        let plan: AdminChange = read_json(&self.path(PLANS, &hash))?;
        if plan.hash() != hash {
            return Err(EngineError::damaged("a plan for the running cluster", &"it does not match its hash"));
        }
        Ok((hash, plan))
    }

    /// Saves the old values of a change, if it has any. Call this before sending the change, so that they can be
    /// restored even if krescue is killed.
    pub(crate) fn keep_old_values(
        &self,
        change: &AdminChange,
        sizes_before: &[ReplicaSize],
        who: &Who,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        if !change.can_be_restored() {
            return Ok(());
        }
        let active = ActiveChange {
            hash: change.hash(),
            since: at.0,
            who: who.user.clone(),
            plan: change.clone(),
            before: sizes_before.to_vec(),
        };
        write_json(&self.path(ACTIVE, &active.hash), &active)
    }

    /// Like [`Self::keep_old_values`], for a part of a combined plan.
    pub(crate) fn keep_old_values_of_part(
        &self,
        change: ActiveChange,
        combination: &Combination,
    ) -> Result<(), EngineError> {
        let saved = SavedChange { change, lasting: false, combination: Some(combination.clone()) };
        write_json(&self.path(ACTIVE, &saved.change.hash), &saved)
    }

    /// Returns the combined plan of which the active change `hash` is a part, if any.
    pub(crate) fn combination(&self, hash: &str) -> Option<Combination> {
        read_json::<SavedChange>(&self.path(ACTIVE, hash)).ok()?.combination
    }

    /// Groups `changes` by the plan that made them, in their order.
    pub(crate) fn group_by_plan(&self, changes: &[ActiveChange]) -> Vec<Vec<AdminChange>> {
        let mut groups: Vec<(String, Vec<AdminChange>)> = Vec::new();
        for change in changes {
            let hash =
                self.combination(&change.hash).map_or_else(|| change.hash.clone(), |combination| combination.plan);
            match groups.iter_mut().find(|(plan_hash, _)| *plan_hash == hash) {
                Some((_, parts)) => parts.push(change.plan.clone()),
                None => groups.push((hash, vec![change.plan.clone()])),
            }
        }
        groups.into_iter().map(|(_, parts)| parts).collect()
    }

    /// Deletes the old values of a change that is not active.
    pub(crate) fn drop_old_values(&self, hash: &str) -> Result<(), EngineError> {
        remove(&self.path(ACTIVE, hash))
    }

    /// Records that a plan was applied at `at`, so that it cannot be applied again. If it is a restore, the change that
    /// it restores is no longer active.
    pub(crate) fn mark_applied(
        &self,
        plan: &AdminPlan,
        sizes_before: &[ReplicaSize],
        who: &Who,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        let Some(change) = plan.single_change() else {
            remove(&self.path(COMBINED_PLANS, &plan.hash))?;
            return remove(&self.path(TASK_PLANS, &plan.hash));
        };
        if let Some(restored) = &change.restores {
            self.drop_old_values(restored)?;
        }
        remove(&self.path(PLANS, &plan.hash))?;
        remove(&self.path(LOSSES, &plan.hash))?;
        self.keep_old_values(change, sizes_before, who, at)
    }

    /// Returns the active changes, oldest first. Damaged files are left out.
    pub fn active_changes(&self) -> Vec<ActiveChange> {
        let hashes = json_file_stems(&self.dir.join(ACTIVE));
        let mut changes: Vec<ActiveChange> =
            hashes.iter().filter_map(|hash| read_json(&self.path(ACTIVE, hash)).ok()).collect();
        changes.order_by_key(|change| change.since);
        changes
    }

    /// Returns the active changes that the operator has yet to restore or keep, oldest first. A change that only raises
    /// retention limits is left out, because restoring the old ones would delete records.
    pub(crate) fn temporary_changes(&self) -> Vec<ActiveChange> {
        let mut changes = self.active_changes();
        changes.retain(|change| !change.plan.only_keeps_more() && !self.is_lasting(&change.hash));
        changes
    }

    /// Records that the changes of an applied plan are meant to stay. Their old values remain, for an undo.
    pub(crate) fn mark_lasting(&self, plan: &AdminPlan) -> Result<(), EngineError> {
        for hash in plan.parts().iter().map(AdminChange::hash) {
            let mut saved: SavedChange = read_json(&self.path(ACTIVE, &hash))?;
            saved.lasting = true;
            write_json(&self.path(ACTIVE, &hash), &saved)?;
        }
        Ok(())
    }

    pub(crate) fn is_lasting(&self, hash: &str) -> bool {
        read_json::<SavedChange>(&self.path(ACTIVE, hash)).is_ok_and(|change| change.lasting)
    }

    /// Returns a message for each record that [`Self::active_changes`] leaves out because it cannot be read.
    pub(crate) fn unreadable_change_warnings(&self) -> Vec<String> {
        let dir = self.dir.join(ACTIVE);
        if let Err(error) = std::fs::read_dir(&dir)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            let cause = DiskError::new(DiskAction::List, &dir, error).message();
            return vec![format!("unknown whether a change to a running cluster is still active: {cause}")];
        }
        let mut hashes = json_file_stems(&dir);
        hashes.sort();
        let message = |hash: &String| {
            // Another process may have restored the change after the directory was listed.
            let error = read_if_there::<ActiveChange>(&self.path(ACTIVE, hash)).err()?;
            Some(format!(
                "a change to a running cluster may still be active, but its saved values cannot be read: {}. \
                 Find the change with {}, restore it by hand, then delete that file",
                error.sentence(),
                CommandLine::audit()
            ))
        };
        hashes.iter().filter_map(message).collect()
    }

    /// Returns the replica orders that an election may have left changed.
    pub(crate) fn replica_orders(&self, cluster: Option<&str>) -> Result<Vec<ReplicaOrder>, EngineError> {
        self.read_list(ORDERS, cluster)
    }

    pub(crate) fn save_replica_orders(
        &self,
        cluster: Option<&str>,
        orders: &[ReplicaOrder],
    ) -> Result<(), EngineError> {
        let path = self.path(ORDERS, &cluster_key(cluster));
        if orders.is_empty() { remove(&path) } else { write_json(&path, &orders) }
    }

    pub(crate) fn commit_resets(&self, cluster: Option<&str>) -> Result<Vec<CommitReset>, EngineError> {
        self.read_list(RESETS, cluster)
    }

    pub(crate) fn add_commit_resets(
        &self,
        cluster: Option<&str>,
        mut resets: Vec<CommitReset>,
    ) -> Result<(), EngineError> {
        // The new resets come first and the sort is stable, so each replaces the older one of its group and partition.
        resets.extend(self.commit_resets(cluster)?);
        resets.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
        resets.dedup_by(|a, b| (&a.group, &a.partition) == (&b.group, &b.partition));
        write_json(&self.path(RESETS, &cluster_key(cluster)), &resets)
    }

    /// Returns the throttles that were not removed yet.
    pub(crate) fn saved_throttles(&self) -> Vec<Result<SavedThrottle, EngineError>> {
        json_file_stems(&self.dir.join(THROTTLES)).iter().map(|key| read_json(&self.path(THROTTLES, key))).collect()
    }

    fn read_list<T: DeserializeOwned>(&self, folder: &str, cluster: Option<&str>) -> Result<Vec<T>, EngineError> {
        Ok(read_if_there(&self.path(folder, &cluster_key(cluster)))?.unwrap_or_default())
    }

    fn path(&self, folder: &str, name: &str) -> PathBuf {
        self.dir.join(folder).join(format!("{name}.json"))
    }
}

/// Returns the plan that was read from `path`, if it has the `hash` under which it was stored.
fn check_hash(plan: AdminPlan, hash: &str, path: &Path) -> Result<AdminPlan, EngineError> {
    if plan.hash != hash {
        return Err(EngineError::damaged(path, &"it does not match its hash"));
    }
    Ok(plan)
}

/// Returns the full hash of the one plan in `plans` that starts with `prefix`.
fn find_hash(plans: &Path, prefix: &str) -> Result<String, EngineError> {
    let mut hashes = json_file_stems(plans);
    hashes.retain(|hash| hash.starts_with(prefix) && prefix.len() >= MIN_HASH_DIGITS);
    if hashes.len() > 1 {
        return Err(EngineError::AmbiguousPlan { prefix: prefix.to_owned(), count: hashes.len() });
    }
    hashes.pop().ok_or_else(|| EngineError::NoSuchPlan { prefix: prefix.to_owned(), plans: plans.to_owned() })
}

/// Writes a value as JSON, atomically and durably.
pub(super) fn write_json(path: &Path, value: &impl Serialize) -> Result<(), EngineError> {
    let dir = path.parent().unwrap_or(path);
    create_dirs(dir)?;
    let failed = |error| DiskError::new(DiskAction::Write, path, error);
    let bytes = serde_json::to_vec(value).map_err(|error| failed(error.into()))?;
    files::replace_atomically(path, &bytes, files::PRIVATE_MODE).map_err(failed)?;
    Ok(sync_dir(dir)?)
}

fn json_file_stems(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    names.filter_map(|name| name.strip_suffix(".json").map(str::to_owned)).collect()
}

pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, EngineError> {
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

fn read_if_there<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, EngineError> {
    match read_json(path) {
        Err(EngineError::Disk(error)) if error.is_not_found() => Ok(None),
        other => other.map(Some),
    }
}

pub(super) fn remove(path: &Path) -> Result<(), EngineError> {
    Ok(remove_if_there(path)?)
}

/// Returns a file name for a cluster. Its id is any text that a broker sends, so it is hashed.
fn cluster_key(cluster: Option<&str>) -> String {
    sha256(cluster.unwrap_or_default().as_bytes())
}

/// A throttle that may be set on a broker.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SavedThrottle {
    pub(crate) plan: AdminChange,
    pub(crate) broker: i32,
    pub(crate) bytes_per_s: u64,
    /// The broker's dynamic throttle setting from before the balance, which is restored afterwards.
    pub(crate) before: Option<String>,
}

/// The exclusive right to balance one broker and to change its throttle. It ends with the process.
#[derive(Debug)]
pub(crate) struct BalanceLock {
    throttle_file: PathBuf,
    _file: File,
}

impl BalanceLock {
    /// Takes the lock, or returns `None` if a balance of the broker is running.
    pub(crate) fn take(state_dir: &Path, cluster_id: Option<&str>, broker: i32) -> Result<Option<Self>, EngineError> {
        let dir = AdminStore::new(state_dir).dir.join(THROTTLES);
        create_dirs(&dir)?;
        let cluster = cluster_key(cluster_id);
        let path = dir.join(format!("{cluster:.16}-{broker}.lock"));
        let file = files::open_append(&path).map_err(DiskError::of(DiskAction::Create, &path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self { throttle_file: path.with_extension("json"), _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(DiskError::new(DiskAction::Lock, &path, error).into()),
        }
    }

    pub(crate) fn saved_throttle(&self) -> Result<Option<SavedThrottle>, EngineError> {
        read_if_there(&self.throttle_file)
    }

    pub(crate) fn save_throttle(&self, throttle: &SavedThrottle) -> Result<(), EngineError> {
        write_json(&self.throttle_file, throttle)
    }

    pub(crate) fn forget_throttle(&self) -> Result<(), EngineError> {
        remove(&self.throttle_file)
    }
}
