//! Three combined nodes. Node 1 was killed first, so it lacks records and the newest topics.

use test_support::metadata_damage::damage;

use super::cluster::{COMBINED, Cluster, Quorum};

const ALL: [usize; 3] = [1, 2, 3];

pub(super) fn static_quorum(version: &str) {
    cases(version, Quorum::Static, "voter of three");
}

pub(super) fn dynamic_quorum(version: &str) {
    cases(version, Quorum::Dynamic, "voter of three, dynamic");
}

fn cases(version: &str, quorum: Quorum, role: &str) {
    let mut cluster = Cluster::fill(version, quorum, &[COMBINED; 3]);
    cluster.case(role, "directory lost on all", rebuild_all);
    cluster.case(role, "majority lost", |cluster| single_voter(cluster, quorum));
    cluster.case(role, "newest snapshot: truncated", |cluster| refetch(cluster, quorum));
    for name in ["flipped bit above", "directory lost"] {
        cluster.case(role, &format!("{name}, the others up"), |cluster| {
            damage(name)(&cluster.log(3));
            cluster.start(&[1, 2]);
            fetch_again(cluster)
        });
    }
    cluster.case(role, "directory lost, all voters down", copy_newest);
    cluster.case(role, "quorum-state empty, all voters down", forgotten_leader);
    cluster.finish();
}

fn refetch(cluster: &mut Cluster, quorum: Quorum) -> String {
    damage("newest snapshot: truncated")(&cluster.log(3));
    cluster.refuses(3, &["repair"], "quorum_unsafe");
    cluster.start(&[1, 2]);
    if quorum == Quorum::Static {
        // A broker answers for the quorum, but cannot supply the log.
        cluster.configure(3, "controller.quorum.voters=1@127.0.0.1:0,2@127.0.0.1:0,3@127.0.0.1:0");
        let refusal = cluster.refuses(3, &["repair", "--bootstrap", &cluster.address(2)], "quorum_unsafe");
        assert!(refusal.contains("no controller gave its log"), "{refusal}");
        cluster.configure(3, "");
    }
    let shown = cluster.krescue(3, 3, &["metadata", "repair"]);
    let hash = shown.lines.last().unwrap()["plan"].as_str().unwrap();
    // A plan that was safe when it was made is refused once a voter is down.
    cluster.kill(&[1]);
    cluster.refuses(3, &["repair", "--apply", "--yes", hash], "quorum_unsafe");
    cluster.refuses(3, &["repair", "--from", &cluster.log_dir(1)], "quorum_unsafe");
    cluster.start(&[1]);
    fetch_again(cluster)
}

/// Repairs node 3 while the others run.
fn fetch_again(cluster: &mut Cluster) -> String {
    cluster.apply(3, &["repair"]);
    // On a part of the log, Kafka would make strays of the newest topics.
    let shown = cluster.krescue(3, 0, &["metadata", "show"]);
    assert!(shown.lines.iter().any(|line| line["topic"] == "last"));
    cluster.start(&[3]);
    cluster.ask("isr 3");
    cluster.prove(&[3]);
    "refetch".to_owned()
}

/// Returns the last leader, and the other node with the newest log.
fn leader_and_follower(cluster: &Cluster) -> (usize, usize) {
    let state = std::fs::read_to_string(cluster.log(2).0.join("quorum-state")).unwrap();
    if state.contains("\"leaderId\":2,") { (2, 3) } else { (3, 2) }
}

/// The last leader and node 1 elect the next one. With an empty log on the former, that loses the newest topics.
fn copy_newest(cluster: &mut Cluster) -> String {
    let (leader, follower) = leader_and_follower(cluster);
    cluster.log(leader).lose();
    cluster.refuses(leader, &["repair", "--from", &cluster.log_dir(1)], "metadata_incomplete");
    cluster.apply(leader, &["repair", "--from", &cluster.log_dir(follower)]);
    cluster.start(&[1, leader]);
    cluster.start(&[follower]);
    cluster.ask("isr 3");
    cluster.prove(&[leader]);
    "copy".to_owned()
}

/// The follower still takes the repaired node for the leader.
fn forgotten_leader(cluster: &mut Cluster) -> String {
    let (leader, follower) = leader_and_follower(cluster);
    damage("quorum-state empty")(&cluster.log(leader));
    cluster.apply(leader, &["repair"]);
    cluster.start(&[leader, follower]);
    cluster.start(&[1]);
    cluster.ask("isr 3");
    cluster.prove(&[leader]);
    "remove_files".to_owned()
}

/// The rebuild runs on node 1, whose replicas must not lead.
fn rebuild_all(cluster: &mut Cluster) -> String {
    for id in ALL {
        cluster.log(id).lose();
    }
    let facts = ALL.map(|id| cluster.export(id));
    cluster.refuses(1, &["rebuild", "--facts", &facts[1]], "metadata_incomplete");
    cluster.apply(1, &["rebuild", "--facts", &facts.join(",")]);
    for id in [2, 3] {
        cluster.apply(id, &["repair", "--from", &cluster.log_dir(1)]);
    }
    cluster.start(&ALL);
    cluster.ask("isr 3");
    cluster.prove(&ALL);
    "rebuild with facts".to_owned()
}

/// Node 2 is gone, and node 1 has lost its metadata log. Node 2 comes back after the repair.
fn single_voter(cluster: &mut Cluster, quorum: Quorum) -> String {
    cluster.refuses(3, &["quorum", "--facts", &cluster.export(1)], "precondition");
    cluster.log(1).lose();
    let refusal = cluster.refuses(1, &["quorum", "--facts", &cluster.export(3)], "quorum_unsafe");
    assert!(refusal.contains("node 3 on "), "{refusal}");
    let applied = cluster.apply(3, &["quorum", "--facts", &cluster.export(1)]);
    if quorum == Quorum::Static {
        let voters = format!("controller.quorum.voters=3@{}", cluster.controller_address(3));
        assert!(applied.text.contains(&voters), "{}", applied.text);
        cluster.configure(3, &voters);
        for id in [1, 2] {
            let listener = cluster.address(id);
            cluster.configure(id, &format!("{voters}\nprocess.roles=broker\nlisteners=PLAINTEXT://{listener}"));
        }
    }
    cluster.apply(1, &["repair", "--from", &cluster.log_dir(3)]);
    cluster.start(&[1, 3]);
    assert_eq!(cluster.ask("settings"), "compact 1 1");
    cluster.prove(&[1, 3]);
    cluster.apply(2, &["repair", "--refetch"]);
    cluster.start(&[2]);
    cluster.ask("isr 3");
    assert_eq!(cluster.strays(2), Vec::<String>::new());
    "single voter".to_owned()
}
