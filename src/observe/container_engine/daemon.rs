//! Finds Docker's daemon and its data root without asking it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::observe::{open_under, read_text, unit_setting};

const PROGRAM: &str = "dockerd";
const DEFAULT_CONFIG: &str = "/etc/docker/daemon.json";
const DEFAULT_DIR: &str = "/var/lib/docker";
const SNAP_DIR: &str = "/var/snap/docker/common/var-lib-docker";
/// How long the result of a search of the processes is used.
const MAX_AGE: Duration = Duration::from_secs(1);

#[derive(Clone)]
struct Daemon {
    is_running: bool,
    data_root: PathBuf,
}

pub(crate) fn is_dockerd_running(root: &Path) -> bool {
    Daemon::of(root).is_running
}

/// Returns Docker's data root on the host at `root`.
pub(crate) fn docker_dir(root: &Path) -> PathBuf {
    Daemon::of(root).data_root
}

impl Daemon {
    fn of(root: &Path) -> Self {
        static LAST: Mutex<Option<(Instant, Daemon)>> = Mutex::new(None);
        if root != Path::new("/") {
            return Self::find(root);
        }
        let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(at, _)| at.elapsed() > MAX_AGE);
        last.get_or_insert_with(|| (Instant::now(), Self::find(root))).1.clone()
    }

    fn find(root: &Path) -> Self {
        let running = running_command(&root.join("proc"));
        let is_running = running.is_some();
        let of_unit = || shlex::split(&unit_setting(root, "docker.service", "ExecStart")?.value);
        let command = running.or_else(of_unit).unwrap_or_default();
        let configured = || {
            let file = option(&command, &["--config-file"]).unwrap_or_else(|| DEFAULT_CONFIG.into());
            let settings: serde_json::Value = serde_json::from_str(&read_text(&open_under(root, &file)).ok()?).ok()?;
            Some(PathBuf::from(settings.get("data-root").or(settings.get("graph"))?.as_str()?))
        };
        let named = option(&command, &["--data-root", "--graph", "-g"]).or_else(configured);
        let dirs = named.map_or_else(|| vec![DEFAULT_DIR.into(), SNAP_DIR.into()], |dir| vec![dir]);
        let mut dirs = dirs.into_iter().map(|dir: PathBuf| open_under(root, &dir));
        let first = dirs.next().unwrap_or_default();
        let data_root = if first.exists() { first } else { dirs.find(|dir| dir.exists()).unwrap_or(first) };
        Self { is_running, data_root }
    }
}

/// Returns the absolute path that the last of the options `names` has in `command`.
fn option(command: &[String], names: &[&str]) -> Option<PathBuf> {
    let mut values = command.iter().enumerate().filter_map(|(at, word)| match word.split_once('=') {
        Some((name, value)) if names.contains(&name) => Some(value),
        None if names.contains(&word.as_str()) => command.get(at + 1).map(String::as_str),
        _ => None,
    });
    values.next_back().map(PathBuf::from).filter(|path| path.is_absolute())
}

/// Returns the command line of this host's dockerd. Any user can give a process that name, and a container can run a dockerd
/// of its own.
fn running_command(proc: &Path) -> Option<Vec<String>> {
    let namespace = |dir: &Path| dir.join("ns/pid").read_link().ok();
    let ours = namespace(&proc.join("self"));
    fs::read_dir(proc).ok()?.flatten().find_map(|entry| {
        entry.file_name().to_str()?.parse::<u32>().ok()?;
        let dir = entry.path();
        if fs::read_to_string(dir.join("comm")).ok()?.trim_end() != PROGRAM {
            return None;
        }
        let status = fs::read_to_string(dir.join("status")).ok()?;
        let user = status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().next()?;
        let is_nested = namespace(&dir).is_some_and(|theirs| Some(theirs) != ours);
        // A process that has ended has no command line.
        let line = fs::read(dir.join("cmdline")).ok().filter(|line| !line.is_empty())?;
        if user != "0" || is_nested {
            return None;
        }
        Some(String::from_utf8_lossy(&line).split('\0').map(str::to_owned).collect())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(root: &Path, path: &str, text: &str) {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }

    #[test]
    fn the_data_root_is_that_of_roots_daemon_or_else_of_its_unit() {
        let unit = "[Service]\nExecStart=/usr/bin/dockerd --data-root /of-unit\n";
        for (user, arguments, unit, expected) in [
            (0, "--data-root=/srv/d", unit, "srv/d"),
            (0, "-H fd:// --data-root /srv/d", "", "srv/d"),
            (0, "-g /srv/d", "", "srv/d"),
            (0, "--config-file=/snap.json", "", "of-snap"),
            (0, "", unit, "of-file"),
            (1000, "--data-root=/home/kafka/d", unit, "of-unit"),
            (1000, "--data-root=/home/kafka/d", "", "of-file"),
        ] {
            let root = tempfile::tempdir().unwrap();
            let root = root.path();
            write(root, "etc/docker/daemon.json", r#"{"data-root": "/of-file"}"#);
            write(root, "snap.json", r#"{"data-root": "/of-snap"}"#);
            write(root, "etc/systemd/system/docker.service", unit);
            write(root, "proc/7/comm", "dockerd\n");
            write(root, "proc/7/status", &format!("Name:\tdockerd\nUid:\t{user}\t0\t0\t0\n"));
            write(root, "proc/7/cmdline", &format!("dockerd {arguments}").replace(' ', "\0"));
            assert_eq!((docker_dir(root), is_dockerd_running(root)), (root.join(expected), user == 0), "{arguments}");
        }
    }
}
