//! Log dirs that take a broker a while to recover, and the kernel's count of what its recovery threads have read.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use krescue::terms::Timestamp;
use krescue::testing::format::record_batch::encode_batch;

use super::broker::Broker;
use super::random::Random;
use super::source::now_ms;
use crate::batch::plain_header;

/// The size of a batch in a large partition, in bytes.
pub const BATCH: usize = 16 << 10;

/// The number and sizes of the partitions.
#[derive(Debug, Clone, Copy)]
pub struct Shape {
    pub logs: usize,
    /// One partition in this many has `bytes`; the others have one batch.
    pub every: usize,
    pub bytes: usize,
}

impl Shape {
    /// Ten partitions of 64 MiB among 150 small ones.
    pub const USUAL: Self = Self { logs: 160, every: 16, bytes: 64 << 20 };
}

/// The bytes that the recovery threads had read at a moment between `begin` and `end`, in ms since 1970.
#[derive(Debug, Clone, Copy)]
pub struct Sample {
    pub begin: i64,
    pub end: i64,
    pub bytes: u64,
}

/// Reads the counters of the recovery threads until they are gone.
pub fn sample(broker: &Broker) -> Vec<Sample> {
    let process = PathBuf::from(format!("/proc/{}", broker.process_id().unwrap()));
    let mut truth = Vec::new();
    // The bytes that other threads had read before; they read almost nothing meanwhile. The process total includes
    // threads that have exited.
    let mut others: Option<u64> = None;
    // A thread sets its name only once it runs. Reading all names at each sample would take a core from the startup.
    let mut other_names: BTreeMap<PathBuf, u32> = BTreeMap::new();
    loop {
        let begin = now_ms();
        let mut own = None;
        let tasks = fs::read_dir(process.join("task"));
        for entry in tasks.into_iter().flatten().flatten() {
            let seen = other_names.entry(entry.path()).or_default();
            if *seen > 20 {
                continue;
            }
            let name = fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
            if !name.starts_with("log-recovery-") {
                *seen += 1;
            } else if let Some(read) = bytes_read(&entry.path()) {
                *own.get_or_insert(0) += read;
            }
        }
        if own.is_some() || others.is_some() {
            let all = bytes_read(&process).unwrap();
            let others = *others.get_or_insert(all.saturating_sub(own.unwrap_or(0)));
            let end = now_ms();
            let bytes = all.saturating_sub(others);
            truth.push(Sample { begin, end, bytes });
        }
        if own.is_none() && !truth.is_empty() {
            return truth;
        }
        std::thread::sleep(Duration::from_millis(40));
    }
}

/// Returns what a process or thread has read.
fn bytes_read(of: &Path) -> Option<u64> {
    let io = fs::read_to_string(of.join("io")).ok()?;
    let read = io.lines().find_map(|line| line.strip_prefix("rchar: "));
    read?.parse().ok()
}

/// Writes logs of no topic into both log dirs; returns their bytes.
pub fn write_logs(node: &Path, shape: Shape) -> u64 {
    let mut random = Random::new(7);
    let mut large = Vec::with_capacity(shape.bytes);
    let mut index = Vec::new();
    let mut base = 0;
    while large.len() < shape.bytes {
        let batch = batch(base, &random.bytes(BATCH));
        if base > 0 {
            index.extend(u32::try_from(base).unwrap().to_be_bytes());
            index.extend(u32::try_from(large.len()).unwrap().to_be_bytes());
        }
        large.extend(batch);
        base += 1;
    }
    let small = batch(0, &random.bytes(500));
    let dirs = ["data1", "data2"];
    let mut total = 0;
    for at in 0..shape.logs {
        // The second dir has less, so that one of them is the slowest.
        let dir = node.join(dirs[usize::from(at % 3 == 2)]).join(format!("bulk-{at}"));
        fs::create_dir(&dir).unwrap();
        let file = |ending: &str| dir.join(format!("{:020}.{ending}", 0));
        let is_large = at % shape.every == 0;
        let log = if is_large { &large } else { &small };
        fs::write(file("log"), log).unwrap();
        fs::write(file("index"), if is_large { &index[..] } else { &[] }).unwrap();
        fs::write(file("timeindex"), []).unwrap();
        total += log.len() as u64;
    }
    total
}

pub fn batch(base: i64, records: &[u8]) -> Vec<u8> {
    let header = plain_header(base, Timestamp(base), 1);
    encode_batch(&header, records)
}
