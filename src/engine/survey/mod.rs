//! Measures the disk usage of log dirs and their volumes from file names and sizes.

pub(crate) mod volume_facts;
pub(crate) mod volume_samples;
pub(crate) mod volume_survey;
