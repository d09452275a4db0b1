//! What krescue does when the evidence is gone, is unclear, or is more than the configuration.

use std::fs;
use std::os::unix::fs::chown;

use super::host::{BROKER_LOG, Chroot, KAFKA, ROOT, SETTINGS, log_dirs_in};

const UNIT: &str = "/etc/systemd/system/kafka.service";

#[test]
fn the_last_broker_is_found_after_its_configuration_and_jars_are_gone() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k").log_dirs("/d").config("/app/k.properties", "/d");
    let broker = host.start(["/app/k/libs", "/app/k.properties", "/d"], None);
    host.krescue(ROOT, &["--read-only", "status"]).exits(0);
    assert!(!fs::exists("/var/lib/krescue").unwrap());
    host.krescue(ROOT, &["status"]).exits(0);
    drop(broker);
    fs::remove_dir_all("/app").unwrap();
    let status = host.krescue(ROOT, &["status", "--json"]).exits(0).lines().remove(0);
    assert_eq!(status["log_dirs"], serde_json::json!(log_dirs_in("/d")));
    assert_eq!(status["version_source"], "the broker last ran with kafka_2.13-4.4.0.jar, not detected");
    host.write("/var/lib/krescue/last-broker.json", "{\"config\":");
    host.krescue(ROOT, &["status"]).exits(2);
}

#[test]
fn the_log_that_the_broker_had_open_explains_its_stop() {
    let Some(host) = Chroot::enter() else { return };
    let now = jiff::Timestamp::now().strftime("%Y-%m-%d %H:%M:%S");
    let line = |text: &str| format!("[{now},000] {text}\n");
    let begin =
        line("INFO Registered kafka:type=kafka.Log4jController MBean (kafka.utils.Log4jControllerRegistration$)");
    host.tarball("/app/k").log_dirs("/d").config("/c/k.properties", "/d");
    let broker = host.start(["/app/k/libs", "/c/k.properties", "/d"], None);
    host.write(BROKER_LOG, &begin);
    host.krescue(ROOT, &["status"]);
    drop(broker);
    let failure = line("ERROR Exiting Kafka due to fatal exception during startup. (kafka.Kafka$)");
    host.write(BROKER_LOG, &format!("{begin}{failure}java.io.IOException: keystore password was incorrect\n"));
    let ran = host.krescue(ROOT, &["preflight"]).exits(3);
    assert!(ran.out.contains("password was incorrect"), "{}", ran.out);
    host.unit(UNIT, "ExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    host.link("/run/systemd/system/kafka.service", "/dev/null");
    let summary = host.krescue(ROOT, &["preflight", "--json"]).exits(3).summary();
    let start = "systemctl unmask --runtime kafka.service && systemctl start kafka.service";
    assert!(summary["next_text"].as_str().unwrap().ends_with(start), "{summary}");
}

#[test]
fn two_installations_with_the_same_log_dirs_need_a_choice_or_a_newer_log() {
    let Some(host) = Chroot::enter() else { return };
    let configs = ["/opt/kafka-a/config/server.properties", "/opt/kafka-b/config/server.properties"];
    host.tarball("/opt/kafka-a").tarball("/opt/kafka-b").log_dirs("/d");
    host.config(configs[0], "/d").config(configs[1], "/d");
    let error = host.krescue(ROOT, &["status"]).exits(2).err;
    assert!(configs.iter().all(|config| error.contains(&format!("--config {config}"))), "{error}");
    host.write("/opt/kafka-b/logs/server.log", "\n");
    assert_eq!(host.krescue(ROOT, &["status", "--json"]).lines()[0]["config"], configs[1]);
}

#[test]
fn a_copy_of_a_log_dir_is_not_another_log_dir() {
    let Some(host) = Chroot::enter() else { return };
    host.log_dirs("/data/live").log_dirs("/data/backup");
    let error = host.krescue(ROOT, &["status"]).exits(2).err;
    assert!(error.contains("/data/live/data1") && error.contains("/data/backup/data1"), "{error}");
}

#[test]
fn a_broker_whose_disk_is_missing_is_not_taken_for_a_sample() {
    let Some(host) = Chroot::enter() else { return };
    let config = "/opt/kafka/config/server.properties";
    host.tarball("/opt/kafka").config(config, "/d");
    let error = host.krescue(ROOT, &["preflight"]).exits(2).err;
    assert!(error.contains(&format!("--config {config}")), "{error}");
    host.unit(UNIT, &format!("ExecStart=/opt/kafka/bin/kafka-server-start.sh {config}"));
    host.log_dirs("/data/other");
    let summary = host.krescue(ROOT, &["preflight", "--json"]).exits(3).summary();
    assert_eq!(summary["verdict"], "do_not_start");
}

#[test]
fn an_unreadable_drop_in_is_named_even_if_the_broker_is_found() {
    let Some(host) = Chroot::enter() else { return };
    let drop_in = "/etc/systemd/system/kafka.service.d/override.conf";
    host.tarball("/app/k").log_dirs("/d").config("/c/k.properties", "/d");
    host.unit(UNIT, "ExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    host.unit(drop_in, "LimitNOFILE=100000").mode(drop_in, 0o600);
    for command in ["preflight", "status"] {
        assert!(host.krescue(KAFKA, &[command]).exits(0).err.contains(drop_in));
        assert_eq!(host.krescue(ROOT, &[command]).exits(0).err, "");
    }
}

#[test]
fn a_plug_in_is_looked_for_among_the_jars_of_the_layout() {
    let Some(host) = Chroot::enter() else { return };
    let dirs = log_dirs_in("/d").join(",");
    let settings = format!("{SETTINGS}log.dirs={dirs}\nmetric.reporters=com.example.Reporter\n");
    host.tarball("/app/k").log_dirs("/d").write("/etc/kafka/server.properties", &settings);
    host.unit(
        UNIT,
        "Environment=CLASSPATH=/plugins/*\nExecStart=/app/k/bin/kafka-server-start.sh /etc/kafka/server.properties",
    );
    assert!(host.krescue(ROOT, &["preflight"]).exits(3).out.contains("metric.reporters"));
    host.write("/plugins/reporter.jar", "com/example/Reporter.class");
    host.krescue(ROOT, &["preflight"]).exits(0);
}

#[test]
fn client_properties_beside_the_configuration_are_offered() {
    let Some(host) = Chroot::enter() else { return };
    let dirs = log_dirs_in("/d").join(",");
    let settings = format!("{}log.dirs={dirs}\n", SETTINGS.replace("PLAINTEXT", "SASL_SSL"));
    host.log_dirs("/d").write("/etc/kafka/server.properties", &settings);
    host.write("/etc/kafka/client.properties", "security.protocol=SASL_SSL\n");
    let error = host.krescue(ROOT, &["replicas"]).exits(2).err;
    assert!(error.contains("--command-config /etc/kafka/client.properties"), "{error}");
}

#[test]
fn a_container_with_a_volume_of_its_own_is_read_through_its_process() {
    let Some(host) = Chroot::enter() else { return };
    host.mount(None, "/pod").tarball("/pod/opt/kafka").log_dirs("/pod/d");
    host.config("/pod/tmp/strimzi.properties", "/d");
    let _broker = host.start(["/opt/kafka/libs", "/tmp/strimzi.properties", "/pod/d"], Some("/pod"));
    nix::mount::umount2("/pod", nix::mount::MntFlags::MNT_DETACH).unwrap();
    let status = host.krescue(ROOT, &["status", "--json"]).exits(0).lines().remove(0);
    assert!(status["log_dirs"][0].as_str().unwrap().ends_with("/root/d/data1"), "{status}");
    assert_eq!((&status["broker"], &status["logs"]), (&"running".into(), &22.into()));
}

#[test]
fn a_controller_knows_its_own_address_in_every_spelling() {
    let Some(host) = Chroot::enter() else { return };
    host.log_dirs("/d");
    for (listener, server, is_own) in [
        (":9093", "localhost:9093", true),
        (":9093", "this-host:9093", true),
        ("0.0.0.0:9093", "127.0.0.1:9093", true),
        ("localhost:9093", "127.0.0.1:9093", true),
        ("127.0.0.1:9093", "this-host:9093", true),
        ("127.0.0.2:9093", "127.0.0.3:9093", false),
        (":9093", "localhost:9094", false),
    ] {
        let settings = SETTINGS
            .replace("voters=1@localhost:9093", &format!("bootstrap.servers={server}"))
            .replace("CONTROLLER://:9093", &format!("CONTROLLER://{listener}"));
        let dirs = log_dirs_in("/d").join(",");
        host.write("/etc/kafka/server.properties", &format!("{settings}log.dirs={dirs}\n"));
        let codes = host.krescue(ROOT, &["preflight", "--json"]).codes();
        assert_eq!(codes.contains(&"controller_away".into()), !is_own, "{listener} {server}");
    }
}

#[test]
fn what_a_trial_left_in_tmp_is_never_chosen_over_another_sign_of_a_broker() {
    type Sign = fn(&Chroot) -> &Chroot;
    let signs: [(u32, Sign); 5] = [
        (ROOT, |host| host.config("/etc/kafka/server.properties", "/unmounted")),
        (ROOT, |host| host.log_dirs("/data/kafka")),
        (ROOT, |host| host.unit(UNIT, "ExecStart=/opt/kafka/bin/kafka-server-start.sh /run/generated.properties")),
        (KAFKA, |host| host.unit(UNIT, "").mode(UNIT, 0o600)),
        (ROOT, |host| {
            host.log_dirs("/d").config("/c/k.properties", "/d").unit(UNIT, "ExecStart=/c/run");
            host.write("/c/run", "#!/bin/sh\nC=/c/k.properties\n[ -f $C ] || C=/opt/kafka/config/server.properties\n/opt/kafka/bin/kafka-server-start.sh $C\n")
        }),
    ];
    let Some(host) = Chroot::enter() else { return };
    let sample = "/opt/kafka/config/server.properties";
    host.tarball("/opt/kafka").log_dirs("/tmp/trial").config(sample, "/tmp/trial");
    for (user, sign) in signs {
        assert!(host.krescue(user, &["preflight"]).exits(0).out.contains(sample));
        sign(&host);
        let error = host.krescue(user, &["preflight"]).exits(2).err;
        assert!(error.contains(&format!("--config {sample}")), "{error}");
        for dir in ["/etc/kafka", "/etc/systemd", "/data"].iter().filter(|dir| fs::exists(dir).unwrap()) {
            fs::remove_dir_all(dir).unwrap();
        }
    }
}

#[test]
fn a_broker_is_running_after_its_log_dirs_were_changed_in_the_configuration() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k").log_dirs("/d").config("/c/k.properties", "/d");
    let _broker = host.start(["/app/k/libs", "/c/k.properties", "/d"], None);
    host.config("/c/k.properties", "/new");
    let ran = host.krescue(ROOT, &["status", "--json"]).exits(3);
    assert_eq!(ran.lines()[0]["broker"], "running");
    let text = host.krescue(ROOT, &["preflight"]).out;
    assert!(text.contains("--log-dirs /d/data1"), "{text}");
}

#[test]
fn a_failure_in_the_output_of_the_unit_counts_and_is_not_gone_without_a_change() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k").log_dirs("/d").config("/c/k.properties", "/d");
    host.unit(UNIT, "Environment=JMX_PORT=9093\nStandardError=append:/c/err\nExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    host.krescue(ROOT, &["preflight"]).exits(0);
    for error in [
        "Error opening zip file or JAR manifest missing : /agent.jar",
        "java.nio.file.FileSystemException: /d/data1/.lock: Read-only file system",
        "org.apache.kafka.common.KafkaException: Socket server failed to bind to 0.0.0.0:9093: Address already in use.",
    ] {
        host.write("/c/err", &format!("{error}\n"));
        let summary = host.krescue(ROOT, &["preflight", "--json"]).exits(3).summary();
        assert_eq!(summary["verdict"], "start_with_care", "{summary}");
    }
}

#[test]
fn a_missing_first_segment_is_a_loss_if_its_index_is_left() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/opt/kafka").log_dirs("/d").config("/etc/kafka/server.properties", "/d");
    let segment = "/d/data3/plain-0/00000000000000000000.log";
    let lost = || {
        let summary = host.krescue(ROOT, &["preflight", "--json"]).summary();
        let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
        let lost = entries.filter(|loss| loss["cause"] == "already_lost");
        lost.map(|loss| (loss["partition"].clone(), loss["first_offset"].clone())).collect::<Vec<_>>()
    };
    fs::rename(segment, format!("{segment}.deleted")).unwrap();
    assert_eq!(lost(), []);
    fs::remove_file(format!("{segment}.deleted")).unwrap();
    assert_eq!(lost(), [("plain-0".into(), 0.into())]);
}

#[test]
fn only_the_plain_command_suggests_the_demo() {
    let Some(host) = Chroot::enter() else { return };
    host.write("/root/server.properties", "motd=Another program's file\n");
    let err = host.krescue(ROOT, &[]).exits(2).err;
    assert!(err.contains("krescue demo"), "{err}");
    assert!(!err.contains("server.properties"), "{err}");
    assert!(!host.krescue(ROOT, &["recover"]).exits(2).err.contains("demo"));
}

#[test]
fn the_configuration_in_the_working_dir_counts_only_without_another_broker() {
    let Some(host) = Chroot::enter() else { return };
    let config = "/root/server.properties";
    let data = "/app/a/b/c/d";
    let assert_found = |user, data| {
        let status = host.krescue(user, &["status", "--json"]).exits(0).lines().remove(0);
        assert_eq!(status["log_dirs"], serde_json::json!(log_dirs_in(data)));
    };
    let assert_offered = || {
        let err = host.krescue(ROOT, &["status"]).exits(2).err;
        assert!(err.contains("--config /root/server.properties"), "{err}");
    };
    host.config(config, data);
    assert_offered();
    host.log_dirs(data);
    assert_found(ROOT, data);

    host.config("/home/kafka/server.properties", data).mode("/home/kafka", 0o775);
    for file in [config, "/home/kafka/server.properties"] {
        chown(file, Some(KAFKA), None).unwrap();
    }
    assert_offered();
    assert_found(KAFKA, data);
    chown(config, Some(ROOT), None).unwrap();

    host.tarball("/app/k").unit(UNIT, "ExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    assert_offered();
    host.log_dirs("/d").config("/c/k.properties", "/d");
    assert_found(ROOT, "/d");
}
