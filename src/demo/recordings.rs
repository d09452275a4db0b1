//! Recordings of real brokers.

use std::io::Read;

/// A recording of a 4.4.0 broker with two log dirs that recovers some GiB, as `watch --record` made it.
const STARTUP: &[u8] = include_bytes!("../../demo-data/boot.jsonl.zst");

/// A recording of three 4.4.0 brokers, one of which stops, as `--record` made it on that broker's host.
const CLUSTER: &[u8] = include_bytes!("../../demo-data/cluster.jsonl.zst");

/// Returns the recording of a real broker startup.
pub fn startup_recording() -> impl Read {
    decompress(STARTUP)
}

/// Returns the recording of a real cluster in which a follower falls behind and catches up.
pub fn cluster_recording() -> impl Read {
    decompress(CLUSTER)
}

fn decompress(compressed: &'static [u8]) -> Box<dyn Read> {
    // The embedded data is always valid. If it were not, the caller would report the empty recording.
    match zstd::Decoder::with_buffer(compressed) {
        Ok(decoder) => Box::new(decoder),
        Err(_) => Box::new(std::io::empty()),
    }
}
