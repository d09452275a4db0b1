//! Long lists of partitions, which a printed command names as `@HASH`.
//!
//! The name is a hash of the partitions, so it stands for exactly these or for none, whoever can write the state dir.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use crate::context::{Context, ErrorCode, OpError};
use crate::disk::files;
use crate::format::argument::parse_partition;
use crate::plan::cleanup::RowName;
use crate::present::loss::MAX_NAMES;
use crate::terms::{CommandLine, TopicPartition, limits};

type List = BTreeSet<TopicPartition>;

/// The hashes of the lists that this process has found in the state dir.
static SAVED: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

/// Returns the hash in the name of a list, or `None` for any other word.
pub(crate) fn parse_name(word: &str) -> Option<u64> {
    let digits = word.strip_prefix('@').filter(|digits| digits.len() == 16)?;
    u64::from_str_radix(digits, 16).ok()
}

/// Returns the name of `list` if it is saved.
pub(crate) fn name_of(list: &List) -> Option<String> {
    let hash = hash_of(list);
    let saved = SAVED.lock().unwrap_or_else(PoisonError::into_inner);
    saved.contains(&hash).then(|| format!("@{hash:016x}"))
}

/// Saves `list` if it is long. If that fails, commands name each partition.
pub(crate) fn save(context: &Context, list: &List) {
    let hash = hash_of(list);
    if list.len() > MAX_NAMES
        && load(context, hash).is_err()
        && let Some(file) = file(context, hash)
    {
        let _ = file.parent().map(|dir| files::create_dir_all(dir, 0o700));
        let _ = files::replace(&file, text_of(list).as_bytes(), 0o600);
        // Only a list that can be read back gets a name.
        let _ = load(context, hash);
    }
}

/// Reads the list that has this hash.
pub(crate) fn load(context: &Context, hash: u64) -> Result<List, OpError> {
    let read = || -> Option<List> {
        let mut text = String::new();
        let file = files::open(&file(context, hash)?).ok()?;
        file.take(limits::PARTITION_LIST.bytes()).read_to_string(&mut text).ok()?;
        text.lines().map(|line| parse_partition(line).ok()).collect()
    };
    // To a command, no partitions means all.
    let list = read().filter(|list| !list.is_empty() && hash_of(list) == hash);
    let list = list.ok_or_else(|| {
        OpError::usage(format!("the state dir has no list of partitions named @{hash:016x}"))
            .code(ErrorCode::PartitionNotFound)
            .hint(format!("Run {} again as this user, and use the command that it prints.", CommandLine::preflight()))
    })?;
    SAVED.lock().unwrap_or_else(PoisonError::into_inner).insert(hash);
    Ok(list)
}

/// Returns the partitions that `rows` move, or none if there is any other row.
pub(crate) fn moved_by(rows: &[RowName]) -> List {
    let moved = rows.iter().map(|row| match row {
        RowName::Move(name) => parse_partition(name).ok(),
        _ => None,
    });
    moved.collect::<Option<List>>().unwrap_or_default()
}

fn text_of(list: &List) -> String {
    list.iter().fold(String::new(), |text, partition| text + &partition.to_string() + "\n")
}

fn hash_of(list: &List) -> u64 {
    let digest = ring::digest::digest(&ring::digest::SHA256, text_of(list).as_bytes());
    digest.as_ref().first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// The file is named by the first byte of the hash, so new lists replace old ones and need no cleanup.
fn file(context: &Context, hash: u64) -> Option<PathBuf> {
    let state_dir = &context.settings.state_dir.as_ref()?.value;
    Some(state_dir.join(format!("partitions-{:02x}.txt", hash >> 56)))
}
