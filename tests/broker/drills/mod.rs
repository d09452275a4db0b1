//! Drills break a real cluster, follow krescue's advice, and compare the outcome with a ledger of acknowledged records.
//!
//! | Module | Job |
//! |---|---|
//! | `base`, `cluster`, `node`, `supervisor` | The cluster that a drill starts from |
//! | `faults` | What a drill can do to it |
//! | `operator`, `dashboard` | Follows the advice |
//! | `judge`, `passes` | The checks. They use `ledger`, `reading`, `intact` and `account`, and none of krescue's code. |
//! | `moments` | Judges what the dashboard, `status` and `preflight` say all through a drill |
//! | `harness` | Runs a drill and decides whether its test passes |
//!
//! The other modules are the drills. Their results go to `target/kafka/drills/results`, and `table.py` sums them up.

/// Defines a drill from a name, a cluster shape, the harm without krescue, and a fault.
///
/// Its tests are `commands_4_4_0`, `commands_3_9_1`, `kafka_4_4_0`, `late_4_4_0`, and any others that follow in brackets.
macro_rules! drill {
    ($name:ident, $shape:ident, $harm:ident, [$($run:ident),*], $fault:expr) => {
        drill!(@tests $name, $shape, $harm, [commands_4_4_0, commands_3_9_1, kafka_4_4_0, late_4_4_0 $(, $run)*], $fault);
    };
    (@tests $name:ident, $shape:ident, $harm:ident, [$($run:ident),*], $fault:expr) => {
        fn $name(scene: &mut $crate::drills::faults::Scene) {
            let fault: fn(&mut $crate::drills::faults::Scene) = $fault;
            fault(scene);
        }

        mod $name {
            use $crate::drills::cluster::Shape;
            use $crate::drills::harness::{Drill, Harm};

            const DRILL: Drill = Drill {
                module: module_path!(),
                shape: Shape::$shape,
                harm: Harm::$harm,
                fault: super::$name,
            };

            $(#[test]
            fn $run() {
                DRILL.test(stringify!($run));
            })*
        }
    };
}

mod account;
mod base;
mod cluster;
mod dashboard;
mod faults;
mod harness;
mod intact;
mod judge;
mod ledger;
mod moments;
mod node;
mod operator;
mod passes;
mod reading;
mod supervisor;

mod all_full;
mod combined;
mod confirmed_loss;
mod copies;
mod crashes;
mod damage;
mod deleted;
mod disks;
mod elections;
mod incidents;
mod judging;
mod metadata;
mod missing;
mod no_fault;
mod one_confirmation;
mod outages;
mod power_cuts;
mod prescan;
mod pressure;
mod random;
mod space;
