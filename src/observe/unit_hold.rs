//! The commands that keep a systemd unit from starting, and that start it again.

use std::fs;
use std::path::Path;

use crate::terms::shell;

const RUNTIME_DIR: &str = "/run/systemd/system";
const ADMIN_DIR: &str = "/etc/systemd/system";
/// `systemctl mask --runtime` writes a link to [`RUNTIME_DIR`]. A unit file in these dirs hides the link or is in its way.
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
const ASSERTION: &str = r"[Unit]\nAssertPathExists=!/\n";

/// Shell commands for one unit on this host. A hold ends with the next reboot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnitCommands {
    /// Stops the unit, and keeps it from starting.
    pub(crate) hold: String,
    /// Undoes `hold`.
    pub(crate) release: String,
    /// Undoes whatever holds the unit now, and starts it.
    pub(crate) start: String,
}

impl UnitCommands {
    /// Chooses the commands by the files of `unit`.
    pub(crate) fn of(unit: &str) -> Self {
        let name = shell::quote(unit);
        let file = |dir: &str| Path::new(dir).join(unit);
        let is_masked =
            |dir: &str| fs::read_link(file(dir)).is_ok_and(|to| to == Path::new("/dev/null"));
        let is_maskable = UNMASKABLE_DIRS
            .iter()
            .all(|dir| is_masked(dir) || file(dir).symlink_metadata().is_err());

        let drop_ins = Path::new(RUNTIME_DIR).join(format!("{unit}.d"));
        let drop_in = drop_ins.join("krescue.conf");
        let unmask = format!("systemctl unmask --runtime {name}");
        let remove = format!(
            "rm -f {} && systemctl daemon-reload",
            shell::quote(&drop_in)
        );
        let (prevent, release) = if is_maskable {
            (format!("systemctl mask --runtime {name}"), unmask.clone())
        } else {
            let write = format!(
                "mkdir -p {} && printf '{ASSERTION}' > {} && systemctl daemon-reload",
                shell::quote(&drop_ins),
                shell::quote(&drop_in)
            );
            (write, remove.clone())
        };
        let start = [
            is_masked(ADMIN_DIR).then(|| format!("systemctl unmask {name}")),
            is_masked(RUNTIME_DIR).then_some(unmask),
            drop_in.exists().then_some(remove),
            Some(format!("systemctl start {name}")),
        ];
        Self {
            // The stop comes first: a masked unit has lost its ExecStop= and its timeout. It also cancels a pending restart.
            hold: format!("systemctl stop {name} && {prevent}"),
            release,
            start: start.into_iter().flatten().collect::<Vec<_>>().join(" && "),
        }
    }
}
