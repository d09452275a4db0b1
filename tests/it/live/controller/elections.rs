//! Elections with brokers that fail, and with more partitions than the controller takes in one request.
//!
//! Every partition of `t` is on the brokers 1 to 4. Broker N has an empty log at offset 100 × N, and broker 1 is down.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use serde_json::json;
use tempfile::TempDir;
use test_support::program::{RunOutput, run};

use super::{ELECT, QUORUM, REASSIGN, REASSIGNMENTS};
use crate::live::scripted::{body, int, list, long, short, text};

const APPLY: &str = "elect --apply --yes-to-all";
const ASSIGNMENT: [i32; 4] = [1, 2, 3, 4];
const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const API_VERSIONS: i16 = 18;
const POLICY_VIOLATION: i16 = 44;
const ELECTION_NOT_NEEDED: i16 = 84;
/// Kafka's `MAX_RECORDS_PER_USER_OP`.
const MAX_RECORDS: usize = 10_000;

struct State {
    /// The leader and the replicas of each partition.
    partitions: Vec<(i32, Vec<i32>)>,
    running: Vec<i32>,
    ports: [u16; 4],
    /// Runs before each request, with the broker and the API. If it returns true, the connection is closed instead.
    fails: fn(&mut Self, i32, i16) -> bool,
}

/// The metadata names broker 4 as the controller.
struct Cluster {
    state: Arc<Mutex<State>>,
    folder: TempDir,
}

impl Cluster {
    fn start(partitions: usize, fails: fn(&mut State, i32, i16) -> bool) -> Self {
        let listeners = ASSIGNMENT.map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        let state = Arc::new(Mutex::new(State {
            partitions: vec![(-1, ASSIGNMENT.to_vec()); partitions],
            running: vec![2, 3, 4],
            ports: listeners.each_ref().map(|listener| listener.local_addr().unwrap().port()),
            fails,
        }));
        for (id, listener) in (1..).zip(listeners) {
            let state = Arc::clone(&state);
            thread::spawn(move || {
                for stream in listener.incoming().map_while(Result::ok) {
                    let state = Arc::clone(&state);
                    thread::spawn(move || serve(stream, id, &state));
                }
            });
        }
        let folder = TempDir::new().unwrap();
        std::fs::create_dir(folder.path().join("data")).unwrap();
        std::fs::write(folder.path().join("data/meta.properties"), "version=1\nnode.id=9\ncluster.id=mock\n").unwrap();
        Self { state, folder }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn run(&self, line: &str) -> RunOutput {
        let line = format!("--log-dirs data --bootstrap 127.0.0.1:{} {line} --json", self.state().ports[1]);
        run(self.folder.path(), &line.split(' ').collect::<Vec<_>>())
    }

    /// Asserts the leader of every partition, and that its replicas are in their old order.
    #[track_caller]
    fn assert_leader(&self, leader: i32) {
        for partition in &self.state().partitions {
            assert_eq!(*partition, (leader, ASSIGNMENT.to_vec()));
        }
    }
}

fn serve(mut stream: TcpStream, id: i32, state: &Mutex<State>) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request)?;
        let key = i16::from_be_bytes([request[0], request[1]]);
        let correlation = &request[4..8];
        let mut state = state.lock().unwrap();
        if (state.fails)(&mut state, id, key) {
            return Ok(());
        }
        let frame = if key == API_VERSIONS {
            let apis = [(LIST_OFFSETS, 6), (METADATA, 10), (ELECT, 2), (REASSIGN, 0), (REASSIGNMENTS, 0), (QUORUM, 99)];
            let apis = apis.map(|(key, version)| fields![short(key), short(version), short(version)]);
            fields![correlation, short(0), list(apis), int(0)]
        } else {
            fields![fields![correlation], int(0), state.answer(id, key, body(&request))]
        };
        stream.write_all(&[int(frame.len().try_into().unwrap()), frame].concat())?;
    }
}

impl State {
    fn answer(&mut self, id: i32, key: i16, body: &[u8]) -> Vec<u8> {
        let of_t = |partitions: Vec<Vec<u8>>| list([fields![text("t"), long_list(&partitions)]]);
        // Each request has some fixed fields, and then the one topic with partitions of a fixed size.
        let (entries, message) = match key {
            METADATA => return self.metadata(!body.starts_with(&list([]))),
            REASSIGNMENTS => return [short(0), vec![0], list([])].concat(),
            LIST_OFFSETS => {
                let answer = |entry: &[u8]| fields![entry[..4], short(0), long(-1), long((100 * id).into()), int(1)];
                return of_t(entries(&body[8..], 17).into_iter().map(answer).collect());
            }
            REASSIGN => (entries(&body[7..], 22), vec![0]),
            _ => (entries(&body[4..], 4), Vec::new()),
        };
        if entries.len() > MAX_RECORDS {
            return [short(POLICY_VIOLATION), message, list([])].concat();
        }
        let number = |bytes: &[u8]| i32::from_be_bytes(*bytes.first_chunk().unwrap());
        let results = entries.into_iter().map(|entry| {
            let (leader, replicas) = &mut self.partitions[usize::try_from(number(entry)).unwrap()];
            let mut code = 0;
            match key {
                REASSIGN => *replicas = entry[5..21].chunks(4).map(number).collect(),
                _ if *leader >= 0 => code = ELECTION_NOT_NEEDED,
                _ => {
                    *leader = *replicas.iter().find(|id| self.running.contains(id)).unwrap();
                }
            }
            fields![entry[..4], short(code), [0]]
        });
        [short(0), message, of_t(results.collect())].concat()
    }

    fn metadata(&self, has_topics: bool) -> Vec<u8> {
        let brokers = (1..).zip(self.ports).filter(|(id, _)| self.running.contains(id));
        let brokers = brokers.map(|(id, port)| fields![int(id), text("127.0.0.1"), int(port.into()), [0]]);
        let partitions = (0..).zip(&self.partitions).map(|(number, (leader, replicas))| {
            let replicas = list(replicas.iter().copied().map(int));
            fields![short(0), int(number), int(*leader), int(1), replicas, list([]), list([])]
        });
        let topic = has_topics
            .then(|| fields![short(0), text("t"), [7; 16], [0], long_list(&partitions.collect::<Vec<_>>()), int(0)]);
        [list(brokers), text("mock"), int(4), list(topic), int(0)].concat()
    }
}

/// Encodes a list whose length takes two bytes.
fn long_list(items: &[Vec<u8>]) -> Vec<u8> {
    let length = [(items.len() + 1) % 128 + 128, (items.len() + 1) / 128];
    [length.map(|byte| u8::try_from(byte).unwrap()).to_vec(), items.concat()].concat()
}

/// Decodes a list of items of `size` bytes, whose length takes one or two bytes.
fn entries(bytes: &[u8], size: usize) -> Vec<&[u8]> {
    let (length, items) = match usize::from(bytes[0]) {
        low @ 128.. => (low - 128 + 128 * usize::from(bytes[1]), &bytes[2..]),
        low => (low, &bytes[1..]),
    };
    items.chunks(size).take(length - 1).collect()
}

#[test]
fn a_running_replica_that_does_not_answer_prevents_the_election() {
    let cluster = Cluster::start(1, |_, _, _| false);
    let hash = cluster.run("elect").exits(3).summary()["plan"].take();
    cluster.state().fails = |_, id, _| id == 4;
    let by_hash = format!("elect --apply --yes {}", hash.as_str().unwrap());
    for line in [APPLY, "elect t-0", &by_hash] {
        let err = cluster.run(line).exits(4).err;
        assert!(err.contains("--broker 3"), "{err}");
    }
    cluster.assert_leader(-1);
}

#[test]
fn the_operator_can_name_the_best_replica_that_answers_or_one_that_does_not() {
    for (broker, first_offset) in [(3, json!(300)), (4, json!(null))] {
        let cluster = Cluster::start(1, |_, id, _| id == 4);
        let ran = cluster.run(&format!("{APPLY} --broker {broker}")).exits(0);
        let plan = &ran.kind("live_plan")[0];
        assert_eq!(plan["class"], "C");
        assert_eq!(plan["elections"][0]["unanswered"], json!([4]));
        assert_eq!(ran.summary()["loss_account"]["entries"][0]["first_offset"], first_offset);
        cluster.assert_leader(broker);
    }
}

#[test]
fn another_broker_forwards_a_request_that_got_no_answer() {
    let faults: [fn(&mut State, i32, i16) -> bool; 4] = [
        |_, id, key| (id, key) == (4, REASSIGNMENTS),
        |_, id, key| (id, key) == (4, REASSIGN),
        |_, id, key| (id, key) == (4, ELECT),
        // Only the response is lost.
        |state, id, key| {
            if (id, key) == (4, ELECT) {
                state.partitions[0].0 = 4;
            }
            (id, key) == (4, ELECT)
        },
    ];
    for fails in faults {
        let cluster = Cluster::start(1, fails);
        cluster.run(APPLY).exits(0);
        cluster.assert_leader(4);
    }
}

#[test]
#[ignore = "slow"]
fn no_election_is_sent_once_a_replica_has_returned_or_the_best_one_has_died() {
    let faults: [fn(&mut State, i32, i16) -> bool; 2] = [
        |state, _, key| {
            state.running.extend((key == REASSIGN).then_some(1));
            false
        },
        |state, id, key| {
            state.running.retain(|broker| (*broker, key) != (4, ELECT));
            !state.running.contains(&id)
        },
    ];
    for fails in faults {
        let cluster = Cluster::start(1, fails);
        let summary = cluster.run(APPLY).exits(3).summary();
        assert_eq!(summary["loss_account"]["entries"], json!([]));
        cluster.assert_leader(-1);
    }
}

#[test]
#[ignore = "slow"]
fn more_partitions_are_elected_than_fit_into_one_request() {
    let cluster = Cluster::start(MAX_RECORDS + 1, |_, _, _| false);
    cluster.run(APPLY).exits(0);
    cluster.assert_leader(4);
}
