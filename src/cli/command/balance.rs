//! `balance`: evens out the log dirs of a broker, whether it is running or stopped.
//!
//! A running broker gets an `AdminRun`, which sends it requests. A stopped one gets a `PlanRun`, which moves its files.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use clap::Args as ClapArgs;

use crate::cli::admin_run::AdminRun;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::parse_whole_percent;
use crate::cli::output;
use crate::cli::plan_run::PlanRun;
use crate::cli::report::balance::{end_without_moves, write_balance};
use crate::cli::report::{JsonReport, RunSummary};
use crate::host::HostBrokerState;
use crate::ops::admin::apply_balance;
use crate::ops::admin::move_checks::inspect_local_broker;
use crate::ops::admin::plan::log_dirs::survey_and_plan_balance;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::{AdminAction, AdminFolder, AdminPlan, AdminRequest, MoveLimits};
use crate::present::offline::request::Request;
use crate::present::text::sentence;
use crate::settings::parse_rate;
use crate::terms::shell;

pub(super) const HELP: &str = "\
== balance
Gives each log dir a share of the partitions' bytes, in proportion to the space
that it has for them. A running broker moves the replicas itself. If this host's
broker is stopped, krescue copies the files, compares them and then deletes the
sources. If that is interrupted, apply the same hash again before you start the
broker. With nothing to move, the exit code is 0 if the dirs are even, else 3.

Kafka pauses retention and compaction for a moving partition, so a running
broker gets a few moves at a time. The throttle is removed even after a kill.

Examples:
  krescue balance
  krescue balance --tolerance 5 --throttle 50MiB/s --apply
  krescue balance --bootstrap kafka-1:9092 --broker 3

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct BalanceArgs {
    /// How far a log dir may be from its share. A lower value needs more moves
    #[arg(long, value_name = "PERCENT", default_value_t = DEFAULT_TOLERANCE, value_parser = parse_whole_percent)]
    pub tolerance: u8,
    /// How many partitions a running broker moves at the same time [default: 2]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) at_once: Option<u16>,
    /// Limit a running broker's moves to this rate, such as 50MiB/s, until they end
    #[arg(long, value_name = "RATE", value_parser = parse_throttle, visible_alias = "replica-alter-log-dirs-throttle")]
    pub(crate) throttle: Option<u64>,
    /// Remove the throttle that an interrupted balance has left, without asking
    #[arg(long, conflicts_with_all = ["at_once", "throttle", "tolerance", "apply", "dry_run"])]
    pub(crate) remove_throttle: bool,
    /// Wait for the end of the input first, and retry. Only krescue itself passes this
    #[arg(long, hide = true, requires = "remove_throttle")]
    pub(crate) as_guard: bool,
    /// The running broker to balance [default: this host's]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

/// Parses a rate that fits into Kafka's setting.
fn parse_throttle(text: &str) -> Result<u64, String> {
    let rate = parse_rate(text)?;
    if i64::try_from(rate).is_ok() { Ok(rate) } else { Err("the rate is too large".to_owned()) }
}

/// How long `--as-guard` tries to remove the throttle from a broker that is down.
const GUARD_TIMEOUT: Duration = Duration::from_mins(15);
const GUARD_RETRY_INTERVAL: Duration = Duration::from_secs(5);

pub(in crate::cli) fn balance(context: &Context, args: &BalanceArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if args.remove_throttle {
        return remove_throttle(context, args, out);
    }
    let limits = MoveLimits { at_once: args.at_once, throttle: args.throttle };
    // Only a running broker can be addressed by its id.
    if args.broker.is_none()
        && let Some(local) = inspect_local_broker(context)?
        && local.broker_state == HostBrokerState::Down
    {
        if limits != MoveLimits::default() {
            let text = "--throttle and --at-once need a running broker, but this one is stopped";
            return Err(OpError::usage(text).hint("Leave them out. krescue then copies the files itself."));
        }
        let request = Request::Balance { tolerance: args.tolerance };
        return PlanRun::new(context, request, &args.answers, args.json, out).run();
    }
    let cluster = BlockingClient::new(context)?;
    let broker = cluster.target_broker(args.broker)?;
    let tolerance = args.tolerance;
    let request = AdminRequest::Balance { broker, tolerance };
    let mut arguments = request.arguments();
    arguments.extend(limits.at_once.iter().flat_map(|count| shell::option("--at-once", count)));
    arguments.extend(limits.throttle.iter().flat_map(|rate| shell::option("--throttle", rate)));
    // Warn of each throttle that an earlier balance from this host has not removed.
    apply_balance::reminders(context).into_iter().for_each(output::warn);
    let mut run = AdminRun::new(context, &cluster, arguments, &args.answers, args.json, out);
    run.request_to_replan = Some(&request);
    let has_limits = |act: &AdminAction| {
        matches!(act, AdminAction::Balance(balance)
            if limits.at_once.is_none_or(|count| balance.at_once() == usize::from(count))
                && limits.throttle.is_none_or(|rate| balance.throttle == Some(rate)))
    };
    let is_requested = |plan: &AdminPlan| {
        request.is_met_by(plan) && plan.single_change().is_some_and(|change| has_limits(&change.act))
    };
    // `--yes HASH` applies a stored plan, but only one that matches these arguments.
    if let Some(exit) = run.apply_stored(AdminFolder::Changes, is_requested)? {
        return Ok(exit);
    }
    let (report, plan) = cluster.block_on(survey_and_plan_balance(&cluster.client, broker, tolerance, limits))?;
    write_balance(run.out, &report, args.json)?;
    let Some(plan) = plan else {
        return Ok(end_without_moves(run.out, &report, args.json)?);
    };
    if !args.json {
        writeln!(run.out)?;
    }
    run.show_or_apply(&plan.into())
}

/// Removes the throttle that a balance has left. With `--as-guard`, this process is the *guard* that a throttled
/// balance starts. Its input closes when the balance ends or is killed, and it then retries for up to `GUARD_TIMEOUT`.
fn remove_throttle(context: &Context, args: &BalanceArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if args.as_guard {
        // An error ends the input as well.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
    }
    let try_remove = || {
        let cluster = BlockingClient::new(context)?;
        let broker = cluster.target_broker(args.broker)?;
        cluster.block_on(apply_balance::remove_saved_throttle(context, &cluster.client, broker))
    };
    let started = Instant::now();
    let is_throttle_saved = || !apply_balance::reminders(context).is_empty();
    let may_retry = || args.as_guard && started.elapsed() < GUARD_TIMEOUT && is_throttle_saved();
    let mut removed = try_remove();
    while removed.is_err() && may_retry() {
        std::thread::sleep(GUARD_RETRY_INTERVAL);
        removed = try_remove();
    }
    let text = removed?.unwrap_or_else(|| "no balance from this host has left a throttle on this broker".to_owned());
    if args.json {
        JsonReport::new(out).end_without_plan(&RunSummary::empty())?;
    } else {
        output::paragraph(out, 0, sentence(&text))?;
    }
    Ok(Exit::Ok)
}
