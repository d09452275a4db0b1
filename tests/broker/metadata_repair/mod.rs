//! Real nodes start on repaired metadata logs, and serve what they served before.
//!
//! Each case prints a row with its role, damage and repair. `KRESCUE_DAMAGE` selects cases by a part of their row.

mod access;
mod cluster;
mod live_backup;
mod lost_end;
mod one_voter;
mod retention_after_repair;
mod three_voters;

macro_rules! for_each_version {
    ($($module:ident::$test:ident),*) => {
        $(mod $test {
            #[test]
            fn on_3_9_1() {
                super::$module::$test("3.9.1");
            }

            #[test]
            fn on_4_4_0() {
                super::$module::$test("4.4.0");
            }
        })*
    };
}

for_each_version!(
    retention_after_repair::tiering_and_defaults,
    retention_after_repair::restored_backup,
    retention_after_repair::random_histories,
    access::stays_closed,
    live_backup::ends_at_the_high_watermark,
    lost_end::new_producer,
    one_voter::only_voter,
    one_voter::standalone,
    one_voter::separate_controller,
    three_voters::static_quorum,
    three_voters::dynamic_quorum
);
