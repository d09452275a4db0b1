//! The situation of a host with damaged partitions, or with files that could not be read.

use super::{Situation, Urgency};
use crate::app::start_verdict::{Evidence, StartVerdict, damage_text};
use crate::app::state::World;
use crate::engine::LogState;
use crate::log::{Damage, FindingCode, Severity};

/// Returns each damaged place with its partition; those that startup makes worse come first.
fn places(world: &World) -> Vec<(&str, Damage)> {
    let mut places: Vec<(&str, Damage)> = Vec::new();
    for row in world.logs.rows() {
        let all = row.findings.iter().filter_map(|finding| finding.damage);
        let is_done = row.state == Some(LogState::Done);
        let current = all.filter(|damage| damage.survives_startup || !is_done);
        places.extend(current.map(|damage| (row.dir_name.as_str(), damage)));
    }
    places.sort_by_key(|(_, damage)| damage.survives_startup);
    places
}

/// Describes the damaged places; `None` if there is none.
pub(super) fn describe(world: &World) -> Option<String> {
    let places = places(world);
    let (partition, damage) = places.first()?;
    Some(damage_text(partition, *damage, places.len() - 1))
}

/// Counts what the rows show about the next startup. The dashboard does not claim that everything was checked.
pub(crate) fn evidence(world: &World) -> Evidence {
    let places = places(world);
    let cautions = places.iter().filter(|(_, it)| it.survives_startup).count();
    let losing = world.logs.rows().filter(|row| {
        let mut findings = row.findings.iter();
        row.state != Some(LogState::Done)
            && findings.any(|it| it.severity >= Severity::Loss && !it.survives_startup())
    });
    Evidence {
        blockers: losing.count(),
        cautions,
        unchecked: 1,
    }
}

/// Returns the situation of a stopped broker with damaged partitions.
pub(super) fn damaged(world: &World) -> Option<Situation> {
    let description = describe(world)?;
    let verdict = StartVerdict::of(evidence(world));
    let text = format!("{}: {description}", verdict.label());
    Some(match verdict {
        StartVerdict::DoNotStart => Situation::new(Urgency::Danger, text, ":recover"),
        _ => Situation::new(Urgency::Work, text, "2"),
    })
}

/// Returns the situation of a stopped broker whose preflight rules predict data loss.
pub(super) fn loses_data(world: &World) -> Option<Situation> {
    let mut findings = world.logs.dirs.iter().flat_map(|dir| &dir.findings);
    let finding = findings.find(|finding| finding.severity == Severity::Loss)?;
    let file = finding.file.as_ref();
    let place = file.map_or_else(String::new, |file| format!("{file}: "));
    let text = format!(
        "{}: {place}{}",
        StartVerdict::DoNotStart.label(),
        finding.text
    );
    Some(Situation::new(Urgency::Danger, text, "2"))
}

/// Returns the situation of a host on which krescue could not read some files.
pub(super) fn unreadable(world: &World) -> Option<Situation> {
    let of_dirs = world.logs.dirs.iter().flat_map(|dir| &dir.findings);
    let mut findings = of_dirs.chain(world.logs.rows().flat_map(|row| &row.findings));
    findings.find(|it| it.code == FindingCode::Unreadable && it.severity == Severity::Warning)?;
    let verdict = StartVerdict::of(evidence(world)).label();
    let text = format!("{verdict}: krescue could not read some files. Run it as the broker's user");
    Some(Situation::new(Urgency::Work, text, "2"))
}
