//! The packaged units bring a killed broker back under a real systemd.

use std::collections::BTreeSet;
use std::fs;

use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::systemd::Systemd;

const KILL: &str = "kill -KILL $(systemctl show --value -p MainPID kafka)";
/// Kafka logs this for each segment that it recovers.
const RECOVERING: &str = "partition=orders-.*Recovering unflushed segment";

/// Installs the units and the drop-in as the manual does, for a broker that runs as the user `kafka`.
fn install(name: &str) -> Systemd {
    let host = Systemd::with_broker(name, "/etc/systemd/system");
    // The jars may be in root's home, so the user gets copies.
    host.run(&format!(
        r#"set -e; cd '{}/packaging'; home='{}'; unit=/etc/systemd/system/kafka.service
        mkdir "$home/lib" "$home/jars"; mount --bind "$home/lib" /var/lib
        mount -t tmpfs -o mode=755 tmpfs /usr/local/sbin; cp "$KRESCUE" /usr/local/sbin/krescue
        cp *.service /lib/systemd/system; install -D -m 644 -t $unit.d krescue-recover.conf
        mount --bind "$home" /srv
        cp $(grep -o '/[^ :]*\.jar' $unit) $(grep -o '/[^ :]*log4j2.properties' $unit) /srv/jars
        sed -i -E "s#/[^ :]*/([^ :/]*\.jar|log4j2.properties)#/srv/jars/\1#g; s#$home#/srv#" $unit /srv/server.properties
        id kafka || useradd --system kafka; chown -R kafka /srv/data
        printf 'User=kafka\nRestart=on-failure\nSuccessExitStatus=143\n' >>$unit
        printf 'num.partitions=2\nbroker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n' >>/srv/server.properties
        systemctl daemon-reload"#,
        env!("CARGO_MANIFEST_DIR"),
        host.home.display()
    ));
    host
}

/// Returns the command line of one of Kafka's tools.
fn tool(class: &str) -> String {
    let java = Kafka::resolve("4.4.0").java("256m", &format!("org.apache.kafka.tools.{class}"));
    let words: Vec<_> = java.get_args().map(|arg| format!("'{}'", arg.display())).collect();
    format!(
        "{} -XX:-UseContainerSupport {} --bootstrap-server localhost:9092 --topic orders",
        java.get_program().display(),
        words.join(" ")
    )
}

/// Writes 2,000 records of 1,000 bytes, spread over both partitions by their keys.
fn produce(host: &Systemd) {
    host.run(&format!(
        r"for key in $(seq 2000); do printf '%d\t%01000d\n' $key $key; done | {} --reader-property parse.key=true",
        tool("ConsoleProducer")
    ));
}

fn output(host: &Systemd, script: &str) -> String {
    String::from_utf8(host.shell(script).stdout).unwrap()
}

fn recovered_by_kafka(host: &Systemd) -> String {
    output(host, &format!("journalctl -u kafka | grep '{RECOVERING}'"))
}

/// Starts the broker and the scan, and kills the broker. Checks that it comes back on the saved scan, with all records.
fn crash_and_come_back(host: &Systemd) {
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    produce(host);
    host.run("! systemctl is-enabled krescue-prescan && systemctl enable --now krescue-prescan");
    host.wait_until(
        r#""$KRESCUE" --config /srv/server.properties status --prometheus /run/metrics; grep 'prescan_unscanned_bytes{.* 0$' /run/metrics"#,
    );
    produce(host);

    host.run(KILL);
    host.wait_for_startup(2);
    let journal = output(host, "journalctl -o cat -u 'krescue-*'");
    assert_eq!(recovered_by_kafka(host), "", "{journal}");
    // Root has used the scan of the broker's user.
    assert!(journal.contains("MiB that prescan had checked"), "{journal}");
    assert!(!journal.contains("systemctl"), "{journal}");
    host.wait_until(&format!(
        "{} | awk -F: '/^orders:/ {{ sum += $3 }} END {{ exit sum != 4000 }}'",
        tool("GetOffsetShell")
    ));
    host.run("! systemctl is-failed krescue-recover");
}

#[test]
fn a_killed_broker_comes_back_and_kafka_recovers_no_segment() {
    let host = install("unattended");
    crash_and_come_back(&host);

    // Neither a needless start nor a clean restart applies a plan or fails a unit.
    let jobs = output(&host, "ls /var/lib/krescue/jobs");
    assert_ne!(jobs, "");
    for verb in ["start", "restart"] {
        host.run(&format!("systemctl {verb} kafka && ! systemctl is-failed krescue-recover"));
    }
    host.wait_for_startup(3);
    assert_eq!(output(&host, "ls /var/lib/krescue/jobs"), jobs);
    host.run("systemctl is-active krescue-prescan");
}

/// `process_crash` tests which segments a recovery skips. This volume is too young for that, so the test adds the record.
#[test]
fn skipped_batches_are_checked_once_the_broker_is_back() {
    let host = install("unattended-skipped");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    produce(&host);
    host.run(
        r#"set -e; mkdir -p /var/lib/krescue/skipped; cd /var/lib/krescue/skipped
        name=$(printf /srv/data/orders-0/00000000000000000000.log | sha256sum | cut -c-64)
        echo '{"log_dir": "/srv/data", "dir_name": "orders-0", "base_offset": 0, "bytes": 1000}' >$name.json"#,
    );
    host.run("systemctl restart kafka");
    host.wait_for_startup(2);
    host.wait_until("journalctl -u krescue-verify-skipped | grep 'No problems found in 1 partition'");
    assert_eq!(output(&host, "ls /var/lib/krescue/skipped"), "");
}

/// Kills the broker, and lets `damage` change the first segment of `orders-0` before the unit starts it again.
fn damage_and_start(host: &Systemd, damage: impl FnOnce(&mut [u8])) {
    host.run(
        "echo KillSignal=SIGKILL >>/etc/systemd/system/kafka.service && systemctl daemon-reload && systemctl stop kafka"
    );
    let segment = host.home.join("data/orders-0/00000000000000000000.log");
    let mut bytes = fs::read(&segment).unwrap();
    damage(&mut bytes);
    fs::write(&segment, bytes).unwrap();
    host.run("systemctl start kafka");
}

/// Returns the values that a new consumer gets, once none has come for five seconds.
fn consumed(host: &Systemd) -> BTreeSet<u32> {
    host.wait_until(&format!("test $({} | grep -c ^orders:) = 2", tool("GetOffsetShell")));
    let consumer = tool("consumer.ConsoleConsumer");
    let read = |partition| output(host, &format!("{consumer} --partition {partition} --offset 0 --timeout-ms 5000"));
    (read(0) + &read(1)).lines().filter_map(|line| line.parse().ok()).collect()
}

#[test]
fn kafka_serves_every_record_that_a_repair_can_keep() {
    let host = install("unattended-repairs");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    produce(&host);

    damage_and_start(&host, |bytes| bytes[500] ^= 16);
    host.wait_for_startup(2);
    host.run("! systemctl is-failed krescue-recover");
    assert_eq!(consumed(&host), (1..=2000).collect());

    // The length of the first batch is at byte 8, and the record count of a batch at byte 57.
    let mut damaged_records = 0;
    damage_and_start(&host, |bytes| {
        let int = |at: usize| u32::from_be_bytes(bytes[at..at + 4].try_into().unwrap()) as usize;
        let second = 12 + int(8);
        damaged_records = int(second + 57);
        bytes[second + 200..second + 300].fill(0xff);
    });
    host.wait_for_startup(3);
    host.run("systemctl is-failed krescue-recover");
    assert_eq!(consumed(&host).len(), 2000 - damaged_records);
    assert_eq!(recovered_by_kafka(&host), "");
}

#[test]
fn a_broker_that_is_kept_down_is_not_recovered() {
    let host = install("unattended-held");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    host.run(
        r"set -e; echo KillSignal=SIGKILL >>/etc/systemd/system/kafka.service; systemctl daemon-reload; systemctl stop kafka
        mkdir -p /run/systemd/system/kafka.service.d; cd /run/systemd/system/kafka.service.d
        printf '[Unit]\nAssertPathExists=!/\n' >krescue.conf; systemctl daemon-reload",
    );
    host.run("! systemctl start kafka && systemctl is-failed krescue-recover");
    host.run("journalctl -u krescue-recover | grep 'kept from starting'");
    assert!(!host.home.join("data/.kafka_cleanshutdown").exists());
}

#[test]
fn kafka_starts_after_a_hang_and_a_missing_program() {
    let host = install("unattended-faults");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    host.run(
        r"set -e; printf '#!/bin/sh\nexec sleep infinity\n' >/usr/local/sbin/krescue
          echo TimeoutStartSec=1 >>/lib/systemd/system/krescue-recover.service; systemctl daemon-reload",
    );
    host.run(KILL);
    host.wait_for_startup(2);
    host.run("systemctl show -p Result krescue-recover | grep timeout");

    host.run(&format!("rm /usr/local/sbin/krescue && {KILL}"));
    host.wait_for_startup(3);
}

#[test]
fn a_refusal_fails_the_unit_and_kafka_still_starts() {
    let host = install("unattended-refusal");
    host.run("systemctl start kafka");
    host.wait_for_startup(1);
    produce(&host);
    host.run("mkdir -p /etc/krescue && echo 'forbid_yes_to_all = true' >/etc/krescue/policy.toml");
    host.run(KILL);
    host.wait_for_startup(2);
    host.run("journalctl -u krescue-recover | grep policy.toml");
    host.run("systemctl is-failed krescue-recover");
    assert!(recovered_by_kafka(&host).contains("orders-0"));
}

#[test]
fn the_units_need_no_setting_beside_a_separate_controller() {
    let host = install("unattended-controller");
    host.run(
        r"set -e; cd /srv; units=/etc/systemd/system
        cp -a data metadata; sed -i '/^directory.id/d; s/^node.id=1/node.id=2/' metadata/meta.properties
        rm -rf data/__cluster_metadata-0; sed -i s/=1@/=2@/ server.properties
        sed 's/=broker,/=/; s/^node.id=1/node.id=2/; s/PLAINTEXT:[^,]*,//; s#/data#/metadata#' server.properties >controller.properties
        sed -i 's/,controller$//; s/,CONTROLLER:.*//' server.properties
        sed s/server.properties/controller.properties/ $units/kafka.service >$units/kafka-controller.service
        systemctl daemon-reload; systemctl start kafka-controller",
    );
    host.wait_until("journalctl -u kafka-controller | grep 'Kafka Server started'");
    crash_and_come_back(&host);
    host.run("systemctl start kafka && ! systemctl is-failed krescue-recover");

    // After a reboot, the scan can start while only the controller runs.
    host.run("systemctl stop kafka krescue-prescan && rm -r /var/lib/krescue-prescan/*");
    host.run("systemctl start krescue-prescan");
    let latest = "journalctl _SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID krescue-prescan)";
    host.wait_until(&format!("{latest} | grep Scanned"));
    host.run(&format!("{latest} && {latest} | grep 'of 2 partitions'"));
    host.run("test $(journalctl -u kafka-controller | grep -c 'Kafka Server started') = 1");
}

#[test]
fn a_login_in_the_defaults_file_reaches_both_units() {
    let host = install("unattended-login");
    // The wrapper shows what each unit's user can read.
    host.run(
        r#"set -e; cd /usr/local/sbin; mv krescue real
        printf '#!/bin/sh\ncat "$KRESCUE_COMMAND_CONFIG"\nexec /usr/local/sbin/real "$@"\n' >krescue; chmod 755 krescue
        echo client.id=unattended | install -D -m 640 -g kafka /dev/stdin /etc/krescue/client.properties
        echo KRESCUE_COMMAND_CONFIG=/etc/krescue/client.properties >/etc/default/krescue
        systemctl start krescue-recover krescue-prescan"#,
    );
    host.wait_until("journalctl -u krescue-prescan | grep Scanned");
    for unit in ["krescue-recover", "krescue-prescan"] {
        host.wait_until(&format!("journalctl -u {unit} | grep client.id=unattended"));
    }
}
