//! A ZooKeeper server from the jars of a Kafka release.

use std::fs;
use std::path::Path;

use zookeeper_client::{Client, Error};

use super::broker::{STARTUP_TIMEOUT, free_ports};
use super::kafka::Kafka;
use super::process::Process;

/// The session timeout of the brokers. No session expires by itself during a test: see [`expire_session`].
pub const SESSION_TIMEOUT_MS: u32 = 1_200_000;

/// A running server on a free port. It is killed when dropped.
#[derive(Debug)]
pub struct ZooKeeper {
    port: u16,
    _process: Process,
}

impl ZooKeeper {
    /// Starts a server without data in the new `folder`.
    pub fn start(kafka: &Kafka, folder: &Path) -> Self {
        fs::create_dir_all(folder).unwrap();
        let port = free_ports(1)[0];
        let settings = format!(
            "dataDir={}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             maxSessionTimeout={SESSION_TIMEOUT_MS}\nforceSync=no\npreAllocSize=1024\n",
            folder.display()
        );
        let properties = folder.join("zookeeper.properties");
        fs::write(&properties, settings).unwrap();
        let mut command = kafka.attached("128m", "org.apache.zookeeper.server.ZooKeeperServerMain");
        let mut process = Process::spawn(command.arg(properties), &folder.join("zookeeper.log"));
        // The container manager starts after the server has begun to serve.
        process.wait_for("Using checkIntervalMs", STARTUP_TIMEOUT);
        Self { port, _process: process }
    }

    /// Returns the value of `zookeeper.connect` for a cluster below `chroot`.
    pub fn connect(&self, chroot: &str) -> String {
        format!("127.0.0.1:{}/{chroot}", self.port)
    }

    /// Replaces the content of the znode at `path`.
    pub fn set(&self, path: &str, content: &str) {
        with_client(&format!("127.0.0.1:{}", self.port), async |client| {
            client.set_data(path, content.as_bytes(), None).await.unwrap();
        });
    }
}

fn with_client(connect: &str, work: impl AsyncFnOnce(Client)) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().build().unwrap().block_on(async {
        let connector = Client::connector().with_session_timeout(STARTUP_TIMEOUT);
        work(connector.connect(connect).await.unwrap()).await;
    });
}

/// Deletes the ephemeral znodes of the killed broker `id`, as the end of its session does.
pub fn expire_session(connect: &str, id: u32) {
    with_client(connect, async |client| {
        let registration = format!("/brokers/ids/{id}");
        let Some(session) = client.check_stat(&registration).await.unwrap() else {
            return;
        };
        for path in [registration.as_str(), "/controller"] {
            let stat = client.check_stat(path).await.unwrap();
            if stat.is_some_and(|stat| stat.ephemeral_owner == session.ephemeral_owner) {
                let deleted = client.delete(path, None).await;
                assert!(matches!(deleted, Ok(()) | Err(Error::NoNode)), "{deleted:?}");
            }
        }
    });
}
