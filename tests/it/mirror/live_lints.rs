//! Lint rules that need facts from a running cluster, or the records of the remote topics.

use std::fs;

use serde_json::{Value, json};
use test_support::program::RunOutput;

use super::recorded_clusters::{Mirror, VERSIONS};

const FLOW: &str = "primary->secondary";

/// Runs `mirror lint` on the golden clusters after `change` has edited their facts. `file` is appended to the
/// configuration.
pub(super) fn lint(mirror: &Mirror, file: &str, change: impl FnOnce(&mut Value)) -> RunOutput {
    let mut facts: Value = serde_json::from_str(&mirror.run(&["facts"]).exits(0).out).unwrap();
    change(&mut facts["facts"]["clusters"]);
    // The log dirs of another host are not read.
    let host = facts["facts"]["clusters"]["primary"]["sources"][0]["host"].to_string();
    let elsewhere = facts.to_string().replace(&format!("\"host\":{host}"), "\"host\":\"elsewhere\"");
    fs::write(mirror.path("facts.json"), elsewhere).unwrap();
    let text = fs::read_to_string(mirror.path("mm2.properties")).unwrap();
    fs::write(mirror.path("other.properties"), format!("{text}\n{file}")).unwrap();
    let words = ["mirror", "lint", "--json", "--mm2", "other.properties", "--facts", "facts.json"];
    test_support::program::run(mirror.folder.path(), &words).exits(3)
}

pub(super) fn places(ran: &RunOutput, code: &str) -> Vec<String> {
    let findings = ran.kind("finding");
    let of_flow = findings.iter().filter(|finding| finding["code"] == code && finding["flow"] == FLOW);
    of_flow.map(|finding| finding["place"].as_str().unwrap_or_default().to_owned()).collect()
}

fn text<'a>(findings: &'a [Value], code: &str) -> &'a str {
    let found = findings.iter().find(|finding| finding["code"] == code && finding["flow"] == FLOW);
    found.unwrap_or_else(|| panic!("{code}: {findings:?}"))["text"].as_str().unwrap()
}

fn missing(ran: &RunOutput, code: &str) -> Vec<String> {
    let silent = ran.kind("silent");
    let of_code = silent.iter().filter(|check| check["code"] == code);
    of_code.map(|check| check["missing"].as_str().unwrap().to_owned()).collect()
}

/// Returns an ACL. A topic that ends in `^` is a prefix.
fn rule(principal: &str, topic: &str, operation: &str, allows: bool) -> Value {
    let prefixed = topic.ends_with('^');
    let topic = topic.trim_end_matches('^');
    json!({ "topic": topic, "prefixed": prefixed, "principal": format!("User:{principal}"),
            "operation": operation, "allows": allows })
}

#[test]
fn write_access_to_remote_topics_comes_from_the_target_acls() {
    let mirror = Mirror::unpack("4.3.1");
    let rules = [
        rule("mm2", "*", "WRITE", true),
        rule("alice", "primary.ord^", "ALL", true),
        rule("bob", "primary.orders", "READ", true),
        rule("carl", "primary.orders", "WRITE", false),
    ];
    let ran = lint(&mirror, "", |clusters| {
        clusters["secondary"]["live"] = json!({ "auto_create": false, "acls": { "rules": rules }, "producers": {} });
    });
    assert_eq!(places(&ran, "W-ACL-WRITE"), ["primary.orders", "primary.orders.heartbeats"]);
    let findings = ran.kind("finding");
    assert!(text(&findings, "W-ACL-WRITE").starts_with("User:alice, User:mm2 can write to this topic"), "{findings:?}");
    assert_eq!(places(&ran, "I-NO-AUTHZ"), Vec::<String>::new());
    assert_eq!(places(&ran, "W-AUTOCREATE"), Vec::<String>::new());
    // The source was not read as a running cluster.
    assert_eq!(missing(&ran, "W-AUTOCREATE"), ["the broker settings of primary (pass --cluster primary=HOST:PORT)"]);
    let open = lint(&mirror, "", |clusters| {
        clusters["secondary"]["live"] = json!({ "auto_create": true, "acls": "no_authorizer", "producers": {} });
        clusters["primary"]["live"] = json!({ "auto_create": true, "acls": null, "producers": {} });
    });
    assert_eq!(places(&open, "I-NO-AUTHZ"), ["secondary"]);
    assert_eq!(places(&open, "W-ACL-WRITE"), Vec::<String>::new());
    assert_eq!(places(&open, "W-AUTOCREATE"), ["primary", "secondary"]);
    // The ACLs of the reverse flow's target are unknown.
    let rules = missing(&open, "W-ACL-WRITE");
    assert_eq!(rules, ["the ACLs of primary (pass --cluster primary=HOST:PORT)"]);
}

#[test]
fn an_active_producer_id_is_reported_unless_mirror_maker_uses_ids() {
    let mirror = Mirror::unpack("4.3.1");
    let producers = |clusters: &mut Value| {
        clusters["secondary"]["live"] = json!({ "auto_create": false, "acls": null,
            "producers": { "primary.orders": { "1": [{ "producer_id": 3, "last_timestamp": 0 }], "0": [] } } });
    };
    let ran = lint(&mirror, "", producers);
    assert_eq!(places(&ran, "E-FOREIGN"), ["primary.orders-1"]);
    let findings = ran.kind("finding");
    assert!(text(&findings, "E-FOREIGN").contains("(id 3)"), "{findings:?}");
    let eos = lint(&mirror, "secondary.exactly.once.source.support = enabled\n", producers);
    assert_eq!(places(&eos, "E-FOREIGN"), Vec::<String>::new());
    assert!(
        missing(&eos, "E-FOREIGN").iter().any(|text| text.starts_with("MirrorMaker 2's producer ids")),
        "{:?}",
        missing(&eos, "E-FOREIGN")
    );
    let idempotent = lint(&mirror, "secondary.producer.enable.idempotence = true\n", producers);
    assert_eq!(places(&idempotent, "E-FOREIGN"), Vec::<String>::new());
    // Records are not read if the facts come from another host.
    let blind = lint(&mirror, "", |_| {});
    assert!(
        missing(&blind, "E-FOREIGN")
            .iter()
            .any(|text| text.starts_with("the records of the remote topics on secondary")),
    );
}

#[test]
#[ignore = "slow"]
fn settings_that_miss_new_groups_or_break_several_nodes_are_reported() {
    let mirror = Mirror::unpack("4.3.1");
    for (line, code) in [
        ("primary->secondary.refresh.groups.enabled = false\n", "I-GRP-REFRESH"),
        ("secondary.exactly.once.source.support = enabled\n", "W-EOS"),
    ] {
        let ran = lint(&mirror, line, |_| {});
        assert_eq!(places(&ran, code).len(), 1, "{code}");
        let ran = lint(&mirror, "", |_| {});
        assert_eq!(places(&ran, code).len(), 0, "{code}");
    }
    let rest = "secondary.exactly.once.source.support = enabled\ndedicated.mode.enable.internal.rest = true\n";
    let ran = lint(&mirror, rest, |_| {});
    assert_eq!(places(&ran, "W-EOS").len(), 0);
}

#[test]
fn records_of_other_producers_are_found_in_remote_topics() {
    for version in VERSIONS {
        let mirror = Mirror::unpack(version);
        let with_file = ["lint", "--json", "--mm2", "mm2.properties"];
        // Without a configuration file, `__transaction_state` shows that MirrorMaker 2 has no producer ids.
        for words in [&with_file[..], &with_file[..2]] {
            let ran = mirror.run(words).exits(3);
            // Seven records come from another producer. Records that were copied twice do not count.
            assert_eq!(places(&ran, "E-FOREIGN"), ["primary.orders-1"], "{version} {words:?}");
            let findings = ran.kind("finding");
            let reported = text(&findings, "E-FOREIGN");
            assert!(reported.contains("offsets 5 to 11"), "{version}: {reported}");
            assert!(
                reported.contains("7 of 15 records have no match on primary, the first at offset 5"),
                "{version}: {reported}"
            );
            let again = places(&ran, "I-RECOPY");
            for twice in ["orders-0", "sensor-suhu-0"] {
                assert!(again.iter().any(|place| place == twice), "{version}: {again:?}");
            }
            assert_eq!(places(&ran, "W-FOREIGN-ARITH"), Vec::<String>::new(), "{version}");
            assert_eq!(places(&ran, "I-CODEC"), Vec::<String>::new(), "{version}");
        }
    }
}
