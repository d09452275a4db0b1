//! The fixtures and helpers give what the other tests rely on.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::fixture::{BATCH, BatchSpec, SEGMENT, indexes, segment};
use test_support::screen_text::shows_whole;
use test_support::terminal::Frames;
use test_support::{BINARY, REPOSITORY, TARGET_TMPDIR};

#[test]
fn the_support_library_has_the_paths_of_this_build() {
    let paths = [env!("CARGO_BIN_EXE_krescue"), env!("CARGO_MANIFEST_DIR"), env!("CARGO_TARGET_TMPDIR")];
    let advice = "unset cargo's build.build-dir, and run `cargo clean -p test-support`";
    assert_eq!([BINARY, REPOSITORY, TARGET_TMPDIR], paths, "{advice}");
}

/// `Terminal::krescue` and the harness for real brokers do not hide the machine's own Kafka.
#[test]
fn no_integration_test_opens_the_real_host() {
    let mut pending: Vec<PathBuf> = vec![Path::new(REPOSITORY).join("tests/it")];
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with(file!()) {
            let code = fs::read_to_string(&path).unwrap();
            let opens_real_host = code.contains("Terminal::krescue") || code.contains("real_kafka::");
            assert!(!opens_real_host, "{} must start krescue through test_support::program", path.display());
        }
    }
}

#[test]
fn the_fixture_gives_the_reference_numbers() {
    let batch = BatchSpec::new(0).encode();
    assert_eq!(batch.len(), BATCH);
    let header = u32::from_be_bytes(batch[17..21].try_into().unwrap());
    assert_eq!(header, 0xbb18_692b);
    assert_eq!(batch[8..12], [0, 0, 4, 0x73]);
    assert_eq!(segment(0).len(), SEGMENT);
    let (offsets, times) = indexes(0);
    assert_eq!((offsets.len(), times.len()), (192, 300));
    assert_eq!(offsets[..8], [0, 0, 0, 49, 0, 0, 0x11, 0xfc]);
    assert_eq!(offsets[184..], [0, 0, 0x03, 0xc9, 0, 1, 0xaf, 0xa0]);
    assert_eq!(times[296..], 999_i32.to_be_bytes());
}

#[test]
fn only_whole_frames_of_the_dashboard_are_shown() {
    let mut frames = Frames::default();
    assert_eq!(frames.complete(b"prompt: "), b"prompt: ");
    assert_eq!(frames.complete(b"\x1b[?1049hone"), b"\x1b[?1049h");
    assert_eq!(frames.complete(b"\x1b[?2"), b"");
    assert_eq!(frames.complete(b"5ltwo"), b"one\x1b[?25l");
    assert_eq!(frames.complete(b"\x1b[?1049lbye"), b"two\x1b[?1049lbye");
}

#[test]
fn wrapped_text_is_whole_and_shortened_text_is_not() {
    let screen = "│ Cause  the disk │ other │\n│        is full.  │ pane  │";
    assert!(shows_whole(screen, "the disk is full."));
    assert!(!shows_whole(screen, "the disk is full. Free space."));
    assert!(!shows_whole("│ the disk is f… │", "the disk is full."));
}
