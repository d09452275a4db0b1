//! The demo's broker, as the host of an operator who follows the manual.

use krescue::testing::demo::write_broker;
use test_support::demo::write_only_copy;
use test_support::host::Host;

pub(crate) fn crashed() -> Host {
    Host::demo(|home| write_broker(home).unwrap())
}

/// Returns the crashed broker with the only replica of its corrupt partition.
pub(super) fn with_only_copy() -> Host {
    Host::demo(write_only_copy)
}

/// Returns the broker after a recovery that has lost nothing.
pub(super) fn recovered() -> Host {
    let host = crashed();
    host.run("recover --decide payments-1=salvage --apply --yes-to-all").exits(0);
    host
}
