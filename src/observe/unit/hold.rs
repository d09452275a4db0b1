//! Builds the commands that *hold* a systemd unit, which keeps the broker from starting during a repair, and those that
//! *release* it. A hold masks the unit, or adds a drop-in with a failing assertion if a mask would have no effect.

use std::fs;
use std::path::Path;

use crate::terms::shell;

const RUNTIME_DIR: &str = "/run/systemd/system";
const ADMIN_DIR: &str = "/etc/systemd/system";
/// A unit file in one of these dirs hides or blocks the link that `systemctl mask --runtime` puts in [`RUNTIME_DIR`].
const UNMASKABLE_DIRS: [&str; 8] = [
    "/etc/systemd/system.control",
    "/run/systemd/system.control",
    "/run/systemd/transient",
    "/run/systemd/generator.early",
    ADMIN_DIR,
    "/etc/systemd/system.attached",
    RUNTIME_DIR,
    "/run/systemd/system.attached",
];
/// The drop-in that makes every start fail, as the format of `printf`. A drop-in applies wherever the unit file is.
const FAILING_DROP_IN: &str = r"[Unit]\nAssertPathExists=!/\n";

/// Shell commands for one unit on this host. A hold ends with the next reboot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnitHoldCommands {
    pub(crate) stop_and_hold: String,
    /// Lets the unit start again.
    pub(crate) release: String,
}

impl UnitHoldCommands {
    pub(crate) fn for_unit(unit: &str) -> Self {
        let name = shell::quote(unit);
        let is_maskable = UNMASKABLE_DIRS
            .iter()
            .all(|dir| is_masked(dir, unit) || Path::new(dir).join(unit).symlink_metadata().is_err());
        let (prevent, release) = if is_maskable {
            (format!("systemctl mask --runtime {name}"), format!("systemctl unmask --runtime {name}"))
        } else {
            let [dir, file] = drop_in_paths(unit).map(shell::quote);
            (
                format!("mkdir -p {dir} && printf '{FAILING_DROP_IN}' > {file} && systemctl daemon-reload"),
                format!("rm -f {file} && systemctl daemon-reload"),
            )
        };
        Self {
            // Stop first, as a masked unit has no ExecStop= and no timeout. A stop also cancels a pending restart.
            stop_and_hold: format!("systemctl stop {name} && {prevent}"),
            release,
        }
    }

    /// Checks whether the drop-in of [`Self::stop_and_hold`] keeps `unit` from starting. Its dependencies still start.
    pub(crate) fn is_held_by_drop_in(unit: &str) -> bool {
        let [_, file] = drop_in_paths(unit);
        Path::new(&file).exists()
    }

    /// Returns the programs, with their arguments, that undo whatever holds `unit` now and then start it.
    pub(crate) fn release_and_start(unit: &str) -> Vec<Vec<String>> {
        let [_, file] = drop_in_paths(unit);
        let has_drop_in = Self::is_held_by_drop_in(unit);
        let calls = [
            (is_masked(ADMIN_DIR, unit), vec!["systemctl", "unmask", unit]),
            (is_masked(RUNTIME_DIR, unit), vec!["systemctl", "unmask", "--runtime", unit]),
            (has_drop_in, vec!["rm", "-f", file.as_str()]),
            (has_drop_in, vec!["systemctl", "daemon-reload"]),
            (crate::observe::is_start_limit_hit(unit), vec!["systemctl", "reset-failed", unit]),
            (true, vec!["systemctl", "start", unit]),
        ];
        let needed = calls.into_iter().filter(|(is_needed, _)| *is_needed);
        needed.map(|(_, words)| words.into_iter().map(str::to_owned).collect()).collect()
    }
}

fn is_masked(dir: &str, unit: &str) -> bool {
    fs::read_link(Path::new(dir).join(unit)).is_ok_and(|to| to == Path::new("/dev/null"))
}

/// Returns the directory and the file of the drop-in that holds `unit`.
fn drop_in_paths(unit: &str) -> [String; 2] {
    ["", "/krescue.conf"].map(|file| format!("{RUNTIME_DIR}/{unit}.d{file}"))
}
