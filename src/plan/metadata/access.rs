//! Says what the loss of ACLs and credentials means. Each broker authorizes its clients by its own settings.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::NodeFacts;
use super::merge::MergeInputs;
use super::refusal::nodes_text;
use crate::log::{Finding, FindingCode, Severity};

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

/// Describes the access to a cluster that keeps `acls` ACLs and may have lost others.
pub(super) fn access(inputs: &MergeInputs<'_>, acls: u64) -> Finding {
    let mut brokers: BTreeMap<WithoutAcl, BTreeSet<i32>> = BTreeMap::new();
    for broker in inputs.brokers() {
        brokers.entry(WithoutAcl::of(broker)).or_default().insert(broker.node_id);
    }
    let describe = |(rule, ids): (&WithoutAcl, &BTreeSet<i32>)| {
        let nodes = nodes_text(ids);
        match rule {
            WithoutAcl::Allows => format!(
                "On {nodes}, EVERY CLIENT GETS FULL ACCESS to each resource that lost its ACLs, because allow.everyone.if.no.acl.found is true. Block the client listeners until the ACLs are back."
            ),
            WithoutAcl::Unknown => format!(
                "The authorizer settings of {nodes} are unknown. If allow.everyone.if.no.acl.found is true there, every client gets full access to each resource that lost its ACLs."
            ),
            WithoutAcl::Denies if acls == 0 => {
                format!("On {nodes}, only super.users have access until the ACLs are back.")
            }
            WithoutAcl::Denies => format!(
                "On {nodes}, clients that depend on a lost ACL are denied access, and a lost DENY rule no longer applies."
            ),
            WithoutAcl::HasNoAuthorizer => {
                format!("Lost ACLs change nothing on {nodes}, where no authorizer is set.")
            }
        }
    };
    let mut sentences: Vec<String> = brokers.iter().map(describe).collect();
    let mut controllers = inputs.nodes().filter(|it| it.has_role("controller"));
    if acls == 0 && controllers.any(|it| WithoutAcl::of(it) == WithoutAcl::Denies) {
        sentences
            .push("Brokers whose principal is not in the controllers' super.users cannot join the cluster.".to_owned());
    }
    if inputs.nodes().any(|it| it.setup.as_ref().is_some_and(|it| it.uses_scram)) {
        sentences.push("Users whose SCRAM credentials are lost cannot log in, and that includes brokers. Create them again over a listener without SCRAM, or with kafka-configs.sh --bootstrap-controller.".to_owned());
    }
    Finding::new(FindingCode::MetadataLost, Severity::Warning, sentences.join(" "))
}
