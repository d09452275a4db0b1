//! Reads the KRaft metadata of this host's node: its own log, and that of the controllers.
//!
//! The controllers have the current cluster metadata, and answer even while no broker is running.

use std::sync::Arc;

use crate::client::Address;
use crate::context::{Context, ErrorCode, OpError};
use crate::disk::{DiskError, RealStorage};
use crate::engine::{find_obsolete_strays, read_valid_records};
use crate::host::connection::{controller_client, lacks_controller_login, new_runtime};
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, MetadataLogAccess};
use crate::metadata::inspection::ReadableRecords;
use crate::metadata::{MetadataImage, fold_in_memory};
use crate::plan::metadata::{LocalNode, LogFiles, configured_endpoints};
use crate::plan::preflight::{LogContents, METADATA_LOG_DIR};
use crate::terms::rights;

/// Reads the node's metadata log, and the names and small files of its partitions.
pub(crate) fn read_local_node(host: &Host) -> Result<LocalNode, OpError> {
    let startup = Arc::unwrap_or_clone(host.startup_facts());
    if !startup.config.is_kraft() {
        return Err(OpError::refused("this broker is in ZooKeeper mode, so it has no metadata log"));
    }
    let log = metadata_log_facts(host, &startup, MetadataLogAccess::Read);
    let records = match (&startup.config.metadata_dir, &log.contents) {
        (Some(dir), LogContents::Inspected(_)) => read_valid_records(&RealStorage, &dir.join(METADATA_LOG_DIR))
            .map_err(|error| unreadable_file_error(&error))?,
        _ => ReadableRecords::default(),
    };
    let properties = host.candidate.broker.properties.clone();
    let mut node = LocalNode::new(startup, log, properties, records);
    // A stray is a partition dir that the metadata does not assign to this node.
    if node.stray_count() > 0 {
        node.obsolete_strays = find_obsolete_strays(&RealStorage, &node.records, &host.log_dirs, node.id());
    }
    Ok(node)
}

pub(crate) fn unreadable_file_error(error: &DiskError) -> OpError {
    OpError::failed(error.message())
        .code(ErrorCode::FileUnreadable)
        .hint(rights::by_user("Run krescue as root or as the broker's user, and check the disk.", "Check the disk."))
}

/// Returns the metadata of the quorum's leader, or `None` if no controller supplies all of it.
pub(crate) fn committed_image(context: &Context, host: &Host) -> Option<MetadataImage> {
    let fetch = || {
        let node = read_local_node(host).ok()?;
        fetch_committed_log(context, host, &node).ok()?.ok()
    };
    // The caller may be a task of another runtime, whose thread must not block on this one.
    let files = std::thread::scope(|scope| scope.spawn(fetch).join().ok()?)?;
    // Replay the files into cluster metadata. They are all committed, so no high watermark (`None`) limits that.
    Some(fold_in_memory(&files, None).filter(|folded| folded.damaged_files.is_empty())?.image)
}

/// Returns the controllers' metadata for a stopped node whose own copy is missing or damaged.
pub(crate) fn controller_image_if_lost(context: &Context, host: &Host) -> Option<MetadataImage> {
    let topics = host.topics();
    let is_lost = host.broker_state.is_down() && (topics.image.is_none() || topics.damage.is_some());
    if is_lost && has_other_controllers(host) { committed_image(context, host) } else { None }
}

/// Checks whether the configuration shows a controller other than this node.
pub(crate) fn has_other_controllers(host: &Host) -> bool {
    let properties = &host.candidate.broker.properties;
    let lists_several = |key: &str| properties.get(key).is_some_and(|list| list.contains(','));
    properties.get("process.roles").is_some_and(|roles| {
        !roles.contains("controller")
            || lists_several("controller.quorum.voters")
            || lists_several("controller.quorum.bootstrap.servers")
    })
}

/// Fetches the committed log of the quorum's leader through the first controller that answers. The inner error has one
/// line for each controller that failed.
pub(crate) fn fetch_committed_log(
    context: &Context,
    host: &Host,
    node: &LocalNode,
) -> Result<Result<LogFiles, Vec<String>>, OpError> {
    if lacks_controller_login(context, &host.candidate) {
        return Ok(Err(vec![
            "the controller listener needs client settings from --command-config, or --broker-login".to_owned(),
        ]));
    }
    let fetch = async |address: &Address| -> Result<LogFiles, OpError> {
        let client = controller_client(context, &host.candidate, address)?;
        let quorum = client.quorum().await?;
        Ok(client.fetch_metadata_log(address, &node.cluster_id(), &quorum).await?)
    };
    let runtime = new_runtime()?;
    let mut errors = Vec::new();
    for address in valid_addresses(own_addresses(node)).chain(valid_addresses(other_controllers(node))) {
        match runtime.block_on(fetch(&address)) {
            Ok(files) => return Ok(Ok(files)),
            Err(error) => errors.push(format!("controller {address}: {}", error.in_one_line())),
        }
    }
    Ok(Err(errors))
}

pub(crate) fn valid_addresses(addresses: Vec<String>) -> impl Iterator<Item = Address> {
    addresses.into_iter().filter_map(|address| Address::parse(&address).ok())
}

/// Returns the addresses of the other controllers, from the configuration and from the voter records.
pub(crate) fn other_controllers(node: &LocalNode) -> Vec<String> {
    let own = own_addresses(node);
    let voters = node.list_property("controller.quorum.voters").filter_map(|voter| voter.split_once('@'));
    let voters = voters.filter(|(id, _)| id.trim().parse() != Ok(node.id())).map(|(_, address)| address);
    let servers = node.list_property("controller.quorum.bootstrap.servers");
    let configured = voters.chain(servers.filter(|server| !own.iter().any(|own| own == server)));
    let recorded = node.records.voters.iter().flatten().filter(|voter| voter.id != node.id());
    let recorded = recorded.filter_map(|voter| voter.endpoints.first().map(address_text));
    let mut addresses: Vec<String> = Vec::new();
    for address in configured.map(str::to_owned).chain(recorded) {
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    addresses
}

fn own_addresses(node: &LocalNode) -> Vec<String> {
    let own_prefix = format!("{}@", node.id());
    let voters = node.list_property("controller.quorum.voters");
    let mut addresses: Vec<String> =
        voters.filter_map(|voter| voter.strip_prefix(&own_prefix)).map(str::to_owned).collect();
    addresses.extend(configured_endpoints(node).iter().map(address_text));
    addresses.dedup();
    addresses
}

/// Formats a voter's endpoint (listener name, host, port) as `HOST:PORT`.
pub(super) fn address_text((_, host, port): &(String, String, u16)) -> String {
    Address { host: host.clone(), port: *port }.to_string()
}
