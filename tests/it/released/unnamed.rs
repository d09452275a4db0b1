//! Pins the types that have no public path but that a public field or result hands out. `api` writes `_` for them.
#![expect(dead_code, reason = "the pins only have to compile")]

use std::fmt::Debug;

use krescue::app::state::World;
use krescue::engine::CleanupDraft;
use krescue::ops::admin::{LiveApply, MoveEnd};
use krescue::plan::ReplicaSize;
use krescue::terms::Timestamp;

use super::pins::Auto;

fn is_data(_: &(impl Auto + Clone + Debug + Eq)) {}

fn is_plain_data(_: &(impl Auto + Copy + Debug + Default + Eq)) {}

fn cluster_health(world: &World) {
    is_plain_data(&world.health);
}

fn startup_needs(draft: &CleanupDraft) {
    is_plain_data(&draft.boot);
    has_type!(&draft.boot.free, u64);
    has_type!(&draft.boot.reads, u64);
}

async fn apply_result(apply: &LiveApply<'_>, end: MoveEnd<'_>) {
    let result = apply.run(end).await.unwrap();
    is_data(&result);
    has_type!(&result.lines, Vec<String>);
    has_type!(&result.left, Vec<String>);
    has_type!(&result.at, Timestamp);
    has_type!(&result.before, Vec<ReplicaSize>);
}
