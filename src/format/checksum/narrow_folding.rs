//! Carry-less multiplication with 128 bits: it joins the checksums of chunks, and ends a [`folding`](super::folding).

use std::arch::x86_64::{
    __m128i, _mm_clmulepi64_si128, _mm_crc32_u64, _mm_cvtsi128_si64, _mm_extract_epi64, _mm_set_epi64x, _mm_xor_si128,
};

use super::folding::shift_constants;
use super::lanes::{LANES, crc32c_each, low};

/// The bytes consumed by one fold.
const BLOCK: usize = 16;
const OVER_BLOCK: [i64; 2] = shift_constants(8 * BLOCK);
/// The size of the chunks that a long buffer is split into.
const PIECE: usize = 4032;
const OVER_PIECE: [i64; 2] = shift_constants(8 * PIECE);

/// Returns whether the CPU has the features that this module needs.
#[inline]
pub(super) fn is_supported() -> bool {
    is_x86_feature_detected!("pclmulqdq") && is_x86_feature_detected!("sse4.2")
}

/// Continues `crc` with a long buffer, four chunks at a time. The CRC of two parts is the CRC of the first, shifted by
/// the length of the second, plus the CRC of the second.
#[target_feature(enable = "sse4.2,pclmulqdq")]
pub(super) fn append_in_pieces(mut crc: u32, bytes: &[u8]) -> u32 {
    let over = _mm_set_epi64x(0, OVER_PIECE[1]);
    let (rounds, _) = bytes.as_chunks::<PIECE>().0.as_chunks::<LANES>();
    for [a, b, c, d] in rounds {
        for sum in crc32c_each([a, b, c, d]) {
            let carried = _mm_clmulepi64_si128::<0x00>(_mm_set_epi64x(0, i64::from(crc)), over);
            crc = low(_mm_crc32_u64(0, _mm_cvtsi128_si64(carried).cast_unsigned())) ^ sum;
        }
    }
    crc32c::crc32c_append(crc, bytes.get(size_of_val(rounds)..).unwrap_or_default())
}

/// Shifts `sum` by 16 bytes and adds the next block.
#[inline]
#[target_feature(enable = "sse4.2,pclmulqdq")]
pub(super) fn fold(sum: __m128i, next: __m128i) -> __m128i {
    let [first, second] = OVER_BLOCK;
    let over = _mm_set_epi64x(second, first);
    let carried = _mm_xor_si128(_mm_clmulepi64_si128::<0x00>(sum, over), next);
    _mm_xor_si128(carried, _mm_clmulepi64_si128::<0x11>(sum, over))
}

/// Reduces the folded value to a state that the CRC instruction can continue from.
#[inline]
#[target_feature(enable = "sse4.2")]
pub(super) fn reduce(sum: __m128i) -> u64 {
    let low = _mm_crc32_u64(0, _mm_cvtsi128_si64(sum).cast_unsigned());
    _mm_crc32_u64(low, _mm_extract_epi64::<1>(sum).cast_unsigned())
}
