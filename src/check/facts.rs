//! What a verdict rests on. A fact that was not read keeps its default, and raises no alarm. It allows no
//! all-clear either, because its source is then missing.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use super::denied::Denials;
use super::health::Refusals;
use super::health::diagnosis::Diagnosis;
use super::report::{BrokerState, Stage, StartRisk};
use crate::check::last_stop::LastStop;
use crate::log::Finding;
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::CleanerNeed;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{CheckSources, Problem};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::volumes::Pressure;
use crate::terms::Offset;

/// What a check has read so far. Each problem has the severity that it would have without any [`Evidence`].
#[derive(Debug, Clone, Default)]
pub(crate) struct CheckFacts {
    pub(crate) stage: Stage,
    pub(crate) broker: BrokerState,
    /// What the preflight rules found in names, sizes, small files, the configuration and the server log.
    pub(crate) by_rules: Vec<Problem>,
    /// The scan of the partitions, or their listing.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    /// The problems of the topic settings, and of the log dirs that the scan could not read.
    pub(crate) on_host: Vec<Problem>,
    /// The losses that stored plans have found in partitions whose batches were not read again.
    pub(crate) planned: Vec<Problem>,
    /// What the comparison with the other replicas, the groups' commits and the producers' rates has found.
    pub(crate) compared: Vec<Problem>,
    /// What a verification has found, also in the segments that startup does not read.
    pub(crate) verified: Vec<Problem>,
    /// The cuts that an earlier scan found and that the running startup has yet to make, by partition.
    pub(crate) cuts_ahead: Vec<CutAhead>,
    /// Which of the sources that an all-clear needs were read.
    pub(crate) sources: CheckSources,
    pub(crate) evidence: Evidence,
    /// What is lost if the broker starts now.
    pub(crate) loss: LossAccount,
    pub(crate) last_stop: Option<LastStop>,
    pub(crate) diagnoses: Vec<Diagnosis>,
    /// The partitions of a stopped broker that refuse writes.
    pub(crate) refusals: Refusals,
    pub(crate) pressure: Vec<Pressure>,
    /// What each volume must gain, so that the log cleaner has room for its copies right after the start.
    pub(crate) cleaner_needs: Vec<CleanerNeed>,
    pub(crate) start_risk: Option<StartRisk>,
    pub(crate) recovered_dirs: Vec<PathBuf>,
    pub(crate) saved_scan: SavedScanUse,
}

/// Damage at which a running startup will truncate a partition. Its files do not show which segments Kafka recovers.
#[derive(Debug, Clone)]
pub(crate) struct CutAhead {
    pub(crate) partition: String,
    pub(crate) first_offset: Option<Offset>,
    pub(crate) finding: Finding,
}

/// What makes a problem less serious than its files suggest, or explains it better. Partitions are named by their dirs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Evidence {
    pub(crate) denials: Denials,
    /// The log dirs on whose devices the kernel has reported I/O errors.
    pub(crate) failing_dirs: Vec<PathBuf>,
    /// The empty log dirs that the entry script of a container will format before Kafka starts.
    pub(crate) about_to_be_formatted: Vec<PathBuf>,
    /// The emptied segments whose loss an operator has accepted, each with its base offset.
    pub(crate) accepted_segments: BTreeSet<(String, Offset)>,
    /// Whether an operator has accepted the loss of every partition that is gone.
    pub(crate) has_accepted_partitions: bool,
    /// The partitions whose log end an operator has accepted, although a group has committed beyond it.
    pub(crate) accepted_ends: BTreeSet<String>,
    /// The sole replicas that a job has cut on the operator's decision. Startup loses nothing more.
    pub(crate) confirmed_cuts: BTreeSet<String>,
    /// The partitions that this broker cannot lead, and that have no leader to compare them with.
    pub(crate) followed: BTreeSet<String>,
    /// The scanned partitions of which Kafka fetches again whatever it deletes.
    pub(crate) refetched: BTreeSet<String>,
    /// The listed partitions whose leader has all of their unflushed records.
    pub(crate) copied: BTreeSet<String>,
    /// The partitions that an evacuation has copied, so that they are in two log dirs.
    pub(crate) evacuated: BTreeSet<String>,
    /// The partitions whose missing segments are in the quarantine.
    pub(crate) saved: BTreeSet<String>,
    /// The gaps that were compared with the leader, each as its partition and the segment before it.
    pub(crate) compared_gaps: BTreeSet<(String, String)>,
}
