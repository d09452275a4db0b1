//! Pins the public items of commit `b715774f`. The build fails if one is lost, changes its signature or grows.
//!
//! `../generator/main.py` writes this folder. Do not edit it: an error here is a break in the library.
#![allow(
    unused,
    unused_qualifications,
    clippy::all,
    clippy::pedantic,
    reason = "the pins repeat the library's signatures and only have to compile"
)]

#[rustfmt::skip]
mod app;
#[rustfmt::skip]
mod cli;
#[rustfmt::skip]
mod client;
#[rustfmt::skip]
mod cluster;
#[cfg(feature = "tui")]
#[rustfmt::skip]
mod dashboard;
#[rustfmt::skip]
mod demo;
#[rustfmt::skip]
mod disk;
#[rustfmt::skip]
mod engine;
#[rustfmt::skip]
mod format;
#[rustfmt::skip]
mod log;
#[rustfmt::skip]
mod mirror;
#[rustfmt::skip]
mod observe;
#[rustfmt::skip]
mod ops;
#[rustfmt::skip]
mod plan;
#[rustfmt::skip]
mod present;
#[rustfmt::skip]
mod settings;
#[rustfmt::skip]
mod terms;
#[cfg(feature = "tui")]
#[rustfmt::skip]
mod tui;
