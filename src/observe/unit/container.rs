//! Finds the systemd unit that runs a container of Docker or Podman, and what its commands remove.
//!
//! A *call* is one `docker`, `podman` or Compose command of the unit. A call such as `docker rm -v` can delete the
//! broker's log dirs, so krescue must know about it before a restart.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::files::{self, UnitDirs, UnitFiles, read_small_text};
use super::service::UnitService;
use super::syntax::split_words;
use crate::observe::path_under_root;

/// The seconds after which `docker stop` kills a container that sets no timeout.
const DEFAULT_STOP_SECONDS: u64 = 10;

/// What a unit's commands can name a container by.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct ContainerIdentity {
    pub(crate) name: String,
    pub(crate) image: String,
    /// The directory and the files of its Compose project.
    pub(crate) project_paths: Vec<PathBuf>,
}

/// A unit that starts a container.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ContainerUnit {
    pub(crate) name: String,
    /// Whether systemd counts the unit as started, or `None` if systemd does not run.
    pub(crate) is_active: Option<bool>,
    pub(crate) runs_compose_project: bool,
    /// Whether the unit can stay active after the container has ended: it has `RemainAfterExit` or runs Compose.
    pub(crate) outlasts_container: bool,
    calls: Vec<EngineCall>,
}

/// The arguments of one call of `docker` or `docker-compose`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct EngineCall {
    is_compose: bool,
    /// Whether the unit makes the call when it is stopped.
    is_at_stop: bool,
    /// `--option=value` is two words.
    words: Vec<String>,
    cwd: PathBuf,
}

impl ContainerUnit {
    /// Returns the unit under `root` that starts `container`. Of several, it is the active one or else the enabled one.
    pub(crate) fn find(root: &Path, container: &ContainerIdentity) -> Option<Self> {
        let dirs = UnitDirs::list(root);
        let names = files::service_names(root).into_iter();
        let mut units: Vec<Self> = names.filter_map(|name| Self::read(root, &dirs, name, container)).collect();
        if units.len() > 1 && units.iter().any(|unit| unit.is_active == Some(true)) {
            units.retain(|unit| unit.is_active == Some(true));
        } else if units.len() > 1 {
            units.retain(|unit| files::is_enabled(root, &unit.name));
        }
        if units.len() == 1 { units.pop() } else { None }
    }

    /// Reads the unit `name`. Returns `None` unless one of its commands starts `container`.
    fn read(root: &Path, dirs: &UnitDirs, name: String, container: &ContainerIdentity) -> Option<Self> {
        let files = UnitFiles::read_in(dirs, &name);
        // The environment files and scripts of other services are not read.
        let is_relevant =
            |text: &str| ["docker", "podman", "kafka", &container.name].iter().any(|word| text.contains(word));
        if !is_relevant(&name) && !files.assignments.iter().any(|assignment| is_relevant(&assignment.value)) {
            return None;
        }
        let mut commands: Vec<(String, String)> = Vec::new();
        let mut stays_active = false;
        for assignment in &files.assignments {
            match assignment.key.as_str() {
                "RemainAfterExit" => stays_active = ["yes", "true", "on", "1"].contains(&assignment.value.as_str()),
                // An empty assignment resets the setting.
                key if assignment.value.is_empty() => commands.retain(|(setting, _)| setting != key),
                key if key.starts_with("ExecSt") => commands.push((key.to_owned(), assignment.value.clone())),
                _ => {}
            }
        }
        let service = UnitService::from_files(root, files);
        let calls =
            commands.iter().flat_map(|(key, line)| engine_calls_in(root, &service, line, key.starts_with("ExecStop")));
        // systemd keeps a link here for each unit that is started.
        let states = root.join("run/systemd/units");
        let is_active = states.is_dir().then(|| states.join(format!("invocation:{name}")).symlink_metadata().is_ok());
        let calls: Vec<EngineCall> = calls.filter(|call| call.concerns(container, is_active == Some(true))).collect();
        let starts = |call: &&EngineCall| !call.is_at_stop && call.has_any(&["run", "start", "up"]);
        let runs_compose_project = calls.iter().find(starts)?.is_compose;
        Some(Self {
            name,
            is_active,
            runs_compose_project,
            outlasts_container: stays_active || runs_compose_project,
            calls,
        })
    }

    /// Checks whether a stop and a start of the unit replace the container by a new one.
    pub(crate) fn removes_container(&self) -> bool {
        let removes = |call: &EngineCall| {
            call.has_any(&["rm", "down", "--force-recreate", "--replace"]) && !call.has_any(&["volume", "image"])
        };
        self.prunes_containers() || self.calls.iter().any(removes)
    }

    /// Checks whether the unit's commands remove every stopped container of the host.
    pub(crate) fn prunes_containers(&self) -> bool {
        self.calls.iter().any(|call| call.verb() == Some("prune") && call.has_any(&["system", "container"]))
    }

    /// Checks whether the unit's commands delete the container's `volume`, once no container has it.
    pub(crate) fn removes_volume(&self, volume: &str, is_anonymous: bool) -> bool {
        let removes_volumes = |call: &EngineCall| call.has_any(&["-v", "-fv", "-vf", "--volumes"]);
        self.calls.iter().any(|call| match call.verb() {
            Some("down") => removes_volumes(call),
            Some("rm") if call.has_any(&["volume"]) => call.may_name(volume),
            Some("rm") => is_anonymous && removes_volumes(call),
            // Before release 23, Docker prunes named volumes too.
            Some("prune") => removes_volumes(call) || call.has_any(&["volume"]),
            _ => false,
        })
    }

    /// Checks whether the unit mounts `volume` by its name.
    pub(crate) fn mounts_volume(&self, volume: &str) -> bool {
        self.calls.iter().any(|call| call.has_any(&["run"]) && call.words.iter().any(|word| word.contains(volume)))
    }

    /// Returns the seconds after which a stop of the unit kills the container, if it calls Docker for that.
    pub(crate) fn stop_timeout_seconds(&self, container_timeout: Option<u64>) -> Option<u64> {
        let call = self.calls.iter().find(|call| call.is_at_stop && call.has_any(&["stop", "down"]))?;
        match call.values_of(&["-t", "--time", "--timeout"]).next() {
            // -1 means no timeout, and does not parse.
            Some(seconds) => seconds.parse().ok(),
            None => Some(container_timeout.unwrap_or(DEFAULT_STOP_SECONDS)),
        }
    }
}

fn is_verb(word: &str) -> bool {
    ["run", "create", "start", "up", "exec", "stop", "down", "rm", "prune"].contains(&word)
}

impl EngineCall {
    fn verb(&self) -> Option<&str> {
        self.words.iter().map(String::as_str).find(|word| is_verb(word))
    }

    /// Checks whether an argument after the verb is `name`, or the arguments come from another command.
    fn may_name(&self, name: &str) -> bool {
        let after = self.words.iter().skip_while(|word| !is_verb(word)).skip(1);
        let targets: Vec<_> = after.filter(|word| !word.is_empty() && !word.starts_with('-')).collect();
        targets.is_empty() || targets.iter().any(|target| *target == name || target.contains(['$', '`', '{']))
    }

    fn has_any(&self, words: &[&str]) -> bool {
        self.words.iter().any(|word| words.contains(&word.as_str()))
    }

    fn values_of(&self, options: &'static [&str]) -> impl Iterator<Item = &str> {
        let pairs = self.words.iter().zip(self.words.iter().skip(1));
        pairs.filter(|(option, _)| options.contains(&option.as_str())).map(|(_, value)| value.as_str())
    }

    /// Checks whether this call may affect `container`, by its Compose project, its name or its image.
    fn concerns(&self, container: &ContainerIdentity, is_unit_active: bool) -> bool {
        if self.is_compose {
            // After the verb, `-f` means something else.
            let options = self.words.iter().take_while(|word| !is_verb(word)).cloned().collect();
            let options = Self { words: options, ..self.clone() };
            let named: Vec<PathBuf> =
                options.values_of(&["-f", "--file", "--project-directory"]).map(|path| self.cwd.join(path)).collect();
            let paths = if named.is_empty() { vec![self.cwd.clone()] } else { named };
            return paths.iter().any(|path| container.project_paths.contains(path));
        }
        match self.verb() {
            // Without `--name`, only the image can match. That is weak evidence, so the unit must also be active.
            Some("run" | "create") => (self.values_of(&["--name"]).next())
                .map_or(is_unit_active && self.has_any(&[&container.image]), |name| name == container.name),
            Some("exec") | None => false,
            Some("prune") => true,
            Some("rm") => self.has_any(&["volume"]) || self.may_name(&container.name),
            Some(_) => self.has_any(&[&container.name]),
        }
    }
}

/// Returns the shell code of an `Exec` line: the script that it runs, the argument of its `sh -c`, or else its words.
fn shell_code(root: &Path, words: &[String]) -> String {
    // This matches `sh` and `bash`, but not a script such as `start.sh`.
    let is_shell = words.first().is_some_and(|program| program.ends_with("sh") && !program.contains('.'));
    let script = words.iter().skip(is_shell.into()).find(|word| !word.starts_with('-')).cloned().unwrap_or_default();
    match read_small_text(&path_under_root(root, Path::new(&script))) {
        Ok(text) if is_shell || text.starts_with("#!") => text,
        _ if is_shell => script,
        _ => crate::terms::shell::join(words),
    }
}

/// Returns the calls of Docker that an `Exec` line makes. It follows `cd` and simple assignments, and no other syntax.
fn engine_calls_in(root: &Path, service: &UnitService, line: &str, is_at_stop: bool) -> Vec<EngineCall> {
    let text = shell_code(root, &service.expand_exec_line(line)).replace("\\\n", " ");
    // This `UnitService` only holds and expands the shell's variables.
    let mut shell = UnitService { environment: service.environment.clone(), ..UnitService::default() };
    let mut cwd = service.working_directory.clone().unwrap_or_else(|| "/".into());
    let mut calls = Vec::new();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    for command in lines.flat_map(|line| line.split([';', '&', '|'])) {
        let words: Vec<String> = split_words(command).iter().map(|word| shell.expand_variables(word)).collect();
        let program = words.iter().position(|word| {
            matches!(word.rsplit('/').next(), Some("docker" | "docker-compose" | "podman" | "podman-compose"))
                && !word.contains('=')
        });
        match (program, words.as_slice()) {
            (Some(at), _) => {
                let is_compose = words.iter().skip(at).take(2).any(|word| word.ends_with("compose"));
                let arguments = words.iter().skip(at + 1).flat_map(|word| match word.split_once('=') {
                    Some((option, value)) if option.starts_with("--") => vec![option, value],
                    _ => vec![word.as_str()],
                });
                let words = arguments.map(str::to_owned).collect();
                calls.push(EngineCall { is_compose, is_at_stop, words, cwd: cwd.clone() });
            }
            (None, [cd, dir]) if cd == "cd" => cwd.push(dir),
            (None, [.., last]) => {
                if let Some((name, value)) = last.split_once('=') {
                    shell.set_variable(name, value, None);
                }
            }
            (None, []) => {}
        }
    }
    calls
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOLUME: &str = "0123abcd";

    /// Finds the unit of the container `kafka`, among `kafka.service` with these lines and the script `/k/run.sh`.
    fn unit_of(lines: &str, script: &str) -> Option<ContainerUnit> {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in
            [("etc/systemd/system/kafka.service", format!("[Service]\n{lines}\n")), ("k/run.sh", script.into())]
        {
            let file = root.path().join(file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        }
        let project_paths = vec!["/srv/k".into(), "/srv/k/compose.yaml".into()];
        ContainerUnit::find(
            root.path(),
            &ContainerIdentity { name: "kafka".into(), image: "apache/kafka".into(), project_paths },
        )
    }

    #[test]
    fn a_unit_is_found_however_it_starts_the_container() {
        let script = "#!/bin/sh\n# docker rm kafka\nNAME=kafka\nexec docker run \\\n --name \"$NAME\" apache/kafka\n";
        for (lines, is_found) in [
            ("ExecStart=/usr/bin/docker start -a kafka", true),
            ("ExecStart=/usr/bin/docker container run --name=%N -e A=b apache/kafka", true),
            ("Environment=N=kafka\nExecStart=/bin/sh -c 'docker pull x; exec docker run --name $$N x'", true),
            ("ExecStart=/usr/bin/podman run --replace --name kafka apache/kafka", true),
            ("ExecStart=/k/run.sh", true),
            ("ExecStart=/bin/bash /k/run.sh", true),
            ("WorkingDirectory=/srv/k\nExecStart=/usr/bin/docker compose up -d", true),
            ("ExecStart=/usr/local/bin/docker-compose -f /srv/k/compose.yaml up", true),
            ("ExecStart=/bin/sh -c 'cd /srv/k && docker compose up'", true),
            ("WorkingDirectory=/srv/k\nExecStart=/usr/bin/docker compose -f other.yaml up", false),
            ("ExecStart=/usr/bin/docker run --name exporter --link kafka exporter", false),
            ("ExecStart=/usr/bin/docker exec kafka /bin/start", false),
            ("ExecStart=/usr/bin/docker logs -f kafka", false),
            ("ExecStart=/usr/bin/docker start -a kafka\nExecStart=\nExecStart=/bin/true", false),
            ("ExecStart=/usr/bin/docker stop kafka\nExecStop=/usr/bin/docker start kafka", false),
        ] {
            assert_eq!(unit_of(lines, script).is_some(), is_found, "{lines}");
        }
    }

    #[test]
    fn what_a_unit_removes_follows_from_its_commands() {
        let run = "ExecStart=/usr/bin/docker run --name kafka -v /a:/b x";
        let up = "ExecStart=/bin/docker compose up";
        // The container, an anonymous volume and a named volume.
        for (start, other, removed) in [
            ("ExecStart=/usr/bin/docker start -a kafka", "ExecStop=/usr/bin/docker stop kafka", [false, false, false]),
            (run, "ExecStartPre=-/usr/bin/docker rm -fv exporter", [false, false, false]),
            (run, "ExecStartPre=-/usr/bin/docker rm -f kafka", [true, false, false]),
            (run, "ExecStopPost=/usr/bin/docker rm -v kafka", [true, true, false]),
            (run, "ExecStop=/bin/sh -c 'docker rm -fv $(docker ps -aqf name=k)'", [true, true, false]),
            (run, "ExecStop=/bin/sh -c 'docker ps -aq | xargs docker rm -f'", [true, false, false]),
            (run, "ExecStopPost=/usr/bin/docker system prune -f --volumes", [true, true, true]),
            (run, "ExecStopPost=/usr/bin/docker image prune -f", [false, false, false]),
            (run, "ExecStopPost=/usr/bin/docker volume rm 0123abcd", [false, true, true]),
            (up, "ExecStop=/bin/docker compose stop", [false, false, false]),
            (up, "ExecStop=/bin/docker compose down", [true, false, false]),
            (up, "ExecStartPre=/bin/docker compose rm -f -v", [true, true, false]),
            (up, "ExecStop=/bin/docker compose down --volumes", [true, true, true]),
        ] {
            let unit = unit_of(&format!("WorkingDirectory=/srv/k\n{start}\n{other}"), "").unwrap();
            let found =
                [unit.removes_container(), unit.removes_volume(VOLUME, true), unit.removes_volume(VOLUME, false)];
            assert_eq!(found, removed, "{other}");
        }
    }

    #[test]
    fn the_timeout_of_a_stop_is_that_of_its_command_or_of_the_container() {
        for (stop, own, seconds) in [
            ("", Some(60), None),
            ("docker stop kafka", None, Some(10)),
            ("docker stop kafka", Some(60), Some(60)),
            ("docker stop --time=300 kafka", Some(60), Some(300)),
            ("docker stop -t -1 kafka", None, None),
        ] {
            let unit = unit_of(&format!("ExecStart=docker start -a kafka\nExecStop={stop}"), "").unwrap();
            assert_eq!(unit.stop_timeout_seconds(own), seconds, "{stop}");
        }
    }
}
