//! Checks for the tools that a machine with only Rust may lack.

use std::process::Command;

use super::skip::skip;
use super::test_host::isolated;

/// Returns whether the command `words` succeeds, and reports a skip if it does not.
pub fn can_run(words: &[&str]) -> bool {
    succeeds(Command::new(words[0]).args(&words[1..]), words[0])
}

/// Returns whether `strace` works on the test's host, and reports a skip if it does not.
pub fn can_trace() -> bool {
    succeeds(isolated(Command::new("strace")).args(["-f", "--seccomp-bpf", "-e", "trace=read", "true"]), "strace")
}

/// Returns whether a file system of `mkfs` can be made in a file and mounted, and reports a skip if it cannot.
pub fn can_mount_image(mkfs: &str) -> bool {
    can_run(&[mkfs, "-V"]) && succeeds(Command::new("losetup").arg("--find"), "a loop device")
}

fn succeeds(command: &mut Command, requirement: &str) -> bool {
    let is_success = command.output().is_ok_and(|output| output.status.success());
    if !is_success {
        skip(requirement);
    }
    is_success
}
