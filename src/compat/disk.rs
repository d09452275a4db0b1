//! The released paths of items that have moved or were renamed.

pub use crate::disk::{
    DeletedOpenFile as HeldFile, ReadOptions as ReadManner, ReadRateLimiter as Pace, deleted_open_files as held_files,
    lock_state as look_at_lock, reclaimable_files as needless_files,
};

mod methods {
    use crate::disk::DiskError;
    use crate::disk::ReadRateLimiter;

    #[doc(hidden)]
    impl DiskError {
        pub fn sentence(&self) -> String {
            Self::message(self)
        }
    }

    #[doc(hidden)]
    impl ReadRateLimiter {
        pub fn take(&self, bytes: u64) {
            Self::acquire(self, bytes);
        }
    }
}
