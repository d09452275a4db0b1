//! Decompresses batches, with a limit on the output size, and compresses them again.
//!
//! Each codec accepts and rejects the same input as the stream class that Kafka uses, even where that class is more
//! lenient than the codec's standard.

mod codec;
mod encode;
mod gzip;
mod lz4;
mod snappy;
mod zstd;

pub(crate) use codec::DecompressError;
#[cfg(test)]
pub(crate) use codec::tests;
pub use codec::{Compression, Lz4Header, decompress};
pub(crate) use encode::compress;
