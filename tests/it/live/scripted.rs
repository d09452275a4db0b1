//! Mock brokers 2 and 3 of a cluster whose broker 1, the one of [`Tree::t4`], is down. All three have `t-0`.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use krescue::testing::terms::Uuid;
use test_support::fixture::{BatchSpec, TOPIC_ID, Tree};
use test_support::program::{RunOutput, run};

use super::controller::{self, Controller};
use super::settings::{self, Settings};

pub(super) const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const OFFSET_FETCH: i16 = 9;
const LIST_GROUPS: i16 = 16;
const API_VERSIONS: i16 = 18;
const DELETE_RECORDS: i16 = 21;
const EPOCH_END: i16 = 23;
const ACLS: i16 = 29;
pub(super) const CONFIGS: i16 = 32;
const MOVE: i16 = 34;
pub(super) const LOG_DIRS: i16 = 35;
pub(super) const ALTER_CONFIGS: i16 = 44;
pub(super) const QUOTAS: i16 = 48;
pub(super) const ALTER_QUOTAS: i16 = 49;
const PARTITIONS: i16 = 75;
/// The only supported version of each API. All of them use the flexible encoding.
const SPOKEN: [(i16, i16); 14] = [
    (LIST_OFFSETS, 7),
    (METADATA, 10),
    (OFFSET_FETCH, 7),
    (LIST_GROUPS, 4),
    (ACLS, 2),
    (DELETE_RECORDS, 2),
    (EPOCH_END, 4),
    (CONFIGS, 4),
    (MOVE, 2),
    (LOG_DIRS, 2),
    (ALTER_CONFIGS, 1),
    (QUOTAS, 1),
    (ALTER_QUOTAS, 1),
    (PARTITIONS, 0),
];

const CORDONED: &str = "cordoned.log.dirs";
const QUOTA_PLUGIN: &str = "client.quota.callback.class";
const HOURS: &str = "log.retention.hours";

const UNKNOWN_TOPIC: i16 = 3;
const TOPIC_DENIED: i16 = 29;
const CLUSTER_DENIED: i16 = 31;
const SECURITY_DISABLED: i16 = 54;
const STORAGE_ERROR: i16 = 56;
pub(crate) const NOT_LEADER: i16 = 6;
pub(crate) const TIMED_OUT: i16 = 7;

/// The state and the behavior of the mock brokers.
#[expect(clippy::struct_excessive_bools, reason = "independent switches of a mock")]
pub(crate) struct Script {
    /// An empty id is sent as null.
    pub(crate) cluster_id: &'static str,
    pub(crate) topic_id: &'static str,
    pub(crate) replicas: Vec<i32>,
    pub(crate) isr: Vec<i32>,
    /// The broker whose log dir `/d1`, with its replica, is offline.
    pub(crate) dir_offline: Option<i32>,
    /// The broker whose replica a reassignment removes just before it is asked for an offset.
    pub(crate) leaving: Option<i32>,
    /// The total and the usable bytes of every volume. Brokers report them from Kafka 3.3 on.
    pub(crate) space: Option<[i64; 2]>,
    /// The groups that broker 2 coordinates, with their commits in `t-0`.
    pub(crate) commits: Vec<(&'static str, i64)>,
    /// The leader epoch of every commit.
    pub(crate) commit_epoch: i32,
    /// The protocol type and the state of every group.
    pub(crate) group_kind: (&'static str, &'static str),
    /// How many of the two brokers the cluster lists.
    pub(crate) listed: usize,
    /// With it, the brokers offer more APIs.
    pub(super) controller: Option<Controller>,
    /// The offset at which the leader ends epoch 0; `None` for an error.
    pub(crate) epoch_end: Option<i64>,
    /// The number of requests for the end of an epoch.
    pub(crate) epoch_requests: u32,
    /// The log end offsets of brokers 2 and 3.
    pub(crate) ends: [i64; 2],
    /// What they have grown to when a commit is read.
    pub(crate) later_ends: Option<[i64; 2]>,
    /// The broker that accepts connections and answers nothing.
    pub(crate) frozen: Option<i32>,
    /// The number of requests that the frozen broker received.
    pub(crate) unanswered: u32,
    /// Returns the error code for each request that changes something.
    pub(crate) on_change: Box<dyn FnMut() -> i16 + Send>,
    /// The brokers that were asked to change something, in order.
    pub(crate) changes: Vec<i32>,
    /// The records that a move to `/d2` has left, poll by poll. The move is complete after the last.
    pub(crate) moving: Vec<i64>,
    /// Whether ACLs let the client describe topics.
    pub(crate) may_describe_topics: bool,
    /// Whether ACLs let the client describe the cluster.
    pub(crate) may_describe_cluster: bool,
    /// Whether the brokers have `DescribeTopicPartitions`, as in KRaft mode from Kafka 3.8 on.
    pub(crate) describes_partitions: bool,
    /// The number of requests other than those for API versions and for the cluster id.
    pub(crate) reads: u32,
    /// -1 means that there is no leader.
    pub(crate) leader: i32,
    pub(crate) log_start: i64,
    /// The answer to a search by timestamp, instead of the log end offset.
    pub(crate) first_since: Option<i64>,
    /// The timestamp in every answer about an offset.
    pub(super) timestamp: i64,
    /// The last stable offset, if a transaction is open.
    pub(super) stable_offset: Option<i64>,
    /// The requests for an offset that get an error, counted from 0, and how many there have been.
    pub(super) failing_offsets: std::ops::Range<usize>,
    pub(super) offset_requests: usize,
    pub(crate) replica_bytes: i64,
    /// What retention leaves of them after the next report of the sizes.
    pub(crate) later_bytes: Option<i64>,
    /// The version of `ListOffsets` that it offers. Versions 6 and 7 have the same fields.
    pub(crate) list_offsets_version: i16,
    /// The topic's own `retention.ms`.
    pub(crate) retention: Option<&'static str>,
    /// The topic's other settings.
    pub(crate) settings: Vec<(&'static str, &'static str)>,
    /// The default `producer_byte_rate`, as the bytes of a double.
    pub(super) quota: Option<[u8; 8]>,
    /// The `log.retention.hours` of brokers 2 and 3.
    pub(super) retention_hours: [Option<&'static str>; 2],
    /// The quota plug-ins of brokers 2 and 3.
    pub(super) quota_plugins: [Option<&'static str>; 2],
    /// With it, the brokers have these topics and quotas.
    pub(super) several: Option<Settings>,
    ports: [u16; 2],
}

/// The brokers, and the host of the one that is down.
pub(crate) struct Scripted {
    pub(crate) tree: Tree,
    script: Arc<Mutex<Script>>,
}

impl Scripted {
    pub(crate) fn start() -> Self {
        let port = |listener: &TcpListener| listener.local_addr().unwrap().port();
        let mut listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        // Broker 2 comes first in a list that is sorted by address, too.
        listeners.sort_by_key(port);
        let ports = listeners.each_ref().map(port);
        let script = Arc::new(Mutex::new(Script {
            cluster_id: "MkU3OEVBNTcwNTJENDM2Qg",
            topic_id: TOPIC_ID,
            replicas: vec![1, 2, 3],
            isr: vec![2, 3],
            dir_offline: None,
            leaving: None,
            space: None,
            commits: Vec::new(),
            commit_epoch: -1,
            group_kind: ("consumer", "Empty"),
            listed: 2,
            controller: None,
            epoch_end: Some(3900),
            epoch_requests: 0,
            ends: [5000; 2],
            later_ends: None,
            frozen: None,
            unanswered: 0,
            on_change: Box::new(|| 0),
            changes: Vec::new(),
            moving: Vec::new(),
            may_describe_topics: true,
            may_describe_cluster: true,
            describes_partitions: true,
            reads: 0,
            leader: 3,
            log_start: 0,
            first_since: None,
            timestamp: -1,
            stable_offset: None,
            failing_offsets: 0..0,
            offset_requests: 0,
            replica_bytes: 500_000,
            later_bytes: None,
            list_offsets_version: 7,
            retention: None,
            settings: Vec::new(),
            quota: None,
            several: None,
            retention_hours: [None; 2],
            quota_plugins: [None; 2],
            ports,
        }));
        for (id, listener) in (2..).zip(listeners) {
            let script = Arc::clone(&script);
            thread::spawn(move || {
                for stream in listener.incoming().map_while(Result::ok) {
                    let script = Arc::clone(&script);
                    thread::spawn(move || serve(stream, id, &script));
                }
            });
        }
        Self { tree: host(ports), script }
    }

    pub(crate) fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().unwrap()
    }

    /// Returns the address of broker 2.
    pub(crate) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.script().ports[0])
    }

    /// Replaces the ports and the temporary folder in `text` with fixed names.
    pub(crate) fn redact(&self, text: &str) -> String {
        let folder = self.tree.path("d1");
        let mut text = text.replace(folder.parent().unwrap().to_str().unwrap(), "[HOST]");
        for (id, port) in (2..).zip(self.script().ports) {
            text = text.replace(&format!("127.0.0.1:{port}"), &format!("broker{id}:9092"));
        }
        text
    }

    /// Runs a command on broker 1's host, without `--bootstrap`.
    pub(crate) fn run(&self, line: &str) -> RunOutput {
        let line = format!("--config server.properties --kafka-version 4.4.0 {line}");
        run(&self.tree.path("."), &line.split(' ').collect::<Vec<_>>())
    }
}

/// Returns the files of broker 1, whose metadata log has the registrations of the others.
fn host(ports: [u16; 2]) -> Tree {
    let tree = Tree::t4();
    let dir = tree.path("d1");
    tree.write(
        "server.properties",
        format!("node.id=1\nlisteners=PLAINTEXT://127.0.0.1:1\nlog.dirs={}\n", dir.display()),
    );
    let batches = (0..).zip(ports).flat_map(|(at, port)| {
        let endpoint = fields![text("PLAINTEXT"), text("127.0.0.1"), port.to_be_bytes(), short(0)];
        let value = fields![[1, 0, 0], int(at + 2), [7; 16], long(1), list([endpoint]), list([]), [0, 0]];
        metadata_batch(at.into(), &value)
    });
    std::fs::create_dir(dir.join("__cluster_metadata-0")).unwrap();
    tree.write("d1/__cluster_metadata-0/00000000000000000000.log", batches.collect::<Vec<_>>());
    tree
}

/// Returns a batch with one record.
pub(super) fn metadata_batch(offset: i64, value: &[u8]) -> Vec<u8> {
    let spec = BatchSpec { records: 1, value_len: value.len(), ..BatchSpec::new(offset) };
    let mut batch = spec.encode();
    // Only the header count follows a record's value.
    let end = batch.len() - 1;
    batch[end - value.len()..end].copy_from_slice(value);
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

fn serve(mut stream: TcpStream, id: i32, script: &Mutex<Script>) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request)?;
        let mut script = script.lock().unwrap();
        if script.frozen == Some(id) {
            script.unanswered += 1;
            continue;
        }
        let correlation = &request[4..8];
        let frame = match i16::from_be_bytes([request[0], request[1]]) {
            API_VERSIONS => {
                let spoken = SPOKEN.iter().filter(|(key, _)| *key != PARTITIONS || script.describes_partitions);
                let more = controller::SPOKEN.iter().filter(|(key, _)| {
                    let offers = |controller: &Controller| *key != controller::QUORUM || !controller.uses_zookeeper;
                    script.controller.as_ref().is_some_and(offers)
                });
                let apis = spoken.chain(more).map(|&(key, listed_version)| {
                    let has_space = key == LOG_DIRS && script.space.is_some();
                    let spoken_version = if key == LIST_OFFSETS { script.list_offsets_version } else { listed_version };
                    let version = short(if has_space { 4 } else { spoken_version });
                    fields![short(key), version, version]
                });
                fields![correlation, short(0), list(apis), int(0)]
            }
            // Every other response begins with its throttle time.
            key => fields![fields![correlation], int(0), script.answer(id, key, &request)],
        };
        let length = int(frame.len().try_into().unwrap());
        stream.write_all(&[length, frame].concat())?;
    }
}

impl Script {
    fn answer(&mut self, id: i32, key: i16, request: &[u8]) -> Vec<u8> {
        if let Some(answer) = settings::answer(self, id, key, request) {
            return answer;
        }
        // The relevant fields are at the end of a request, before the empty lists of tagged fields.
        let tail = |len: usize| &request[request.len() - len..];
        let topic_settings = |code| [short(code), vec![0, 2], text("t")].concat();
        let broker_settings = [short(0), vec![0, 4], text(&id.to_string())].concat();
        let is_cordon = request.windows(CORDONED.len()).any(|window| window == CORDONED.as_bytes());
        let named = (key == METADATA).then(|| named_topics(request)).flatten();
        self.reads += u32::from(named.as_ref().is_none_or(|names| !names.is_empty()));
        match key {
            METADATA => self.metadata(named),
            LIST_GROUPS => {
                let groups = self.commits.iter().filter(|_| id == 2);
                let (kind, state) = self.group_kind;
                let groups = groups.map(|commit| fields![text(commit.0), text(kind), text(state)]);
                [short(0), list(groups)].concat()
            }
            OFFSET_FETCH => {
                self.ends = self.later_ends.unwrap_or(self.ends);
                let commit = self.commits.iter().find(|commit| body(request).starts_with(&text(commit.0)));
                let offset = long(commit.unwrap().1);
                let partition = fields![int(0), offset, int(self.commit_epoch), text(""), short(0)];
                [of_t(partition), short(0)].concat()
            }
            ACLS if let Some((name, _)) = self.controller.as_ref().and_then(|controller| controller.acl) => {
                let literal = fields![[5], text(name), [3], list([])];
                // Only null filters for the name, the principal and the host match every ACL.
                let matches = [1, 3, 4].iter().all(|at| body(request)[*at] == 0);
                [short(0), vec![0], list(matches.then_some(literal))].concat()
            }
            ACLS if self.may_describe_cluster => [short(SECURITY_DISABLED), vec![0], list([])].concat(),
            ACLS => [short(CLUSTER_DENIED), vec![0], list([])].concat(),
            LOG_DIRS if !self.may_describe_cluster => list([]),
            PARTITIONS if !self.may_describe_topics => [list([]), vec![0xff]].concat(),
            PARTITIONS => {
                let partition = fields![self.partition(), self.down(), list([]), list([])];
                [list([self.topic(partition)]), vec![0xff]].concat()
            }
            LIST_OFFSETS if self.leaving == Some(id) => {
                self.replicas.retain(|replica| *replica != id);
                of_t(fields![int(0), short(NOT_LEADER), [0xff; 20]])
            }
            LIST_OFFSETS => self.offset(id, request),
            EPOCH_END => {
                self.epoch_requests += 1;
                let (code, end) = self.epoch_end.map_or((NOT_LEADER, -1), |end| (0, end));
                of_t(fields![short(code), int(0), int(0), long(end)])
            }
            QUOTAS => {
                let value = |rate: [u8; 8]| fields![text("producer_byte_rate"), rate];
                let entry = |rate| fields![all_clients(), list([value(rate)])];
                [short(0), vec![0], list(self.quota.map(entry))].concat()
            }
            ALTER_QUOTAS => {
                let is_removed = tail(5)[0] == 1;
                self.quota = tail(13).first_chunk().copied().filter(|_| !is_removed);
                list([fields![short(self.change(id)), [0], all_clients()]])
            }
            CONFIGS if is_cordon => {
                let entry = fields![text(CORDONED), text(""), [0, 5, 0], list([]), [0, 0]];
                list([fields![broker_settings, list([entry])]])
            }
            ALTER_CONFIGS if is_cordon => list([fields![broker_settings]]),
            CONFIGS if request.windows(HOURS.len()).any(|window| window == HOURS.as_bytes()) => {
                let entry = |hours| fields![text(HOURS), text(hours), [1, 4, 0], list([]), [0, 0]];
                list([fields![broker_settings, list(self.retention_hours[usize::from(id == 3)].map(entry))]])
            }
            CONFIGS if request.windows(QUOTA_PLUGIN.len()).any(|window| window == QUOTA_PLUGIN.as_bytes()) => {
                let class = self.quota_plugins[usize::from(id == 3)].map_or(vec![0], text);
                list([fields![
                    broker_settings,
                    list([fields![text(QUOTA_PLUGIN), class, [1, 4, 0], list([]), [0, 0]]])
                ]])
            }
            CONFIGS => {
                let entry = |(key, value)| fields![text(key), text(value), [0, 1, 0], list([]), [0, 0]];
                let retention = self.retention.map(|ms| ("retention.ms", ms));
                let settings = self.settings.iter().copied().chain(retention);
                list([fields![topic_settings(0), list(settings.map(entry))]])
            }
            ALTER_CONFIGS if tail(2) == [1, 0] => list([fields![topic_settings(0)]]),
            ALTER_CONFIGS => {
                let code = self.change(id);
                self.retention = (code == 0).then_some("3600000");
                list([fields![topic_settings(code)]])
            }
            DELETE_RECORDS => {
                let code = self.change(id);
                if code == NOT_LEADER {
                    self.leader = 2;
                } else {
                    self.log_start = i64::from_be_bytes(*tail(15).first_chunk().unwrap());
                }
                of_t(fields![int(0), long(self.log_start), short(code)])
            }
            MOVE => of_t(fields![int(0), short(self.change(id))]),
            LOG_DIRS => self.log_dirs(id),
            _ => controller::answer(self, id, key, request),
        }
    }

    pub(super) fn change(&mut self, id: i32) -> i16 {
        self.changes.push(id);
        (self.on_change)()
    }

    fn offset(&mut self, id: i32, request: &[u8]) -> Vec<u8> {
        let fails = self.failing_offsets.contains(&self.offset_requests);
        self.offset_requests += 1;
        if fails {
            return of_t(fields![int(0), short(STORAGE_ERROR), [0xff; 20]]);
        }
        let asked = &request[request.len() - 11..];
        let is_read_committed = body(request)[4] == 1;
        let end = self.ends[usize::from(id == 3)];
        let offset = if asked.starts_with(&long(-2)) {
            self.log_start
        } else if asked[0] == 0 {
            self.first_since.unwrap_or(end)
        } else if is_read_committed {
            self.stable_offset.unwrap_or(end)
        } else {
            end
        };
        of_t(fields![int(0), short(0), long(self.timestamp), long(offset), int(1)])
    }

    fn metadata(&self, named: Option<Vec<String>>) -> Vec<u8> {
        let broker = |(id, port)| fields![int(id), text("127.0.0.1"), int(i32::from(port)), [0]];
        let others: Vec<_> = self.several.iter().flat_map(|settings| settings.topics.keys().cloned()).collect();
        let visible = Vec::from_iter(self.may_describe_topics.then(|| "t".to_owned()));
        let topics = named.unwrap_or_else(|| [visible, others.clone()].concat()).into_iter().map(|name| {
            let error = |code| fields![short(code), text(&name), [0; 17], list([]), int(0)];
            if !self.may_describe_topics {
                error(TOPIC_DENIED)
            } else if name == "t" {
                self.topic(fields![self.partition(), self.down()])
            } else if others.contains(&name)
                || name == "__transaction_state"
                    && self.controller.iter().any(|controller| controller.coordinator_error.is_some())
            {
                let partition = fields![self.partition(), self.down()];
                fields![short(0), text(&name), [1; 17], list([partition]), int(0)]
            } else {
                error(UNKNOWN_TOPIC)
            }
        });
        let cluster_id = match self.cluster_id {
            "" => vec![0],
            id => text(id),
        };
        let brokers = list((2..).zip(self.ports).take(self.listed).map(broker));
        [brokers, cluster_id, int(3), list(topics), int(0)].concat()
    }

    fn topic(&self, partition: Vec<u8>) -> Vec<u8> {
        let id = Uuid::parse(self.topic_id).unwrap().0;
        fields![short(0), text("t"), id, [0], list([partition]), int(0)]
    }

    /// Returns error, number, leader, epoch, replicas and ISR.
    fn partition(&self) -> Vec<u8> {
        let replicas = list(self.replicas.iter().copied().map(int));
        let isr = list(self.isr.iter().copied().map(int));
        [short(0), int(0), int(self.leader), int(1), replicas, isr].concat()
    }

    /// Returns the replicas that are offline: on the broker that is down, or in a failed log dir.
    fn down(&self) -> Vec<u8> {
        let is_offline = |id: &i32| *id == 1 || self.dir_offline == Some(*id);
        list(self.replicas.iter().copied().filter(is_offline).map(int))
    }

    fn log_dirs(&mut self, id: i32) -> Vec<u8> {
        let bytes = self.replica_bytes;
        self.replica_bytes = self.later_bytes.take().unwrap_or(bytes);
        let replica = |lag, future| of_t(fields![int(0), long(bytes), long(lag), [future]]);
        let (first, second) = if self.changes.is_empty() || self.space.is_some() {
            (replica(0, 0), list([]))
        } else if self.moving.is_empty() {
            (list([]), replica(0, 0))
        } else {
            (replica(0, 0), replica(self.moving.remove(0), 1))
        };
        let (code, first) = if self.dir_offline == Some(id) { (STORAGE_ERROR, list([])) } else { (0, first) };
        let (no_error, space) = self.space.map_or_default(|sizes| (short(0), sizes.map(long).concat()));
        let dirs =
            list([fields![short(code), text("/d1"), first, space], fields![short(0), text("/d2"), second, space]]);
        [no_error, dirs].concat()
    }
}

/// Returns the entity of the default quota.
fn all_clients() -> Vec<u8> {
    list([fields![text("client-id"), [0]]])
}

/// Returns a request without its header.
pub(super) fn body(request: &[u8]) -> &[u8] {
    let client_id_len = usize::from(u16::from_be_bytes([request[8], request[9]]));
    &request[10 + client_id_len + 1..]
}

/// Returns the topics that a metadata request names, or `None` if it asks for all.
fn named_topics(request: &[u8]) -> Option<Vec<String>> {
    let body = body(request);
    let count = body[0].checked_sub(1)?;
    let mut rest = &body[1..];
    let names = (0..count).map(|_| {
        // Each entry is a topic id, a name and an empty list of tagged fields.
        let (name, after) = rest[17..].split_at(usize::from(rest[16]) - 1);
        rest = &after[1..];
        String::from_utf8(name.to_vec()).unwrap()
    });
    Some(names.collect())
}

/// Returns a list of topics with one partition of `t`.
pub(super) fn of_t(partition: Vec<u8>) -> Vec<u8> {
    list([fields![text("t"), list([partition])]])
}

pub(super) fn list(items: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    let items: Vec<_> = items.into_iter().collect();
    [vec![u8::try_from(items.len() + 1).unwrap()], items.concat()].concat()
}

pub(super) fn text(text: &str) -> Vec<u8> {
    list(text.bytes().map(|byte| vec![byte]))
}

pub(super) fn short(number: i16) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}

pub(super) fn int(number: i32) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}

pub(super) fn long(number: i64) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}
