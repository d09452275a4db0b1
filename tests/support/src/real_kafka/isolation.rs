//! Runs a test again in its own mount, network and PID namespaces. There krescue finds only that test's brokers, and
//! nothing outlives the test.

use std::process::{Command, Stdio};

/// The environment variable that is set inside the namespaces.
const INSIDE: &str = "KRESCUE_TEST_NAMESPACES";

/// Checks whether [`test_command`] started this process.
pub fn is_inside() -> bool {
    std::env::var_os(INSIDE).is_some()
}

/// Returns the command that runs `test` in new namespaces.
pub fn test_command(test: &str) -> Command {
    command_in(&["--mount", "--net", "--pid", "--kill-child", "--mount-proc"], test)
}

fn command_in(namespaces: &[&str], test: &str) -> Command {
    assert!(nix::unistd::geteuid().is_root(), "this test needs root, for its namespaces and volumes");
    let mut command = Command::new("unshare");
    command.args(namespaces);
    // The shell stays as process 1, and reaps krescue's detached jobs.
    command.args(["bash", "-c", "ip link set lo up && \"$@\"; exit $?", "init"]);
    command.arg(std::env::current_exe().unwrap());
    command.args(["--exact", test, "--nocapture"]);
    command.env("RUST_BACKTRACE", "0");
    command.env(INSIDE, "true").stdin(Stdio::null());
    command
}

/// Runs the current test in new namespaces, and fails unless it passes there.
pub fn run_current_test() {
    run_current_test_as(test_command);
}

/// Does the same without a PID namespace, which would hide the kernel's threads. Each broker needs one of its own then.
pub fn run_current_test_with_host_pids() {
    run_current_test_as(|test| command_in(&["--mount", "--net"], test));
}

fn run_current_test_as(command: fn(&str) -> Command) {
    let thread = std::thread::current();
    let name = thread.name().unwrap();
    let output = super::kafka::run(command(name).arg("--include-ignored"), name);
    std::io::Write::write_all(&mut std::io::stderr(), &output.stderr).unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"));
}
