//! The public items of `krescue::dashboard` at commit `b715774f`. Generated: do not edit.

use krescue::cli::{Context, Recording};
use krescue::cli::target::{Candidate};
use krescue::dashboard::{Opening, Show};
use krescue::tui::{Appearance};
use std::fmt::{Debug};
use std::path::{PathBuf};

use crate::released::pins::Auto;

items!(krescue: dashboard);
items!(krescue::dashboard: Opening, Show, run);

fields!(Opening { context: Context, candidates: Vec<Candidate>, notes: Vec<String>, look: Appearance, remote: bool,
    show: Show });
implements!(Opening: Auto + Debug);

variants!(Show { Host, Mirror, AndRecord { 0: PathBuf }, Recording { recording: Recording, speed: u32 } });
implements!(Show: Auto + Debug);

signature!(krescue::dashboard::run => fn(Opening) -> std::io::Result<Option<String>>);
