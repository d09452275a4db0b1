//! What an emergency needs is reachable from `:`, in the words of the command line.

use std::fs;

use super::*;

#[test]
#[ignore = "slow"]
fn each_report_shows_the_text_of_its_command() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (160, 45));
    terminal.see("Next: press R");
    terminal.type_keys(":recover\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("Press U to undo");
    for (command, text) in [
        ("audit", "The job finished"),
        ("jobs", "  Recover the broker"),
        ("quarantine", "The quarantine holds 1 backup"),
        ("groups", "┌ Consumer groups"),
        ("transactions", "┌ Transactions"),
        ("preflight --stop", "┌ Is it safe to stop?"),
        ("explain crc_mismatch", "checksum"),
    ] {
        terminal.type_keys(&format!(":{command}\r"));
        terminal.wait_for(text, |screen| {
            screen.contains(text) && screen.contains("Esc Close") && !screen.contains("Reading…")
        });
        terminal.press_escape();
        terminal.see("? Help");
    }
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
fn the_repair_dialog_leads_to_a_donor() {
    let tree = Tree::t4_unflushed();
    let donor = Tree::t4();
    let segment = tree.t0(1000, "log");
    tree.edit(&segment, |bytes| bytes[57_650..57_700].fill(0xff));
    let dir = tree.path("d1");
    let state = tree.path("state");
    let words = ["--kafka-version", "4.4.0", "--log-dirs", dir.to_str().unwrap()];
    let words = [&words[..], &["--state-dir", state.to_str().unwrap()]].concat();
    let mut terminal = open_terminal(&words, &tree.path("."), (80, 24));
    terminal.see("DO NOT START");
    terminal.open_step();
    terminal.see("f From a donor");
    terminal.type_keys("f");
    terminal.see(":salvage t-0 --from");
    terminal.type_keys(&format!("{}\r", donor.path("d1/t-0").display()));
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see_wrapped("Press U to undo");
    assert!(fs::read(segment).unwrap() == fs::read(donor.t0(1000, "log")).unwrap());
    terminal.type_keys("q");
    assert!(terminal.end());
}
