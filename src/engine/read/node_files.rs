//! Reads a node's `quorum-state` file and its bootstrap metadata.

use std::path::{Path, PathBuf};

use super::dir_facts::read_whole;
use crate::cluster::Bootstrap;
use crate::disk::Storage;
use crate::format::file_name::QUORUM_STATE;
use crate::format::quorum_state::QuorumState;
use crate::terms::limits;

const BOOTSTRAP: &str = "bootstrap.checkpoint";
/// Kafka 4.4 writes this file in the metadata log's directory instead of `bootstrap.checkpoint`.
const FIRST_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// A node's quorum state and bootstrap metadata.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NodeFiles {
    /// The quorum state, or the reason why it cannot be read; `None` if the file does not exist.
    pub quorum: Option<Result<QuorumState, String>>,
    /// The metadata that the node was formatted with; `None` if no such file can be read.
    pub bootstrap: Option<Bootstrap>,
}

/// Reads the `quorum-state` in the `__cluster_metadata-0` directory `metadata`. Returns `None` if there is none.
pub(crate) fn read_quorum_state(storage: &dyn Storage, metadata: &Path) -> Option<Result<QuorumState, String>> {
    match read_whole(storage, &metadata.join(QUORUM_STATE), limits::SMALL_FILE.bytes()) {
        Ok(bytes) => Some(QuorumState::parse(&bytes).map_err(|error| error.to_string())),
        Err(error) if error.is_not_found() => None,
        Err(error) => Some(Err(error.message())),
    }
}

/// Reads a node's files. `metadata` is its `__cluster_metadata-0` directory, and `log_dirs` are searched for
/// `bootstrap.checkpoint`.
pub fn read_node_files(storage: &dyn Storage, metadata: &Path, log_dirs: &[PathBuf]) -> NodeFiles {
    let quorum = read_quorum_state(storage, metadata);
    let own = metadata.parent().map(Path::to_owned);
    let dirs = own.iter().chain(log_dirs);
    let of_dirs = dirs.map(|dir| (dir.join(BOOTSTRAP), BOOTSTRAP));
    let mut files = of_dirs.chain([(metadata.join(FIRST_SNAPSHOT), FIRST_SNAPSHOT)]);
    let bootstrap = files.find_map(|(path, name)| {
        let bytes = read_whole(storage, &path, limits::SMALL_FILE.bytes()).ok()?;
        Some(Bootstrap::parse(name, &bytes))
    });
    NodeFiles { quorum, bootstrap }
}
