//! Another program that takes every byte which becomes free on a volume.
//!
//! A failed startup can free space by emptying a segment. Without this, the restart loop would end by chance.

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(in crate::drills) struct Spill {
    enabled: Sender<()>,
    thread: JoinHandle<()>,
}

impl Spill {
    /// Appends to `path`, which must exist, until it is ended.
    pub(super) fn start(path: PathBuf) -> Self {
        let (enabled, switch) = channel();
        let thread = std::thread::spawn(move || {
            let mut file = File::options().append(true).open(path).unwrap();
            while switch.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                while file.write_all(&[1; 1024]).is_ok() {}
            }
        });
        Self { enabled, thread }
    }

    pub(in crate::drills) fn end(self) {
        drop(self.enabled);
        self.thread.join().unwrap();
    }
}
