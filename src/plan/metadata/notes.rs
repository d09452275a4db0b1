//! The messages of a plan that repairs the KRaft metadata log: what is lost, what is guessed, and what must be done by
//! hand. The *facts* of a node are the file that `krescue metadata export` writes there.

use std::collections::BTreeSet;

use super::node::LocalNode;
use super::rebuild;
use super::refusal::{listed, nodes_text};
use super::rewrite::{MergeInputs, configured_endpoints};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::{AccessKind, LogEnd, ReadableRecords, TopicCreatedTwice};
use crate::plan::preflight::{METADATA_LOG_DIR, QuorumRole};
use crate::terms::{CommandLine, Placeholder, Timestamp};

/// Returns the hint that copying another node's intact log is better than a rebuild.
pub(super) fn prefer_copy_hint() -> String {
    format!(
        "If another node has an intact metadata log, its copy loses nothing: {}",
        CommandLine::metadata_repair().from(Placeholder::Dir)
    )
}

pub(super) fn export_facts_hint() -> String {
    let export = CommandLine::metadata_export();
    format!("Run {export} > FILE on every other node, stopped, and pass the files with --facts.")
}

const ADD_CONTROLLERS: &str = "The other controllers start as observers. Once one has caught up, make it a voter with kafka-metadata-quorum.sh add-controller.";

fn warning(code: FindingCode, text: impl Into<String>) -> Finding {
    Finding::new(code, Severity::Warning, text)
}

/// Returns the findings that say which settings and ACLs a rebuild loses, and who has access to the cluster afterward.
pub(super) fn lost_settings(inputs: &MergeInputs<'_>, records: &ReadableRecords) -> Vec<Finding> {
    let acls = records.state.access_count(AccessKind::Acl);
    let kept = format!(
        "{}, {} and {}",
        counted(acls, "ACL"),
        counted(records.state.access_count(AccessKind::ScramCredential), "SCRAM credential"),
        counted(records.image.quotas().len(), "quota"),
    );
    let unrecoverable = "Topic and broker settings, ACLs, SCRAM credentials, quotas and delegation tokens in the lost records cannot be rebuilt.";
    let with_kept = |cause: &str| {
        format!(
            "{cause} {unrecoverable} The readable records are kept, with {kept}. Any that a lost record had revoked is valid again."
        )
    };
    let text = match (inputs.backup_time(), records.loss_offsets.first()) {
        (Some(time), _) => format!(
            "The backup ends at {}, and restores {kept}. Topic and broker settings, ACLs, SCRAM credentials, quotas, \
             delegation tokens and feature levels may have changed since. Such changes are lost, and any access that was \
             revoked since is valid again.",
            time.utc_text()
        ),
        (None, _) if records.applied_count == 0 => {
            format!("No record of the old metadata log can be read. {unrecoverable}")
        }
        (None, Some(first)) => {
            with_kept(&format!("Records of the metadata log are lost, the first at offset {first}."))
        }
        (None, None) => with_kept("The metadata log lacks records, at an unknown offset."),
    };
    let lost = Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
        .next("After the startup, apply them again from your own records.");
    vec![lost, rebuild::describe_access(inputs, acls)]
}

/// Names each topic that the log creates twice, and says what becomes of the first one's directories.
pub(super) fn created_twice(records: &ReadableRecords, inputs: &MergeInputs<'_>) -> Vec<Finding> {
    let on_disk = inputs.topics_on_disk();
    let findings = records.topics_created_twice.iter().map(|TopicCreatedTwice { name, first_id, second_id }| {
        let text = format!(
            "The log creates topic {name} twice with no deletion in between: with id {first_id}, and then with id {second_id}. \
             The plan keeps the second."
        );
        if first_id == second_id || !on_disk.contains(first_id) {
            return warning(FindingCode::MetadataLost, text);
        }
        let text = format!("{text} Directories with the first id still exist, and Kafka renames them to -stray.");
        Finding::new(FindingCode::MetadataLost, Severity::Loss, text).next(format!("Read their records with {}.", CommandLine::export()))
    });
    findings.collect()
}

pub(super) fn lost_majority(end: LogEnd) -> Finding {
    let text = format!(
        "The new quorum starts from the records up to offset {} of epoch {}, with their settings, ACLs and credentials. \
         Any change that only the lost voters had is lost.",
        end.offset, end.epoch
    );
    Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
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
        "Partitions that the records lack come from the directories of {}. A lost last partition of such a topic is noticed only if the checkpoints of this node name it.",
        nodes_text(brokers)
    );
    warning(FindingCode::FactsMissing, text)
        .next("If the cluster has other brokers, pass their facts with --facts before you apply this plan.")
}

pub(super) fn lost_topics(names: &BTreeSet<&str>) -> Option<Finding> {
    let text = format!("These topics have no directory left, and will not exist: {}.", listed(names));
    (!names.is_empty()).then(|| Finding::new(FindingCode::FactsMissing, Severity::Loss, text))
}

/// Names the partitions that wait for a missing broker, and those that start empty.
pub(super) fn offline_and_empty_partitions(offline: &[String], emptied: &[String]) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !offline.is_empty() {
        let text =
            format!("These partitions stay offline, because only missing brokers were in sync: {}.", listed(offline));
        let next = "To give up the records that only those brokers had, reassign the partitions and run kafka-leader-election.sh --election-type unclean.";
        findings.push(warning(FindingCode::FactsMissing, text).next(next));
    }
    if !emptied.is_empty() {
        let text = format!("These partitions have no directory, and Kafka creates them empty: {}.", listed(emptied));
        findings.push(Finding::new(FindingCode::FactsMissing, Severity::Loss, text));
    }
    findings
}

/// Warns that the changes after `end`, where the copied log ends, are lost. `sees_partitions` says whether the copy was
/// compared with the partition dirs of a broker.
pub(super) fn end_of_copy(end: Timestamp, sees_partitions: bool) -> Finding {
    let mut text = format!(
        "The copy ends at {}. Settings, ACLs and credentials that changed later get their old values, and an old \
         retention setting can delete records.",
        end.rfc3339()
    );
    if !sees_partitions {
        text.push_str(
            " The copy was not compared with any partition. Pass the brokers' facts with --facts to do that.",
        );
    }
    warning(FindingCode::ManualStep, text).next(format!(
        "If the cluster ran after that time, use {}, which turns retention off.",
        CommandLine::metadata_rebuild().from(Placeholder::Omitted)
    ))
}

pub(super) fn newer_records_dropped(copy_end: LogEnd, own_change: LogEnd) -> Finding {
    let text = format!(
        "The copy ends at offset {}, and this node's log has changes up to offset {}. The plan does not use them.",
        copy_end.offset, own_change.offset
    );
    Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
        .next("Compare with the plan without --from or --backup.")
}

/// Names the topics of `--topic-config` that the new log does not have.
pub(super) fn unused_settings(topics: &[&String]) -> Option<Finding> {
    let text = format!("--topic-config has settings for topics that no node has: {}.", listed(topics));
    (!topics.is_empty()).then(|| warning(FindingCode::TopicConfigUnused, text).next("Check the spelling."))
}

pub(super) fn restart_brokers() -> Finding {
    warning(
        FindingCode::ManualStep,
        "Stop all brokers before you start this controller. They fetch the new log when they start.",
    )
    .next(format!(
        "On a broker with -stray dirs or a damaged log, run {} once the controller is up, before you start the broker.",
        CommandLine::metadata_repair()
    ))
}

fn copy_to_other_nodes(node: &LocalNode) -> Finding {
    let home = node.metadata_home().map_or_default(|home| home.path.display().to_string());
    let text = format!(
        "Every other node needs the new log before it starts. After the apply, and before you start this node, copy \
         {METADATA_LOG_DIR} and meta.properties from {home} into a folder DIR on each of them, outside its log dirs."
    );
    warning(FindingCode::ManualStep, text)
        .next(format!("On each of them, run: {}", CommandLine::metadata_repair().from(Placeholder::Dir)))
}

/// Returns the manual steps for the other nodes after a rebuild. A dynamic quorum stores its voters in the log.
pub(super) fn steps_for_other_nodes(node: &LocalNode, inputs: &MergeInputs<'_>, is_dynamic: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    let has_voters = node.diagnosis.role == QuorumRole::Voter || node.voters().len() > 1;
    if !inputs.others.is_empty() || has_voters {
        findings.push(copy_to_other_nodes(node));
    }
    if is_dynamic && (has_voters || inputs.others.iter().any(|other| other.has_role("controller"))) {
        findings.push(warning(FindingCode::ManualStep, "This node becomes the only voter.").next(ADD_CONTROLLERS));
    }
    findings
}

pub(super) fn steps_for_single_voter(node: &LocalNode, inputs: &MergeInputs<'_>, is_dynamic: bool) -> Vec<Finding> {
    let prefix = format!("{}@", node.id());
    let configured = node.list_property("controller.quorum.voters").find_map(|voter| voter.strip_prefix(&prefix));
    let listener = || configured_endpoints(node).first().map(|(_, host, port)| format!("{host}:{port}"));
    let address = configured.map(str::to_owned).or_else(listener).unwrap_or_else(|| "HOST:PORT".to_owned());
    let configure = if is_dynamic {
        warning(
            FindingCode::ManualStep,
            format!("On every node, check that controller.quorum.bootstrap.servers has {address}."),
        )
        .next(ADD_CONTROLLERS)
    } else {
        warning(FindingCode::ManualStep, format!("On every node, set controller.quorum.voters={prefix}{address} in server.properties."))
            .next("On the other former voters, also set process.roles=broker and remove the controller listener from listeners. Leave other controller-only nodes off.")
    };
    let mut findings = vec![configure];
    if !is_dynamic && node.list_property("config.providers").any(|provider| provider.starts_with("strimzi")) {
        let text = "Strimzi generates controller.quorum.voters from the node pools, and overwrites any edit.";
        let next = format!(
            "Keep the voters instead, and give each of them the new log with {}.",
            CommandLine::metadata_repair().from(Placeholder::Dir)
        );
        findings.push(warning(FindingCode::ManualStep, text).next(next));
    }
    findings.extend((!inputs.others.is_empty()).then(|| copy_to_other_nodes(node)));
    findings.push(
        warning(
            FindingCode::ManualStep,
            "Never start a lost voter on its old metadata log: the old voters could elect a second leader.",
        )
        .next(format!(
            "If one comes back, configure it as above, and run there: {}",
            CommandLine::metadata_repair().refetch()
        )),
    );
    findings
}
