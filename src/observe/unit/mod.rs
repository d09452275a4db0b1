//! Finds the systemd units that start a broker, and configuration files in their usual locations.

mod container;
pub(crate) mod files;
pub(crate) mod hold;
mod service;
pub(crate) mod syntax;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use super::script::UnitEnvironment;
use super::{ScriptStarts, StartCommand};

pub(crate) use container::{ContainerIdentity, ContainerUnit};
pub(crate) use files::read_small_text;
pub(super) use files::{UNIT_DIRS, list_by_suffix, unit_assignments};
pub(super) use service::{UnitService, is_certainly_missing};

/// The usual locations of a broker's configuration, most likely first.
pub(crate) const USUAL_CONFIGS: [&str; 11] = [
    "/etc/kafka/server.properties",
    "/etc/kafka/kraft/server.properties",
    "/etc/kafka/broker.properties",
    "/opt/kafka/config/server.properties",
    "/opt/kafka/config/kraft/server.properties",
    "/opt/kafka/config/broker.properties",
    "/usr/local/etc/kafka/server.properties",
    "/usr/local/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/mnt/shared/config/server.properties",
    "/tmp/strimzi.properties",
];

/// A unit that starts a broker, or that may do so in a file which cannot be read.
pub(crate) struct BrokerUnit {
    pub(crate) name: String,
    /// The start commands of `ExecStart=` and the scripts that it runs.
    pub(crate) commands: Vec<StartCommand>,
    /// The unit's files, environment files and scripts that exist but cannot be read.
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
    /// The files of `StandardOutput=` and `StandardError=`.
    pub(crate) output_files: Vec<PathBuf>,
    /// The words of `BindPaths=`.
    pub(crate) bind_paths: Vec<String>,
    /// Whether the unit is disabled and exactly as a package installed it.
    pub(crate) is_unused_package_unit: bool,
}

/// Finds the units under `root` that start a broker or may do so, sorted by name. `root` is `/`, except in tests.
pub(crate) fn find_broker_units(root: &Path) -> Vec<BrokerUnit> {
    let names = files::service_names(root).into_iter();
    let dirs = files::UnitDirs::list(root);
    names.filter_map(|name| read_unit_start(root, &dirs, name)).collect()
}

/// Returns the unit of this name, if it mentions Kafka and its command starts a broker or cannot be read.
fn read_unit_start(root: &Path, dirs: &files::UnitDirs, name: String) -> Option<BrokerUnit> {
    let files = files::UnitFiles::read_in(dirs, &name);
    // The environment files of other services hold their secrets, and are not read.
    let names_kafka = |text: &str| text.to_ascii_lowercase().contains("kafka");
    if !names_kafka(&name) && !files.assignments.iter().any(|assignment| names_kafka(&assignment.value)) {
        return None;
    }
    let is_unused_package_unit = files.is_packaged(root) && !files::is_enabled(root, &name);
    let values = |keys: &'static [&str]| {
        let found = files.assignments.iter().filter(move |assignment| keys.contains(&assignment.key.as_str()));
        found.map(|assignment| assignment.value.as_str())
    };
    let outputs = values(&["StandardOutput", "StandardError"]).filter_map(|output| output.split_once(':'));
    let output_files = outputs.map(|(_, path)| PathBuf::from(path)).filter(|file| file.is_absolute()).collect();
    let mut bind_paths = Vec::new();
    for value in values(&["BindPaths"]) {
        if value.is_empty() {
            bind_paths.clear();
        }
        bind_paths.extend(syntax::split_words(value));
    }
    let mut service = UnitService::from_files(root, files);
    let mut commands = Vec::new();
    let mut may_hide_start = service.exec_start.is_none() && !service.unreadable.is_empty();
    if let Some(exec_start) = &service.exec_start {
        let words = service.expand_exec_line(&exec_start.value);
        let cwd = service.working_directory.clone();
        let variables: BTreeMap<String, String> =
            (service.environment.iter()).map(|(name, setting)| (name.clone(), setting.value.clone())).collect();
        let preparations: Vec<_> = service.exec_start_pre.iter().map(|line| service.expand_exec_line(line)).collect();
        let environment = UnitEnvironment {
            exec_start_pre: &preparations,
            variables: &variables,
            is_complete: service.unreadable.is_empty(),
        };
        let script = ScriptStarts::of_command(root, &exec_start.file, &words, environment, cwd.as_deref());
        commands = script.commands;
        if commands.is_empty() {
            commands.extend(StartCommand::parse(root, &exec_start.file, &words, &variables, cwd.as_deref()));
        }
        may_hide_start = !script.unreadable.is_empty();
        service.unreadable.extend(script.unreadable);
    }
    let lacks_config =
        |command: &StartCommand| command.config.as_ref().is_none_or(|file| is_certainly_missing(root, file));
    // A missing environment file may have named the configuration.
    if commands.iter().any(lacks_config) {
        let missing = service.missing_environment_files.drain(..);
        service.unreadable.extend(missing.map(|file| (file, io::Error::from(nix::errno::Errno::ENOENT))));
    }
    // An unreadable file may set a variable of the command, so no configuration path is certain.
    if service.may_use_unread_variables() {
        for command in &mut commands {
            command.config = None;
        }
    }
    if commands.is_empty() && !may_hide_start {
        return None;
    }
    Some(BrokerUnit {
        name,
        commands,
        unreadable: service.unreadable,
        output_files,
        bind_paths,
        is_unused_package_unit,
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::observe::{path_under_root, version_of_jar_dir};
    use crate::terms::KafkaVersion;

    fn version(root: &Path, command: &StartCommand) -> KafkaVersion {
        command.jar_dirs.iter().find_map(|dir| version_of_jar_dir(&path_under_root(root, dir))).unwrap().version
    }

    fn first_command(root: &Path) -> StartCommand {
        find_broker_units(root).remove(0).commands.remove(0)
    }

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn a_unit_names_configuration_and_release() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "usr/lib/systemd/system/kafka.service",
            "[Service]\nEnvironment=\"HOME_DIR=/opt/kafka\"\nExecStart=${HOME_DIR}/bin/kafka-server-start.sh \\\n  /opt/kafka/config/server.properties --override node.id=4\n",
        );
        write(root, "opt/kafka/libs/kafka_2.13-3.9.1.jar", "");
        write(root, "etc/systemd/system/sshd.service", "[Service]\nExecStart=/usr/sbin/sshd -D\n");
        write(
            root,
            "etc/systemd/system/second.service",
            "[Service]\nWorkingDirectory=/srv/k\nExecStart=/bin/sh -c 'bin/kafka-server-start.sh config/server.properties > log 2>&1'\n",
        );
        let units = find_broker_units(root);
        assert_eq!(units.len(), 2);
        assert_eq!(units[0].name, "kafka.service");
        let command = &units[0].commands[0];
        assert_eq!(command.config.as_deref(), Some(Path::new("/opt/kafka/config/server.properties")));
        assert_eq!(version(root, command), KafkaVersion::new(3, 9, 1));
        assert_eq!(command.overrides, [("node.id".to_owned(), "4".to_owned())]);
        assert_eq!(units[1].commands[0].config.as_deref(), Some(Path::new("/srv/k/config/server.properties")));
    }

    #[test]
    fn a_drop_in_replaces_the_command() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "lib/systemd/system/confluent-server.service",
            "[Service]\nExecStart=/usr/bin/kafka-server-start /etc/kafka/server.properties\n",
        );
        write(
            root,
            "etc/systemd/system/confluent-server.service.d/override.conf",
            "[Service]\nExecStart=\nExecStart=/usr/bin/kafka-server-start /srv/kafka/server.properties\n",
        );
        write(root, "usr/share/java/kafka/kafka_2.13-7.9.0-ccs.jar", "");
        let command = first_command(root);
        assert_eq!(command.config.as_deref(), Some(Path::new("/srv/kafka/server.properties")));
        assert!(command.defined_in.ends_with("override.conf"));
        assert_eq!(version(root, &command), KafkaVersion::new(3, 9, 0));
    }

    fn configs(root: &Path) -> Vec<String> {
        let config = |unit: &BrokerUnit| unit.commands[0].config.clone().unwrap_or_default();
        let line = |unit: &BrokerUnit| format!("{} {}", unit.name, config(unit).display());
        find_broker_units(root).iter().map(line).collect()
    }

    #[test]
    fn environment_files_override_environment_lines_wherever_they_are() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "usr/lib/systemd/system/kafka.service",
            "[Service]\nExecStart=${KAFKA_HOME}/bin/kafka-server-start.sh ${KAFKA_CONFIG} $KAFKA_ARGS\n\
             EnvironmentFile=-/etc/default/missing\nEnvironmentFile=/etc/kafka/env.d/*.env\n\
             Environment=KAFKA=/wrong KAFKA_CONFIG=/wrong \"KAFKA_HOME=/opt/my kafka\"\n",
        );
        write(root, "opt/my kafka/libs/kafka_2.13-3.9.1.jar", "");
        write(root, "etc/kafka/env.d/1.env", "KAFKA_CONFIG=/old\nLOG_DIR=/var/log/k\n");
        write(
            root,
            "etc/kafka/env.d/2.env",
            "KAFKA_CONFIG=\"/srv/a b.properties\"\nKAFKA_ARGS='--override log.dirs=/d1'\n",
        );
        assert_eq!(configs(root), ["kafka.service /srv/a b.properties"]);
        let command = first_command(root);
        assert_eq!(command.overrides, [("log.dirs".to_owned(), "/d1".to_owned())]);
        assert_eq!(command.server_log.as_deref().unwrap(), Path::new("/var/log/k/server.log"));
        assert_eq!(version(root, &command), KafkaVersion::new(3, 9, 1));
    }

    #[test]
    fn drop_ins_apply_in_the_order_of_their_names_and_hide_their_namesakes() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "lib/systemd/system/my-kafka.service",
            "[Service]\nEnvironmentFile=/etc/default/kafka\n\
             ExecStart=/bin/sh -c 'exec /k/bin/kafka-server-start.sh \\\n# a comment\n $A/$${B}/${C:-c}/$D'\n",
        );
        write(root, "etc/default/kafka", "A=/wrong\n");
        for (file, text) in [
            ("etc/systemd/system/my-kafka.service.d/10.conf", "EnvironmentFile=\nEnvironment=A=/a B=wrong"),
            ("lib/systemd/system/my-kafka.service.d/10.conf", "Environment=C=wrong"),
            ("lib/systemd/system/my-kafka.service.d/20.conf", "Environment=B=b"),
            ("etc/systemd/system/my-.service.d/30.conf", "Environment=D=d"),
        ] {
            write(root, file, &format!("[Service]\n{text}\n"));
        }
        assert_eq!(configs(root), ["my-kafka.service /a/b/c/d"]);
        let masked = root.join("etc/systemd/system/my-kafka.service");
        std::os::unix::fs::symlink("/dev/null", masked).unwrap();
        assert_eq!(configs(root), ["my-kafka.service /a/b/c/d"]);
    }

    #[test]
    fn each_instance_of_a_template_is_a_broker() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "etc/systemd/system/kafka@.service",
            "[Service]\nEnvironmentFile=-/etc/default/%p-%i\nExecStart=/k/bin/kafka-server-start.sh $CONFIG\n",
        );
        write(root, "etc/systemd/system/multi-user.target.wants/kafka@1.service", "");
        write(root, "etc/default/kafka-1", "CONFIG=/one.properties\n");
        write(root, "etc/systemd/system/kafka@2.service.d/a.conf", "[Service]\nEnvironment=CONFIG=/%i.properties\n");
        assert_eq!(configs(root), ["kafka@1.service /one.properties", "kafka@2.service /2.properties"]);
    }

    #[test]
    fn an_unreadable_environment_file_leaves_the_configuration_unknown() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(
            root,
            "etc/systemd/system/kafka.service",
            "[Service]\nEnvironment=CONFIG=/default\nEnvironmentFile=/etc/kafka.env\n\
             ExecStart=/k/bin/kafka-server-start.sh $CONFIG\n",
        );
        fs::create_dir(root.join("etc/kafka.env")).unwrap();
        assert_eq!(first_command(root).config, None);
        let (file, _) = find_broker_units(root).remove(0).unreadable.remove(0);
        assert_eq!(file, Path::new("/etc/kafka.env"));
    }
}
