//! `export` prints what it can read, and reports the rest.

use super::{FailingDisk, segment_path};

#[test]
fn an_export_goes_on_past_an_unreadable_inode_partition_or_log_dir() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    disk.tree.add_partition("d2", "t-1", 1);
    let bad_inode = format!("fail lookup {}", segment_path(1000));
    for (fault, target, exit, records) in [
        (bad_inode.as_str(), "t-0", 1, 2990),
        ("fail lookup /u-0", "t", 0, 4990),
        ("fail lookup /t-0", "t", 1, 1000),
        ("fail list /t-0", "t", 1, 1000),
        ("fail list /", "t", 3, 1000),
        ("fail list /", "t-1", 0, 1000),
    ] {
        disk.set(fault);
        let ran = disk.run(&format!("export {target}")).exits(exit);
        assert_eq!(ran.lines().len(), records, "{fault}");
    }
    disk.run("export t-0").exits(1);
}
