//! The kinds of damage.

use test_support::random::Random;

use crate::corpus::Partition;
use crate::log::{self, Files};

/// The position and the length of each field of a batch header. Those that no checksum covers come first.
const FIELDS: [(usize, usize); 13] =
    [(0, 8), (8, 4), (12, 4), (16, 1), (17, 4), (21, 2), (23, 4), (27, 8), (35, 8), (43, 8), (51, 2), (53, 4), (57, 4)];
const INDEXES: [&str; 3] = ["index", "timeindex", "txnindex"];

/// One fault. Each names a file first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Damage {
    /// Flips the bits of this mask in the byte at this position.
    Flip(String, usize, u8),
    /// Zeroes the bytes from a position, of a length.
    Zeros(String, usize, usize),
    /// Overwrites the bytes from a position, of a length, with those at the same place in a segment of the sibling.
    ForeignSector(String, usize, usize, String),
    /// Replaces a segment with one of the sibling.
    ForeignFile(String, String),
    Cut(String, usize),
    /// Deletes the files of a segment that have these suffixes.
    DeleteSegment(i64, Vec<&'static str>),
    /// Deletes the files with these suffixes, of one segment or of all.
    DeleteIndexes(Option<i64>, Vec<&'static str>),
    /// Makes the page at this position unreadable.
    BadSector(String, usize),
}

impl Damage {
    pub(crate) fn bad_sector(&self) -> Option<(String, usize)> {
        match self {
            Self::BadSector(file, position) => Some((file.clone(), *position)),
            _ => None,
        }
    }

    /// Checks whether it changes a `.log` file.
    pub(crate) fn is_in_segment(&self) -> bool {
        match self {
            Self::Flip(file, ..) | Self::Cut(file, _) => !file.ends_with("index"),
            Self::DeleteIndexes(..) => false,
            _ => true,
        }
    }

    fn apply(&self, partition: &Partition, files: &mut Files) {
        let mut overwrite = |file: &String, at: usize, change: &mut dyn FnMut(&mut u8), len: usize| {
            let bytes = files.get_mut(file).into_iter().flatten();
            bytes.skip(at).take(len).for_each(change);
        };
        match self {
            Self::Flip(file, at, mask) => overwrite(file, *at, &mut |byte| *byte ^= mask, 1),
            Self::Zeros(file, at, len) => overwrite(file, *at, &mut |byte| *byte = 0, *len),
            Self::ForeignSector(file, at, len, from) => {
                let mut theirs = partition.sibling[from].iter().copied().skip(*at);
                overwrite(file, *at, &mut |byte| *byte = theirs.next().unwrap_or(0), *len);
            }
            Self::ForeignFile(file, from) => {
                files.entry(file.clone()).and_modify(|bytes| bytes.clone_from(&partition.sibling[from]));
            }
            Self::Cut(file, len) => {
                files.entry(file.clone()).and_modify(|bytes| bytes.truncate(*len));
            }
            Self::DeleteSegment(base, suffixes) | Self::DeleteIndexes(Some(base), suffixes) => {
                files.retain(|name, _| !suffixes.iter().any(|suffix| *name == log::name(*base, suffix)));
            }
            Self::DeleteIndexes(None, suffixes) => {
                files.retain(|name, _| !suffixes.iter().any(|suffix| name.ends_with(&format!(".{suffix}"))));
            }
            Self::BadSector(..) => {}
        }
    }
}

pub(crate) fn damaged(partition: &Partition, damages: &[Damage]) -> Files {
    let mut files = partition.files.clone();
    for damage in damages {
        damage.apply(partition, &mut files);
    }
    files
}

/// Returns one damage, or two in a third of the cases. Half of the pairs hit the same batch or its segment.
pub(crate) fn choose(partition: &Partition, random: &mut Random) -> Vec<Damage> {
    let mut batch = random.below(partition.batches.len());
    let mut damages = vec![one(partition, batch, random)];
    if random.below(3) == 0 {
        if random.below(2) == 0 {
            batch = random.below(partition.batches.len());
        }
        let second = one(partition, batch, random);
        // The test's disk has one bad sector at most.
        let has_two_bad_sectors = second.bad_sector().and(damages[0].bad_sector()).is_some();
        damages.extend((!has_two_bad_sectors).then_some(second));
    }
    damages
}

fn one(partition: &Partition, batch: usize, random: &mut Random) -> Damage {
    let batch = &partition.batches[batch];
    let base = batch.segment;
    let file = log::name(batch.segment, "log");
    let inside = batch.position + random.below(batch.bytes.len());
    let sector = [512, 512, 1024, 4096][random.below(4)];
    let aligned = inside - inside % sector;
    let mut theirs = log::of_kind(&partition.sibling, "log");
    theirs.retain(|(_, bytes)| !bytes.is_empty());
    let nearest = theirs.iter().min_by_key(|(their_base, _)| their_base.abs_diff(base)).unwrap();
    let from = log::name(nearest.0, "log");
    let bit = 1 << random.below(8);
    match random.below(40) {
        // A low bit keeps the value near its neighbors, where it is hardest to see.
        0..=4 => Damage::Flip(file, batch.position + 7, bit),
        5..=14 => {
            let among = [4, FIELDS.len()][random.below(2)];
            let (at, len) = FIELDS[random.below(among)];
            Damage::Flip(file, batch.position + at + random.below(len), bit)
        }
        15 | 16 => Damage::Flip(file, inside, bit),
        17..=20 => Damage::Zeros(file, aligned, sector),
        21..=25 => Damage::ForeignSector(file, aligned, sector, from),
        26 => Damage::ForeignFile(file, from),
        27 | 28 => Damage::Cut(file, inside),
        29 => Damage::Cut(file, batch.position),
        30..=32 => {
            let suffixes = ["log", "index", "timeindex", "txnindex", "snapshot"];
            Damage::DeleteSegment(base, suffixes[..[1, 4, 5][random.below(3)]].to_vec())
        }
        33..=35 => {
            let suffixes = match random.below(2) {
                0 => INDEXES.to_vec(),
                _ => vec![INDEXES[random.below(3)]],
            };
            Damage::DeleteIndexes((random.below(2) == 0).then_some(base), suffixes)
        }
        36 => {
            let mut indexes = INDEXES.map(|suffix| log::name(base, suffix)).to_vec();
            indexes.retain(|index| partition.files.contains_key(index));
            let index = indexes.swap_remove(random.below(indexes.len()));
            let len = random.below(partition.files[&index].len().max(1));
            Damage::Cut(index, len)
        }
        _ => Damage::BadSector(file, inside - inside % 4096),
    }
}
