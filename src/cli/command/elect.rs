//! `elect`: makes the best replica the leader of each partition that has none.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::parse_topic_or_partition;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::replicas::select_for_election;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;

pub(super) const HELP: &str = "\
== elect
Ranks the running replicas by the leader epoch of their last record, then by
their log end offset. Shows what each one would truncate, and whether waiting
for a stopped broker loses less. Changes nothing without --apply.

It refuses while a running replica does not answer, because that replica would
truncate at once. --broker elects it, or the best of the others, all the same.

It puts the best replica first for an unclean election, and then restores the
order. If it is killed between, run it again on the same host. It needs KRaft
mode, Alter on the cluster and Read on the topics.

Examples:
  krescue elect
  krescue elect orders-0 orders-3 --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct ElectArgs {
    /// The topics or partitions, such as orders-7 [default: all that have no leader]
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub(in crate::cli) names: Vec<String>,
    /// Elect this broker, even if a running replica does not answer
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    pub(in crate::cli) broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    #[command(flatten)]
    pub(in crate::cli) answers: ApplyArgs,
}

pub(in crate::cli) fn elect(context: &Context, args: &ElectArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let partitions = match args.names.as_slice() {
        // An empty list stands for every partition without a leader.
        [] => Vec::new(),
        names => select_for_election(context, names, args.broker)?,
    };
    let request = AdminRequest::elect(partitions, args.broker);
    let cluster = BlockingClient::new(context)?;
    run_admin_request(context, &cluster, &request, &args.answers, args.json, out)
}
