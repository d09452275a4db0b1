//! CRC-32C of four buffers by 512-bit carry-less multiplication.
//!
//! This works like [`folding`](super::folding), but blocks are aligned to the end of each buffer. The leftover bytes at
//! the start are shifted by their own length and folded into the first whole block. That avoids a tail of dependent
//! steps.

use std::arch::x86_64::{
    __m128i, __m512i, _mm_crc32_u64, _mm_cvtsi128_si64, _mm_extract_epi64, _mm_xor_si128, _mm256_castsi256_si128,
    _mm256_extracti128_si256, _mm256_xor_si256, _mm512_castsi512_si256, _mm512_clmulepi64_epi128,
    _mm512_extracti64x4_epi64, _mm512_loadu_si512, _mm512_maskz_mov_epi8, _mm512_maskz_mov_epi64, _mm512_set_epi64,
    _mm512_ternarylogic_epi64, _mm512_xor_si512,
};

use super::folding::shift_constants;
use super::lanes::{LANES, crc32c_interleaved};

/// The bytes consumed by one fold.
const BLOCK: usize = 64;
/// The constants that shift the two halves of a 128-bit lane by one block.
const SHIFT_BY_BLOCK: [i64; 2] = shift_constants(8 * BLOCK);
/// The constants that shift the first three 128-bit lanes of a block onto the last one.
const SHIFT_TO_LAST_QUARTER: [[i64; 2]; 3] = [shift_constants(384), shift_constants(256), shift_constants(128)];
/// The constants that shift a 128-bit lane by 0 to 63 bytes.
const SHIFT_BY_BYTES: [[i64; 2]; BLOCK] = byte_shift_table();
/// The mask of the two 64-bit elements in the last 128-bit lane.
const LAST_QUARTER: u8 = 0b1100_0000;
/// The truth table of `a ^ b ^ c`.
const XOR: i32 = 0x96;

/// Returns whether the CPU has the features that [`crc32c_x4`] needs.
#[inline]
pub(super) fn is_supported() -> bool {
    is_x86_feature_detected!("avx512f")
        && is_x86_feature_detected!("avx512bw")
        && is_x86_feature_detected!("vpclmulqdq")
        && is_x86_feature_detected!("sse4.2")
}

/// Returns the CRC-32C of each buffer. It is fastest when their lengths are similar.
#[target_feature(enable = "sse4.2,avx512f,avx512bw,vpclmulqdq")]
pub(super) fn crc32c_x4(pieces: [&[u8]; LANES]) -> [u32; LANES] {
    let [bytes_a, bytes_b, bytes_c, bytes_d] = pieces;
    let (Some((mut sum_a, a)), Some((mut sum_b, b)), Some((mut sum_c, c)), Some((mut sum_d, d))) =
        (fold_first_block(bytes_a), fold_first_block(bytes_b), fold_first_block(bytes_c), fold_first_block(bytes_d))
    else {
        return crc32c_interleaved(pieces);
    };
    let done = a.len().min(b.len()).min(c.len()).min(d.len());
    #[expect(clippy::indexing_slicing, reason = "the index is below the shortest length")]
    for index in 0..done {
        sum_a = fold(sum_a, SHIFT_BY_BLOCK, &a[index]);
        sum_b = fold(sum_b, SHIFT_BY_BLOCK, &b[index]);
        sum_c = fold(sum_c, SHIFT_BY_BLOCK, &c[index]);
        sum_d = fold(sum_d, SHIFT_BY_BLOCK, &d[index]);
    }
    for a in a.get(done..).unwrap_or_default() {
        sum_a = fold(sum_a, SHIFT_BY_BLOCK, a);
    }
    for b in b.get(done..).unwrap_or_default() {
        sum_b = fold(sum_b, SHIFT_BY_BLOCK, b);
    }
    for c in c.get(done..).unwrap_or_default() {
        sum_c = fold(sum_c, SHIFT_BY_BLOCK, c);
    }
    for d in d.get(done..).unwrap_or_default() {
        sum_d = fold(sum_d, SHIFT_BY_BLOCK, d);
    }
    [reduce(sum_a), reduce(sum_b), reduce(sum_c), reduce(sum_d)]
}

/// Returns the folded value through the first whole block, and the remaining blocks. Returns `None` for a buffer
/// shorter than one block.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,vpclmulqdq")]
fn fold_first_block(piece: &[u8]) -> Option<(__m512i, &[[u8; BLOCK]])> {
    let (rest, blocks) = piece.as_rchunks::<BLOCK>();
    let (first, later) = blocks.split_first()?;
    let shift = SHIFT_BY_BYTES.get(rest.len())?;
    // Load the first 64 bytes and keep only the leftover ones. The others belong to `first`.
    let head = load_block(piece.first_chunk()?);
    let head = _mm512_maskz_mov_epi8((1 << rest.len()) - 1, head);
    let start = _mm512_set_epi64(0, 0, 0, 0, 0, 0, 0, i64::from(u32::MAX));
    Some((fold(_mm512_xor_si512(head, start), *shift, first), later))
}

/// Shifts `sum` by the given constants and adds the next block.
#[inline]
#[target_feature(enable = "avx512f,vpclmulqdq")]
fn fold(sum: __m512i, [first, second]: [i64; 2], next: &[u8; BLOCK]) -> __m512i {
    let shift = _mm512_set_epi64(second, first, second, first, second, first, second, first);
    _mm512_ternarylogic_epi64::<XOR>(
        _mm512_clmulepi64_epi128::<0x00>(sum, shift),
        _mm512_clmulepi64_epi128::<0x11>(sum, shift),
        load_block(next),
    )
}

/// Reduces the folded value to the final CRC-32C.
#[inline]
#[target_feature(enable = "sse4.2,avx512f,vpclmulqdq")]
fn reduce(sum: __m512i) -> u32 {
    let [first, second, third] = SHIFT_TO_LAST_QUARTER;
    let shift = _mm512_set_epi64(0, 0, third[1], third[0], second[1], second[0], first[1], first[0]);
    let shifted = _mm512_ternarylogic_epi64::<XOR>(
        _mm512_clmulepi64_epi128::<0x00>(sum, shift),
        _mm512_clmulepi64_epi128::<0x11>(sum, shift),
        _mm512_maskz_mov_epi64(LAST_QUARTER, sum),
    );
    let half = _mm256_xor_si256(_mm512_castsi512_si256(shifted), _mm512_extracti64x4_epi64::<1>(shifted));
    let sum: __m128i = _mm_xor_si128(_mm256_castsi256_si128(half), _mm256_extracti128_si256::<1>(half));
    let crc = _mm_crc32_u64(0, _mm_cvtsi128_si64(sum).cast_unsigned());
    let crc = _mm_crc32_u64(crc, _mm_extract_epi64::<1>(sum).cast_unsigned());
    !super::lanes::low_half(crc)
}

#[inline]
#[target_feature(enable = "avx512f")]
fn load_block(bytes: &[u8; BLOCK]) -> __m512i {
    #[expect(unsafe_code, reason = "a size-optimized build does not merge eight safe loads into one")]
    // SAFETY: the load reads 64 bytes, which `bytes` has, and needs no alignment.
    unsafe {
        _mm512_loadu_si512(bytes.as_ptr().cast())
    }
}

const fn byte_shift_table() -> [[i64; 2]; BLOCK] {
    let mut shift = [[0; 2]; BLOCK];
    let mut bytes = 0;
    let mut rest = shift.as_mut_slice();
    while let Some((first, later)) = rest.split_first_mut() {
        *first = shift_constants(8 * bytes);
        bytes += 1;
        rest = later;
    }
    shift
}
