//! Diagnoses a `server.properties` that differs from what the broker runs with.

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::format::config_table::Type;
use crate::host::config_edits::dropped_log_dirs;
use crate::host::config_edits::{ConfigEdit, ConfigEdits};
use crate::present::text::topic_list;

const EDITED: &str = "The configuration was edited after the broker started";

pub(super) fn diagnose(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let path = facts.host.candidate.broker.path.as_ref()?.display();
    if let Some(dir) = dropped_log_dirs(&facts.host.candidate, &facts.host.presence).first() {
        let reason = format!("{EDITED}: log.dirs no longer names {}.", dir.display());
        let step = format!("Unless you are moving that data, revert the edit in {path}");
        return Some(Diagnosis::new("config_edited", Harm::Upkeep, reason, step));
    }
    let edits = match facts.host.config_edits() {
        ConfigEdits::Unchanged => return None,
        ConfigEdits::Compared { edits, .. } => edits,
        ConfigEdits::Unknown => {
            let reason = "The configuration file changed after the broker started, and the broker did not report what it runs with.";
            let step = "Pass --bootstrap HOST:PORT, and --command-config FILE if the broker needs a login.";
            return Some(Diagnosis::new("config_edited", Harm::Note, reason, step));
        }
    };
    let reason = match edits.split_first()? {
        (only, []) => format!("{EDITED}: {}.", describe(only)),
        (first, others) => {
            format!("{EDITED}: {}. Also edited: {}.", describe(first), topic_list(others.iter().map(|edit| edit.key)))
        }
    };

    let step = format!("Restart the broker when preflight --stop allows it, or revert the edit in {path}");
    Some(Diagnosis::new("config_edited", Harm::Upkeep, reason, step))
}

/// A value that is text may hold a secret, and is not shown.
fn describe(edit: &ConfigEdit) -> String {
    if matches!(edit.kind, Type::String | Type::List | Type::Class) {
        return format!("{} differs", edit.key);
    }
    let [running, in_file] = [&edit.running, &edit.in_file].map(|value| value.as_deref().unwrap_or("not set"));
    format!("{} is {running} in the broker and {in_file} in the file", edit.key)
}
