//! Broker 3 of a real cluster after a crash, with the recorded answers of brokers 1 and 2.

use std::path::Path;

use super::marker::Marker;
use super::tree::{DemoError, DemoTree, read_properties, unpack_broker};
use crate::disk::files;
use crate::terms::Timestamp;

/// `demo-data/README.md` describes the archive and how it was generated.
const ARCHIVE: &[u8] = include_bytes!("../../demo-data/broker.tar.zst");
/// The file in the demo's folder that holds the answers of the other brokers.
pub(crate) const ANSWERS: &str = "answers.jsonl";
const HOST: &str = "kafka-03";

/// Unpacks a crashed broker, whose partitions all have three replicas, into `folder`, which must exist and be empty.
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

/// Unpacks the broker of `krescue demo`: the same one, but with the only replica of the damaged `payments-1`.
pub(crate) fn write_only_copy(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = write_broker(folder)?;
    crate::disk::unpack(include_bytes!("../../demo-data/only-copy.tar.zst"), folder)?;
    Ok(tree)
}

/// Unpacks the broker of [`write_broker`] without its damage: corrects the flipped bit, and trims the three tails where Kafka does.
pub(crate) fn write_undamaged(folder: &Path) -> Result<DemoTree, DemoError> {
    use std::fs::File;
    use std::os::unix::fs::FileExt as _;

    let tree = write_broker(folder)?;
    let edit = |partition: &str, base: u32, change: fn(&File) -> std::io::Result<()>| {
        let path = folder.join(format!("{partition}/{base:020}.log"));
        let file = files::edit(&path);
        let edited = file.and_then(|file| {
            let modified = file.metadata()?.modified()?;
            change(&file)?;
            file.set_modified(modified)
        });
        edited.map_err(DemoError::at(&path))
    };
    edit("data1/notifications-0", 1414, |file| file.set_len(11_093))?;
    edit("data1/orders-2", 1733, |file| file.set_len(20_233))?;
    edit("data2/telemetry-0", 1813, |file| file.set_len(10_858))?;
    edit("data1/payments-1", 1531, |file| {
        let mut byte = [0];
        let position = 16_407;
        file.read_exact_at(&mut byte, position)?;
        file.write_all_at(&byte.map(|byte| byte ^ 0x10), position)
    })?;
    Ok(tree)
}

/// Unpacks the last leader of a partition that has none, with a cluster that can elect a better one.
pub(crate) fn write_no_leader(folder: &Path) -> Result<DemoTree, DemoError> {
    write_with_answers(include_bytes!("../../demo-data/no-leader.tar.zst"), folder)
}

fn write_with_answers(archive: &[u8], folder: &Path) -> Result<DemoTree, DemoError> {
    let mut tree = unpack_broker(archive, folder)?;
    let about = read_properties(&folder.join("about.properties"))?;
    let recorded_at = about.get("recorded.at").and_then(|text| text.parse().ok());
    tree.now = Timestamp(recorded_at.ok_or(DemoError::Missing("recorded.at"))?);
    let marker = Marker { clock_start: Some(tree.now), host: Some(HOST.to_owned()), ..Marker::default() };
    marker.write(folder)?;
    Ok(tree)
}
