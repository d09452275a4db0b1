//! Completes the result of the scans with the assessment of the whole log.
//!
//! A scan is fast and checks what Kafka's loader needs. It also notes every sign that consumers may get something else
//! than was written. Only a log with such a sign is read again, by the pass that plans a salvage.

use super::{ScannedDamage, is_sign, log_name};
use crate::engine::EngineError;
use crate::engine::planning::log_changes::changed_segments;
use crate::engine::planning::log_driver::LogDriver;
use crate::engine::planning::plan_spec::Reading;
use crate::engine::planning::salvage::{AssessedRange, assess, missing_start_finding};
use crate::engine::read::txn_indexes::txn_index_finding;
use crate::format::file_name::DirName;
use crate::log::{Damage, DamageCause, DamagedPlace, Defect, Finding, FindingCode, OffsetGap, Severity};
use crate::plan::PartitionPlan;
use crate::terms::{Offset, Position};

impl ScannedDamage {
    /// Assesses the log if its scans found a reason, and adds what they could not see.
    pub(in crate::engine) fn assess(
        &mut self,
        driver: &LogDriver<'_>,
        plan: &mut PartitionPlan,
    ) -> Result<(), EngineError> {
        let reader = driver.reader;
        let target = driver.target;
        if !matches!(target.parsed, DirName::Normal(_) | DirName::Future(_))
            || target.parsed.is_cluster_metadata()
            || target.has_swap()
        {
            return Ok(());
        }
        let is_thorough = driver.reading == Reading::Everything;
        let start = is_thorough.then(|| missing_start_finding(reader.storage, target));
        let mut findings = Vec::from_iter(start.flatten());
        // A failing disk is not read twice.
        let is_readable = !plan.findings.iter().any(|finding| finding.code == FindingCode::Unreadable);
        let is_suspect = is_thorough && (self.has_signs || has_signs(plan));
        let mut ranges = Vec::new();
        if is_readable && (self.has_odd_headers || is_suspect) {
            let reads_all = is_thorough && target.verified_bases.is_none();
            let from = if reads_all { None } else { self.first_suspect(plan) };
            match assess(driver, from)? {
                Ok(found) => {
                    findings.extend(found.wrong_txn_indexes.into_iter().map(txn_index_finding));
                    ranges = found.ranges;
                }
                Err(cause) => findings.push(Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &cause)),
            }
        }
        if reader.is_live && !(findings.is_empty() && ranges.is_empty()) {
            if !changed_segments(target).is_empty() {
                self.is_outdated = true;
                ranges.retain(|assessed| assessed.range.len == 0);
                findings.retain(|finding| finding.code == FindingCode::SegmentMissing);
            }
            let active = target.segments.last().map(|(base, _)| *base);
            ranges.retain(|assessed| Some(assessed.segment) != active || assessed.range.resume_offset.is_some());
            findings.retain(|finding| super::segment_of(finding) != active);
        }
        let log_start = target.inputs.log_start_or_zero();
        for assessed in ranges {
            if assessed.range.len > 0 {
                self.add_range(plan, &assessed);
            } else if !target.is_gapless && assessed.next_offset > log_start {
                findings.push(lost_segment_finding(&assessed));
            }
        }
        let is_known = |new: &Finding| {
            let mut known = plan.findings.iter();
            new.file.is_some() && known.any(|finding| (&finding.file, finding.code) == (&new.file, new.code))
        };
        findings.retain(|finding| !is_known(finding));
        plan.findings.append(&mut findings);
        Ok(())
    }

    /// Adds a range. Where a scan has found its start, the scan's place takes its length and offsets.
    fn add_range(&mut self, plan: &mut PartitionPlan, found: &AssessedRange) {
        let range = &found.range;
        let file = log_name(found.segment);
        let start = range.position;
        let end = range.end();
        let cause = match range.defect {
            _ if found.doubt().is_some() => DamageCause::Ambiguous,
            _ if range.starts_foreign() => DamageCause::Foreign,
            Defect::Epoch(_) => DamageCause::LeaderEpoch,
            Defect::Invalid if found.is_repairable => DamageCause::Header,
            Defect::Invalid => DamageCause::Invalid,
            _ => DamageCause::BaseOffset(found.stored_offset.unwrap_or(range.first_offset)),
        };
        let is_epoch_reported = |finding: &Finding| {
            (finding.code, finding.severity) == (FindingCode::LeaderEpochsChanged, Severity::Warning)
                && finding.file.as_ref() == Some(&file)
        };
        if cause == DamageCause::LeaderEpoch && plan.findings.iter().any(is_epoch_reported) {
            return;
        }
        let damage = Damage {
            first_offset: range.first_offset,
            last_offset: Some(found.next_offset.plus(-1).max(range.first_offset)),
            resume_offset: range.resume_offset,
            survives_startup: true,
        };
        let in_segment = |base: &Offset| *base == found.segment;
        let is_inside = |place: &DamagedPlace| (start + 1..end).contains(&place.position.0);
        let covers = |place: &DamagedPlace| place.position.0 <= start && start < place.position.0 + place.len;
        let known = self.places.iter_mut().find(|(base, place)| in_segment(base) && covers(place));
        match known.map(|(_, place)| place) {
            Some(place) if found.is_repairable || place.position.0 + place.len >= end => {
                place.assumes_no_gaps = false;
                return;
            }
            Some(place) => {
                (place.len, place.assumes_no_gaps) = (end - place.position.0, false);
                place.damage.resume_offset = range.resume_offset;
                place.damage.last_offset = range.resume_offset.and(damage.last_offset).or(place.damage.last_offset);
            }
            // Zeros after the last batch of a segment cover no offset.
            None if found.next_offset <= range.first_offset && range.defect == Defect::Invalid => {
                return;
            }
            None => {
                let place =
                    DamagedPlace { cause, position: Position(start), len: range.len, damage, assumes_no_gaps: false };
                self.places.push((found.segment, place));
            }
        }
        self.places.retain(|(base, place)| !(in_segment(base) && is_inside(place)));
        let readings = found.doubt().map(|doubt| ((found.segment, start), doubt.readings()));
        self.readings.extend(readings);
    }
}

/// Checks whether the findings or the ends of the segments give a reason for an assessment.
fn has_signs(plan: &PartitionPlan) -> bool {
    let mut pairs = plan.segments.iter().zip(plan.segments.iter().skip(1));
    plan.findings.iter().any(is_sign)
        || pairs.any(|(segment, next)| segment.next_offset.is_some_and(|end| end != next.base_offset))
}

fn lost_segment_finding(found: &AssessedRange) -> Finding {
    let gap = OffsetGap { after: found.segment, from: found.range.first_offset, to: found.next_offset };
    let text = format!(
        "Offsets {} to {} are in no segment, and compaction did not remove them. A segment was deleted or \
         truncated. Kafka loads the partition anyway, and consumers skip the gap without an error.",
        gap.from,
        gap.to.plus(-1)
    );
    Finding { text, ..gap.finding() }.next(OffsetGap::NEXT)
}
