//! The options of `mirror` that name its sources. They fill a [`MirrorSources`], which knows nothing of clap.

use std::path::{Path, PathBuf};

use clap::{ArgMatches, Args as ClapArgs, Command, FromArgMatches};

use crate::client::Address;
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::terms::KafkaVersion;

#[derive(ClapArgs)]
struct Options {
    /// MirrorMaker 2's properties, connector JSON or Strimzi YAML [default: read from its connectors' topics]
    #[arg(long, global = true, help_heading = "Sources", value_name = "FILE")]
    mm2: Option<PathBuf>,
    /// A cluster, as ALIAS=DIR[,DIR] for one broker's log dirs or ALIAS=HOST:PORT if it is running. Repeatable
    #[arg(long, global = true, help_heading = "Sources", value_name = "ALIAS=WHERE", value_parser = parse_cluster)]
    cluster: Vec<ClusterSource>,
    /// Files that `krescue mirror facts` wrote on other hosts
    #[arg(long, global = true, help_heading = "Sources", value_name = "FILE", num_args = 1..)]
    facts: Vec<PathBuf>,
    /// The MirrorMaker 2 version [default: what its connectors report, else 4.3.1]
    #[arg(long, global = true, help_heading = "Sources", value_name = "X.Y.Z")]
    mm2_version: Option<KafkaVersion>,
}

impl FromArgMatches for MirrorSources {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut sources = Self::default();
        sources.update_from_arg_matches(matches)?;
        Ok(sources)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        let options = Options::from_arg_matches(matches)?;
        self.mm2 = options.mm2.or(self.mm2.take());
        self.mm2_version = options.mm2_version.or(self.mm2_version);
        if !options.cluster.is_empty() {
            self.cluster = options.cluster;
        }
        if !options.facts.is_empty() {
            self.facts = options.facts;
        }
        Ok(())
    }
}

impl ClapArgs for MirrorSources {
    fn augment_args(command: Command) -> Command {
        Options::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Options::augment_args_for_update(command)
    }
}

fn parse_cluster(text: &str) -> Result<ClusterSource, String> {
    let form = || "expected ALIAS=DIR[,DIR] or ALIAS=HOST:PORT, such as primary=/data1,/data2".to_owned();
    let (alias, place) = text.split_once('=').ok_or_else(form)?;
    let entries = place.split(',').map(str::trim);
    let entries: Vec<&str> = entries.filter(|entry| !entry.is_empty()).collect();
    if alias.trim().is_empty() || entries.is_empty() {
        return Err(form());
    }
    // An entry that contains a slash or exists on disk is a directory.
    let is_dir = |entry: &&str| entry.contains('/') || Path::new(entry).is_dir();
    let live = !entries.iter().any(is_dir) && Address::parse_list(place).is_ok();
    Ok(ClusterSource {
        alias: alias.trim().to_owned(),
        at: if live {
            ClusterLocation::Live(entries.join(","))
        } else {
            ClusterLocation::LogDirs(entries.into_iter().map(PathBuf::from).collect())
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_an_alias_and_its_log_dirs() {
        let place = parse_cluster("us-west=/data1, /data2,").unwrap();
        assert_eq!(place.alias, "us-west");
        let dirs = ["/data1", "/data2"].map(PathBuf::from);
        assert_eq!(place.at, ClusterLocation::LogDirs(dirs.to_vec()));
        let live = parse_cluster("b=kafka-1:9092, kafka-2:9092").unwrap();
        assert_eq!(live.at, ClusterLocation::Live("kafka-1:9092,kafka-2:9092".to_owned()));
        let odd = parse_cluster("b=data:1/x").unwrap();
        assert_eq!(odd.at, ClusterLocation::LogDirs(vec!["data:1/x".into()]));
        for bad in ["/data1", "=/data1", "a=", "a=,"] {
            assert!(parse_cluster(bad).is_err(), "{bad}");
        }
    }
}
