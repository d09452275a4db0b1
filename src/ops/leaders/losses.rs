//! The loss account of an election: the records that it gives up, and the groups and transactions that notice.

use std::collections::{BTreeMap, BTreeSet};

use super::logs::Replicas;
use crate::client::Client;
use crate::ops::admin::groups_below::group_commits;
use crate::ops::cluster::transactions::PARTITIONS_PER_REQUEST;
use crate::plan::election::rank;
use crate::plan::loss::{Cause, Copies, LossAccount, LossEntry, RecordState, Unchecked};
use crate::plan::{Election, FollowerLog};
use crate::terms::{Offset, Order, TopicPartition};

/// Checks whether a stopped broker's replica is better than all running ones.
pub(super) fn beats(local: &(i32, FollowerLog), replicas: &Replicas) -> bool {
    let ranking = rank(&[&replicas.logs, std::slice::from_ref(local)].concat());
    ranking.first().is_some_and(|best| best.broker == local.0)
}

/// What the elections give up.
#[derive(Default)]
pub(super) struct Losses {
    entries: Vec<LossEntry>,
    /// This host's stopped broker, with the partitions in which it beats the elected replica.
    pub(super) better: BTreeMap<i32, Vec<String>>,
    /// The stopped brokers whose logs are unknown.
    pub(super) unseen: BTreeSet<i32>,
}

impl Losses {
    /// `local` is the replica of this host's stopped broker, if its files show it.
    pub(super) fn add(&mut self, election: &Election, replicas: &Replicas, local: Option<(i32, FollowerLog)>) {
        let name = election.partition.to_string();
        let entry = |range, cause, state| LossEntry {
            other_copies: Copies::None,
            ..LossEntry::new(&name, range, cause, state)
        };
        let mut logs = replicas.logs.iter();
        let Some(best) = logs.find(|(id, _)| *id == election.leader) else {
            // A leader that has not answered may lack any record.
            self.entries.push(entry((None, None), Cause::Plan, RecordState::Valid));
            return;
        };
        let mut account = LossAccount::default();
        let cuts = (replicas.logs.iter().chain(&local))
            .filter_map(|(_, log)| Some((log.truncation_under(&best.1)?, log.log_end)));
        let mut cuts: Vec<(Offset, Offset)> = cuts.collect();
        cuts.order_by_key(|(first, end)| (*first, std::cmp::Reverse(*end)));
        for (first, end) in cuts {
            let range = (Some(first), Some(end));
            account.merge([entry(range, Cause::Plan, RecordState::Valid)]);
        }
        let mut unseen = election.unavailable.clone();
        let mut is_local_worse = false;
        if let Some(local) = local {
            let id = local.0;
            let end = local.1.log_end;
            unseen.retain(|other| *other != id);
            if beats(&local, replicas) {
                self.better.entry(id).or_default().push(name.clone());
            } else {
                is_local_worse = end < best.1.log_end;
            }
        }
        let tail = (Some(best.1.log_end), None);
        if !unseen.is_empty() {
            account.merge([entry(tail, Cause::Plan, RecordState::Valid)]);
        } else if is_local_worse {
            // The last leader has lost records, and nothing shows where its log had ended.
            account.merge([entry(tail, Cause::AlreadyLost, RecordState::Missing)]);
        }
        unseen.retain(|id| !election.unanswered.contains(id));
        self.unseen.extend(unseen);
        self.entries.extend(account.entries);
    }

    /// Returns the account, with the groups and the transactions that the losses affect.
    pub(super) async fn into_account(self, client: &Client, elections: &[Election]) -> LossAccount {
        let mut loss = LossAccount::default();
        loss.merge(self.entries);
        name_groups(client, elections, &mut loss).await;
        name_transactions(client, elections, &mut loss).await;
        loss
    }
}

/// Names the groups that notice the losses. Returns whether all groups are known.
pub(super) async fn name_groups(client: &Client, elections: &[Election], loss: &mut LossAccount) -> bool {
    if loss.entries.is_empty() {
        return true;
    }
    let partitions: Vec<_> = elections.iter().map(|election| election.partition.clone()).collect();
    let Ok(commits) = group_commits(client, &partitions).await else {
        return false;
    };
    let ends = (elections.iter())
        .filter_map(|election| Some((election.partition.to_string(), election.leader_log()?.log_end_offset)));
    let ends: BTreeMap<String, Offset> = ends.collect();
    loss.name_groups_after_election(&commits, |name| ends.get(name).copied());
    commits.unread.is_empty()
}

/// Names the oldest transaction that is open on each new leader whose partition loses records.
async fn name_transactions(client: &Client, elections: &[Election], loss: &mut LossAccount) {
    // Of a partition's entries, the last one stays in the map.
    let entries = loss.entries.iter_mut().map(|entry| (entry.partition.clone(), entry));
    let mut entries: BTreeMap<_, _> = entries.collect();
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for election in elections {
        if election.leader_log().is_some() && entries.contains_key(&election.partition.to_string()) {
            by_leader.entry(election.leader).or_default().push(election.partition.clone());
        }
    }
    for (leader, led) in by_leader {
        for some in led.chunks(PARTITIONS_PER_REQUEST) {
            let Ok(answers) = client.open_transactions(leader, some).await else {
                break;
            };
            for (partition, answer) in answers {
                if let Ok(open) = answer
                    && let Some(entry) = entries.remove(&partition.to_string())
                {
                    entry.open_transaction = open.iter().map(|transaction| transaction.start_offset).min();
                }
            }
        }
    }
    if !entries.is_empty() {
        loss.unchecked.insert(Unchecked::Transactions);
    }
}
