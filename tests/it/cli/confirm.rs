//! Confirmations on a terminal, for each risk class.

use std::fs;
use std::io::{Read as _, Write as _};

use portable_pty::{PtySize, native_pty_system};
use test_support::fixture::{SEGMENT, Tree};
use test_support::program::program;
use test_support::test_host::for_terminal;

/// The result of a confirmation.
struct Answered {
    exit: u32,
    screen: String,
}

/// Runs `recover --apply` on a terminal: types `ahead` at once and `answer` after the question.
fn apply(tree: &Tree, more: &[&str], ahead: &str, answer: &str) -> Answered {
    let pty = native_pty_system();
    let pair = pty.openpty(PtySize { rows: 50, cols: 200, pixel_width: 0, pixel_height: 0 }).unwrap();
    let home = tree.path(".");
    let mut command = for_terminal(&program(&home));
    command.args(["--log-dirs", "d1", "--kafka-version", "4.4.0", "recover", "--apply"]);
    command.args(more);
    let mut writer = pair.master.take_writer().unwrap();
    writer.write_all(ahead.as_bytes()).unwrap();
    let mut child = pair.slave.spawn_command(command).unwrap();
    drop(pair.slave);
    let mut reader = pair.master.try_clone_reader().unwrap();
    let mut screen = Vec::new();
    let mut answered = false;
    let mut buffer = [0; 4096];
    // Ends when the program does.
    while let Ok(read @ 1..) = reader.read(&mut buffer) {
        screen.extend_from_slice(&buffer[..read]);
        let text = String::from_utf8_lossy(&screen);
        if !answered && (text.contains("to apply this plan: ") || text.contains("y/N ")) {
            answered = true;
            writer.write_all(answer.as_bytes()).unwrap();
        }
    }
    Answered { exit: child.wait().unwrap().exit_code(), screen: String::from_utf8_lossy(&screen).into_owned() }
}

/// A tree whose plan has class A: an index is missing.
fn class_a() -> Tree {
    let tree = Tree::t4();
    fs::remove_file(tree.t0(3000, "index")).unwrap();
    tree
}

#[track_caller]
fn refused(tree: &Tree, more: &[&str], ahead: &str, answer: &str) -> String {
    let before = tree.fingerprint("d1");
    let answered = apply(tree, more, ahead, answer);
    assert_eq!(answered.exit, 4, "{}", answered.screen);
    assert_eq!(tree.fingerprint("d1"), before);
    answered.screen
}

#[test]
fn class_a_needs_a_yes_and_no_is_the_default() {
    let tree = class_a();
    for answer in ["\n", "n\n", "yes please\n", "t-0\n"] {
        refused(&tree, &[], "", answer);
    }
    let answered = apply(&tree, &[], "", "y\n");
    assert_eq!(answered.exit, 0, "{}", answered.screen);
    assert_eq!(fs::metadata(tree.t0(3000, "index")).unwrap().len(), 192);
}

#[test]
fn one_truncation_needs_the_partition_name() {
    let tree = Tree::t4_torn();
    for answer in ["y\n", "1\n", "t-1\n"] {
        refused(&tree, &[], "", answer);
    }
    let answered = apply(&tree, &[], "", "t-0\n");
    assert_eq!(answered.exit, 0, "{}", answered.screen);
}

#[test]
fn several_truncations_need_their_number() {
    let tree = Tree::t4_torn();
    tree.add_partition("d1", "u-0", 1);
    tree.edit(&tree.path("d1/u-0/00000000000000000000.log"), |bytes| {
        bytes.truncate(SEGMENT - 10);
    });
    refused(&tree, &[], "", "t-0\n");
    let answered = apply(&tree, &[], "", "2\n");
    assert_eq!(answered.exit, 0, "{}", answered.screen);
}

#[test]
fn a_loss_needs_host_and_bytes() {
    let tree = Tree::t4_corrupt();
    let host = fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    let host = host.trim();
    for answer in ["y\n", "t-0\n", &format!("{host}\n")] {
        let screen = refused(&tree, &["--like-kafka"], "", answer);
        assert!(screen.contains("class C"), "{screen}");
    }
    let answered = apply(&tree, &["--like-kafka"], "", &format!("{host} 279 KiB\n"));
    assert_eq!(answered.exit, 0, "{}", answered.screen);
    assert!(!tree.t0(2000, "log").exists());
}

#[test]
fn input_before_the_question_is_discarded() {
    let tree = class_a();
    refused(&tree, &[], "y\ny\ny\n", "\n");
    let tree = Tree::t4_torn();
    refused(&tree, &[], "t-0\n", "\n");
}

#[test]
fn the_phrase_leaves_out_a_long_name() {
    let tree = Tree::t4();
    let name = format!("{}-0", "long.".repeat(12));
    tree.add_partition("d1", &name, 2);
    let segment = tree.path(&format!("d1/{name}/00000000000000000000.log"));
    tree.edit(&segment, |bytes| bytes[100] ^= 0xff);
    let screen = refused(&tree, &["--like-kafka"], "", "y\n");
    let question = screen.lines().find(|line| line.contains("to apply this plan: "));
    let question = question.unwrap();
    assert!(question.contains(" records") && !question.contains("long."), "{screen}");
}
