//! The items that rustdoc shows keep their names. The examples in `src/lib.rs` use them as another crate would.
#![expect(unused_imports, reason = "the names only have to resolve")]

use krescue::cli::run;
use krescue::demo::{DemoError, DemoTree, write_crashed};
use krescue::engine::{
    Confirmed, DraftPlan, EngineError, JobEvent, JobHandle, JobId, JobOutcome, JobSpec, PlanHandle, PlanSpec,
    PlanStore, Progress, Reading, StoredPlan, Who, plan_undo, start_job, start_plan,
};
use krescue::log::{Damage, Finding, FindingCode, Severity};
use krescue::plan::{
    Class, HandOver, LogDirPlan, LossDecision, OnLoss, PartitionPlan, Quarantine, RecoveryPlan, Step, StepAction,
    Verdict,
};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, Position, Timestamp, TopicPartition};
