//! `krescue status` without options against the same command with `--config`, for a stopped broker whose tarball is in
//! the working directory. The difference is the search of this host. The goal is under 1 s.
//!
//! `cargo bench --bench discovery`. The host must have no other broker. The bench prints medians and asserts no time.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a bench prints, and fails by panicking")]

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const ROUNDS: usize = 9;

fn main() {
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path();
    let write = |path: &str, text: &str| {
        fs::create_dir_all(home.join(path).parent().unwrap()).unwrap();
        fs::write(home.join(path), text).unwrap();
    };
    let config = "kafka/config/server.properties";
    write(config, &format!("broker.id=1\nlog.dirs={}/data\n", home.display()));
    write("kafka/libs/kafka_2.13-3.9.1.jar", "");
    write("data/meta.properties", "version=0\nbroker.id=1\n");
    let given = median(home, &["--config", config], config);
    let found = median(home, &[], config);
    fs::remove_dir_all(home.join("kafka")).unwrap();
    let nothing = median(home, &[], "broker_not_found");
    for (name, time) in [("found by its installation", found), ("every step, and no broker", nothing)] {
        let ratio = time.as_secs_f64() / given.as_secs_f64();
        println!("{name}: {time:.1?}; with --config {given:.1?}; x {ratio:.1}");
    }
}

/// Returns the median time of `status`, whose output must contain `expected`.
fn median(home: &Path, options: &[&str], expected: &str) -> Duration {
    let mut times = [(); ROUNDS].map(|()| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.args(options).args(["status", "--json"]);
        command.current_dir(home).env("XDG_STATE_HOME", home);
        let begin = Instant::now();
        let output = command.output().unwrap();
        let time = begin.elapsed();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(text.contains(expected), "{text}");
        time
    });
    times.sort();
    times[ROUNDS / 2]
}
