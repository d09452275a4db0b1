//! The paths, units and scripts of packages, configuration management, cluster managers and images.

use super::Finds::{Asks, Config, Inside, LogDirs, NoVersion};
use super::Layout;
use super::host::{Chroot, JAR, ROOT};

const UNIT: &str = "/etc/systemd/system/kafka.service";
const LIBS: &str = "/opt/kafka/libs";
const CONFLUENT_LIBS: &str = "/usr/share/java/kafka";

/// Installs Confluent's package, whose unit is disabled and starts a sample.
pub(super) fn confluent_package(host: &Chroot) -> &Chroot {
    host.write("/usr/share/java/kafka/kafka_2.13-8.4.0-ccs.jar", "")
        .sample("/etc/kafka/server.properties", "/var/lib/kafka")
        .unit(
            "/usr/lib/systemd/system/confluent-kafka.service",
            "ExecStart=/usr/bin/kafka-server-start /etc/kafka/server.properties",
        )
}

layout!(tarball_behind_a_link, |host| {
    host.tarball("/opt/kafka_2.13-4.4.0").link("/opt/kafka", "kafka_2.13-4.4.0");
    host.write("/opt/kafka_2.13-3.9.1/libs/kafka_2.13-3.9.1.jar", "");
    host.config("/opt/kafka_2.13-3.9.1/config/server.properties", "/d");
    Layout::new(host, LIBS, "/opt/kafka/config/server.properties", "/d")
});

layout!(tarball_under_its_own_name, |host| {
    host.tarball("/opt/kafka_2.13-4.4.0");
    let config = "/opt/kafka_2.13-4.4.0/config/kraft/server.properties";
    Layout::new(host, "/opt/kafka_2.13-4.4.0/libs", config, "/d")
});

layout!(tarball_in_a_home_directory, |host| {
    host.tarball("/home/kafka/kafka_2.13-4.4.0");
    let config = "/home/kafka/kafka_2.13-4.4.0/config/server.properties";
    Layout::new(host, "/home/kafka/kafka_2.13-4.4.0/libs", config, "/d")
});

layout!(config_apart_from_the_jars, |host| {
    host.tarball("/opt/kafka");
    Layout::new(host, LIBS, "/etc/kafka/server.properties", "/d")
});

layout!(config_apart_from_the_jars_of_two_releases, |host| {
    host.tarball("/opt/kafka-new").write("/opt/kafka-old/libs/kafka_2.13-3.9.1.jar", "");
    let config = "/etc/kafka/server.properties";
    Layout::new(host, "/opt/kafka-new/libs", config, "/d").stopped([NoVersion(config); 2])
});

layout!(confluent_package_as_installed, |host| {
    Layout::new(confluent_package(host), CONFLUENT_LIBS, "/etc/kafka/server.properties", "/d")
});

layout!(confluent_package_beside_an_own_unit, |host| {
    confluent_package(host).unit(UNIT, "ExecStart=/usr/bin/kafka-server-start /c/broker.properties");
    Layout::new(host, CONFLUENT_LIBS, "/c/broker.properties", "/d")
});

layout!(confluent_archive, |host| {
    host.write("/opt/confluent-8.4.0/share/java/kafka/kafka_2.13-8.4.0-ccs.jar", "");
    let config = "/opt/confluent-8.4.0/etc/kafka/kraft/server.properties";
    Layout::new(host, "/opt/confluent-8.4.0/share/java/kafka", config, "/d")
});

layout!(ansible_role_with_an_environment_file, |host| {
    host.tarball("/app/k").write("/etc/sysconfig/kafka", "HOME_DIR=/app/k\nCONFIG=/c/k.properties\n");
    host.unit(
        UNIT,
        "User=kafka\nEnvironmentFile=/etc/sysconfig/kafka\nExecStart=${HOME_DIR}/bin/kafka-server-start.sh $CONFIG",
    );
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(unit_with_two_wrapper_scripts, |host| {
    host.tarball("/app/k").unit(UNIT, "ExecStart=/bin/bash /app/run.sh k.properties");
    host.write("/app/run.sh", "#!/bin/bash\nexport CONFIG=\"/c/$1\"\nexec \"$(dirname \"$0\")/inner\" -daemon\n");
    host.write("/app/inner", "#!/bin/sh\ncd /app/k\nexec bin/kafka-server-start.sh \"$@\" \"$CONFIG\"\n");
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(unit_with_a_wrapper_that_computes_the_path, |host| {
    host.tarball("/app/k").unit(UNIT, "ExecStart=/app/run.sh");
    host.write("/app/run.sh", "#!/bin/sh\n/app/k/bin/kafka-server-start.sh /c/$(hostname).properties\n");
    Layout {
        is_unclear: true,
        stopped: [Asks("/app/run.sh"); 2],
        ..Layout::new(host, "/app/k/libs", "/c/this-host.properties", "/d")
    }
});

layout!(init_script_with_a_file_of_defaults, |host| {
    host.tarball("/app/k").write(
        "/etc/default/kafka",
        "KAFKA_RUN=\"/app/k/bin/kafka-run-class.sh\"\nKAFKA_ARGS=\"kafka.Kafka\"\nKAFKA_CONFIG=/c/k.properties\n",
    );
    host.write(
        "/etc/init.d/kafka",
        "#!/bin/sh\nNAME=kafka\n[ -r /etc/default/$NAME ] && . /etc/default/$NAME\ncase \"$1\" in\n\
         start) su -s /bin/sh $NAME -c \"nohup $KAFKA_RUN $KAFKA_ARGS $KAFKA_CONFIG > /dev/null 2>&1 &\" ;;\n\
         stop) pkill -f kafka.Kafka ;;\nesac\n",
    );
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(init_script_with_start_stop_daemon, |host| {
    host.tarball("/app/k").write(
        "/etc/rc.d/init.d/kafka",
        "#!/bin/sh\nDAEMON=\"/app/k/bin/kafka-server-start.sh\"\nDAEMON_OPTS=\"/c/k.properties\"\n\
         start() {\n  test -x $DAEMON || exit 5\n  start-stop-daemon --start --exec $DAEMON \\\n    -- $DAEMON_OPTS\n}\n",
    );
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(crontab, |host| {
    let line = "@reboot /app/k/bin/kafka-server-start.sh -daemon /c/k.properties\n";
    host.tarball("/app/k").write("/var/spool/cron/crontabs/kafka", line);
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(unit_of_a_user, |host| {
    let unit = "/home/kafka/.config/systemd/user/broker.service";
    host.tarball("/home/kafka/k").unit(unit, "ExecStart=%h/k/bin/kafka-server-start.sh %h/k.properties");
    Layout::new(host, "/home/kafka/k/libs", "/home/kafka/k.properties", "/d")
});

layout!(unit_with_a_mount_of_its_own, |host| {
    host.tarball("/app/k")
        .unit(UNIT, "BindPaths=/d:/inside\nExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    let layout = Layout::new(host, "/app/k/libs", "/c/k.properties", "/d");
    host.config("/c/k.properties", "/inside");
    layout
});

layout!(supervisord, |host| {
    let program = "[program:kafka]\ndirectory=/app/k\ncommand=bin/kafka-server-start.sh /c/k.properties\n";
    host.tarball("/app/k").write("/etc/supervisor/conf.d/kafka.conf", program);
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/d")
});

layout!(nixos, |host| {
    let (jars, config) = ("/nix/store/a-apache-kafka/libs", "/nix/store/b-server.properties");
    host.write(&format!("{jars}/{JAR}"), "")
        .unit(
            "/nix/store/c-unit/apache-kafka.service",
            &format!("ExecStart=/nix/store/d-jre/bin/java \\\n -cp \"{jars}/*\" \\\n kafka.Kafka \\\n {config}"),
        )
        .link("/etc/systemd/system/apache-kafka.service", "/nix/store/c-unit/apache-kafka.service");
    Layout::new(host, jars, config, "/d")
});

layout!(ambari, |host| {
    host.write(&format!("/usr/hdp/3.1/kafka/libs/{JAR}"), "")
        .link("/usr/hdp/current/kafka-broker", "/usr/hdp/3.1/kafka");
    host.link("/usr/hdp/3.1/kafka/config", "/etc/kafka/conf");
    Layout::new(host, "/usr/hdp/current/kafka-broker/libs", "/etc/kafka/conf/server.properties", "/d")
});

layout!(cloudera_manager, |host| {
    let jars = "/opt/cloudera/parcels/CDH/lib/kafka/libs";
    host.write(&format!("{jars}/{JAR}"), "").log_dirs("/old");
    host.config("/var/run/cloudera-scm-agent/process/99-kafka-KAFKA_BROKER/kafka.properties", "/old");
    let config = "/var/run/cloudera-scm-agent/process/102-kafka-KAFKA_BROKER/kafka.properties";
    Layout::new(host, jars, config, "/d")
});

layout!(inside_the_confluent_image, |host| {
    Layout::new(confluent_package(host), CONFLUENT_LIBS, "/etc/kafka/kafka.properties", "/var/lib/kafka")
});

layout!(inside_the_bitnami_image, |host| {
    host.tarball("/opt/bitnami/kafka");
    Layout::new(host, "/opt/bitnami/kafka/libs", "/opt/bitnami/kafka/config/server.properties", "/bitnami/kafka")
});

layout!(unit_with_the_script_of_bitnami, |host| {
    let script = "/opt/bitnami/scripts/kafka/run.sh";
    host.tarball("/opt/bitnami/kafka")
        .unit(UNIT, &format!("ExecStart={script}"))
        .write(script, "#!/bin/bash\nexec \"$KAFKA_HOME/bin/kafka-server-start.sh\" \"${args[@]}\"\n");
    let config = "/opt/bitnami/kafka/config/server.properties";
    Layout::new(host, "/opt/bitnami/kafka/libs", config, "/d")
});

layout!(inside_the_strimzi_image, |host| {
    Layout::new(host.tarball("/opt/kafka"), LIBS, "/tmp/strimzi.properties", "/var/lib/kafka/data-0")
});

layout!(started_by_hand_with_data_on_a_volume, |host| {
    host.tarball("/app/k").mount(None, "/disks/a");
    Layout::new(host, "/app/k/libs", "/c/k.properties", "/disks/a/kafka").stopped([LogDirs; 2])
});

layout!(config_in_a_directory_for_root, |host| {
    let config = "/etc/kafka/server.properties";
    let layout = Layout::new(host.tarball("/opt/kafka"), LIBS, config, "/d");
    host.mode("/etc/kafka", 0o700);
    Layout { stopped: [Config(config), Asks("/etc/kafka")], running: [Config(config), Asks("/etc/kafka")], ..layout }
});

layout!(docker_host, |host| {
    const DATA: &str = "/var/lib/docker/volumes/v/_data";
    const MERGED: &str = "/var/lib/docker/overlay2/m/merged";
    const CONFIG: &str = "/var/lib/docker/overlay2/m/diff/etc/kafka/kafka.properties";
    let container = r#"{"Name": "/broker", "Driver": "overlay2", "State": {"Running": false}, "Config": {"Image": "cp-kafka", "Env": null},
        "MountPoints": {"/var/lib/kafka/data": {"Name": "v", "Source": ""}}}"#;
    host.write("/var/lib/docker/containers/c/config.v2.json", container)
        .write("/var/lib/docker/image/overlay2/layerdb/mounts/c/mount-id", "m")
        .write("/var/lib/docker/overlay2/m/lower", "l/IMAGE")
        .write(&format!("/var/lib/docker/overlay2/l/IMAGE/opt/kafka/libs/{JAR}"), "");
    // The host has a file and a directory of the same names as the container.
    host.sample("/etc/kafka/kafka.properties", "/var/lib/kafka/data");
    host.log_dirs(DATA).config(CONFIG, "/data");
    host.link("/var/lib/docker/overlay2/m/diff/data", "/var/lib/kafka/data");
    host.mount(Some("/var/lib/docker/overlay2/m/diff"), MERGED)
        .mount(Some("/var/lib/docker/overlay2/l/IMAGE/opt"), &format!("{MERGED}/opt"))
        .mount(Some(DATA), &format!("{MERGED}/var/lib/kafka/data"))
        .mode("/var/lib/docker", 0o710);
    Layout {
        command: [LIBS, "/etc/kafka/kafka.properties"],
        data: DATA,
        container: Some(MERGED),
        stopped: [Config(CONFIG), Asks("no broker found")],
        running: [Config(CONFIG), Inside("/var/lib/kafka/data")],
        log: None,
        is_unclear: false,
    }
});

layout!(inside_the_apache_image, |host| {
    host.tarball("/opt/kafka")
        .sample("/etc/kafka/docker/server.properties", "/tmp/kraft-combined-logs")
        .config("/mnt/shared/config/server.properties", "/var/lib/kafka/data");
    let config = "/opt/kafka/config/server.properties";
    Layout::new(host, LIBS, config, "/var/lib/kafka/data").logs_to("/opt/kafka/logs/server.log")
});

layout!(inside_the_wurstmeister_image, |host| {
    host.tarball("/opt/kafka_2.13-4.4.0").link("/opt/kafka", "/opt/kafka_2.13-4.4.0");
    let config = "/opt/kafka/config/server.properties";
    Layout::new(host, LIBS, config, "/kafka").logs_to("/opt/kafka/logs/server.log")
});

#[test]
fn a_stopped_container_in_vfs_storage_after_a_crash_of_the_host() {
    const FILES: &str = "/var/lib/docker/vfs/dir/m";
    let Some(host) = Chroot::enter() else { return };
    let container = r#"{"Name": "/broker", "Driver": "vfs", "State": {"Running": true, "Pid": 99999}, "Config": {"Image": "kafka"},
        "MountPoints": {"/data": {"Name": "v", "Source": "/var/lib/docker/volumes/v/_data"}}}"#;
    host.write("/var/lib/docker/containers/c/config.v2.json", container)
        .write("/var/lib/docker/image/vfs/layerdb/mounts/c/mount-id", "m")
        .tarball(&format!("{FILES}/opt/kafka"))
        .config(&format!("{FILES}/opt/kafka/config/server.properties"), "/data")
        .log_dirs("/var/lib/docker/volumes/v/_data");
    let summary = host.krescue(ROOT, &["preflight", "--json"]).exits(0).summary();
    assert_eq!(summary["verdict"], "safe_to_start");
    assert_eq!(summary["next_text"], "Start the broker: docker start broker");
}
