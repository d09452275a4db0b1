//! Checks the files after a failed startup, because Kafka's error often does not name the file.

use std::path::PathBuf;

use crate::host::HostAccess;
use crate::host::{Candidate, Host, Network};
use crate::log::Severity;
use crate::observe::server_log::{Boot, BootEnd};
use crate::ops::Context;
use crate::ops::preflight::rules::startup_problems;
use crate::plan::preflight::Problem;

/// Returns the fatal preflight problems of `candidate`, if `boot` is a startup of that broker.
pub(super) fn causes(context: &Context, candidate: &Candidate, boot: &Boot) -> Vec<Problem> {
    let is_same_broker = names_a_log_dir(boot, &candidate.broker.log_dirs.value);
    let host = is_same_broker.then(|| {
        Host::open_in_any_state(context, candidate.clone(), HostAccess::PREFLIGHT.limited_to(Network::Offline))
    });
    let Some(Ok(host)) = host else {
        return Vec::new();
    };
    let mut found = startup_problems(&host, &host.startup());
    found.retain(|problem| problem.finding.severity == Severity::Fatal);
    found
}

/// Checks whether the server log names one of these log dirs, in its progress lines or in an error.
fn names_a_log_dir(boot: &Boot, log_dirs: &[PathBuf]) -> bool {
    let paths = || log_dirs.iter().filter_map(|dir| dir.to_str());
    let in_progress = paths().any(|path| boot.dirs.iter().any(|dir| dir.path == path));
    let in_cause = |cause: &str| paths().any(|path| cause.contains(path));
    in_progress
        || matches!(&boot.end, Some(BootEnd::Died { cause }) if in_cause(cause))
        || boot.troubles.iter().any(|trouble| trouble.cause.as_deref().is_some_and(in_cause))
}
