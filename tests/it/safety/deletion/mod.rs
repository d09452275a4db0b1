//! Nothing is deleted without evidence.
