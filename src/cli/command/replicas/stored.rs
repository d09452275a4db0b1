//! Prints the leaders and ISRs of this host's metadata log, for a run that cannot connect to a broker.

use std::io::{self, Write};

use serde::Serialize;

use super::args::ReplicasArgs;
use crate::check::cluster_facts::ClusterFacts;
use crate::cli::output::{self, Align, Table};
use crate::cli::report::JsonReport;
use crate::format::argument::parse_partition;
use crate::observe::cluster::ReplicaRow;
use crate::ops::clock;
use crate::present::replicas::{ids, state_text};
use crate::present::text::{count, recent_age};
use crate::terms::{Order, Timestamp};

/// The number of partitions in the table without `--all` or `--verbose`.
const MAX_ROWS: usize = 20;

/// A partition as the metadata log has it.
#[derive(Serialize)]
struct StoredPartitionLine<'a> {
    topic: &'a str,
    partition: i32,
    leader_id: Option<i32>,
    leader_epoch: Option<i32>,
    replicas: &'a [i32],
    isr: &'a [i32],
    /// The age of the last metadata record; `null` if that has no time.
    age_ms: Option<i64>,
}

pub(super) fn write_stored(mut facts: ClusterFacts, args: &ReplicasArgs, out: &mut dyn Write) -> io::Result<()> {
    facts.rows.retain(|row| is_selected(row, args));
    // Each row of a partition has its leader and its ISR.
    let by_partition = facts.rows.chunk_by(|a, b| a.partition == b.partition);
    let mut partitions: Vec<&ReplicaRow> = by_partition.filter_map(<[_]>::first).collect();
    let now = clock::now();
    let written_at = (facts.at != Timestamp::NONE).then_some(facts.at);
    if args.json {
        let mut json = JsonReport::new(out);
        for row in partitions {
            let line = StoredPartitionLine {
                topic: &row.partition.topic,
                partition: row.partition.partition,
                leader_id: row.leader,
                leader_epoch: row.leader_epoch.map(|epoch| epoch.0),
                replicas: &row.replicas,
                isr: &row.isr,
                age_ms: written_at.map(|at| now.0.saturating_sub(at.0).max(0)),
            };
            json.line_of("stored_partition", &line)?;
        }
        return Ok(());
    }
    if partitions.is_empty() {
        return Ok(());
    }
    let age = written_at.map_or_else(|| "at an unknown time".to_owned(), |at| recent_age(at, now));
    let state = state_text(&facts.sums());
    output::paragraph(out, 0, format!("From this host's metadata log, last written {age}: {state}."))?;
    partitions.order_by_key(|row| (row.leader.is_some(), row.isr.len() >= row.replicas.len()));
    let shown = if args.all || output::verbose() { partitions.len() } else { MAX_ROWS };
    let left = Align::Left;
    let mut table = Table::new(&[("PARTITION", left), ("LEADER", Align::Right), ("ISR", left), ("REPLICAS", left)]);
    for row in partitions.iter().take(shown) {
        table.row(vec![row.partition.to_string(), ids(row.leader.as_slice()), ids(&row.isr), ids(&row.replicas)]);
    }
    writeln!(out)?;
    table.write(out)?;
    if partitions.len() > shown {
        let text = format!("{} more. Show them with --all.", count((partitions.len() - shown) as u64));
        writeln!(out, "{}", output::dim(text))?;
    }
    writeln!(out)
}

fn is_selected(row: &ReplicaRow, args: &ReplicasArgs) -> bool {
    let partition = &row.partition;
    let is_named = |name: &String| {
        name.trim_end_matches(':') == partition.topic || parse_partition(name).is_ok_and(|named| named == *partition)
    };
    (args.topic.is_empty() || args.topic.iter().any(is_named)) && args.broker.is_none_or(|id| id == row.broker)
}
