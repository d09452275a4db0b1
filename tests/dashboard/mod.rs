//! The dashboard over a broker's files: the real event loop, check and planners, without a terminal.
//!
//! A report is private to the library, so these tests are compiled with its unit tests.

mod check;
mod event_loop;
mod fixtures;
mod flow;
mod forms;
mod overview;
mod recovery;
mod sampler;
mod screen_state;
mod screens;
mod segment_map;
mod session;
mod synthetic;

use self::synthetic::facts;
