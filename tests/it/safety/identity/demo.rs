//! No demo opens a network connection. Every address in these tests belongs to a listener that the test opens.

use std::fs;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use tempfile::TempDir;
use test_support::program::{RunOutput, open_terminal, run};
use test_support::terminal::Terminal;

const REFUSAL: &str = "a demo never opens a network connection";

/// A running demo, and a listener that stands for the production broker.
struct Demo {
    terminal: Terminal,
    production: TcpListener,
    address: String,
    temp: TempDir,
}

impl Demo {
    fn start(scenario: &[&str]) -> Self {
        let production = TcpListener::bind("127.0.0.1:0").unwrap();
        production.set_nonblocking(true).unwrap();
        let address = production.local_addr().unwrap().to_string();
        let temp = tempfile::tempdir().unwrap();
        let words = [&["--bootstrap", &address, "demo"], scenario].concat();
        let mut terminal = open_terminal(&words, temp.path(), (160, 40));
        terminal.see("Demo: ");
        Self { terminal, production, address, temp }
    }

    fn folder(&self) -> PathBuf {
        let entries = fs::read_dir(self.temp.path()).unwrap();
        let mut paths = entries.map(|entry| entry.unwrap().path());
        paths.find(|path| path.join("data1").exists()).unwrap()
    }

    /// Runs a command on the demo's folder, whose configuration names the listener as broker and as controller.
    fn run_on_folder(&self, words: &[&str]) -> RunOutput {
        let config = self.folder().join("server.properties");
        let text = fs::read_to_string(&config).unwrap();
        let address = &self.address;
        let text = format!(
            "{text}\nlisteners=PLAINTEXT://{address}\nadvertised.listeners=PLAINTEXT://{address}\n\
             process.roles=broker\ncontroller.quorum.voters=2@{address}\n"
        );
        fs::write(&config, text).unwrap();
        let words = [&["--config", config.to_str().unwrap()], words].concat();
        run(self.temp.path(), &words)
    }

    /// Ends the demo and fails if the listener got a connection. The kernel queues one even if it was closed again.
    fn assert_no_connection(mut self) {
        self.terminal.type_keys("q");
        assert!(self.terminal.end());
        let accepted = self.production.accept().map_err(|error| error.kind());
        assert_eq!(accepted.err(), Some(ErrorKind::WouldBlock));
    }
}

fn replicas_pane_stays_offline(scenario: &[&str]) {
    let mut demo = Demo::start(scenario);
    demo.terminal.type_keys("5");
    demo.terminal.see_wrapped(REFUSAL);
    demo.assert_no_connection();
}

#[test]
fn the_crashed_demo_stays_offline() {
    replicas_pane_stays_offline(&[]);
}

#[test]
fn the_retention_demo_stays_offline() {
    replicas_pane_stays_offline(&["retention"]);
}

#[test]
fn the_full_disk_demo_stays_offline() {
    replicas_pane_stays_offline(&["full-disk"]);
}

#[test]
fn the_mirror_demo_stays_offline() {
    let mut demo = Demo::start(&["mirror"]);
    demo.terminal.see("RESUME AT");
    demo.terminal.type_keys("5");
    demo.terminal.see("┌ 5 Replicas");
    demo.terminal.see_wrapped(REFUSAL);
    demo.assert_no_connection();
}

#[test]
fn a_recovery_plan_in_the_demo_asks_no_broker() {
    let mut demo = Demo::start(&[]);
    demo.terminal.type_keys(":scan\r");
    demo.terminal.see("DO NOT START");
    demo.assert_no_connection();
}

#[test]
fn a_live_command_on_the_demo_folder_is_refused() {
    let demo = Demo::start(&[]);
    let err = demo.run_on_folder(&["replicas"]).exits(4).err;
    assert!(err.contains(REFUSAL), "{err}");
    demo.assert_no_connection();
}

#[test]
fn preflight_on_the_demo_folder_probes_no_port_and_no_controller() {
    let demo = Demo::start(&[]);
    let out = demo.run_on_folder(&["preflight", "--json"]).out;
    assert!(out.contains("payments"), "{out}");
    assert!(!out.contains("already in use"), "{out}");
    demo.assert_no_connection();
}

#[test]
fn mirror_on_the_demo_folder_reaches_no_broker() {
    let demo = Demo::start(&[]);
    let disk = format!("a={}", demo.folder().join("data1").display());
    let live = format!("b={}", demo.address);
    let words = ["mirror", "facts", "--cluster", &live, "--cluster", &disk];
    let out = run(demo.temp.path(), &words).out;
    assert!(out.contains(REFUSAL), "{out}");
    demo.assert_no_connection();
}

/// The switch that keeps a demo offline covers only the sockets that `client/network.rs` opens.
#[test]
fn only_one_module_opens_sockets() {
    const CALLS: [&str; 7] = [
        "TcpStream::connect",
        "TcpListener::bind",
        "TcpSocket",
        "UdpSocket",
        "to_socket_addrs",
        "lookup_host",
        "socket::socket",
    ];
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut pending = vec![source.clone()];
    let mut found = Vec::new();
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.ends_with("client/log_tests.rs") {
            // A test module in a file of its own. It listens as a mock broker.
            let parent = fs::read_to_string(source.join("client/mod.rs")).unwrap();
            assert!(parent.contains("#[cfg(test)]\nmod log_tests;"));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests").next().unwrap();
            if CALLS.iter().any(|call| code.contains(call)) {
                found.push(path);
            }
        }
    }
    assert_eq!(found, [source.join("client/network.rs")]);
}
