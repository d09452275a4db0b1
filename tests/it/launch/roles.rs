//! What public roles, cookbooks and distributions install: their paths, modes and forms of command, not their text.

use std::os::unix::fs::chown;

use test_support::fake_zookeeper::FakeZooKeeper;

use super::Finds::{Asks, Config};
use super::Layout;
use super::host::{Chroot, JAR, KAFKA, ROOT, log_dirs_in};
use super::layouts::confluent_package;

const UNIT: &str = "/etc/systemd/system/kafka.service";
const LIBS: &str = "/opt/kafka/libs";
const IN_ETC: &str = "/etc/kafka/server.properties";
const IN_OPT: &str = "/opt/kafka/config/server.properties";
const START: &str = "/opt/kafka/bin/kafka-server-start.sh";

layout!(sleighzy_ansible_role, |host| {
    host.tarball("/opt/kafka_2.13-4.4.0")
        .link("/opt/kafka", "/opt/kafka_2.13-4.4.0")
        .link("/opt/kafka/logs", "/var/log/kafka")
        .link(IN_ETC, IN_OPT)
        .unit(
            "/usr/lib/systemd/system/kafka.service",
            &format!(
                "StandardOutput=null\nEnvironment=\"LOG_DIR=/var/log/kafka\"\nExecStart={START} {IN_ETC}\nUser=kafka"
            ),
        );
    Layout::new(host, LIBS, IN_ETC, "/var/lib/kafka/logs").logs_to("/var/log/kafka/server.log")
});

layout!(idealista_ansible_role, |host| {
    let log4j = "Configuration:\n  Appenders:\n    RollingFile:\n      - name: Other\n        fileName: /var/log/kafka/other.log\n      \
        - name: KafkaAppender\n        fileName: \"/var/log/kafka/kafka-server.log\"\n";
    let options = "Environment=\"KAFKA_LOG4J_OPTS=-Dlog4j.configurationFile=/etc/kafka/log4j2.yaml\"";
    host.tarball("/opt/kafka")
        .write("/etc/kafka/log4j2.yaml", log4j)
        .unit(UNIT, &format!("PrivateTmp= true\n{options}\nExecStart={START} {IN_ETC}\nUser=kafka"));
    Layout::new(host, LIBS, IN_ETC, "/opt/kafka/data").logs_to("/var/log/kafka/kafka-server.log")
});

layout!(confluent_ansible_controller, |host| {
    let drop_in = "/etc/systemd/system/confluent-kcontroller.service.d/override.conf";
    let config = "/etc/controller/server.properties";
    let start = "ExecStart=/usr/bin/kafka-server-start";
    confluent_package(host)
        .unit("/usr/lib/systemd/system/confluent-kcontroller.service", &format!("{start} {IN_ETC}"))
        .unit(drop_in, &format!("ExecStart=\n{start} {config}\nEnvironment=\"LOG_DIR=/var/log/controller\""))
        .mode(drop_in, 0o640);
    let layout = Layout::new(host, "/usr/share/java/kafka", config, "/var/lib/controller/data");
    host.mode(config, 0o640);
    chown(config, Some(KAFKA), Some(KAFKA)).unwrap();
    layout.logs_to("/var/log/controller/server.log")
});

layout!(confluent_ansible_archive, |host| {
    let drop_in = "/etc/systemd/system/confluent-kafka.service.d/override.conf";
    let config = "/opt/confluent/etc/kafka/server.properties";
    let home = "/opt/confluent/confluent-8.4.0";
    host.write(&format!("{home}/share/java/kafka/kafka_2.13-8.4.0-ccs.jar"), "")
        .sample(&format!("{home}/etc/kafka/server.properties"), "/tmp/kraft-combined-logs")
        .unit(
            "/usr/lib/systemd/system/confluent-kafka.service",
            &format!("ExecStart=/usr/bin/kafka-server-start {IN_ETC}"),
        )
        .unit(
            drop_in,
            &format!(
                "ExecStart=\nExecStart={home}/bin/kafka-server-start {config}\nEnvironment=\"LOG_DIR=/var/log/kafka\""
            ),
        )
        .mode(drop_in, 0o640);
    Layout::new(host, "/opt/confluent/confluent-8.4.0/share/java/kafka", config, "/var/lib/kafka/data")
        .stopped([Config(config), Asks(drop_in)])
        .logs_to("/var/log/kafka/server.log")
});

layout!(voxpupuli_puppet_module, |host| {
    let mirror = "ExecStart=/opt/kafka/bin/kafka-run-class.sh kafka.tools.MirrorMaker --consumer.config /opt/kafka/config/consumer.properties";
    host.tarball("/opt/kafka-2.13-4.4.0")
        .link("/opt/kafka", "/opt/kafka-2.13-4.4.0")
        .unit("/etc/systemd/system/kafka-mirror.service", mirror)
        .unit(UNIT, &format!("Environment='LOG_DIR=/var/log/kafka'\nType=forking\nExecStart={START} -daemon {IN_OPT}"));
    Layout::new(host, LIBS, IN_OPT, "/d").logs_to("/var/log/kafka/kafkaServer.out")
});

layout!(sous_chefs_cookbook, |host| {
    host.tarball("/opt/kafka-4.4.0")
        .link("/opt/kafka", "/opt/kafka-4.4.0")
        .write(
            "/etc/default/kafka",
            "KAFKA_LOG4J_OPTS=\"-Dlog4j.configuration=file:/opt/kafka/config/log4j.properties\"\n",
        )
        .write("/opt/kafka/config/log4j.properties", "log4j.appender.kafkaAppender.File=/var/log/kafka/kafka.log\n")
        .unit(UNIT, &format!("EnvironmentFile=/etc/default/kafka\nExecStart={START} {IN_OPT}"));
    Layout::new(host, LIBS, IN_OPT, "/d").logs_to("/var/log/kafka/kafka.log")
});

layout!(bigtop_package, |host| {
    let script = "#!/bin/bash\nNAME=kafka-server\nPROGRAM=/usr/lib/kafka/bin/kafka-server-start.sh\nCONF=/etc/kafka/conf\n\
        start() {\n  OUT=/var/log/kafka/${NAME}.out\n  export LOG_DIR=`dirname $OUT`\n  \
        runuser -s /bin/bash kafka -c \"nohup $PROGRAM $CONF/server.properties > $OUT 2>&1 < /dev/null & \"'echo $! '\"> /run/k.pid\"\n}\n";
    host.tarball("/usr/lib/kafka")
        .write("/etc/init.d/kafka-server", script)
        .write("/etc/kafka/conf.dist/log4j.properties", "")
        .link("/etc/kafka/conf", "/etc/kafka/conf.dist");
    Layout::new(host, "/usr/lib/kafka/libs", "/etc/kafka/conf/server.properties", "/d")
        .logs_to("/var/log/kafka/kafka-server.out")
});

layout!(gentoo_package, |host| {
    let script = format!(
        "#!/sbin/openrc-run\nlog=/var/log/kafka/kafka.log\ncommand=\"{START}\"\ncommand_args=\"{IN_ETC}\"\n\
         start_stop_daemon_args=\"--stdout $log\n--env JMX_PORT=\\\"${{JMX_PORT}}\\\"\n\"\n"
    );
    host.tarball("/opt/kafka").write("/etc/init.d/kafka", &script);
    Layout::new(host, LIBS, IN_ETC, "/var/lib/kafka/logs").logs_to("/var/log/kafka/kafka.log")
});

layout!(arch_package, |host| {
    let command = "ExecStart=/usr/bin/java \\\n -Dkafka.logs.dir=/var/log/kafka \\\n -cp /usr/share/java/kafka/* \\\n kafka.Kafka \\\n";
    host.write(&format!("/usr/share/java/kafka/{JAR}"), "")
        .unit("/usr/lib/systemd/system/kafka.service", &format!("{command} {IN_ETC}"));
    Layout::new(host, "/usr/share/java/kafka", IN_ETC, "/var/lib/kafka").logs_to("/var/log/kafka/server.log")
});

layout!(homebrew, |host| {
    let prefix = "/home/linuxbrew/.linuxbrew";
    host.write(&format!("{prefix}/Cellar/kafka/4.4.0/libexec/libs/{JAR}"), "")
        .link(&format!("{prefix}/opt/kafka"), "../Cellar/kafka/4.4.0")
        .link(&format!("{prefix}/opt/kafka/libexec/config"), &format!("{prefix}/etc/kafka"));
    Layout::new(
        host,
        "/home/linuxbrew/.linuxbrew/Cellar/kafka/4.4.0/libexec/libs",
        "/home/linuxbrew/.linuxbrew/etc/kafka/server.properties",
        "/home/linuxbrew/.linuxbrew/var/lib",
    )
    .logs_to("/home/linuxbrew/.linuxbrew/opt/kafka/libexec/logs/server.log")
});

/// Installs the charmed-kafka snap with `config`, and checks that the next step starts the unit of `app`.
fn snap(host: &Chroot, app: &str, config: &'static str) -> Layout {
    let jars = "/snap/charmed-kafka/current/opt/kafka/libs";
    host.write(&format!("/snap/charmed-kafka/7/opt/kafka/libs/{JAR}"), "")
        .link("/snap/charmed-kafka/current", "7")
        .write("/var/snap/charmed-kafka/7/etc/kafka/log4j.properties", "")
        .link("/var/snap/charmed-kafka/current", "7");
    for app in ["daemon", "controller"] {
        host.unit(
            &format!("/etc/systemd/system/snap.charmed-kafka.{app}.service"),
            &format!("ExecStart=/usr/bin/snap run charmed-kafka.{app}"),
        );
    }
    let layout = Layout::new(host, jars, config, "/var/snap/charmed-kafka/common/var/lib/kafka");
    let summary = host.krescue(ROOT, &["preflight", "--json"]).summary();
    let start = format!("Start the broker: systemctl start snap.charmed-kafka.{app}.service");
    assert_eq!(summary["next_text"], start);
    layout
}

layout!(snap_broker, |host| {
    snap(host, "daemon", "/var/snap/charmed-kafka/current/etc/kafka/server.properties")
        .logs_to("/var/snap/charmed-kafka/common/var/log/kafka/server.log")
});

layout!(snap_controller, |host| {
    snap(host, "controller", "/var/snap/charmed-kafka/current/etc/kraft/controller.properties")
        .logs_to("/var/snap/charmed-kafka/common/var/log/kraft/server.log")
});

#[test]
fn zookeeper_mode_beside_its_zookeeper() {
    const CLUSTER: &str = "MkU3OEVBNTcwNTJENDM2Qg";
    let Some(host) = Chroot::enter() else { return };
    let zookeeper = FakeZooKeeper::start(CLUSTER);
    let dirs = log_dirs_in("/d");
    for dir in &dirs {
        host.write(&format!("{dir}/meta.properties"), &format!("version=0\nbroker.id=1\ncluster.id={CLUSTER}\n"));
        for name in ["", "/meta.properties"] {
            chown(format!("{dir}{name}"), Some(KAFKA), Some(KAFKA)).unwrap();
        }
    }
    let settings = format!("broker.id=1\nzookeeper.connect={}\nlog.dirs={}\n", zookeeper.address, dirs.join(","));
    host.write("/opt/kafka/libs/kafka_2.13-3.9.1.jar", "")
        .write(IN_OPT, &settings)
        .sample("/opt/kafka/config/kraft/server.properties", "/tmp/kraft-combined-logs")
        .write("/opt/kafka/config/zookeeper.properties", "dataDir=/z\nclientPort=2181\n")
        .unit(UNIT, &format!("User=kafka\nExecStart={START} {IN_OPT}"))
        .unit(
            "/etc/systemd/system/kafka-zookeeper.service",
            "ExecStart=/opt/kafka/bin/zookeeper-server-start.sh /opt/kafka/config/zookeeper.properties",
        );
    for state in ["down", "running"] {
        let _broker = (state == "running").then(|| host.start([LIBS, IN_OPT, "/d"], None));
        for user in [ROOT, KAFKA] {
            let status = host.krescue(user, &["status", "--json"]).exits(0).lines().remove(0);
            let found = ["config", "kafka_version", "broker"].map(|key| status[key].clone());
            assert_eq!(found, [IN_OPT, "3.9.1", state]);
            let preflight = host.krescue(user, &["preflight", "--json"]);
            if state == "down" {
                assert_eq!(preflight.exits(0).summary()["verdict"], "safe_to_start");
            } else {
                let findings = preflight.exits(3).kind("finding");
                let serious = findings.iter().filter(|finding| finding["severity"] != "routine");
                let serious: Vec<_> = serious.map(|finding| &finding["code"]).collect();
                assert_eq!(serious, ["lock_held"]);
            }
        }
    }
}
