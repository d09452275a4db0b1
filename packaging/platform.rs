//! The build script. It stops a build for another system than Linux, before anything else is compiled.
#![expect(clippy::print_stdout, reason = "cargo reads the output of a build script")]

fn main() {
    println!("cargo::rerun-if-changed=packaging/platform.rs");
    if std::env::var("CARGO_CFG_TARGET_OS").as_deref() != Ok("linux") {
        println!("cargo::error=krescue runs only on Linux, so build it with Docker as docs/install.md describes.");
    }
}
