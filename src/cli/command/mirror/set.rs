//! `mirror failover --set` and `--restore`: shows and applies a plan that changes offsets on the running target.

use super::args::FailoverArgs;
use super::report::MirrorReport;
use crate::cli::admin_run::{AdminRun, Permanence};
use crate::ops::mirror::failover::Failover;
use crate::ops::mirror::plan::{NOTHING_TO_SET, plan_matches};
use crate::ops::{Exit, OpError};
use crate::plan::PlanFormat;
use crate::present::mirror::failover::FailoverAction;
use crate::present::text::sentence;

/// Shows the plan and applies it if it is confirmed. Returns `None` if there is nothing to change.
pub(super) fn set_offsets(
    report: &mut MirrorReport<'_>,
    failover: &Failover<'_>,
    args: &FailoverArgs,
) -> Result<Option<Exit>, OpError> {
    let live = failover.connect()?;
    let flow = args.flow.to_string();
    let mut subcommand = vec!["failover", flow.as_str()];
    subcommand.extend(args.group.iter().flat_map(|group| ["--group", group.as_str()]));
    subcommand.push(if args.restore { "--restore" } else { "--set" });
    let json = report.json;
    let mut run = AdminRun {
        permanence: Permanence::Temporary,
        context: report.context,
        live: &live,
        answers: &args.answers,
        json,
        arguments: report.sources.arguments(&subcommand),
        request: None,
        out: &mut *report.out,
        applied: None,
    };
    let request = if args.restore {
        Some(FailoverAction::Restore)
    } else {
        args.set.then(|| FailoverAction::Set(args.group.clone()))
    };
    let stored = run.apply_stored(PlanFormat::Live, |plan| {
        plan.live().is_some_and(|live| plan_matches(live, failover.flow, request.as_ref(), &args.group))
    })?;
    if stored.is_some() {
        return Ok(stored);
    }
    let plan = if args.restore { failover.plan_restore()? } else { failover.plan_set()? };
    let Some(plan) = plan else {
        if !json {
            writeln!(run.out, "{}", sentence(NOTHING_TO_SET))?;
        }
        return Ok(None);
    };
    run.show(&plan.into()).map(Some)
}
