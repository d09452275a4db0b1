//! Compiles a library that a test preloads into krescue or Kafka.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use super::kafka::{run, target};

/// Returns the library with the Rust code `source`, which is cached by content.
pub fn library(name: &str, source: &str) -> PathBuf {
    let folder = target().join("kafka/preload");
    fs::create_dir_all(&folder).unwrap();
    let library = folder.join(format!("{name}-{:08x}.so", crc32c::crc32c(source.as_bytes())));
    if !library.exists() {
        let scratch = tempfile::tempdir_in(folder).unwrap();
        let [file, built] = ["library.rs", "library.so"].map(|file_name| scratch.path().join(file_name));
        fs::write(&file, source).unwrap();
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", "--crate-type=cdylib", "-O", "-o"]);
        run(rustc.args([&built, &file]), &format!("compiling the library {name}"));
        fs::rename(built, &library).unwrap();
    }
    library
}
