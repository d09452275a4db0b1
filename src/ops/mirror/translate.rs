//! Translates the groups' committed offsets from a MirrorMaker 2 source cluster to its target, for `mirror translate`.
//!
//! Each such pair of clusters is a *flow*. `crate::mirror` computes the offsets. This module selects the flows and the
//! group, and explains why an offset has no translation.

use super::left_out::{NotOnTarget, add_source_text, policy_finding};
use super::sources::MirrorInspection;
use crate::mirror::{CannotTranslate, FilterResult, Flow, FlowName, FlowState, Translation, translate_commits};
use crate::ops::OpError;
use crate::present::mirror::{FindingLevel, MirrorFinding};
use crate::terms::CommandLine;

pub(crate) struct FlowTranslations<'a> {
    pub(crate) flow: &'a Flow,
    pub(crate) translations: Vec<Translation>,
    pub(crate) findings: Vec<MirrorFinding>,
}

pub(crate) struct Translations<'a> {
    pub(crate) flows: Vec<FlowTranslations<'a>>,
    /// Why the selected group has no translation in any flow.
    pub(crate) group_findings: Vec<MirrorFinding>,
}

/// Translates the offsets of `group` in the flow `only`. `None` selects all groups, or all active flows.
pub(crate) fn translate<'a>(
    inspection: &'a MirrorInspection,
    only: Option<&FlowName>,
    group: Option<&str>,
) -> Result<Translations<'a>, OpError> {
    if let Some(name) = only {
        // This fails for a flow that does not exist.
        inspection.flow(name)?;
    }
    let is_selected = |flow: &&Flow| flow.state == FlowState::Active && only.is_none_or(|name| flow.name == *name);
    let mut flows = vec![];
    let mut has_commits = false;
    for flow in inspection.flows.iter().filter(is_selected) {
        let (translated, findings) = match translate_commits(&inspection.facts, flow) {
            Ok(mut translated) => {
                translated.retain(|translation| group.is_none_or(|group| translation.group == group));
                has_commits |= !translated.is_empty();
                let mut findings = remove_not_on_target(inspection, flow, &mut translated).findings(flow);
                findings.extend(policy_finding(inspection, flow));
                (translated, findings)
            }
            Err(error) => (vec![], vec![cannot_translate_finding(flow, &error, only.is_some())]),
        };
        flows.push(FlowTranslations { flow, translations: translated, findings });
    }
    let untranslated = if has_commits { None } else { group };
    Ok(Translations { flows, group_findings: untranslated.map_or_default(|group| why_untranslated(inspection, group)) })
}

/// Removes the translated offsets of partitions that do not exist on the target, and returns those partitions.
fn remove_not_on_target(inspection: &MirrorInspection, flow: &Flow, translated: &mut Vec<Translation>) -> NotOnTarget {
    let target = inspection.facts.clusters.get(&flow.name.target);
    let mut left_out = NotOnTarget::default();
    translated.retain(|translation| {
        let (Some(target), Some(topic), Some(_)) = (target, &translation.remote_topic, translation.target_offset)
        else {
            return true;
        };
        let is_missing = target.has_partition(topic, translation.partition) == Some(false);
        if is_missing {
            left_out.add(&translation.group, topic, translation.partition);
        }
        !is_missing
    });
    left_out
}

fn cannot_translate_finding(flow: &Flow, error: &CannotTranslate, was_requested: bool) -> MirrorFinding {
    if matches!(error, CannotTranslate::Filter(_)) {
        let text = format!("{error}. The groups and topics of this flow are unknown, so no offset is translated");
        return MirrorFinding::warning("filter_not_understood", text).in_flow(flow).with_next(format!(
            "`{}` with the same options also lists the offsets that a filter may exclude",
            CommandLine::mirror_failover()
        ));
    }
    let mut finding =
        MirrorFinding::warning("fact_missing", error.to_string()).in_flow(flow).with_next(add_source_text(flow));
    // It is normal to pass only one cluster of a pair, which leaves the reverse flow without a source.
    if !was_requested {
        finding.severity = FindingLevel::Routine;
    }
    finding
}

fn why_untranslated(inspection: &MirrorInspection, group: &str) -> Vec<MirrorFinding> {
    let mut findings = vec![];
    for flow in &inspection.flows {
        let groups = inspection.facts.groups_of(&flow.name.source);
        let Some(facts) = groups.and_then(|groups| groups.get(group).copied()) else {
            continue;
        };
        let name = &flow.name;
        let (text, next) = match flow.filter_group(group) {
            FilterResult::NotIncluded => (
                "the flow's groups setting does not match this group".to_owned(),
                format!("add the group to {name}.groups"),
            ),
            FilterResult::Excluded { item } => (
                format!("groups.exclude matches this group{}", item.map_or_default(|item| format!(" ({item})"))),
                format!("change {name}.groups.exclude so that it does not match"),
            ),
            _ if flow.state != FlowState::Active => (
                format!("the flow is {}, so it translates no offsets", flow.state),
                format!("if the group needs this flow, set {name}.enabled = true"),
            ),
            _ if facts.commits.is_empty() => (
                "the group has no committed offsets".to_owned(),
                "run this again after the group has committed".to_owned(),
            ),
            _ => (
                "the flow copies none of the topics that this group reads".to_owned(),
                format!("check {name}.topics and {name}.topics.exclude"),
            ),
        };
        let finding = MirrorFinding::warning("group_not_translated", text);
        findings.push(finding.in_flow(flow).at(group).with_next(next));
    }
    if findings.is_empty() {
        let text = "none of the clusters that were read has a group with this name";
        let finding = MirrorFinding::warning("group_not_found", text).at(group);
        findings
            .push(finding.with_next("check the name, or list all translated groups with --all instead of the name"));
    }
    findings
}
