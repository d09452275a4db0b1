//! The public items of `krescue::demo` at commit `b715774f`. Generated: do not edit.

use krescue::demo::{DemoError, DemoMirror, DemoTree, FullDisk, FullVolume, LargeSpec};
use krescue::disk::{UnpackError};
use krescue::terms::{KafkaVersion, Timestamp};
use std::fmt::{Debug, Display};
use std::io::{Read};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool};

use crate::released::pins::Auto;

items!(krescue: demo);
items!(krescue::demo: DemoError, DemoMirror, DemoTree, FullDisk, FullVolume, LargeSpec, boot_recording,
    cluster_recording, write_broker, write_crashed, write_full_disk, write_large, write_mirror, write_retention);

variants!(DemoError { Unpack { 0: UnpackError }, Io { path: PathBuf, source: std::io::Error }, Missing { 0: &'static str
    }, NoSpace { path: PathBuf, needed: u64, free: u64 }, Cancelled });
implements!(DemoError: Debug + Display + std::error::Error + From<UnpackError> + Send + Sync + Unpin);

fields!(DemoMirror { tree: DemoTree, mm2: PathBuf, clusters: Vec<(String, Vec<PathBuf>)> });
implements!(DemoMirror: Auto + Clone + Debug + Eq + PartialEq);

fields!(DemoTree { config: PathBuf, log_dirs: Vec<PathBuf>, kafka_version: KafkaVersion, now: Timestamp });
implements!(DemoTree: Auto + Clone + Debug + Eq + PartialEq);

fields!(FullDisk { tree: DemoTree, volume: FullVolume });
implements!(FullDisk: Auto + Debug);

variants!(FullVolume { Own { 0: PathBuf }, Limited { 0: String } });
implements!(FullVolume: Auto + Debug);
signature!(FullVolume::keep => fn(FullVolume));
signature!(FullVolume::limit => fn(&FullVolume) -> Option<String>);

fields!(where['a] LargeSpec<'a> { size: u64, cancel: &'a AtomicBool });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for LargeSpec<'a> {});

compiles!(fn pin() -> impl Read { krescue::demo::boot_recording() });

compiles!(fn pin() -> impl Read { krescue::demo::cluster_recording() });

signature!(krescue::demo::write_broker => fn(&Path) -> Result<DemoTree, DemoError>);

signature!(krescue::demo::write_crashed => fn(&Path) -> Result<DemoTree, DemoError>);

signature!(krescue::demo::write_full_disk => fn(&Path) -> Result<FullDisk, DemoError>);

signature!(krescue::demo::write_large => fn(&Path, LargeSpec<'_>, &mut dyn FnMut(u64, u64)) -> Result<DemoTree,
    DemoError>);

signature!(krescue::demo::write_mirror => fn(&Path) -> Result<DemoMirror, DemoError>);

signature!(krescue::demo::write_retention => fn(&Path) -> Result<DemoTree, DemoError>);
