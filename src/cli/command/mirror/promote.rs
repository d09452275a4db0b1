//! `mirror promote`: the checklist for switching clients to a flow's target, and back.

use std::io;

use super::args::PromoteArgs;
use super::json::{MirrorLine, PromoteStepLine};
use super::report::MirrorReport;
use crate::cli::output;
use crate::mirror::{PromoteStep, RESET_FROM_FILE, checklist, flow_status};
use crate::ops::mirror::left_out::{unknown_groups_finding, unknown_topics_finding};
use crate::ops::{Exit, OpError};
use crate::present::text::{capitalized, sentence};

pub(super) fn promote(mut report: MirrorReport<'_>, args: &PromoteArgs) -> Result<Exit, OpError> {
    let context = report.context;
    let known = report.known;
    let flow = known.flow(&args.flow)?;
    let name = flow.name.to_string();
    let write_offsets = report.sources.command(context, &["failover", &name, "--csv", "DIR"]);
    let set_offsets = vec![write_offsets, RESET_FROM_FILE.to_owned()];
    let steps = checklist(&known.facts, flow, context.now, set_offsets);
    report.begin("mirror promote")?;
    if !report.json {
        let source = &flow.name.source;
        let target = &flow.name.target;
        let text = format!("Follow these steps in order to switch clients from {source} to {target}.");
        output::paragraph(report.out, 0, output::heading(text))?;
        writeln!(report.out, "This command only lists them and changes nothing.")?;
    }
    for (number, step) in (1..).zip(steps) {
        if report.json {
            report.line(&MirrorLine::PromoteStep(PromoteStepLine {
                flow: name.clone(),
                number,
                title: step.title,
                why: step.why,
                facts: step.facts,
                lines: step.lines,
            }))?;
        } else {
            print_step(&mut report, number, &step)?;
        }
    }
    let findings =
        [unknown_topics_finding(flow, &flow_status(&known.facts, flow)), unknown_groups_finding(known, flow)];
    report.findings_and_sources(findings.into_iter().flatten().collect())?;
    report.end()
}

fn print_step(report: &mut MirrorReport<'_>, number: u32, step: &PromoteStep) -> io::Result<()> {
    report.section(format!("{number}. {}", capitalized(step.title)))?;
    output::paragraph(report.out, 3, sentence(&step.why))?;
    for fact in &step.facts {
        output::hanging(report.out, "   - ", fact)?;
    }
    for line in &step.lines {
        writeln!(report.out, "       {}", output::command(line))?;
    }
    Ok(())
}
