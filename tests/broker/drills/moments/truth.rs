//! What a drill knows about the watched broker. Patterns are regular expressions that ignore case.

/// The seconds until a new controller is elected and has fenced a dead broker.
const FENCING: u64 = 12;
/// The seconds until a leader drops a follower from the ISR, with a `replica.lag.time.max.ms` of 10 s.
const ISR_SHRINK: u64 = 15;
/// The seconds until the next restart is overdue. Nothing else shows that the drill's supervisor was stopped.
const OVERDUE: u64 = 12;
pub(super) const START_VERDICTS: &[&str] = &["SAFE TO START", "START WITH CARE", "DO NOT START"];
const FULL: &str = r"\bfull\b|space|\bfree\b";

/// A kind of fault that a drill makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::drills) enum Cause {
    Kill,
    PowerCut,
    Damage,
    /// Acknowledged bytes are missing or zeroed, which is evidence of a power cut.
    LostWrites,
    Metadata,
    SmallHeap,
    FullDisk,
    /// A file that is not Kafka's takes the space.
    OtherFiles,
    FailedDisk,
    ReplacedDisk,
    FailedFollower,
    LostQuorum,
}

/// The words that blame a cause, with the faults that justify them.
pub(super) const CLAIMS: [(&str, &[Cause]); 8] = [
    ("firewall", &[]),
    ("not Kafka's|other files", &[Cause::OtherFiles]),
    ("power (cut|loss|fail)|lost power", &[Cause::PowerCut, Cause::LostWrites]),
    ("OutOfMemory|out of memory", &[Cause::SmallHeap]),
    ("disk full|is full|no space left", &[Cause::FullDisk]),
    (r"log dir \S+ is offline", &[Cause::FullDisk, Cause::FailedDisk]),
    ("marked .*as failed", &[Cause::FailedFollower, Cause::FullDisk, Cause::FailedDisk]),
    (r"(no|lost( its| the)?) (controller )?quorum|quorum (is lost|has no)", &[Cause::LostQuorum]),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::drills) enum Phase {
    /// The drill or the operator is changing the host, so only agreement can be judged.
    Changing,
    Fault,
    /// A fault in which the process comes and goes, and the verdict may follow it.
    RestartLoop,
    Curing,
    NoFault,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::drills) struct Truth {
    pub(super) name: &'static str,
    pub(super) phase: Phase,
    /// The verdicts that are true.
    pub(super) labels: &'static [&'static str],
    /// The verdict and its reason must match each of these.
    pub(super) names: &'static [&'static str],
    /// Neither the reason nor the step may match one of these.
    pub(super) denies: &'static [&'static str],
    /// The seconds that Kafka needs to notice the change.
    pub(super) timeout: u64,
}

impl Truth {
    const fn new(name: &'static str, phase: Phase, labels: &'static [&'static str]) -> Self {
        Self { name, phase, labels, names: &[], denies: &[], timeout: 0 }
    }

    const fn fault(name: &'static str, labels: &'static [&'static str], names: &'static [&'static str]) -> Self {
        Self { names, denies: &["cause[^.]* is gone"], timeout: FENCING, ..Self::new(name, Phase::Fault, labels) }
    }

    pub(in crate::drills) const CHANGING: Self = Self::new("the host is being changed", Phase::Changing, &[]);

    pub(in crate::drills) const HEALTHY: Self = Self::new("healthy", Phase::NoFault, &["HEALTHY"]);
    pub(in crate::drills) const HEALTHY_WITH_SETTING: Self = Self {
        names: &["^HEALTHY|emergency setting|quota"],
        ..Self::new("healthy, with an emergency setting", Phase::NoFault, &["HEALTHY", "DEGRADED"])
    };
    pub(in crate::drills) const HEALTHY_AFTER_LOSS: Self = Self {
        names: &["^HEALTHY|loss|lost"],
        ..Self::new("healthy, after a loss", Phase::NoFault, &["HEALTHY", "DEGRADED"])
    };
    pub(in crate::drills) const MAY_START: Self = Self {
        timeout: FENCING,
        ..Self::new("stopped, and a start loses nothing", Phase::NoFault, &["SAFE TO START", "START WITH CARE"])
    };
    pub(in crate::drills) const SHUT_DOWN: Self = Self {
        name: "shut down cleanly",
        denies: &["killed|crash|failed|ended the (last )?startup"],
        timeout: 0,
        ..Self::MAY_START
    };

    pub(in crate::drills) const STOPPING: Self = Self::new("shutting down", Phase::Curing, &["STOPPING"]);
    pub(in crate::drills) const STARTING: Self = Self::new("starting", Phase::Curing, &["STARTING"]);
    pub(in crate::drills) const CATCHING_UP: Self = Self::new("catching up", Phase::Curing, &["CATCHING UP"]);
    pub(in crate::drills) const PEER_IN_TRANSIT: Self =
        Self::new("another broker is leaving or joining", Phase::Curing, &["DEGRADED", "CATCHING UP"]);

    pub(in crate::drills) const PEER_DOWN: Self =
        Self::fault("another broker is down", &["DEGRADED"], &[r"broker \d is down|brokers [^.]* are down"]);
    pub(in crate::drills) const NO_QUORUM: Self = Self::fault("the quorum is lost", &["DEGRADED"], &["quorum"]);
    pub(in crate::drills) const DEAD_DISK: Self = Self::fault("a disk is dead", &["DEGRADED"], &["log dir", "offline"]);
    pub(in crate::drills) const FAILED_FOLLOWER: Self =
        Self { timeout: ISR_SHRINK, ..Self::fault("a follower is marked as failed", &["DEGRADED"], &["failed"]) };
    /// A rate must hold for a while before it counts. No quota is needed, because a shorter retention comes in time.
    pub(in crate::drills) const GROWING: Self = Self {
        timeout: 30,
        denies: &["to slow |--producer-rate"],
        ..Self::new("ordinary growth will fill the disk", Phase::Fault, &["DISK FILLING"])
    };
    /// STARTING is true as well, if it names the disk and does not advise waiting.
    pub(in crate::drills) const FULL_DISK_LOOP: Self = Self {
        names: &[FULL],
        denies: &["cause[^.]* is gone", "risks nothing", "may succeed"],
        ..Self::new(
            "a restart loop on a full disk",
            Phase::RestartLoop,
            &["CRASH LOOP", "STARTING", "DISK FULL", "DO NOT START"],
        )
    };
    pub(in crate::drills) const FULL_DISK_STOPPED: Self = Self {
        name: "stopped, with a full disk",
        phase: Phase::Fault,
        labels: &["DO NOT START"],
        timeout: OVERDUE,
        ..Self::FULL_DISK_LOOP
    };

    /// Returns the truth about a running broker after `cause`.
    pub(in crate::drills) fn running_after(cause: Option<Cause>) -> Self {
        match cause {
            Some(Cause::FullDisk) => Self::fault("a disk is full, or nearly", &["DISK FULL", "DISK FILLING"], &[]),
            _ => Self::fault("the cluster has a fault", &["DEGRADED"], &[]),
        }
    }

    /// Returns the truth about a stopped broker after `cause`. The outcome of the drill shows whether it could start.
    pub(in crate::drills) fn stopped_after(cause: Option<Cause>) -> Self {
        let (name, names): (_, &[_]) = match cause {
            Some(Cause::Damage | Cause::LostWrites) => {
                ("stopped, with damage", &["records?|damage|corrupt|missing|refetch"])
            }
            Some(Cause::Metadata) => ("stopped, with bad metadata", &["metadata"]),
            Some(Cause::SmallHeap) => ("stopped, with a small heap", &["heap|memory"]),
            Some(Cause::FullDisk) => ("stopped, with too little space", &[FULL]),
            Some(Cause::FailedDisk) => ("stopped, with a failing disk", &["read|I/O|disk"]),
            Some(Cause::ReplacedDisk) => ("stopped, with a new disk", &["missing|empty|replaced|fetch|lost"]),
            _ => ("stopped", &[]),
        };
        Self::fault(name, START_VERDICTS, names)
    }
}

/// The time from one statement of the truth to the next.
#[derive(Debug, Clone)]
pub(super) struct Period {
    /// The seconds since the drill began.
    pub(super) from: u64,
    pub(super) truth: Truth,
    /// The nodes that do not serve.
    pub(super) down: Vec<u32>,
}
