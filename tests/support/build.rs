//! Gives the library the paths that cargo gives only to krescue's own tests. `tests/it/harness` compares the two.

use std::env;
use std::path::{Path, PathBuf};

fn main() -> Result<(), &'static str> {
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let build_dir = out_dir.ancestors().find(|dir| dir.ends_with("build"));
    let profile_dir = build_dir.and_then(Path::parent).ok_or("OUT_DIR is not below TARGET/PROFILE/build")?;
    let package_dir = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").ok_or("CARGO_MANIFEST_DIR is not set")?);
    let repository = package_dir.ancestors().nth(2).ok_or("this package is not in tests/support")?;

    println!("cargo::rustc-env=BINARY={}", profile_dir.join("krescue").display());
    println!("cargo::rustc-env=TARGET_TMPDIR={}", profile_dir.with_file_name("tmp").display());
    println!("cargo::rustc-env=REPOSITORY={}", repository.display());
    // A copy of the target dir must not keep the paths of the original.
    println!("cargo::rerun-if-env-changed=CARGO_TARGET_DIR");
    Ok(())
}
