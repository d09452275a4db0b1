//! Checks whether the controller quorum outlasts the stop of this node.

use crate::check::voters::{StopEffect, VoterAnswer, Voters};
use crate::format::quantity::short_list;
use crate::host::Host;
use crate::host::ports::has_role;
use crate::log::{FindingCode, Severity};
use crate::ops::cluster::connection::lacks_controller_login;
use crate::ops::diagnosis::quorum::ask_through_broker;
use crate::ops::quorum::VoterClients;
use crate::plan::preflight::{
    Problem, ProblemKind, SourceState, StartupEffect, StopObjection, StopVerdict, not_checked,
};
use crate::present::text::plural;

/// Returns what speaks against the stop, and whether the other controllers were checked.
pub(super) fn check(host: &Host) -> (Option<StopObjection>, SourceState) {
    let names = |ids: &[i32]| short_list(ids.iter().map(|id| format!("controller {id}")).collect::<Vec<_>>(), 3);
    match stop_effect(host) {
        StopEffect::Harmless => (None, SourceState::Read),
        StopEffect::EndsQuorum { voters, down } if down.is_empty() => {
            let size = plural(voters as u64, "controller", "controllers");
            let text = format!(
                "A stop would end the controller quorum, because it has only {size}. No leader can be elected until \
                 this node is back."
            );
            let next = "Add controllers, or accept the outage. It is unavoidable with fewer than three.";
            let mut found = objection(StopVerdict::DoNotStop, text, next.to_owned());
            if voters == 1 {
                // A cluster with one controller is built for this pause, so it is no fault and no reason to fail a script.
                found = StopObjection {
                    verdict: StopVerdict::WithCare,
                    problem: found.problem.severity(Severity::Routine),
                };
            }
            (Some(found), SourceState::Read)
        }
        StopEffect::EndsQuorum { voters, down } => {
            let text = format!(
                "A stop would end the controller quorum, because {} of {voters} controllers cannot be reached.",
                down.len()
            );
            let next = format!("Bring back {} first.", names(&down));
            (Some(objection(StopVerdict::NotYet, text, next)), SourceState::Read)
        }
        StopEffect::Unconfirmed(ids) => {
            let who = if ids.is_empty() { "the other controllers".to_owned() } else { names(&ids) };
            let text = format!(
                "It is unknown whether enough controllers would remain, because krescue could not check {who}."
            );
            let next = "Check the other controllers. If the cluster needs a login, pass --broker-login or --command-config FILE.";
            // A missing login is no sign of a fault, so it does not change the exit code.
            let lacks_login = lacks_controller_login(host.context(), &host.candidate);
            let severity = if lacks_login { Severity::Routine } else { Severity::Warning };
            (None, SourceState::Missing(Box::new(not_checked(text).severity(severity).next(next))))
        }
    }
}

pub(super) fn objection(verdict: StopVerdict, text: String, next: String) -> StopObjection {
    let problem = Problem::new(FindingCode::ControllerAway, StartupEffect::Nothing, text);
    let problem = Problem { kind: ProblemKind::Other("stop"), ..problem.severity(Severity::Warning).next(next) };
    StopObjection { verdict, problem }
}

fn stop_effect(host: &Host) -> StopEffect {
    if host.presence.is_down() || !has_role(&host.candidate.broker, "controller") {
        return StopEffect::Harmless;
    }
    let Some(node) = host.node_id() else {
        return StopEffect::Unconfirmed(Vec::new());
    };
    let image = host.current_topics().image.as_ref();
    let mut brokers = image.iter().flat_map(|image| image.brokers());
    let mut voters =
        Voters { node, serves_others: brokers.any(|(id, broker)| id != node && !broker.fenced), ..Voters::default() };
    let mut listening = Vec::new();
    for (id, controller) in host.reach_voters() {
        if controller.refused.is_some() {
            voters.answers.insert(id, VoterAnswer::Unreachable);
        } else {
            voters.answers.insert(id, VoterAnswer::Listening);
            listening.push((id, controller.address));
        }
    }
    // A closed port shows a dead voter at once, and without a login. Only a request shows a frozen one.
    if matches!(voters.stop_effect(), StopEffect::Unconfirmed(_)) {
        let answers = VoterClients::new(host.context(), &host.candidate).ask(&listening);
        voters.answers.extend(answers.silent.iter().map(|id| (*id, VoterAnswer::Silent)));
        voters.leader_view = answers.leader_view.ok().or_else(|| ask_through_broker(host)?.ok());
    }
    voters.stop_effect()
}
