//! Starts programs on a host that has only what the calling test made. This needs no privilege.
//!
//! The machine may have a real Kafka, and other tests run their stand-ins at the same time. `host_libc.rs` hides both.
//!
//! That library does not hide a configured log dir, so give each configuration a `log.dirs`: Kafka's default is a folder
//! of the machine. Tests that call krescue in their own process run without the library.

use std::env;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use super::namespace::mount_points;
use super::preload::{LIBRARY_DIR, library};
use crate::{BINARY, REPOSITORY, TARGET_TMPDIR};

pub const NOBODY: u32 = 65534;

static HOST_LIBRARY: LazyLock<String> = LazyLock::new(|| library("host_libc.rs"));

/// Returns a command that runs in `home`, with a state dir there and nothing of the caller's environment.
///
/// `program` is [`BINARY`], a tool that starts it, or a process that krescue has to find.
pub fn command(program: impl AsRef<OsStr>, home: &Path) -> Command {
    let mut command = isolated(Command::new(program));
    command.env("HOME", home).env("XDG_STATE_HOME", home.join("state")).current_dir(home).stdin(Stdio::null());
    command
}

/// Replaces the environment of a command with that of the test's host.
pub fn isolated(mut command: Command) -> Command {
    let ports = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap();
    let project = [REPOSITORY, TARGET_TMPDIR, BINARY].map(PathBuf::from);
    let pid = std::process::id();
    let thread = std::thread::current();
    command
        .env_clear()
        // A test with a `/run` of its own can add programs there.
        .env("PATH", "/usr/bin:/bin:/run/bin")
        .env("LD_LIBRARY_PATH", LIBRARY_DIR)
        .env("LD_PRELOAD", &*HOST_LIBRARY)
        .env("TEST_HOST_PATHS", env::join_paths(project.into_iter().chain(mount_points())).unwrap())
        .env("TEST_HOST_TEMP_DIR", env::temp_dir())
        .env("TEST_HOST_PID", pid.to_string())
        .env("TEST_HOST_NAME", format!("{pid} {}", thread.name().unwrap_or_default()))
        .env("TEST_HOST_FIRST_PORT", ports.split_whitespace().next().unwrap());
    command
}

/// Makes a command on the test's host preload one more library. `source` is a file in `tests/support/preload`.
pub fn preload<'a>(command: &'a mut Command, source: &str) -> &'a mut Command {
    command.env("LD_PRELOAD", format!("{} {}", *HOST_LIBRARY, library(source)))
}

/// Returns krescue as `user`, which needs root. It runs from a copy in `home`, as the build directory may be closed.
pub fn program_as(user: u32, home: &Path) -> Command {
    let copy = home.join("krescue");
    if !copy.exists() {
        let mode = fs::metadata(home).unwrap().permissions().mode();
        fs::set_permissions(home, fs::Permissions::from_mode(mode | 0o055)).unwrap();
        // If this process wrote the copy, another test's child could inherit the open file and make it "busy".
        let mut install = Command::new("install");
        install.arg(BINARY).arg(Path::new(LIBRARY_DIR).join(&*HOST_LIBRARY)).arg(home);
        assert!(install.status().unwrap().success());
    }
    let mut setpriv = command("setpriv", home);
    setpriv.arg(format!("--reuid={user}")).arg(format!("--regid={user}")).arg("--clear-groups").arg(copy);
    setpriv.env("LD_LIBRARY_PATH", home);
    setpriv
}

/// Returns krescue without root's rights. Root runs it as the user `nobody`.
pub fn unprivileged_program(home: &Path) -> Command {
    if nix::unistd::geteuid().is_root() { program_as(NOBODY, home) } else { command(BINARY, home) }
}

/// Converts a command on the test's host for a pseudo-terminal.
pub fn for_terminal(command: &Command) -> portable_pty::CommandBuilder {
    let mut builder = portable_pty::CommandBuilder::new(command.get_program());
    builder.args(command.get_args());
    builder.cwd(command.get_current_dir().unwrap());
    builder.env_clear();
    for (name, value) in command.get_envs() {
        builder.env(name, value.unwrap());
    }
    builder
}
