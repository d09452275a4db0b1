//! A broker whose engine answers. A script stands in for the client, with the fields that Docker 20.10 and Podman 4.3 print.

use std::fs;
use std::process::{Child, Command, Stdio};

use nix::sys::stat::Mode;
use serde_json::{Value, json};

use super::host::{Chroot, ROOT, log_dirs_in};

const DATA: &str = "/disk/events";
const RECOVER: [&str; 5] = ["recover", "--hand-over", "clean", "--apply", "--yes-to-all"];
/// Prints the file in `/answers` that is named after the command. The host has only a shell.
const CLIENT: &str = r#"#!/java
echo "$*" >>/calls
case $1 in container | volume) file=$1-$2 ;; *) file=$1 ;; esac
while read -r line; do printf '%s\n' "$line"; done </answers/$file
"#;

/// A process with the name and the command line of Docker's daemon.
struct Daemon(Child);

impl Daemon {
    fn start(host: &Chroot) -> Self {
        host.link("/usr/bin/dockerd", "/java");
        let mut command = Command::new("/usr/bin/dockerd");
        command.args(["-c", "echo; read line", "--data-root", "/srv/engine"]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        Self(child)
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).unwrap();
    }
}

/// Installs the client `program`, and a crashed broker whose volume is bound to [`DATA`].
fn host_with(program: &str) -> Option<Chroot> {
    let host = Chroot::enter()?;
    let volume = json!([{
        "Name": "events", "Mountpoint": "/srv/engine/volumes/events/_data",
        "Options": {"device": DATA, "o": "bind", "type": "none"},
    }]);
    host.write(&format!("/usr/bin/{program}"), CLIENT)
        .write("/calls", "")
        .write("/answers/ps", "c\n")
        .write("/answers/volume-inspect", &format!("{volume}\n"))
        .tarball("/layers/image/opt/kafka")
        .config("/layers/own/opt/kafka/config/server.properties", "/data")
        .log_dirs(DATA);
    fs::remove_file(format!("{DATA}/data1/.kafka_cleanshutdown")).unwrap();
    if program == "podman" {
        host.write("/run/libpod/alive", "");
    }
    Some(host)
}

fn answer(host: &Chroot, state: &Value, restarts: u32) {
    let container = json!([{
        "Id": "c", "Name": "broker", "State": state, "RestartCount": restarts, "Path": "/etc/kafka/docker/run",
        "Config": {"Image": "apache/kafka", "User": "4242:4242", "Labels": null},
        "HostConfig": {"RestartPolicy": {"Name": "always"}, "LogConfig": {"Type": "journald"}, "Memory": 512 << 20},
        "GraphDriver": {"Data": {"UpperDir": "/layers/own", "LowerDir": "/layers/image"}},
        "Mounts": [{"Type": "volume", "Name": "events", "Source": "/srv/engine/volumes/events/_data", "Destination": "/data"}],
    }]);
    host.write("/answers/container-inspect", &format!("{container}\n"));
}

fn seconds_ago(seconds: i64) -> jiff::Timestamp {
    jiff::Timestamp::now() - jiff::SignedDuration::from_secs(seconds)
}

fn in_entry_script(finished_at: jiff::Timestamp) -> Value {
    let started_at = seconds_ago(0).to_string();
    let finished_at = finished_at.to_string();
    json!({"Status": "running", "Running": true, "Pid": std::process::id(), "StartedAt": started_at, "FinishedAt": finished_at})
}

fn ended(status: &str, code: i32) -> Value {
    let [started_at, finished_at] = [12, 1].map(|seconds| seconds_ago(seconds).to_string());
    json!({"Status": status, "ExitCode": code, "StartedAt": started_at, "FinishedAt": finished_at})
}

#[test]
fn the_engine_gives_the_cause_of_a_crash_loop_while_the_entry_script_runs() {
    let Some(host) = host_with("docker") else { return };
    let _daemon = Daemon::start(&host);
    let exit = seconds_ago(1);
    answer(&host, &in_entry_script(exit), 1);
    let start = json!({"Action": "start", "timeNano": seconds_ago(12).as_millisecond() * 1_000_000});
    let end = json!({"Action": "die", "Actor": {"Attributes": {"exitCode": "1"}}, "timeNano": exit.as_millisecond() * 1_000_000});
    host.write("/answers/events", &format!("{start}\n{end}\n"))
        .write("/answers/logs", &format!("{exit} CLUSTER_ID is required.\n"));
    let check = host.krescue(ROOT, &["preflight", "--json"]).exits(3);
    assert_eq!(check.kind("run")[0]["log_dirs"], json!(log_dirs_in(DATA)));
    let summary = check.summary().to_string();
    assert!(summary.contains("docker stop -t 0 broker"), "{summary}");
    assert!(
        check.out.contains("CLUSTER_ID is required.") && check.out.contains("`docker logs broker`"),
        "{}",
        check.out
    );
    assert!(host.krescue(ROOT, &RECOVER).exits(4).err.contains("Docker can start the broker"));
}

#[test]
fn a_first_start_is_awaited_and_restarts_without_a_known_cause_are_a_finding() {
    let Some(host) = host_with("podman") else { return };
    for (restarts, has_finding) in [(0, false), (3, true)] {
        answer(&host, &in_entry_script(seconds_ago(1)), restarts);
        let run = host.krescue(ROOT, &["status", "--json"]);
        assert_eq!(run.lines()[0]["container_state"], "entry_script", "{run:?}");
        assert_eq!(run.out.contains("Podman has restarted the container broker 3 times"), has_finding, "{run:?}");
        assert!(run.out.contains("krescue watch") && !run.out.contains("podman start"), "{run:?}");
        assert!(run.exit == 3 || !has_finding, "{run:?}");
    }
}

#[test]
fn podman_may_restart_a_container_until_it_has_exited() {
    let Some(host) = host_with("podman") else { return };
    answer(&host, &ended("stopped", 1), 2);
    assert!(host.krescue(ROOT, &RECOVER).exits(4).err.contains("Podman can start the broker"));
    answer(&host, &ended("exited", 1), 2);
    let run = host.krescue(ROOT, &RECOVER);
    assert!(fs::exists(format!("{DATA}/data1/.kafka_cleanshutdown")).unwrap(), "{run:?}");
    assert!(run.out.contains("podman start broker"), "{run:?}");
}

#[test]
fn only_a_kill_by_the_kernel_is_blamed_on_the_memory() {
    let Some(host) = host_with("podman") else { return };
    // Docker also sets the flag if the kernel has killed another process of the container.
    for (code, flag, is_blamed) in [(137, true, true), (137, false, false), (143, true, false)] {
        let mut state = ended("exited", code);
        state["OOMKilled"] = flag.into();
        answer(&host, &state, 0);
        let run = host.krescue(ROOT, &["preflight", "--json"]);
        assert_eq!(run.out.contains("(OOMKilled). Its memory limit is now 512 MiB."), is_blamed, "{run:?}");
    }
}

#[test]
fn docker_is_not_asked_while_its_daemon_is_down() {
    let Some(host) = host_with("docker") else { return };
    answer(&host, &ended("exited", 0), 0);
    host.write("/run/docker.sock", "").write("/var/lib/docker/containers/c/config.v2.json", "{}");
    host.krescue(ROOT, &["preflight"]).exits(2);
    assert_eq!(fs::read_to_string("/calls").unwrap(), "");
}

#[test]
#[ignore = "slow"]
fn the_files_under_the_daemons_data_root_stand_in_for_an_answer() {
    let Some(host) = host_with("docker") else { return };
    let _daemon = Daemon::start(&host);
    fs::remove_file("/answers/ps").unwrap();
    nix::unistd::mkfifo("/answers/ps", Mode::S_IRWXU).unwrap();
    let stored = json!({
        "Name": "/broker", "Driver": "vfs", "State": {"Running": true, "Restarting": true}, "Config": {"Image": "apache/kafka"},
        "MountPoints": {"/data": {"Type": "volume", "Name": "events", "Spec": {"Source": "events"}}},
    });
    let options = json!({"MountType": "none", "MountOpts": "bind", "MountDevice": DATA});
    host.write("/srv/engine/containers/c/config.v2.json", &stored.to_string())
        .write("/srv/engine/volumes/events/opts.json", &options.to_string())
        .write("/srv/engine/image/vfs/layerdb/mounts/c/mount-id", "m")
        .tarball("/srv/engine/vfs/dir/m/opt/kafka")
        .config("/srv/engine/vfs/dir/m/opt/kafka/config/server.properties", "/data");
    assert!(host.krescue(ROOT, &RECOVER).exits(4).err.contains("Docker can start the broker"));
    assert_eq!(fs::read_to_string("/calls").unwrap().lines().count(), 1);
}
