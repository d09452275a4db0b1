//! The abort of a hanging transaction.

use serde::{Deserialize, Serialize};

use super::request::AdminRequest;
use crate::terms::{CommandLine, Offset, ProducerEpoch, ProducerId, TopicPartition, shell};

/// An abort marker to write for a transaction that its coordinator will never end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TransactionAbort {
    pub partition: TopicPartition,
    /// The first offset of the transaction.
    pub start_offset: Offset,
    pub producer_id: ProducerId,
    /// The producer's epoch in this partition.
    pub producer_epoch: ProducerEpoch,
}

impl TransactionAbort {
    pub(super) fn description(&self) -> String {
        format!(
            "{}: abort the transaction of producer {} that is open since offset {}",
            self.partition, self.producer_id, self.start_offset
        )
    }
}

/// Returns the command that plans the abort of a transaction.
pub(crate) fn abort_command(partition: &TopicPartition, start_offset: Offset) -> CommandLine {
    AdminRequest::AbortTransaction { partition: partition.clone(), start_offset }.command_line()
}

/// Returns the command with which Kafka's own tools abort it. `options` are the connection options.
pub(crate) fn kafka_abort_command(options: &str, partition: &TopicPartition, start_offset: Offset) -> String {
    format!(
        "kafka-transactions.sh {options} abort {} --partition {} --start-offset {start_offset}",
        shell::quote_option("--topic", &partition.topic),
        partition.partition
    )
}
