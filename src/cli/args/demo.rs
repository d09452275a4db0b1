//! Arguments of `demo`.

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser as _};
use clap::{ArgMatches, Args as ClapArgs, Command, ValueEnum};

use crate::settings::parse_size;

/// The situation that the demo shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scenario {
    /// One broker of three crashed and has three damaged partitions
    Crashed,
    /// The same broker, undamaged, with segments past their limits
    Retention,
    /// The same broker with a full volume (needs root to mount it)
    FullDisk,
    /// The only controller has lost its metadata log
    Metadata,
    /// A MirrorMaker 2 failover after the source cluster was lost
    Mirror,
    /// A scan of gigabytes in many partitions, some of them damaged
    Large,
    /// A recording of a broker that recovers 3.3 GiB at startup
    Boot,
    /// A recording of a broker that fails, restarts and catches up
    Cluster,
}

/// Arguments of `demo`.
#[derive(Debug, ClapArgs)]
pub struct DemoArgs {
    /// The scenario to show
    #[arg(value_enum, default_value = "crashed")]
    pub scenario: Scenario,
    /// How much data the scenario "large" writes [default: 8GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub size: Option<u64>,
}

/// Every scenario. It succeeds [`Scenario`], which is public and cannot grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum Story {
    Released(Scenario),
    DyingDisk,
    NoLeader,
}

impl ValueEnum for Story {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Released(Scenario::Crashed),
            Self::Released(Scenario::Retention),
            Self::Released(Scenario::FullDisk),
            Self::DyingDisk,
            Self::NoLeader,
            Self::Released(Scenario::Metadata),
            Self::Released(Scenario::Mirror),
            Self::Released(Scenario::Large),
            Self::Released(Scenario::Boot),
            Self::Released(Scenario::Cluster),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let (name, help) = match self {
            Self::Released(scenario) => return scenario.to_possible_value(),
            Self::DyingDisk => (
                "dying-disk",
                "A disk with the only copy of its partitions is read-only",
            ),
            Self::NoLeader => (
                "no-leader",
                "A partition has no leader, and the last one lost records",
            ),
        };
        Some(PossibleValue::new(name).help(help))
    }
}

impl Story {
    /// Makes `demo` accept every scenario. [`DemoArgs`] gets the default one in place of those that it cannot hold.
    pub(in crate::cli) fn add_to(demo: Command) -> Command {
        let parser = EnumValueParser::<Self>::new().map(|story| match story {
            Self::Released(scenario) => scenario,
            Self::DyingDisk | Self::NoLeader => Scenario::Crashed,
        });
        demo.mut_arg("scenario", |arg| arg.value_parser(parser))
    }

    /// Returns the scenario of a command line, if its command is `demo`.
    pub(in crate::cli) fn of(matches: &ArgMatches) -> Option<Self> {
        let name = matches
            .subcommand_matches("demo")?
            .get_raw("scenario")?
            .next()?;
        Self::from_str(name.to_str()?, false).ok()
    }
}
