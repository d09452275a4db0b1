//! What a plan tells the operator: what is lost, what is guessed, and what must be done by hand.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::merge::MergeInputs;
use super::node::LocalNode;
use super::quorum::configured_endpoints;
use super::refusal::{listed, nodes_text};
use crate::cluster::inspection::{AccessKind, LogEnd, ReadableRecords};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{METADATA_LOG_DIR, Role};
use crate::terms::Timestamp;

pub(super) const PREFER_COPY: &str = "If another node has an intact metadata log, its copy loses nothing: krescue metadata repair --from DIR";
const ADD_CONTROLLERS: &str = "The other controllers start as observers. Once one has caught up, make it a voter with kafka-metadata-quorum.sh add-controller.";

fn warning(code: FindingCode, text: impl Into<String>) -> Finding {
    Finding::new(code, Severity::Warning, text)
}

/// Says what cannot be rebuilt, and what that means for access to the cluster.
pub(super) fn losses(node: &LocalNode, records: &ReadableRecords) -> Vec<Finding> {
    let mut text = match records.losses.first() {
        _ if records.values.is_empty() => {
            "No record of the old metadata log can be read.".to_owned()
        }
        Some(first) => {
            format!("Records of the metadata log are lost, the first at offset {first}.")
        }
        None => "The metadata log lacks records, at an unknown offset.".to_owned(),
    };
    text.push_str(" Topic and broker settings, ACLs, SCRAM credentials, quotas and delegation tokens in the lost records cannot be rebuilt.");
    let (acls, credentials) = (
        records.count(AccessKind::Acl),
        records.count(AccessKind::ScramCredential),
    );
    if !records.values.is_empty() {
        let _ = write!(
            text,
            " The readable records are kept, with {}, {} and {}. Any that a lost record had revoked is valid again.",
            counted(acls, "ACL"),
            counted(credentials, "SCRAM credential"),
            counted(records.image.quotas().len(), "quota"),
        );
    }
    let lost = Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
        .next("After the startup, apply them again from your own records.");
    vec![lost, access(node, acls)]
}

fn access(node: &LocalNode, acls: u64) -> Finding {
    let is_open = node
        .property("allow.everyone.if.no.acl.found")
        .is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let mut sentences = vec![match node.property("authorizer.class.name") {
        None => "This node has no authorizer, so lost ACLs do not change who has access.",
        Some(_) if is_open => {
            "EVERY CLIENT GETS FULL ACCESS to each resource that lost its ACLs, because allow.everyone.if.no.acl.found is true. Block the client listeners until the ACLs are back."
        }
        Some(_) if acls == 0 => {
            "Only super.users have access until the ACLs are back. Brokers whose principal is not in super.users cannot join the cluster."
        }
        Some(_) => {
            "Clients that depend on a lost ACL are denied access, and a lost DENY rule no longer applies."
        }
    }];
    let mut settings = node
        .properties
        .iter()
        .filter(|(key, _)| key.contains("sasl.") && key.contains("mechanism"));
    if settings.any(|(_, value)| value.to_ascii_uppercase().contains("SCRAM")) {
        sentences.push("Users whose SCRAM credentials are lost cannot log in, and that includes brokers. Create them again over a listener without SCRAM, or with kafka-configs.sh --bootstrap-controller.");
    }
    warning(FindingCode::MetadataLost, sentences.join(" "))
}

pub(super) fn lost_majority(end: LogEnd) -> Finding {
    let text = format!(
        "The new quorum starts from the records up to offset {} of epoch {}, with their settings, ACLs and credentials. \
         Any change that only the lost voters had is lost.",
        end.offset, end.epoch
    );
    Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
}

pub(super) fn features(levels: &BTreeMap<String, i16>, source: &str) -> Finding {
    let levels = listed(levels.iter().map(|(name, level)| format!("{name} {level}")));
    warning(
        FindingCode::MetadataLost,
        format!("The feature levels are lost, so the plan uses {source}: {levels}."),
    )
    .next("After the startup, check them with kafka-features.sh describe.")
}

/// Names the topics whose retention is turned off.
pub(super) fn retention(node: &LocalNode, suspended: &[String]) -> Option<Finding> {
    let mut text = format!(
        "Retention is turned off for {}, because their settings may be lost: {}. Kafka deletes nothing from them, and \
         compacts only those that are known to be compacted.",
        counted(suspended.len(), "topic"),
        listed(suspended)
    );
    if node
        .property("remote.log.storage.system.enable")
        .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    {
        text.push_str(
            " A tiered topic that lost remote.storage.enable=true serves only its local segments.",
        );
    }
    let next = "Give the settings with --topic-config FILE, or set retention.ms, retention.bytes and cleanup.policy after the startup.";
    (!suspended.is_empty()).then(|| warning(FindingCode::RetentionSuspended, text).next(next))
}

pub(super) fn missing_nodes(nodes: &BTreeSet<i32>) -> Option<Finding> {
    let text = format!(
        "There are no facts of {}. If such a node comes back with its data, it deletes the records that the new leaders \
         lack, and renames unknown partitions to -stray.",
        nodes_text(nodes)
    );
    (!nodes.is_empty()).then(|| warning(FindingCode::FactsMissing, text))
}

pub(super) fn brokers_included(brokers: &BTreeSet<i32>) -> Finding {
    let text = format!(
        "Partitions that the records lack come from the directories of {}. A lost last partition of such a topic cannot be noticed.",
        nodes_text(brokers)
    );
    warning(FindingCode::FactsMissing, text).next("If the cluster has other brokers, pass their facts with --facts before you apply this plan.")
}

/// Names the partitions that wait for a missing broker, and those that start empty.
pub(super) fn partitions(offline: &[String], emptied: &[String]) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !offline.is_empty() {
        let text = format!(
            "These partitions stay offline, because only missing brokers were in sync: {}.",
            listed(offline)
        );
        let next = "To give up the records that only those brokers had, reassign the partitions and run kafka-leader-election.sh --election-type unclean.";
        findings.push(warning(FindingCode::FactsMissing, text).next(next));
    }
    if !emptied.is_empty() {
        let text = format!(
            "These partitions have no directory, and Kafka creates them empty: {}.",
            listed(emptied)
        );
        findings.push(Finding::new(
            FindingCode::FactsMissing,
            Severity::Loss,
            text,
        ));
    }
    findings
}

/// Says what is lost if a copy is older than it should be.
pub(super) fn end_of_copy(end: Timestamp, sees_partitions: bool) -> Finding {
    let mut text = format!(
        "The copy ends at {}. Settings, ACLs and credentials that changed later get their old values, and an old \
         retention setting can delete records.",
        end.rfc3339()
    );
    if !sees_partitions {
        text.push_str(" The copy was not compared with any partition. Pass the brokers' facts with --facts to do that.");
    }
    warning(FindingCode::ManualStep, text)
        .next("If the cluster ran after that time, use krescue metadata rebuild --from, which turns retention off.")
}

/// Says that this node's newer records give way to a copy.
pub(super) fn newer_records_dropped(copy_end: LogEnd, own_change: LogEnd) -> Finding {
    let text = format!(
        "The copy ends at offset {}, and this node's log has changes up to offset {}. The plan does not use them.",
        copy_end.offset, own_change.offset
    );
    Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
        .next("Compare with the plan without --from.")
}

/// Names the topics of `--topic-config` that the new log does not have.
pub(super) fn unused_settings(topics: &[&String]) -> Option<Finding> {
    let text = format!(
        "--topic-config has settings for topics that no node has: {}.",
        listed(topics)
    );
    (!topics.is_empty())
        .then(|| warning(FindingCode::TopicConfigUnused, text).next("Check the spelling."))
}

pub(super) fn restart_brokers() -> Finding {
    warning(FindingCode::ManualStep, "Stop all brokers before you start this controller. They fetch the new log when they start.")
        .next("On a broker with -stray dirs or a damaged log, run krescue metadata repair once the controller is up, before you start the broker.")
}

/// Returns the step that gives the new log to the other nodes.
fn distribute(node: &LocalNode) -> Finding {
    let home = node
        .home()
        .map(|home| home.path.display().to_string())
        .unwrap_or_default();
    let text = format!(
        "Every other node needs the new log before it starts. After the apply, and before you start this node, copy \
         {METADATA_LOG_DIR} and meta.properties from {home} into a folder DIR on each of them, outside its log dirs."
    );
    warning(FindingCode::ManualStep, text)
        .next("On each of them, run: krescue metadata repair --from DIR")
}

/// Returns the steps for the other nodes after a rebuild.
pub(super) fn other_nodes(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    is_dynamic: bool,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let has_voters = node.diagnosis.role == Role::Voter || node.voters().len() > 1;
    if !inputs.others.is_empty() || has_voters {
        findings.push(distribute(node));
    }
    if is_dynamic && (has_voters || inputs.others.iter().any(|it| it.has_role("controller"))) {
        findings.push(
            warning(FindingCode::ManualStep, "This node becomes the only voter.")
                .next(ADD_CONTROLLERS),
        );
    }
    findings
}

/// Returns the steps that complete a quorum of one voter.
pub(super) fn single_voter(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    is_dynamic: bool,
) -> Vec<Finding> {
    let own = format!("{}@", node.id());
    let configured = node
        .list("controller.quorum.voters")
        .find_map(|voter| voter.strip_prefix(&own));
    let listener = || {
        configured_endpoints(node)
            .first()
            .map(|(_, host, port)| format!("{host}:{port}"))
    };
    let address = configured
        .map(str::to_owned)
        .or_else(listener)
        .unwrap_or_else(|| "HOST:PORT".to_owned());
    let configure = if is_dynamic {
        warning(
            FindingCode::ManualStep,
            format!("On every node, check that controller.quorum.bootstrap.servers has {address}."),
        )
        .next(ADD_CONTROLLERS)
    } else {
        warning(FindingCode::ManualStep, format!("On every node, set controller.quorum.voters={own}{address} in server.properties."))
            .next("On the other former voters, also set process.roles=broker and remove the controller listener from listeners. Leave other controller-only nodes off.")
    };
    let mut findings = vec![configure];
    findings.extend((!inputs.others.is_empty()).then(|| distribute(node)));
    findings.push(
        warning(FindingCode::ManualStep, "Never start a lost voter on its old metadata log: the old voters could elect a second leader.")
            .next("If one comes back, configure it as above, and run there: krescue metadata repair --refetch"),
    );
    findings
}
