//! Kafka's own log in the dashboard.

use super::demos::demo;

#[test]
fn the_key_that_a_crash_loop_names_opens_its_cause() {
    let (_temp, mut terminal) = demo(&["full-disk"], (80, 24));
    terminal.see("8 Kafka's error");
    terminal.type_keys("8");
    let screen = terminal.see("the cause of the last failure");
    assert!(screen.contains("java.io.IOException: No space left on device"), "{screen}");
    terminal.type_keys("v");
    terminal.see("Registered `kafka:type");
    terminal.press_escape();
    terminal.see("┌ 4 Volumes");
}

#[test]
fn a_demo_without_a_server_log_says_so() {
    let (_temp, mut terminal) = demo(&[], (80, 24));
    terminal.see("8 Kafka");
    terminal.type_keys("8");
    terminal.see("has no server log");
}
