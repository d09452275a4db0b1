//! The broker of `krescue demo`, which the library does not export.

use std::path::Path;

use krescue::demo::DemoTree;
use krescue::testing::demo::write_broker;

/// Unpacks the broker that has the only replica of the damaged `payments-1`.
pub fn write_only_copy(folder: &Path) -> DemoTree {
    let tree = write_broker(folder).unwrap();
    let changes = include_bytes!("../../../demo-data/only-copy.tar.zst");
    krescue::testing::disk::unpack(changes, folder).unwrap();
    tree
}
