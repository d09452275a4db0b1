//! Opens the dashboard, for `krescue` without a command and for `demo`, `replay` and `mirror`.

use std::io::{IsTerminal as _, Write};
use std::path::PathBuf;

use crate::cli::args::GlobalArgs;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::run::{DashboardMode, DashboardOptions, FirstScreen, run};
use crate::dashboard::screen::root::{Appearance, Charset};
use crate::host::{SearchResult, find_candidates, only_candidate};
use crate::ops::mirror::MirrorSources;
use crate::ops::recording::Recording;
use crate::ops::{Context, DataOrigin, Exit, OpError};
use crate::settings::SettingFlags;
use crate::settings::input::read_short_text;
use crate::terms::CommandLine;

pub(in crate::cli) fn has_terminal() -> bool {
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    std::io::stdout().is_terminal() && std::io::stdin().is_terminal() && !is_dumb
}

/// Finds the broker and opens the dashboard on it.
pub(in crate::cli) fn show_host(context: Context, record: Option<PathBuf>) -> Result<Exit, OpError> {
    open(context, record.map_or(DashboardMode::Host, DashboardMode::RecordHost), FirstScreen::default())
}

/// Opens the dashboard on its mirror pane; with `sources` it needs no broker on this host.
pub(super) fn show_mirror(mut context: Context, sources: MirrorSources) -> Result<Exit, OpError> {
    context.mirror = sources;
    open(context, DashboardMode::Mirror, FirstScreen::default())
}

/// Searches this host for brokers (the candidates), and opens the dashboard on them at the pane of `start`.
pub(super) fn open(context: Context, show: DashboardMode, start: FirstScreen) -> Result<Exit, OpError> {
    let mut found = find_candidates(&context)?;
    // The mirror demo is about two clusters, and its broker's files only mark it as a demo.
    if context.data_origin == DataOrigin::Demo && !context.mirror.is_empty() {
        found.candidates.clear();
    }
    if found.candidates.is_empty() && context.mirror.is_empty() {
        // This fails with an error that lists the searched places and the options that name a broker.
        only_candidate(found)?;
        return Ok(Exit::Usage);
    }
    if let Some(job) = run_dashboard(context, found, show, start)? {
        let stop = CommandLine::stop().job(&job);
        let text = format!("krescue: job {job} is still running. Run krescue to watch it, or {stop} to stop it.");
        let _ = writeln!(std::io::stderr().lock(), "{text}");
    }
    Ok(Exit::Ok)
}

/// Shows a recording from `start`, `speed` times as fast as it happened. Nothing can be changed in it.
pub(super) fn open_recording(
    recording: Recording,
    speed: u32,
    start: FirstScreen,
    global: &GlobalArgs,
) -> Result<Exit, OpError> {
    // A recording needs no broker, so only the appearance and the place for saved screens apply.
    let flags = GlobalArgs { ascii: global.ascii, state_dir: global.state_dir.clone(), ..GlobalArgs::default() };
    let mut context = Context::read(&flags, SettingFlags::default())?;
    context.host_name.clone_from(&recording.header.host);
    run_dashboard(context, SearchResult::default(), DashboardMode::Replay { recording, speed }, start)?;
    Ok(Exit::Ok)
}

/// Shows the dashboard until the operator leaves it. Returns the id of a job that is still running.
fn run_dashboard(
    context: Context,
    found: SearchResult,
    mode: DashboardMode,
    start: FirstScreen,
) -> Result<Option<String>, OpError> {
    let SearchResult { candidates, notes } = found;
    let is_remote = context.settings.is_over_ssh.value;
    let opening = DashboardOptions { appearance: appearance(&context)?, notes, candidates, is_remote, context, mode };
    run(opening, start).map_err(|error| OpError::failed("cannot open the dashboard").because(&error))
}

/// Returns the theme and the character set that the settings and `--color` select.
fn appearance(context: &Context) -> Result<Appearance, OpError> {
    let settings = &context.settings;
    let name = settings.theme.value.as_str();
    let theme = if crate::cli::output::has_color() {
        Theme::named(name).map_or_else(|| read_theme_file(name), Ok)?
    } else {
        Theme::built_in(false)
    };
    let charset = if settings.ascii.value { Charset::Ascii } else { Charset::Unicode };
    Ok(Appearance { theme, charset, shows_event_times: true })
}

fn read_theme_file(path: &str) -> Result<Theme, OpError> {
    let unusable = |error: &dyn std::error::Error| {
        OpError::usage(format!("the theme {path} cannot be used"))
            .because(error)
            .hint("Embedded themes: default, terminal, mono.")
    };
    let text = read_short_text(path.as_ref()).map_err(|error| unusable(&error))?;
    Theme::parse(&text).map_err(|error| unusable(&error))
}
