//! Injected errors in the log dirs and the state dir. `power_cut` and `failing_disk` simulate failing hardware.

mod each_fault;
mod state_faults;
mod storage;
