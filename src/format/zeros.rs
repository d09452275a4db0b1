//! Finds runs of zeros quickly. The preallocated part of a segment or an index can be a gibibyte long.

const PAGE: [u8; 4096] = [0; 4096];

/// Returns whether all bytes are zero. It is true for an empty slice.
pub(crate) fn are_zeros(bytes: &[u8]) -> bool {
    bytes.chunks(PAGE.len()).all(|page| PAGE.starts_with(page))
}

/// Returns the length of `bytes` without the zeros at their end.
pub(crate) fn len_before_zeros(mut bytes: &[u8]) -> usize {
    while let Some(rest) = bytes.strip_suffix(&PAGE) {
        bytes = rest;
    }
    let last = bytes.iter().rposition(|byte| *byte != 0);
    last.map_or(0, |last| last + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_byte_is_found_on_either_side_of_a_page() {
        let mut bytes = vec![0; 10_000];
        assert_eq!((are_zeros(&bytes), len_before_zeros(&bytes)), (true, 0));
        for at in [0, 4095, 4096, 5903, 5904, 9999] {
            bytes[at] = 1;
            assert_eq!((are_zeros(&bytes), len_before_zeros(&bytes)), (false, at + 1));
            bytes[at] = 0;
        }
    }
}
