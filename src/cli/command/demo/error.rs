//! Words a failure to write the demo.

use crate::demo::DemoError;
use crate::ops::{ErrorCode, Exit, OpError};

pub(super) fn failed(error: DemoError) -> OpError {
    match error {
        DemoError::Cancelled => OpError::new(Exit::Stopped, "writing the demo was interrupted"),
        error @ DemoError::NoSpace { .. } => OpError::refused("not enough space for the demo")
            .code(ErrorCode::NotEnoughSpace)
            .because(&error)
            .hint("Set TMPDIR to a larger volume, or choose a smaller --size."),
        error => OpError::failed("cannot write the demo").code(ErrorCode::FileUnwritable).because(&error),
    }
}
