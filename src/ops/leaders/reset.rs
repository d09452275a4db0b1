//! Resets the consumer groups whose commit is beyond a *cut*, the offset at which a log was truncated.
//!
//! Such a group would skip the new records that reuse the lost offsets. The reset moves its commit back to the cut.
//! `groups` finds those commits, and `ClusterAdmin` calls this module.

use std::collections::BTreeSet;

use super::groups::on_cluster;
use crate::client::Client;
use crate::engine::{AdminStore, CommitReset};
use crate::ops::admin::apply::{ApplyResult, set_group_offsets};
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::{OpError, clock};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, GroupPosition, SavedCommit};
use crate::present::groups::{CommitState, CutSource, EPOCH_NOTE, LOG_END_NOTE, members_text};
use crate::present::text::{plural, sentence};
use crate::terms::CommandLine;

/// Plans the reset for the `named` groups, or for all. `only` narrows it as it does the list of commits.
pub(crate) async fn plan(
    admin: ClusterAdmin<'_>,
    request: &AdminRequest,
    named: &[String],
    only: &[String],
) -> Result<AdminPlan, OpError> {
    let cluster_id = admin.client.metadata(None).await?.cluster_id;
    let mut report = on_cluster(admin.context, admin.client, named).await?;
    report.check_named(named).map_err(OpError::failed)?;
    if !only.is_empty() {
        report.narrow(only).map_err(OpError::failed)?;
    }
    let mut changes = Vec::new();
    let mut busy = BTreeSet::new();
    let mut notes = BTreeSet::new();
    for row in &report.rows {
        let Some(cut) = row.cut else { continue };
        if row.has_members == Some(true) {
            busy.insert(row.group.as_str());
            continue;
        }
        notes.extend((cut.source == CutSource::LogEnd).then(|| LOG_END_NOTE.to_owned()));
        notes.extend((cut.source == CutSource::LeaderEpoch).then(|| EPOCH_NOTE.to_owned()));
        changes.push(GroupPosition {
            group: row.group.clone(),
            partition: row.partition.clone(),
            to: SavedCommit {
                offset: cut.offset,
                // A client that tracks no epochs may repeat this one in all of its later commits.
                leader_epoch: row.commit.leader_epoch.and(cut.leader_epoch),
                metadata: row.commit.metadata.clone(),
            },
            before: Some(row.commit.clone()),
        });
    }
    let unproved = report.rows.iter().filter(|row| row.state() == CommitState::Unknown);
    if let count @ 1.. = unproved.count() {
        let commits = plural(count as u64, "commit", "commits");
        notes.insert(format!("Not reset: {commits} whose state is unknown. {} shows why.", CommandLine::groups()));
    }
    let busy = members_text(&busy);
    if changes.is_empty()
        && let Some(text) = &busy
    {
        return Err(OpError::refused("Kafka resets only a group without members").hint(text));
    }
    let unknown = report.unknown.iter().chain(&report.share_groups);
    let unknown = unknown.map(|why| sentence(&format!("not checked: {why}")));
    let task = AdminTask {
        cluster_id,
        request: request.clone(),
        action: AdminTaskAction::ResetGroups { changes },
        class: Class::B,
        notes: busy.into_iter().chain(notes).chain(unknown).collect(),
    };
    Ok(AdminPlan::of_task(task, LossAccount::default()))
}

/// Sets the commits, and records them so that the same cut never resets a group twice.
pub(crate) async fn apply(
    client: &Client,
    store: &AdminStore,
    cluster: Option<&str>,
    changes: &[GroupPosition],
) -> ApplyResult {
    let (mut done, set) = set_group_offsets(client, changes).await;
    let at = clock::now().rfc3339();
    let resets = set.into_iter().map(|position| CommitReset {
        group: position.group.clone(),
        partition: position.partition.clone(),
        at: at.clone(),
    });
    if let Err(error) = store.add_resets(cluster, resets.collect()) {
        done.left.push(format!("the reset could not be recorded: {}", OpError::from(error)));
    }
    done
}
