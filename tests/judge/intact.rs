//! Checks that no batch which the damage has spared is given up without a decision.

use std::collections::BTreeSet;

use crate::corpus::Partition;
use crate::damage::Damage;
use crate::log::{self, Batch, Files};
use crate::product::{Exported, Node};

/// The data batches whose bytes are unchanged and readable.
pub(crate) struct Intact<'a> {
    all: Vec<&'a Batch>,
    /// Those that run from the base offset of their segment without a gap. They must not even need a decision.
    leading: Vec<&'a Batch>,
}

impl<'a> Intact<'a> {
    pub(crate) fn new(partition: &'a Partition, files: &Files, damages: &[Damage]) -> Self {
        let bad_sector = damages.iter().find_map(Damage::bad_sector);
        let is_readable = |batch: &&Batch| {
            bad_sector.as_ref().is_none_or(|(file, at)| {
                *file != log::name(batch.segment, "log")
                    || batch.position >= at + 4096
                    || batch.position + batch.bytes.len() <= *at
            })
        };
        let mut all = Vec::new();
        let mut leading = Vec::new();
        let mut next = None;
        let unchanged = partition.batches.iter().filter(|batch| batch.is_in(files));
        for batch in unchanged.filter(is_readable) {
            let leads = batch.base == batch.segment || next == Some(batch.base);
            next = leads.then_some(batch.last + 1);
            if batch.has_data() && batch.base >= partition.log_start() {
                all.push(batch);
                leading.extend(leads.then_some(batch));
            }
        }
        Self { all, leading }
    }

    /// Checks a default export. The rest must come with the options that leave nothing out.
    pub(crate) fn check_export(&self, node: &Node<'_>, exported: &Exported) -> Option<String> {
        let missed = |batches: &[&Batch], exported: &Exported| {
            let offsets: BTreeSet<i64> = exported.records.iter().map(|record| record.0).collect();
            let mut plain = batches.iter().filter(|batch| !batch.is_in_transaction());
            let missed = plain.find(|batch| offsets.range(batch.base..=batch.last).next().is_none())?;
            Some(format!("export leaves out the intact batch at offset {}", missed.base))
        };
        missed(&self.all, exported)?;
        missed(&self.leading, exported).or_else(|| missed(&self.all, &node.export(&["--keep-ambiguous"])))
    }

    /// Checks the files after a salvage. `is_decided` says that the operator gave up the ambiguous batches.
    pub(crate) fn check_salvage(&self, files: &Files, is_decided: bool) -> Option<String> {
        let batches = log::read(files).ok()?;
        let kept: BTreeSet<i64> = batches.iter().filter(|batch| batch.has_data()).map(|batch| batch.base).collect();
        let required = if is_decided { &self.leading } else { &self.all };
        let dropped = required.iter().find(|batch| !kept.contains(&batch.base))?;
        Some(format!("salvage drops the intact batch at offset {}", dropped.base))
    }
}
