//! `metadata repair`, `metadata rebuild` and `metadata quorum`: show a plan, and apply it on request.

use std::io::{self, Write};

use serde_json::json;

use super::write_json;
use crate::cli::args::MetadataPlanArgs;
use crate::cli::command::plan_run::PlanRun;
use crate::cli::confirm::check_allowed;
use crate::cli::output::{self, Align, Table};
use crate::engine::{DraftPlan, Reading};
use crate::ops::metadata::{MetadataRequest, Sources, inspect_for_plan};
use crate::ops::offline::find_plan;
use crate::ops::offline::stored::wrong_plan;
use crate::ops::{Context, Exit, OpError};
use crate::plan::PlanKind;
use crate::plan::metadata::{MetadataMethod, NodeFacts};
use crate::present::text;

/// Runs the command that `method` belongs to. `make` makes its plan.
pub(super) fn run(
    context: &Context,
    args: &MetadataPlanArgs,
    json: bool,
    method: MetadataMethod,
    out: &mut dyn Write,
    make: impl FnOnce(MetadataRequest<'_>, &mut dyn Write) -> Result<DraftPlan, OpError>,
) -> Result<Exit, OpError> {
    let (answers, command) = (&args.answers, method.command());
    if answers.apply {
        check_allowed(context, command, answers, false)?;
    }
    let mut run = PlanRun {
        context,
        answers,
        json,
        command,
        subcommand_line: command.to_owned(),
        unfixed_problems: 0,
        out,
    };
    if let Some(hash) = answers.stored() {
        let stored = find_plan(context, &hash.0)?;
        let kind = match stored.plan.act {
            _ if stored.plan.undoes.is_some() => return Err(wrong_plan(context, &stored, command)),
            PlanKind::Metadata(its) if its.command() == command => stored.plan.act,
            _ => PlanKind::Metadata(method),
        };
        return run.apply_by_hash(&hash.0, kind);
    }
    let inspection = inspect_for_plan(context)?;
    let line = inspection.run_line(context, command, Reading::AsBoot);
    run.with_report(|report| Ok(report.run(&line)?))?;
    let sources = Sources {
        from: args.from.clone(),
        facts: args.facts.clone(),
        allow_missing: args.allow_missing,
    };
    let draft = make(
        MetadataRequest::open(context, &inspection, &sources)?,
        run.out,
    )?;
    let kept = run.store(draft)?;
    run.show(&inspection, &kept)
}

/// Prints the nodes' logs, which are sorted with the newest first.
pub(super) fn write_nodes(out: &mut dyn Write, nodes: &[&NodeFacts], json: bool) -> io::Result<()> {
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
            write_json(out, &line)
        });
    }
    if let Some(newest) = nodes.first() {
        let answer = format!(
            "Node {} on {} has the newest metadata log.",
            newest.node_id, newest.host
        );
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
            if node.log.is_intact {
                "intact"
            } else {
                "damaged or lost"
            }
            .to_owned(),
        ]);
    }
    table.write(out)?;
    writeln!(out)
}
