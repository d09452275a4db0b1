//! Builds the [`Context`] of a run from the global options.

use std::path::{Path, PathBuf};

use super::args::GlobalArgs;
use crate::context::host_name;
use crate::disk::forbid_changes;
use crate::ops::demo_folder;
use crate::ops::mirror::MirrorSources;
use crate::ops::state_dir::default_in_pod;
use crate::ops::{Context, DataOrigin, OpError, clock};
use crate::settings::{Flags, SYSTEM_FILE, Settings, broker_login};

impl Context {
    /// Reads the settings; `flags` are those of the command.
    ///
    /// # Errors
    ///
    /// A settings file or a value that cannot be used.
    pub(crate) fn read(global: &GlobalArgs, flags: Flags) -> Result<Self, OpError> {
        let mut switches = flags.switches;
        for (on, name) in
            [(global.read_only, "--read-only"), (global.allow_write, "--allow-write"), (global.ascii, "--ascii")]
        {
            if on {
                switches.push(name);
            }
        }
        let flags = Flags {
            config: global.config.clone(),
            log_dirs: global.log_dirs.clone(),
            kafka_version: global.kafka_version,
            topic_config: global.topic_config.clone(),
            state_dir: global.state_dir.clone(),
            threads: global.threads,
            switches,
            ..flags
        };
        let settings = Settings::read(Path::new(SYSTEM_FILE), std::env::vars_os(), &flags)?;
        let log_dirs = settings.log_dirs.iter().flat_map(|dirs| &dirs.value);
        let others = settings.config.iter().chain(&settings.state_dir);
        demo_folder::disable_network_inside(log_dirs.chain(others.map(|path| &path.value)));
        if let Some(state_dir) = &settings.state_dir {
            demo_folder::confine_by_state_dir(&state_dir.value);
        }
        let mut this = Self {
            settings,
            now: global.now.unwrap_or_else(clock::now),
            now_given: global.now.is_some(),
            whose: DataOrigin::Broker,
            host: host_name(),
            mirror: MirrorSources::default(),
            bootstrap: global.bootstrap.clone(),
            command_config: global.command_config.clone().or_else(command_config_variable),
        };
        this.enter_demo()?;
        if let Some(dir) = default_in_pod(&this) {
            this.settings.state_dir = Some(dir);
        }
        if let Some(why) = this.forbidden() {
            forbid_changes(&why);
        }
        Ok(this)
    }
}

/// Returns the file in `KRESCUE_COMMAND_CONFIG`, unless `--broker-login` overrides it.
fn command_config_variable() -> Option<PathBuf> {
    if broker_login::is_requested() {
        return None;
    }
    std::env::var_os("KRESCUE_COMMAND_CONFIG").filter(|path| !path.is_empty()).map(Into::into)
}
