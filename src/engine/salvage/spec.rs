//! The inputs of a salvage, which repairs or drops damaged batches and keeps the rest of a partition: the operator's
//! choices, and the sources of other copies.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use crate::engine::planning::log_target::LogTarget;
use crate::log::SegmentLimits;
use crate::plan::ReplicaEvidence;
use crate::plan::copy_proof::CopyProof;
use crate::plan::loss::ReplicaHolders;
use crate::plan::salvage::TransactionOutcome;
use crate::terms::{Offset, TopicPartition, Uuid};

/// The options for the partitions whose decision is [`OnLoss::Salvage`](crate::plan::OnLoss::Salvage).
#[derive(Clone, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct SalvageSpec {
    /// Whether the plan only salvages. It then leaves recovery, the checkpoints and the clean shutdown marker alone.
    pub is_standalone: bool,
    /// A partition dir with another copy of the log, or a log dir that has one.
    pub from: Option<PathBuf>,
    /// Whether the operator states that no replica has the records of the damaged ranges.
    pub no_other_copy: bool,
    /// Whether a bit may be corrected in a batch above 1 MiB.
    pub accepts_large_correction: bool,
    /// The outcomes of transactions that no file shows, by their first offset.
    pub transactions: BTreeMap<Offset, TransactionOutcome>,
    /// Whether intact batches are dropped if no file shows that they are this log's, or which offsets they have.
    pub drops_ambiguous: bool,
    /// Whether such batches stay as they are, where their offsets fit. This comes before `drops_ambiguous`.
    pub(crate) keeps_ambiguous: bool,
    pub(crate) on_acknowledged_cut: AcknowledgedCut,
    pub(crate) other_replicas: Option<OtherReplicas>,
    pub(crate) live_donors: Option<LiveDonors>,
}

impl fmt::Debug for SalvageSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SalvageSpec")
            .field("is_standalone", &self.is_standalone)
            .field("from", &self.from)
            .finish_non_exhaustive()
    }
}

/// What a recovery does about a corrupt or torn last batch below the high watermark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum AcknowledgedCut {
    /// It trims the batch, as Kafka does.
    #[default]
    Trim,
    /// It leaves the partition unchanged until the operator decides.
    Ask,
    /// It salvages the batch if that loses nothing, and asks otherwise.
    SalvageOrAsk,
}

/// Looks up what is known about the other replicas of a partition.
pub(crate) type OtherReplicas = Arc<dyn Fn(&TopicPartition) -> ReplicaHolders + Send + Sync>;

/// Connects to the running replicas of a partition.
pub(crate) type LiveDonors = Arc<dyn Fn(&TopicPartition) -> Result<Vec<Box<dyn Donor>>, DonorError> + Send + Sync>;

/// Another copy of a log. It is only read.
pub(crate) trait Donor {
    /// Returns its name for messages, such as `broker 2`.
    fn name(&self) -> String;

    fn topic_id(&self) -> Option<Uuid>;

    /// Returns about `bytes` of batches from the one that contains `offset`, and nothing at the end of the log. The
    /// first batch is whole, and the last may not be.
    fn read(&mut self, offset: Offset, bytes: u64) -> Result<Vec<u8>, DonorError>;
}

/// Why a donor is not used, in lower case and without a final period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DonorError {
    /// It could not be asked.
    Unavailable(String),
    /// It is not provably the same log.
    Differs(String),
}

impl SalvageSpec {
    /// Returns the other brokers that hold a partition, or `None` if they are unknown.
    pub(in crate::engine) fn other_brokers(&self, partition: &TopicPartition) -> Option<Vec<i32>> {
        self.other_replicas.as_ref()?(partition).others
    }

    pub(super) fn has_donors(&self) -> bool {
        self.from.is_some() || self.live_donors.is_some()
    }

    pub(in crate::engine) fn proof_of(&self, partition: &TopicPartition) -> Option<CopyProof> {
        self.other_replicas.as_ref()?(partition).proof
    }
}

/// The cache key of a pass: everything that it depends on, other than the partition's files and its donors' contents.
/// The fields are only compared, so add each new option that affects the result.
#[derive(PartialEq)]
pub(in crate::engine) struct SalvageInputs {
    flags: [bool; 8],
    offsets: [Option<Offset>; 5],
    limits: SegmentLimits,
    donor: Option<PathBuf>,
    transactions: BTreeMap<Offset, TransactionOutcome>,
    others: Option<Vec<i32>>,
    replicas: Option<ReplicaEvidence>,
}

impl SalvageInputs {
    pub(super) fn of(target: &LogTarget, spec: &SalvageSpec) -> Self {
        let inputs = &target.inputs;
        Self {
            flags: [
                spec.is_standalone,
                spec.no_other_copy,
                spec.accepts_large_correction,
                spec.drops_ambiguous,
                spec.keeps_ambiguous,
                spec.live_donors.is_some(),
                target.is_gapless,
                inputs.is_clean(),
            ],
            offsets: [
                Some(inputs.log_start_or_zero()),
                inputs.recovery_point,
                inputs.high_watermark,
                target.dirty_from,
                target.accepted_end,
            ],
            limits: inputs.config.limits(),
            donor: spec.from.clone(),
            transactions: spec.transactions.clone(),
            others: spec.other_brokers(&inputs.topic_partition),
            replicas: inputs.replicas.clone(),
        }
    }
}
