//! The findings of `mirror lint` for configuration files alone, and for the golden clusters.

use std::fs;

use serde_json::Value;
use test_support::program::run;

use super::recorded_clusters::{Mirror, VERSIONS};

/// Returns the codes of the findings for a configuration file alone.
fn codes(text: &str) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("mm2.properties"), text).unwrap();
    let ran = run(folder.path(), &["mirror", "lint", "--json", "--mm2", "mm2.properties"]);
    assert!(matches!(ran.exit, 0 | 3), "{ran:?}");
    ran.codes()
}

const TWO: &str = "clusters = primary, secondary\nprimary.bootstrap.servers = a:1\nsecondary.bootstrap.servers = b:1\n";

#[test]
fn each_mistake_in_a_file_has_its_rule() {
    let on = format!("{TWO}primary->secondary.enabled = true\n");
    for (lines, code) in [
        ("primary->secondary.topics = t\n", "E-FLOW-OFF"),
        ("primary->secondary.topics = t\n", "W-FLOW-HBONLY"),
        ("primary -> secondary.enabled = true\n", "E-KEY-SPLIT"),
        ("primry->secondary.enabled = true\n", "E-FLOW-ALIAS"),
        ("Primary->secondary.enabled = true\n", "E-FLOW-ALIAS"),
        ("primary->secondary.enabled = yes\n", "E-NOT-BOOL"),
        ("primary->secondary.enabled = true \n", "W-TRAIL"),
        ("enabled = true\n", "W-ENABLED-GLOBAL"),
        ("primary->secondary.task.max = 3\n", "W-TYPO"),
        ("emit.heartbeats = false\n", "W-TYPO"),
        ("offset.flush.interval.ms = 5\n", "W-SCOPE"),
        ("primary.topics = t\n", "W-SCOPE"),
        ("primary->secondary.producer.acks = 1\n", "W-SCOPE"),
        ("topics.blacklist = t\n", "W-OLDKEY"),
        ("topics = a\ntopics = b\n", "W-TWICE"),
    ] {
        let found = codes(&format!("{TWO}{lines}"));
        assert!(found.iter().any(|reported| reported == code), "{code} in {lines}: {found:?}");
        let clean = codes(&on);
        assert!(!clean.iter().any(|reported| reported == code), "{code} in a good file");
    }
    for (lines, code) in [
        ("topics = t[0-9]{1,3}\n", "E-RE-SYNTAX"),
        ("topics = t[0-9]{1,3}\n", "W-RE-COMMA"),
        ("topics = foo\\.bar\n", "W-RE-ESC"),
        ("topics = *\n", "E-RE-SYNTAX"),
        ("replication.policy.separator = \n", "E-SEP-EMPTY"),
        ("replication.policy.separator = _ \n", "E-SEP-BLANK"),
        ("replication.policy.separator = -\n", "W-SEP-DASH"),
        ("replication.policy.separator = a\n", "E-ALIAS-SEP"),
        ("replication.policy.class = com.example.Mine\n", "I-POLICY-OTHER"),
        ("offset.lag.max = 0\n", "W-LAG0"),
        ("offset.lag.max = 20000\n", "W-LAGBIG"),
        ("secondary.bootstrap.servers = a:1\n", "E-SAME-CLUSTER"),
        (
            "secondary->primary.enabled = true\nreplication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n",
            "E-LOOP-IDENTITY",
        ),
        (
            "secondary->primary.enabled = true\nprimary->secondary.offset-syncs.topic.location = target\n",
            "W-SYNCS-SHARED",
        ),
        ("secondary->primary.enabled = true\nprimary->secondary.replication.policy.separator = _\n", "W-POLICY-MIX"),
        ("secondary.exactly.once.source.support = enabled\n", "W-EOS-ISO"),
    ] {
        let found = codes(&format!("{on}{lines}"));
        assert!(found.iter().any(|reported| reported == code), "{code} in {lines}: {found:?}");
        assert!(!codes(&on).iter().any(|reported| reported == code), "{code} in a good file");
    }
    let no_address = "clusters = a, b\na.bootstrap.servers = a:1\na->b.enabled = true\n";
    assert!(codes(no_address).contains(&"E-BOOT".to_owned()));
    let old = run_version(&on, "3.5.0");
    assert!(old.contains(&"W-VER".to_owned()), "{old:?}");
    let excluded = format!("{on}topics.exclude = t\n");
    for (version, reported) in [("2.6.3", true), ("2.7.0", false)] {
        let found = run_version(&excluded, version);
        assert_eq!(found.contains(&"W-OLDKEY".to_owned()), reported, "{version}");
    }
    // Both directions keep topic names, but they never copy the same topic.
    let both = "secondary->primary.enabled = true\nreplication.policy.class = \
        org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n";
    for (theirs, reported) in [("b,c", false), ("b,a", true), ("b,a.*", true)] {
        let text = format!("{on}{both}primary->secondary.topics = a,d\nsecondary->primary.topics = {theirs}\n");
        let found = codes(&text);
        let loops = found.contains(&"E-LOOP-IDENTITY".to_owned());
        assert_eq!(loops, reported, "{theirs}: {found:?}");
    }
}

#[test]
fn an_unknown_version_keeps_the_warnings_of_each_possible_one() {
    let mirror = Mirror::unpack("3.9.1");
    let warning = mirror.run(&["lint", "--json"]).finding("W-VER").to_string();
    assert!(["3.3.0", "3.4.1", "3.5.2", "3.7.0"].iter().all(|version| warning.contains(version)), "{warning}");
    assert!(!mirror.run(&["lint", "--json", "--mm2-version", "3.9.1"]).codes().contains(&"W-VER".to_owned()));
    assert_eq!(mirror.run(&["flows", "--json"]).kind("flow")[0]["mm2_version_known"], false);
    let text = mirror.run(&["flows"]).out;
    let version = text.lines().find_map(|line| line.trim().strip_prefix("Version")).unwrap();
    assert!(version.trim().starts_with("unknown"), "{text}");
}

fn run_version(text: &str, version: &str) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("mm2.properties"), text).unwrap();
    run(folder.path(), &["mirror", "lint", "--json", "--mm2", "mm2.properties", "--mm2-version", version]).codes()
}

#[test]
fn findings_have_line_numbers_and_skipped_checks_name_the_missing_data() {
    let folder = tempfile::tempdir().unwrap();
    let text = format!("{TWO}# a comment\nenabled = true\n");
    fs::write(folder.path().join("mm2.properties"), text).unwrap();
    let ran = run(folder.path(), &["mirror", "lint", "--json", "--mm2", "mm2.properties"]).exits(3);
    assert_eq!(ran.finding("W-ENABLED-GLOBAL")["place"], "mm2.properties:5");
    let silent = ran.kind("silent");
    let missing = |code: &str| {
        let line = silent.iter().find(|line| line["code"] == code);
        line.unwrap_or_else(|| panic!("{code}: {silent:?}"))["missing"].clone()
    };
    for (code, fact) in [
        ("E-FOREIGN", "the records of the remote topics"),
        ("W-INT-POLICY", "the metadata log"),
        ("W-CP-GONE", "the metadata log"),
        ("W-RE-PARTIAL", "the topics"),
        ("I-HB-MISSING", "the topics"),
        ("I-GRP-REFRESH", "the groups"),
        ("W-VER", "MirrorMaker 2's version"),
    ] {
        assert!(missing(code).as_str().unwrap().starts_with(fact), "{code}");
    }
    assert_eq!(missing("E-TASK-FAILED"), "the log dirs of primary");
    assert_eq!(missing("W-GRP-EXCL"), "the groups of primary (pass log dirs with __consumer_offsets)");
    let mirror = Mirror::unpack("4.3.1");
    let without_file = mirror.run(&["lint", "--json"]).exits(3);
    let silent = without_file.kind("silent");
    assert!(
        silent.iter().any(|check| check["code"] == "E-KEY-SPLIT"
            && check["missing"] == "MirrorMaker 2's properties file (--mm2 FILE)")
    );
}

#[test]
fn what_went_wrong_in_the_golden_mirrors_is_found() {
    for version in VERSIONS {
        let mirror = Mirror::unpack(version);
        let ran = mirror.run(&["lint", "--json", "--mm2", "mm2.properties"]).exits(3);
        let findings = ran.kind("finding");
        let places = |code: &str| -> Vec<String> {
            let of_flow =
                findings.iter().filter(|finding| finding["code"] == code && finding["flow"] == "primary->secondary");
            of_flow.filter_map(|finding| finding["place"].as_str()).map(str::to_owned).collect()
        };
        // The README of these clusters describes what happened to them.
        assert_eq!(places("W-GAP"), ["race-0"], "{version}");
        assert_eq!(places("W-DOWN-RESET"), ["delt-0"], "{version}");
        assert_eq!(places("W-REBUILT"), ["delt-0"], "{version}");
        assert_eq!(places("W-RECREATED"), ["recre-0"], "{version}");
        assert_eq!(places("W-GRP-EXCL"), ["connect-sink", "console-consumer-1"], "{version}");
        assert_eq!(places("W-GRP-TOPIC"), ["only-excl"], "{version}");
        assert_eq!(places("W-GRP-AHEAD"), ["g-251 primary.sensor-suhu-0"], "{version}");
        assert!(places("W-NO-CP").iter().any(|place| place == "c-5 compacted-0"), "{version}");
        assert!(places("W-FALSE-CYCLE").iter().any(|place| place == "secondary.t"), "{version}");
        assert!(places("W-FALSE-REMOTE").iter().any(|place| place == "primary.t"), "{version}");
        assert!(places("W-HB-NAME").iter().any(|place| place == "orders.heartbeats"), "{version}");
        assert!(places("W-INTERNAL-NAME").iter().any(|place| place == "orders.replica"), "{version}");
        assert_eq!(places("W-MAXREQ"), ["orders"], "{version}");
        for absent in
            ["W-CONF-DRIFT", "E-TASK-FAILED", "W-INT-POLICY", "E-RF", "W-GRP-BUSY", "E-PURGED", "W-FOREIGN-ARITH"]
        {
            assert_eq!(places(absent), Vec::<String>::new(), "{version} {absent}");
        }
    }
}

#[test]
fn promotion_steps_are_ordered_and_have_facts() {
    let mirror = Mirror::unpack("4.3.1");
    let steps = mirror
        .run(&["promote", "primary->secondary", "--json", "--mm2", "mm2.properties", "--now", "1796026300000"])
        .exits(0)
        .kind("promote_step");
    let titles: Vec<&str> = steps.iter().filter_map(|step| step["title"].as_str()).collect();
    assert_eq!(titles[0], "stop the flow");
    assert_eq!(
        steps[0]["why"],
        "group sync is on, so it would advance groups on the target again and recreate deleted \
         ones"
    );
    let facts = |title: &str| -> Vec<&str> {
        let step: &Value = steps.iter().find(|step| step["title"] == title).unwrap();
        step["facts"].as_array().unwrap().iter().filter_map(Value::as_str).collect()
    };
    assert_eq!(facts("check what is lost")[0], "69 records of primary not copied (15 partitions compared)");
    assert!(
        facts("start the consumers").iter().any(|fact| fact.starts_with("topic orders is primary.orders, read by "))
    );
    assert!(
        facts("act before offsets expire")[0].contains(" expires first, in 6 d 23 h"),
        "{:?}",
        facts("act before offsets expire")
    );
    assert_eq!(facts("check topics that only the target has"), ["local.x, other, sensor-suhu"]);
}

#[test]
fn a_setting_that_is_not_known_to_be_harmless_is_never_shown() {
    let folder = tempfile::tempdir().unwrap();
    let text = format!(
        "{TWO}primary->secondary.enabled = true\nprimary->secondary.vault.pin = S3\\.CR3T\n\
         primary -> secondary.vault.pin = S3CR3T\nMIIEvQS3CR3T\n\
         primary->secondary.topics = (?=a)a\\.key\n"
    );
    fs::write(folder.path().join("mm2.properties"), text).unwrap();
    let command = ["mirror", "lint", "--verbose", "--mm2", "mm2.properties"];
    let ran = run(folder.path(), &command);
    assert!(!format!("{ran:?}").contains("CR3T"), "{ran:?}");
    assert!(ran.out.contains("(?=a)a.key"), "{ran:?}");
}
