//! Keeps a cluster closed that may have lost ACLs. Each node authorizes its clients by its own settings.
//!
//! `allow.everyone.if.no.acl.found` applies only to a resource that has no ACL at all. An ACL that denies one unused
//! principal therefore ends it, grants nothing, and lets every ACL that the operator adds take effect at once.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::NodeFacts;
use super::merge::MergeInputs;
use super::rebuild::INTERNAL_TOPICS;
use super::refusal::{Refusal, RefusalKind, listed, nodes_text};
use crate::cluster::inspection::{AccessKind, ReadableRecords};
use crate::format::metadata_record::encode::{self, AclResource, AclRule};
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::CommandLine;

/// The principal of the ACLs that close a resource.
const PLACEHOLDER: &str = "User:krescue-acls-lost";
const CLUSTER: (AclResource, &str) = (AclResource::Cluster, "kafka-cluster");
const ALL_RESOURCES: [(AclResource, &str); 6] = [
    CLUSTER,
    (AclResource::Topic, "*"),
    (AclResource::Group, "*"),
    (AclResource::TransactionalId, "*"),
    (AclResource::DelegationToken, "*"),
    (AclResource::User, "*"),
];
/// The options of `kafka-acls.sh` that name [`ALL_RESOURCES`].
const ALL_OPTIONS: &str =
    "--cluster --topic '*' --group '*' --transactional-id '*' --delegation-token '*' --user-principal '*'";

/// What a node does with a resource that has no ACL, the most dangerous first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WithoutAcl {
    Allows,
    Unknown,
    Denies,
    HasNoAuthorizer,
}

impl WithoutAcl {
    fn of(node: &NodeFacts) -> Self {
        let allows = node.property("allow.everyone.if.no.acl.found").map(str::to_ascii_lowercase);
        match (node.property("authorizer.class.name"), allows.as_deref()) {
            _ if node.setup.is_none() => Self::Unknown,
            (None, _) => Self::HasNoAuthorizer,
            (Some(_), Some("true")) => Self::Allows,
            (Some(_), None | Some("false")) => Self::Denies,
            // A config provider supplies the value.
            (Some(_), Some(_)) => Self::Unknown,
        }
    }
}

/// The ACLs that a new snapshot gets in addition to the recorded ones, and what the plan says about them.
#[derive(Default)]
pub(super) struct Access {
    pub(super) values: Vec<Vec<u8>>,
    pub(super) findings: Vec<Finding>,
}

impl Access {
    /// Closes what may have lost its ACLs. If the records are a state that the operator has chosen to return to
    /// (`is_chosen_state`), those are only the `unrecorded_topics`.
    pub(super) fn protect(
        inputs: &MergeInputs<'_>,
        records: &ReadableRecords,
        is_chosen_state: bool,
        unrecorded_topics: &[&str],
    ) -> Result<Self, Refusal> {
        let mut access = Self::default();
        let may_open = inputs.nodes().any(|node| WithoutAcl::of(node) <= WithoutAcl::Unknown);
        let has_no_acl = records.state.count(AccessKind::Acl) == 0;
        if may_open && !is_chosen_state {
            check_nodes_can_join(inputs)?;
            access.close(&ALL_RESOURCES, "every resource", ALL_OPTIONS);
        } else if may_open && !unrecorded_topics.is_empty() {
            let topics: Vec<_> = unrecorded_topics.iter().map(|name| (AclResource::Topic, *name)).collect();
            access.close(&topics, &format!("the newer topics ({})", listed(unrecorded_topics)), "--topic TOPIC");
        }
        if !is_chosen_state && (may_open || has_no_acl) {
            access.admit_nodes(inputs);
        }
        // A controller exits on an ACL that it already has.
        access.values.retain(|value| !records.state.has_acl(value));
        Ok(access)
    }

    fn close(&mut self, resources: &[(AclResource, &str)], described: &str, options: &str) {
        let deny = |(kind, name): &(AclResource, &str)| encode::acl(*kind, name, PLACEHOLDER, AclRule::DenyAll);
        self.values.extend(resources.iter().map(deny));
        let text = format!(
            "The plan keeps {described} closed, because allow.everyone.if.no.acl.found could open what has lost its ACLs. \
             Only super.users and the principals that an ACL allows have access."
        );
        let next = format!(
            "After the startup, add the lost ACLs as one of super.users. Then let that setting apply again: kafka-acls.sh \
             --bootstrap-server HOST:PORT --remove --deny-principal {PLACEHOLDER} --operation All {options}"
        );
        self.findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
    }

    /// Allows the nodes what they need from each other, unless they are super users.
    fn admit_nodes(&mut self, inputs: &MergeInputs<'_>) {
        let authorizing = || inputs.nodes().filter(|node| WithoutAcl::of(node) != WithoutAcl::HasNoAuthorizer);
        let mut principals: BTreeSet<&str> = inputs.nodes().flat_map(principals).flatten().collect();
        principals.retain(|principal| authorizing().any(|node| !super_users(node).any(|user| user == *principal)));
        let mut needs = vec![(CLUSTER, AclRule::AllowClusterAction)];
        // A broker creates these topics in its own name.
        needs.extend(INTERNAL_TOPICS.map(|(name, _)| ((AclResource::Topic, name), AclRule::AllowCreate)));
        if inputs.brokers().count() > 1 {
            // A follower whose offset is out of range asks its leader with ListOffsets.
            needs.push(((AclResource::Topic, "*"), AclRule::AllowDescribe));
        }
        for principal in &principals {
            self.values.extend(needs.iter().map(|((kind, name), rule)| encode::acl(*kind, name, principal, *rule)));
        }
        if !principals.is_empty() {
            let text = format!(
                "The nodes connect to each other as {}. The plan allows that principal ClusterAction from any host, and the \
                 creation of Kafka's internal topics. With several brokers, it may also describe topics.",
                listed(principals)
            );
            self.findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text));
        }
    }
}

/// Returns the principals with which `node` connects to other nodes. `None` stands for an unknown one.
fn principals(node: &NodeFacts) -> Vec<Option<&str>> {
    match node.setup.as_ref().and_then(|setup| setup.principals.as_ref()) {
        Some(all) => all.iter().map(Option::as_deref).collect(),
        None => vec![None],
    }
}

fn super_users(node: &NodeFacts) -> impl Iterator<Item = &str> {
    node.property("super.users").into_iter().flat_map(|list| list.split(';')).map(str::trim)
}

fn unidentified_nodes(inputs: &MergeInputs<'_>) -> BTreeSet<i32> {
    inputs.nodes().filter(|node| principals(node).contains(&None)).map(|node| node.node_id).collect()
}

/// Refuses if closing the cluster is certain to lock out one of its own nodes.
fn check_nodes_can_join(inputs: &MergeInputs<'_>) -> Result<(), Refusal> {
    let unidentified = unidentified_nodes(inputs);
    let mut open = inputs.nodes().filter(|node| WithoutAcl::of(node) == WithoutAcl::Allows);
    if unidentified.is_empty() || open.all(|node| super_users(node).next().is_some()) {
        return Ok(());
    }
    Err(RefusalKind::Incomplete
        .because(format!(
            "the cluster must stay closed until its ACLs are back, but the principal of {} is unknown, and super.users is not set",
            nodes_text(&unidentified)
        ))
        .hint("With allow.everyone.if.no.acl.found=true and no ACL, every client would have full access.")
        .hint(format!(
            "On every node, add the principals of the nodes and of an administrator to super.users. Then run {} again on the other nodes.",
            CommandLine::metadata_export()
        )))
}

/// Describes the access to a cluster that keeps `acls` ACLs and may have lost others.
pub(super) fn describe(inputs: &MergeInputs<'_>, acls: u64) -> Finding {
    let mut brokers: BTreeMap<WithoutAcl, BTreeSet<i32>> = BTreeMap::new();
    for broker in inputs.brokers() {
        brokers.entry(WithoutAcl::of(broker)).or_default().insert(broker.node_id);
    }
    let describe = |(rule, ids): (&WithoutAcl, &BTreeSet<i32>)| {
        let nodes = nodes_text(ids);
        match rule {
            WithoutAcl::Unknown => format!("The authorizer settings of {nodes} are unknown."),
            WithoutAcl::Denies if acls == 0 => {
                format!("On {nodes}, only super.users have access until the ACLs are back.")
            }
            WithoutAcl::Allows | WithoutAcl::Denies => format!(
                "On {nodes}, clients that depend on a lost ACL are denied access, and a lost DENY rule no longer applies."
            ),
            WithoutAcl::HasNoAuthorizer => {
                format!("Lost ACLs change nothing on {nodes}, where no authorizer is set.")
            }
        }
    };
    let mut sentences: Vec<String> = brokers.iter().map(describe).collect();
    let unidentified = unidentified_nodes(inputs);
    if !unidentified.is_empty() && inputs.nodes().any(|node| WithoutAcl::of(node) != WithoutAcl::HasNoAuthorizer) {
        sentences.push(format!(
            "The principal of {} is unknown. Check that super.users has it on every node, or it cannot join the cluster.",
            nodes_text(&unidentified)
        ));
    }
    if inputs.nodes().any(|node| node.setup.as_ref().is_some_and(|setup| setup.uses_scram)) {
        sentences.push("Users whose SCRAM credentials are lost cannot log in, and that includes brokers. Create them again over a listener without SCRAM, or with kafka-configs.sh --bootstrap-controller.".to_owned());
    }
    Finding::new(FindingCode::MetadataLost, Severity::Warning, sentences.join(" "))
}
