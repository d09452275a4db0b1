//! The arguments that many commands take alike. They are added to the parser, because released structs cannot grow.

use clap::{Arg, ArgAction, Command};

use crate::cli::value::parse_topic_or_partition;

/// The id of the topics and partitions that narrow a command.
pub(super) const NAMES: &str = "names";
pub(super) const DRY_RUN: &str = "dry_run";

/// Adds them to a command. `path` is its name without `krescue`.
pub(in crate::cli) fn with_shared_arguments(command: Command, path: &str) -> Command {
    let names = |help: &'static str| {
        Arg::new(NAMES)
            .value_name("TOPIC[-N]")
            .action(ArgAction::Append)
            .value_delimiter(',')
            .value_parser(parse_topic_or_partition)
            .help(help)
    };
    let switch = |id: &'static str, long: &'static str| Arg::new(id).long(long).action(ArgAction::SetTrue);
    let dry_run = switch(DRY_RUN, "dry-run").conflicts_with("apply").help("Only show the plan, which is the default");
    let has_plan = command.get_arguments().any(|it| it.get_id() == "apply");
    let command = match path {
        _ if command.get_name() == "purge" => command
            .arg(switch("apply", "apply").alias("execute").help("Delete after you confirm, which is the default"))
            .arg(dry_run.conflicts_with("yes_to_all").help("Only list what would be deleted")),
        // This option acts without `--apply`.
        "balance" => command.arg(dry_run.conflicts_with("remove_throttle")),
        _ if has_plan => command.arg(dry_run),
        _ => command,
    };
    match path {
        "scan" | "verify" | "recover" => {
            command.arg(names("Only these topics or partitions, such as orders or orders-7"))
        }
        "segments" => command
            .mut_arg("partition", |it| it.long("partition").num_args(1..).hide(true))
            .arg(names("Show these topics' totals, or these partitions segment by segment")),
        "cleanup" => command.arg(names("With --past-retention, only these topics or partitions")),
        _ => command,
    }
}
