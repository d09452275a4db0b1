//! Compiles the libraries that tests preload into krescue.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use crate::REPOSITORY;

/// The folder of the compiled libraries. `LD_PRELOAD` has only their names, because it cannot hold a path with a space.
pub const LIBRARY_DIR: &str = concat!(env!("TARGET_TMPDIR"), "/preload");

/// The source of the library that makes calls fail.
pub const FAILING_LIBC: &str = "failing_libc.rs";

/// Returns the file name of the library for `source`, a file in `tests/support/preload`. Each version is compiled once.
pub fn library(source: &str) -> String {
    let source = Path::new(REPOSITORY).join("tests/support/preload").join(source);
    let checksum = crc32c::crc32c(&fs::read(&source).unwrap());
    let name = format!("{}-{checksum:08x}.so", source.file_stem().unwrap().display());
    let path = Path::new(LIBRARY_DIR).join(&name);
    if !path.exists() {
        compile(&source, &path);
    }
    name
}

fn compile(source: &Path, library: &Path) {
    fs::create_dir_all(LIBRARY_DIR).unwrap();
    // Other threads and other test processes may need the library at the same time.
    let lock = File::create(Path::new(LIBRARY_DIR).join("lock")).unwrap();
    lock.lock().unwrap();
    if !library.exists() {
        let partial = library.with_extension("partial");
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", "--crate-type=cdylib", "-O", "-Cpanic=abort", "-Cstrip=symbols", "-o"]);
        let output = rustc.arg(&partial).arg(source).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        fs::rename(partial, library).unwrap();
    }
    lock.unlock().unwrap();
}
