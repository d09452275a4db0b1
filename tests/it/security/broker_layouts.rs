//! `--broker-login` finds the files and the variables of a broker however it is started, and reads no other user's.

use std::os::unix::fs::chown;

use serde_json::json;
use test_support::program::RunOutput;
use test_support::security::{PASSWORD, PROVIDERS, leaked, login_module};

use super::broker_login::{inline_login, listener, logins, plain};
use super::mock::MockBroker;
use crate::launch::host::{Chroot, KAFKA, ROOT, log_dirs_in};

const CONFIG: &str = "/opt/kafka/config/server.properties";
const START: &str = "/opt/kafka/bin/kafka-server-start.sh /opt/kafka/config/server.properties";
const UNIT: &str = "/etc/systemd/system/kafka.service";
const JAAS: &str = "-Djava.security.auth.login.config";
const REPLICAS: [&str; 3] = ["--broker-login", "replicas", "--json"];

fn enter() -> Option<(Chroot, MockBroker)> {
    Some((Chroot::enter()?, MockBroker::start(None)))
}

fn settings(mock: &MockBroker, login: &str) -> String {
    format!("{PROVIDERS}{}log.dirs={}\n{login}", listener(mock, "SASL_PLAINTEXT"), log_dirs_in("/data").join(","))
}

/// Makes the log dirs in `data`, of the cluster that the mock belongs to.
fn format_log_dirs(host: &Chroot, data: &str) {
    for dir in log_dirs_in(data) {
        host.write(&format!("{dir}/meta.properties"), "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n");
        chown(dir, Some(KAFKA), Some(KAFKA)).unwrap();
    }
}

fn section(name: &str, password: &str) -> String {
    format!("{name} {{\n  {}\n}};\n", login_module("PLAIN", password))
}

#[track_caller]
fn assert_sent(ran: &RunOutput, mock: &MockBroker, password: &str) {
    assert_eq!(logins(mock), plain(password), "{ran:?}");
    assert_eq!((ran.exit, leaked(&ran.out), leaked(&ran.err)), (0, None, None), "{ran:?}");
}

#[track_caller]
fn assert_not_read(ran: &RunOutput, mock: &MockBroker, cause: &str) {
    assert!(ran.exit == 2 && ran.err.contains(cause) && logins(mock).is_empty(), "{ran:?}");
}

#[test]
fn a_stopped_brokers_jaas_file_comes_from_its_unit_or_script() {
    let Some((host, mock)) = enter() else { return };
    format_log_dirs(&host, "/data");
    host.tarball("/opt/kafka").write(CONFIG, &settings(&mock, ""));
    let sections =
        [("KafkaClient", "client-secret"), ("KafkaServer", "general-secret")].map(|login| section(login.0, login.1));
    host.write("/etc/kafka/general.conf", &sections.concat());
    host.write("/etc/kafka/own.conf", &(sections.concat() + &section("internal.KafkaServer", PASSWORD)));
    host.write("/etc/default/kafka", &format!("KAFKA_OPTS=\"-Xss1m {JAAS}=/etc/kafka/general.conf\"\n"));
    let java = format!("/usr/bin/java {JAAS}=/etc/kafka/own.conf -cp /opt/kafka/libs/* kafka.Kafka {CONFIG}");
    for (lines, password) in [
        (format!("EnvironmentFile=/etc/default/kafka\nExecStart={START}"), "general-secret"),
        (format!("WorkingDirectory=/etc/kafka\nEnvironment=KAFKA_OPTS={JAAS}=own.conf\nExecStart={START}"), PASSWORD),
        (format!("ExecStart={java}"), PASSWORD),
    ] {
        host.unit(UNIT, &format!("User=kafka\n{lines}"));
        assert_sent(&host.krescue(ROOT, &REPLICAS), &mock, password);
    }
    std::fs::remove_file(UNIT).unwrap();
    let export = format!("#!/bin/sh\nexport KAFKA_OPTS=\"{JAAS}=/etc/kafka/own.conf\"\n");
    host.write("/etc/init.d/kafka", &format!("{export}{START}\n"));
    assert_sent(&host.krescue(ROOT, &REPLICAS), &mock, PASSWORD);
    host.write("/etc/init.d/kafka", &format!("#!/bin/sh\n{START}\n"));
    host.write(
        "/opt/kafka/bin/kafka-server-start.sh",
        &format!("{export}exec kafka-run-class.sh kafka.Kafka \"$@\"\n"),
    );
    assert_sent(&host.krescue(ROOT, &REPLICAS), &mock, PASSWORD);
}

#[test]
fn root_reads_only_what_the_brokers_user_can_read() {
    let Some((host, mock)) = enter() else { return };
    format_log_dirs(&host, "/data");
    host.tarball("/opt/kafka");
    host.write("/root/open", PASSWORD).write("/etc/closed", PASSWORD).mode("/etc/closed", 0o640);
    host.write("/home/kafka/own", PASSWORD).mode("/home/kafka/own", 0o400).link("/home/kafka/link", "/root/open");
    chown("/home/kafka/own", Some(KAFKA), None).unwrap();
    let run = |place: &str| {
        host.write(CONFIG, &settings(&mock, &inline_login(&format!("${{dir:{place}}}"))));
        host.krescue(ROOT, &REPLICAS)
    };
    let check = || {
        assert_sent(&run("/home/kafka:own"), &mock, PASSWORD);
        for place in ["/root:open", "/etc:closed", "/home/kafka:link", "/proc/self/cwd:open"] {
            assert_not_read(&run(place), &mock, "user 4242 may not read it");
        }
        let stores = "listener.security.protocol.map=INTERNAL:SSL\nssl.truststore.location=/etc/closed\n";
        host.write(CONFIG, &settings(&mock, stores));
        assert_not_read(&host.krescue(ROOT, &REPLICAS), &mock, "user 4242 may not read it");
    };
    // The user is the owner of the log dirs, then that of the unit, and then that of the process.
    check();
    host.unit(UNIT, &format!("User=kafka\nExecStart={START}"));
    check();
    host.unit(UNIT, &format!("ExecStart={START}"));
    let running = host.start(["/opt/kafka/libs", CONFIG, "/data"], None);
    check();
    host.mode(CONFIG, 0o600);
    assert_not_read(&host.krescue(ROOT, &REPLICAS), &mock, "user 4242 may not read it");
    drop(running);
    // The unit runs the broker as root, from a file that another user can write.
    assert_sent(&run("/etc:closed"), &mock, PASSWORD);
    chown(CONFIG, Some(KAFKA), None).unwrap();
    check();
}

#[test]
fn a_running_containers_paths_stay_inside_it() {
    let Some((host, mock)) = enter() else { return };
    let root = "/var/lib/engine/root";
    format_log_dirs(&host, &format!("{root}/data"));
    host.tarball(&format!("{root}/opt/kafka")).mode("/var/lib/engine", 0o700);
    host.write("/secrets/password", "host-secret").write("/secrets/of-host", "host-secret");
    host.write(&format!("{root}/secrets/password"), PASSWORD).link(&format!("{root}/linked"), "/secrets");
    let configure = |place: &str| {
        host.write(&format!("{root}{CONFIG}"), &settings(&mock, &inline_login(&format!("${{dir:{place}}}"))));
    };
    configure("/secrets:password");
    let _running = host.start(["/opt/kafka/libs", CONFIG, &format!("{root}/data")], Some(root));
    for dir in ["/secrets", "/linked", "/../../../../secrets"] {
        configure(&format!("{dir}:password"));
        assert_sent(&host.krescue(ROOT, &REPLICAS), &mock, PASSWORD);
        configure(&format!("{dir}:of-host"));
        assert_not_read(&host.krescue(ROOT, &REPLICAS), &mock, "has no key of-host");
    }
}

#[test]
fn a_stopped_containers_login_comes_from_its_variables() {
    let Some((host, mock)) = enter() else { return };
    let image = "/var/lib/docker/overlay2/i/diff";
    format_log_dirs(&host, "/var/lib/docker/volumes/data/_data");
    host.write("/var/lib/docker/image/overlay2/layerdb/mounts/c/mount-id", "m")
        .write("/var/lib/docker/overlay2/m/lower", "i/diff")
        .write("/run/docker.sock", "")
        .write(&format!("{image}/etc/kafka/docker/run"), "#!/bin/sh\n")
        .write(&format!("{image}/etc/kafka/jaas.conf"), &section("KafkaServer", "file-secret"))
        .tarball(&format!("{image}/opt/kafka"))
        .mode("/var/lib/docker", 0o700);
    for (login, password) in [(inline_login("${env:PEER}"), PASSWORD), (String::new(), "file-secret")] {
        let settings = settings(&mock, &login);
        let pairs = settings.lines().filter_map(|line| line.split_once('='));
        let mut variables: Vec<_> =
            pairs.map(|(key, value)| format!("KAFKA_{}={value}", key.to_uppercase().replace('.', "_"))).collect();
        variables.extend([format!("PEER={PASSWORD}"), format!("KAFKA_OPTS={JAAS}=/etc/kafka/jaas.conf")]);
        let container = json!({
            "Name": "/broker", "Driver": "overlay2", "State": {}, "Path": "/etc/kafka/docker/run",
            "Config": {"Image": "apache/kafka", "Env": variables, "User": "4242:4242"},
            "MountPoints": {"/data": {"Type": "volume", "Name": "data", "Spec": {"Source": "data"}}},
            "NetworkSettings": {"Networks": {"host": {}}},
        });
        host.write("/var/lib/docker/containers/c/config.v2.json", &container.to_string());
        assert_sent(&host.krescue(ROOT, &REPLICAS), &mock, password);
    }
}

#[test]
fn a_held_pods_login_is_in_the_file_that_it_mounts_by_a_sub_path() {
    let Some((host, mock)) = enter() else { return };
    format_log_dirs(&host, "/data");
    host.write("/whole/app-conf-dir/server.properties", &settings(&mock, &inline_login(PASSWORD)));
    let data = json!({"name": "data", "mountPath": "/data"});
    let config = json!({
        "name": "config", "mountPath": "/opt/bitnami/kafka/config/server.properties",
        "subPath": "app-conf-dir/server.properties",
    });
    let pod = json!({
        "kind": "Pod", "metadata": {"name": "kafka-0"},
        "spec": {
            "containers": [{"name": "kafka", "image": "HELD-BY-KRESCUE", "volumeMounts": [data, config]}],
            "ephemeralContainers": [{"name": "krescue", "volumeMounts": [data, {"name": "config", "mountPath": "/whole"}]}],
        },
    });
    host.write("/pod/pod.json", &pod.to_string());
    let variables = [("DIR", "/pod"), ("CONTAINER", "kafka"), ("SELF", "krescue")];
    let variables = variables.map(|(name, value)| (format!("KRESCUE_POD_{name}"), value.to_owned()));
    let offer = host.krescue_with(KAFKA, &variables, &["replicas"]).exits(2).err;
    assert!(offer.contains("kubectl krescue kafka-0 -- --broker-login replicas"), "{offer}");
    assert_sent(&host.krescue_with(KAFKA, &variables, &REPLICAS), &mock, PASSWORD);
}
