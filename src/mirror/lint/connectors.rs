//! Rules for settings on which the connectors of one flow must agree.

use super::rule::Rules;
use crate::mirror::connectors::Connector;
use crate::mirror::flow::Flow;

/// The code of the rule that the source and checkpoint connectors name topics differently.
pub(crate) const POLICY_SPLIT: &str = "E-POLICY-SPLIT";

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        let Some(source) = Connector::Source.view(rules.facts, flow) else {
            // A dedicated MirrorMaker 2 configures all three connectors from the same file.
            if rules.facts.properties.is_none() {
                let missing = format!("Connect's config topic on {}", flow.name.target);
                rules.skip(&[POLICY_SPLIT, "E-SYNCS-SPLIT"], missing);
            }
            continue;
        };
        if let Some(checkpoint) = Connector::Checkpoint.view(rules.facts, flow) {
            let effect = "Checkpoints and group sync use topic names that the source connector does not write";
            policy(rules, POLICY_SPLIT, &source, Connector::Checkpoint, &checkpoint, effect);
            syncs_location(rules, &source, &checkpoint);
        }
        if let Some(heartbeat) = Connector::Heartbeat.view(rules.facts, flow) {
            let effect = "This matters only if a policy renames the heartbeats topic";
            policy(rules, "I-POLICY-SPLIT", &source, Connector::Heartbeat, &heartbeat, effect);
        }
    }
}

fn policy(rules: &mut Rules<'_>, code: &'static str, source: &Flow, connector: Connector, other: &Flow, effect: &str) {
    let ours = &source.policy;
    let theirs = &other.policy;
    let (key, default) = if ours.class != theirs.class {
        ("replication.policy.class", "DefaultReplicationPolicy")
    } else if ours.separator != theirs.separator {
        ("replication.policy.separator", ".")
    } else if ours.internal_separator != theirs.internal_separator {
        ("replication.policy.internal.topic.separator.enabled", "true")
    } else {
        return;
    };
    let difference = difference(key, default, source, connector, other);
    rules.add_for_flow(
        code,
        source,
        Some(connector.class().to_owned()),
        format!("{difference}. {effect}"),
        format!("Give {} the same {key} as the source connector.", connector.class()),
    );
}

fn syncs_location(rules: &mut Rules<'_>, source: &Flow, checkpoint: &Flow) {
    if source.syncs_location == checkpoint.syncs_location {
        return;
    }
    let key = "offset-syncs.topic.location";
    let connector = Connector::Checkpoint;
    let difference = difference(key, "source", source, connector, checkpoint);
    rules.add_for_flow(
        "E-SYNCS-SPLIT",
        source,
        Some(connector.class().to_owned()),
        format!("{difference}. The checkpoint connector reads offset syncs on the wrong cluster"),
        format!("Give {} the same {key} as the source connector.", connector.class()),
    );
}

/// Describes the values of `key` in the source connector and in another one.
fn difference(key: &str, default: &str, source: &Flow, connector: Connector, other: &Flow) -> String {
    let shown = |flow: &Flow| match flow.config.get(key) {
        Some(set) => format!("{:?}", set.value),
        None => format!("{default:?} (the default)"),
    };
    format!("{key} is {} in {} and {} in {}", shown(source), Connector::Source.class(), shown(other), connector.class())
}
