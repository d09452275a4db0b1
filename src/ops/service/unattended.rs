//! Chooses the broker and waits for its volumes when no operator is present.
//!
//! The systemd services in krescue's package need this. They run `prescan`, and `recover --before-start` before each
//! start of Kafka.

use std::time::{Duration, Instant};

use crate::disk::Volume;
use crate::host::ports::is_dedicated_controller;
use crate::host::{broker_state_of, chosen_node, find_candidates, only_candidate};
use crate::observe::UnitHoldCommands;
use crate::ops::{Context, OpError};
use crate::settings::{SettingSource, Sourced};

/// systemd waits this long for a device.
const MOUNT_TIMEOUT: Duration = Duration::from_secs(90);
const MOUNT_POLL: Duration = Duration::from_millis(200);
/// A volume that is missing this many seconds after the host's boot has failed, and must not delay each start.
const BOOT_SECONDS: f64 = 300.0;

/// Returns `context` with `--config` set to the host's only broker, if its other nodes are dedicated controllers. Those
/// have no partitions, and no operator is there to choose.
pub(crate) fn without_controllers(context: &Context) -> Context {
    let mut context = context.clone();
    if context.settings.config_file.is_none() && context.settings.log_dirs.is_none() {
        let nodes = find_candidates(&context).map_or_default(|found| found.candidates);
        let (controllers, brokers): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|node| is_dedicated_controller(&node.broker));
        if let ([_, ..], [broker]) = (controllers.as_slice(), brokers.as_slice()) {
            let as_flag = |path| Sourced::new(path, SettingSource::Flag { name: "--config" });
            context.settings.config_file = broker.broker.path.clone().map(as_flag);
        }
    }
    context
}

/// Waits for the volumes of the log dirs while the host is booting. Returns `false` if the broker is running already.
/// Refuses if an operator has blocked the start of the broker's unit in order to repair it.
pub(crate) fn await_stopped_broker(context: &Context) -> Result<bool, OpError> {
    let node = only_candidate(find_candidates(context)?)?;
    let log_dirs = &node.broker.log_dirs.value;
    // If the search has found only a controller, it may have missed the broker. So a running controller counts only if
    // it was chosen explicitly, with `--config` or `--node`.
    let is_intended_node =
        !is_dedicated_controller(&node.broker) || context.settings.config_file.is_some() || chosen_node().is_some();
    if is_intended_node && broker_state_of(&node, log_dirs).is_running() {
        return Ok(false);
    }
    if let Some(unit) = node.unit.as_ref().filter(|unit| UnitHoldCommands::is_held_by_drop_in(unit)) {
        return Err(OpError::refused(format!("{unit} is kept from starting, so the repairs are left to its operator"))
            .hint("Nothing was changed. To recover the broker now, leave out --before-start."));
    }
    // systemd orders no service after a volume that is mounted with `nofail`.
    let started = Instant::now();
    while started.elapsed() < MOUNT_TIMEOUT
        && is_booting()
        && log_dirs.iter().any(|dir| Volume::missing_mount(dir).is_some())
    {
        std::thread::sleep(MOUNT_POLL);
    }
    Ok(true)
}

fn is_booting() -> bool {
    let uptime = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    let seconds = uptime.split(' ').next().and_then(|seconds| seconds.parse::<f64>().ok());
    seconds.is_some_and(|seconds| seconds < BOOT_SECONDS)
}
