//! krescue finds what a test made, and nothing else on the machine.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use test_support::fake_broker::FakeBroker;
use test_support::fixture::Tree;
use test_support::program::{program, run, run_output};

/// Returns a broker whose configuration has the listener `port`.
fn broker_on(port: u16) -> Tree {
    let tree = Tree::t4();
    let log_dir = tree.path("d1");
    tree.write(
        "server.properties",
        format!("listeners=PLAINTEXT://127.0.0.1:{port}\nlog.dirs={}\n", log_dir.display()),
    );
    tree
}

#[test]
fn only_the_tests_own_broker_is_found() {
    let own = broker_on(0);
    let other = broker_on(0);
    let config = other.path("server.properties");
    let _of_another_test = std::thread::spawn(move || FakeBroker::start(&config)).join().unwrap();
    // A configuration in the working dir would be found without a process.
    let home = tempfile::tempdir().unwrap();
    let ran = run(home.path(), &["status"]).exits(2);
    assert!(ran.err.contains("broker_not_found"), "{ran:?}");

    let _own = FakeBroker::start(&own.path("server.properties"));
    let status = run(home.path(), &["status", "--json"]).lines().remove(0);
    assert_eq!(Path::new(status["config"].as_str().unwrap()), own.path("server.properties"));
}

#[test]
fn a_file_of_the_machine_is_hidden() {
    let tree = broker_on(0);
    let foreign = tempfile::Builder::new().prefix("kafka-").tempfile_in("/tmp").unwrap();
    fs::copy(tree.path("server.properties"), &foreign).unwrap();
    let mut status = program(&tree.path("."));
    status.args(["status", "--config"]).arg(foreign.path());
    let ran = run_output(status.output().unwrap());
    assert!(ran.exit != 0 && ran.err.contains("os error 2"), "{ran:?}");
}

#[test]
fn a_fixed_port_of_the_machine_is_neither_taken_nor_asked() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();
    let tree = broker_on(port);
    let run_with = |first_port: u16, command: &str| {
        let mut krescue = program(&tree.path("."));
        krescue.env("TEST_HOST_FIRST_PORT", first_port.to_string());
        krescue.args(["--config", "server.properties"]).args(command.split(' ')).arg("--json");
        run_output(krescue.output().unwrap())
    };
    let is_taken = |first_port| run_with(first_port, "preflight").codes().contains(&"port_in_use".to_owned());

    assert!(!is_taken(port + 1));
    let asked = run_with(port + 1, &format!("replicas --bootstrap 127.0.0.1:{port}"));
    assert!(asked.exit != 0 && listener.accept().is_err(), "{asked:?}");
    listener.set_nonblocking(false).unwrap();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    assert!(is_taken(port));
}
