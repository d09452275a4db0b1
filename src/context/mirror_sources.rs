//! The places from which the facts about MirrorMaker 2 are read.

use std::path::PathBuf;

use super::Context;
use crate::terms::{CommandLine, GlobalOptions, KafkaVersion, shell};

/// The files, log dirs and clusters to read. If none is named, the log dirs of this host's broker are read.
#[derive(Debug, Clone, Default)]
pub(crate) struct MirrorSources {
    /// The properties file of MirrorMaker 2. Without it, the settings come from the connectors' topics.
    pub mm2: Option<PathBuf>,
    /// The clusters, each with its alias.
    pub cluster: Vec<ClusterSource>,
    /// Files that `mirror facts` wrote on other hosts.
    pub facts: Vec<PathBuf>,
    /// The version of MirrorMaker 2. It overrides the version that the connectors report.
    pub mm2_version: Option<KafkaVersion>,
}

impl MirrorSources {
    /// Returns whether no file and no cluster was given.
    pub(crate) fn is_empty(&self) -> bool {
        self.mm2.is_none() && self.cluster.is_empty() && self.facts.is_empty()
    }

    /// Returns the arguments that select the same sources.
    pub(crate) fn words(&self) -> Vec<String> {
        let mut words = vec![];
        let mut add = |option: &str, value: String| words.extend(shell::option(option, value));
        if let Some(file) = &self.mm2 {
            add("--mm2", file.display().to_string());
        }
        for place in &self.cluster {
            add("--cluster", format!("{}={}", place.alias, place.at));
        }
        for file in &self.facts {
            add("--facts", file.display().to_string());
        }
        if let Some(version) = &self.mm2_version {
            add("--mm2-version", version.to_string());
        }
        words
    }

    /// Returns the arguments of `krescue` that run a `mirror` subcommand on the same sources.
    pub(crate) fn arguments(&self, subcommand: &[&str]) -> Vec<String> {
        let words = ["mirror"].iter().chain(subcommand);
        let words = words.map(|word| (*word).to_owned());
        words.chain(self.words()).collect()
    }

    /// Returns a shell command that runs a `mirror` subcommand on the same sources, with the same client settings.
    pub(crate) fn command(&self, context: &Context, subcommand: &[&str]) -> String {
        let file = context.command_config.iter().map(|path| path.display());
        let options = file.fold(GlobalOptions::default(), GlobalOptions::command_config);
        CommandLine::text_of([options.arguments(), self.arguments(subcommand)].concat())
    }
}

/// One `--cluster` option.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterSource {
    /// The cluster's alias in the MirrorMaker 2 configuration.
    pub alias: String,
    /// Where the cluster is read from.
    pub at: ClusterLocation,
}

/// Where a cluster is read from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClusterLocation {
    /// The log dirs of one of its brokers.
    LogDirs(Vec<PathBuf>),
    /// The comma-separated bootstrap addresses of a running cluster.
    Live(String),
}

impl std::fmt::Display for ClusterLocation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::LogDirs(dirs) => {
                let dirs: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
                f.write_str(&dirs.join(","))
            }
            Self::Live(address) => f.write_str(address),
        }
    }
}
