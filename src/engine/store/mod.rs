//! The data in the state dir (`STATE`), the directory that krescue keeps between runs: plans and their file contents,
//! old values of cluster changes, known damage, stored scans, and verify results.

pub(crate) mod admin_store;
pub(in crate::engine) mod backup_dirs;
pub(in crate::engine) mod contents;
pub(in crate::engine) mod damage_store;
pub(in crate::engine) mod loss_store;
pub(in crate::engine) mod parallel;
pub(in crate::engine) mod plan_file;
pub(in crate::engine) mod plan_store;
pub(in crate::engine) mod prune;
pub(in crate::engine) mod route_store;
pub(in crate::engine) mod scans;
pub(in crate::engine) mod skipped_store;
pub(crate) mod verify_store;
