//! Sizes, signals and the state of the terminal.

use super::*;

/// The manual shows the verdict, the next step and the tabs of the demo.
#[test]
fn the_manual_shows_the_demo_as_it_is() {
    let manual = include_str!("../../../docs/dashboard.md");
    let (_, block) = manual.split_once("```text\n").unwrap();
    let (block, _) = block.split_once("\n```\n").unwrap();
    let expected: Vec<&str> = block.lines().skip(1).collect();
    assert_eq!(expected.len(), 4);
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (120, 32));
    terminal.wait_for(block, |screen| {
        let lines = screen.lines().skip(1).take(4).map(str::trim_end);
        lines.eq(expected.iter().copied())
    });
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn a_signal_gives_the_terminal_back() {
    for signal in [nix::sys::signal::SIGTERM, nix::sys::signal::SIGHUP] {
        let temp = tempfile::tempdir().unwrap();
        let mut terminal = open_terminal(&["demo"], temp.path(), (80, 24));
        terminal.see("DO NOT START");
        assert!(terminal.screen.screen().alternate_screen());
        let pid = i32::try_from(terminal.child.process_id().unwrap()).unwrap();
        nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), signal).unwrap();
        terminal.end();
    }
}

#[test]
fn any_size_will_do() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (1, 1));
    for size in [(80, 24), (3, 40), (200, 2), (1, 1), (39, 9), (200, 50), (40, 10)] {
        terminal.resize(size.0, size.1);
        std::thread::sleep(Duration::from_millis(60));
        terminal.type_keys("2");
        terminal.type_keys("?");
        std::thread::sleep(Duration::from_millis(60));
        terminal.type_keys("\x1b");
        std::thread::sleep(Duration::from_millis(60));
    }
    terminal.resize(80, 24);
    terminal.see("Recovery");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

/// A change of size and a key that come together are both taken: the key waits for no further one.
#[test]
#[ignore = "slow"]
fn a_key_typed_while_the_size_changes_is_not_lost() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (80, 24));
    terminal.see("DO NOT START");
    for round in 0..100 {
        terminal.resize(80 + round % 2, 24);
        terminal.type_keys("?");
        terminal.see("┌ Help");
        terminal.resize(82 + round % 2, 24);
        terminal.type_keys("\x1b");
        // The last line is drawn last: a screen that is just cleared has none, and a key after that would make the Esc an Alt.
        terminal.wait_for("closed help", |screen| screen.contains("q Quit") && !screen.contains("┌ Help"));
    }
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn every_pane_of_a_host_and_of_a_recording_can_be_ascii() {
    for (scenario, ready) in [("crashed", "781 records"), ("cluster", "IN SYNC"), ("boot", "KiB/s")] {
        let temp = tempfile::tempdir().unwrap();
        let mut terminal = open_terminal(&["demo", scenario, "--ascii"], temp.path(), (120, 32));
        terminal.see(ready);
        for (key, title) in [
            ("1", "+ Events"),
            ("7", "+ 7 Log"),
            ("2", "+ 2 Recovery"),
            ("3", "+ 3 Segments"),
            ("4", "+ 4 Volumes"),
            ("5", "+ 5 Replicas"),
        ] {
            terminal.type_keys(key);
            let screen = terminal.see(title);
            assert!(screen.is_ascii(), "{screen}");
            // A glyph without an ASCII form would be a second question mark, beside that of the help key.
            assert!(screen.matches('?').count() <= 1, "{screen}");
        }
        terminal.type_keys("q");
        assert!(terminal.end());
    }
}

#[test]
fn a_panic_gives_the_terminal_back() {
    let mut command = CommandBuilder::new(std::env::current_exe().unwrap());
    command.args(["--exact", "pty::terminal::child_that_panics", "--ignored", "--nocapture"]);
    let mut terminal = Terminal::open(command, (80, 24));
    terminal.see("the screen is taken");
    terminal.type_keys("x");
    let end = Instant::now() + TIMEOUT;
    while terminal.screen.screen().alternate_screen() && Instant::now() < end {
        if let Ok(bytes) = terminal.output.recv_timeout(Duration::from_millis(50)) {
            terminal.screen.process(&bytes);
        }
    }
    terminal.see("a defect in the middle of a frame");
    assert!(!terminal.end());
}

#[test]
fn a_lost_terminal_ends_the_screen() {
    let temp = tempfile::tempdir().unwrap();
    let status = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "pty::terminal::child_that_is_lost", "--ignored", "--nocapture"])
        .env("KRESCUE_TEST_TEMP", temp.path())
        .output()
        .unwrap()
        .status;
    assert_eq!(status.code(), Some(7));
    let pid = std::fs::read_to_string(temp.path().join("pid")).unwrap();
    let end = Instant::now() + TIMEOUT;
    // In a container, no process may be there to reap it.
    while std::fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|status| !status.contains("(zombie)")) {
        assert!(Instant::now() < end, "process {pid} goes on without a terminal");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Runs as the child of the test above: its end closes the terminal that krescue has.
#[test]
#[ignore = "started by a_lost_terminal_ends_the_screen"]
fn child_that_is_lost() {
    let temp = PathBuf::from(std::env::var_os("KRESCUE_TEST_TEMP").unwrap());
    let mut terminal = open_terminal(&["demo"], &temp, (80, 24));
    terminal.see("DO NOT START");
    let pid = terminal.child.process_id().unwrap();
    std::fs::write(temp.join("pid"), pid.to_string()).unwrap();
    std::process::exit(7);
}

/// Runs as the child of the test before.
#[test]
#[ignore = "started by a_panic_gives_the_terminal_back"]
fn child_that_panics() {
    let mut screen = krescue::testing::dashboard::Screen::open().unwrap();
    screen.terminal().draw(|frame| frame.render_widget("the screen is taken", frame.area())).unwrap();
    // The parent presses a key once it has seen the frame.
    std::io::Read::read_exact(&mut std::io::stdin(), &mut [0]).unwrap();
    panic!("a defect in the middle of a frame");
}
