//! The settings that the sample configurations of Kafka 2.8 to 4.4 have.

const COMMON: &str = "num.network.threads=3 num.io.threads=8 socket.send.buffer.bytes=102400 \
    socket.receive.buffer.bytes=102400 socket.request.max.bytes=104857600 num.partitions=1 \
    num.recovery.threads.per.data.dir=1 offsets.topic.replication.factor=1 transaction.state.log.replication.factor=1 \
    transaction.state.log.min.isr=1 log.retention.hours=168 log.segment.bytes=1073741824 log.retention.check.interval.ms=300000";
const SHARE_GROUPS: &str = "share.coordinator.state.topic.replication.factor=1 share.coordinator.state.topic.min.isr=1";
const BROKER: &str = "inter.broker.listener.name=PLAINTEXT controller.listener.names=CONTROLLER \
    listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL \
    advertised.listeners=PLAINTEXT://localhost:9092";
const STATIC: &str = "controller.quorum.voters=1@localhost:9093";
const DYNAMIC: &str = "controller.quorum.bootstrap.servers=localhost:9093";

/// Returns the path and the settings of each sample of a release.
pub fn shipped(major: u8, minor: u8) -> Vec<(String, String)> {
    let release = (major, minor);
    let (quorum, advertised) = if release >= (3, 9) { (DYNAMIC, ",CONTROLLER://localhost:9093") } else { (STATIC, "") };
    let combined = |quorum: &str| {
        format!(
            "process.roles=broker,controller node.id=1 {quorum} listeners=PLAINTEXT://:9092,CONTROLLER://:9093 \
             {BROKER}{advertised} log.dirs=/tmp/kraft-combined-logs"
        )
    };
    let broker = format!(
        "process.roles=broker node.id={} {quorum} listeners=PLAINTEXT://localhost:9092 {BROKER} log.dirs=/tmp/kraft-broker-logs",
        if major == 2 { 1 } else { 2 }
    );
    let name = if release < (3, 2) { "PLAINTEXT" } else { "CONTROLLER" };
    let controller = format!(
        "process.roles=controller node.id=1 {quorum} listeners={name}://:9093 controller.listener.names={name} \
         log.dirs=/tmp/kraft-controller-logs{}",
        advertised.replace(',', " advertised.listeners=")
    );
    let zookeeper = "broker.id=0 log.dirs=/tmp/kafka-logs zookeeper.connect=localhost:2181 \
        zookeeper.connection.timeout.ms=18000 group.initial.rebalance.delay.ms=0";
    let mut files = if major == 4 {
        vec![("server", combined(DYNAMIC)), ("broker", broker), ("controller", controller)]
    } else {
        vec![
            ("server", zookeeper.to_owned()),
            ("kraft/server", combined(STATIC)),
            ("kraft/broker", broker),
            ("kraft/controller", controller),
        ]
    };
    if release == (3, 9) {
        files.push(("kraft/reconfig-server", combined(DYNAMIC)));
    }
    let share_groups = if major == 4 { SHARE_GROUPS } else { "" };
    let file = |(name, own)| {
        let settings = format!("{own} {COMMON} {share_groups}").replace(' ', "\n");
        (format!("config/{name}.properties"), settings)
    };
    files.into_iter().map(file).collect()
}
