//! Puts the global options into effect: builds the [`Context`] of a run, and chooses the login to the broker.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use super::args::GlobalArgs;
use super::output::Console;
use crate::context::host_name;
use crate::disk::forbid_changes;
use crate::ops::mirror::MirrorSources;
use crate::ops::state_dir::default_in_pod;
use crate::ops::{Context, DataOrigin, ErrorCode, OpError, clock, demo_folder};
use crate::settings::{SYSTEM_SETTINGS_FILE, SettingFlags, Settings, broker_login, broker_login_ban};
use crate::terms::broker_login::{LOGIN_KEY, PURPOSE, general_step, set_step};
use crate::terms::{CommandLine, GlobalOptions};

impl Context {
    /// Builds the context from the settings files, the environment, the global options and the command's own `flags`.
    /// It also sets two limits for the whole process: a demo stays in its folder, and a read-only run changes nothing.
    pub(crate) fn read(global: &GlobalArgs, flags: SettingFlags) -> Result<Self, OpError> {
        let mut switches = flags.switches;
        let global_switches =
            [(global.read_only, "--read-only"), (global.allow_write, "--allow-write"), (global.ascii, "--ascii")];
        switches.extend(global_switches.into_iter().filter_map(|(is_set, name)| is_set.then_some(name)));
        let flags = SettingFlags {
            config: global.config.clone(),
            log_dirs: global.log_dirs.clone(),
            kafka_version: global.kafka_version,
            topic_config: global.topic_config.clone(),
            state_dir: global.state_dir.clone(),
            threads: global.threads,
            switches,
            ..flags
        };
        let settings = Settings::read(Path::new(SYSTEM_SETTINGS_FILE), std::env::vars_os(), &flags)?;
        let log_dirs = settings.log_dirs.iter().flat_map(|dirs| &dirs.value);
        let other_paths = settings.config_file.iter().chain(&settings.state_dir);
        demo_folder::disable_network_inside(log_dirs.chain(other_paths.map(|path| &path.value)));
        if let Some(state_dir) = &settings.state_dir {
            demo_folder::confine_by_state_dir(&state_dir.value);
        }
        let mut context = Self {
            settings,
            now: global.now.unwrap_or_else(clock::now),
            is_now_given: global.now.is_some(),
            data_origin: DataOrigin::Broker,
            host_name: host_name(),
            mirror: MirrorSources::default(),
            bootstrap: global.bootstrap.clone(),
            command_config: global.command_config.clone().or_else(command_config_variable),
        };
        // If the broker's files are in a demo's folder, take the demo's clock, host name and cluster.
        context.enter_demo()?;
        if let Some(dir) = default_in_pod(&context) {
            context.settings.state_dir = Some(dir);
        }
        if let Some(why) = context.read_only_reason() {
            forbid_changes(&why);
        }
        Ok(context)
    }
}

/// Returns the file in `KRESCUE_COMMAND_CONFIG`, unless `--broker-login` overrides it.
fn command_config_variable() -> Option<PathBuf> {
    if broker_login::is_requested() {
        return None;
    }
    std::env::var_os("KRESCUE_COMMAND_CONFIG").filter(|path| !path.is_empty()).map(Into::into)
}

/// With `--broker-login`, makes this process connect with the broker's own credentials. Without it, prepares the hint
/// that suggests this option after a failed login. `words` are the command line, with the program's name first.
pub(super) fn choose_login(global: &GlobalArgs, console: Console, words: &[OsString]) -> Result<(), OpError> {
    if !global.broker_login {
        set_step(broker_login_hint(console, words));
        return Ok(());
    }
    if global.command_config.is_some() {
        return Err(OpError::usage("--broker-login and --command-config name two different logins")
            .hint("Leave out one of them."));
    }
    if let Some(ban) = broker_login_ban() {
        return Err(OpError::refused(ban)
            .code(ErrorCode::ReadOnly)
            .hint("Pass the client properties of your own login with --command-config FILE."));
    }
    broker_login::request();
    Ok(())
}

/// Returns the hint that suggests `--broker-login`: a key in the dashboard, or else this command with that option.
fn broker_login_hint(console: Console, words: &[OsString]) -> String {
    if console == Console::Dashboard {
        return format!("To {PURPOSE}, press {LOGIN_KEY} in any pane.");
    }
    // A URL can have a password, and a word that is not UTF-8 would not be printed as it is.
    let arguments = words.iter().skip(1).map(|word| word.to_str().filter(|text| !text.contains("://")));
    let Some(arguments) = arguments.collect::<Option<Vec<&str>>>() else {
        return general_step();
    };
    let flag = GlobalOptions::NONE.broker_login().arguments();
    format!("To {PURPOSE}, run: {}", CommandLine::text_of(flag.iter().map(String::as_str).chain(arguments)))
}
