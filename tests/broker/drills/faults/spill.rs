//! Another program that writes to a file on a broker's volume.

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::Scene;
use super::volume::SIZE;
use crate::drills::moments::truth::Cause;

const INTERVAL: Duration = Duration::from_millis(5);
const CHUNK: [u8; 1024] = [1; 1024];
/// A growing file would fill an empty volume in this time.
const SECONDS_TO_FILL: u64 = 240;

#[derive(Debug)]
pub(in crate::drills) struct Spill {
    enabled: Sender<()>,
    thread: JoinHandle<()>,
}

impl Spill {
    /// Takes every byte that becomes free, for the existing file `path`.
    ///
    /// A failed startup can free space by emptying a segment. Without this, the restart loop would end by chance.
    pub(super) fn start(path: PathBuf) -> Self {
        Self::at_rate(path, u64::MAX)
    }

    fn at_rate(path: PathBuf, bytes_per_second: u64) -> Self {
        let (enabled, switch) = channel();
        let thread = std::thread::spawn(move || {
            let mut file = File::options().append(true).open(path).unwrap();
            let begin = Instant::now();
            let mut written = 0;
            while switch.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let due = u128::from(bytes_per_second) * begin.elapsed().as_millis() / 1000;
                while written < due && file.write_all(&CHUNK).is_ok() {
                    written += CHUNK.len() as u128;
                }
            }
        });
        Self { enabled, thread }
    }

    pub(in crate::drills) fn end(self) {
        drop(self.enabled);
        self.thread.join().unwrap();
    }
}

impl Scene {
    /// Lets a file grow on the victim's small volume, until a step names that file.
    pub(super) fn grow_a_file(&mut self) {
        const NAME: &str = "export.out";
        let path = self.volumes[&self.victim].mount_point.join(NAME);
        File::create(&path).unwrap();
        let spill = Spill::at_rate(path.clone(), SIZE / SECONDS_TO_FILL);
        // The first seconds look like any short burst, which must raise no alarm.
        self.cluster.wait_until("the file has grown", |_| path.metadata().unwrap().len() > SIZE / 16);
        self.record(self.victim, Cause::OtherFiles, &format!("{NAME} grows"));
        self.goals.required_advice.push("no_space");
        self.on_advice(&["no_space"], |scene| {
            assert!(scene.advice.contains(NAME), "{}", scene.advice);
            spill.end();
        });
    }
}
