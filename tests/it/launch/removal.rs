//! What the stop of a broker's container destroys, and the unit that runs a container.

use std::io::Write as _;

use serde_json::{Value, json};

use super::host::{Chroot, ROOT, Running};

const HOME: &str = "/var/lib/docker/containers";
const VOLUME: &str = "/var/lib/docker/volumes/0a1b/_data";
const LAYER: &str = "/var/lib/docker/vfs/dir/m";
const CONFIG: &str = "/opt/kafka/config/server.properties";
const UNIT: &str = "/etc/systemd/system/broker.service";
const RUN: &str = "ExecStart=/usr/bin/docker run --name broker apache/kafka";
const UP: &str = "WorkingDirectory=/srv/k\nExecStart=/usr/bin/docker compose up";

/// Starts a broker whose log dirs are in `/data` of its container.
fn start(host: &Chroot) -> Running {
    host.write("/var/lib/docker/image/vfs/layerdb/mounts/c/mount-id", "m")
        .mount(None, LAYER)
        .tarball(&format!("{LAYER}/opt/kafka"))
        .config(&format!("{LAYER}{CONFIG}"), "/data")
        .log_dirs(VOLUME)
        .mount(Some(VOLUME), &format!("{LAYER}/data"));
    host.start(["/opt/kafka/libs", CONFIG, VOLUME], Some(LAYER))
}

/// Writes Docker's files of a container. `storage` is what it has on `/data`.
fn describe(host: &Chroot, (id, name): (&str, &str), pid: u32, storage: &str, is_removed: bool) {
    let mounts = match storage {
        "anonymous" => json!({"/data": {"Type": "volume", "Name": "0a1b", "Spec": {}}}),
        "named" => json!({"/data": {"Type": "volume", "Name": "0a1b", "Spec": {"Source": "0a1b"}}}),
        "bind" => json!({"/data": {"Type": "bind", "Source": VOLUME, "Spec": {"Source": VOLUME}}}),
        "tmpfs mount" => json!({"/data": {"Type": "tmpfs", "Spec": {}}}),
        _ => json!({}),
    };
    let project = "com.docker.compose.project";
    let labels =
        json!({project: if id == "keeper" { "other" } else { "k" }, format!("{project}.working_dir"): "/srv/k"});
    let container = json!({
        "Name": format!("/{name}"), "Driver": "vfs", "State": {"Running": pid > 0, "Pid": pid},
        "Config": {"Image": "apache/kafka", "Labels": labels}, "MountPoints": mounts,
    });
    let tmpfs = (storage == "--tmpfs").then(|| json!({"/data": ""}));
    host.write(&format!("{HOME}/{id}/config.v2.json"), &container.to_string())
        .write(&format!("{HOME}/{id}/hostconfig.json"), &json!({"AutoRemove": is_removed, "Tmpfs": tmpfs}).to_string());
}

/// Returns the command that a check of the stop offers, and its worst finding about the container.
fn check_stop(host: &Chroot) -> (Option<String>, Value) {
    let text = host.krescue(ROOT, &["preflight", "--stop"]).out;
    let mut lines = text.lines().skip_while(|line| !line.contains("this command stops it"));
    let findings = host.krescue(ROOT, &["preflight", "--stop", "--json"]).kind("finding");
    let finding = findings.into_iter().find(|finding| finding["code"] == "volume").unwrap_or_default();
    assert_eq!(text.starts_with("DO NOT STOP: A stop deletes every record"), finding["severity"] == "loss", "{text}");
    (lines.nth(1).map(|line| line.trim().to_owned()), finding)
}

#[test]
fn a_stop_that_deletes_a_log_dir_is_not_offered() {
    let Some(host) = Chroot::enter() else { return };
    let broker = start(&host);
    let docker = Some("docker stop -t 600 broker");
    let unit = Some("systemctl stop broker.service");
    let keep = "docker create --name broker-data --volumes-from broker apache/kafka";
    let copy = "docker pause broker; cp -aT ";
    let removes = format!("{RUN}\nExecStartPre=-/usr/bin/docker rm broker");
    let purges = format!("{RUN}\nExecStop=/usr/bin/docker rm -fv broker");
    let prunes = format!("{RUN}\nExecStopPost=/usr/bin/docker system prune -f --volumes");
    let (down, down_all) = (
        format!("{UP}\nExecStop=/usr/bin/docker compose down"),
        format!("{UP}\nExecStop=/usr/bin/docker compose down -v"),
    );
    for (storage, is_removed, lines, command, severity, advice) in [
        ("anonymous", false, "", docker, None, ""),
        ("layer", false, "", docker, None, ""),
        ("anonymous", true, "", None, Some("loss"), keep),
        ("layer", true, "", None, Some("loss"), copy),
        ("named", true, "", docker, Some("warning"), "docker inspect broker"),
        ("bind", true, "", docker, Some("warning"), "docker inspect broker"),
        ("tmpfs mount", false, "", None, Some("loss"), copy),
        ("--tmpfs", false, "", None, Some("loss"), copy),
        ("anonymous", false, "ExecStart=/usr/bin/docker start -a broker", unit, None, ""),
        ("anonymous", true, RUN, None, Some("loss"), keep),
        ("named", true, RUN, unit, None, ""),
        ("anonymous", false, &removes, unit, Some("warning"), "-v 0a1b:/data"),
        ("layer", false, &removes, None, Some("loss"), copy),
        ("anonymous", false, &purges, None, Some("loss"), keep),
        ("named", false, &purges, unit, None, ""),
        ("named", false, &prunes, None, Some("loss"), copy),
        ("named", false, &down, unit, None, ""),
        ("named", false, &down_all, None, Some("loss"), keep),
        ("bind", false, &down_all, unit, None, ""),
    ] {
        describe(&host, ("c", "broker"), broker.id(), storage, is_removed);
        host.unit(UNIT, lines);
        let (offered, finding) = check_stop(&host);
        let case = format!("{storage}, --rm {is_removed}, {lines}: {finding}");
        assert_eq!((offered.as_deref(), finding["severity"].as_str()), (command, severity), "{case}");
        assert!(finding["next"].as_str().unwrap_or_default().contains(advice), "{case}");
        // A refusal must not advise the stop either.
        let refusal = host.krescue(ROOT, &["recover", "--apply", "--yes-to-all"]).exits(4).err;
        assert_eq!(refusal.contains("a stop deletes its data"), command.is_none(), "{case}: {refusal}");
    }
}

#[test]
fn a_volume_that_another_container_keeps_allows_the_stop() {
    let Some(host) = Chroot::enter() else { return };
    let broker = start(&host);
    describe(&host, ("c", "broker"), broker.id(), "anonymous", true);
    describe(&host, ("keeper", "broker-data"), 0, "anonymous", false);
    let (offered, finding) = check_stop(&host);
    assert_eq!(offered.unwrap(), "docker stop -t 600 broker");
    assert!(finding["severity"] == "warning" && finding["next"].as_str().unwrap().ends_with("-v 0a1b:/data"));

    host.unit(UNIT, &format!("{RUN}\nExecStopPost=/usr/bin/docker system prune -f --volumes"));
    assert_eq!(check_stop(&host).0, None, "the prune removes that container too");
}

#[test]
fn a_named_volume_in_memory_does_not_outlast_a_stop() {
    let Some(host) = Chroot::enter() else { return };
    let broker = start(&host);
    describe(&host, ("c", "broker"), broker.id(), "named", false);
    for (kind, is_offered) in [("nfs", true), ("tmpfs", false)] {
        host.write("/var/lib/docker/volumes/0a1b/opts.json", &json!({"MountType": kind}).to_string());
        assert_eq!(check_stop(&host).0.is_some(), is_offered);
    }
}

#[test]
fn a_unit_is_used_only_while_systemd_would_obey() {
    let Some(host) = Chroot::enter() else { return };
    let broker = start(&host);
    describe(&host, ("c", "broker"), broker.id(), "named", false);
    describe(&host, ("d", "registry"), 1, "layer", false);
    host.unit(UNIT, &format!("{UP} -d\nRemainAfterExit=yes")).write("/run/systemd/units/other", "");
    assert_eq!(check_stop(&host), (Some("docker stop -t 600 broker".to_owned()), Value::Null));

    host.link("/run/systemd/units/invocation:broker.service", "0123");
    let (offered, finding) = check_stop(&host);
    assert_eq!(offered.unwrap(), "systemctl stop broker.service");
    assert_eq!(finding["text"], "A stop of broker.service also stops the containers registry.");

    drop(broker);
    describe(&host, ("c", "broker"), 0, "named", false);
    let next = || host.krescue(ROOT, &["preflight", "--json"]).summary()["next_text"].clone();
    assert_eq!(next(), "Start the broker: docker start broker");
    std::fs::remove_file("/run/systemd/units/invocation:broker.service").unwrap();
    assert_eq!(next(), "Start the broker: systemctl start broker.service");
}

#[test]
fn a_removed_container_is_started_through_its_unit_only_if_it_gets_the_same_data() {
    let Some(host) = Chroot::enter() else { return };
    host.unit(UNIT, &format!("{RUN}\nExecStopPost=/usr/bin/docker rm broker"));
    for (storage, is_started) in [("named", true), ("anonymous", false)] {
        let broker = start(&host);
        describe(&host, ("c", "broker"), broker.id(), storage, false);
        host.krescue(ROOT, &["status"]);
        drop(broker);
        std::fs::remove_dir_all(HOME).unwrap();
        std::fs::remove_file(format!("{LAYER}{CONFIG}")).unwrap();
        let ran = host.krescue(ROOT, &["preflight", "--json"]);
        assert_eq!(ran.kind("run")[0]["log_dirs"][0], format!("{VOLUME}/data1"));
        assert_eq!(ran.out.contains("systemctl start broker.service"), is_started, "{ran:#?}");
    }
}

const RELEASES: [&str; 2] = ["b715774f", "4f241081"];

fn remembered_by(commit: &str) -> String {
    format!("{}/tests/golden/released/{commit}/last-container.json", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn a_container_that_a_release_has_remembered_is_started_through_its_unit() {
    let releases = RELEASES.map(|commit| std::fs::read_to_string(remembered_by(commit)).unwrap());
    let Some(host) = Chroot::enter() else { return };
    host.unit(UNIT, &format!("{RUN}\nExecStopPost=/usr/bin/docker rm broker")).log_dirs(VOLUME);
    for remembered in releases {
        host.write("/state/last-broker.json", &remembered);
        let ran = host.krescue(ROOT, &["--state-dir", "/state", "preflight", "--json"]);
        assert_eq!(ran.kind("run")[0]["log_dirs"][0], format!("{VOLUME}/data1"));
        assert!(ran.out.contains("systemctl start broker.service"), "{ran:#?}");
    }
}

#[test]
#[ignore = "writes the fixture of the commit KRESCUE_COMMIT with its program KRESCUE_PROGRAM"]
fn writes_the_state_dirs_of_a_release() {
    let [commit, program] = ["KRESCUE_COMMIT", "KRESCUE_PROGRAM"].map(|variable| std::env::var(variable).unwrap());
    // Neither path exists on the empty host.
    let program = std::fs::read(program).unwrap();
    let mut fixture = std::fs::File::create(remembered_by(&commit)).unwrap();
    let Some(host) = Chroot::enter() else { return };
    std::fs::write("/released", program).unwrap();
    host.mode("/released", 0o755).unit(UNIT, &format!("{RUN}\nExecStopPost=/usr/bin/docker rm broker"));
    let broker = start(&host);
    describe(&host, ("c", "broker"), broker.id(), "named", false);
    std::process::Command::new("/released").args(["--state-dir", "/state", "status"]).env_clear().output().unwrap();
    // The kernel reports the working directory with the path of the empty host's root in front.
    let root = concat!(env!("CARGO_TARGET_TMPDIR"), "/empty-host");
    let remembered = std::fs::read_to_string("/state/last-broker.json").unwrap().replace(root, "");
    fixture.write_all(remembered.as_bytes()).unwrap();
}
