//! Compares krescue with results of MirrorMaker 2's own classes and of real runs, given as facts about a few
//! partitions.

use std::collections::BTreeMap;

use krescue::terms::{KafkaVersion, Offset, Timestamp};
use krescue::testing::format::mirror_record::OffsetSync;
use krescue::testing::format::properties::Properties;
use krescue::testing::mirror::{
    AclFact, Acls, CheckpointFact, CommitFact, ConfigValue, CopyFact, CopyProducer, ExcessFact, Flow, FlowConfigOrigin,
    FlowName, FlowState, FoldedRecords, GroupFacts, InternalRecord, InternalTopic, InternalTopicContent, LintReport,
    LiveFacts, MirrorClusterFacts, MirrorClusterMetadata, MirrorFacts, MirrorLogFacts, MirrorProperties, PositionFact,
    PositionNote, PositionSource, ReplicationPolicy, SyncThinning, SyncTranslation, SyncsFacts, TopicMetadata,
    TransactionalIds, TranslationReason, failover_positions, flow_status, flows_of_file, lint, promotion_checklist,
    translate, translate_commits,
};

const NEW: KafkaVersion = KafkaVersion::new(4, 3, 1);
const TOPIC: &str = "t";
const REMOTE: &str = "primary.t";

fn flow_with(ends: (&str, &str), keys: &[(&str, &str)], version: KafkaVersion) -> Flow {
    let value = |text: &str| ConfigValue { value: text.to_owned(), line: None };
    let config = keys.iter().map(|(key, text)| ((*key).to_owned(), value(text))).collect();
    let name = FlowName::new(ends.0, ends.1);
    Flow::new(name, FlowState::Active, FlowConfigOrigin::Defaults, config, version)
}

fn flow() -> Flow {
    flow_with(("primary", "secondary"), &[], NEW)
}

fn log((start, end): (i64, i64)) -> MirrorLogFacts {
    MirrorLogFacts {
        host: "h".to_owned(),
        dir: String::new(),
        leader_epoch: None,
        log_start_offset: Offset(start),
        log_end_offset: Offset(end),
        newest_timestamp: None,
        content: None,
    }
}

fn holding(topic: InternalTopic, folded: FoldedRecords) -> MirrorLogFacts {
    let mut content = InternalTopicContent::new(topic, SyncThinning::default());
    content.folded = folded;
    MirrorLogFacts { content: Some(content), ..log((0, 1)) }
}

fn syncs(pairs: &[(i64, i64)], thinning: SyncThinning) -> MirrorLogFacts {
    let mut syncs = SyncsFacts::new(thinning);
    for (at, (upstream, downstream)) in (0..).zip(pairs) {
        let sync =
            OffsetSync { topic: TOPIC, partition: 0, upstream: Offset(*upstream), downstream: Offset(*downstream) };
        let record = InternalRecord { offset: Offset(at), timestamp: Timestamp(at), key: &[], value: None };
        syncs.push(TOPIC, 0, Some(sync), &record);
    }
    holding(InternalTopic::OffsetSyncs, FoldedRecords::OffsetSyncs(syncs))
}

/// Returns both clusters with the offsets of the topic and of its copy, MirrorMaker 2's position and its offset syncs.
fn facts((from, to): ((i64, i64), (i64, i64)), position: Option<i64>, pairs: &[(i64, i64)]) -> MirrorFacts {
    let mut source = MirrorClusterFacts::default();
    source.add_replica(TOPIC, 0, log(from));
    source.add_replica("mm2-offset-syncs.secondary.internal", 0, syncs(pairs, SyncThinning::default()));
    let mut target = MirrorClusterFacts::default();
    target.add_replica(REMOTE, 0, log(to));
    if let Some(position) = position {
        let fact = PositionFact {
            connector: "MirrorSourceConnector".to_owned(),
            offset: Offset(position),
            timestamp: Timestamp(0),
        };
        let topics = BTreeMap::from([(TOPIC.to_owned(), BTreeMap::from([(0, fact)]))]);
        let positions = FoldedRecords::Positions(BTreeMap::from([("primary".to_owned(), topics)]));
        let log = holding(InternalTopic::Positions, positions);
        target.add_replica("mm2-offsets.primary.internal", 0, log);
    }
    let clusters = [("primary", source), ("secondary", target)];
    MirrorFacts {
        clusters: clusters.map(|(alias, cluster)| (alias.to_owned(), cluster)).into(),
        ..MirrorFacts::default()
    }
}

fn cluster<'a>(facts: &'a mut MirrorFacts, alias: &str) -> &'a mut MirrorClusterFacts {
    facts.clusters.get_mut(alias).unwrap()
}

fn group(commits: &[(&str, i64)]) -> GroupFacts {
    let commit = |offset: i64| CommitFact {
        offset: Offset(offset),
        leader_epoch: None,
        metadata: String::new(),
        timestamp: None,
        record_offset: Offset(0),
    };
    GroupFacts {
        protocol_type: Some("consumer".to_owned()),
        state: Some("Empty".to_owned()),
        commits: commits
            .iter()
            .map(|(topic, offset)| ((*topic).to_owned(), BTreeMap::from([(0, commit(*offset))])))
            .collect(),
        ..GroupFacts::default()
    }
}

fn put_group(facts: &mut MirrorFacts, alias: &str, name: &str, group: GroupFacts) {
    let groups = &mut cluster(facts, alias).live_groups;
    groups.get_or_insert_default().insert(name.to_owned(), group);
}

/// Returns the text of a finding about the topic or its copy.
fn finding_text(report: &LintReport, code: &str) -> Option<String> {
    let of_topic = |place: &str| place == "t-0" || place == "primary.t-0" || !place.contains("t-0");
    let mut found = report.lints.iter().filter(|lint| lint.code == code);
    found.find(|lint| lint.place.as_deref().is_none_or(of_topic)).map(|lint| lint.text.clone())
}

#[track_caller]
fn assert_finding(facts: &MirrorFacts, code: &str, words: &str) {
    let report = lint(facts, &[flow()]);
    let text = finding_text(&report, code).unwrap_or_else(|| panic!("no {code}: {:?}", report.lints));
    assert!(text.contains(words), "{code}: {text}");
}

#[track_caller]
fn assert_no_finding(facts: &MirrorFacts, codes: &[&str]) {
    let report = lint(facts, &[flow()]);
    for code in codes {
        assert_eq!(finding_text(&report, code), None, "{code}");
    }
}

#[test]
fn a_file_with_one_flow_makes_the_topics_that_were_seen() {
    let text = "clusters = primary, secondary\nprimary.bootstrap.servers = a:1\nsecondary.bootstrap.servers = b:1\n\
                primary->secondary.enabled = true\nprimary->secondary.topics = sensor-.*\n";
    let properties = Properties::parse(text.as_bytes()).unwrap();
    let file = MirrorProperties::new("mm2.properties", &properties, text.as_bytes());
    let flows = flows_of_file(&file, NEW);
    let states: Vec<_> = flows.iter().map(|flow| (flow.name.to_string(), flow.state)).collect();
    assert_eq!(
        states,
        [
            ("primary->secondary".to_owned(), FlowState::Active),
            ("secondary->primary".to_owned(), FlowState::HeartbeatOnly),
        ]
    );
    let to = &flows[0];
    let syncs = "mm2-offset-syncs.secondary.internal".to_owned();
    assert_eq!(to.syncs_alias_and_topic(), ("primary", syncs));
    assert_eq!(to.checkpoints_topic(), "primary.checkpoints.internal");
    for (topic, remote) in
        [("sensor-suhu", Some("primary.sensor-suhu")), ("heartbeats", Some("primary.heartbeats")), ("orders", None)]
    {
        let copied = to.topic_verdict(topic).is_copied() == Some(true);
        let name = to.remote_topic(topic).filter(|_| copied);
        assert_eq!(name.as_deref(), remote, "{topic}");
    }
    // With one broker in each cluster, no connector starts.
    let mut facts = facts(((0, 0), (0, 0)), None, &[]);
    facts.properties = Some(file);
    for alias in ["primary", "secondary"] {
        cluster(&mut facts, alias).metadata =
            Some(MirrorClusterMetadata { brokers: BTreeMap::from([(1, None)]), ..MirrorClusterMetadata::default() });
    }
    let report = lint(&facts, &flows);
    let factor = |lint: &krescue::testing::mirror::Lint| {
        let (key, rest) = lint.text.split_once(" is ")?;
        Some((key.to_owned(), rest.chars().next()?))
    };
    let of_flow = |lint: &&krescue::testing::mirror::Lint| lint.code == "E-RF" && lint.flow.as_ref() == Some(&to.name);
    let factors: BTreeMap<String, char> = report.lints.iter().filter(of_flow).filter_map(factor).collect();
    for (key, wanted) in [
        ("replication.factor", '2'),
        ("offset-syncs.topic.replication.factor", '3'),
        ("checkpoints.topic.replication.factor", '3'),
        ("heartbeats.topic.replication.factor", '3'),
    ] {
        assert_eq!(factors.get(key), Some(&wanted), "{key}: {factors:?}");
    }
    assert!(factors.values().filter(|factor| **factor == '3').count() >= 6, "{factors:?}");
}

#[test]
fn an_alias_with_the_separator_in_it_hides_cycles() {
    let policy = ReplicationPolicy::default_for_version(NEW);
    assert_eq!(policy.source_alias("us.east.t"), Some("us"));
    assert!(!policy.is_cycle("us.east.t", "us.east"));
    let text = "clusters = us.east, b\nus.east.bootstrap.servers = a:1\nb.bootstrap.servers = b:1\nb->us.east.enabled = true\n";
    let properties = Properties::parse(text.as_bytes()).unwrap();
    let file = MirrorProperties::new("mm2.properties", &properties, text.as_bytes());
    let flows = flows_of_file(&file, NEW);
    let facts = MirrorFacts { properties: Some(file), ..MirrorFacts::default() };
    let report = lint(&facts, &flows);
    assert!(report.lints.iter().any(|lint| lint.code == "E-ALIAS-SEP"), "{:?}", report.lints);
}

#[test]
fn translation_differs_from_the_nearest_sync_alone() {
    let facts = facts(((0, 8), (0, 8)), None, &[(0, 0), (3, 3), (7, 7)]);
    let syncs = facts.clusters["primary"]
        .offset_syncs("mm2-offset-syncs.secondary.internal")
        .and_then(|syncs| syncs.get(TOPIC, 0))
        .unwrap();
    for (commit, floor, real) in [(2, 0, 1), (6, 3, 4)] {
        assert_eq!(syncs.pair_before_upstream(Offset(commit)).unwrap().downstream, Offset(floor));
        let translated = translate(&facts, &flow(), ("g", TOPIC, 0), Offset(commit));
        assert_eq!(translated.target_offset, Some(Offset(real)), "{commit}");
    }
}

#[test]
fn old_releases_use_the_last_sync_or_copy_the_offset() {
    let with = |version: KafkaVersion, pairs: &[(i64, i64)], commit: i64| {
        let mut facts = facts(((0, 200), (0, 200)), None, &[]);
        let syncs = syncs(pairs, SyncThinning::for_version(version));
        let topic = "mm2-offset-syncs.secondary.internal";
        cluster(&mut facts, "primary").logs.insert(topic.to_owned(), BTreeMap::from([(0, syncs)]));
        let flow = flow_with(("primary", "secondary"), &[], version);
        translate(&facts, &flow, ("g", TOPIC, 0), Offset(commit))
    };
    let v3_2 = KafkaVersion::new(3, 2, 3);
    let v3_3 = KafkaVersion::new(3, 3, 2);
    assert_eq!(with(v3_2, &[(0, 0), (3, 3)], 6).target_offset, Some(Offset(6)));
    let late = with(v3_2, &[(0, 0), (3, 3), (7, 7)], 6);
    assert_eq!(late.target_offset, None);
    assert!(matches!(late.by_syncs, Some(SyncTranslation::TooOld { .. })));
    let taken_over = with(v3_2, &[], 100);
    assert_eq!(
        (taken_over.target_offset, taken_over.reason),
        (Some(Offset(100)), TranslationReason::WrittenUntranslated)
    );
    let none = with(v3_3, &[], 100);
    assert_eq!((none.target_offset, none.reason), (None, TranslationReason::NoSync));
}

/// The checkpoint is at 101. The result is what group sync would write for an idle or an active group on the target.
#[test]
fn only_a_later_checkpoint_replaces_a_commit_on_the_target() {
    let position = |commit: Option<i64>, state: &str| {
        let mut facts = facts(((0, 300), (0, 300)), None, &[]);
        let checkpoint = CheckpointFact {
            upstream: Offset(150),
            downstream: Offset(101),
            highest_upstream: Offset(150),
            timestamp: Timestamp(0),
        };
        let of_group = BTreeMap::from([(REMOTE.to_owned(), BTreeMap::from([(0, checkpoint)]))]);
        let checkpoints = FoldedRecords::Checkpoints(BTreeMap::from([("g".to_owned(), of_group)]));
        let log = holding(InternalTopic::Checkpoints, checkpoints);
        cluster(&mut facts, "secondary").add_replica("primary.checkpoints.internal", 0, log);
        let commits: Vec<(&str, i64)> = commit.iter().map(|offset| (REMOTE, *offset)).collect();
        let mut there = group(&commits);
        there.state = Some(state.to_owned());
        put_group(&mut facts, "secondary", "g", there);
        failover_positions(&facts, &flow()).remove(0)
    };
    for (commit, at, source) in [
        (Some(100), 101, PositionSource::Checkpoint),
        (Some(101), 101, PositionSource::TargetCommit),
        (Some(150), 150, PositionSource::TargetCommit),
        (None, 101, PositionSource::Checkpoint),
    ] {
        let told = position(commit, "Empty");
        assert_eq!((told.resume_offset, told.resume_offset_source), (Some(Offset(at)), Some(source)), "{commit:?}");
        assert!(told.can_be_set());
    }
    let busy = position(Some(100), "Stable");
    assert_eq!(busy.notes, [PositionNote::ActiveOnTarget]);
    assert_eq!(busy.resume_offset, Some(Offset(100)));
    assert!(!busy.can_be_set());
}

/// Offset syncs are `offset.lag.max` + 1 apart, and the next flush adds one more.
#[test]
fn between_spaced_syncs_a_commit_is_read_again_by_less_than_the_spacing() {
    for (spacing, pairs) in [
        (101, vec![(0, 0), (101, 101), (202, 202)]),
        (1, (0..=5).map(|offset| (offset, offset)).collect()),
        (2, vec![(0, 0), (2, 2), (4, 4)]),
    ] {
        let (last, _) = *pairs.last().unwrap();
        let facts = facts(((0, 251), (0, 251)), None, &pairs);
        let flow = flow();
        // The newest two pairs are always kept.
        for commit in last - spacing..=last + spacing {
            let translated = translate(&facts, &flow, ("g", TOPIC, 0), Offset(commit));
            let again = commit - translated.target_offset.unwrap().0;
            assert!((0..spacing.max(2)).contains(&again), "{spacing}: {translated:?}");
            assert_eq!(translated.max_replayed, u64::try_from(again).ok(), "{spacing}: {translated:?}");
        }
    }
    let flushed = facts(((0, 251), (0, 251)), None, &[(0, 0), (101, 101), (202, 202), (250, 250)]);
    let translated = translate(&flushed, &flow(), ("g", TOPIC, 0), Offset(250));
    assert_eq!((translated.target_offset, translated.reason), (Some(Offset(250)), TranslationReason::Exact));
}

/// The records are (0,0) (1,1) (2,2) (5,3) (6,4) (7,1). The first, the gap and the recreated target each get a sync.
#[test]
fn a_gap_and_a_recreated_target_each_have_a_sync() {
    let facts = facts(((0, 8), (0, 2)), None, &[(0, 0), (5, 3), (7, 1)]);
    assert_finding(&facts, "W-DOWN-RESET", "syncs (5,3) then (7,1)");
    let at = |commit: i64| translate(&facts, &flow(), ("g", TOPIC, 0), Offset(commit)).target_offset;
    assert_eq!([at(7), at(8)], [Some(Offset(1)), Some(Offset(2))]);
    let syncs = facts.clusters["primary"].offset_syncs("mm2-offset-syncs.secondary.internal");
    let syncs = syncs.and_then(|syncs| syncs.get(TOPIC, 0)).unwrap();
    assert_eq!(syncs.pair_before_upstream(Offset(6)), None, "what was before is gone from the target");
}

#[test]
fn more_on_the_target_than_the_source_gave_is_a_second_copy_or_another_writer() {
    let with = |pairs: &[(i64, i64)], ends: ((i64, i64), (i64, i64)), excess: Option<(i64, bool)>| {
        let mut facts = facts(ends, None, pairs);
        let copy = CopyFact {
            excesses: excess
                .map(|(at, copied_again)| (at, ExcessFact { markers: 0, copied_again }))
                .into_iter()
                .collect(),
            ..CopyFact::default()
        };
        let copies = &mut cluster(&mut facts, "secondary").copies;
        copies.insert(REMOTE.to_owned(), BTreeMap::from([(0, copy)]));
        facts
    };
    let ends = ((0, 301), (0, 261));
    let pairs = [(100, 50), (200, 150), (300, 260)];
    let new = with(&pairs, ends, Some((260, false)));
    assert_finding(&new, "W-FOREIGN-ARITH", "the target received 10 more records than the source had");
    assert_no_finding(&new, &["I-RECOPY", "E-FOREIGN"]);
    let again = with(&pairs, ends, Some((260, true)));
    assert_finding(&again, "I-RECOPY", "the target received 10 more records than the source had");
    assert_no_finding(&again, &["W-FOREIGN-ARITH"]);
    // The same case from a real run, which copied thirty records twice.
    let run = with(&[(250, 250), (251, 281)], ((0, 281), (0, 311)), Some((281, true)));
    assert_finding(&run, "I-RECOPY", "the target received 30 more records");
    assert_no_finding(&run, &["W-FOREIGN-ARITH"]);
    // A restart explains what follows it.
    let restart = with(&[(300, 260), (250, 265), (350, 365)], ((0, 351), (0, 366)), None);
    assert_no_finding(&restart, &["W-FOREIGN-ARITH", "I-EXCESS", "E-FOREIGN", "W-GAP"]);
    // No restart can have happened after the last sync.
    let mut tail = with(&[(7, 7)], ((0, 8), (0, 12)), None);
    assert_finding(&tail, "W-FOREIGN-ARITH", "4 records follow the last sync on the target, but 0 on the source");
    assert_no_finding(&tail, &["E-FOREIGN"]);
    let target = cluster(&mut tail, "secondary");
    target.transactional_ids = Some(TransactionalIds { complete: true, ..TransactionalIds::default() });
    let producer = CopyProducer { first_offset: Offset(8), last_offset: Offset(11), last_timestamp: Timestamp(0) };
    let copy = target.copies.get_mut(REMOTE).unwrap().get_mut(&0).unwrap();
    copy.producers.insert(4001, producer);
    assert_finding(&tail, "E-FOREIGN", "id 4001: offsets 8 to 11");
}

#[test]
fn offsets_reveal_retention_and_recreated_topics() {
    let purged = facts(((900, 2000), (0, 501)), Some(500), &[(400, 400)]);
    assert_finding(&purged, "E-PURGED", "Retention deleted 399 offsets (501 to 899)");
    let recreated = facts(((0, 40), (0, 5001)), Some(5000), &[(4990, 4990)]);
    assert_finding(&recreated, "W-RECREATED", "offset 5000 was copied, but the source ends at 40");
    assert_no_finding(&recreated, &["E-PURGED"]);
    let measured = facts(((0, 4), (0, 10)), Some(9), &[(9, 9)]);
    assert_finding(&measured, "W-RECREATED", "offset 9 was copied, but the source ends at 4");
    let gap = facts(((35, 36), (0, 11)), None, &[(9, 9), (35, 10)]);
    assert_finding(&gap, "W-GAP", "25 source offsets were never copied");
    let from_start = facts(((0, 4), (0, 14)), None, &[(9, 9), (0, 10)]);
    assert_finding(&from_start, "W-RECREATED", "syncs (9,9) then (0,10)");
    let rebuilt = facts(((0, 15), (0, 5)), Some(14), &[(9, 9), (10, 0)]);
    assert_finding(&rebuilt, "W-DOWN-RESET", "syncs (9,9) then (10,0)");
    assert_finding(&rebuilt, "W-REBUILT", "lacks 10 offsets that the source still has");
}

#[test]
fn the_lag_is_counted_from_positions_syncs_and_ends() {
    let facts = facts(((0, 2100), (0, 1500)), Some(1999), &[(1990, 1490)]);
    let lag = flow_status(&facts, &flow()).partitions.remove(0);
    assert_eq!((lag.last_copied, lag.lag_records), (Some(Offset(1999)), Some(100)));
    let staleness = lag.last_copied.unwrap().0 - lag.last_sync.unwrap().upstream.0;
    assert_eq!(staleness, 9);
}

/// The syncs come from real runs, before and after a kill.
#[test]
fn a_second_copy_moves_later_commits_and_all_syncs_know_more_than_the_store() {
    let pairs = [(0, 0), (101, 101), (202, 202), (250, 250), (251, 281), (285, 315)];
    let facts = facts(((0, 286), (0, 316)), None, &pairs);
    let at = |commit: i64| translate(&facts, &flow(), ("g", TOPIC, 0), Offset(commit)).target_offset;
    for (commit, told) in [(251, 281), (260, 282), (285, 315), (300, 316), (101, 1), (230, 203)] {
        assert_eq!(at(commit), Some(Offset(told)), "{commit}");
    }
    let syncs = facts.clusters["primary"].offset_syncs("mm2-offset-syncs.secondary.internal");
    let syncs = syncs.and_then(|syncs| syncs.get(TOPIC, 0)).unwrap();
    for (commit, told) in [(101, 101), (230, 203)] {
        let pair = syncs.pair_before_upstream(Offset(commit)).unwrap();
        let behind = i64::from(pair.upstream < Offset(commit));
        assert_eq!(pair.downstream.plus(behind), Offset(told), "{commit}");
    }
}

fn acl(principal: &str, topic: &str, operation: &str, allows: bool) -> AclFact {
    AclFact {
        topic: topic.trim_end_matches('^').to_owned(),
        prefixed: topic.ends_with('^'),
        principal: format!("User:{principal}"),
        operation: operation.to_owned(),
        allows,
    }
}

/// In a real run, MirrorMaker 2 copied READ for ALL, and denials. It copied no WRITE and no prefixed ACLs.
#[test]
fn who_could_write_before_and_cannot_after_is_named() {
    let mut facts = facts(((0, 1), (0, 1)), None, &[(0, 0)]);
    let on_source = vec![
        acl("alice", TOPIC, "ALL", true),
        acl("bob", TOPIC, "WRITE", true),
        acl("eve", TOPIC, "ALL", false),
        acl("carl", "t^", "READ", true),
    ];
    let on_target = vec![acl("alice", REMOTE, "READ", true), acl("eve", REMOTE, "ALL", false)];
    for (alias, rules) in [("primary", on_source), ("secondary", on_target)] {
        let cluster = cluster(&mut facts, alias);
        cluster.live = Some(LiveFacts { acls: Some(Acls::Rules(rules)), ..LiveFacts::default() });
        cluster.metadata = Some(MirrorClusterMetadata::default());
    }
    // The copied ACLs let no one write to the remote topic.
    assert_no_finding(&facts, &["W-ACL-WRITE", "I-NO-AUTHZ"]);
    let steps = promotion_checklist(&facts, &flow(), Timestamp(0), Vec::new());
    let text = format!("{steps:?}");
    for (who, named) in [("alice", true), ("bob", true), ("eve", false), ("carl", false)] {
        assert_eq!(text.contains(&format!("User:{who}")), named, "{who}: {text}");
    }
}

#[test]
fn heartbeats_show_the_path_to_a_third_cluster() {
    let flow = flow_with(("secondary", "tertiary"), &[], NEW);
    let with = |more: &[&str]| {
        let mut third = MirrorClusterFacts::default();
        let topics = ["heartbeats", "secondary.heartbeats", "secondary.primary.heartbeats"];
        for topic in topics.iter().chain(more) {
            third.add_replica(topic, 0, log((0, 1)));
        }
        third
    };
    let hops = |third: MirrorClusterFacts| {
        let clusters = BTreeMap::from([("tertiary".to_owned(), third)]);
        let facts = MirrorFacts { clusters, ..MirrorFacts::default() };
        let hops = flow_status(&facts, &flow).hops_by_cluster;
        hops.into_iter().collect::<Vec<_>>()
    };
    let two = [("primary".to_owned(), 2), ("secondary".to_owned(), 1)];
    assert_eq!(hops(with(&[])), two);
    let mut three = two.to_vec();
    three.insert(0, ("orders".to_owned(), 1));
    assert_eq!(hops(with(&["orders.heartbeats"])), three);

    // From a real run: the worker that wrote this copy of a copy ran from secondary to primary.
    let mut third = with(&[]);
    let mut content = InternalTopicContent::new(InternalTopic::Heartbeats, SyncThinning::default());
    let hex = |text: &str| -> Vec<u8> {
        let digits = (0..text.len()).step_by(2);
        digits.map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
    };
    content.push(&InternalRecord {
        offset: Offset(0),
        timestamp: Timestamp(0),
        key: &hex("00097365636f6e6461727900077072696d617279"),
        value: Some(&hex("00000000018bcfe56800")),
    });
    let name = "secondary.primary.heartbeats";
    third.logs.get_mut(name).unwrap().get_mut(&0).unwrap().content = Some(content);
    let beats = third.heartbeats(name);
    assert_eq!(beats.len(), 1);
    assert_eq!((beats[0].source.as_str(), beats[0].target.as_str()), ("secondary", "primary"));
    assert_eq!(beats[0].timestamp, Timestamp(1_700_000_000_000));
    // That heartbeat does not show that the flow to this cluster is running.
    let facts = MirrorFacts { clusters: BTreeMap::from([("tertiary".to_owned(), third)]), ..MirrorFacts::default() };
    let status = flow_status(&facts, &flow);
    assert_eq!((status.copied_heartbeat_at, status.worker_heartbeat_at), (None, None));
}

#[test]
fn progress_on_a_copy_is_not_carried_back() {
    let back = flow_with(("secondary", "primary"), &[], NEW);
    let mut facts = facts(((0, 10), (0, 10)), None, &[(0, 0), (9, 9)]);
    put_group(&mut facts, "secondary", "g", group(&[(REMOTE, 7)]));
    let mut none = SyncsFacts::new(SyncThinning::default());
    none.partitions.clear();
    let log = holding(InternalTopic::OffsetSyncs, FoldedRecords::OffsetSyncs(none));
    cluster(&mut facts, "secondary").add_replica("mm2-offset-syncs.primary.internal", 0, log);
    let all = translate_commits(&facts, &back).unwrap();
    let told: Vec<_> = all
        .iter()
        .map(|translation| (translation.topic.as_str(), translation.target_offset, translation.reason))
        .collect();
    assert_eq!(told, [(REMOTE, None, TranslationReason::NoSync)]);
    assert_eq!(all[0].remote_topic.as_deref(), Some(TOPIC), "by its name at home");
    let positions = failover_positions(&facts, &back);
    assert_eq!(positions[0].resume_offset, None);
}

#[test]
fn a_group_that_reads_nothing_that_is_copied_gets_no_checkpoint() {
    let mut facts = facts(((0, 10), (0, 10)), None, &[(9, 9)]);
    put_group(&mut facts, "primary", "g-out", group(&[("left.replica", 5)]));
    put_group(&mut facts, "primary", "g-in", group(&[(TOPIC, 5)]));
    cluster(&mut facts, "primary").metadata = Some(MirrorClusterMetadata {
        topics: BTreeMap::from([TOPIC, "left.replica"].map(|topic| (topic.to_owned(), TopicMetadata::default()))),
        ..MirrorClusterMetadata::default()
    });
    for keys in [&[][..], &[("groups", "g-.*")]] {
        let flow = flow_with(("primary", "secondary"), keys, NEW);
        let report = lint(&facts, std::slice::from_ref(&flow));
        let found: Vec<_> = report.lints.iter().filter(|lint| lint.code == "W-GRP-TOPIC").collect();
        assert_eq!(found.len(), 1, "{:?}", report.lints);
        assert_eq!(found[0].place.as_deref(), Some("g-out"));
        let all = translate_commits(&facts, &flow).unwrap();
        let groups: Vec<_> = all.iter().map(|translation| translation.group.as_str()).collect();
        assert_eq!(groups, ["g-in"]);
    }
}

/// Returns the resume offset and the notes of a group with these commits on the source and on the target.
fn resume_offset(mut facts: MirrorFacts, commit: i64, there: i64) -> (i64, Vec<PositionNote>) {
    put_group(&mut facts, "primary", "g", group(&[(TOPIC, commit)]));
    put_group(&mut facts, "secondary", "g", group(&[(REMOTE, there)]));
    let resume = failover_positions(&facts, &flow()).remove(0);
    (resume.resume_offset.unwrap().0, resume.notes)
}

#[test]
fn offsets_from_before_a_target_was_recreated_are_ignored() {
    let mut pairs = vec![(0, 0), (9, 9), (10, 0)];
    let rebuilt = facts(((0, 15), (0, 5)), None, &pairs);
    let kafkas = translate(&rebuilt, &flow(), ("g", TOPIC, 0), Offset(3));
    assert_eq!(kafkas.target_offset, Some(Offset(1)));
    // However much happens after it.
    pairs.extend((1..40).map(|offset| (10 + offset * 5, offset)));
    for mut facts in [rebuilt, facts(((0, 300), (0, 40)), None, &pairs)] {
        let checkpoint = CheckpointFact {
            upstream: Offset(3),
            downstream: Offset(3),
            highest_upstream: Offset(3),
            timestamp: Timestamp(99),
        };
        let of_group = BTreeMap::from([(REMOTE.to_owned(), BTreeMap::from([(0, checkpoint)]))]);
        let folded = FoldedRecords::Checkpoints(BTreeMap::from([("g".to_owned(), of_group)]));
        let log = holding(InternalTopic::Checkpoints, folded);
        cluster(&mut facts, "secondary").add_replica("primary.checkpoints.internal", 0, log);
        for (commit, at) in [(3, 0), (9, 0), (10, 0), (12, 1)] {
            assert_eq!(resume_offset(facts.clone(), commit, 3), (at, vec![PositionNote::TargetReset]), "{commit}");
        }
        // The same without the source's groups.
        put_group(&mut facts, "secondary", "g", group(&[(REMOTE, 3)]));
        assert_eq!(failover_positions(&facts, &flow())[0].resume_offset, Some(Offset(0)));
    }
}

#[test]
fn a_position_skips_nothing_and_lies_within_the_target() {
    for (ends, there, at, note) in [
        ((0, 90), 70, 50, PositionNote::TargetAhead),
        ((0, 40), 0, 40, PositionNote::BeyondEnd),
        ((60, 90), 0, 60, PositionNote::BeforeStart),
    ] {
        let facts = facts(((0, 90), ends), None, &[(50, 50)]);
        assert_eq!(resume_offset(facts, 50, there), (at, vec![note]));
    }
}

#[test]
fn a_sync_that_cannot_be_decoded_is_counted_and_the_one_before_stays() {
    let mut content = syncs(&[(3, 3)], SyncThinning::default()).content.unwrap();
    let before = content.folded.clone();
    content.push(&InternalRecord {
        offset: Offset(1),
        timestamp: Timestamp(1),
        key: &[0, 1, b't', 0, 0, 0, 0],
        value: Some(&[0; 15]),
    });
    assert!(content.first_error.is_some());
    assert_eq!((content.undecodable, content.folded), (1, before));
}

#[test]
fn missing_write_access_is_found_from_the_target_alone() {
    let mut facts = facts(((0, 1), (0, 1)), None, &[]);
    facts.clusters.remove("primary");
    let looks = krescue::testing::mirror::detail_requests(&facts, &[flow()]);
    assert_eq!(looks["secondary"].remote_partitions.len(), 1);
    let rules = vec![acl("alice", REMOTE, "READ", true), acl("mm2", "primary.^", "WRITE", true)];
    cluster(&mut facts, "secondary").live = Some(LiveFacts { acls: Some(Acls::Rules(rules)), ..LiveFacts::default() });
    let steps = promotion_checklist(&facts, &flow(), Timestamp(0), Vec::new());
    assert_eq!(
        steps[4].notes[1..],
        ["on secondary, no ACL grants WRITE on t", "on secondary, only User:mm2 can WRITE to primary.t"]
    );
}

#[test]
fn where_names_are_kept_the_targets_own_topics_are_those_that_the_source_lacks() {
    let keys = [("replication.policy.class", "IdentityReplicationPolicy")];
    let flow = flow_with(("primary", "secondary"), &keys, NEW);
    let mut facts = facts(((0, 1), (0, 1)), None, &[]);
    let target = cluster(&mut facts, "secondary");
    target.logs.clear();
    for topic in [TOPIC, "local.x"] {
        target.add_replica(topic, 0, log((0, 1)));
    }
    let steps = promotion_checklist(&facts, &flow, Timestamp(0), Vec::new());
    assert_eq!(steps[7].notes, ["local.x"]);
    assert_eq!(steps[8].commands[1], "secondary->primary.topics = local[.]x, t");
}
