//! SAFE TO STOP, on a node that is a broker and one of three voters of a dynamic quorum.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, SystemTime};

use krescue::testing::terms::Uuid;
use test_support::fixture::{TOPIC_ID, set_modified};
use test_support::ports::stop_listening;

use super::host::{Blindness, CONFIG, METADATA_LOG, TestHost, WATERMARKS, file};
use super::{AllClear, Fault};
use crate::live::scripted::{int, list, long, metadata_batch, short, text};

const API_VERSIONS: i16 = 18;
const DESCRIBE_QUORUM: i16 = 55;

/// Answers as the active controller 2. `last_fetches` has the time of each voter's last fetch, in ms.
fn serve(mut stream: TcpStream, last_fetches: [i64; 3]) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request)?;
        let correlation = &request[4..8];
        let frame = if request.starts_with(&short(API_VERSIONS)) {
            fields![correlation, short(0), list([fields![short(DESCRIBE_QUORUM), short(1), short(1)]]), int(0)]
        } else {
            let voters = (1..).zip(last_fetches).map(|(id, at)| fields![int(id), long(9), long(at), long(at)]);
            let partition = fields![int(0), short(0), int(2), int(1), long(9), list(voters), list([])];
            fields![fields![correlation], short(0), list([fields![text("__cluster_metadata"), list([partition])]])]
        };
        stream.write_all(&[int(frame.len().try_into().unwrap()), frame].concat())?;
    }
}

/// Returns a control batch with the `KRAFT_VOTERS` record of `controllers`.
fn voters_batch(offset: i64, controllers: &[TcpListener]) -> Vec<u8> {
    let voters = (1..).zip(controllers).map(|(id, controller)| {
        let endpoint =
            fields![text("CONTROLLER"), text("127.0.0.1"), controller.local_addr().unwrap().port().to_be_bytes()];
        fields![int(id), [7; 16], list([endpoint]), fields![short(0), short(1)]]
    });
    // Both lengths are varints of two bytes.
    let sized = |bytes: Vec<u8>| {
        let zigzag = bytes.len() * 2;
        [vec![u8::try_from(zigzag % 128 + 128).unwrap(), u8::try_from(zigzag / 128).unwrap()], bytes].concat()
    };
    let record = sized(fields![[0, 0, 0, 8], short(0), short(6), sized(fields![short(0), list(voters)])]);
    let mut batch = [&metadata_batch(offset, &[0])[..61], &record].concat();
    let length = int((batch.len() - 12).try_into().unwrap());
    batch[8..12].copy_from_slice(&length);
    batch[22] |= 0x20;
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

/// Only the first `answering` controllers answer requests. The others are frozen.
fn voter(answering: usize, last_fetches: [i64; 3]) -> TestHost {
    let mut host = TestHost::stopped();
    host.controllers = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap()).into();
    for listener in host.controllers.iter().take(answering).map(|listener| listener.try_clone().unwrap()) {
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                std::thread::spawn(move || serve(stream, last_fetches));
            }
        });
    }
    host.append(METADATA_LOG, &voters_batch(5, &host.controllers));
    let second = host.controllers[1].local_addr().unwrap();
    host.configure(&format!(
        "process.roles=broker,controller\ncontroller.quorum.voters=\ncontroller.quorum.bootstrap.servers={second}"
    ));
    host.options = format!("--bootstrap {}", host.cluster.address());
    host.start();
    host
}

const FAULTS: &[Fault] = &[
    Fault {
        name: "another voter is down",
        cause: |host| {
            stop_listening(host.controllers.pop().unwrap());
        },
        shown_by: &[file(METADATA_LOG), file(CONFIG), Blindness::NoConfiguration],
    },
    Fault {
        name: "another voter has stopped fetching",
        cause: |host| *host = voter(3, [60_000, 60_000, 1000]),
        shown_by: &[file(METADATA_LOG)],
    },
    Fault {
        name: "no other replica is in sync",
        cause: |host| {
            let topic = Uuid::parse(TOPIC_ID).unwrap().0.to_vec();
            let change = [vec![1, 5, 0], int(0), topic, vec![1, 0, 5], list([int(1)])].concat();
            host.append(METADATA_LOG, &metadata_batch(6, &change));
            host.keep_metadata_current();
        },
        shown_by: &[file(METADATA_LOG)],
    },
    Fault {
        name: "a broker in the ISR has just been killed",
        cause: |host| {
            host.stop_peer(3, 6);
            host.keep_metadata_current();
        },
        shown_by: &[file(METADATA_LOG)],
    },
    Fault {
        name: "the cluster no longer lists a broker of the ISR",
        cause: |host| host.cluster.script().listed = 1,
        shown_by: &[Blindness::FrozenBroker(2), Blindness::OtherCluster],
    },
    Fault {
        name: "the broker would not start again",
        cause: |host| host.cluster.tree.write(WATERMARKS, "x"),
        shown_by: &[file(WATERMARKS)],
    },
    Fault {
        name: "min.insync.replicas needs this broker",
        cause: |host| host.configure("min.insync.replicas=3"),
        shown_by: &[file(CONFIG), Blindness::NoConfiguration],
    },
    Fault {
        name: "the node has stopped fetching the metadata",
        cause: |host| {
            set_modified(
                &host.path(METADATA_LOG),
                SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_mins(5),
            );
        },
        shown_by: &[file("d1/__cluster_metadata-0")],
    },
];

#[test]
fn a_node_with_a_fault_is_never_safe_to_stop() {
    AllClear { command: "preflight --stop", label: "SAFE TO STOP", healthy_host: || voter(3, [60_000; 3]) }
        .check(FAULTS);
}

#[test]
#[ignore = "slow"]
fn an_open_port_does_not_show_that_a_voter_is_up() {
    for answering in [0, 2] {
        let ran = voter(answering, [60_000; 3]).run("preflight --stop --json").exits(3);
        assert!(ran.summary()["verdict_text"].as_str().unwrap().starts_with("UNKNOWN"), "{ran:?}");
        assert!(ran.finding("not_looked_at")["text"].as_str().unwrap().contains("controller 3"), "{ran:?}");
    }
}
