//! Prints the repair options of the damaged partitions.

use std::io::{self, Write};

use crate::cli::output::{self, Align, Fold, Table, heading, paragraph};
use crate::plan::OnLoss;
use crate::present::offline::decision::option_name;
use crate::present::offline::options::PartitionRepairs;

/// How many partitions are listed without `--verbose`.
const MAX_PARTITIONS: usize = 1;

/// Prints a table for each partition, the option that loses the least first.
pub(in crate::cli) fn write_options(
    out: &mut dyn Write,
    repairs: &[PartitionRepairs],
    can_apply_rest: bool,
) -> io::Result<()> {
    let max = if output::verbose() { usize::MAX } else { MAX_PARTITIONS };
    for partition in repairs.iter().take(max) {
        writeln!(out)?;
        let title = heading(format!("Repair options for {}", partition.dir_name));
        paragraph(out, 0, title)?;
        let columns = ["OPTION", "LOSES", "RESULT"].map(|name| (name, Align::Left));
        let mut table = Table::new(&columns).indented(2);
        for option in partition.options.iter().filter(|option| option.decision != OnLoss::Ask) {
            let result = match &option.outcome {
                Ok(text) => text.clone(),
                Err(why) if option.needs_marker => why.clone(),
                Err(why) => format!("Not available. {why}"),
            };
            table.row(vec![option_name(option.decision).to_owned(), option.lost_text(), result]);
            if option.outcome.is_err() {
                table.fold(Fold::Detail(2));
            }
        }
        table.write(out)?;
    }
    writeln!(out)?;
    if let hidden @ 1.. = repairs.len().saturating_sub(max) {
        paragraph(out, 0, format!("--verbose shows the options of {hidden} more."))?;
    }
    let all = if repairs.len() > 1 { ", or --decide rest=best" } else { "" };
    let rest =
        if can_apply_rest { " With --apply and no decision, krescue recovers only the other partitions." } else { "" };
    paragraph(out, 0, format!("Choose with --decide PARTITION=OPTION{all}.{rest}"))
}
