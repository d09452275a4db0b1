//! CRC-32C of four buffers on two execution units at once: two buffers use the CRC instruction, and two use 256-bit
//! carry-less multiplication.
//!
//! A buffer is folded 32 bytes at a time: the running value is multiplied by x^256 modulo the polynomial, and the next
//! block is added. The two halves of each 128-bit lane stand for different powers, so each has its own constant.
//! [`append_in_pieces`] uses the same multiplication to join the checksums of one long buffer's pieces.

use std::arch::x86_64::{
    __m256i, _mm_clmulepi64_si128, _mm_crc32_u64, _mm_cvtsi128_si64, _mm_extract_epi64, _mm_set_epi64x, _mm_xor_si128,
    _mm256_castsi256_si128, _mm256_clmulepi64_epi128, _mm256_extracti128_si256, _mm256_loadu_si256, _mm256_set_epi64x,
    _mm256_xor_si256,
};

use super::lanes::{LANES, WORD, crc32c_each, crc32c_interleaved, finish, low_half, word};

/// The bytes consumed by one fold.
const BLOCK: usize = 32;
const POLYNOMIAL: u64 = 0x1_1EDC_6F41;
/// The constants that shift the two halves of a 128-bit lane by one block.
const SHIFT_BY_BLOCK: [i64; 2] = shift_constants(8 * BLOCK);
const SHIFT_BY_HALF_BLOCK: [i64; 2] = shift_constants(8 * BLOCK / 2);
/// The size of the pieces that a long buffer is split into.
const PIECE: usize = 4032;
const SHIFT_BY_PIECE: [i64; 2] = shift_constants(8 * PIECE);

/// Returns whether the CPU has the features that [`crc32c_x4`] needs.
#[inline]
pub(super) fn is_supported() -> bool {
    is_x86_feature_detected!("avx2")
        && is_x86_feature_detected!("vpclmulqdq")
        && is_x86_feature_detected!("pclmulqdq")
        && is_x86_feature_detected!("sse4.2")
}

/// Returns the CRC-32C of each buffer. It is fastest when their lengths are similar.
#[target_feature(enable = "sse4.2,avx2,pclmulqdq,vpclmulqdq")]
pub(super) fn crc32c_x4(pieces: [&[u8]; LANES]) -> [u32; LANES] {
    let [bytes_a, bytes_b, bytes_c, bytes_d] = pieces;
    let a = bytes_a.as_chunks::<BLOCK>().0;
    let b = bytes_b.as_chunks::<BLOCK>().0;
    let (c, rest_c) = bytes_c.as_chunks::<BLOCK>();
    let (d, rest_d) = bytes_d.as_chunks::<BLOCK>();
    let (Some((first_c, c)), Some((first_d, d))) = (c.split_first(), d.split_first()) else {
        return crc32c_interleaved(pieces);
    };
    let start = _mm256_set_epi64x(0, 0, 0, i64::from(u32::MAX));
    let [mut sum_a, mut sum_b] = [u64::from(u32::MAX); 2];
    let mut sum_c = _mm256_xor_si256(load_block(first_c), start);
    let mut sum_d = _mm256_xor_si256(load_block(first_d), start);
    let blocks = a.len().min(b.len()).min(c.len()).min(d.len());
    #[expect(clippy::indexing_slicing, reason = "the index is below the shortest length")]
    for index in 0..blocks {
        sum_c = fold(sum_c, &c[index]);
        sum_d = fold(sum_d, &d[index]);
        sum_a = add_block(sum_a, &a[index]);
        sum_b = add_block(sum_b, &b[index]);
    }
    for c in c.get(blocks..).unwrap_or_default() {
        sum_c = fold(sum_c, c);
    }
    for d in d.get(blocks..).unwrap_or_default() {
        sum_d = fold(sum_d, d);
    }
    let done = BLOCK * blocks;
    [
        finish(sum_a, bytes_a.get(done..).unwrap_or_default()),
        finish(sum_b, bytes_b.get(done..).unwrap_or_default()),
        finish(reduce(sum_c), rest_c),
        finish(reduce(sum_d), rest_d),
    ]
}

/// Adds a block with the CRC instruction.
#[inline]
#[target_feature(enable = "sse4.2")]
fn add_block(sum: u64, next: &[u8; BLOCK]) -> u64 {
    let [first, second, third, fourth] = next.as_chunks::<WORD>().0 else {
        unreachable!("a block has four words");
    };
    let sum = _mm_crc32_u64(_mm_crc32_u64(sum, word(*first)), word(*second));
    _mm_crc32_u64(_mm_crc32_u64(sum, word(*third)), word(*fourth))
}

#[inline]
#[target_feature(enable = "sse4.2,avx2,pclmulqdq,vpclmulqdq")]
fn fold(sum: __m256i, next: &[u8; BLOCK]) -> __m256i {
    let [first, second] = SHIFT_BY_BLOCK;
    let shift = _mm256_set_epi64x(second, first, second, first);
    let shifted =
        _mm256_xor_si256(_mm256_clmulepi64_epi128::<0x00>(sum, shift), _mm256_clmulepi64_epi128::<0x11>(sum, shift));
    _mm256_xor_si256(shifted, load_block(next))
}

/// Reduces the folded value to a state that the CRC instruction can continue from.
#[inline]
#[target_feature(enable = "sse4.2,avx2,pclmulqdq,vpclmulqdq")]
fn reduce(sum: __m256i) -> u64 {
    // Fold the first half of the block onto the second, and pass the remaining 16 bytes to the CRC instruction.
    let [first, second] = SHIFT_BY_HALF_BLOCK;
    let shift = _mm_set_epi64x(second, first);
    let half = _mm256_castsi256_si128(sum);
    let shifted = _mm_xor_si128(_mm_clmulepi64_si128::<0x00>(half, shift), _mm256_extracti128_si256::<1>(sum));
    let folded = _mm_xor_si128(shifted, _mm_clmulepi64_si128::<0x11>(half, shift));
    let crc = _mm_crc32_u64(0, _mm_cvtsi128_si64(folded).cast_unsigned());
    _mm_crc32_u64(crc, _mm_extract_epi64::<1>(folded).cast_unsigned())
}

/// Returns whether the CPU has the features that [`append_in_pieces`] needs.
#[inline]
pub(super) fn can_append_in_pieces() -> bool {
    is_x86_feature_detected!("pclmulqdq") && is_x86_feature_detected!("sse4.2")
}

/// Continues `crc` with a long buffer, four pieces at a time. The CRC of two parts is the CRC of the first, shifted by
/// the length of the second, plus the CRC of the second.
#[target_feature(enable = "sse4.2,pclmulqdq")]
pub(super) fn append_in_pieces(mut crc: u32, bytes: &[u8]) -> u32 {
    let shift = _mm_set_epi64x(0, SHIFT_BY_PIECE[1]);
    let (rounds, _) = bytes.as_chunks::<PIECE>().0.as_chunks::<LANES>();
    for [a, b, c, d] in rounds {
        for sum in crc32c_each([a, b, c, d]) {
            let shifted = _mm_clmulepi64_si128::<0x00>(_mm_set_epi64x(0, i64::from(crc)), shift);
            crc = low_half(_mm_crc32_u64(0, _mm_cvtsi128_si64(shifted).cast_unsigned())) ^ sum;
        }
    }
    crc32c::crc32c_append(crc, bytes.get(size_of_val(rounds)..).unwrap_or_default())
}

#[inline]
#[target_feature(enable = "avx2")]
fn load_block(bytes: &[u8; BLOCK]) -> __m256i {
    #[expect(unsafe_code, reason = "a size-optimized build does not merge four safe loads into one")]
    // SAFETY: the load reads 32 bytes, which `bytes` has, and needs no alignment.
    unsafe {
        _mm256_loadu_si256(bytes.as_ptr().cast())
    }
}

/// Returns the constants that shift the two halves of a 128-bit lane by `bits` bits.
///
/// The exponents are reduced by 33: a product of bit-reflected numbers is one bit low, and the constants occupy the
/// lower 32 of 64 bits.
pub(super) const fn shift_constants(bits: usize) -> [i64; 2] {
    [reflected_power(bits + 31, 0), reflected_power(bits, 33)]
}

/// Returns x^(`up` − `down`) modulo the polynomial, bit-reflected.
const fn reflected_power(up: usize, down: usize) -> i64 {
    let mut power = 1_u64;
    let mut done = 0;
    while done < up {
        power <<= 1;
        if power >> 32 != 0 {
            power ^= POLYNOMIAL;
        }
        done += 1;
    }
    done = 0;
    while done < down {
        if power & 1 != 0 {
            power ^= POLYNOMIAL;
        }
        power >>= 1;
        done += 1;
    }
    // The reduced power has 32 bits, which the reversal moves to the upper half.
    (power.reverse_bits() >> 32).cast_signed()
}
