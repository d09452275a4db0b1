//! Live reads and changes go to the cluster that the log dirs belong to.

mod cluster_id;
mod dashboard;
mod demo;
mod hidden;
mod mirror;
mod permissions;

/// The cluster id in the `meta.properties` of every test tree.
const OUR_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
/// The id of another cluster.
const OTHER_ID: &str = "AAAAAAAAAAAAAAAAAAA77A";

/// Fails unless `text` names both clusters.
#[track_caller]
fn assert_names_both_clusters(text: &str) {
    assert!(text.contains(OUR_ID) && text.contains(OTHER_ID), "{text}");
}
