//! Diagnoses hanging transactions in the partitions that this broker leads.

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::client::{Client, topic_names};
use crate::observe::process_usage::OpenFiles;
use crate::ops::admin::abort::export_first;
use crate::ops::admin::next_step::{step, trial};
use crate::ops::cluster::connection::partitions_in;
use crate::ops::cluster::transactions::{PARTITIONS_PER_REQUEST, STATE_TOPIC, transactions_of};
use crate::ops::{Context, clock};
use crate::plan::{AdminRequest, abort_command};
use crate::present::text::{offset, plural};
use crate::present::transactions::{TransactionRow, TransactionState};

const CODE: &str = "hanging_transaction";
/// The coordinators are not asked about a transaction that was written to within this many ms.
const BUSY_MS: u64 = 10_000;

/// The files do not show a transaction that began after the last roll, so the broker is asked if the cluster has any.
pub(super) fn diagnose(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    if !facts.host.topics().is_zookeeper {
        facts.image.as_ref()?.topic(STATE_TOPIC)?;
    }
    // Such a broker accepts no connection, and its own diagnosis cannot wait for a timeout.
    if facts.pid.and_then(OpenFiles::of).is_some_and(|it| it.open >= Some(it.soft_limit)) {
        return None;
    }
    let id = facts.host.node_id()?;
    facts.ask(async |live| describe(facts.context, &live.client, &hanging(facts, &live.client, id).await?).await)
}

async fn hanging(facts: &RunningFacts<'_>, client: &Client, id: i32) -> Option<Vec<TransactionRow>> {
    // The answer tells the client the address of the broker.
    client.metadata(Some(&[])).await.ok()?;
    let held: Vec<_> = facts.host.log_dirs.iter().filter_map(|dir| partitions_in(dir)).flatten().collect();
    let mut idle = Vec::new();
    for some in held.chunks(PARTITIONS_PER_REQUEST) {
        let now = clock::now();
        for (partition, open) in client.open_transactions(id, some).await.ok()? {
            if open.iter().flatten().any(|it| it.last_timestamp.0.abs_diff(now.0) > BUSY_MS) {
                idle.push(partition);
            }
        }
    }
    idle.first()?;
    let metadata = client.metadata(Some(&topic_names(&idle))).await.ok()?;
    idle.retain(|it| metadata.partitions.get(it).is_some_and(|known| known.leader == Some(id)));
    let mut rows = transactions_of(client, &metadata, &idle).await.rows;
    rows.retain(|it| it.state == TransactionState::Hanging);
    Some(rows)
}

async fn describe(context: &Context, client: &Client, rows: &[TransactionRow]) -> Option<Diagnosis> {
    let (first, others) = rows.split_first()?;
    let (partition, start_offset) = (first.partition.clone(), first.start_offset);
    let more = match others.len() as u64 {
        0 => String::new(),
        more => format!(" {} too.", plural(more, "other hangs", "others hang")),
    };
    let reason = format!(
        "A transaction hangs in {partition}, so consumers with read_committed stop at offset {}.{more}",
        offset(start_offset)
    );
    if let Some(advice) = export_first(context, first) {
        return Some(Diagnosis::new(CODE, Harm::Outage, reason, advice));
    }
    let typed = format!("type :{}", abort_command(&partition, start_offset).arguments_text());
    let request = AdminRequest::AbortTransaction { partition, start_offset };
    let abort = step(context, "abort the transaction, which discards its records", &request.arguments(), Some(CODE));
    let found = Diagnosis::new(CODE, Harm::Outage, reason, format!("Plan its abort: {}", abort.command()?));
    Some(match trial(context, client, &request).await {
        Some(_) => found.with_step(abort).on_screen(None, typed),
        None => found,
    })
}
