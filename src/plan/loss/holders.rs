//! Whether other brokers keep the records that a replica loses.

use super::Copies;
use crate::plan::copy_proof::CopyProof;
use crate::plan::{EvidenceSource, ReplicaEvidence};
use crate::terms::Offset;

/// What is known about the other replicas of a partition.
#[derive(Debug, Clone, Default)]
pub(crate) struct Holders {
    /// The other brokers that the partition is assigned to; `None` if they are unknown.
    pub(crate) others: Option<Vec<i32>>,
    pub(crate) evidence: Option<ReplicaEvidence>,
    pub(crate) proof: Option<CopyProof>,
}

impl Holders {
    pub(crate) fn is_sole_replica(&self) -> bool {
        self.others.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns whether other brokers keep the offsets `first..end` at the end of this replica.
    pub(super) fn copies_of_tail(&self, first: Offset, end: Offset) -> Copies {
        match self.proof {
            Some(proof) if proof.covers(end) => return Copies::Proved,
            // Any other replica that has these records truncates them to follow the leader.
            Some(proof) if proof.same_until() <= first => return Copies::None,
            _ => {}
        }
        let evidence = self.evidence.as_ref();
        let answered = evidence.filter(|evidence| evidence.source == EvidenceSource::Cluster);
        let ends = answered.map_or(&[][..], |evidence| &evidence.ends);
        let lacks = |id: &i32| ends.iter().any(|(of, end)| of == id && *end <= first);
        match &self.others {
            Some(others) if others.iter().all(lacks) => Copies::None,
            _ => Copies::Unknown,
        }
    }

    /// Returns the same for a tail of which no byte is left.
    pub(crate) fn copies_of_lost_tail(&self, first: Offset, end: Offset) -> Copies {
        if self.proof.is_some_and(|proof| proof.refills(first, end)) {
            return Copies::Proved;
        }
        self.copies_of_tail(first, end)
    }

    /// Returns whether other brokers keep a range that no log end offset can prove.
    pub(crate) fn copies_of_range(&self) -> Copies {
        if self.is_sole_replica() { Copies::None } else { Copies::Unknown }
    }
}
