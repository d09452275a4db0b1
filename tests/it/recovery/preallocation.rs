//! Logs with preallocated segments and indexes.

use krescue::log::FindingCode;
use krescue::plan::{OnLoss, StepAction, Verdict};
use krescue::terms::{Offset, Position};
use krescue::testing::plan::{RecoveryConfig, RecoveryInputs, StopState};
use test_support::fixture::{SEGMENT, segment};
use test_support::memory_t4::{bytes_of, codes, inputs, log_name, run, t4};

fn preallocated(recovery_point: i64) -> RecoveryInputs {
    RecoveryInputs {
        config: RecoveryConfig { preallocate: true, segment_bytes: 1 << 20, ..RecoveryConfig::default() },
        ..inputs(recovery_point)
    }
}

#[test]
fn a_preallocated_zero_tail_is_neither_torn_nor_corrupt() {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(3000)).resize(1 << 20, 0);
    let plan = dir.plan(&preallocated(3000));
    assert_eq!(plan.verdict, Verdict::Recover);
    assert_eq!(codes(&plan), [FindingCode::PreallocatedTail]);
    assert_eq!(plan.findings[0].lost_bytes, 0);
    let after = run(&dir, &plan);
    assert_eq!(after.files[&log_name(3000)].as_ref().unwrap().len(), SEGMENT);
}

/// If the startup deletes a whole preallocated log, it creates the new segment as a sparse file of full size.
#[test]
fn a_new_segment_is_preallocated() {
    let dir = t4();
    let inputs =
        RecoveryInputs { log_start_offset: Some(Offset(5000)), on_loss: OnLoss::LikeKafka, ..preallocated(3000) };
    let plan = dir.plan(&inputs);
    let new = plan.steps.iter().find(|step| step.file == log_name(5000));
    assert_eq!(new.map(|step| &step.action), Some(&StepAction::Allocate { len: 1 << 20, replaces: None }));
    let after = run(&dir, &plan);
    assert_eq!(after.files[&log_name(5000)], Some(vec![0; 1 << 20]));
}

/// The marker was synced, but the trim of a preallocated file was not. Kafka reads into the zeros and fails to start.
#[test]
fn a_zero_tail_under_a_clean_marker_is_reported_with_its_effect_and_fix() {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(3000)).resize(1 << 20, 0);
    for preallocate in [true, false] {
        let mut inputs =
            RecoveryInputs { stop: StopState::Clean, recovery_point: Some(Offset(4000)), ..preallocated(4000) };
        inputs.config.preallocate = preallocate;
        let plan = dir.plan(&inputs);
        assert!(matches!(&plan.verdict, Verdict::Refused { cause } if cause.contains("size 0")));
        assert!(plan.steps.is_empty());
        let zeros = &plan.findings[0];
        assert_eq!(zeros.code, FindingCode::ZeroTail);
        assert_eq!(zeros.position, Some(Position(SEGMENT as u64)));
        assert_eq!(zeros.lost_bytes, 0);
        for told in ["911 KiB of zeros", "offset 4000", "preallocate", "KAFKA-21000"] {
            assert!(zeros.text.contains(told), "{told}: {}", zeros.text);
        }
        assert!(zeros.next.contains("krescue recover --distrust-marker --apply"), "{}", zeros.next);
        // The suggested fix loses no record.
        inputs.stop = StopState::Unclean;
        let plan = dir.plan(&inputs);
        assert_eq!(plan.log_end_offset, Some(Offset(4000)));
        let after = run(&dir, &plan);
        assert_eq!(after.files[&log_name(3000)].as_deref(), Some(segment(3000).as_slice()));
    }
}

/// Garbage after the last batch is not a zero-filled tail, so trimming it is not known to be lossless.
#[test]
fn a_bad_batch_under_a_clean_marker_is_no_nul_tail() {
    let mut dir = t4();
    let log = bytes_of(&mut dir, &log_name(3000));
    log.resize(SEGMENT + 4096, 0);
    log[SEGMENT + 4000] = 1;
    let inputs = RecoveryInputs { stop: StopState::Clean, ..inputs(4000) };
    let plan = dir.plan(&inputs);
    assert!(matches!(plan.verdict, Verdict::Refused { .. }));
    assert_eq!(codes(&plan), [FindingCode::Refused]);
}

#[test]
fn indexes_that_startup_always_rebuilds_are_trimmed_without_intermediate_syncs() {
    let mut dir = t4();
    for suffix in ["index", "timeindex"] {
        bytes_of(&mut dir, &format!("{:020}.{suffix}", 3000)).resize(2400, 0);
    }
    let plan = dir.plan(&inputs(3000));
    let mut stages = plan.steps.chunk_by(|_, next| !next.after_sync);
    let names: Vec<_> = stages.next_back().unwrap().iter().map(|step| step.file.trim_start_matches('0')).collect();
    assert_eq!(names, ["3000.timeindex", "3000.index", "4000.snapshot"]);
}
