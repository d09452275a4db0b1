//! An empty host with its own root directory, processes and network, on which a test installs a broker.

use std::fs::{self, File};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{PermissionsExt as _, chown, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use nix::mount::MsFlags;
use test_support::BINARY;
use test_support::golden_archive::unpack;
use test_support::namespace::{inside_with, mount, needs_root};
use test_support::program::{RunOutput, run_output};
use test_support::tools::can_run;

pub(crate) const ROOT: u32 = 0;
/// The broker's user.
pub(crate) const KAFKA: u32 = 4242;
/// The file that the process of [`Chroot::start`] has open, in a place that nothing else names.
pub(crate) const BROKER_LOG: &str = "/anywhere/events.txt";
pub(crate) const JAR: &str = "kafka_2.13-4.4.0.jar";

/// The settings of the node in [`Chroot::log_dirs`], except for `log.dirs`.
pub(crate) const SETTINGS: &str = "process.roles=broker,controller\nnode.id=1\n\
    controller.quorum.voters=1@localhost:9093\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
    advertised.listeners=PLAINTEXT://localhost:9092\ncontroller.listener.names=CONTROLLER\n";

/// Like Kafka's start script, it names `--override` in its usage and passes its arguments on.
const START_SCRIPT: &str =
    "#!/bin/sh\necho \"usage: $0 FILE [--override K=V]\"\nexec kafka-run-class.sh $MORE kafka.Kafka \"$@\"\n";

/// This process has the host's root directory as its own.
pub(crate) struct Chroot(());

impl Chroot {
    /// Runs the calling test again on an empty host. Returns `None` in the first run.
    pub(crate) fn enter() -> Option<Self> {
        if !needs_root() || !can_run(&["ip", "link"]) || !inside_with(&["--net", "--pid", "--fork", "--mount-proc"]) {
            return None;
        }
        let up = Command::new("ip").args(["link", "set", "lo", "up"]).status();
        assert!(up.unwrap().success());
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("empty-host");
        fs::create_dir_all(&root).unwrap();
        mount(&["-t", "tmpfs", "-o", "mode=755,size=4g", "tmpfs"], &root);
        for (from, to) in [(BINARY, "krescue"), ("/bin/sh", "java"), ("/usr/bin/unshare", "unshare")] {
            bind_file(from, &root.join(to));
            let libraries = Command::new("ldd").arg(from).output().unwrap().stdout;
            let libraries = String::from_utf8(libraries).unwrap();
            for library in libraries.split_whitespace().filter_map(|word| word.strip_prefix('/')) {
                bind_file(&format!("/{library}"), &root.join(library));
            }
        }
        // The loader needs its cache for a library outside the standard folders, such as that of a newer GCC.
        bind_file("/etc/ld.so.cache", &root.join("etc/ld.so.cache"));
        bind_file("/dev/null", &root.join("dev/null"));
        fs::create_dir(root.join("proc")).unwrap();
        mount(&["-t", "proc", "proc"], &root.join("proc"));
        nix::unistd::chroot(&root).unwrap();
        std::env::set_current_dir("/").unwrap();
        let host = Self(());
        host.write("/etc/hosts", "127.0.0.1 localhost this-host\n");
        host.write("/etc/passwd", "root:x:0:0::/root:\nkafka:x:4242:4242::/home/kafka:\n");
        fs::create_dir_all("/var/lib").unwrap();
        host.write("/root/.profile", "").mode("/root", 0o700);
        host.write("/home/kafka/.profile", "");
        chown("/home/kafka", Some(KAFKA), Some(KAFKA)).unwrap();
        Some(host)
    }

    /// Writes a file. A script can be run.
    pub(crate) fn write(&self, path: &str, text: &str) -> &Self {
        fs::create_dir_all(Path::new(path).parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        self.mode(path, if text.starts_with("#!") { 0o755 } else { 0o644 })
    }

    pub(crate) fn mode(&self, path: &str, mode: u32) -> &Self {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        self
    }

    pub(crate) fn link(&self, path: &str, target: &str) -> &Self {
        fs::create_dir_all(Path::new(path).parent().unwrap()).unwrap();
        symlink(target, path).unwrap();
        self
    }

    /// Mounts `from` on `to`, or a new file system if `from` is `None`.
    pub(crate) fn mount(&self, from: Option<&str>, to: &str) -> &Self {
        fs::create_dir_all(to).unwrap();
        let flags = from.map_or(MsFlags::empty(), |_| MsFlags::MS_BIND);
        nix::mount::mount(from.or(Some("volume")), to, Some("tmpfs"), flags, None::<&str>).unwrap();
        self
    }

    /// Writes a unit with these lines in its `[Service]` section.
    pub(crate) fn unit(&self, path: &str, lines: &str) -> &Self {
        self.write(path, &format!("[Service]\n{lines}\n"))
    }

    /// Unpacks Kafka into `home`, with a sample configuration.
    pub(crate) fn tarball(&self, home: &str) -> &Self {
        self.write(&format!("{home}/libs/{JAR}"), "")
            .write(&format!("{home}/bin/kafka-server-start.sh"), START_SCRIPT)
            .write(&format!("{home}/config/producer.properties"), "bootstrap.servers=localhost:9092\n")
            .sample(&format!("{home}/config/server.properties"), "/tmp/kraft-combined-logs")
    }

    /// Writes a configuration that was never used.
    pub(crate) fn sample(&self, path: &str, log_dir: &str) -> &Self {
        self.write(path, &format!("{SETTINGS}log.dirs={log_dir}\n"))
    }

    /// Writes the configuration of the node whose log dirs are in `data`.
    pub(crate) fn config(&self, path: &str, data: &str) -> &Self {
        self.sample(path, &log_dirs_in(data).join(","))
    }

    /// Puts the log dirs of a node that real Kafka stopped cleanly into `data`.
    pub(crate) fn log_dirs(&self, data: &str) -> &Self {
        let files = unpack(include_bytes!("../../golden/retention/node-4.4.0-clean.tar.zst"));
        for (name, bytes) in files.iter().filter(|(name, _)| name.starts_with("data")) {
            let path = Path::new(data).join(name);
            if name.ends_with('/') {
                fs::create_dir_all(&path).unwrap();
            } else {
                fs::write(&path, bytes).unwrap();
            }
            chown(path, Some(KAFKA), Some(KAFKA)).unwrap();
        }
        self
    }

    /// Starts a process of the broker's user with the command line, locks and ports of a broker. With a `container`, that
    /// is its root directory.
    pub(crate) fn start(&self, [jars, config, data]: [&str; 3], container: Option<&str>) -> Running {
        let locks = log_dirs_in(data).iter().map(|dir| lock(dir)).collect();
        let script = match container {
            Some(_) => "echo; read line".to_owned(),
            None => format!("exec 3< {data}/data1/.lock; echo; read line"),
        };
        let mut command = Command::new("/unshare");
        if let Some(root) = container {
            for file in ["java", "lib", "lib64"].iter().filter(|path| Path::new(path).exists()) {
                let from = format!("/{file}");
                let to = format!("{root}/{file}");
                if *file == "java" {
                    self.write(&to, "");
                } else {
                    fs::create_dir_all(&to).unwrap();
                }
                let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
                nix::mount::mount(Some(&*from), &*to, None::<&str>, flags, None::<&str>).unwrap();
            }
            command.args(["--mount", "--root", root]);
        }
        command.args(["--setuid", "4242", "--setgid", "4242", "/java", "-c", &script]);
        command.args(["-Xmx1G", "-cp", &format!("{jars}/*"), "kafka.Kafka", config]);
        self.write(BROKER_LOG, "");
        command.stderr(File::options().append(true).open(BROKER_LOG).unwrap());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        Running { child, _locks: locks, _ports: [9092, 9093].map(Port::open) }
    }

    /// Runs krescue in the home directory of `user`, who has just logged in.
    pub(crate) fn krescue(&self, user: u32, arguments: &[&str]) -> RunOutput {
        self.krescue_with(user, &[], arguments)
    }

    #[expect(clippy::unused_self, reason = "the paths exist only on the host")]
    pub(crate) fn krescue_with(&self, user: u32, variables: &[(String, String)], arguments: &[&str]) -> RunOutput {
        let home = if user == ROOT { "/root" } else { "/home/kafka" };
        let mut command = Command::new("/krescue");
        command.args(arguments).env_clear().env("HOME", home).envs(variables.iter().cloned()).current_dir(home);
        run_output(command.uid(user).gid(user).output().unwrap())
    }
}

/// A stand-in for a running broker, which ends when it is dropped.
pub(crate) struct Running {
    child: Child,
    _locks: Vec<File>,
    _ports: [Port; 2],
}

impl Running {
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        self.child.wait().unwrap();
    }
}

/// A port that closes every connection. If it stayed silent, each command would wait for its timeout.
struct Port(TcpStream);

impl Port {
    fn open(number: u16) -> Self {
        let listener = TcpListener::bind(("0.0.0.0", number)).unwrap();
        // Only a stream has `shutdown`, which frees the port and ends the thread.
        let socket = OwnedFd::from(listener.try_clone().unwrap()).into();
        std::thread::spawn(move || while listener.accept().is_ok() {});
        Self(socket)
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        self.0.shutdown(Shutdown::Both).unwrap();
    }
}

pub(crate) fn log_dirs_in(data: &str) -> [String; 3] {
    [1, 2, 3].map(|number| format!("{data}/data{number}"))
}

/// Takes a lock that names no process, so that it counts as the stand-in's.
fn lock(log_dir: &str) -> File {
    let path = PathBuf::from(log_dir).join(".lock");
    let file = File::create(&path).unwrap();
    chown(path, Some(KAFKA), Some(KAFKA)).unwrap();
    let lock =
        libc::flock { l_type: i16::try_from(libc::F_WRLCK).unwrap(), l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    fcntl(&file, FcntlArg::F_OFD_SETLK(&lock)).unwrap();
    file
}

fn bind_file(from: &str, to: &Path) {
    if !to.exists() {
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        File::create(to).unwrap();
        mount(&["--bind", from], to);
    }
}
