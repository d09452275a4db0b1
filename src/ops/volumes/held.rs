//! Finds the space that a running broker keeps in use, because it has not closed files that were deleted.

use std::time::Duration;

use crate::disk::{DeletedSegment, Volume, deleted_files_of};
use crate::host::Host;
use crate::ops::clock;
use crate::plan::volumes::{HeldFiles, VolumeLoad};

/// Less than one part in this many of a volume is not worth a restart.
const NOTABLE_DIVISOR: u64 = 20;
/// A healthy broker closes a deleted file within this many ms.
const CLOSING_MS: u64 = 3_000;

/// Returns the files that the broker holds on a volume, if they take much of it. It waits for those that were just deleted.
pub(super) fn held_files(load: &VolumeLoad, host: &Host) -> Option<HeldFiles> {
    let least = load.space.total / NOTABLE_DIVISOR;
    if load.other_bytes() < least {
        return None;
    }
    let pid = host.presence.pid()?;
    let device = Volume::of(load.dirs.first()?).ok()?.device;
    let held_for = |ms: u64| -> u64 {
        let files = deleted_files_of(pid, &[device]);
        let deadline = clock::now().0.saturating_sub_unsigned(ms);
        files.iter().filter(|file| file.changed_at.0 <= deadline).map(|file| file.allocated).sum()
    };
    if held_for(0) < least {
        return None;
    }
    let mut bytes = held_for(CLOSING_MS);
    if bytes < least {
        std::thread::sleep(Duration::from_millis(CLOSING_MS));
        bytes = held_for(CLOSING_MS);
    }
    if bytes < least {
        return None;
    }
    let has_served_segment = DeletedSegment::open_in(pid, &host.log_dirs).iter().any(DeletedSegment::is_served);
    Some(HeldFiles { bytes, has_served_segment })
}
