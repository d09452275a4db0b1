//! What a drill can do to its cluster. Every choice comes from the seed.

mod acls;
mod disks;
mod files;
mod growth;
mod load;
mod periods;
mod processes;
mod random;
mod saved;
mod spill;
mod volume;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use test_support::real_kafka::process::Process;
use test_support::real_kafka::random::Random;

use super::cluster::{Cluster, Shape};
use super::judge::Unavoidable;
use super::moments::truth::Cause;
pub(super) use files::Damage;
pub(super) use growth::{COMPACTED, GROWING};
pub(super) use load::Flood;
use load::Load;
pub(super) use volume::Volume;

/// A step outside krescue, such as raising the heap.
pub(super) struct Remedy {
    /// The operator takes the step when krescue gives one of these as `next_code`, without a command.
    pub(super) codes: &'static [&'static str],
    pub(super) action: Box<dyn FnOnce(&mut Scene)>,
}

/// What a drill demands beyond the checks of every drill.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent demands")]
pub(super) struct Goals {
    /// The contents of the log dirs of a victim whose volumes are all full. It must be back in three plans, without a move.
    pub(super) on_full_volumes: Option<Vec<PathBuf>>,
    /// The commands that no step may name.
    pub(super) needless: &'static [&'static str],
    /// The partitions that must keep their log end offsets.
    pub(super) end_offsets: Vec<(String, i64)>,
    /// Whether commits have filled the volume. Every group must keep its offsets, and the volume must have room again.
    pub(super) has_commit_flood: bool,
    /// When [`GROWING`] began to grow. One plan must make the volume level off.
    pub(super) growing_since: Option<Instant>,
    /// Whether a run may stop to ask for another confirmation.
    pub(super) may_ask_again: bool,
    /// The codes of the steps that krescue must give before an all-clear, because no client would notice the fault soon.
    pub(super) required_advice: Vec<&'static str>,
    /// The deleted records that an export must still get from the quarantine.
    pub(super) save: Option<saved::Save>,
    /// The topic whose retention no step may change.
    pub(super) keeps_retention: Option<&'static str>,
    /// How long the load continues after the operator's work, if not for that operator's usual time.
    pub(super) load_time: Option<Duration>,
}

/// A cluster and what has happened to it.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Scene {
    pub(super) cluster: Cluster,
    /// The broker that a fault hits, unless the drill names another one.
    pub(super) victim: u32,
    /// One line for each seeded fault.
    pub(super) faults: Vec<String>,
    pub(super) unavoidable: Unavoidable,
    /// Whether consumers have reported corrupt records. The operator then begins with `verify`.
    pub(super) has_consumer_errors: bool,
    /// Whether a disk returns errors. krescue then trusts no earlier scan, so its passes are not limited.
    pub(super) has_disk_errors: bool,
    pub(super) goals: Goals,
    pub(super) remedies: Vec<Remedy>,
    /// Whether the preferred replicas lead again once the cluster is healthy, as they do by default after five minutes.
    pub(super) rebalances_leaders: bool,
    /// The `next_text` that the current remedy follows.
    pub(super) advice: String,
    /// Whether several hosts need the same repair, so that the limit of steps applies to each.
    pub(super) counts_steps_per_node: bool,
    /// Whether the operator comes only after several failed restarts.
    pub(super) is_late: bool,
    /// What keeps the volume of each node full until its restart loop is stopped.
    pub(super) spills: BTreeMap<u32, spill::Spill>,
    /// The victim's `krescue prescan`. With it, most of the unflushed bytes must not be read again.
    pub(super) prescan: Option<Process>,
    /// Whether the operator recovers even a node that is too small for krescue to advise it.
    pub(super) recovers_before_start: bool,
    /// Whether the unattended recovery runs before the operator comes.
    pub(super) has_recovery_unit: bool,
    /// A fault that begins once the operator has started a broker.
    pub(super) after_start: Option<fn(&mut Self)>,
    /// The kind of each fault, with its node.
    causes: Vec<(u32, Cause)>,
    load: Load,
    random: Random,
    /// The partitions whose files were damaged. Each is chosen only once.
    pub(super) damaged: BTreeSet<(u32, String)>,
    volumes: BTreeMap<u32, Volume>,
}

impl Scene {
    pub(super) fn new(cluster: Cluster, seed: u64) -> Self {
        Self {
            victim: if cluster.shape == Shape::One { 1 } else { 2 },
            cluster,
            faults: Vec::new(),
            unavoidable: Unavoidable::default(),
            has_consumer_errors: false,
            has_disk_errors: false,
            goals: Goals::default(),
            remedies: Vec::new(),
            rebalances_leaders: false,
            advice: String::new(),
            counts_steps_per_node: false,
            is_late: false,
            spills: BTreeMap::new(),
            prescan: None,
            recovers_before_start: false,
            has_recovery_unit: false,
            after_start: None,
            causes: Vec::new(),
            load: Load::default(),
            random: Random::new(seed),
            damaged: BTreeSet::new(),
            volumes: BTreeMap::new(),
        }
    }

    pub(super) fn on_advice(&mut self, codes: &'static [&'static str], action: impl FnOnce(&mut Self) + 'static) {
        let action = Box::new(action);
        self.remedies.push(Remedy { codes, action });
    }

    /// Returns a required step that the operator has not got yet.
    pub(super) fn missing_advice(&self) -> Option<&'static str> {
        let mut required = self.goals.required_advice.iter().copied();
        required.find(|code| self.remedies.iter().any(|remedy| remedy.codes.contains(code)))
    }

    pub(super) fn record(&mut self, id: u32, cause: Cause, fault: &str) {
        self.causes.push((id, cause));
        if let Some(observer) = &mut self.cluster.observer {
            observer.causes.push(cause);
        }
        self.faults.push(format!("node {id}: {fault}"));
    }
}
