//! Gives `verify`, `scan` and `preflight` the result of the pass that plans a salvage, so that they cannot disagree.

use std::sync::atomic::{AtomicBool, AtomicU64};

use super::inspect::Inspection;
use super::{Failure, SalvageInputs, SalvageSpec, txn_indexes};
use crate::engine::EngineError;
use crate::engine::planning::log_driver::LogDriver;
use crate::engine::read::log_reader::{ReadFailure, Source};
use crate::log::{DamagedRange, Doubt};
use crate::plan::salvage::Evidence;
use crate::terms::{FileError, Offset};

/// A damaged range, and what its first header says.
#[derive(Debug, Clone, Copy)]
pub(in crate::engine) struct AssessedRange {
    /// The base offset of its segment.
    pub(in crate::engine) segment: Offset,
    pub(in crate::engine) range: DamagedRange,
    pub(in crate::engine) stored_offset: Option<Offset>,
    /// The offset after it, also at the end of the log.
    pub(in crate::engine) next_offset: Offset,
    /// Whether checksums and neighbors restore all its bytes.
    pub(in crate::engine) is_repairable: bool,
}

impl AssessedRange {
    pub(in crate::engine) fn doubt(&self) -> Option<Doubt> {
        if self.is_repairable { None } else { self.range.doubt }
    }
}

/// Everything in a log that is not intact. A torn tail is not part of it.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct Assessment {
    pub(in crate::engine) ranges: Vec<AssessedRange>,
    /// The segments whose `.txnindex` does not fit their markers, and is not rebuilt at startup.
    pub(in crate::engine) wrong_txn_indexes: Vec<Offset>,
}

/// Reads the log from the snapshot before `suspect`, or all of it. The inner error says why it could not be read.
pub(in crate::engine) fn assess(
    driver: &LogDriver<'_>,
    suspect: Option<Offset>,
) -> Result<Result<Assessment, FileError>, EngineError> {
    let reader = driver.reader;
    let target = driver.target;
    let spec = SalvageSpec::default();
    let dir = target.path();
    let cache = &driver.cache.assessments;
    let inputs = SalvageInputs::of(target, &spec);
    if let Some(known) = suspect.and_then(|base| cache.get(base, &inputs)) {
        return Ok(Ok(known));
    }
    let source = Source { dir: &dir, counter: &AtomicU64::new(0), abandoned: &AtomicBool::new(false) };
    let mut found = Inspection::new(driver, &spec, false);
    let is_complete = match found.read_log(source, suspect) {
        Ok(()) => true,
        Err(Failure::Refused(..)) => false,
        Err(Failure::Read(ReadFailure::Cancelled)) => return Err(EngineError::Cancelled),
        Err(Failure::Read(ReadFailure::Unreadable(cause) | ReadFailure::BadSector(cause))) => {
            return Ok(Err(cause));
        }
    };
    if let Some(first) = found.earlier_start() {
        return assess(driver, Some(first));
    }
    let mut wrong = Vec::new();
    if is_complete {
        let indexes = txn_indexes::read(reader.storage, target, &found);
        let evidence = Evidence { indexes: &indexes, decisions: &spec.transactions };
        let markers = found.transactions.markers(&evidence).unwrap_or_default();
        found.aborts.restore(&markers);
        wrong = txn_indexes::corrected(target, &found, &indexes, |_| false);
    }
    // The entries of a segment with lost offsets are the business of its salvage.
    let gaps = &found.transactions.gaps;
    let wrong = wrong.into_iter().map(|(base, _)| base);
    let wrong = wrong.filter(|base| gaps.binary_search_by_key(base, |gap| gap.segment).is_err());
    let assessment = Assessment { wrong_txn_indexes: wrong.collect(), ranges: found.assessed };
    if let Some(suspect) = suspect {
        let bytes = size_of_val(assessment.ranges.as_slice());
        cache.insert(suspect, inputs, &assessment, bytes);
    }
    Ok(Ok(assessment))
}
