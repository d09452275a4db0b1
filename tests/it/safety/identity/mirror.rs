//! `mirror` talks to other clusters on purpose. It compares ids only between the sources of one alias.

use test_support::program::RunOutput;

use super::{OTHER_ID, OUR_ID, assert_names_both_clusters};
use crate::live::scripted::Scripted;

/// Runs `mirror facts` with `sources`, in which `LIVE` stands for a broker of the cluster `id`.
fn facts(cluster: &Scripted, id: &'static str, sources: &str) -> RunOutput {
    cluster.script().cluster_id = id;
    let sources = sources.replace("LIVE", &cluster.address());
    cluster.run(&format!("mirror facts {sources}"))
}

#[test]
fn another_cluster_under_its_own_alias_is_read() {
    let ran = facts(&Scripted::start(), OTHER_ID, "--cluster a=./d1 --cluster b=LIVE");
    assert_eq!(ran.exits(0).lines()[0]["facts"]["clusters"]["b"]["cluster_id"], OTHER_ID);
}

#[test]
fn log_dirs_and_brokers_of_one_cluster_share_an_alias() {
    let ran = facts(&Scripted::start(), OUR_ID, "--cluster a=./d1 --cluster a=LIVE");
    assert_eq!(ran.exits(0).lines()[0]["facts"]["clusters"]["a"]["cluster_id"], OUR_ID);
}

#[test]
fn brokers_of_another_cluster_than_the_log_dirs_of_the_alias_are_not_read() {
    let cluster = Scripted::start();
    let ran = facts(&cluster, OTHER_ID, "--cluster a=LIVE --cluster a=./d1");
    assert_names_both_clusters(&ran.exits(4).err);
    assert_eq!(cluster.script().reads, 0);
}

#[test]
fn brokers_of_another_cluster_than_the_facts_of_the_alias_are_not_read() {
    let cluster = Scripted::start();
    let saved = facts(&cluster, OUR_ID, "--cluster a=./d1").exits(0).out;
    cluster.tree.write("saved.json", saved);
    let ran = facts(&cluster, OTHER_ID, "--facts saved.json --cluster a=LIVE");
    assert_names_both_clusters(&ran.exits(4).err);
    assert_eq!(cluster.script().reads, 0);
}

#[test]
fn facts_and_log_dirs_of_two_clusters_are_not_merged() {
    let cluster = Scripted::start();
    let saved = facts(&cluster, OTHER_ID, "--cluster a=LIVE").exits(0).out;
    cluster.tree.write("saved.json", saved);
    let ran = facts(&cluster, OTHER_ID, "--facts saved.json --cluster a=./d1");
    assert_names_both_clusters(&ran.exits(4).err);
}
