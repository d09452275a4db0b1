//! A terminal that hangs up ends the dashboard.

use std::io::Read as _;

use portable_pty::{PtySize, native_pty_system};

use super::*;

#[test]
fn a_closed_terminal_ends_the_dashboard_without_an_error() {
    // Only a controlling terminal sends SIGHUP.
    for is_controlling in [true, false] {
        let temp = tempfile::tempdir().unwrap();
        let mut command = for_terminal(program(temp.path()).arg("demo").env("TMPDIR", temp.path()));
        command.env("TERM", "xterm");
        command.set_controlling_tty(is_controlling);
        let pair = native_pty_system().openpty(PtySize::default()).unwrap();
        let mut child = pair.slave.spawn_command(command).unwrap();
        drop(pair.slave);
        let mut reader = pair.master.try_clone_reader().unwrap();
        let mut output = Vec::new();
        while memchr::memmem::find(&output, b"payments").is_none() {
            let mut bytes = [0; 4096];
            let len = reader.read(&mut bytes).unwrap();
            assert!(len > 0, "{}", String::from_utf8_lossy(&output));
            output.extend(&bytes[..len]);
        }
        drop((reader, pair.master));
        let mut killer = child.clone_killer();
        let (ended, end) = std::sync::mpsc::channel();
        std::thread::spawn(move || ended.send(child.wait().unwrap()));
        let status = end.recv_timeout(TIMEOUT).inspect_err(|_| drop(killer.kill())).unwrap();
        assert!(status.success(), "controlling: {is_controlling}, {status}");
    }
}
