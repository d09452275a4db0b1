//! Merges the status lines of many hosts, and compares the replicas of each cluster that is completely stopped.
//!
//! This is `status --merge`. The *fleet* is all hosts in the input. A *cold start* is the start of a cluster whose
//! brokers are all stopped, where a replica that lacks records must not become the leader.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use crate::format::text::host_output;
use crate::ops::{ErrorCode, Exit, OpError};
use crate::plan::cold_start::StartSteps;
use crate::plan::{ColdStartPlan, DownHost, plan_cold_start};
use crate::present::status::cold_start::differing_partitions;
use crate::present::status::fleet::{self, FleetHost};
use crate::settings::input::read_input_text;
use crate::terms::{CommandLine, Order, limits};

#[derive(Debug)]
pub(crate) struct Fleet {
    /// The hosts, worst first.
    pub(crate) hosts: Vec<FleetHost>,
    /// The warnings about hosts that are or may be missing.
    pub(crate) warnings: Vec<String>,
    /// The note about skipped lines that are no errors.
    pub(crate) skipped_note: Option<String>,
    /// One entry for each cluster whose brokers are all stopped.
    pub(crate) cold_starts: Vec<ColdStart>,
}

#[derive(Debug)]
pub(crate) enum ColdStart {
    Compared(Box<ColdStartPlan>, StartSteps),
    /// Two hosts report the same broker id, so nothing was compared.
    DuplicateId {
        cluster_id: Option<String>,
        broker: i32,
    },
}

impl ColdStart {
    /// Checks whether the replicas differ or were not compared, or the quorum cannot form or has lost partitions.
    pub(crate) fn needs_attention(&self) -> bool {
        let Self::Compared(cluster, _) = self else {
            return true;
        };
        let quorum = cluster.quorum.as_ref();
        differing_partitions(cluster).next().is_some()
            || cluster.metadata_gap.is_some()
            || quorum.is_some_and(|quorum| quorum.can_form == Some(false))
    }
}

impl Fleet {
    /// Reads the status lines in a file, or in standard input for the path `-`.
    pub(crate) fn read(path: &Path) -> Result<Self, OpError> {
        let text = read_input_text(path, limits::MERGED_STATUS.len()).map_err(|error| {
            let message = format!("cannot read the status lines from {}", path.display());
            match error.kind() {
                io::ErrorKind::InvalidData => OpError::usage(message).code(ErrorCode::FileInvalid),
                _ => OpError::failed(message).code(ErrorCode::FileUnreadable),
            }
            .because(&error)
            .hint(format!("Name a file with the output of `{}` from each host.", CommandLine::status().json()))
        })?;
        let output = host_output(&text, "status");
        let mut warnings: Vec<String> =
            output.silent.iter().map(|(host, reason)| fleet::no_status_text(host, reason)).collect();
        warnings.extend(fleet::error_lines_text(&output.error_lines));
        let mut hosts = Vec::new();
        for json in output.objects {
            match FleetHost::parse(json) {
                Ok(host) => hosts.push(host),
                Err(error) => warnings.push(format!("Skipped a status that krescue cannot read: {error}.")),
            }
        }
        if hosts.is_empty() {
            let error = OpError::failed("the input has no status line").code(ErrorCode::FileInvalid);
            return Err(warnings.into_iter().fold(error, OpError::hint).hint(format!(
                "Run `{}` on each host, and pass all the lines to `{}`.",
                CommandLine::status().json(),
                CommandLine::status().merge("-")
            )));
        }
        hosts.order_by_key(|host| (Reverse(host.urgency()), host.name.clone()));
        let skipped_note = fleet::other_lines_text(&output.other_lines);
        Ok(Self { cold_starts: cold_starts(&mut hosts), hosts, warnings, skipped_note })
    }

    pub(crate) fn exit(&self) -> Exit {
        let needs_attention = !self.warnings.is_empty()
            || self.hosts.iter().any(FleetHost::needs_attention)
            || self.cold_starts.iter().any(ColdStart::needs_attention);
        if needs_attention { Exit::Findings } else { Exit::Ok }
    }
}

/// Compares the log ends within each cluster that has at least two stopped brokers and no running one.
fn cold_starts(hosts: &mut [FleetHost]) -> Vec<ColdStart> {
    let mut clusters: BTreeMap<Option<String>, Vec<&mut FleetHost>> = BTreeMap::new();
    for host in hosts {
        clusters.entry(host.cluster_id.clone()).or_default().push(host);
    }
    let compare = |(cluster_id, hosts): (Option<String>, Vec<&mut FleetHost>)| {
        // While any broker may be running, the leaders know better than the disks.
        if !hosts.iter().all(|host| host.is_down()) {
            return None;
        }
        let release = hosts.iter().filter_map(|host| host.release()).max();
        let stopped: Vec<DownHost> = hosts.into_iter().filter_map(FleetHost::take_ends).collect();
        (stopped.len() >= 2).then(|| {
            if let Some(broker) = duplicate_id(&stopped) {
                return ColdStart::DuplicateId { cluster_id, broker };
            }
            let plan = plan_cold_start(&stopped);
            let steps = StartSteps::choose(&stopped, &plan, release);
            ColdStart::Compared(Box::new(plan), steps)
        })
    };
    clusters.into_iter().filter_map(compare).collect()
}

fn duplicate_id(hosts: &[DownHost]) -> Option<i32> {
    let mut ids: Vec<i32> = hosts.iter().map(|host| host.node_id).collect();
    ids.sort_unstable();
    ids.array_windows().find_map(|[id, next]| (id == next).then_some(*id))
}
