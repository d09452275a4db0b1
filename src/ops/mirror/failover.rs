//! Inspects a failover: the records that it loses, and where each consumer group resumes on the target.

use super::left_out::{LeftOut, policy_finding, unknown_groups_finding, unknown_topics_finding, unverified_finding};
use super::sources::MirrorInspection;
use super::{ClusterLocation, MirrorSources};
use crate::mirror::{FailoverPosition, Flow, FlowName, FlowStatus, PositionNote, failover_positions, flow_status};
use crate::ops::admin::workflow::command_config_option;
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::mirror::finding::MirrorFinding;
use crate::present::text::plural;
use crate::terms::shell;

/// A failover from a flow's source to its target.
pub(crate) struct Failover<'a> {
    pub(super) context: &'a Context,
    pub(super) sources: &'a MirrorSources,
    pub(crate) known: &'a MirrorInspection,
    pub(crate) flow: &'a Flow,
    pub(crate) status: FlowStatus,
    pub(crate) positions: Vec<FailoverPosition>,
}

impl<'a> Failover<'a> {
    /// Computes the resume offsets of `groups`, or of all groups if the list is empty.
    ///
    /// # Errors
    ///
    /// The flow does not exist, or one of the groups has no offsets in it.
    pub(crate) fn inspect(
        context: &'a Context,
        sources: &'a MirrorSources,
        known: &'a MirrorInspection,
        flow: &FlowName,
        groups: &[String],
    ) -> Result<Self, OpError> {
        let flow = known.flow(flow)?;
        let mut positions = failover_positions(&known.facts, flow);
        positions.retain(|position| groups.is_empty() || groups.contains(&position.group));
        let is_absent = |group: &&String| positions.iter().all(|position| position.group != **group);
        if let Some(group) = groups.iter().find(is_absent) {
            let text = format!("group {group} has no committed offset and no checkpoint in the flow {}", flow.name);
            let translate = if group.starts_with('-') {
                format!("{} -- {}", sources.command(context, &["translate"]), shell::quote(group))
            } else {
                sources.command(context, &["translate", group])
            };
            let hint = format!("Check the name, or find out why with: {translate}");
            return Err(OpError::usage(text).code(ErrorCode::MirrorInput).hint(hint));
        }
        Ok(Self { context, sources, known, flow, status: flow_status(&known.facts, flow), positions })
    }

    /// Returns the address of the target, if it was given as a running cluster.
    pub(crate) fn target_address(&self) -> Option<&'a str> {
        let places = self.sources.cluster.iter();
        let mut places = places.filter(|place| place.alias == self.flow.name.target);
        places.find_map(|place| match &place.at {
            ClusterLocation::Live(address) => Some(address.as_str()),
            ClusterLocation::LogDirs(_) => None,
        })
    }

    /// Returns a `kafka-consumer-groups.sh` command that resets `group` on the target. `how` selects the new offsets.
    pub(crate) fn reset_command(&self, group: &str, how: &str) -> String {
        let key = format!("{}.bootstrap.servers", self.flow.name.target);
        let configured = self.known.settings.as_ref().and_then(|settings| settings.get(&key));
        // A value with `${...}` comes from a config provider.
        let configured = configured.filter(|address| !address.is_empty() && !address.contains("${"));
        let address = self.target_address().or(configured).unwrap_or("HOST:PORT");
        format!(
            "kafka-consumer-groups.sh --bootstrap-server {}{} {} --reset-offsets {how} --execute",
            shell::quote(address.replace(' ', "")),
            command_config_option(self.context),
            shell::quote_option("--group", group)
        )
    }

    /// Warns if the partitions in the CSV files could not be checked against the target.
    pub(crate) fn csv_finding(&self) -> Option<MirrorFinding> {
        unverified_finding(self.known, self.flow, &self.positions)
    }

    /// Returns the warnings about offsets that are missing or uncertain.
    pub(crate) fn findings(&self) -> Vec<MirrorFinding> {
        let known = self.known;
        let flow = self.flow;
        let mut findings = LeftOut::of_positions(&self.positions).findings(flow);
        findings.extend(policy_finding(known, flow));
        findings.extend(unknown_topics_finding(flow, &self.status));
        findings.extend(unknown_groups_finding(known, flow));
        for row in &self.positions {
            if row.position.is_none() && !row.notes.contains(&PositionNote::NotOnTarget) {
                findings.push(self.no_position_finding(row));
            }
        }
        findings.extend(self.filter_finding());
        findings
    }

    fn no_position_finding(&self, row: &FailoverPosition) -> MirrorFinding {
        let partition = shell::quote_option("--topic", format!("{}:{}", row.remote_topic, row.partition));
        let reset = |to: &str| self.reset_command(&row.group, &format!("{partition} {to}"));
        let next = match row.committed_at {
            Some(at) => format!(
                "reset the group to the time of its last commit, or earlier if the clocks may differ: {}",
                reset(&format!("--to-datetime {}", at.rfc3339().trim_end_matches('Z')))
            ),
            None => format!("reset the group to the earliest offset: {}", reset("--to-earliest")),
        };
        let text =
            "no resume offset is known. The group has no commit on the target, no checkpoint and no usable offset sync";
        MirrorFinding::warning("no_position", text)
            .in_flow(self.flow)
            .at(format!("{} {}-{}", row.group, row.topic, row.partition))
            .with_next(next)
    }

    /// Warns about offsets that are shown although the flow's filters may exclude them.
    fn filter_finding(&self) -> Option<MirrorFinding> {
        let flow = self.flow;
        let is_unsure = |position: &&FailoverPosition| position.notes.contains(&PositionNote::FilterUnknown);
        let count = self.positions.iter().filter(is_unsure).count();
        let error = flow.groups.error().or_else(|| flow.topics.error());
        let cause = error.map_or_else(|| "krescue cannot evaluate a filter".to_owned(), ToString::to_string);
        let shown = plural(count as u64, "resume offset", "resume offsets");
        (count > 0).then(|| {
            let text = format!("{cause}. The result has {shown} that the flow may not include");
            MirrorFinding::warning("filter_not_understood", text)
                .in_flow(flow)
                .with_next("select the groups to fail over with --group GROUP")
        })
    }
}
