//! Arguments of `prescan`.

use std::time::Duration;

use clap::Args as ClapArgs;

use crate::format::argument::parse_duration_ms;
use crate::settings::parse_rate;

/// Arguments of `prescan`.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct PrescanArgs {
    /// The time from one pass to the next
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = parse_interval)]
    pub(in crate::cli) interval: Duration,
    /// The limit for reads that miss the page cache [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub(in crate::cli) rate: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
}

/// Parses a number of seconds, or a duration with units.
fn parse_interval(text: &str) -> Result<Duration, String> {
    let seconds = text.trim().parse::<i32>();
    match seconds.map(|it| i64::from(it) * 1000).or_else(|_| parse_duration_ms(text))? {
        ..=0 => Err("the interval must be greater than 0".to_owned()),
        ms => Ok(Duration::from_millis(ms.unsigned_abs())),
    }
}
