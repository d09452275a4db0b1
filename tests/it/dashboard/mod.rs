//! The public state and screen, fed with released events and recordings: keys in, effects and screens out.
//!
//! These events carry no report. The tests in `tests/dashboard` run the real check.

mod cluster_volumes;
mod fixtures;
mod flow;
mod forms;
mod keys;
mod live;
mod mirror;
mod recovery;
mod replaying;
mod replicas;
mod screens;
mod segments;
mod session;
mod startup;
mod stuck_follower;
mod verdict;
mod version_rule;
mod volumes;

use krescue::app::{Effect, Event, update};

use crate::support::screen_text;
use crate::support::sweep;
