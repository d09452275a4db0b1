//! Changes of `server.properties`.
//!
//! A change is a text whose lines are appended to the file. A line `-KEY` removes that key instead. `{port}`, `{controller}` and
//! `{folder}` stand for the node's own, and `{number}` for a numeric key that the seed selects.

use std::fs;

use test_support::real_kafka::random::Random;
use test_support::security::{ListenerCase, listener_cases, write_listener_files};

use super::node::Node;
use super::{Case, Kind};

const NUMERIC_KEYS: [&str; 6] = [
    "log.retention.bytes",
    "log.segment.bytes",
    "message.max.bytes",
    "num.partitions",
    "replica.fetch.max.bytes",
    "offsets.retention.minutes",
];

const FILE_PROVIDER: &str = "config.providers=file\n\
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n";

const REJECTED: [&str; 39] = [
    "log.retention.ms=7d",
    "log.retention.hours=168 # a week",
    "message.max.bytes=3.145728e+07",
    "{number}=2000000\u{a0}",
    "{number}=\u{200b}2000000",
    "{number}=\"2000000\"",
    "{number}=",
    "{number}=2000000\n{number}=big",
    "{number}=${env:SIZE}",
    "{provider}{number}=${file:{folder}/values:bad}",
    "{provider}ssl.key.password=${file:{folder}/missing:password}",
    "log.segment.bytes=4294967296",
    "log.retention.hours=0",
    "log.flush.interval.ms=-1",
    "log.cleaner.threads=4",
    "auto.create.topics.enable=yes",
    "compression.type=GZIP",
    "log.cleanup.policy=delete;compact",
    "metrics.recording.level=VERBOSE",
    "offsets.topic.compression.codec=9",
    "socket.receive.buffer.bytes=0",
    "metadata.log.segment.bytes=1048576",
    "initial.broker.registration.timeout.ms=0",
    "server.max.startup.time.ms=0",
    "remote.log.storage.system.enable=true",
    "listener.name.plaintext.max.connections=many",
    "ssl.keystore.location=C:\\users\\kafka.jks",
    "log.dirs=",
    "-process.roles",
    "-node.id",
    "broker.id=2",
    "-controller.listener.names",
    "controller.quorum.voters=2@127.0.0.1:{controller}",
    "listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port}",
    "advertised.listeners=PLAINTEXT://0.0.0.0:{port}",
    "inter.broker.listener.name=INTERNAL",
    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SSL\ninter.broker.listener.name=PLAINTEXT\n\
     ssl.keystore.location={folder}/missing.jks\nssl.keystore.password=secret",
    "log.dirs={folder}/data2,{folder}/data1",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\ninitial.broker.registration.timeout.ms=10000",
];

/// Changes that krescue cannot be sure about, or that only one of the releases rejects.
const DOUBTFUL: [&str; 6] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizr",
    "metric.reporters=com.example.Reporter",
    "log.segment.bytes=65536",
    "log.dirs={folder}/data1,{folder}/data2,{folder}/data2",
    "log.dirs={folder}/data1",
    "metadata.log.dir={folder}/data2",
];

/// Several variations share a case, because each start of a broker costs seconds.
const HARMLESS: [&str; 5] = [
    "# no change",
    "log.retention.hours = +0168 \t\nlog.retention.bytes: -5\ndelete.topic.enable TRUE\nlog.cleaner.min.cleanable.ratio=.5f\n\
     log.cleanup.policy=delete , \\\n  compact\nlog.cleanup.policy=delete\r\nnum.partitions=many\nnum.partitions=3\\u0000",
    "no.such.key=7d\nlistener.name.unused.max.connections=many\nssl.keystore.location=/missing/and/unused.jks\n\
     broker.rack=zone a # not a comment\nbroker.id=1\nsocket.send.buffer.bytes=-1",
    "{provider}{number}=${file:{folder}/values:good}\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
     super.users=User:ANONYMOUS",
    "-node.id\nbroker.id=1\n-listener.security.protocol.map\n-advertised.listeners\nprocess.roles=controller , broker\n\
     listeners=plaintext://127.0.0.1:{port}, CONTROLLER://127.0.0.1:{controller}",
];

pub(super) fn rejected() -> Vec<Case> {
    let rejected = REJECTED.map(|text| case(text, Kind::Fatal));
    let doubtful = DOUBTFUL.map(|text| case(text, Kind::Damage));
    rejected.into_iter().chain(doubtful).chain(listeners(|listener| !listener.starts)).collect()
}

pub(super) fn harmless() -> Vec<Case> {
    HARMLESS.map(|text| case(text, Kind::Harmless)).into_iter().chain(listeners(|listener| listener.starts)).collect()
}

fn listeners(is_wanted: fn(&ListenerCase) -> bool) -> impl Iterator<Item = Case> {
    listener_cases().into_iter().filter(is_wanted).map(|listener| match (listener.starts, listener.verdict) {
        (true, _) => case(&listener.settings, Kind::Harmless),
        (false, "refused") => case(&listener.settings, Kind::Fatal),
        (false, _) => case(&listener.settings, Kind::Damage),
    })
}

fn case(text: &str, kind: Kind) -> Case {
    let text = text.to_owned();
    Case { name: format!("config {text:?}"), kind, change: Box::new(move |node, random| change(node, random, &text)) }
}

fn change(node: &Node, random: &mut Random, text: &str) {
    fs::write(node.path("values"), "good=2000000\nbad=2 MB\n").unwrap();
    write_listener_files(&node.folder);
    let (port, controller) = node.seat.ports();
    let text = text
        .replace("{provider}", FILE_PROVIDER)
        .replace("{number}", random.pick::<&str>(&NUMERIC_KEYS))
        .replace("{port}", &port.to_string())
        .replace("{controller}", &controller.to_string())
        .replace("{folder}", node.folder.to_str().unwrap());
    let path = node.path("server.properties");
    let before = fs::read_to_string(&path).unwrap();
    fs::write(path, super::config_rules::changed(&before, &text)).unwrap();
}
