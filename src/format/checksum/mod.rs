//! CRC-32C and CRC-32, the two checksums of Kafka's files.
//!
//! Most batches are too short for the `crc32c` and `crc-fast` crates to reach full speed, so [`crc32c_each`] checks
//! four at once with a kernel chosen at run time. Such a kernel must save at least 10% of a scan's time to be kept.

#[cfg(target_arch = "x86_64")]
mod folding;
mod lanes;
#[cfg(target_arch = "x86_64")]
mod wide_folding;

pub(crate) use lanes::{LANES, crc32c_each};

/// Returns the CRC-32C (Castagnoli) of `bytes`: batches of magic 2 and up, producer snapshots.
#[inline]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc32c_append(0, bytes)
}

/// Continues the CRC-32C `crc` with `bytes`. Start with a `crc` of 0.
#[inline]
pub(crate) fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    #[cfg(all(feature = "crc-fast", target_arch = "x86_64"))]
    if bytes.len() > max_len_for_lanes() && uses_crc_fast() {
        let mut digest = crc_fast::Digest::new_with_init_state(crc_fast::CrcAlgorithm::Crc32Iscsi, u64::from(!crc));
        digest.update(bytes);
        if let Ok(crc) = u32::try_from(digest.finalize()) {
            return crc;
        }
    }
    #[cfg(target_arch = "x86_64")]
    if folding::can_append_in_pieces() {
        #[expect(unsafe_code, reason = "the CPU features were detected at run time")]
        // SAFETY: the function only requires its target features, which were detected above.
        return unsafe { folding::append_in_pieces(crc, bytes) };
    }
    crc32c::crc32c_append(crc, bytes)
}

/// Returns whether long buffers go to the optional `crc-fast` crate, which is faster only on CPUs with AVX-512.
#[inline]
fn uses_crc_fast() -> bool {
    #[cfg(all(feature = "crc-fast", target_arch = "x86_64"))]
    return is_x86_feature_detected!("avx512vl") && is_x86_feature_detected!("vpclmulqdq");
    #[cfg(not(all(feature = "crc-fast", target_arch = "x86_64")))]
    false
}

/// Returns the length in bytes up to which [`crc32c_each`] is faster than checking the buffers one by one.
#[expect(clippy::inline_always, reason = "it runs for each batch, and a size-optimized build would call it")]
#[inline(always)]
pub(crate) fn max_len_for_lanes() -> usize {
    match (uses_crc_fast(), lanes::uses_avx512()) {
        (true, true) => 4 << 10,
        (true, false) => 512,
        (false, _) => 16 << 10,
    }
}

/// Returns the CRC-32 (zlib, IEEE) of `bytes`: messages of magic 0 and 1.
#[inline]
pub(crate) fn crc32(bytes: &[u8]) -> u32 {
    crc32fast::hash(bytes)
}

/// Continues the CRC-32 `crc` with `bytes`. Start with a `crc` of 0.
pub(crate) fn crc32_append(crc: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(crc);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_give_the_check_values_of_their_definitions() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
    }

    #[test]
    fn sums_of_parts_are_those_of_the_whole() {
        let (head, tail) = b"123456789".split_at(4);
        assert_eq!(crc32c_append(crc32c_append(0, head), tail), 0xe306_9283);
        assert_eq!(crc32_append(crc32_append(0, head), tail), 0xcbf4_3926);
    }

    #[test]
    fn a_long_stream_has_the_sum_that_the_crate_gives() {
        let bytes: Vec<u8> = (0..=250).cycle().take(70_000).collect();
        for len in [16_127, 16_128, 16_129, 32_256, 70_000] {
            let crc = 0xdead_beef;
            let bytes = &bytes[..len];
            assert_eq!(crc32c_append(crc, bytes), crc32c::crc32c_append(crc, bytes), "{len}");
        }
    }

    #[test]
    fn pieces_give_the_checksum_of_the_whole() {
        let bytes: Vec<u8> = (0..=255).cycle().take(5000).collect();
        for split in [0, 1, 7, 64, 255, 1024, 4999, 5000] {
            let (first, rest) = bytes.split_at(split);
            assert_eq!(crc32c_append(crc32c(first), rest), crc32c(&bytes), "{split}");
        }
        assert_eq!(crc32c_append(0, b"123456789"), 0xe306_9283);
    }
}
