//! The verdict on a follower whose lag does not shrink.

use crate::dashboard::event::Event;
use crate::observe::cluster::{InSyncEstimate, LagCause};
use crate::terms::Timestamp;

use super::fixtures::NOW;
use super::replicas::facts;
use super::screen_state::verdict;
use super::verdict::running;

const THROTTLED: LagCause = LagCause::Throttled { rate: 1 << 20 };

/// Returns the verdict after the lag of this host's replica has grown for `seconds`.
fn verdict_after(seconds: u32, causes: &[LagCause]) -> String {
    let mut session = running();
    for second in 0..=seconds {
        let mut facts = facts();
        facts.at = Timestamp(NOW.0 - i64::from(seconds - second) * 1000);
        facts.brokers.push((3, None));
        facts.quorum = None;
        facts.forecasts.clear();
        facts.rows.truncate(3);
        let row = &mut facts.rows[2];
        row.lag_records = Some(90_000 + u64::from(second) * 1000);
        row.in_sync_in = InSyncEstimate::Never;
        row.causes = causes.to_vec();
        session.event(Event::ClusterSampled(Box::new(facts)));
    }
    verdict(&session)
}

#[test]
fn a_burst_does_not_make_a_throttled_follower_stuck() {
    let verdict = verdict_after(2, &[THROTTLED]);
    assert!(verdict.starts_with("CATCHING UP: "), "{verdict}");
}

#[test]
fn a_lag_that_keeps_growing_is_not_called_catching_up() {
    for (causes, start) in [
        (vec![THROTTLED], "DEGRADED: Broker 3 does not catch up: a replication throttle"),
        (
            vec![LagCause::StandsStill { seconds: 60 }],
            "DEGRADED: Broker 3 does not catch up: the follower has fetched nothing",
        ),
        (vec![], "DEGRADED: The replicas here do not catch up."),
    ] {
        let verdict = verdict_after(60, &causes);
        assert!(verdict.starts_with(start), "{verdict}");
    }
}
