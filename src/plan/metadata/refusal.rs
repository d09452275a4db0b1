//! The reasons why a repair of the metadata log is refused.

use std::fmt::Display;

use crate::format::quantity::short_list;

const MAX_NAMES: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RefusalKind {
    OtherCluster,
    /// The inputs contradict each other, or krescue cannot interpret them.
    Conflict,
    /// The inputs lack nodes, partitions or records.
    Incomplete,
    /// The change could make the quorum lose committed records.
    Quorum,
    VersionUnknown,
    /// The repair writes records for a Kafka release that krescue does not know.
    VersionUnsupported,
    /// Another command applies, or none.
    NotApplicable,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetadataRefusal {
    pub(crate) kind: RefusalKind,
    /// The reason, in lower case and without a final period.
    pub(crate) message: String,
    pub(crate) hints: Vec<String>,
}

impl RefusalKind {
    pub(crate) fn because(self, message: impl Into<String>) -> MetadataRefusal {
        MetadataRefusal { kind: self, message: message.into(), hints: Vec::new() }
    }
}

impl MetadataRefusal {
    #[must_use]
    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }
}

/// Lists the first few items, and counts the rest.
pub(super) fn listed(items: impl IntoIterator<Item = impl Display>) -> String {
    short_list(items, MAX_NAMES)
}

/// Names nodes by their ids: `node 2`, or `nodes 2, 3`.
pub(super) fn nodes_text<'a>(ids: impl IntoIterator<Item = &'a i32, IntoIter: ExactSizeIterator>) -> String {
    let ids = ids.into_iter();
    let noun = if ids.len() == 1 { "node" } else { "nodes" };
    format!("{noun} {}", listed(ids))
}
