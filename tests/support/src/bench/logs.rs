//! Writes the partitions that the benches of `recover` read, and resets them between runs.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use krescue::terms::Timestamp;
use krescue::testing::format::record_batch::encode_batch;

use crate::batch::plain_header;

/// The command that is measured.
pub const RECOVER: &str = "recover --hand-over verify --quarantine none --apply --yes-to-all";

pub fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

pub fn log_dir(folder: &Path) -> PathBuf {
    folder.join("data1")
}

/// Replaces the files of a partition dir, except its topic id, by segments of valid batches.
pub fn fill(dir: &Path, segments: usize, segment_bytes: usize, batch_bytes: usize) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.file_name().unwrap() != "partition.metadata" {
            fs::remove_file(path).unwrap();
        }
    }
    let batches = i64::try_from(segment_bytes / batch_bytes).unwrap();
    let mut noise: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut records = vec![0; batch_bytes - 61];
    for segment in 0..i64::try_from(segments).unwrap() {
        let base = segment * batches;
        let path = dir.join(format!("{base:020}.log"));
        let mut file = std::io::BufWriter::with_capacity(4 << 20, fs::File::create(path).unwrap());
        for offset in base..base + batches {
            for chunk in records.chunks_mut(8) {
                noise ^= noise << 13;
                noise ^= noise >> 7;
                noise ^= noise << 17;
                chunk.copy_from_slice(&noise.to_be_bytes()[..chunk.len()]);
            }
            let header = plain_header(offset, Timestamp(1_700_000_000_000 + offset), 1);
            file.write_all(&encode_batch(&header, &records)).unwrap();
        }
        file.flush().unwrap();
    }
}

/// Makes the next recovery read everything, from a cold cache if requested.
pub fn forget(folder: &Path, dirs: &[PathBuf], cold: bool) {
    for name in ["recovery-point-offset-checkpoint", ".kafka_cleanshutdown"] {
        let _ = fs::remove_file(log_dir(folder).join(name));
    }
    // An inode that was freed is not used again for a minute, and ext4 looks long for another.
    let mut asides = (0..).map(|round| folder.join(format!("forgotten-{round}")));
    let aside = asides.find(|aside| !aside.exists()).unwrap();
    fs::create_dir(&aside).unwrap();
    // The state dir holds the last scan. It is missing before the first run.
    let _ = fs::rename(folder.join("state"), aside.join("state"));
    let mut number = 0;
    for dir in dirs {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|extension| extension == "snapshot") {
                fs::rename(path, aside.join(number.to_string())).unwrap();
                number += 1;
            }
        }
    }
    // Other dirty pages would be charged to the program that syncs first. Sync twice: without a journal, ext4 flushes
    // the disk's cache before it writes its dirs and inodes.
    nix::unistd::sync();
    nix::unistd::sync();
    if cold {
        fs::write("/proc/sys/vm/drop_caches", "3").unwrap();
    }
}
