//! Tests the projection of a volume, on single cases and on 1,000 simulated hosts.
#![expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the model computes with real numbers"
)]

mod cases;
mod host;
mod observer;
mod simulation;
