//! Applies the progress reports of a Kafka startup to the state: to the partition table, the Log pane and the footer. A
//! report lists the partitions loaded since the last one (`finished`), those being recovered (`works`), and the
//! problems that Kafka has logged (`troubles`).

use super::common::notify;
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::selection::find_partition;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::startup::{OneTimeEvents, StartupProblem, WatchedStartup};
use crate::engine::LogState;
use crate::log::Severity;
use crate::observe::server_log::{LoggedProblem, StartupEnd, StartupPhase};
use crate::observe::{StartupHistory, StartupReport};
use crate::present::startup::progress::{self, TroubleText};
use crate::present::startup::remedy;
use crate::present::text;

/// Takes one progress report of Kafka's startup. The first report resets the rows of the partitions. The last one
/// announces the result, and has the log dirs listed again.
pub(super) fn on_report(state: &mut State, mut report: StartupReport, effects: &mut Effects) {
    if let Some(startup) = state.world.startup.as_mut().filter(|startup| !startup.is_in_progress())
        && report.end.is_some()
    {
        // The startup is over, but the replicas may still be catching up.
        startup.report.at = report.at;
        startup.report.catch_up = report.catch_up;
        return;
    }
    if state.world.startup_in_progress().is_none() {
        state.world.logs.on_startup_begun();
        state.view.recovery_table.mark_outdated();
        state.world.startup = Some(WatchedStartup {
            first_seen_at: report.at,
            report: report.clone(),
            problems: Vec::new(),
            history: StartupHistory::default(),
            events: OneTimeEvents::default(),
        });
    }
    if !report.finished.is_empty() || !report.troubles.is_empty() {
        state.view.recovery_table.mark_outdated();
    }
    if let Some(startup) = &mut state.world.startup {
        if let Some(history) = report.history.take() {
            startup.history = history;
        }
        startup.events.loaded_partitions.extend(report.finished.iter().cloned());
        startup.events.logged_problems.extend(report.troubles.iter().cloned());
    }
    update_row_progress(state, &mut report);
    for trouble in std::mem::take(&mut report.troubles) {
        on_logged_problem(state, &report, &trouble, effects);
    }
    let is_alive = matches!(report.end, None | Some(StartupEnd::Up));
    if is_alive && report.phase > StartupPhase::Loading && state.world.logs.on_logs_loaded(&report) {
        state.view.recovery_table.mark_outdated();
    }
    state.world.logs.measure_startup(&report);
    on_end(state, &report, effects);
    if let Some(startup) = &mut state.world.startup {
        startup.report = report;
    }
}

/// Announces the result if `report` is the last one of its startup.
fn on_end(state: &mut State, report: &StartupReport, effects: &mut Effects) {
    let Some(end) = &report.end else { return };
    state.world.logs.loop_watch.on_startup_ended(end);
    // A failed startup may have deleted records, so the steps that were worked out before it are outdated.
    state.view.route.preview.expire();
    let level = if *end == StartupEnd::Up {
        state.world.logs.check.broker_up_at = Some(report.at);
        NoticeLevel::Note
    } else {
        // The next startup repeats the whole recovery.
        state.world.logs.on_startup_aborted();
        NoticeLevel::Error
    };
    state.view.recovery_table.mark_outdated();
    let text = text::sentence(&progress::end_text_with_kill(end, report.kernel_kill.as_ref()));
    // In a crash loop, a notice would repeat the verdict in the header.
    if state.world.logs.crash_loop().is_some() {
        effects.push(Effect::log(level, text));
    } else {
        notify(state, effects, level, &text);
    }
    effects.push(Effect::ListLogDirs);
}

/// Updates the partitions that were finished or are being recovered.
fn update_row_progress(state: &mut State, report: &mut StartupReport) {
    for (dir, name) in std::mem::take(&mut report.finished) {
        if let Some(id) = find_row(state, report, Some(dir), &name)
            && let Some(row) = state.world.logs.row_mut(id)
        {
            row.state = Some(LogState::Done);
            row.bytes_read = row.startup_read_bytes.unwrap_or(0);
            row.segments_read = row.startup.as_ref().and_then(|startup| startup.segments).unwrap_or(0);
        }
    }
    for work in &report.works {
        let id = find_row(state, report, Some(work.dir), &work.name);
        let Some(row) = id.and_then(|id| state.world.logs.row_mut(id)) else {
            continue;
        };
        if row.state != Some(LogState::Scanning) {
            row.state = Some(LogState::Scanning);
            state.view.recovery_table.mark_outdated();
        }
        row.bytes_read = work.bytes_done;
        row.segments_read = work.segments_done;
        let startup = row.startup.get_or_insert_default();
        startup.segments = work.segments;
        startup.bytes = work.bytes_total;
    }
}

/// Shows a problem that Kafka has logged during startup, on its partition's row and in the Log pane.
fn on_logged_problem(state: &mut State, report: &StartupReport, trouble: &LoggedProblem, effects: &mut Effects) {
    let description = TroubleText::of(trouble);
    let severity = if trouble.is_loss() { Severity::Loss } else { Severity::Warning };
    let dir = description.dir.as_ref().and_then(|path| report.dirs.iter().position(|dir| dir.path == *path));
    let name = description.partition.as_deref();
    let row_id = name.and_then(|name| find_row(state, report, dir, name));
    if let Some(row) = row_id.and_then(|id| state.world.logs.row_mut(id)) {
        row.startup.get_or_insert_default().record_event(severity, description.code);
    }
    let prefix = name.map_or_else(String::new, |name| format!("{name}: "));
    effects.push(Effect::Log {
        source: LogLineSource::Finding,
        level: if severity == Severity::Loss { NoticeLevel::Error } else { NoticeLevel::Warn },
        text: format!("{prefix}{}", description.text),
    });
    if let Some(next) = remedy::urgent_remedy(trouble) {
        notify(state, effects, NoticeLevel::Error, next);
    }
    if let Some(startup) = &mut state.world.startup {
        startup.problems.push(StartupProblem { row_id, severity, description });
    }
}

/// Returns the partition `name` in the report's log dir `dir`, or in any log dir if `dir` is unknown.
fn find_row(state: &State, report: &StartupReport, dir: Option<usize>, name: &str) -> Option<LogId> {
    let logs = &state.world.logs;
    let path = dir.and_then(|dir| report.dirs.get(dir)).map(|dir| &dir.path);
    match path {
        Some(path) => logs.row_id(logs.dirs.iter().position(|row| row.is_reported_as(path))?, name),
        None => find_partition(name, state),
    }
}
