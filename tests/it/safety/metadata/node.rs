//! A real node's log dirs in a temporary folder, with a configuration for each role.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;
use test_support::metadata_log::{Log, unpack};
use test_support::ports::closing_port;
use test_support::program::{RunOutput, run};
use tokio::net::TcpSocket;

/// The listeners use port 0, so that parallel tests never compete for a port.
const BROKER_LISTENER: &str = "PLAINTEXT://127.0.0.1:0";
const CONTROLLER_LISTENER: &str = "CONTROLLER://127.0.0.1:0";

pub(super) struct Node {
    folder: TempDir,
    pub(super) log: Log,
    /// The value of `--kafka-version`.
    pub(super) release: Option<&'static str>,
    /// Stand-ins for other voters that refuse connections.
    refusing: Vec<TcpSocket>,
}

impl Node {
    fn unpacked(archive: &str, release: &'static str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        unpack(archive, folder.path());
        Self { log: Log::of(folder.path()), folder, release: Some(release), refusing: Vec::new() }
    }

    /// A broker that is the only voter of a static quorum.
    pub(super) fn only_voter() -> Self {
        let node = Self::unpacked("combined-4.4.0", "4.4.0");
        node.configure("broker,controller", "controller.quorum.voters=1@127.0.0.1:0", &["data1", "data2"]);
        node
    }

    /// The same log on a node that holds no partitions.
    pub(super) fn controller_only() -> Self {
        let node = Self::unpacked("combined-4.4.0", "4.4.0");
        node.remove_all_partitions();
        node.configure("controller", "controller.quorum.voters=1@127.0.0.1:0", &["data1"]);
        node
    }

    /// The same log on one of three voters. `up` says which of the other two accept connections.
    pub(super) fn one_of_three(up: [bool; 2]) -> Self {
        let mut node = Self::unpacked("combined-4.4.0", "4.4.0");
        let [second, third] = up.map(|is_up| node.other_voter(is_up));
        let voters = format!("controller.quorum.voters=1@127.0.0.1:0,2@{second},3@{third}");
        node.configure("broker,controller", &voters, &["data1", "data2"]);
        node.log.edit("quorum-state", |bytes| {
            let text = String::from_utf8(bytes.clone()).unwrap();
            *bytes = text.replace("}]", r#"},{"voterId":2},{"voterId":3}]"#).into_bytes();
        });
        node
    }

    /// A broker whose controller is up.
    pub(super) fn broker_only() -> Self {
        let mut node = Self::unpacked("broker-3.9.1", "3.9.1");
        let voters = format!("controller.quorum.voters=9@{}", node.other_voter(true));
        node.configure("broker", &voters, &["data1", "data2"]);
        node
    }

    /// The only controller of a dynamic quorum.
    pub(super) fn standalone_controller() -> Self {
        let node = Self::unpacked("controller-4.4.0", "4.4.0");
        node.configure("controller", "controller.quorum.bootstrap.servers=127.0.0.1:0", &["data1"]);
        node
    }

    fn other_voter(&mut self, is_up: bool) -> String {
        if is_up {
            return closing_port().to_string();
        }
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = socket.local_addr().unwrap();
        self.refusing.push(socket);
        address.to_string()
    }

    /// Writes `server.properties`. `more` holds the quorum settings and any further lines.
    pub(super) fn configure(&self, roles: &str, more: &str, log_dirs: &[&str]) {
        let listeners = match roles {
            "broker" => BROKER_LISTENER.to_owned(),
            "controller" => CONTROLLER_LISTENER.to_owned(),
            _ => format!("{BROKER_LISTENER},{CONTROLLER_LISTENER}"),
        };
        let log_dirs: Vec<String> = log_dirs.iter().map(|dir| self.path(dir).display().to_string()).collect();
        let text = format!(
            "process.roles={roles}\nnode.id=1\nlisteners={listeners}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\nlog.dirs={}\n{more}\n",
            log_dirs.join(",")
        );
        fs::write(self.path("server.properties"), text).unwrap();
    }

    /// Removes everything that only a broker with partitions writes.
    pub(super) fn remove_all_partitions(&self) {
        let kept = ["meta.properties", "bootstrap.checkpoint", "__cluster_metadata-0"];
        let dirs = ["data1", "data2"].map(|dir| fs::read_dir(self.path(dir)).unwrap());
        for entry in dirs.into_iter().flatten().map(Result::unwrap) {
            if !kept.iter().any(|name| entry.file_name() == *name) {
                fs::remove_dir_all(entry.path()).or_else(|_| fs::remove_file(entry.path())).unwrap();
            }
        }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs krescue with `target` in place of `--config`.
    pub(super) fn run_on(&self, target: &[&str], arguments: &[&str]) -> RunOutput {
        let release = self.release.map(|release| ["--kafka-version", release]);
        let release = release.as_ref().map_or(&[][..], |words| &words[..]);
        let now = ["--now", "2026-12-26T08:00:00Z"];
        run(self.folder.path(), &[target, release, &now, arguments].concat())
    }

    pub(super) fn run(&self, arguments: &[&str]) -> RunOutput {
        self.run_on(&["--config", "server.properties"], arguments)
    }

    pub(super) fn preflight(&self) -> RunOutput {
        self.run(&["preflight", "--json"])
    }

    /// Checks that `preflight` and `verify` both find nothing.
    #[track_caller]
    pub(super) fn assert_safe(&self) {
        let ran = self.preflight().exits(0);
        assert_eq!(ran.summary()["verdict"], "safe_to_start", "{}", ran.out);
        self.run(&["verify", "--partition", "__cluster_metadata-0"]).exits(0);
    }

    /// Returns the one finding of `preflight`, after checking that `verify` reports the same.
    #[track_caller]
    pub(super) fn finding(&self) -> Found {
        let found = Found::only(&self.preflight().exits(3));
        let verified = Found::only(&self.run(&["verify", "--json", "--partition", "__cluster_metadata-0"]).exits(3));
        for field in ["code", "severity", "file", "position", "offset"] {
            assert_eq!(verified.0[field], found.0[field], "{field} of {verified:?}");
        }
        found
    }
}

/// A finding as JSON.
#[derive(Debug)]
pub(super) struct Found(pub(super) Value);

impl Found {
    /// Returns the only finding that is not routine. Unreachable voters have a finding of their own.
    #[track_caller]
    pub(super) fn only(ran: &RunOutput) -> Self {
        let mut findings = ran.kind("finding");
        findings.retain(|line| line["severity"] != "routine" && line["code"] != "controller_away");
        assert_eq!(findings.len(), 1, "{findings:#?}");
        Self(findings.remove(0))
    }

    #[track_caller]
    pub(super) fn is(&self, code: &str, severity: &str) -> &Self {
        assert_eq!([&self.0["code"], &self.0["severity"]], [code, severity], "{self:#?}");
        self
    }

    /// Checks that the finding is fatal and says that the node does not come up.
    #[track_caller]
    pub(super) fn stops_startup(&self, code: &str) -> &Self {
        assert_eq!(self.0["at_boot"], "exits", "{self:#?}");
        self.is(code, "fatal")
    }

    #[track_caller]
    pub(super) fn in_file(&self, file: &str) -> &Self {
        assert_eq!(self.0["file"], file, "{self:#?}");
        self
    }

    #[track_caller]
    pub(super) fn at(&self, file: &str, position: u64, offset: u64) -> &Self {
        assert_eq!([&self.0["position"], &self.0["offset"]], [position, offset], "{self:#?}");
        self.in_file(file)
    }

    #[track_caller]
    pub(super) fn says(&self, text: &str) -> &Self {
        assert!(self.0["text"].as_str().unwrap().contains(text), "{self:#?}");
        self
    }

    #[track_caller]
    pub(super) fn advises(&self, text: &str) -> &Self {
        assert!(self.0["next"].as_str().unwrap().contains(text), "{self:#?}");
        self
    }
}
