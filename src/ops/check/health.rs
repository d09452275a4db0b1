//! Gathers what this host shows about the health of its broker.

use std::path::Path;

use crate::check::health::startup::StartupCheck;
use crate::check::health::{Activity, DirHealth, Health, HealthFacts, Startup};
use crate::check::report::HostReport;
use crate::engine::LiveStore;
use crate::host::Host;
use crate::observe::{CatchUp, History, ProcessIdentity};
use crate::ops::cleanup::OFFLINE_RULE;
use crate::ops::clock;
use crate::ops::diagnosis::diagnose;
use crate::ops::startup::catch_up::of_image;
use crate::ops::startup::lifecycle::{ShutdownWatch, locking_krescue};
use crate::ops::startup::probe::StartupProbe;
use crate::plan::preflight::LogDirFacts;
use crate::plan::volumes::DirState;
use crate::present::admin::report::readable_description;
use crate::present::start_verdict::known_damage;
use crate::present::text::age;
use crate::terms::Timestamp;

/// Adds the diagnoses and the verdict to `report`.
pub(super) fn judge(host: &Host, report: &mut HostReport, probe: &StartupProbe, check: Option<&StartupCheck>) {
    let presence = &host.presence;
    let state_dir = host.context().settings.state_dir.iter();
    let cluster_id = host.identity.cluster_id.as_deref();
    let settings = state_dir
        .flat_map(|dir| LiveStore::new(&dir.value).temporary_changes())
        .filter(|it| it.plan.restore_request().is_none() || !it.plan.is_for_another(cluster_id))
        .map(|it| (age(Timestamp(it.since), clock::now()), readable_description(&it.plan)));
    let no_history = History::default();
    let mut facts = HealthFacts {
        check,
        dirs: host.startup().dirs.iter().map(|it| dir(it, report)).collect(),
        emergency_settings: settings.collect(),
        damage: known_damage(&report.problems),
        ..HealthFacts::default()
    };
    let process = |pid| ProcessIdentity::of(Path::new("/proc"), pid);
    let shutdown = presence.pid().and_then(process).map(ShutdownWatch::new);
    if let Some(pid) = locking_krescue(presence) {
        facts.activity = Activity::OtherKrescue(pid);
    } else if shutdown.is_some_and(|mut it| it.poll()) {
        facts.activity = Activity::Stopping;
    } else if let StartupProbe::Starting(startup) = probe {
        facts.activity = Activity::Starting(Startup {
            report: startup,
            history: startup.history.as_ref().unwrap_or(&no_history),
            zone: jiff::tz::TimeZone::system(),
        });
        facts.startup_problems = &startup.troubles;
        facts.startup_losses = startup.troubles.iter().filter(|it| it.is_loss()).count() as u64;
    } else if matches!(probe, StartupProbe::Unknown) && check.is_some_and(|it| !it.hazards.is_empty()) {
        facts.activity = Activity::Launching;
    } else if probe.is_starting() == Some(false) && report.full_dir().is_none() {
        // A node that is only a controller never registers.
        facts.catch_up = catch_up(host).filter(|it| it.fenced.is_some());
    }
    if matches!(facts.activity, Activity::Serving) {
        report.diagnoses = diagnose(host.context(), host);
    }
    facts.diagnoses = &report.diagnoses;
    report.health = Some(Health::of(&facts));
}

fn catch_up(host: &Host) -> Option<CatchUp> {
    let image = host.current_topics().image.as_ref()?;
    Some(of_image(image, host.node_id()?, None))
}

fn dir(dir: &LogDirFacts, report: &HostReport) -> DirHealth {
    let mut offline = report.problems.iter().filter(|it| it.rule == OFFLINE_RULE);
    let is_offline = offline.any(|it| it.dir.as_ref() == Some(&dir.path));
    let is_full = report.full_dir() == Some(dir.path.as_path());
    DirHealth {
        name: dir.path.display().to_string(),
        state: if is_offline { DirState::Offline } else { DirState::Online },
        full_at: dir.volume.as_ref().filter(|_| is_full).map(|it| it.available),
        pressure: report.pressure.iter().find(|it| it.holds(&dir.path)).cloned(),
    }
}
