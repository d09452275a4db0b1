//! The commands that krescue gives for systemd units and new volumes are run, and have their effect.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::Path;
use std::process::Command;

use test_support::fixture::Tree;
use test_support::namespace::{inside, mount_tmpfs, needs_root};
use test_support::program::{run, run_output};

const MASK: &str = "/run/systemd/system/kafka.service";
const DROP_IN: &str = "/run/systemd/system/kafka.service.d/krescue.conf";

/// Returns a broker with the log dir `log_dir`, whose unit is in `unit_dir`. No other unit is visible.
fn broker(unit_dir: &str, log_dir: &str, settings: &str) -> Tree {
    let tree = Tree::t4();
    for dir in ["/run", "/etc", "/usr/local"] {
        mount_tmpfs(Path::new(dir), "");
    }
    let config = format!(
        "process.roles=broker\nnode.id=1\nlog.dirs={}\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=2@127.0.0.1:1\nlisteners=PLAINTEXT://127.0.0.1:0\n",
        tree.path(log_dir).display()
    );
    tree.write("server.properties", config);
    let unit = format!(
        "[Service]\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n{settings}",
        tree.path("server.properties").display()
    );
    fs::create_dir_all(unit_dir).unwrap();
    fs::write(Path::new(unit_dir).join("kafka.service"), unit).unwrap();
    tree
}

/// Runs a command, and returns its calls of `systemctl`. Of those, only a runtime mask changes files.
fn shell(command: &str) -> Vec<String> {
    let stub = format!(
        "systemctl() {{ echo \"$*\"; case \"$1 $2\" in 'mask --runtime') mkdir -p /run/systemd/system; ln -s /dev/null {MASK};; \
         'unmask --runtime') rm {MASK};; esac; }}"
    );
    let ran = Command::new("sh").args(["-c", &format!("{stub}\n{command}")]).output();
    let ran = run_output(ran.unwrap()).exits(0);
    ran.out.lines().map(str::to_owned).collect()
}

/// Returns the rest of the first line from `start` on.
#[track_caller]
fn from<'a>(text: &'a str, start: &str) -> &'a str {
    let at = text.find(start).unwrap_or_else(|| panic!("no {start} in {text}"));
    text[at..].lines().next().unwrap()
}

#[test]
fn a_unit_is_kept_down_in_the_way_that_works_for_its_dir() {
    if !inside() {
        return;
    }
    for (dir, is_maskable) in
        [("/usr/local/lib/systemd/system", true), ("/etc/systemd/system", false), ("/run/systemd/system", false)]
    {
        let tree = broker(dir, "d1", "");
        fs::remove_file(tree.t0(0, "index")).unwrap();
        let recover = |more: &[&str]| {
            let ran = run(
                &tree.path("."),
                &[&["--config=server.properties", "--kafka-version=4.4.0", "recover"], more].concat(),
            );
            format!("{}{}", ran.out, ran.err)
        };
        let plan = recover(&[]);
        let calls = shell(from(&plan, "systemctl stop"));
        let (hold, release) = if is_maskable {
            ("mask --runtime kafka.service", "unmask --runtime kafka.service")
        } else {
            assert_eq!(fs::read_to_string(DROP_IN).unwrap(), "[Unit]\nAssertPathExists=!/\n");
            ("daemon-reload", "daemon-reload")
        };
        assert_eq!(calls, ["stop kafka.service", hold], "{dir}");

        let hash = from(&plan, "--yes ").split(' ').nth(1).unwrap();
        let applied = recover(&["--apply", "--yes", hash]);
        let (_, start) = applied.split_once("Then start it:\n").unwrap_or_else(|| panic!("{applied}"));
        let started = shell(start.lines().next().unwrap());
        assert_eq!(started, [release, "start kafka.service"], "{dir}");
        assert!(!Path::new(DROP_IN).exists() && !Path::new(MASK).is_symlink());
    }
}

#[test]
fn a_new_volume_gets_a_chown_that_makes_it_writable() {
    if !needs_root() || !inside() {
        return;
    }
    // The uid has no entry in /etc/passwd, as in many containers. A dynamic user is unknown until the unit starts.
    for (settings, mode) in [("User=4321\n", 0o755), ("User=4321\n", 0o555), ("DynamicUser=yes\n", 0o755)] {
        let tree = broker("/etc/systemd/system", "new", settings);
        let dir = tree.path("new");
        mount_tmpfs(&dir, "");
        fs::set_permissions(&dir, fs::Permissions::from_mode(mode)).unwrap();
        let next = || {
            let ran =
                run(&tree.path("."), &["--config=server.properties", "--kafka-version=4.4.0", "preflight", "--json"]);
            ran.exits(3).summary()["next_text"].as_str().unwrap().to_owned()
        };
        let words = ["--config=server.properties", "--kafka-version=4.4.0", "status"];
        let status = run(&tree.path("."), &words).out;
        assert!(!status.contains("The log dir is empty"), "{status}");
        let step = next();
        let (command, _) = from(&step, "chown").split_once(" as root").unwrap();
        shell(&command.replace("BROKER_USER:", "4321"));
        let stat = fs::metadata(&dir).unwrap();
        assert_eq!((stat.uid(), stat.mode() & 0o700), (4321, 0o700), "{step}");
        assert!(!next().contains("chown"));
    }
}
