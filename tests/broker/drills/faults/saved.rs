//! Records of transactions that were deleted by mistake, and saved with `quarantine save`.

use std::collections::BTreeSet;

use super::Scene;
use super::files::filled_segments;
use crate::drills::copies::krescue_on;
use crate::drills::ledger::Outcome;

/// Five records of this size do not fit into a segment, so most segments end inside a transaction.
const RECORD_BYTES: usize = 5000;

#[derive(Debug)]
pub(in crate::drills) struct Save {
    /// Where krescue has put the copies.
    dir: String,
    partition: String,
    /// The records below this offset were deleted.
    end: i64,
}

impl Scene {
    /// Deletes the oldest records of a partition on the running victim. Retention must be running.
    pub(super) fn delete_and_save(&mut self) {
        let partition = self.choose_partitions(1, "payments", |_| true).remove(0);
        let dir = self.cluster.node(self.victim).partition_dir(&partition).unwrap();
        let older = filled_segments(&dir).len();
        self.cluster.client().run(&format!("fill 6 {RECORD_BYTES} payments"));
        self.cluster.wait_for_high_watermarks();
        let first_kept = self.random.pick(&filled_segments(&dir)[older..]).clone();
        let end = first_kept.file_stem().unwrap().to_str().unwrap().parse().unwrap();
        self.cluster.client().run(&format!("delete-records {partition} {end}"));
        self.cluster.wait_until("the segments are deleted", |_| {
            crate::drills::intact::segments(&dir).first() == Some(&first_kept)
        });
        let answer = krescue_on(&mut self.cluster, self.victim, &["quarantine", "save", "payments"]);
        let dir = answer.lines.iter().find_map(|line| line["dir"].as_str()).unwrap().to_owned();
        self.faults.push(format!("node {}: {partition} is deleted below offset {end}, and saved", self.victim));
        self.goals.save = Some(Save { dir, partition, end });
    }

    /// Checks that the export of the save has all deleted records that were committed, and no others.
    pub(in crate::drills) fn check_save(&mut self) -> Result<(), String> {
        let Some(Save { dir, partition, end }) = self.goals.save.take() else {
            return Ok(());
        };
        let ledger = self.cluster.ledger();
        let deleted = ledger.acknowledged().filter(|(record, offset)| record.partition == partition && *offset < end);
        let committed = deleted.filter(|(record, _)| ledger.outcome(record) == Outcome::Committed);
        let committed: BTreeSet<i64> = committed.map(|(_, offset)| offset).collect();
        let export = krescue_on(&mut self.cluster, self.victim, &["export", "--from", &dir, "payments"]);
        let records = export.lines.iter().filter(|line| line["tstype"].is_string());
        let exported: BTreeSet<i64> = records.map(|record| record["offset"].as_i64().unwrap()).collect();
        if export.exit == 0 && exported == committed {
            return Ok(());
        }
        let wrong = Vec::from_iter(exported.symmetric_difference(&committed));
        Err(format!("the export of the save exits with {}, and is wrong at the offsets {wrong:?}", export.exit))
    }
}
