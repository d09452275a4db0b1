//! Quorum state, voters and initial feature levels, as stored on one node's disk.

use std::collections::BTreeMap;
use std::convert::Infallible;

use crate::format::quorum_state::QuorumState;
use crate::metadata::fold::{FoldError, ImageFold};
use crate::metadata::image::MetadataImage;
use crate::metadata::metadata_dir::for_each_batch;
use crate::terms::{LeaderEpoch, Offset, Timestamp};

/// A node's metadata other than topics and brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeMetadata {
    /// The first offset that is not in the image, and the timestamp of its last record. `None` if the metadata log was
    /// not read.
    pub as_of: Option<(Offset, Timestamp)>,
    /// The feature levels in the image, including `metadata.version`.
    pub features: BTreeMap<String, i16>,
    /// The contents of `quorum-state`, or the reason why it is unreadable. `None` if the file does not exist.
    pub quorum_state: Option<Result<QuorumState, String>>,
    pub voters: Option<(Vec<i32>, VotersSource)>,
    /// The features that the node was formatted with. `None` if the bootstrap file is missing.
    pub bootstrap: Option<BootstrapFile>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VotersSource {
    /// Control records in the metadata log of a dynamic quorum (KIP-853).
    Records,
    /// A `quorum-state` file of version 0.
    QuorumState,
    Config,
}

impl VotersSource {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Records => "the metadata log",
            Self::QuorumState => "quorum-state",
            Self::Config => "controller.quorum.voters",
        }
    }
}

/// What a node was formatted with: `bootstrap.checkpoint`, or the snapshot at offset 0 that 4.4 writes instead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BootstrapFile {
    /// The file's path inside the log dir.
    pub file: String,
    /// The feature levels, or the reason why they are unreadable.
    pub features: Result<BTreeMap<String, i16>, FoldError>,
}

impl BootstrapFile {
    pub fn parse(file: &str, bytes: &[u8]) -> Self {
        let mut fold = ImageFold::new();
        let read = |position: u64, count: usize| -> Result<Vec<u8>, Infallible> {
            let from = usize::try_from(position).unwrap_or(usize::MAX).min(bytes.len());
            let rest = bytes.get(from..).unwrap_or_default();
            Ok(rest.get(..count).unwrap_or(rest).to_vec())
        };
        let Ok(walked) = for_each_batch(0, read, |batch| fold.apply_snapshot_batch(batch));
        let has_footer = fold.end_snapshot(Offset::ZERO, LeaderEpoch(0));
        let features = match walked {
            Err(error) => Err(error),
            Ok(_) if !has_footer => Err(FoldError::NoFooter),
            Ok(_) => Ok(feature_levels(fold.image())),
        };
        Self { file: file.to_owned(), features }
    }
}

pub(crate) fn feature_levels(image: &MetadataImage) -> BTreeMap<String, i16> {
    image.features().map(|(name, level)| (name.to_owned(), level)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_snapshot_has_no_features() {
        let parse = |bytes: &[u8]| BootstrapFile::parse("bootstrap.checkpoint", bytes).features;
        assert_eq!(parse(b""), Err(FoldError::NoFooter));
        assert!(parse(&[7; 100]).is_err());
    }
}
