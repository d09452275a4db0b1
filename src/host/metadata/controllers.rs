//! Finds the controllers of a node, and fetches their metadata log.

use crate::client::Address;
use crate::context::{Context, OpError};
use crate::host::Host;
use crate::host::connection::{controller_client, lacks_controller_login, runtime};
use crate::plan::metadata::{LocalNode, LogFiles, configured_endpoints};

/// Returns the committed log of the quorum's leader, or else the error of each controller.
pub(crate) fn fetch_committed(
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
        Ok(client.metadata_log(address, &node.cluster_id(), &quorum).await?)
    };
    let runtime = runtime()?;
    let mut errors = Vec::new();
    for address in parsed(own_addresses(node)).chain(parsed(other_controllers(node))) {
        match runtime.block_on(fetch(&address)) {
            Ok(files) => return Ok(Ok(files)),
            Err(error) => errors.push(format!("controller {address}: {}", error.in_one_line())),
        }
    }
    Ok(Err(errors))
}

pub(crate) fn parsed(addresses: Vec<String>) -> impl Iterator<Item = Address> {
    addresses.into_iter().filter_map(|address| Address::parse(&address).ok())
}

/// Returns the addresses of the other controllers, from the configuration and from the voter records.
pub(crate) fn other_controllers(node: &LocalNode) -> Vec<String> {
    let own = own_addresses(node);
    let voters = node.list("controller.quorum.voters").filter_map(|voter| voter.split_once('@'));
    let voters = voters.filter(|(id, _)| id.trim().parse() != Ok(node.id())).map(|(_, address)| address);
    let servers = node.list("controller.quorum.bootstrap.servers");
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

/// Returns the addresses of this node's controller listener.
pub(crate) fn own_addresses(node: &LocalNode) -> Vec<String> {
    let own = format!("{}@", node.id());
    let voters = node.list("controller.quorum.voters");
    let mut addresses: Vec<String> = voters.filter_map(|voter| voter.strip_prefix(&own)).map(str::to_owned).collect();
    addresses.extend(configured_endpoints(node).iter().map(address_text));
    addresses.dedup();
    addresses
}

fn address_text((_, host, port): &(String, String, u16)) -> String {
    let host = host.clone();
    let port = *port;
    Address { host, port }.to_string()
}
