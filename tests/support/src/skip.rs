//! Reports a check that cannot run on this machine.

use std::io::Write as _;

/// Reports that the calling test, or a part of it, is skipped because the machine lacks `requirement`.
///
/// With `CI=true` the test fails instead.
#[track_caller]
pub fn skip(requirement: &str) {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    assert!(
        !std::env::var("CI").is_ok_and(|value| value == "true"),
        "{test} needs {requirement}, and with CI=true no test may be skipped"
    );
    // The test harness captures `eprintln!` and hides it for a test that passes. It does not capture this.
    let line = format!("SKIPPED {test}: needs {requirement}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
}
