//! Prints the nodes that `metadata quorum` compares.

use std::io::{self, Write};

use serde_json::json;

use crate::cli::output::write_json_line;
use crate::cli::output::{self, Align, Table};
use crate::plan::metadata::NodeFacts;
use crate::present::text;

/// Prints the nodes' logs, which are sorted with the newest first.
pub(in crate::cli) fn write_nodes(out: &mut dyn Write, nodes: &[&NodeFacts], json: bool) -> io::Result<()> {
    if json {
        return nodes.iter().enumerate().try_for_each(|(rank, node)| {
            let line = json!({
                "kind": "metadata_node",
                "node_id": node.node_id,
                "host": node.host,
                "roles": node.roles,
                "epoch": node.log.end.epoch,
                "end_offset": node.log.end.offset,
                "intact": node.log.is_intact,
                "newest": rank == 0,
            });
            write_json_line(out, &line)
        });
    }
    if let Some(newest) = nodes.first() {
        let answer = format!("Node {} on {} has the newest metadata log.", newest.node_id, newest.host);
        output::paragraph(out, 0, output::heading(answer))?;
    }
    let mut table = Table::new(&[
        ("Node", Align::Right),
        ("Host", Align::Left),
        ("Roles", Align::Left),
        ("Epoch", Align::Right),
        ("End offset", Align::Right),
        ("Log", Align::Left),
    ])
    .indented(2);
    for node in nodes {
        table.row(vec![
            node.node_id.to_string(),
            node.host.clone(),
            node.roles.join(","),
            node.log.end.epoch.to_string(),
            text::offset(node.log.end.offset),
            if node.log.is_intact { "intact" } else { "damaged or lost" }.to_owned(),
        ]);
    }
    table.write(out)?;
    writeln!(out)
}
