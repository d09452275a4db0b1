//! SAFE TO START is never followed by a failed startup.
