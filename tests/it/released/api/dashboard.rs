//! The public items of `krescue::dashboard` at commit `fc862af5`. Generated: do not edit.

use krescue::dashboard::{Opening, Show};
use krescue::ops::{Context};
use krescue::ops::broker::{Candidate};
use krescue::ops::recording::{Recording};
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
