//! The problems of the listeners' keys and logins, and of the address at which the quorum looks for this node.

use super::problem_of;
use crate::client::ListenerEffect;
use crate::host::Host;
use crate::host::connection::{FaultyListener, listener_faults};
use crate::host::ports::unreachable_own_voter;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, not_checked};
use crate::settings::{ConfigIssue, ConfigIssueKind, ConfigOrigin};

/// A listener may fail, so there is no all-clear.
pub(crate) const LISTENER_UNCONFIRMED: ProblemKind = ProblemKind::Other("listener_unconfirmed");
/// A listener cannot be checked even on a healthy host. An all-clear is possible, and says so.
pub(crate) const LISTENER_OUT_OF_REACH: ProblemKind = ProblemKind::Other("listener_out_of_reach");

pub(super) fn listener_problems(host: &Host) -> Vec<Problem> {
    let Some(path) = &host.candidate.broker.path else {
        return Vec::new();
    };
    let problem = |FaultyListener { name, fault, setting }| {
        let (key, line) = setting.map_or((fault.key, None), |(key, line)| (key, Some(line)));
        let origin = match line {
            None => ConfigOrigin::Nowhere,
            Some(0) => ConfigOrigin::Override,
            Some(line) => ConfigOrigin::Line(line),
        };
        let next = "Correct the setting, or the file that it names.";
        let of_issue =
            |kind, text| problem_of(host, path, ConfigIssue { kind, key, origin, text, next: next.to_owned() });
        let cause = fault.cause;
        match fault.effect {
            ListenerEffect::Exits => {
                of_issue(ConfigIssueKind::Rejected, format!("Listener {name} cannot start: {cause}."))
            }
            ListenerEffect::RefusesClients => {
                of_issue(ConfigIssueKind::Suspicious, format!("Clients cannot connect to listener {name}: {cause}."))
            }
            ListenerEffect::Unconfirmed => {
                let problem = not_checked(format!("It is unknown whether listener {name} can start: {cause}."));
                let next = "Correct that, unless the broker gets it in a way that krescue does not see. \
                            To have a JAAS file checked, name it in KAFKA_OPTS.";
                // A running broker has accepted what krescue cannot confirm.
                let severity = if host.presence.is_running() { Severity::Routine } else { Severity::Warning };
                Problem { kind: LISTENER_UNCONFIRMED, ..problem.severity(severity).next(next) }
            }
            ListenerEffect::OutOfReach => {
                let text = format!("Listener {name} was not fully checked: {cause}.");
                let problem = Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text);
                Problem { kind: LISTENER_OUT_OF_REACH, ..problem.severity(Severity::Routine) }
            }
        }
    };
    listener_faults(host, path).into_iter().map(problem).collect()
}

/// Warns if `controller.quorum.voters` gives this node an address that does not lead to its controller.
pub(crate) fn own_voter_problem(host: &Host) -> Option<Problem> {
    // A container has its name and its address only while it is running, and only in its own network.
    if host.launch.is_in_container() {
        return None;
    }
    let (address, cause) = unreachable_own_voter(&host.candidate.broker)?;
    let text = format!(
        "controller.quorum.voters gives this node the address {address}, which is not its controller listener and cannot be \
         reached ({cause}). Brokers that cannot reach the quorum exit at startup."
    );
    let problem = not_checked(text).severity(Severity::Warning);
    Some(Problem { kind: super::CONFIG, ..problem.next("Correct that address or DNS, unless a proxy forwards it.") })
}
