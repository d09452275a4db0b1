//! The Segments pane explains an unexpected verdict, and offers its steps.

use super::host::{facts, log, on_pane, with_facts};
use crate::dashboard::effect::Effect;
use crate::metadata::{CleanupPolicy, LogConfig};
use crate::plan::{AdminRequest, RecordsTo};
use crate::terms::{Offset, TopicPartition};

#[test]
fn f_plans_the_deletion_that_unblocks_retention() {
    let mut session = on_pane();
    session.type_keys("j");
    session.assert_readable("Segment 1,000 has a timestamp in the future");
    session.assert_readable("delete the records before offset 2,000. Press f to plan it.");
    session.take();
    session.type_keys("f");
    let request = AdminRequest::DeleteRecords {
        partition: TopicPartition::new("clicks", 0),
        to: RecordsTo::Offset(Offset(2000)),
    };
    assert_eq!(session.take_acts(), [Effect::PlanChange(request)]);
}

#[test]
fn without_a_running_broker_the_step_is_a_command() {
    let mut facts = facts();
    facts.host.is_served = false;
    let mut session = with_facts(facts);
    session.type_keys("3j");
    session.take();
    session.type_keys("f");
    assert_eq!(session.take_acts(), []);
    session.assert_readable("krescue delete-records clicks-0 --delete-before 2000");
}

#[test]
fn an_open_partition_explains_why_it_is_not_compacted() {
    let mut facts = facts();
    let mut config = LogConfig::default();
    config.cleanup_policy.value = CleanupPolicy::Compact;
    facts.host.logs = vec![log("users-0", 1, &[(60, 5)], &config)];
    let mut session = with_facts(facts);
    session.type_keys("3:users-0\n");
    session.assert_readable("All data is in the active segment");
    session.type_keys("C");
    session.assert_readable("--add-config max.compaction.lag.ms=3600000");
}
