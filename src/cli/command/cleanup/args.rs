//! The arguments and the help of `cleanup`.

use std::path::PathBuf;
use std::str::FromStr as _;

use clap::{ArgGroup, Args as ClapArgs};

use crate::cli::args::Answers;
use crate::cli::value::parse_topic_or_partition;
use crate::plan::cleanup::{Also, Choices, RowName, VolumeGoal};
use crate::plan::retention::WhatIf;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, Shorten};
use crate::settings::{Quarantine, parse_size};

pub(in crate::cli) const HELP: &str = "\
== cleanup
Shows a plan that deletes files from the log dirs of a stopped broker. Changes
nothing without --apply. Without an option, lists what can be deleted and exits
with 2. On a running broker, --free lists the ways that need no stop.

Examples:
  krescue cleanup --stale-files --apply
  krescue cleanup --free 20GiB --on /data1 --also compaction,moves --lossless
  krescue cleanup --select file:/data1/java_pid7.hprof --on /data1

{plan}
";

/// What to delete. At most one field is set, because `--select` is enough to say what is deleted.
#[derive(Debug, Clone, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[group(multiple = false)]
pub(crate) struct CleanupWhat {
    /// Free at least this much (50GiB, 10%) on the volume of --on: stale files first, valid records last
    #[arg(long, value_name = "SIZE", value_parser = parse_size, requires = "on")]
    pub free: Option<u64>,
    /// Delete stale files: -delete dirs, -future dirs of unfinished moves, .deleted and .cleaned files, orphan indexes
    #[arg(long = "stale-files", visible_alias = "leftovers")]
    pub leftovers: bool,
    /// Delete what Kafka's next retention check would delete, in all topics or in these topics and partitions
    #[arg(long, value_name = "TOPIC", num_args = 0.., value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub past_retention: Option<Vec<String>>,
    /// Delete -stray dirs that this host's cluster metadata proves to be strays
    #[arg(long)]
    pub strays: bool,
}

#[derive(Debug, ClapArgs)]
#[command(
    group = ArgGroup::new("goal")
        .args(["free", "leftovers", "past_retention", "strays", "select"])
        .multiple(true)
        .required(true)
)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct CleanupArgs {
    /// The files or segments to delete.
    #[command(flatten)]
    pub what: CleanupWhat,
    /// A log dir or its mount point [default: the broker's only log dir]
    #[arg(long, value_name = "DIR")]
    pub on: Option<PathBuf>,
    /// Work on the log dir of --on while the broker is running. That dir must be offline, unless --select names only files that are not Kafka's
    #[arg(long = "while-running", requires = "on", visible_alias = "beside-broker")]
    pub beside_broker: bool,
    /// Delete by other limits, such as retention.ms=3d. This loses valid records
    #[arg(long, value_name = "KEY=VALUE,..", requires = "past_retention", value_parser = WhatIf::parse)]
    pub what_if: Option<WhatIf>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: Answers,
    /// Keep what is deleted in this dir on another volume, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
    /// Also free this much on another volume; can be repeated
    #[arg(
        long,
        value_name = "SIZE:DIR",
        value_parser = parse_goal,
        requires = "free",
        conflicts_with_all = ["select", "beside_broker", "leftovers", "past_retention", "strays"]
    )]
    and_free: Vec<VolumeGoal>,
    /// With --free, use these ways too before any valid record: backups, compaction, moves, replicas
    #[arg(long, value_name = "KIND,..", value_delimiter = ',', value_parser = parse_kind, requires = "free")]
    also: Vec<Also>,
    /// With --free, delete no valid record, even if that frees less
    #[arg(long, requires = "free")]
    lossless: bool,
    /// With --free, take only this topic's records, active segments too
    #[arg(long, value_name = "TOPIC", value_parser = crate::cli::value::parse_topic, requires = "free", conflicts_with = "lossless")]
    from_topic: Option<String>,
    /// With --free, delete no valid record of these topics
    #[arg(long, value_name = "TOPIC,..", value_delimiter = ',', value_parser = crate::cli::value::parse_topic, requires = "free", conflicts_with = "from_topic")]
    except_topic: Vec<String>,
    /// On a running broker, shorten these protected topics too
    #[arg(long, value_name = "TOPIC,..", value_delimiter = ',', value_parser = crate::cli::value::parse_topic, requires = "free", conflicts_with_all = ["from_topic", "lossless"])]
    also_topic: Vec<String>,
    /// Select this row of the list that --free prints; can be repeated
    #[arg(
        long,
        value_name = "ROW",
        value_parser = RowName::from_str,
        requires = "on",
        conflicts_with_all = ["leftovers", "past_retention", "strays"]
    )]
    select: Vec<RowName>,
    /// With --past-retention, only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
}

fn parse_goal(text: &str) -> Result<VolumeGoal, String> {
    let (amount, dir) = text.split_once(':').ok_or("expected SIZE:DIR or SIZE,TOPIC:DIR, such as 20GiB:/data2")?;
    let (size, topic) = amount.split_once(',').map_or((amount, None), |(size, topic)| (size, Some(topic)));
    let topic = topic.map(crate::cli::value::parse_topic).transpose()?;
    Ok(VolumeGoal { dir: dir.into(), bytes: parse_size(size)?, topic })
}

fn parse_kind(text: &str) -> Result<Also, String> {
    let found = Also::ALL.into_iter().find(|kind| kind.name() == text);
    found.ok_or_else(|| "expected backups, compaction, moves or replicas".to_owned())
}

impl CleanupArgs {
    pub(in crate::cli) fn choices(&self) -> Choices {
        let added = self.also_topic.iter().map(|topic| (topic.clone(), true));
        let left_out = self.except_topic.iter().map(|topic| (topic.clone(), false));
        Choices {
            topics: added.chain(left_out).collect(),
            also: self.also.iter().copied().collect(),
            is_lossless: self.lossless,
            rows: self.select.clone(),
            topic: self.from_topic.clone(),
            volumes: self.and_free.clone(),
        }
    }

    pub(crate) fn request(&self) -> CleanupRequest {
        let copies = match self.quarantine {
            Some(Quarantine::None) => Copies::None,
            Some(Quarantine::Dir(_)) | None => Copies::Kept,
        };
        let ask = match (self.what.past_retention.clone(), self.what_if, self.what.free) {
            (_, _, None) if !self.select.is_empty() => CleanupAsk::Marked(Vec::new()),
            (Some(names), Some(limits), _) => CleanupAsk::Shorten(Shorten { names, limits, copies }),
            (Some(names), None, _) => CleanupAsk::PastRetention(names),
            (None, _, Some(bytes)) => CleanupAsk::Free(bytes),
            (None, _, None) if self.what.strays => CleanupAsk::Strays,
            (None, _, None) => CleanupAsk::Leftovers,
        };
        CleanupRequest { ask, on: self.on.clone(), copies }
    }
}
