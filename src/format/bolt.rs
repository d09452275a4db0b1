//! Reads the buckets of a bbolt database, in which containerd lists its snapshots. Numbers are little-endian.
//!
//! ```text
//! page            id u64, flags u16, count u16, overflow u32, then `count` elements or the meta
//! meta            magic u32, version u32, page size u32, flags u32, bucket, 2 x u64, transaction u64, FNV-1a of all that u64
//! branch element  key position u32, key length u32, page u64
//! leaf element    flags u32, key position u32 (from the element), key length u32, value length u32
//! bucket          root page u64, sequence u64, and a leaf page if the root is 0
//! ```

use std::collections::BTreeSet;

use super::cursor::little_endian;

const MAGIC: u64 = 0xED0C_DAED;
/// The length of a page header, of an element and of a bucket.
const HEADER_LEN: usize = 16;
const BRANCH: usize = 1;
const LEAF: usize = 2;

/// The bytes of a database.
#[derive(Debug)]
pub(crate) struct BoltFile<'a> {
    bytes: &'a [u8],
    page_size: usize,
    /// The bucket that holds all others.
    pub(crate) root: &'a [u8],
}

impl<'a> BoltFile<'a> {
    /// Opens the newest complete transaction.
    pub(crate) fn open(bytes: &'a [u8]) -> Option<Self> {
        let page_size = field(bytes, HEADER_LEN + 8, 4)?;
        // The first two pages each hold a meta, and transactions write them in turn.
        let metas = [0, page_size].into_iter().filter_map(|at| {
            let meta = bytes.get(at..)?.get(HEADER_LEN..)?;
            let hash = fnv_1a(meta.get(..56)?);
            (little_endian(meta, 0, 4)? == MAGIC && little_endian(meta, 56, 8)? == hash).then_some(meta)
        });
        let newest = metas.max_by_key(|meta| little_endian(meta, 48, 8))?;
        let root = newest.get(16..32)?;
        Some(Self { bytes, page_size, root })
    }

    /// Returns the keys and values of `bucket`, or `None` if it is damaged. A value can be a bucket.
    pub(crate) fn entries(&self, bucket: &'a [u8]) -> Option<Vec<(&'a [u8], &'a [u8])>> {
        // A damaged file can have a cycle of pages, or more elements than its size allows. Both end the search.
        let mut visited_pages = BTreeSet::new();
        let mut page_at = |id: usize| {
            let page = self.bytes.get(id.checked_mul(self.page_size)?..)?;
            visited_pages.insert(id).then_some(page)
        };
        let mut pages = vec![match field(bucket, 0, 8)? {
            0 => bucket.get(HEADER_LEN..)?,
            id => page_at(id)?,
        }];
        let mut entries = Vec::new();
        while let Some(page) = pages.pop() {
            let element_count = field(page, 10, 2)?;
            for index in 1..=element_count {
                let element = page.get(index * HEADER_LEN..)?;
                match field(page, 8, 2)? {
                    BRANCH => pages.push(page_at(field(element, 8, 8)?)?),
                    LEAF if entries.len() < self.bytes.len() / HEADER_LEN => {
                        let data = element.get(field(element, 4, 4)?..)?;
                        let (key, rest) = data.split_at_checked(field(element, 8, 4)?)?;
                        entries.push((key, rest.get(..field(element, 12, 4)?)?));
                    }
                    _ => return None,
                }
            }
        }
        Some(entries)
    }

    /// Returns the value of `key` in `bucket`.
    pub(crate) fn get(&self, bucket: &'a [u8], key: &str) -> Option<&'a [u8]> {
        self.entries(bucket)?.into_iter().find_map(|(name, value)| (name == key.as_bytes()).then_some(value))
    }
}

fn fnv_1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// Reads the field of `len` bytes at position `at`. The layout at the top of this file gives both.
fn field(bytes: &[u8], at: usize, len: usize) -> Option<usize> {
    usize::try_from(little_endian(bytes, at, len)?).ok()
}
