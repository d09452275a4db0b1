//! Stores the plans for leaders, reassignments and consumer groups, and what they leave for later runs.
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/cluster-plans/HASH.json` | from when the plan is shown until it is applied; it includes the loss account |
//! | `STATE/live/combined-plans/HASH.json` | the same, for a plan of several topics or quota levels |
//! | `STATE/live/orders/CLUSTER.json` | from before an election changes the order of replicas until that is restored |
//! | `STATE/live/resets/CLUSTER.json` | for ever; it holds when each commit was last reset |

use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::live_store::{find_hash, read, remove, write};
use crate::engine::EngineError;
use crate::plan::loss::LossAccount;
use crate::plan::{AdminChange, AdminPlan, ClusterPlan, CombinedPlan, ReplicaOrder, sha256};
use crate::terms::{Order, TopicPartition};

const PLANS: &str = "cluster-plans";
const COMBINED: &str = "combined-plans";
const ORDERS: &str = "orders";
const RESETS: &str = "resets";

/// The reset of a commit. It settles every cut before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitReset {
    pub(crate) group: String,
    pub(crate) partition: TopicPartition,
    /// The time in the form of the audit log, which sorts as text.
    pub(crate) at: String,
}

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
        super::prune::prune_admin_plans(&self.dir.join(PLANS));
        write(&self.dir.join(PLANS), &plan.hash(), &(plan, loss))
    }

    /// Returns the plan whose hash starts with `prefix`, with its account.
    pub(crate) fn find(&self, prefix: &str) -> Result<(ClusterPlan, LossAccount), EngineError> {
        let hash = find_hash(&self.dir.join(PLANS), prefix)?;
        let path = self.file(PLANS, &hash);
        let found: (ClusterPlan, LossAccount) = read(&path)?;
        if found.0.hash() != hash {
            return Err(EngineError::damaged(&*path, &"it does not match its hash"));
        }
        Ok(found)
    }

    pub(crate) fn keep_combined(&self, combined: &CombinedPlan, plan: &AdminPlan) -> Result<(), EngineError> {
        super::prune::prune_admin_plans(&self.dir.join(COMBINED));
        write(&self.dir.join(COMBINED), &plan.hash, &(combined, &plan.loss, &plan.retained))
    }

    /// Returns the combined plan whose hash starts with `prefix`, if there is one.
    pub(crate) fn find_combined(&self, prefix: &str) -> Result<Option<AdminPlan>, EngineError> {
        let hash = match find_hash(&self.dir.join(COMBINED), prefix) {
            Err(EngineError::NoSuchPlan { .. }) => return Ok(None),
            other => other?,
        };
        let path = self.file(COMBINED, &hash);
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
        remove(&self.file(COMBINED, hash))?;
        remove(&self.file(PLANS, hash))
    }

    /// Returns the replica orders that an election may have left changed.
    pub(crate) fn orders(&self, cluster: Option<&str>) -> Result<Vec<ReplicaOrder>, EngineError> {
        self.list(ORDERS, cluster)
    }

    pub(crate) fn set_orders(&self, cluster: Option<&str>, orders: &[ReplicaOrder]) -> Result<(), EngineError> {
        if orders.is_empty() {
            return remove(&self.file(ORDERS, &name_of(cluster)));
        }
        write(&self.dir.join(ORDERS), &name_of(cluster), &orders)
    }

    pub(crate) fn resets(&self, cluster: Option<&str>) -> Result<Vec<CommitReset>, EngineError> {
        self.list(RESETS, cluster)
    }

    pub(crate) fn add_resets(&self, cluster: Option<&str>, mut resets: Vec<CommitReset>) -> Result<(), EngineError> {
        resets.extend(self.resets(cluster)?);
        resets.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
        resets.dedup_by(|a, b| (&a.group, &a.partition) == (&b.group, &b.partition));
        write(&self.dir.join(RESETS), &name_of(cluster), &resets)
    }

    fn list<T: DeserializeOwned>(&self, kind: &str, cluster: Option<&str>) -> Result<Vec<T>, EngineError> {
        match read(&self.file(kind, &name_of(cluster))) {
            Err(EngineError::Disk(error)) if error.is_not_found() => Ok(Vec::new()),
            other => other,
        }
    }

    fn file(&self, kind: &str, name: &str) -> PathBuf {
        self.dir.join(kind).join(format!("{name}.json"))
    }
}

/// A cluster id is any text that a broker sends, so it cannot be a file name itself.
fn name_of(cluster: Option<&str>) -> String {
    sha256(cluster.unwrap_or_default().as_bytes())
}
