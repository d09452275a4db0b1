//! Finds the donors of a salvage, and turns a refused salvage into an error.
//!
//! A *salvage* rewrites a damaged partition around the damage. A *donor* is another copy from which it can take the
//! lost records: a running replica, or a directory named with `--from`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use crate::disk::files;
use crate::engine::{Donor, DonorError};
use crate::format::file_name::{DirName, PARTITION_METADATA};
use crate::host::Host;
use crate::log::{Finding, FindingCode};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::terms::{Offset, Order, TopicPartition, Uuid, shell};

/// Returns the running replicas of a partition, the leader first.
pub(super) fn live_donors(
    context: &Context,
    node_id: Option<i32>,
    partition: &TopicPartition,
) -> Result<Vec<Box<dyn Donor>>, DonorError> {
    let connection = Rc::new(BlockingClient::new(context).map_err(|error| donor_error(&error))?);
    let topics = [partition.topic.clone()];
    let metadata = connection.block_on(connection.client.metadata(Some(&topics)));
    let metadata = metadata.map_err(|error| donor_error(&error.into()))?;
    let Some(state) = metadata.partitions.get(partition) else {
        return Err(DonorError::Differs(format!("it does not show the partition {partition}")));
    };
    let running = connection.client.broker_ids();
    let mut brokers = state.replicas.clone();
    brokers.retain(|id| Some(*id) != node_id && running.contains(id));
    brokers.order_by_key(|id| (Some(*id) != state.leader, !state.isr.contains(id)));
    if brokers.is_empty() {
        return Err(DonorError::Unavailable("no other replica is running".to_owned()));
    }
    let donor = |broker| -> Box<dyn Donor> {
        Box::new(LiveDonor {
            connection: Rc::clone(&connection),
            broker,
            partition: partition.clone(),
            topic_id: metadata.topic_ids.get(&partition.topic).copied(),
        })
    };
    Ok(brokers.into_iter().map(donor).collect())
}

/// Converts a client's error. A refusal means that the donor is in another cluster, so its records differ.
fn donor_error(error: &OpError) -> DonorError {
    match error.exit {
        Exit::Refused => DonorError::Differs(error.to_string()),
        _ => DonorError::Unavailable(error.to_string()),
    }
}

struct LiveDonor {
    connection: Rc<BlockingClient>,
    broker: i32,
    partition: TopicPartition,
    topic_id: Option<Uuid>,
}

impl Donor for LiveDonor {
    fn name(&self) -> String {
        format!("broker {}", self.broker)
    }

    fn topic_id(&self) -> Option<Uuid> {
        self.topic_id
    }

    fn read(&mut self, offset: Offset, bytes: u64) -> Result<Vec<u8>, DonorError> {
        let bytes = i32::try_from(bytes).unwrap_or(i32::MAX);
        let fetch = self.connection.client.fetch_uncommitted(self.broker, &self.partition, offset, bytes);
        let fetched = self.connection.block_on(fetch).map_err(|error| donor_error(&error.into()))?;
        Ok(fetched.records.to_vec())
    }
}

/// Returns the partition dir that `--from` names. It may also name the log dir around it.
pub(crate) fn salvage_donor_dir(from: &Path, partition: &TopicPartition, host: &Host) -> Result<PathBuf, OpError> {
    let name = partition.to_string();
    let inside = from.join(&name);
    let dir = if inside.is_dir() && !from.join(PARTITION_METADATA).exists() { inside.as_path() } else { from };
    let hint = format!("Name the directory {name} of another replica, or a copy of it.");
    checked_donor(dir, host).map_err(|why| OpError::usage(format!("--from {}: {why}", shell::quote(from))).hint(hint))
}

/// Returns the partition dir or the log dir that `--from` names for a recovery.
pub(crate) fn recovery_donor_dir(from: &Path, host: &Host) -> Result<PathBuf, OpError> {
    let hint = "Name a partition dir or a log dir of another broker, or a copy of one.";
    checked_donor(from, host).map_err(|why| OpError::usage(format!("--from {}: {why}", shell::quote(from))).hint(hint))
}

/// Resolves a donor's path. The error says why it cannot be a donor.
fn checked_donor(dir: &Path, host: &Host) -> Result<PathBuf, String> {
    let real = dir.canonicalize().map_err(|error| error.to_string())?;
    if !real.is_dir() {
        return Err("this is not a directory".to_owned());
    }
    let name = real.file_name().unwrap_or_default();
    let is_replica = matches!(DirName::parse(&name.to_string_lossy()), DirName::Normal(_));
    let is_donor = |path: &Path| path.canonicalize().is_ok_and(|resolved| resolved == real);
    if host.log_dirs.iter().any(|log_dir| is_donor(log_dir) || is_replica && is_donor(&log_dir.join(name))) {
        return Err("this is the damaged replica itself".to_owned());
    }
    files::real_dir(dir).map_err(|error| error.to_string())
}

/// Returns the findings that say why a partition is not salvaged.
pub(crate) fn salvage_refusals(log: &PartitionPlan) -> impl Iterator<Item = &Finding> {
    log.findings.iter().filter(|finding| finding.refuses_salvage())
}

/// Fails if the salvage of `partition` was refused, with every reason and its remedy.
pub(crate) fn check_salvaged(plan: &RecoveryPlan, partition: &TopicPartition) -> Result<(), OpError> {
    let mut logs = plan.partitions().filter(|log| log.topic_partition.as_ref() == Some(partition));
    let Some(log) = logs.find(|log| salvage_refusals(log).next().is_some()) else {
        return Ok(());
    };
    let causes = salvage_refusals(log).filter_map(Finding::salvage_refusal);
    let causes = causes.collect::<Vec<_>>().join(". Also, ");
    let error = OpError::refused(format!("cannot salvage {partition}: {causes}"));
    let mut distinct = BTreeSet::new();
    let remedies = salvage_refusals(log).flat_map(|finding| finding.next.split_inclusive(". "));
    let lines = remedies.map(str::trim_end).filter(|line| distinct.insert(*line)).map(str::to_owned);
    let notes = log.findings.iter().filter(|finding| finding.code == FindingCode::ClusterNotAsked);
    let hints = lines.chain(notes.map(|note| note.text.clone()));
    Err(hints.fold(error, OpError::hint).hint("Nothing was changed."))
}
