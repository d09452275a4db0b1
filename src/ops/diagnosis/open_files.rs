//! Diagnoses a broker that is at its limit of open files, or close to it.

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::observe::process_usage::{OpenFiles, open_sockets};
use crate::observe::server_log::CauseKind;
use crate::present::text::count;

/// The lowest limit that Kafka's documentation recommends.
const RECOMMENDED: u64 = 100_000;
const RECENT_MS: i64 = 60_000;

pub(super) fn diagnose(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let pid = facts.pid?;
    let OpenFiles { open, soft_limit, hard_limit } = OpenFiles::of(pid)?;
    let logged = facts.log.error(CauseKind::OpenFiles);
    let has_failed = logged.is_some_and(|error| facts.now.0.saturating_sub(error.times.last().0) < RECENT_MS);
    // The step at least triples the limit, so an error from before it no longer counts.
    let (harm, state) = if open >= Some(soft_limit) || has_failed && open.is_none_or(|open| open > soft_limit / 2) {
        (Harm::Outage, "has too many open files")
    } else if open? >= soft_limit - soft_limit / 10 {
        (Harm::Risk, "is close to its limit of open files")
    } else {
        return None;
    };
    let usage = open.map(|open| {
        format!(": {} of {}, including {} sockets", count(open), count(soft_limit), count(open_sockets(pid)))
    });
    let reason =
        format!("The broker {state}{}. At the limit, connections fail and Kafka can exit.", usage.unwrap_or_default());
    let least = soft_limit.saturating_mul(3);
    let wanted = least.max(RECOMMENDED);
    // Raising the hard limit takes a capability that containers lack.
    let limits = if hard_limit >= least { format!("{}:", wanted.min(hard_limit)) } else { wanted.to_string() };
    let step = format!(
        "Run `prlimit --pid {pid} --nofile={limits}` as root. For the next startup, set LimitNOFILE or ulimit -n to {wanted}."
    );
    Some(Diagnosis::new("open_files_limit", harm, reason, step))
}
