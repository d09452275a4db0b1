//! Writes the small demos, each of which is an embedded broker with one problem.
//!
//! - The crash: broker 3 of a real cluster, with the recorded answers of brokers 1 and 2.
//! - The dying disk: the second log dir is on a volume that has turned read-only, and no partition has another replica.
//!   Once a log dir has been evacuated, the demo removes it from the configuration.
//! - The lost metadata: a node that is its own only voter has lost its metadata log.
//! - Retention: the larger partitions exceed a size limit.
//!
//! `demo-data/README.md` describes each archive and how it was generated.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use super::full_disk::FullVolume;
use super::marker::DemoMarker;
use super::tree::{
    DemoError, DemoTree, configure_broker, read_properties, required_property, set_log_dirs, set_properties,
    unpack_broker,
};
use crate::disk::{enter_user_namespace, files, mount_private_tmpfs, remount_read_only, unpack};
use crate::format::file_name::DirName;
use crate::terms::{KafkaVersion, Timestamp};

const BROKER_ARCHIVE: &[u8] = include_bytes!("../../demo-data/broker.tar.zst");
/// The file in the demo's folder that holds the answers of the other brokers.
pub(crate) const RECORDED_ANSWERS_FILE: &str = "answers.jsonl";
const HOST: &str = "kafka-03";

const DYING_DISK_ARCHIVE: &[u8] = include_bytes!("../../demo-data/dying-disk.tar.zst");
const DYING_LOG_DIR: &str = "data2";
const DYING_DISK_CAPACITY: u64 = 64 << 20;

const METADATA_ARCHIVE: &[u8] = include_bytes!("../../demo-data/metadata.tar.zst");
/// The time of the lost metadata demo, a few minutes after the node was killed.
const LOST_METADATA_TIME: Timestamp = Timestamp(1_798_263_900_000);

/// A per-partition size limit that the larger partitions exceed.
const RETENTION_BYTES: &str = "200000";

/// Unpacks a crashed broker, whose partitions all have three replicas, into `folder`, which must exist and be empty.
///
/// The folder is marked as a demo. Commands that run on it use the demo's clock, which starts now at [`DemoTree::now`].
/// They get the recorded answers of the other brokers and open no network connection.
pub fn write_broker(folder: &Path) -> Result<DemoTree, DemoError> {
    write_with_answers(BROKER_ARCHIVE, folder)
}

/// Unpacks the broker of `krescue demo`: the same one, but with the only replica of the damaged `payments-1`.
pub(crate) fn write_only_copy(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = write_broker(folder)?;
    unpack(include_bytes!("../../demo-data/only-copy.tar.zst"), folder)?;
    Ok(tree)
}

/// Unpacks the broker of [`write_broker`] without its damage: trims the three torn tails where Kafka does, and corrects
/// the flipped bit.
pub(crate) fn write_undamaged(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = write_broker(folder)?;
    // The segments keep their modification times.
    let edit_segment = |partition: &str, base_offset: u32, change: fn(&File) -> std::io::Result<()>| {
        let path = folder.join(format!("{partition}/{base_offset:020}.log"));
        let file = files::open_read_write(&path);
        let edited = file.and_then(|file| {
            let modified = file.metadata()?.modified()?;
            change(&file)?;
            file.set_modified(modified)
        });
        edited.map_err(DemoError::at(&path))
    };
    edit_segment("data1/notifications-0", 1414, |file| file.set_len(11_093))?;
    edit_segment("data1/orders-2", 1733, |file| file.set_len(20_233))?;
    edit_segment("data2/telemetry-0", 1813, |file| file.set_len(10_858))?;
    edit_segment("data1/payments-1", 1531, |file| {
        let mut byte = [0];
        let position = 16_407;
        file.read_exact_at(&mut byte, position)?;
        file.write_all_at(&byte.map(|byte| byte ^ 0x10), position)
    })?;
    Ok(tree)
}

/// Unpacks the last leader of a now leaderless partition, with a cluster that can elect a better one.
pub(crate) fn write_no_leader(folder: &Path) -> Result<DemoTree, DemoError> {
    write_with_answers(include_bytes!("../../demo-data/no-leader.tar.zst"), folder)
}

/// Unpacks a broker with the recorded answers of its cluster, and starts the demo's clock at the time of the recording.
fn write_with_answers(archive: &[u8], folder: &Path) -> Result<DemoTree, DemoError> {
    let mut tree = unpack_broker(archive, folder)?;
    let about = read_properties(&folder.join("about.properties"))?;
    tree.now = Timestamp(required_property(&about, "recorded.at")?);
    let marker = DemoMarker { clock_start: Some(tree.now), host: Some(HOST.to_owned()), ..DemoMarker::default() };
    marker.write(folder)?;
    Ok(tree)
}

/// Unpacks the broker with the dying disk into the empty `folder`. The inner error says why no volume could be mounted.
pub(crate) fn write_dying_disk(folder: &Path) -> Result<Result<(DemoTree, FullVolume), std::io::Error>, DemoError> {
    let dir = folder.join(DYING_LOG_DIR);
    files::create_dir(&dir, 0o777).map_err(DemoError::at(&dir))?;
    let mount = || mount_private_tmpfs(&dir, DYING_DISK_CAPACITY);
    if let Err(error) = mount().or_else(|_| enter_user_namespace().and_then(|()| mount())) {
        return Ok(Err(error));
    }
    let volume = FullVolume::Own(dir.clone());
    let tree = unpack_broker(DYING_DISK_ARCHIVE, folder)?;
    remount_read_only(&dir).map_err(DemoError::at(&dir))?;
    Ok(Ok((tree, volume)))
}

/// Returns the log dir to which the other one was evacuated: the one that also has all partitions of the other.
pub(crate) fn evacuation_target(folder: &Path) -> Option<&'static str> {
    let is_copied = |from: &str, to: &str| {
        let names = fs::read_dir(folder.join(from)).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let mut partitions =
            names.filter(|name| matches!(DirName::parse(&name.to_string_lossy()), DirName::Normal(_))).peekable();
        partitions.peek().is_some() && partitions.all(|name| folder.join(to).join(name).is_dir())
    };
    [("data2", "data1"), ("data1", "data2")].into_iter().find(|(from, to)| is_copied(from, to)).map(|(_, to)| to)
}

/// Makes `log_dir` the only log dir in the broker's configuration. No file is deleted.
pub(crate) fn keep_only_log_dir(folder: &Path, log_dir: &str) -> Result<(), DemoError> {
    set_log_dirs(&folder.join("server.properties"), &[folder.join(log_dir)])
}

/// Unpacks the node that has lost its metadata log into the empty `folder`.
pub(crate) fn write_lost_metadata(folder: &Path) -> Result<DemoTree, DemoError> {
    unpack(METADATA_ARCHIVE, folder)?;
    configure_broker(folder, KafkaVersion::new(4, 4, 0), LOST_METADATA_TIME)
}

/// Unpacks the broker of the main demo without its damage, and with a `log.retention.bytes` that its larger partitions
/// exceed.
pub(crate) fn write_size_limited(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = write_undamaged(folder)?;
    set_properties(&tree.config, &[("log.retention.bytes", RETENTION_BYTES)])?;
    Ok(tree)
}

/// Makes the simulated broker delete expired segments within seconds, so that the user can watch it.
pub(crate) fn speed_up_retention(tree: &DemoTree) -> Result<(), DemoError> {
    set_properties(&tree.config, &[("log.retention.check.interval.ms", "5000"), ("log.segment.delete.delay.ms", "0")])
}
