//! Ports that the broker will bind, and controllers that it must reach.

use super::facts::StartupFacts;
use super::problem::{Problem, StartupEffect};
use crate::log::{FindingCode, Severity};

/// Reports each port that cannot be bound now.
pub(super) fn ports(facts: &StartupFacts) -> Vec<Problem> {
    let refused = facts.config.ports.iter();
    refused
        .filter_map(|port| Some((port, port.refused.as_ref()?)))
        .map(|(port, cause)| {
            let when = if port.is_controller {
                "Kafka will exit before it loads any partition"
            } else {
                "Kafka binds listeners last, so it will exit only after the whole recovery"
            };
            let text = format!("{} cannot be bound ({cause}). {when}.", port.listener);
            let number = port.listener.rsplit(':').next().unwrap_or("PORT");
            Problem::new(FindingCode::PortInUse, StartupEffect::Exits, text)
                .next(format!("Find the process that uses the port: ss -ltnp 'sport = :{number}'"))
        })
        .collect()
}

/// Reports unreachable controllers. Without a controller leader, Kafka loads no log.
pub(super) fn controllers(facts: &StartupFacts) -> Vec<Problem> {
    let all = &facts.config.controllers;
    let unreachable: Vec<_> = all.iter().filter_map(|of| Some((of, of.refused.as_ref()?))).collect();
    let Some(((first, cause), rest)) = unreachable.split_first() else {
        return Vec::new();
    };
    let more = match rest.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let reachable = all.len() - unreachable.len();
    let what = format!(
        "{} of the {} controllers in {} cannot be reached: {} ({cause}){more}",
        unreachable.len(),
        all.len(),
        first.key,
        first.address
    );
    let is_controller = all.iter().any(|of| of.is_self);
    // Bootstrap servers may be a subset of the voters, so one is enough. A voter list needs a majority.
    let is_enough = match first.key {
        "controller.quorum.voters" => reachable * 2 > all.len(),
        _ => reachable > 0,
    };
    let problem = if is_enough {
        let text = format!("{what}. The others are enough to elect a leader.");
        Problem::new(FindingCode::ControllerAway, StartupEffect::Nothing, text).severity(Severity::Warning)
    } else if is_controller {
        let text = format!(
            "{what}. No leader is elected and no partition is loaded until a majority is up, so \
             start them together."
        );
        Problem::new(FindingCode::ControllerAway, StartupEffect::TakesLonger, text)
    } else {
        let text = format!(
            "{what}. Without a controller leader, Kafka loads no partition and exits after 60 s \
             (initial.broker.registration.timeout.ms)."
        );
        Problem::new(FindingCode::ControllerAway, StartupEffect::Exits, text)
    };
    vec![problem.next(
        "Start the controllers first, or fix DNS and the network. Kafka uses the same addresses \
         at startup.",
    )]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::preflight::facts::ControllerFacts;
    use crate::plan::preflight::testing::facts;

    fn reported(key: &'static str, all: &[(bool, bool)]) -> Option<(StartupEffect, Severity)> {
        let mut facts = facts(Vec::new());
        facts.config.controllers = all
            .iter()
            .map(|(is_self, is_there)| ControllerFacts {
                address: "c:9093".to_owned(),
                key,
                is_self: *is_self,
                refused: (!is_there).then(|| "refused".to_owned()),
            })
            .collect();
        let found = controllers(&facts).into_iter().next();
        found.map(|problem| (problem.at_boot, problem.finding.severity))
    }

    #[test]
    fn voters_need_a_majority_and_bootstrap_servers_need_one() {
        const VOTERS: &str = "controller.quorum.voters";
        const SERVERS: &str = "controller.quorum.bootstrap.servers";
        let reachable = (false, true);
        let unreachable = (false, false);
        let own = (true, true);
        let warning = Some((StartupEffect::Nothing, Severity::Warning));
        let dies = Some((StartupEffect::Exits, Severity::Fatal));
        let waits = Some((StartupEffect::TakesLonger, Severity::Warning));
        assert_eq!(reported(VOTERS, &[reachable; 3]), None);
        assert_eq!(reported(VOTERS, &[reachable, reachable, unreachable]), warning);
        assert_eq!(reported(VOTERS, &[reachable, unreachable, unreachable]), dies);
        assert_eq!(reported(VOTERS, &[own, unreachable, unreachable]), waits);
        assert_eq!(reported(VOTERS, &[own, reachable, unreachable]), warning);
        assert_eq!(reported(SERVERS, &[reachable, unreachable, unreachable]), warning);
        assert_eq!(reported(SERVERS, &[unreachable, unreachable]), dies);
        assert_eq!(reported(VOTERS, &[]), None, "no controller was probed");
    }
}
