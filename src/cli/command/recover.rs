//! `recover`, `truncate`, `salvage`, `accept-loss` and `undo`: turn the arguments into a request for a stopped broker.

use std::collections::BTreeMap;
use std::io::Write;

use super::plan_run::PlanRun;
use crate::cli::args::{AcceptLossArgs, MoreRecoverArgs, RecoverArgs, SalvageArgs, TruncateArgs, UndoArgs};
use crate::cli::report::{JsonReport, Summary};
use crate::engine::plan_undo;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::lists;
use crate::ops::offline::prepare::Draft;
use crate::ops::offline::request::{Recovery, Request, Rest};
use crate::ops::offline::stored::inspect_broker_of;
use crate::ops::service::unattended::{await_stopped_broker, without_controllers};
use crate::ops::{Context, Exit, OpError};
use crate::plan::OnLoss;
use crate::plan::salvage::choices::SalvageChoices;

pub(in crate::cli) fn recover(
    context: &Context,
    (args, more): (&RecoverArgs, &MoreRecoverArgs),
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let (rest, given): (Vec<_>, Vec<_>) = args.decide.iter().cloned().partition(|(_, it)| *it == OnLoss::Ask);
    if args.like_kafka && !rest.is_empty() {
        return Err(OpError::usage("--decide rest=best cannot be combined with --like-kafka")
            .hint("Both choose for the remaining partitions. Leave out one of them."));
    }
    let context = &without_controllers(context);
    if more.before_start && !await_stopped_broker(context)? {
        if args.json {
            JsonReport::new(out).end(&Summary::empty())?;
        } else {
            writeln!(out, "The broker is running, so there is nothing to recover.")?;
        }
        return Ok(Exit::Ok);
    }
    let mut decisions = Vec::new();
    for (partition, choice) in given {
        match lists::parse_name(&partition.topic) {
            Some(hash) => decisions.extend(lists::load(context, hash)?.into_iter().map(|it| (it, choice))),
            None => decisions.push((partition, choice)),
        }
    }
    let request = Request::Recover(Recovery {
        hand_over: args.hand_over.map(Into::into),
        partitions: args.partition.clone(),
        decisions,
        rest: if rest.is_empty() { Rest::Undecided } else { Rest::Best },
        like_kafka: args.like_kafka,
        distrusts_marker: args.distrust_marker,
        from: more.from.clone(),
    });
    PlanRun::new(context, request, (&args.answers, args.json), out).run()
}

pub(in crate::cli) fn truncate(context: &Context, args: &TruncateArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let request = Request::Truncate {
        partition: args.partition.clone(),
        target: args.target.target(),
        hand_over: args.hand_over.map(Into::into),
    };
    PlanRun::new(context, request, (&args.answers, args.json), out).run()
}

pub(in crate::cli) fn salvage(context: &Context, args: &SalvageArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut transactions = BTreeMap::new();
    for (first, outcome) in &args.transaction {
        if transactions.insert(*first, *outcome).is_some_and(|it| it != *outcome) {
            return Err(OpError::usage(format!("--transaction gives both commit and abort for offset {first}")));
        }
    }
    let choices = SalvageChoices {
        from: args.from.clone(),
        no_other_copy: args.no_other_copy,
        accepts_large_correction: args.accept_large_correction,
        keeps_ambiguous: args.keep_ambiguous,
        drops_ambiguous: args.drop_ambiguous,
        transactions,
    };
    let request = Request::Salvage(args.partition.clone(), choices);
    PlanRun::new(context, request, (&args.answers, args.json), out).run()
}

pub(in crate::cli) fn accept_loss(
    context: &Context,
    args: &AcceptLossArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    PlanRun::new(context, Request::AcceptLoss, (&args.answers, args.json), out).run()
}

pub(in crate::cli) fn undo(context: &Context, args: &UndoArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let undone = &args.plan.0;
    let request = Request::Undo(undone.clone());
    let mut run = PlanRun::new(context, request, (&args.answers, args.json), out);
    if let Some(exit) = run.begin()? {
        return Ok(exit);
    }
    // The plan comes first, because it names the broker.
    let made = plan_undo(&context.state_dir()?.value, undone, context.now)?;
    let host = inspect_broker_of(context, &made.plan)?;
    check_stopped(&host)?;
    let prepared = Draft::from(made).store(context, &host)?;
    run.print_run(&host, prepared.kept.plan())?;
    run.show(&host, &prepared)
}
