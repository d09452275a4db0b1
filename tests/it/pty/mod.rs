//! The real program in a pseudo-terminal, driven by keys and read from its screen.

mod actions;
mod auto_refresh;
mod colon_commands;
mod crash_cost;
mod default_demo;
mod demos;
mod front_ends;
mod hang_up;
mod kafka_log;
mod leaders;
mod live_panes;
mod long_results;
mod mirror;
mod mouse;
mod next_step;
mod one_number;
mod records;
mod retention;
mod route;
mod service;
mod startup;
mod tasks;
mod terminal;
mod verdict;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use krescue::testing::engine::{JobState, list_jobs};

use crate::cli::preflight_stop::{broker, install_unit};
use crate::cli::watch::{BEGUN, STARTED, say};
use nix::sys::signal::Signal;
use portable_pty::CommandBuilder;
use test_support::apply::contents;
use test_support::fake_broker::FakeBroker;
use test_support::fixture::Tree;
use test_support::jobs::{StartedJob, halt_job};
use test_support::namespace::{alone, inside};
use test_support::program::{open_terminal, program, run};
use test_support::terminal::{TIMEOUT, Terminal, confirm};
use test_support::test_host::for_terminal;
use test_support::watch::Watch;

/// Opens the dashboard over the broker of `home`.
fn dashboard_of(home: &Path, more: &[&str]) -> Terminal {
    let config = home.join("server.properties");
    let client = test_support::fake_broker::unreachable_cluster(home);
    let words = ["--config", config.to_str().unwrap(), "--command-config", &client];
    open_terminal(&[&words, more].concat(), home, (117, 32))
}
