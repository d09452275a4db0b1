//! The interface that all push parsers of segment files share.

use crate::terms::Position;

/// The topic settings that decide the spacing and the maximum number of index entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct SegmentLimits {
    /// The value of `index.interval.bytes`.
    pub index_interval_bytes: i32,
    /// `segment.index.bytes`: the size of a fresh index, in bytes.
    pub segment_index_bytes: i32,
}

impl SegmentLimits {
    /// The limits of a scanner that adds no index entry.
    pub(crate) const NONE: Self = Self { index_interval_bytes: 0, segment_index_bytes: 0 };
}

/// A parser's request after it has consumed a window of bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feed {
    /// The parser continues at [`SegmentParser::position`] and needs at least `needed` bytes from there. Pass fewer
    /// only if the file ends. `needed` never extends past the file length that the parser was created with.
    More { needed: usize },
    /// The parser has finished.
    Done,
}

/// A parser that receives one file's bytes in windows and does no I/O itself.
///
/// The caller reads at `position()`, passes the bytes to `feed`, and repeats until [`Feed::Done`]. The position may
/// jump forward or backward. A window shorter than `needed` means that the file shrank, and the parser treats it as the
/// end of the file.
pub trait SegmentParser {
    /// Returns where in the file the next window starts.
    fn position(&self) -> Position;

    /// Consumes as much as possible of `window`, which starts at `position()`.
    fn feed(&mut self, window: &[u8]) -> Feed;
}
