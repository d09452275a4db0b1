//! Shows the simulated cluster to other processes: the dashboard's reports, and commands in another terminal.
//!
//! The demo's process keeps a file with what the log dirs do not tell. The others answer their own requests from it, but
//! cannot change the cluster.

use std::any::Any;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use serde::{Deserialize, Serialize};

use super::cluster::Cluster;
use super::replica::Replica;
use super::{Outcome, answer, lock};
use crate::client::recorded::{self, Reply};
use crate::host::{Host, HostAccess};
use crate::ops::{Context, clock};
use crate::terms::{Offset, TopicPartition};

const FILE: &str = "cluster.json";

static ATTACHED: OnceLock<(Context, PathBuf)> = OnceLock::new();
static LOADED: Mutex<Option<(SharedState, Cluster)>> = Mutex::new(None);

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct SharedState {
    is_running: bool,
    addresses: BTreeMap<String, i32>,
    /// It tells a reader that the metadata log has grown.
    metadata_end: Offset,
    unwritten: Vec<Vec<u8>>,
    local: Vec<(TopicPartition, Replica)>,
    copies: Vec<(TopicPartition, Replica)>,
    commits: Vec<((String, TopicPartition), Offset)>,
}

pub(super) fn publish(folder: &Path, cluster: &Cluster, is_running: bool) -> Outcome {
    let bytes = serde_json::to_vec(&SharedState {
        is_running,
        addresses: cluster.addresses(),
        metadata_end: cluster.image.next_offset,
        unwritten: cluster.unwritten.clone(),
        local: Vec::from_iter(cluster.local.clone()),
        copies: Vec::from_iter(cluster.copies.clone()),
        commits: Vec::from_iter(cluster.commits.clone()),
    })?;
    super::broker::replace(&folder.join(FILE), &bytes, clock::now())
}

fn read(folder: &Path) -> Option<SharedState> {
    serde_json::from_slice(&fs::read(folder.join(FILE)).ok()?).ok()
}

/// Answers the requests of this process from the simulation in the demo's `folder`, if another process runs one.
pub(crate) fn attach(context: &Context, folder: &Path) {
    if let Some(state) = read(folder) {
        ATTACHED.get_or_init(|| (context.clone(), folder.to_owned()));
        recorded::simulate(state.addresses, reply);
    }
}

/// Checks whether another process runs a simulated broker on the log dirs of this one.
pub(crate) fn is_running_elsewhere() -> bool {
    ATTACHED.get().and_then(|attached| read(&attached.1)).is_some_and(|state| state.is_running)
}

fn reply(broker: i32, request: &dyn Any) -> Reply {
    let mut loaded = lock(&LOADED);
    let state = ATTACHED.get().and_then(|attached| read(&attached.1));
    if state.as_ref() != loaded.as_ref().map(|loaded| &loaded.0) {
        *loaded = state.and_then(|state| Some((state.clone(), load(state)?)));
    }
    match loaded.as_ref() {
        Some((_, cluster)) if cluster.is_up(broker) => Reply::Up(answer::read(cluster, broker, request)),
        _ => Reply::Down,
    }
}

fn load(state: SharedState) -> Option<Cluster> {
    let (context, folder) = ATTACHED.get()?;
    let mut cluster = Cluster::of(&Host::find(context, HostAccess::ALL_FILES).ok()?, folder).ok()?;
    for value in state.unwritten {
        cluster.commit(value);
    }
    cluster.local.extend(state.local);
    cluster.copies.extend(state.copies);
    cluster.commits.extend(state.commits);
    Some(cluster)
}
