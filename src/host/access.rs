//! Limits what a `Host` (the lazy reader of this machine's broker) may read, and whom it may ask over the network.
//!
//! Each kind of command opens the host with one of the `HostAccess` constants, so that a cheap poll stays cheap.

use super::ports::Ports;

/// Which files may be read beyond their names and sizes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Batches {
    /// No batch of a partition is read, apart from the headers before a suspected gap.
    Never,
    /// Batches are read when a check or the preview of a repair needs them.
    AsNeeded,
}

/// Whether the metadata log may be read while a broker is using it. That of a stopped broker is always read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhileRunning {
    Skip,
    Read,
}

/// Who may be asked over the network. Each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Network {
    Offline,
    ZooKeeper,
    /// The other brokers, while this one is stopped.
    PeersIfStopped,
    /// The other brokers, also while this one has an offline log dir, and the `--bootstrap` servers at any time.
    Peers,
}

/// The limits of what a host reads on first use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HostAccess {
    pub(crate) batches: Batches,
    pub(crate) metadata: WhileRunning,
    pub(crate) network: Network,
    /// Whether the ports of a stopped broker are bound for a test (`Try`), looked up in `/proc` (`Inspect`) or not
    /// checked (`Leave`).
    pub(crate) listeners: Ports,
    /// Whether krescue connects to the controllers of a stopped broker. Only `Try` does.
    pub(crate) controllers: Ports,
}

impl HostAccess {
    /// The files of this host, and no network.
    pub(crate) const FILES: Self = Self {
        batches: Batches::AsNeeded,
        metadata: WhileRunning::Skip,
        network: Network::Offline,
        listeners: Ports::Leave,
        controllers: Ports::Leave,
    };

    /// The files of this host, with the metadata log of a running broker.
    pub(crate) const ALL_FILES: Self = Self { metadata: WhileRunning::Read, ..Self::FILES };

    /// The files and the cluster metadata, wherever that is kept.
    pub(crate) const METADATA: Self = Self { network: Network::ZooKeeper, ..Self::ALL_FILES };

    /// A check that runs by itself. It binds no port, because a broker that starts at that moment would fail on it.
    pub(crate) const POLL: Self = Self { listeners: Ports::Inspect, ..Self::FILES };

    /// The check of a stopped broker that the dashboard runs by itself. It binds no port either.
    pub(crate) const DASHBOARD: Self = Self { network: Network::PeersIfStopped, controllers: Ports::Try, ..Self::POLL };

    /// Names, sizes and small files, which are cheap enough for a timer.
    pub(crate) const STATUS: Self = Self { batches: Batches::Never, ..Self::POLL };

    /// A check that a person has requested.
    pub(crate) const PREFLIGHT: Self =
        Self { network: Network::PeersIfStopped, listeners: Ports::Try, controllers: Ports::Try, ..Self::FILES };

    /// A requested check that does not scan the partitions, and so need not ask other brokers for their copies.
    pub(crate) const PREFLIGHT_STRUCTURE: Self = Self { network: Network::ZooKeeper, ..Self::PREFLIGHT };

    /// A requested check of the metadata log, which asks no broker.
    pub(crate) const NODE_CHECK: Self = Self { listeners: Ports::Try, controllers: Ports::Try, ..Self::ALL_FILES };

    /// A repair plan, which reports whether other brokers have copies of the records that it deletes.
    pub(crate) const PLAN: Self = Self { network: Network::Peers, ..Self::FILES };

    /// A plan that needs the topic settings even while the broker is running, as one that frees space does.
    pub(crate) const PLAN_WITH_METADATA: Self = Self { metadata: WhileRunning::Read, ..Self::PLAN };

    /// Returns this access with at most the given network.
    pub(crate) fn limited_to(self, network: Network) -> Self {
        Self { network: self.network.min(network), ..self }
    }
}
