//! Tests the projection of a volume and the route from a full one, on single cases and on 1,000 simulated ones each.
#![expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the model computes with real numbers"
)]

mod actions;
mod adviser;
mod cases;
mod cluster;
mod confirmations;
mod consent;
mod host;
mod incidents;
mod judge;
mod least_loss;
mod log;
mod observer;
mod random;
mod routes;
mod simulation;
mod steps;
mod view;
