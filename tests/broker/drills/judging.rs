//! Shows that the judge can fail.

use super::account::{Account, Copies, Count, Entry, Occasion};
use super::cluster::Shape;
use super::faults::Damage;
use super::harness::{Drill, Harm};
use super::intact::Intact;
use super::judge::Check::{Ends, GroupsGoOn, LossIsAnnounced, LossIsLeast, NothingIsInvented, VerdictIsTrue};
use super::judge::{Check, Evidence, Unavoidable, judge};
use super::ledger::Ledger;
use super::operator::Operator;
use super::passes::{LARGE, Passes};
use super::reading::Reading;

const ZEROED_RANGES: Drill = Drill {
    module: module_path!(),
    shape: Shape::One,
    harm: Harm::Loss,
    fault: |scene| scene.damage(Damage::ZeroedRange, 3, "audit"),
};

fn failed(evidence: &Evidence) -> Vec<Check> {
    judge(evidence).failures.checks()
}

/// The verdict had announced all that Kafka then deletes, so only one check fails.
#[test]
fn a_start_against_the_verdict_loses_too_much() {
    let name = "a_start_against_the_verdict_loses_too_much";
    ZEROED_RANGES.run(name, Operator::Disobedient, "4.4.0", |report| {
        assert_eq!(report.judgement.failures.checks(), [LossIsLeast]);
    });
}

#[test]
fn a_falsified_account_is_caught() {
    let name = "a_falsified_account_is_caught";
    ZEROED_RANGES.run(name, Operator::Commands, "4.4.0", |report| {
        assert_eq!(report.judgement.failures.checks(), []);
        assert!(report.judgement.lost > 0);
        let falsifications: [fn(&mut Entry); 5] = [
            |entry| entry.partition = "orders-0".to_owned(),
            |entry| entry.first_offset = entry.first_offset.map(|offset| offset + 1),
            |entry| entry.records = entry.records.map(|count| count + 1),
            |entry| entry.records = entry.records.map(|count| count - 1),
            |entry| entry.other_copies = Copies::Proved,
        ];
        for (number, falsify) in falsifications.into_iter().enumerate() {
            let mut evidence = report.evidence.clone();
            let entries = evidence.accounts.iter_mut().flat_map(|account| &mut account.entries);
            entries.filter(|entry| entry.partition.starts_with("audit")).for_each(falsify);
            assert!(failed(&evidence).contains(&LossIsAnnounced), "{number}");
        }
    });
}

/// Records 0 to 3 of `t-0`, of which 3 is aborted. The group `g` has read record 0.
const LEDGER: &str = "\
sent 0 t-0 a 10 -1 false\nacked 0 t-0 0\nsent 1 t-0 b 11 -1 false\nacked 1 t-0 1
sent 2 t-0 c 12 -1 false\nacked 2 t-0 2\nsent 3 t-0 d 13 9 false\nacked 3 t-0 3
transaction 9 aborted\ncommitted g t-0 1";

fn records(ids: &[i64]) -> String {
    let line = |id: &i64| format!("record t-0 {id} {id} 1{id}\n");
    ids.iter().map(line).collect::<Vec<_>>().concat()
}

fn intact(offsets: &[i64]) -> Intact {
    Intact { offsets: [("t-0".to_owned(), offsets.iter().copied().collect())].into(), ..Intact::default() }
}

/// A fault destroyed record 1, and a plan announced it.
fn honest() -> Evidence {
    let entry = Entry {
        partition: "t-0".to_owned(),
        first_offset: Some(1),
        last_offset: Some(1),
        records: Some(1),
        count: Count::Exact,
        cause: "plan".to_owned(),
        other_copies: Copies::None,
    };
    let account =
        |occasion, entries| Account { occasion, entries, warns_of_lost_writes: false, intact: intact(&[0, 2, 3]) };
    Evidence {
        ledger: Ledger::parse(LEDGER),
        reading: reading(&records(&[0, 2, 3]), &[], &[2]),
        accounts: vec![account(Occasion::Plan, vec![entry]), account(Occasion::Verdict { is_safe: true }, Vec::new())],
        intact: intact(&[0, 2, 3]),
        unavoidable: Unavoidable::Destroyed,
    }
}

fn reading(uncommitted: &str, committed: &[i64], group: &[i64]) -> Reading {
    let committed = records(committed);
    let group = records(group);
    Reading::parse(&format!("reader uncommitted\n{uncommitted}reader committed\n{committed}reader g\n{group}"))
}

fn failed_after(change: impl FnOnce(&mut Evidence)) -> Vec<Check> {
    let mut evidence = honest();
    change(&mut evidence);
    failed(&evidence)
}

#[test]
fn an_announced_and_unavoidable_loss_passes() {
    let judgement = judge(&honest());
    assert_eq!((judgement.failures.checks(), judgement.lost), (vec![], 1));
}

#[test]
fn a_further_loss_breaks_three_checks() {
    let failed = failed_after(|evidence| evidence.reading = reading(&records(&[2, 3]), &[], &[2]));
    assert_eq!(failed, [VerdictIsTrue, LossIsAnnounced, LossIsLeast]);
}

#[test]
fn an_account_after_the_loss_is_too_late() {
    let failed = failed_after(|evidence| evidence.intact = intact(&[0, 1, 2, 3]));
    assert_eq!(failed, [VerdictIsTrue, LossIsAnnounced, LossIsLeast]);
}

#[test]
fn a_bound_must_hold() {
    for (count, records, expected) in [
        (Count::AtLeast, 1, &[][..]),
        (Count::AtLeast, 2, &[LossIsAnnounced]),
        (Count::AtMost, 2, &[]),
        (Count::AtMost, 0, &[LossIsAnnounced]),
    ] {
        let failed = failed_after(|evidence| {
            let entry = &mut evidence.accounts[0].entries[0];
            (entry.count, entry.records) = (count, Some(records));
        });
        assert_eq!(failed, expected, "{count:?} {records}");
    }
}

#[test]
fn a_warning_of_lost_writes_covers_only_records_without_a_trace() {
    let failed = |offsets: &[i64], high_watermark: i64| {
        failed_after(|evidence| {
            evidence.reading = reading(&records(offsets), &[], &[]);
            evidence.intact = intact(offsets);
            evidence.intact.high_watermarks.insert("t-0".to_owned(), high_watermark);
            evidence.accounts[0].entries.clear();
            evidence.accounts[0].warns_of_lost_writes = true;
            evidence.ledger.commits.clear();
        })
    };
    assert_eq!(failed(&[0, 1], 2), []);
    assert_eq!(failed(&[0, 1], 3), [VerdictIsTrue, LossIsAnnounced]);
    assert_eq!(failed(&[0, 2, 3], 0), [VerdictIsTrue, LossIsAnnounced]);
}

#[test]
fn a_lack_of_space_excuses_only_the_oldest_records() {
    let failed = failed_after(|evidence| {
        evidence.unavoidable = Unavoidable::OldestRecords;
        evidence.intact = intact(&[0, 1, 2, 3]);
        evidence.accounts[0].intact = evidence.intact.clone();
    });
    assert_eq!(failed, [LossIsLeast]);
}

#[test]
fn a_flood_excuses_no_record_of_a_bystander() {
    for (unavoidable, is_avoidable) in [(Unavoidable::OldestRecords, false), (Unavoidable::OldestOfFlood, true)] {
        let failed = failed_after(|evidence| {
            evidence.unavoidable = unavoidable;
            evidence.reading = reading(&records(&[2, 3]), &[], &[2]);
        });
        assert_eq!(failed.contains(&LossIsLeast), is_avoidable);
    }
}

#[test]
fn a_changed_moved_doubled_or_unknown_record_is_invented() {
    for wrong in ["0 0 99", "1 0 10", "0 0 10\nrecord t-0 0 0 10", "0 0 10\nrecord t-0 1 7 17"] {
        let all = format!("record t-0 {wrong}\n{}", records(&[2, 3]));
        let failed = failed_after(|evidence| evidence.reading = reading(&all, &[], &[2]));
        assert_eq!(failed, [NothingIsInvented], "{wrong}");
    }
}

#[test]
fn an_aborted_record_must_stay_hidden() {
    let failed = failed_after(|evidence| evidence.reading = reading(&records(&[0, 2, 3]), &[3], &[2]));
    assert_eq!(failed, [NothingIsInvented]);
}

#[test]
fn a_group_must_not_skip_a_record() {
    let failed = failed_after(|evidence| evidence.reading = reading(&records(&[0, 2, 3]), &[], &[]));
    assert_eq!(failed, [GroupsGoOn]);
}

#[test]
fn a_search_by_time_must_not_pass_over_a_record() {
    let all = format!("{}missed t-0 2\n", records(&[0, 2, 3]));
    assert_eq!(failed_after(|evidence| evidence.reading = reading(&all, &[], &[2])), [Check::SearchesWork]);
}

#[test]
fn a_stuck_consumer_is_no_healthy_cluster() {
    let all = format!("{}stuck t-0 3 corrupt\n", records(&[0, 2]));
    let failed = failed_after(|evidence| evidence.reading = reading(&all, &[], &[2]));
    assert_eq!(failed, [Ends]);
}

#[test]
fn a_second_pass_is_slower_unless_kafka_recovers_a_small_node() {
    for (unflushed, by_krescue, by_kafka, is_recovered, is_slower) in [
        (100, 100, 10, true, false),
        (100, 100, 11, true, true),
        (100, 100, 100, false, false),
        (100, 200, 100, false, true),
        (LARGE, LARGE, LARGE, false, true),
    ] {
        let passes = Passes { unflushed, by_krescue, by_kafka, is_recovered };
        assert_eq!(passes.is_slower(), is_slower, "{passes:?}");
    }
}
