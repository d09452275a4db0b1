//! `watch` reports the error that ended a startup, and what to do about a damaged metadata log.

use std::fs;
use std::io::Write as _;
use std::process::Stdio;

use krescue::testing::observe::server_log::{LoggedStartups, ServerLogReader, StartupEnd};
use test_support::golden_archive::unpack;
use test_support::program::{RunOutput, program, run_output};

use crate::input::server_log::logs;

const BEGIN: &str = "INFO Registered kafka:type=kafka.Log4jController MBean (kafka.utils.Log4jControllerRegistration$)";
const LOADING: &str = "INFO Loading logs from log dirs ArrayBuffer(/data) (kafka.log.LogManager)";
const STARTED: &str = "INFO [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)";
const UNKNOWN_ERROR: &str = "ERROR The plugin failed (com.example.Plugin)";
const UNKNOWN_EXCEPTION: &str = "com.example.PluginException: license expired";

/// Returns the log of a real startup with a damaged metadata log.
fn damaged(name: &str) -> String {
    let packed = include_bytes!("../../golden/server-logs/metadata-damage.tar.zst");
    String::from_utf8(unpack(packed).remove(&format!("{name}.log")).unwrap()).unwrap()
}

/// Returns a log that starts a process. Lines that begin with a level get a time, `step` seconds apart.
fn log_with_step(step: usize, lines: &[&str]) -> String {
    let line = |(number, line): (usize, &&str)| {
        let minutes = number * step / 60;
        let seconds = number * step % 60;
        if ["INFO ", "ERROR ", "FATAL "].iter().any(|level| line.starts_with(level)) {
            format!("[2026-12-20 09:{minutes:02}:{seconds:02},000] {line}\n")
        } else {
            format!("{line}\n")
        }
    };
    [BEGIN].iter().chain(lines).enumerate().map(line).collect()
}

fn log(lines: &[&str]) -> String {
    log_with_step(1, lines)
}

pub(super) fn watch_with(log: impl AsRef<[u8]>, arguments: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("server.log");
    fs::write(&path, log).unwrap();
    let mut command = program(home.path());
    command.args(["watch", "--log", "-"]).args(arguments);
    run_output(command.stdin(fs::File::open(path).unwrap()).output().unwrap())
}

/// Returns the text and the next step of the summary.
pub(super) fn outcome(log: impl AsRef<[u8]>, exit: i32) -> (String, String) {
    let summary = watch_with(log, &["--json"]).exits(exit).summary();
    let field = |name: &str| summary[name].as_str().unwrap_or_default().to_owned();
    (field("text"), field("next"))
}

/// Returns the outcome code of a startup that did not succeed.
fn failure_code(log: impl AsRef<[u8]>) -> serde_json::Value {
    watch_with(log, &["--json"]).exits(1).summary()["outcome"].clone()
}

#[test]
#[ignore = "slow"]
fn no_real_fatal_error_is_reported_as_a_kill() {
    let fatal: Vec<_> = logs().iter().filter(|(name, _)| name.contains("-fatal-")).collect();
    assert!(fatal.len() > 30);
    for (name, bytes) in fatal {
        let summary = watch_with(bytes, &["--json"]).exits(1).summary();
        assert_eq!(summary["outcome"], "failed", "{name}: {summary}");
        let text = summary["text"].as_str().unwrap();
        assert!(text.contains("Exception") || text.contains("Error:"), "{name}: {text}");
        assert!(!text.contains("NotControllerException"), "{name}: {text}");
    }
}

#[test]
fn a_log_that_breaks_off_after_an_error_names_that_error() {
    let (text, next) = outcome(&logs()["4.4.0-fatal-mmap.log"], 1);
    assert!(text.contains("java.io.IOException: Map failed"), "{text}");
    assert!(next.contains("vm.max_map_count"), "{next}");
}

#[test]
fn a_failed_rethrow_does_not_hide_the_original_error() {
    let (text, _) = outcome(&logs()["4.4.0-fatal-oom.log"], 1);
    assert!(text.ends_with("OutOfMemoryError: Java heap space"), "{text}");
    assert!(!text.contains("ClassCastException"), "{text}");
}

#[test]
fn a_fatal_error_of_another_distribution_names_the_setting() {
    let (text, next) = outcome(
        log(&[
            "ERROR Fatal error during SupportedServerStartable startup. Prepare to shutdown (io.confluent.support.metrics.SupportedKafka)",
            "org.apache.kafka.common.config.ConfigException: Invalid value 3.145728e+07 for configuration message.max.bytes: Not a number of type INT",
        ]),
        1,
    );
    assert!(text.contains("message.max.bytes"), "{text}");
    assert!(next.contains("server.properties"), "{next}");
}

#[test]
fn an_unknown_error_is_reported_without_a_next_step() {
    let (text, next) = outcome(log(&[UNKNOWN_ERROR, UNKNOWN_EXCEPTION]), 1);
    assert!(text.contains(UNKNOWN_EXCEPTION), "{text}");
    assert_eq!(next, "");
}

#[test]
fn the_root_cause_is_reported_and_selects_the_next_step() {
    let (text, next) = outcome(
        log(&[
            "FATAL Startup failed (com.example.Server)",
            "org.apache.kafka.common.KafkaException: Failed to load the keystore",
            "\tat com.example.Server.start(Server.java:1)",
            "Caused by: java.nio.file.AccessDeniedException: /etc/kafka/keystore.p12",
        ]),
        1,
    );
    assert!(text.contains("keystore; caused by: java.nio.file.AccessDeniedException"), "{text}");
    assert!(next.contains("cannot access that file"), "{next}");
}

#[test]
fn an_uncaught_exception_in_the_main_thread_is_fatal() {
    let line = "Exception in thread \"main\" java.lang.NoClassDefFoundError: com/example/Plugin";
    let (text, _) = outcome(log(&[line]), 1);
    assert_eq!(text, format!("the startup failed: {line}"));
}

#[test]
fn an_unrelated_earlier_error_does_not_replace_the_fatal_one() {
    let (text, next) = outcome(
        log(&[
            UNKNOWN_ERROR,
            "java.io.IOException: Permission denied",
            "ERROR Exiting Kafka due to fatal exception (kafka.Kafka$)",
            "java.net.BindException: Address already in use",
        ]),
        1,
    );
    assert!(text.starts_with("the startup failed: Exiting Kafka"), "{text}");
    assert!(next.contains("the port is taken"), "{next}");
}

#[test]
fn the_errors_of_a_healthy_startup_are_not_a_cause() {
    // This real log has a controller error and ends before the startup does.
    assert_eq!(failure_code(&logs()["3.9.1-stray-topic-id.log"]), "killed");
}

#[test]
fn an_error_about_one_peer_is_not_a_cause() {
    let code = failure_code(log(&[
        "ERROR [ReplicaFetcher replicaId=1, leaderId=2, fetcherId=0] Error for partition t-0 at offset 5 (kafka.server.ReplicaFetcherThread)",
        "org.apache.kafka.common.errors.UnknownServerException: try again",
    ]));
    assert_eq!(code, "killed");
}

#[test]
fn an_error_before_the_next_phase_is_not_a_cause() {
    let code = failure_code(log(&[UNKNOWN_ERROR, UNKNOWN_EXCEPTION, LOADING]));
    assert_eq!(code, "killed");
}

#[test]
fn an_error_long_before_the_log_ends_is_not_a_cause() {
    let progress = "INFO Recovering 9 logs from /data since no clean shutdown file was found (kafka.log.LogManager)";
    let code = failure_code(log_with_step(120, &[LOADING, UNKNOWN_ERROR, progress]));
    assert_eq!(code, "killed");
}

#[test]
fn a_fatal_error_after_the_start_is_a_failure() {
    let (text, next) = outcome(
        log(&[
            STARTED,
            "ERROR Encountered fatal fault: caught exception (org.apache.kafka.server.fault.ProcessTerminatingFaultHandler)",
            "java.io.IOException: No space left on device",
        ]),
        1,
    );
    assert!(text.starts_with("the broker started and then died"), "{text}");
    assert!(next.contains("a volume is full"), "{next}");
}

#[test]
fn a_crash_loop_names_the_error_instead_of_a_kill() {
    let ran = watch_with(log(&[UNKNOWN_ERROR, UNKNOWN_EXCEPTION]).repeat(3), &["--json"]).exits(1);
    let progress = ran.kind("progress").pop().unwrap();
    let text = progress["crash_loop"].as_str().unwrap();
    assert!(text.contains("each with an error"), "{text}");
    assert!(text.contains(UNKNOWN_EXCEPTION), "{text}");
}

#[test]
fn a_diverged_metadata_log_gets_a_next_step() {
    let (_, next) = outcome(
        log(&[
            "ERROR Encountered fatal fault: Unexpected error in raft IO thread (org.apache.kafka.server.fault.ProcessTerminatingFaultHandler)",
            "kafka.common.UnexpectedAppendOffsetException: Unexpected offset in append to __cluster_metadata-0. First offset 5 is less than the next offset 7.",
        ]),
        1,
    );
    assert!(next.contains("krescue metadata repair --refetch"), "{next}");
    assert!(next.contains("Never empty the log of the only controller"), "{next}");
}

#[test]
fn a_hang_after_a_bad_snapshot_is_reported_with_its_first_error() {
    for version in ["3.9.1", "4.4.0"] {
        for (damage, exception) in
            [("truncated", "that broker was not registered"), ("empty", "NoSuchElementException")]
        {
            let (text, next) = outcome(damaged(&format!("{version}-broker-only-snapshot-{damage}")), 1);
            assert!(text.starts_with("the startup hangs"), "{text}");
            assert!(text.contains(exception), "{text}");
            assert!(next.contains("krescue metadata check"), "{next}");
        }
    }
}

#[test]
fn watch_ends_on_a_hang_although_the_log_stays_open() {
    let home = tempfile::tempdir().unwrap();
    let mut command = program(home.path());
    command.args(["watch", "--log", "-", "--json"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(damaged("3.9.1-broker-only-snapshot-empty").as_bytes()).unwrap();
    let summary = run_output(child.wait_with_output().unwrap()).exits(1).summary();
    assert_eq!(summary["outcome"], "hung");
    drop(input);
}

#[test]
fn a_signal_that_ends_a_hang_is_not_the_cause() {
    let signal = "[2026-12-26 07:10:00,000] INFO Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.LoggingSignalHandler)\n";
    let text = damaged("4.4.0-broker-only-snapshot-empty") + signal;
    let mut boots = LoggedStartups::default();
    ServerLogReader::new().feed(text.as_bytes(), |event| boots.add_event(event));
    let end = &boots.last().unwrap().end;
    assert!(matches!(end, Some(StartupEnd::Died { cause }) if cause.contains("hangs")), "{end:?}");
}

#[test]
fn a_bad_snapshot_on_the_only_voter_gets_a_next_step() {
    let (text, next) = outcome(damaged("4.4.0-only-voter-snapshot-truncated"), 1);
    assert!(text.contains("NullPointerException"), "{text}");
    assert!(next.contains("__cluster_metadata-0"), "{next}");
}

#[test]
fn a_broker_that_starts_with_incomplete_metadata_has_one_finding_for_it() {
    let ran = watch_with(damaged("3.9.1-broker-only-segment-missing"), &["--json"]).exits(3);
    let mut findings = ran.kind("finding");
    findings.retain(|finding| finding["code"] == "metadata_not_applied");
    assert_eq!(findings.len(), 1);
    assert_eq!(findings[0]["severity"], "loss");
}

#[test]
fn a_lost_metadata_log_is_reported_through_its_stray_partitions() {
    let ran = watch_with(damaged("4.4.0-only-voter-dir-lost"), &["--json"]).exits(3);
    assert_eq!(ran.summary()["losses"], 33);
}

#[test]
fn a_truncation_that_a_broker_fetches_again_is_no_loss() {
    for version in ["3.9.1", "4.4.0"] {
        let log = damaged(&format!("{version}-broker-only-segment-corrupt"));
        let ran = watch_with(log, &["--json"]).exits(0);
        let cut = ran.finding("cut");
        assert_eq!(cut["partition"], "__cluster_metadata-0");
        assert!(cut["text"].as_str().unwrap().contains("fetches"), "{cut}");
    }
}

#[test]
fn a_truncation_on_the_only_voter_says_at_once_to_kill_the_node() {
    let ran = watch_with(damaged("4.4.0-only-voter-segment-corrupt"), &[]).exits(3);
    let advice = ran.out.find("Kill the node now").unwrap();
    assert!(advice < ran.out.find("-stray").unwrap(), "{}", ran.out);
}

#[test]
fn a_truncation_is_a_loss_while_the_voters_are_unknown() {
    let log = damaged("4.4.0-broker-only-segment-corrupt");
    let (before_voters, _) = log.split_once("Starting voters are").unwrap();
    let ran = watch_with(before_voters, &["--json"]).exits(1);
    assert_eq!(ran.finding("segments_deleted")["severity"], "loss");
}
