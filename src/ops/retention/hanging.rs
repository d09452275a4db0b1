//! Reports the transactions of this host's partitions that have been open for longer than Kafka allows.
//!
//! Such a *hanging* transaction holds back the last stable offset, which blocks compaction and `read_committed`
//! consumers.

use std::collections::{BTreeMap, BTreeSet};

use super::EffectiveConfig;
use crate::client::{Client, ClusterMetadata};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::admin::commands::kafka_options;
use crate::ops::cluster::ReportedLogs;
use crate::ops::cluster::transactions::transactions_of;
use crate::ops::offline::planning_options;
use crate::ops::{Context, clock};
use crate::plan::retention::{HostRetention, LogRole, OpenTransaction};
use crate::plan::{abort_command, kafka_abort_command};
use crate::present::transactions::{TransactionState, hanging_text};
use crate::terms::{Offset, Timestamp, TopicPartition, shell};

/// The broker setting that limits how long a coordinator lets a transaction stay open.
const MAX_TIMEOUT_KEY: &str = "transaction.max.timeout.ms";
/// The coordinators are asked about a transaction whose last record is older than this.
const IDLE_MS: i64 = 60_000;

/// Adds a finding to each log with a hanging transaction. `last_write` is when the broker last wrote to its log dirs.
pub(super) fn report_hanging(
    context: &Context,
    config: &EffectiveConfig,
    live: Option<&ReportedLogs>,
    retention: &mut HostRetention,
    last_write: Option<Timestamp>,
) {
    let settings = config.broker_settings_with_prefix(MAX_TIMEOUT_KEY);
    let max_timeout = settings.get(MAX_TIMEOUT_KEY).and_then(|ms| ms.trim().parse().ok());
    let max_timeout: i64 = max_timeout.unwrap_or(OpenTransaction::DEFAULT_MAX_TIMEOUT_MS);
    // A transaction that a shutdown interrupted is not hanging. Its marker arrives once the broker is back.
    let observed_until = match last_write {
        Some(at) if !retention.is_served => at.min(retention.now),
        _ => retention.now,
    };
    let bootstrap = context.bootstrap.as_deref().map(shell::quote);
    let options = kafka_options(context, bootstrap.as_deref().unwrap_or("HOST:PORT"));
    for log in &mut retention.logs {
        let facts = &mut log.facts;
        let is_overdue =
            |transaction: &OpenTransaction| observed_until.0.saturating_sub(transaction.timestamp.0) > max_timeout;
        let is_alive = live.is_some_and(|live| live.transactions.alive.contains(&facts.topic_partition));
        if facts.role != LogRole::Current || is_alive {
            continue;
        }
        let Some(open) = facts.open_transaction.filter(is_overdue) else { continue };
        let partition = &facts.topic_partition;
        let start = open.first_offset;
        let text = hanging_text(&open, log.limits.policy.compacts(), retention.now);
        let next = format!(
            "While the partition has a leader, check it with its coordinator and plan the abort with `{}`. \
             That needs Kafka 3.0 or later. Kafka's own tool does not check: `{}`",
            abort_command(partition, start).with(&planning_options(context)),
            kafka_abort_command(&options, partition, start)
        );
        let finding = Finding::new(FindingCode::HangingTransaction, Severity::Warning, text);
        facts.findings.push(finding.offset(start).next(next));
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct ReportedTransactions {
    /// The oldest open transaction of each replica that answered.
    pub(crate) oldest: BTreeMap<TopicPartition, Option<OpenTransaction>>,
    /// The partitions whose oldest transaction only looks old, because its producer sets old timestamps.
    alive: BTreeSet<TopicPartition>,
}

impl ReportedTransactions {
    /// Asks a broker for the oldest open transaction in each of its `partitions`. One that looks idle counts as
    /// alive if its coordinator reports it as active, or if a second request no longer returns it.
    pub(crate) async fn ask(
        client: &Client,
        metadata: &ClusterMetadata,
        broker_id: i32,
        partitions: &[TopicPartition],
    ) -> Self {
        let oldest = ask_oldest(client, broker_id, partitions).await;
        let now = clock::now();
        let idle = oldest.iter().filter_map(|(partition, open)| {
            let open = open.filter(|open| now.0.saturating_sub(open.timestamp.0) > IDLE_MS)?;
            Some((partition.clone(), open.first_offset))
        });
        let idle: BTreeMap<TopicPartition, Offset> = idle.collect();
        let idle_partitions: Vec<TopicPartition> = idle.keys().cloned().collect();
        let rows = transactions_of(client, metadata, &idle_partitions).await.rows;
        let active = rows
            .into_iter()
            .filter(|row| row.state == TransactionState::Active && idle.get(&row.partition) == Some(&row.start_offset));
        let mut alive: BTreeSet<_> = active.map(|row| row.partition).collect();
        for (partition, open) in ask_oldest(client, broker_id, &idle_partitions).await {
            if open.map(|open| open.first_offset) != idle.get(&partition).copied() {
                alive.insert(partition);
            }
        }
        Self { oldest, alive }
    }
}

/// Asks a broker for the oldest open transaction of each of its `partitions`. One without an answer is left out.
async fn ask_oldest(
    client: &Client,
    broker_id: i32,
    partitions: &[TopicPartition],
) -> BTreeMap<TopicPartition, Option<OpenTransaction>> {
    let answers = client.open_transactions(broker_id, partitions).await;
    let answered = answers.unwrap_or_default().into_iter().filter_map(|(partition, answer)| {
        let oldest = answer.ok()?.into_iter().min_by_key(|transaction| transaction.start_offset);
        let oldest = oldest.map(|transaction| OpenTransaction {
            producer_id: transaction.producer_id,
            first_offset: transaction.start_offset,
            timestamp: transaction.last_timestamp,
        });
        Some((partition, oldest))
    });
    answered.collect()
}
