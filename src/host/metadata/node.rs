//! Reads this host's KRaft node.

use std::sync::Arc;

use crate::cluster::inspection::ReadableRecords;
use crate::context::{ErrorCode, OpError};
use crate::disk::{DiskError, RealStorage};
use crate::engine::{obsolete_strays, read_valid_records};
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, WhileRunning};
use crate::plan::metadata::LocalNode;
use crate::plan::preflight::{LogContents, METADATA_LOG_DIR};
use crate::terms::rights;

/// Reads the node's metadata log, and the names and small files of its partitions.
pub(crate) fn read_node(host: &Host) -> Result<LocalNode, OpError> {
    let startup = Arc::unwrap_or_clone(host.startup());
    if !startup.config.is_kraft() {
        return Err(OpError::refused("this broker is in ZooKeeper mode, so it has no metadata log"));
    }
    let log = metadata_log_facts(host, &startup, WhileRunning::Read);
    let records = match (&startup.config.metadata_dir, &log.contents) {
        (Some(home), LogContents::Inspected(_)) => {
            read_valid_records(&RealStorage, &home.join(METADATA_LOG_DIR)).map_err(|error| unreadable(&error))?
        }
        _ => ReadableRecords::default(),
    };
    let properties = host.candidate.broker.properties.clone();
    let mut node = LocalNode::new(startup, log, properties, records);
    if node.stray_count() > 0 {
        node.obsolete_strays = obsolete_strays(&RealStorage, &node.records, &host.log_dirs, node.id());
    }
    Ok(node)
}

pub(crate) fn unreadable(error: &DiskError) -> OpError {
    OpError::failed(error.message())
        .code(ErrorCode::FileUnreadable)
        .hint(rights::by_user("Run krescue as root or as the broker's user, and check the disk.", "Check the disk."))
}
