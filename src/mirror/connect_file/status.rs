//! Reads the failures in Connect's status of a connector, which Strimzi also puts into its resources.

use super::MAX_SEARCH_DEPTH;
use super::trace::last_cause;
use super::tree::Node;
use crate::mirror::content::StatusFact;
use crate::terms::Timestamp;

/// Adds each FAILED connector and task at or below `node` to `found`, with its line.
pub(super) fn find_failures(node: &Node, depth: usize, found: &mut Vec<(usize, StatusFact)>) {
    let Some((name, connector)) = node.text_of("name").zip(node.get("connector")) else {
        if depth < MAX_SEARCH_DEPTH {
            for child in node.children() {
                find_failures(child, depth + 1, found);
            }
        }
        return;
    };
    let tasks = node.get("tasks").map_or_default(Node::children);
    for part in [connector].into_iter().chain(tasks) {
        if part.text_of("state") == Some("FAILED") {
            let status = StatusFact {
                connector: name.to_owned(),
                task: part.text_of("id").and_then(|id| id.parse().ok()),
                state: "FAILED".to_owned(),
                cause: part.text_of("trace").and_then(last_cause),
                worker_id: part.text_of("worker_id").unwrap_or_default().to_owned(),
                version: None,
                // The status has no time.
                timestamp: Timestamp(-1),
            };
            found.push((part.line, status));
        }
    }
}
