//! Runs a test in a process of its own, or in a private mount namespace where the test user is root.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Mutex;

use super::skip::skip;

/// The environment variable that is set inside the namespace.
const INSIDE: &str = "KRESCUE_TEST_NAMESPACE";
/// The environment variable that is set in a process that runs only one test.
const ALONE: &str = "KRESCUE_TEST_ALONE";

static MOUNT_POINTS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Returns an `unshare` command that creates a private mount namespace.
pub fn unshare() -> Command {
    let mut command = Command::new("unshare");
    if !nix::unistd::geteuid().is_root() {
        command.args(["--user", "--map-root-user"]);
    }
    command.args(["--mount", "--propagation", "private"]);
    command
}

/// Returns whether a private mount namespace is available, and reports a skip if it is not.
pub fn can_mount() -> bool {
    can_mount_with(&[])
}

fn can_mount_with(options: &[&str]) -> bool {
    let can = mount_succeeds(options);
    if !can {
        skip("a mount namespace (root with CAP_SYS_ADMIN, or user namespaces)");
    }
    can
}

/// A security module may allow the namespace but no mount in it, so this returns the result of a real mount.
fn mount_succeeds(options: &[&str]) -> bool {
    let tried = unshare().args(options).args(["mount", "-t", "tmpfs", "tmpfs"]).arg(std::env::temp_dir()).output();
    tried.is_ok_and(|tried| tried.status.success())
}

/// Checks whether this user is root and may mount, and reports a skip if not. A container's root may not.
pub fn needs_privileges() -> bool {
    needs_root() && can_mount()
}

/// Runs the calling test again inside a namespace and waits for it.
///
/// Returns true only inside the namespace, where the test body should run. If mounting is impossible, it reports a skip
/// and returns false.
pub fn inside() -> bool {
    inside_with(&[])
}

/// Works like [`inside`], with further options for `unshare`.
pub fn inside_with(options: &[&str]) -> bool {
    if is_inside() {
        return true;
    }
    if !can_mount_with(options) {
        return false;
    }
    run_again(
        unshare()
            .args(options)
            .arg(std::env::current_exe().unwrap())
            .env(INSIDE, if is_root() { "root" } else { "mapped" }),
    );
    false
}

/// Works like [`inside`], but only with a new process, which needs no privilege.
pub fn alone() -> bool {
    if !is_alone() {
        run_again(&mut Command::new(std::env::current_exe().unwrap()));
    }
    is_alone()
}

/// Checks whether this process runs no other test.
pub fn is_alone() -> bool {
    std::env::var_os(ALONE).is_some()
}

/// Runs the calling test with `command`, which starts the test binary, and repeats its failure or its skips.
pub fn run_again(command: &mut Command) {
    // A folder with a mount in it can be removed only after its namespace has ended.
    let temp = tempfile::tempdir().unwrap();
    std::fs::set_permissions(&temp, Permissions::from_mode(0o1777)).unwrap();
    command.args(["--exact", std::thread::current().name().unwrap(), "--include-ignored", "--nocapture"]);
    let Output { status, stdout, stderr } = command.env(ALONE, "1").env("TMPDIR", temp.path()).output().unwrap();
    let said = String::from_utf8_lossy(&stdout) + String::from_utf8_lossy(&stderr);
    assert!(status.success() && said.contains("1 passed"), "in its own process: {said}");
    for line in said.lines().filter_map(|line| line.split_once("SKIPPED ")) {
        skip(line.1.split_once("needs ").unwrap().1);
    }
}

/// Checks whether [`inside`] started this process.
pub fn is_inside() -> bool {
    std::env::var_os(INSIDE).is_some()
}

/// Checks whether this user is the real root, and not only root of a user namespace.
pub fn is_root() -> bool {
    nix::unistd::geteuid().is_root() && std::env::var_os(INSIDE).is_none_or(|who| who != "mapped")
}

/// Returns whether this user is root, and reports a skip if not: the caller then leaves out what only root can check.
#[track_caller]
pub fn needs_root() -> bool {
    let is_root = is_root();
    if !is_root {
        skip("root");
    }
    is_root
}

/// Runs `mount`.
pub fn mount(arguments: &[&str], on: &Path) {
    let output = Command::new("mount").args(arguments).arg(on).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "mount {arguments:?}: {said}");
    MOUNT_POINTS.lock().unwrap().push(on.to_owned());
}

/// Returns the paths on which this process has mounted something.
pub fn mount_points() -> Vec<PathBuf> {
    MOUNT_POINTS.lock().unwrap().clone()
}

/// Mounts a tmpfs in a new dir.
pub fn mount_tmpfs(dir: &Path, options: &str) {
    std::fs::create_dir_all(dir).unwrap();
    mount(&["-t", "tmpfs", "-o", options, "tmpfs"], dir);
}

/// Replaces `/etc/fstab` with one that expects a missing disk at `dir`.
pub fn list_in_fstab(dir: &Path) {
    let fstab = dir.with_file_name("fstab");
    std::fs::write(&fstab, format!("UUID=0000-none {} xfs defaults,nofail 0 2\n", dir.display())).unwrap();
    if !Path::new("/etc/fstab").exists() {
        mount_tmpfs(Path::new("/etc"), "");
        std::fs::write("/etc/fstab", "").unwrap();
    }
    mount(&["--bind", fstab.to_str().unwrap()], Path::new("/etc/fstab"));
}
