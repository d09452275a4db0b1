//! Decides as whom krescue connects: with the operator's client properties, with the broker's own login, or anonymously.

use std::path::Path;

use super::broker_login;
use crate::client::{Address, ClientError, Connector, SettingsOwner};
use crate::cluster::MetadataImage;
use crate::context::{Context, DataOrigin, ErrorCode, OpError};
use crate::format::metadata_record::EndPoint;
use crate::format::properties::Properties;
use crate::host::Candidate;
use crate::host::ports::is_dedicated_controller;
use crate::observe::cluster::SAMPLE_TIMEOUT;
use crate::settings::broker_login::{PeerListener, Peers, is_remembered, is_requested};
use crate::settings::{BrokerListener, broker_login_ban, jvm_properties, read_client_properties};
use crate::terms::broker_login::{LoginOffer, set_offer};

/// The source of a client's credentials.
pub(crate) enum Login<'a> {
    Anonymous,
    /// The file of `--command-config`, and its content.
    File(&'a Path, Properties),
    /// The login that this node uses on this listener of its peers.
    Broker(&'a Candidate, PeerListener),
}

impl<'a> Login<'a> {
    /// Returns the login that the operator has chosen for the `peers` of `node`, which is this host's if there is one.
    pub(crate) fn of(context: &'a Context, node: Option<&'a Candidate>, peers: Peers) -> Result<Self, OpError> {
        if let Some(path) = &context.command_config {
            return Ok(Self::File(path, read_client_properties(path)?));
        }
        let Some(node) = node else {
            return Ok(Self::Anonymous);
        };
        set_offer(login_offer(context, node));
        let listener = PeerListener::of(&node.broker, peers);
        // The setting applies only where it helps. An explicit request needs an answer, even if that is an error.
        if uses_broker_login(context) && (is_requested() || !listener.is_plaintext()) {
            return Ok(Self::Broker(node, listener));
        }
        Ok(Self::Anonymous)
    }

    /// Opens the stores and reads the credentials.
    pub(crate) fn connector(&self, context: &Context) -> Result<Connector, OpError> {
        let invalid = |place: String, error: ClientError| {
            OpError::usage(format!("{place}{}", error.in_one_line())).code(ErrorCode::from(&error))
        };
        match self {
            Self::Anonymous => connector_of(None).map_err(|error| invalid(String::new(), error)),
            Self::File(path, file) => {
                connector_of(Some(file)).map_err(|error| invalid(format!("{}: ", path.display()), error))
            }
            Self::Broker(node, listener) => broker_login::read(context, node, listener),
        }
    }

    /// Returns the `bootstrap.servers` of the client properties.
    pub(crate) fn bootstrap_servers(&self) -> Option<&str> {
        match self {
            Self::File(_, file) => file.get("bootstrap.servers"),
            Self::Anonymous | Self::Broker(..) => None,
        }
    }

    /// Returns the security protocol that the operator has chosen. The broker's login chooses a listener instead.
    pub(super) fn protocol(&self) -> &str {
        match self {
            Self::File(_, file) => file.get("security.protocol").unwrap_or("PLAINTEXT").trim(),
            Self::Anonymous | Self::Broker(..) => "PLAINTEXT",
        }
    }

    /// Checks whether this login is meant for a listener.
    pub(super) fn fits(&self, name: &str, protocol: &str) -> bool {
        match self {
            Self::Broker(_, listener) => name.eq_ignore_ascii_case(&listener.name),
            Self::Anonymous | Self::File(..) => protocol.eq_ignore_ascii_case(self.protocol()),
        }
    }

    /// Returns the addresses at which the brokers with the `wanted` ids have registered a listener for this login.
    pub(crate) fn registered(&self, image: &MetadataImage, wanted: impl Fn(i32) -> bool) -> Vec<Address> {
        let endpoints = image.brokers().filter(|(id, _)| wanted(*id)).flat_map(|(_, broker)| &broker.endpoints);
        let fits = |endpoint: &&EndPoint| self.fits(&endpoint.name, endpoint.protocol().unwrap_or_default());
        let addresses =
            endpoints.filter(fits).map(|endpoint| Address { host: endpoint.host.clone(), port: endpoint.port });
        let mut addresses: Vec<Address> = addresses.collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }
}

/// Returns the security of the operator's `properties`.
pub(crate) fn connector_of(properties: Option<&Properties>) -> Result<Connector, ClientError> {
    let mut all = jvm_properties();
    all.entries.extend(properties.iter().flat_map(|file| file.entries.iter().cloned()));
    // A broker that does not answer is itself a finding, so the default timeouts are shorter than a producer's.
    Connector::read(&all, &SettingsOwner::Operator, SAMPLE_TIMEOUT)
}

/// Checks whether the operator has chosen the broker's login, and nothing overrides that choice.
pub(crate) fn uses_broker_login(context: &Context) -> bool {
    (is_requested() || is_remembered()) && may_use_broker_login(context)
}

fn may_use_broker_login(context: &Context) -> bool {
    context.whose == DataOrigin::Broker && context.command_config.is_none() && broker_login_ban().is_none()
}

/// Returns what the login of `node` would add to this run. It reads no secret.
pub(crate) fn login_offer(context: &Context, node: &Candidate) -> LoginOffer {
    let has_login = !PeerListener::of(&node.broker, main_peers(node)).is_plaintext();
    if !has_login || is_requested() || is_remembered() || !may_use_broker_login(context) {
        return LoginOffer::Nothing;
    }
    if BrokerListener::all_of(&node.broker).iter().any(|listener| listener.protocol == "PLAINTEXT") {
        LoginOffer::Permissions
    } else {
        LoginOffer::Connection
    }
}

/// Reads the login of `node`, and returns its user name or the subject of its certificate. It is `None` if that login
/// would not be used.
pub(crate) fn broker_identity(context: &Context, node: &Candidate) -> Result<Option<String>, OpError> {
    let listener = PeerListener::of(&node.broker, main_peers(node));
    if listener.is_plaintext() {
        return Ok(None);
    }
    if context.bootstrap.is_some() && uses_broker_login(context) {
        // The named addresses decide whether the login applies.
        return Ok(super::live_client(context, Ok(node.clone()))?.client.broker_login().map(str::to_owned));
    }
    let connector = broker_login::read(context, node, &listener)?;
    Ok(Some(connector.broker_login().unwrap_or("ANONYMOUS").to_owned()))
}

/// A node that is only a controller connects to no broker.
fn main_peers(node: &Candidate) -> Peers {
    if is_dedicated_controller(&node.broker) { Peers::Controllers } else { Peers::Brokers }
}
