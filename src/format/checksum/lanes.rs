//! Computes several CRC-32Cs at once.
//!
//! The CRC instruction has a throughput of one per cycle and a latency of three cycles, and each step needs the
//! previous result. One short buffer therefore runs at a third of the speed of four interleaved ones.

#[cfg(target_arch = "x86_64")]
use super::{folding, wide_folding};

/// How many checksums are computed at once.
pub(crate) const LANES: usize = 4;

/// The bytes consumed by one CRC instruction.
#[cfg(target_arch = "x86_64")]
pub(super) const WORD: usize = 8;
/// A remainder of at least this many bytes, after the shortest buffer ends, is passed to the `crc32c` crate.
#[cfg(target_arch = "x86_64")]
const LONG_REST: usize = 256;

/// Returns whether [`crc32c_each`] uses the AVX-512 kernel.
#[inline]
pub(super) fn uses_avx512() -> bool {
    #[cfg(target_arch = "x86_64")]
    return wide_folding::is_supported();
    #[cfg(not(target_arch = "x86_64"))]
    false
}

/// Returns the CRC-32C of each buffer. It is fastest when their lengths are similar and at most 16 KiB.
#[inline]
pub(crate) fn crc32c_each(pieces: [&[u8]; LANES]) -> [u32; LANES] {
    #[cfg(target_arch = "x86_64")]
    if wide_folding::is_supported() {
        #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
        // SAFETY: the function only requires its target features, which were detected above.
        return unsafe { wide_folding::crc32c_x4(pieces) };
    }
    #[cfg(target_arch = "x86_64")]
    if folding::is_supported() {
        #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
        // SAFETY: the function only requires its target features, which were detected above.
        return unsafe { folding::crc32c_x4(pieces) };
    }
    #[cfg(target_arch = "x86_64")]
    if is_x86_feature_detected!("sse4.2") {
        #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
        // SAFETY: the function is safe code, compiled for SSE 4.2, which this processor has.
        return unsafe { crc32c_interleaved(pieces) };
    }
    pieces.map(crc32c::crc32c)
}

/// Returns the CRC-32C of each buffer, using only the CRC instruction.
#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "sse4.2")]
pub(super) fn crc32c_interleaved(pieces: [&[u8]; LANES]) -> [u32; LANES] {
    use std::arch::x86_64::_mm_crc32_u64;

    // Unrolled by hand: `map` and `zip` are compiled without SSE 4.2, and a size-optimized build does not inline them.
    let [bytes_a, bytes_b, bytes_c, bytes_d] = pieces;
    let a = bytes_a.as_chunks::<WORD>().0;
    let b = bytes_b.as_chunks::<WORD>().0;
    let c = bytes_c.as_chunks::<WORD>().0;
    let d = bytes_d.as_chunks::<WORD>().0;
    let [mut sum_a, mut sum_b, mut sum_c, mut sum_d] = [u64::from(u32::MAX); LANES];
    let words = a.len().min(b.len()).min(c.len()).min(d.len());
    #[expect(clippy::indexing_slicing, reason = "the index is below the shortest length")]
    for index in 0..words {
        sum_a = _mm_crc32_u64(sum_a, word(a[index]));
        sum_b = _mm_crc32_u64(sum_b, word(b[index]));
        sum_c = _mm_crc32_u64(sum_c, word(c[index]));
        sum_d = _mm_crc32_u64(sum_d, word(d[index]));
    }
    let done = WORD * words;
    [
        finish(sum_a, bytes_a.get(done..).unwrap_or_default()),
        finish(sum_b, bytes_b.get(done..).unwrap_or_default()),
        finish(sum_c, bytes_c.get(done..).unwrap_or_default()),
        finish(sum_d, bytes_d.get(done..).unwrap_or_default()),
    ]
}

/// Adds the remainder of a buffer to its state and returns the checksum.
#[cfg(target_arch = "x86_64")]
#[inline]
#[target_feature(enable = "sse4.2")]
pub(super) fn finish(mut sum: u64, rest: &[u8]) -> u32 {
    use std::arch::x86_64::{_mm_crc32_u8, _mm_crc32_u16, _mm_crc32_u32, _mm_crc32_u64};

    if rest.len() >= LONG_REST {
        return crc32c::crc32c_append(!low_half(sum), rest);
    }
    let (words, rest) = rest.as_chunks::<WORD>();
    for bytes in words {
        sum = _mm_crc32_u64(sum, word(*bytes));
    }
    // Each step depends on the previous one, so use at most three steps instead of seven.
    let (four, rest) = rest.as_chunks::<4>();
    let (two, one) = rest.as_chunks::<2>();
    let mut sum = low_half(sum);
    for bytes in four {
        sum = _mm_crc32_u32(sum, u32::from_be_bytes(*bytes).swap_bytes());
    }
    for bytes in two {
        sum = _mm_crc32_u16(sum, u16::from_be_bytes(*bytes).swap_bytes());
    }
    for byte in one {
        sum = _mm_crc32_u8(sum, *byte);
    }
    !sum
}

/// Returns the little-endian word that the CRC instruction takes.
#[cfg(target_arch = "x86_64")]
#[inline]
pub(super) fn word(bytes: [u8; WORD]) -> u64 {
    u64::from_be_bytes(bytes).swap_bytes()
}

#[cfg(target_arch = "x86_64")]
#[expect(clippy::cast_possible_truncation, reason = "the instruction leaves the upper half zero")]
#[inline]
pub(super) fn low_half(sum: u64) -> u32 {
    sum as u32
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_sum_is_that_of_the_crate(
            bytes in vec(any::<u8>(), 0..3000),
            cuts in vec(0_usize..3000, 2 * LANES),
        ) {
            let mut pieces = [&[] as &[u8]; LANES];
            for (piece, cut) in pieces.iter_mut().zip(cuts.chunks(2)) {
                let (from, to) = (cut[0].min(cut[1]), cut[0].max(cut[1]));
                *piece = bytes.get(from.min(bytes.len())..to.min(bytes.len())).unwrap();
            }
            check(pieces);
        }

        #[test]
        fn sums_match_the_crate_for_similar_lengths(
            bytes in vec(any::<u8>(), 1000..4000),
            extra in vec(0_usize..20, LANES),
            len in 0_usize..900,
        ) {
            let mut pieces = [&[] as &[u8]; LANES];
            for (piece, extra) in pieces.iter_mut().zip(extra) {
                *piece = &bytes[extra..2 * extra + len];
            }
            check(pieces);
        }
    }

    /// Compares each kernel that this CPU supports with the `crc32c` crate.
    fn check(pieces: [&[u8]; LANES]) {
        let expected = pieces.map(crc32c::crc32c);
        assert_eq!(crc32c_each(pieces), expected);
        #[cfg(target_arch = "x86_64")]
        if wide_folding::is_supported() && folding::is_supported() {
            #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
            // SAFETY: as in `crc32c_each`.
            let by_both = unsafe { folding::crc32c_x4(pieces) };
            assert_eq!(by_both, expected);
        }
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("sse4.2") {
            #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
            // SAFETY: as in `crc32c_each`.
            let by_instruction = unsafe { crc32c_interleaved(pieces) };
            assert_eq!(by_instruction, expected);
        }
    }
}
