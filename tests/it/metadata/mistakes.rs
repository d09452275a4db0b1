//! An operator's mistakes on the only node: an `rm`, a retention typo, and edits of `server.properties`.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant, UNIX_EPOCH};

use test_support::metadata_log::compact;
use test_support::test_host;
use test_support::tools::can_run;

use super::node::{Node, config};

const SEGMENT: &str = "data1/orders-0/00000000000000000000.log";
const OTHER: &str = "data2/orders-1/00000000000000000000.log";

/// A process with a broker's command line, threads, locks and one open segment.
struct Running(Child);

impl Running {
    fn on(node: &Node) -> Option<Self> {
        if !can_run(&["/usr/bin/python3", "--version"]) {
            return None;
        }
        let script = format!(
            "import fcntl, sys, threading, time\nlog = open('server.log', 'a')\n\
             line = '[%F %T,999] INFO [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)'\n\
             print(time.strftime(line), file=log, flush=True)\n\
             files = [open(it, 'a+') for it in ('data1/.lock', 'data2/.lock', '{SEGMENT}')]\n\
             for it in files[:2]: fcntl.lockf(it, fcntl.LOCK_EX)\nthreading.Thread(target=sys.stdin.read).start()\nprint(flush=True)"
        );
        let mut child = test_host::command("/usr/bin/python3", node.root())
            .arg0("/usr/bin/java")
            .args(["-c", &script, "kafka.Kafka"])
            .arg(node.path("server.properties"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        Some(Self(child))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // This closes its stdin, which ends it.
        let _ = self.0.wait();
    }
}

/// Answers as a broker 1 that runs with `log.retention.ms=-1`, and returns its address.
fn serve(node: &Node) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let meta = fs::read_to_string(node.path("data1/meta.properties")).unwrap();
    let id = compact(meta.lines().find_map(|line| line.strip_prefix("cluster.id=")).unwrap());
    let answer = move |stream: &mut TcpStream| {
        let mut size = [0; 4];
        stream.read_exact(&mut size).ok()?;
        let mut request = vec![0; u32::from_be_bytes(size) as usize];
        stream.read_exact(&mut request).ok()?;
        // ApiVersions offers Metadata 12 and DescribeConfigs 4.
        let body = match request[1] {
            18 => vec![0, 0, 3, 0, 3, 0, 12, 0, 12, 0, 0, 32, 0, 4, 0, 4, 0, 0, 0, 0, 0, 0],
            3 => [
                &[0, 0, 0, 0, 0, 2, 0, 0, 0, 1][..],
                &compact("127.0.0.1"),
                &u32::from(address.port()).to_be_bytes(),
                &[0, 0],
                &id,
                &[0, 0, 0, 1, 1, 0],
            ]
            .concat(),
            32 => [
                &[0, 0, 0, 0, 0, 2, 0, 0, 0, 4, 2, b'1', 2][..],
                &compact("log.retention.ms"),
                &compact("-1"),
                &[0, 4, 0, 1, 5, 0, 0, 0, 0],
            ]
            .concat(),
            _ => return None,
        };
        let size = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
        stream.write_all(&[&size[..], &request[4..8], &body].concat()).ok()
    };
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let answer = answer.clone();
            std::thread::spawn(move || while answer(&mut stream).is_some() {});
        }
    });
    address.to_string()
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part} is not in {text}");
}

#[test]
fn a_save_and_preflight_lead_to_copying_removed_segments_back() {
    for removal in ["head", "tail", "dir"] {
        let node = Node::new();
        let records = fs::read(node.path(SEGMENT)).unwrap();
        let Some(broker) = Running::on(&node) else { return };
        fs::remove_file(node.path(SEGMENT)).unwrap();
        match removal {
            "head" => fs::write(node.path("data1/orders-0/00000000000000009000.log"), "").unwrap(),
            "dir" => fs::remove_dir_all(node.path("data1/orders-0")).unwrap(),
            _ => {}
        }
        node.add_setting("log.retention.ms=-1");
        fs::create_dir(node.path("data1/zoo-0.a1-delete")).unwrap();
        fs::write(node.path("data1/zoo-0.a1-delete/00000000000000000000.log"), &records).unwrap();
        let saved = node.text(&["quarantine", "save"]).exits(0).out;
        assert_has(&saved, "copy the segments of orders back");
        assert!(saved.ends_with(" zoo\n"), "{saved}");
        drop(broker);

        let ran = node.run(&["preflight"]);
        let summary = ran.summary();
        let step = summary["next_text"].as_str().unwrap().split_once("check again: cp");
        let (_, words) = step.unwrap_or_else(|| panic!("{removal}: {}", ran.out));
        let copied = Command::new("sh").args(["-c", &format!("cp{words}")]).current_dir(node.root()).status();
        assert!(copied.unwrap().success());
        assert_eq!(fs::read(node.path(SEGMENT)).unwrap(), records);
        assert!(!node.run(&["preflight"]).out.contains("saved segments"));
    }
}

#[test]
fn a_typo_in_log_dirs_hides_no_removed_segment() {
    for (old, new) in [("/data1", "/dta1"), ("/data", "/dta")] {
        let node = Node::new();
        let Some(_broker) = Running::on(&node) else { return };
        let address = serve(&node);
        fs::remove_file(node.path(SEGMENT)).unwrap();
        node.replace("server.properties", old, new);
        for command in [&["status"][..], &["preflight", "--stop"]] {
            let out = node.text(&[command, &["--bootstrap", &address]].concat()).out;
            assert_has(&out, "someone removed 1 segment");
            assert_has(&out, "revert the edit");
        }
        assert_has(&node.text(&["quarantine", "save"]).out, "Saved 1 segment");
    }
}

#[test]
fn a_lowered_retention_is_named_while_its_records_can_be_saved() {
    let node = Node::new();
    let address = serve(&node);
    // The node's new records are dated 05:45.
    let names_at =
        |time| node.run(&["status", "--bootstrap", &address, "--now", time]).out.contains("orders (retention.ms=");
    let names = || names_at("2026-12-26T05:46:00Z");
    let set = |value| node.append(&[config(2, "orders", "retention.ms", Some(value))]);
    let live = node.path(OTHER);
    let deleted = node.path(&format!("{OTHER}.deleted"));
    File::open(&live).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(1_798_263_001)).unwrap();
    fs::rename(&live, &deleted).unwrap();
    set("9999999999");
    assert!(!names());
    set("604");
    assert!(names());
    let Some(_broker) = Running::on(&node) else { return };
    assert!(names());
    assert!(!names_at("2026-12-26T08:00:00Z"));
    fs::rename(&deleted, &live).unwrap();
    let pending = node.run(&["status", "--bootstrap", &address, "--now", "2026-12-26T05:46:00Z"]).out;
    assert!(pending.contains("retention orders --set retention.ms=9999999999"), "{pending}");
    fs::rename(&live, &deleted).unwrap();
    node.text(&["quarantine", "save"]).exits(0);
    assert!(!names());
}

#[test]
fn a_stop_is_warned_of_an_edit_that_deletes_records() {
    let node = Node::new();

    let Some(_broker) = Running::on(&node) else { return };
    let address = serve(&node);
    let after = |line| {
        node.configure(line);
        node.text(&["preflight", "--stop", "--bootstrap", &address]).out
    };
    // An edit counts only once the process is two seconds old.
    let began = Instant::now();
    loop {
        let out = after("log.retention.ms=168");
        if out.lines().next().unwrap().contains("edited configuration deletes") {
            assert_has(&out, "Edited: log.retention.ms.");
            break;
        }
        assert!(began.elapsed() < Duration::from_secs(20), "{out}");
    }
    assert!(!after("log.retention.ms=9999999999999").contains("edited"));
}
