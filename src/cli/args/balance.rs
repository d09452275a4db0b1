//! Arguments of `balance`.

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::parse_whole_percent;
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::settings::parse_rate;

/// Arguments of `balance`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct BalanceArgs {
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
    #[arg(long, conflicts_with_all = ["at_once", "throttle", "tolerance", "apply"])]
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
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}

/// Parses a rate that fits into Kafka's setting.
fn parse_throttle(text: &str) -> Result<u64, String> {
    let rate = parse_rate(text)?;
    let fits = i64::try_from(rate).is_ok();
    fits.then_some(rate).ok_or_else(|| "the rate is too large".to_owned())
}
