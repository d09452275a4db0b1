//! The next step of every finding code.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use krescue::log::FindingCode;
use serde_json::Value;
use test_support::fixture::edit;
use test_support::lock::hold_lock;
use test_support::namespace::inside;
use test_support::sweep;

use super::broker::{Broker, HIGH_WATERMARKS, METADATA, delete_segment, resize};
use super::states::{self, PLAIN, edit_batch, segment};

type State = fn(&Broker);

/// What follows a finding.
enum Next {
    /// In this state, the `next_command` of `preflight` is this step, and it removes the finding.
    Step(State, &'static str),
    /// Likewise, but only `verify` finds it.
    AfterVerify(State, &'static str),
    /// Likewise, on a full volume.
    OnFullVolume(&'static str),
    /// In this state, the finding forbids the start and names a step outside krescue, for this reason.
    OutsideIn(State, &'static str),
    /// Likewise, but the step is that of the finding that Kafka cannot load the partition.
    UnloadableIn(State, &'static str),
    /// In this state, the finding needs no step before the start, for this reason.
    HarmlessIn(State, &'static str),
    /// The finding names a step outside krescue, for this reason.
    Outside(&'static str),
    /// The finding needs no step before the start, for this reason.
    Harmless(&'static str),
}

const FIX: &str = "preflight --fix";
const RECOVER: &str = "recover";
const SALVAGE: &str = "recover --decide plain-0=salvage";

const OF_A_PLAN: Next = Next::Harmless("It describes a plan, and is no problem of the broker.");
const OF_A_CHECK: Next =
    Next::Harmless("It says what krescue does not know, and lowers the verdict to START WITH CARE.");
const OF_A_STOP: Next = Next::Harmless("It is about stopping a running broker.");
const HOST_LIMIT: Next = Next::Outside("The limit is set by the host or by the broker's service unit.");
const MOUNT: Next =
    Next::Outside("Only the administrator knows which device belongs there, and whether it is healthy.");
const OTHER_PROCESS: Next = Next::Outside("krescue neither starts nor stops other processes.");

/// Lists the codes with their steps.
macro_rules! table {
    ($($($code:ident)|+ => $next:expr,)*) => {
        const CODES: &[FindingCode] = &[$($(FindingCode::$code,)+)*];

        fn next_of(code: FindingCode) -> Next {
            use Next::{AfterVerify, Harmless, HarmlessIn, OnFullVolume, Outside, OutsideIn, Step, UnloadableIn};
            match code {
                $($(FindingCode::$code)|+ => $next,)*
                other => panic!("{other:?} has no row"),
            }
        }
    };
}

table! {
    TornTail => Step(states::tear_tail, RECOVER),
    ZeroTail => Step(states::append_zeros, RECOVER),
    PreallocatedTail => HarmlessIn(preallocate, "Kafka trims the zeros at every startup."),
    CrcMismatch | SegmentDropped => Step(states::flip_bit, SALVAGE),
    LengthTooSmall => Step(|broker| set_length(broker, 3), SALVAGE),
    LengthPastEnd => Step(|broker| set_length(broker, 1 << 20), SALVAGE),
    ControlRecordInvalid => UnloadableIn(break_marker, "Its checksum matches, so the batch was written that way and no repair applies."),
    OffsetsGoBack => Step(repeat_batches, "salvage plain-0 --drop-ambiguous"),
    OffsetOverflow => Step(|broker| states::append_batch_at(broker, 3_000_000_000), RECOVER),
    BaseOffsetCorrupt => AfterVerify(|broker| edit_batch(broker, 47, |batch| batch[5] ^= 1), SALVAGE),
    LogStartBeyondEnd => OutsideIn(states::start_beyond_end, "Correcting the checkpoint keeps every record, but only the operator knows the right offset."),
    SwapIncomplete => OutsideIn(leave_broken_swap, "Moving the .swap file away keeps every record, and no plan does that."),
    Refused => Step(zeros_under_marker, "recover --distrust-marker"),
    EndBelowHighWatermark => Step(states::lose_tail, "accept-loss"),
    SegmentEmptied => Step(states::empty_segment, SALVAGE),
    LogDir => Step(states::lose_partition, "accept-loss"),
    IndexCorrupt => AfterVerify(|broker| break_index(broker, 47), "verify --fix"),
    IndexMissing => Step(|broker| remove(broker, 47, "index"), RECOVER),
    TimeIndexMissing => Step(|broker| remove(broker, 47, "timeindex"), RECOVER),
    TxnIndexCorrupt => Step(|broker| write(broker, 47, "txnindex", &[0; 34]), RECOVER),
    IndexOrphaned => Step(|broker| write(broker, 50, "index", &[]), RECOVER),
    SnapshotCorrupt => Step(|broker| write(broker, 130, "snapshot", b"garbage"), RECOVER),
    IndexRebuilt | SnapshotRebuilt | UncleanStop => Harmless("It follows every crash, and Kafka's startup handles it."),
    Leftover => HarmlessIn(|broker| write(broker, 47, "log.deleted", b"old"), "Kafka deletes stale files at startup."),
    LeaderEpochsChanged => HarmlessIn(|broker| remove_file(broker, "data1/plain-0/leader-epoch-checkpoint"), "Kafka writes the file again at startup."),
    CheckpointMalformed => Step(|broker| broker.write(&format!("data1/{HIGH_WATERMARKS}"), "0\n9\n"), FIX),
    PartitionMetadata => Step(|broker| broker.write("data1/plain-0/partition.metadata", ""), FIX),
    StrayPartition => Step(|broker| remove_file(broker, "data1/plain-0/partition.metadata"), FIX),
    ForeignName => Step(|broker| fs::create_dir(broker.path("data1/lost+found")).unwrap(), FIX),
    DuplicatePartition => Step(add_empty_duplicate, FIX),
    WrongOwner => Step(forbid_writing, FIX),
    MetaProperties => Step(|broker| broker.write("data2/meta.properties", ""), FIX),
    MetadataDamaged => Step(states::damage_metadata, "metadata repair"),
    MetadataLog => Step(|broker| fs::remove_dir_all(broker.partition(METADATA)).unwrap(), "metadata rebuild"),
    NoSpace => OnFullVolume("cleanup --free"),

    SegmentMissing => HarmlessIn(|broker| delete_segment(&broker.file(PLAIN, 47, "log")), "The records are gone, and the account lists them."),
    SegmentTooLarge => OutsideIn(|broker| resize(&broker.file(PLAIN, 47, "log"), 1 << 31), "Kafka did not write such a file."),
    NotAFile => OutsideIn(|broker| fs::create_dir(broker.file(PLAIN, 500, "snapshot")).unwrap(), "krescue does not know whose directory that is."),
    IdentityMismatch => OutsideIn(|broker| replace(broker, "server.properties", "node.id=1", "node.id=7"), "Either id can be the wrong one."),
    ConfigInvalid => OutsideIn(|broker| replace(broker, "server.properties", "backoff.ms=500", "backoff.ms=soon"), "krescue does not edit the configuration."),
    MetadataIncompatible => Outside("The operator has to install another Kafka release, or change the configuration."),
    LogDirInSubfolder => Outside("The path in the configuration or in --log-dirs is wrong."),
    Unreadable => Outside("The disk or the permissions of krescue's user have to be repaired."),
    NoInodes => Outside("A cleanup is planned in bytes, and the files that use the inodes may not be Kafka's."),
    OpenFilesLimit | MapCountLimit | HeapLimit => HOST_LIMIT,
    NotMounted | ReadOnlyVolume => MOUNT,
    LockHeld | PortInUse | ControllerAway | ZookeeperAway | ZookeeperSession => OTHER_PROCESS,
    ZookeeperClusterId => Outside("The broker is configured for another ZooKeeper, or ZooKeeper has lost its data."),
    Volume | HostAdvice | FutureTimestamp => Harmless("It warns of trouble after the start, which a setting of the host prevents."),
    NotLookedAt | ReleaseNotCompared | TopicConfigUnknown | TopicConfigUnused | RetentionUnknown | ClusterNotAsked => OF_A_CHECK,
    StopTooSlow | ControlledShutdown | BelowMinIsr | CrashCost | BootTime => OF_A_STOP,
    FailedDisk => Outside("preflight --failed lists the steps for replacing a disk."),
    CleanerGaveUp | HangingTransaction => Harmless("It is about a running broker, and does not affect a start."),
    DecisionRefused | DecisionTaken | Truncated | WholeBatchCut | NoEffect | LastInSyncCopy | OtherReplicas
        | LogStartMoves | NotMirrored | GroupsBelowStart | TieredStorage | SpaceStillMissing | RangeRepaired
        | RangeDropped | SalvageEffect | MetadataLost | FactsMissing | ManualStep => OF_A_PLAN,
    RetentionSuspended => Harmless("The settings can be restored only after the start."),
}

fn write(broker: &Broker, base: i64, suffix: &str, bytes: &[u8]) {
    fs::write(broker.file(PLAIN, base, suffix), bytes).unwrap();
}

fn remove(broker: &Broker, base: i64, suffix: &str) {
    fs::remove_file(broker.file(PLAIN, base, suffix)).unwrap();
}

fn remove_file(broker: &Broker, file: &str) {
    fs::remove_file(broker.path(file)).unwrap();
}

fn replace(broker: &Broker, file: &str, from: &str, to: &str) {
    broker.write(file, broker.read(file).replace(from, to));
}

fn preallocate(broker: &Broker) {
    resize(&broker.file("preallocated-1", 150, "log"), 65_536);
}

fn set_length(broker: &Broker, length: i32) {
    edit_batch(broker, 155, |batch| {
        batch[8..12].copy_from_slice(&length.to_be_bytes());
    });
}

fn break_index(broker: &Broker, base: i64) {
    edit(&broker.file(PLAIN, base, "index"), |bytes| bytes[7] ^= 1);
}

/// Shortens the key of a transaction marker from 4 bytes to 1.
fn break_marker(broker: &Broker) {
    let segment = segment(broker, "transactions-0", 184);
    let mut batches = segment.batches.iter().map(|(_, bytes)| bytes.clone());
    let marker = batches.find(|bytes| bytes.len() == 78).unwrap();
    states::reseal(&segment.path, marker, |batch| batch[65] = 2);
}

fn repeat_batches(broker: &Broker) {
    edit(&broker.file(PLAIN, 155, "log"), |bytes| {
        bytes.extend_from_within(..);
    });
}

fn leave_broken_swap(broker: &Broker) {
    let mut swap = fs::read(broker.file(PLAIN, 155, "log")).unwrap();
    swap[7000] ^= 1;
    write(broker, 155, "log.swap", &swap);
}

fn zeros_under_marker(broker: &Broker) {
    states::stop_cleanly(broker);
    states::append_zeros(broker);
}

fn add_empty_duplicate(broker: &Broker) {
    fs::create_dir(broker.path("data2/plain-0")).unwrap();
    let id = broker.read("data1/plain-0/partition.metadata");
    broker.write("data2/plain-0/partition.metadata", id);
}

/// File modes do not apply to root, so root gives the files to another user first.
fn forbid_writing(broker: &Broker) {
    if nix::unistd::geteuid().is_root() {
        let mut chown = std::process::Command::new("chown");
        let status = chown.args(["-R", "1234:1234"]).arg(broker.path("")).status();
        assert!(status.unwrap().success());
    }
    let mode = fs::Permissions::from_mode(0o444);
    fs::set_permissions(broker.file(PLAIN, 179, "log"), mode).unwrap();
}

/// Runs a check. Returns its summary, and the severities of the findings with `code`.
fn check(broker: &Broker, command: &str, code: FindingCode) -> (Value, Vec<String>) {
    let ran = broker.run(&format!("{command} --json"));
    let code = serde_json::to_value(code).unwrap();
    let findings = ran.kind("finding").into_iter().filter(|finding| finding["code"] == code);
    let severities = findings.map(|finding| finding["severity"].as_str().unwrap().to_owned());
    (ran.summary(), severities.collect())
}

fn is_serious(severities: &[String]) -> bool {
    severities.iter().any(|severity| severity != "routine")
}

fn in_state(state: State) -> Broker {
    let broker = Broker::sole();
    state(&broker);
    broker
}

fn settles(broker: &Broker, command: &str, code: FindingCode, step: &str) -> Result<(), String> {
    let (before, found) = check(broker, command, code);
    let next = broker.step(&before);
    let is_step = |name: &String| name == step || step.starts_with("cleanup") && name.starts_with(step);
    if !is_serious(&found) || !next.as_ref().is_some_and(is_step) {
        return Err(format!("found {found:?}, and the step is {next:?}: {before}"));
    }
    broker.follow(&before);
    let (after, found) = check(broker, command, code);
    if is_serious(&found) || after["verdict"] == "do_not_start" {
        return Err(format!("{found:?} remains: {after}"));
    }
    Ok(())
}

fn prove(code: FindingCode) -> Result<(), String> {
    let (state, about, why) = match next_of(code) {
        Next::Step(state, step) => return settles(&in_state(state), "preflight", code, step),
        Next::AfterVerify(state, step) => return settles(&in_state(state), "verify", code, step),
        Next::OutsideIn(state, why) => (state, Some(code), why),
        Next::UnloadableIn(state, why) => (state, Some(FindingCode::Refused), why),
        Next::HarmlessIn(state, why) => (state, None, why),
        Next::Outside(why) | Next::Harmless(why) => {
            return why.ends_with('.').then_some(()).ok_or(why.to_owned());
        }
        Next::OnFullVolume(_) => return Ok(()),
    };
    let (summary, found) = check(&in_state(state), "preflight", code);
    let holds = !found.is_empty()
        && summary["next_command"].is_null()
        && summary["next_code"] == serde_json::to_value(about).unwrap()
        && (summary["verdict"] == "do_not_start") == about.is_some();
    holds.then_some(()).ok_or_else(|| format!("{why} But found {found:?}: {summary}"))
}

#[test]
fn every_code_has_a_row() {
    // The error for an unknown code lists all known ones.
    let error = serde_json::from_str::<FindingCode>(r#""""#).unwrap_err().to_string();
    let mut known: Vec<&str> = error.split_once("one of").unwrap().1.split('`').skip(1).step_by(2).collect();
    let mut listed: Vec<String> = serde_json::from_value(serde_json::json!(CODES)).unwrap();
    known.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, known);
}

#[test]
fn every_finding_has_a_step_that_removes_it_or_a_reason_why_not() {
    let failures = sweep::slice(CODES, 12).filter_map(|code| Some(format!("{code:?}: {}", prove(*code).err()?)));
    let failures: Vec<String> = failures.collect();
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

#[test]
#[ignore = "slow"]
fn the_step_for_a_full_volume_removes_its_finding() {
    if !inside() {
        return;
    }
    for code in CODES {
        if let Next::OnFullVolume(step) = next_of(*code) {
            let broker = Broker::sole_on_a_volume();
            broker.fill_volume(0);
            assert!(is_serious(&check(&broker, "preflight", *code).1));
            let steps = broker.make_room("preflight");
            assert!(steps[0].starts_with(step), "{steps:?}");
            let (after, found) = check(&broker, "preflight", *code);
            assert!(!is_serious(&found), "{after}");
            assert_ne!(after["verdict"], "do_not_start");
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_invalid_transaction_index_is_rebuilt_as_kafka_wrote_it() {
    let broker = Broker::sole();
    let index = broker.file("transactions-0", 64, "txnindex");
    let original = fs::read(&index).unwrap();
    edit(&index, |bytes| bytes[0] = 7);
    let step = "verify --fix --partition transactions-0";
    settles(&broker, "preflight", FindingCode::IndexCorrupt, step).unwrap();
    broker.follow(&broker.verdict());
    assert_eq!(fs::read(&index).unwrap(), original);
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
fn a_partition_that_no_plan_makes_loadable_gets_no_command() {
    let broker = Broker::sole();
    fs::rename(broker.file(PLAIN, 47, "log"), broker.path("data1/plain-0/47.log")).unwrap();
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "do_not_start");
    assert_eq!(broker.step(&verdict), None);
    assert_eq!(verdict["next_code"], "refused");
}

#[test]
fn nothing_is_repaired_while_another_process_holds_a_lock() {
    let broker = in_state(states::flip_bit);
    let _lock = hold_lock(&broker.path("data1"));
    let (summary, found) = check(&broker, "preflight", FindingCode::LockHeld);
    assert!(is_serious(&found));
    assert_eq!(broker.step(&summary), None);
    assert_eq!(summary["next_code"], "lock_held");
}
