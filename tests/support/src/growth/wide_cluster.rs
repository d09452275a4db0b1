//! A cluster of scripted brokers that count their traffic, and the files of its broker 1.
//!
//! The brokers offer the last version of each API that has fixed-width lengths.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use super::clusters::{append, topic_record, write_partition};

pub const LIST_OFFSETS: i16 = 2;
pub const METADATA: i16 = 3;
const LIST_GROUPS: i16 = 16;
const API_VERSIONS: i16 = 18;
const ACLS: i16 = 29;
const CONFIGS: i16 = 32;
pub const LOG_DIRS: i16 = 35;
const VERSIONS: [(i16, i16); 6] =
    [(LIST_OFFSETS, 5), (METADATA, 8), (LIST_GROUPS, 2), (ACLS, 1), (CONFIGS, 2), (LOG_DIRS, 1)];
const UNKNOWN_TOPIC: i16 = 3;
const NOT_LEADER: i16 = 6;
const SECURITY_DISABLED: i16 = 54;
const NULL: i16 = -1;
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
/// The partitions of each topic.
const WIDTH: i32 = 100;

/// Joins the encodings of its arguments.
macro_rules! wire {
    ($($field:expr),*) => { [$($field.wire()),*].concat() };
}

#[derive(Debug, Clone, Copy)]
pub struct Layout {
    pub brokers: i32,
    /// Broker 1 shares its partitions with this many brokers, from broker 2 on.
    pub peers: i32,
    pub topics: i32,
    /// Broker 1 has the first `partitions_here` partitions of each of the first `topics_here` topics.
    pub topics_here: i32,
    pub partitions_here: i32,
}

pub struct Partition {
    pub leader: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

/// A request with its response.
#[derive(Debug, Clone, Copy)]
pub struct Exchange {
    pub broker: i32,
    pub api: i16,
    pub bytes: usize,
    /// Whether the request was for all topics.
    pub is_for_all: bool,
}

pub struct Script {
    pub topics: BTreeMap<String, Vec<Partition>>,
    /// The ports of the brokers that the cluster lists. The others close each connection.
    pub ports: BTreeMap<i32, u16>,
    /// The brokers that read requests and answer none.
    pub frozen: BTreeSet<i32>,
    pub exchanges: Vec<Exchange>,
    log_dir: String,
}

pub struct WideCluster(Arc<Mutex<Script>>);

pub fn topic_name(number: i32) -> String {
    format!("prod.orders.events-{number:05}")
}

impl Layout {
    fn partition(self, topic: i32, number: i32) -> Partition {
        let turn = topic * (WIDTH + 1) + number;
        let mut replicas = if topic < self.topics_here && number < self.partitions_here {
            vec![1, 2 + turn % self.peers, 2 + (turn + 1) % self.peers]
        } else {
            (turn..turn + 3).map(|slot| 2 + slot % (self.brokers - 1)).collect()
        };
        replicas.rotate_left(usize::try_from(turn % 3).unwrap());
        Partition { leader: replicas[0], isr: replicas.clone(), replicas }
    }
}

impl WideCluster {
    /// Starts the brokers, and writes `server.properties` and `data` into `folder`.
    pub fn start(layout: Layout, folder: &Path) -> Self {
        let listeners: Vec<_> =
            (1..=layout.brokers).map(|id| (id, TcpListener::bind("127.0.0.1:0").unwrap())).collect();
        let topic = |topic| (topic_name(topic), (0..WIDTH).map(|number| layout.partition(topic, number)).collect());
        let script = Script {
            topics: (0..layout.topics).map(topic).collect(),
            ports: listeners.iter().map(|(id, listener)| (*id, listener.local_addr().unwrap().port())).collect(),
            frozen: BTreeSet::new(),
            exchanges: Vec::new(),
            log_dir: folder.join("data").display().to_string(),
        };
        script.write_host(folder);
        let script = Arc::new(Mutex::new(script));
        for (id, listener) in listeners {
            let script = Arc::clone(&script);
            thread::spawn(move || {
                for stream in listener.incoming().map_while(Result::ok) {
                    let script = Arc::clone(&script);
                    thread::spawn(move || serve(stream, id, &script));
                }
            });
        }
        Self(script)
    }

    pub fn script(&self) -> MutexGuard<'_, Script> {
        self.0.lock().unwrap()
    }

    /// Returns the bytes of all traffic from each sample to the next. A sample lists the log dirs of broker 1 once.
    pub fn sample_sizes(&self) -> Vec<usize> {
        let mut sizes = Vec::new();
        let mut bytes = 0;
        for exchange in &self.script().exchanges {
            bytes += exchange.bytes;
            if (exchange.broker, exchange.api) == (1, LOG_DIRS) {
                sizes.push(std::mem::take(&mut bytes));
            }
        }
        sizes
    }
}

fn serve(mut stream: TcpStream, broker: i32, script: &Mutex<Script>) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut frame)?;
        let mut script = script.lock().unwrap();
        if !script.ports.contains_key(&broker) {
            return Ok(());
        } else if script.frozen.contains(&broker) {
            continue;
        }
        let mut request = Request(&frame);
        let api = request.short();
        let _version = request.short();
        let correlation = request.int();
        let _client = request.text();
        let is_for_all = matches!(api, METADATA | LOG_DIRS) && request.0.starts_with(&[0xff; 4]);
        let response = wire![correlation, script.answer(broker, api, &mut request)];
        script.exchanges.push(Exchange { broker, api, bytes: 8 + frame.len() + response.len(), is_for_all });
        drop(script);
        stream.write_all(&wire![i32::try_from(response.len()).unwrap(), response])?;
    }
}

impl Script {
    fn answer(&self, broker: i32, api: i16, request: &mut Request<'_>) -> Vec<u8> {
        let body = match api {
            API_VERSIONS => {
                return wire![
                    0_i16,
                    compact(VERSIONS.map(|(api, version)| wire![api, version, version, 0_u8])),
                    0,
                    0_u8
                ];
            }
            METADATA => self.metadata(request),
            LIST_OFFSETS => self.offsets(broker, request),
            LOG_DIRS => self.log_dirs(broker, request),
            LIST_GROUPS => wire![0_i16, 0],
            ACLS => wire![SECURITY_DISABLED, NULL, 0],
            _ => list(request.list(config).unwrap()),
        };
        // The throttle time comes first.
        wire![0, body]
    }

    fn metadata(&self, request: &mut Request<'_>) -> Vec<u8> {
        let names = request.list(Request::text).unwrap_or_else(|| self.topics.keys().cloned().collect());
        let topics = names.iter().map(|name| {
            let known = self.topics.get(name);
            let partitions = (0..).zip(known.into_iter().flatten()).map(|(number, partition): (i32, _)| {
                wire![
                    0_i16,
                    number,
                    partition.leader,
                    0,
                    list(partition.replicas.clone()),
                    list(partition.isr.clone()),
                    0
                ]
            });
            wire![known.map_or(UNKNOWN_TOPIC, |_| 0), name, 0_u8, list(partitions), 0]
        });
        let brokers = self.ports.iter().map(|(id, port)| wire![id, "127.0.0.1", i32::from(*port), NULL]);
        wire![list(brokers), CLUSTER_ID, 2, list(topics), 0]
    }

    /// Every replica has the one record at offset 0.
    fn offsets(&self, broker: i32, request: &mut Request<'_>) -> Vec<u8> {
        let is_consumer = request.int() == -1;
        let _isolation = request.take::<1>();
        let topics = request.list(|request| {
            let name = request.text();
            let partitions = request.list(|request| {
                let number = request.int();
                let _epoch = request.int();
                let time = i64::from_be_bytes(request.take());
                let leader = self.topics[&name][usize::try_from(number).unwrap()].leader;
                let error = if is_consumer && leader != broker { NOT_LEADER } else { 0 };
                wire![number, error, -1_i64, i64::from(time == -1), 0]
            });
            wire![name, list(partitions.unwrap())]
        });
        list(topics.unwrap())
    }

    fn log_dirs(&self, broker: i32, request: &mut Request<'_>) -> Vec<u8> {
        let wanted = request.list(|topic| (topic.text(), topic.list(Request::int).unwrap()));
        let all = || self.topics.keys().map(|name| (name.clone(), (0..WIDTH).collect())).collect();
        let topics = wanted.unwrap_or_else(all).into_iter().filter_map(|(name, mut numbers)| {
            let partitions = &self.topics[&name];
            numbers.retain(|number| partitions[usize::try_from(*number).unwrap()].replicas.contains(&broker));
            (!numbers.is_empty())
                .then(|| wire![name, list(numbers.iter().map(|number| wire![number, 171_i64, 0_i64, 0_u8]))])
        });
        list([wire![0_i16, self.log_dir, list(topics)]])
    }

    /// The metadata log has the whole cluster, as on a real broker.
    fn write_host(&self, folder: &Path) {
        let data = Path::new(&self.log_dir);
        let metadata = data.join("__cluster_metadata-0");
        fs::create_dir_all(&metadata).unwrap();
        let config = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=100@127.0.0.1:{}\n\
             listeners=PLAINTEXT://127.0.0.1:{}\nlog.dirs={}\n",
            self.ports[&2], self.ports[&1], self.log_dir
        );
        fs::write(folder.join("server.properties"), config).unwrap();
        fs::write(data.join("meta.properties"), format!("version=1\nnode.id=1\ncluster.id={CLUSTER_ID}\n")).unwrap();
        // Each record begins with its frame version, type and version. The level of `metadata.version` is that of 3.9.
        let mut records = vec![wire![[1, 12, 0], compact("metadata.version".bytes()), 21_i16, 0_u8]];
        for (id, port) in &self.ports {
            let endpoint =
                wire![compact("PLAINTEXT".bytes()), compact("127.0.0.1".bytes()), port.to_be_bytes(), [0; 3]];
            records.push(wire![[1, 0, 0], id, [7; 16], 1_i64, compact([endpoint]), [1, 0, 0, 0]]);
        }
        let mut checkpoint = String::new();
        for (id, (name, partitions)) in (2_u128..).map(u128::to_be_bytes).zip(&self.topics) {
            records.push(topic_record(name, id));
            for (number, partition) in (0_i32..).zip(partitions) {
                let replicas = compact(partition.replicas.clone());
                records.push(wire![[1, 3, 0], number, id, replicas, replicas, [1, 1], partition.leader, [0; 9]]);
                if partition.replicas.contains(&1) {
                    write_partition(&data.join(format!("{name}-{number}")), id, 1);
                    writeln!(checkpoint, "{name} {number} 1").unwrap();
                }
            }
        }
        for name in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
            fs::write(data.join(name), format!("0\n{}\n{checkpoint}", checkpoint.lines().count())).unwrap();
        }
        fs::write(metadata.join("00000000000000000000.log"), b"").unwrap();
        append(&metadata, &records.into_iter().map(|record| (Vec::new(), record)).collect::<Vec<_>>());
    }
}

/// Answers for one resource. Only `min.insync.replicas` has a value.
fn config(request: &mut Request<'_>) -> Vec<u8> {
    let kind = request.take::<1>();
    let name = request.text();
    let entries = request.list(Request::text).unwrap_or_default().into_iter().map(|key| {
        let value = if key == "min.insync.replicas" { "2".wire() } else { NULL.wire() };
        wire![key, value, [0, 1, 0], 0]
    });
    wire![0_i16, NULL, kind, name, list(entries)]
}

/// The unread bytes of a request.
struct Request<'a>(&'a [u8]);

impl Request<'_> {
    fn take<const N: usize>(&mut self) -> [u8; N] {
        self.0.split_off(..N).unwrap().try_into().unwrap()
    }

    fn short(&mut self) -> i16 {
        i16::from_be_bytes(self.take())
    }

    fn int(&mut self) -> i32 {
        i32::from_be_bytes(self.take())
    }

    fn text(&mut self) -> String {
        let len = usize::try_from(self.short()).unwrap();
        String::from_utf8(self.0.split_off(..len).unwrap().to_vec()).unwrap()
    }

    fn list<T>(&mut self, item: impl Fn(&mut Self) -> T) -> Option<Vec<T>> {
        let len = usize::try_from(self.int()).ok()?;
        Some((0..len).map(|_| item(self)).collect())
    }
}

trait Wire {
    fn wire(&self) -> Vec<u8>;
}

macro_rules! big_endian {
    ($($number:ty),*) => {$(
        impl Wire for $number {
            fn wire(&self) -> Vec<u8> {
                self.to_be_bytes().to_vec()
            }
        }
    )*};
}

big_endian!(u8, i16, i32, i64);

impl Wire for str {
    fn wire(&self) -> Vec<u8> {
        wire![i16::try_from(self.len()).unwrap(), self.as_bytes()]
    }
}

impl Wire for [u8] {
    fn wire(&self) -> Vec<u8> {
        self.to_vec()
    }
}

impl Wire for Vec<u8> {
    fn wire(&self) -> Vec<u8> {
        self.clone()
    }
}

fn list(items: impl IntoIterator<Item = impl Wire>) -> Vec<u8> {
    let items: Vec<_> = items.into_iter().map(|item| item.wire()).collect();
    wire![i32::try_from(items.len()).unwrap(), items.concat()]
}

/// Encodes a short list as flexible versions do.
fn compact(items: impl IntoIterator<Item = impl Wire>) -> Vec<u8> {
    let items: Vec<_> = items.into_iter().map(|item| item.wire()).collect();
    wire![u8::try_from(items.len() + 1).unwrap(), items.concat()]
}
