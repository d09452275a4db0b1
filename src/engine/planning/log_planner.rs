//! Plans one partition of a scan, and reports the result.

use std::sync::atomic::Ordering;

use super::bad_sectors::{check_indexes, salvage_with_gaps};
use super::log_changes::{MAX_READS, drop_outdated, list_again, mark_unchecked};
use super::log_damage::{DamageReport, ScannedDamage, not_recorded_finding};
use super::log_driver::LogDriver;
use super::log_finish::finish;
use super::log_scans::PlanPool;
use super::log_structure::{plan_guarded, plan_structure};
use super::log_target::LogTarget;
use super::plan_spec::{PlanSpec, Reading};
use super::reuse::may_be_planned_again;
use super::salvage::keep_acknowledged;
use super::scan_cache::{PartitionCache, ScanCache};
use crate::disk::WindowBuffer;
use crate::engine::diagnostics::log_partition_plan;
use crate::engine::read::log_reader::LogReader;
use crate::engine::store::damage_store::DamageStore;
use crate::engine::store::skipped_store::SkippedStore;
use crate::engine::{EngineError, JobEvent, LogState};
use crate::log::{FindingCode, FullReadReason, Severity};
use crate::plan::{OnLoss, PartitionPlan, Verdict, verify_segments};
use crate::terms::FileError;

pub(super) struct LogPlanner<'a> {
    pub(super) spec: &'a PlanSpec,
    pub(super) reader: &'a LogReader<'a>,
    pub(super) pool: &'a PlanPool,
    /// See [`LogDriver::volume`].
    pub(super) volume: usize,
    /// See [`LogDriver::ahead`].
    pub(super) ahead: usize,
    pub(super) cache: &'a ScanCache,
    pub(super) store: Option<&'a DamageStore>,
    /// The segments that earlier recoveries have skipped, if this scan may record that it has checked them.
    pub(super) skipped: Option<&'a SkippedStore>,
}

/// Checks that a plan loses nothing and needs no decision. Otherwise its figures need every batch.
fn is_harmless(plan: &PartitionPlan) -> bool {
    matches!(plan.verdict, Verdict::Nothing | Verdict::Recover)
        && plan.findings.iter().all(|finding| finding.severity < Severity::Loss)
}

impl LogPlanner<'_> {
    /// Returns the plan. `failure` is the error of the partition's listing.
    pub(super) fn plan(
        &self,
        target: &mut LogTarget,
        failure: Option<&FileError>,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let _span = tracing::trace_span!(target: "engine", "partition", dir = ?target.path()).entered();
        self.emit_state(target, LogState::Scanning, None);
        let may_change = self.reader.is_live && failure.is_none();
        let reads_batches = self.spec.reading != Reading::Structure;
        let mut reads = 0;
        let mut earlier = Vec::new();
        loop {
            // Reading the partitions before this one can have taken hours.
            if may_change && (reads_batches || reads > 0) {
                list_again(target);
            }
            reads += 1;
            let mut damage = ScannedDamage::after(self.store, target);
            if target.has_left {
                let mut plan = target.untouched(Verdict::Nothing);
                mark_unchecked(&mut plan);
                return Ok(self.report(target, plan, &damage, false));
            }
            if let Some(plan) = plan_guarded(target) {
                return Ok(self.report(target, plan, &damage, false));
            }
            if damage.is_suspect() {
                target.refuse_shortcuts(FullReadReason::Damage);
            }
            let cache = self.cache.of(target);
            let mut plan = match failure.cloned() {
                Some(cause) => damage.give_up(target, cause),
                None if reads_batches => self.read(target, &cache, &mut damage, buffer)?,
                None => plan_structure(target),
            };
            if plan.skipped_bytes() > 0 && !is_harmless(&plan) {
                target.refuse_shortcuts(FullReadReason::Damage);
                continue;
            }
            // A wrong producer in a stored scan can contradict the batches of any later segment.
            if matches!(plan.verdict, Verdict::Refused { .. })
                && self.reader.scans.is_some_and(|scans| scans.distrust(&target.path()))
            {
                continue;
            }
            finish(self.reader.storage, self.spec, target, damage.unreadable.as_ref(), &mut plan);
            let is_outdated = may_change
                && (reads_batches || !plan.findings.is_empty())
                && drop_outdated(target, &mut plan, &mut damage, &mut earlier);
            if !is_outdated || reads >= MAX_READS {
                let plan = self.report(target, plan, &damage, failure.is_none());
                if !self.reader.is_live && may_be_planned_again(&plan) {
                    self.cache.keep(target, cache);
                }
                return Ok(plan);
            }
        }
    }

    fn read(
        &self,
        target: &LogTarget,
        cache: &PartitionCache,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let driver = &LogDriver {
            reader: self.reader,
            target,
            pool: self.pool,
            volume: self.volume,
            ahead: self.ahead,
            reading: self.spec.reading,
            cache,
            salvaged: None,
        };
        if target.inputs.on_loss == OnLoss::Salvage {
            return salvage_with_gaps(driver, &self.spec.salvage, damage, buffer);
        }
        let mut plan = driver.plan(damage, buffer)?;
        damage.assess(driver, &mut plan)?;
        keep_acknowledged(driver, &self.spec.salvage, damage, plan, buffer)
    }

    /// Completes the findings, records the damage and emits the result.
    fn report(
        &self,
        target: &LogTarget,
        mut plan: PartitionPlan,
        damage: &ScannedDamage,
        is_listed: bool,
    ) -> PartitionPlan {
        let is_unreadable = matches!(plan.verdict, Verdict::Unreadable { .. });
        if is_unreadable || self.spec.reading == Reading::Everything && !self.reader.is_live {
            check_indexes(self.reader.storage, target, &mut plan);
        }
        // A salvage reports the damage itself.
        let is_salvage = self.spec.salvage.is_standalone || plan.verdict.salvage().is_some();
        if is_listed && !is_salvage {
            let report =
                DamageReport { storage: self.reader.storage, target, store: self.store, is_live: self.reader.is_live };
            if let Err(error) = report.add_to(&mut plan, damage) {
                plan.findings.push(not_recorded_finding(&error));
            } else if let Some(skipped) = self.skipped {
                skipped.remove_checked(&target.log_dir, &plan);
            }
        }
        if self.spec.verify {
            let mut odd = verify_segments(&plan, self.spec.now);
            odd.retain(|finding| {
                let gap = if finding.code == FindingCode::SegmentDropped { finding.offset } else { None };
                let is_overlap = finding.code == FindingCode::OffsetsGoBack;
                !(is_overlap && target.has_swap()
                    || gap.is_some_and(|from| target.may_have_compacted(self.reader.storage, from)))
            });
            plan.findings.extend(odd);
        }
        let partition = &target.inputs.topic_partition;
        for finding in &mut plan.findings {
            finding.advise_other_replicas(|| self.spec.salvage.others_of(partition));
        }
        self.reader.contents.keep(&mut plan);
        log_partition_plan(&plan);
        if let Some(counters) = self.reader.context.dir(target.dir_index) {
            counters.logs_done.fetch_add(1, Ordering::Relaxed);
        }
        for finding in &plan.findings {
            self.reader.context.emit(JobEvent::Finding {
                log_dir: target.log_dir.clone(),
                dir_name: Some(target.dir_name.clone()),
                finding: finding.clone(),
            });
        }
        let state = if plan.verdict.reaches_end() { LogState::Planned } else { LogState::Left };
        self.emit_state(target, state, Some(plan.verdict.clone()));
        plan
    }

    fn emit_state(&self, target: &LogTarget, state: LogState, verdict: Option<Verdict>) {
        self.reader.context.emit(JobEvent::Log {
            log_dir: target.log_dir.clone(),
            dir_name: target.dir_name.clone(),
            state,
            verdict,
        });
    }
}
