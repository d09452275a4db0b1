//! Creates a client of one controller, for a `node` of this host that is a broker, a controller or both.

use super::login::{Login, uses_broker_login};
use crate::client::{Address, Client};
use crate::context::{Context, OpError};
use crate::host::Candidate;
use crate::settings::broker_login::{PeerListener, Peers};

/// Returns a client of the controller at `address`, which must come from the node's configuration or metadata log.
pub(crate) fn controller_client(context: &Context, node: &Candidate, address: &Address) -> Result<Client, OpError> {
    let login = if is_plaintext(node) { Login::Anonymous } else { Login::of(context, Some(node), Peers::Controllers)? };
    Ok(login.connector(context)?.client(vec![address.clone()]))
}

/// Checks whether the controller listener needs a login, and the operator has chosen none.
pub(crate) fn lacks_controller_login(context: &Context, node: &Candidate) -> bool {
    !is_plaintext(node) && context.command_config.is_none() && !uses_broker_login(context)
}

fn is_plaintext(node: &Candidate) -> bool {
    PeerListener::of(&node.broker, Peers::Controllers).is_plaintext()
}
