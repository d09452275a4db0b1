//! Broker 3 of a real cluster after a crash, with the recorded answers of brokers 1 and 2.

use std::path::Path;

use super::marker::Marker;
use super::tree::{DemoError, DemoTree, read_properties, unpack_broker};
use crate::terms::Timestamp;

/// `demo-data/README.md` describes the archive and how it was generated.
const ARCHIVE: &[u8] = include_bytes!("../../demo-data/broker.tar.zst");
/// The file in the demo's folder that holds the answers of the other brokers.
pub(crate) const ANSWERS: &str = "answers.jsonl";
const HOST: &str = "kafka-03";

/// Unpacks the broker of `krescue demo` into `folder`, which must exist and be empty.
///
/// The folder is marked as a demo. Commands that run on it use the demo's clock, which starts now at [`DemoTree::now`].
/// They get the recorded answers of the other brokers and open no network connection.
///
/// # Errors
///
/// A file cannot be written.
pub fn write_broker(folder: &Path) -> Result<DemoTree, DemoError> {
    write_with_answers(ARCHIVE, folder)
}

/// Unpacks the last leader of a partition that has none, with a cluster that can elect a better one.
#[cfg(feature = "tui")]
pub(crate) fn write_no_leader(folder: &Path) -> Result<DemoTree, DemoError> {
    write_with_answers(include_bytes!("../../demo-data/no-leader.tar.zst"), folder)
}

fn write_with_answers(archive: &[u8], folder: &Path) -> Result<DemoTree, DemoError> {
    let mut tree = unpack_broker(archive, folder)?;
    let about = read_properties(&folder.join("about.properties"))?;
    let recorded_at = about.get("recorded.at").and_then(|it| it.parse().ok());
    tree.now = Timestamp(recorded_at.ok_or(DemoError::Missing("recorded.at"))?);
    let marker = Marker {
        clock_start: Some(tree.now),
        host: Some(HOST.to_owned()),
    };
    marker.write(folder)?;
    Ok(tree)
}
