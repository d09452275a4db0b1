//! Creates a client of one controller. In each function, `setting` returns a value of the node's configuration.

use super::client_of;
use crate::client::{Address, Client};
use crate::context::{Context, OpError};
use crate::settings::read_client_properties;

pub(crate) fn controller_client<'a>(
    context: &Context,
    setting: impl Fn(&str) -> Option<&'a str>,
    address: &Address,
) -> Result<Client, OpError> {
    let properties = match &context.command_config {
        Some(path) if !is_plaintext(setting) => Some(read_client_properties(path)?),
        _ => None,
    };
    Ok(client_of(vec![address.clone()], properties.as_ref())?)
}

/// Checks whether the controller listener needs client settings, and none were given.
pub(crate) fn lacks_controller_login<'a>(context: &Context, setting: impl Fn(&str) -> Option<&'a str>) -> bool {
    !is_plaintext(setting) && context.command_config.is_none()
}

/// Kafka's default for the controller listener is plaintext.
fn is_plaintext<'a>(setting: impl Fn(&str) -> Option<&'a str>) -> bool {
    let list = |key| setting(key).unwrap_or_default().split(',').map(str::trim);
    let name = list("controller.listener.names").next().unwrap_or_default();
    let mut protocols = list("listener.security.protocol.map").filter_map(|pair| pair.split_once(':'));
    let protocol = protocols.find(|(listener, _)| listener.trim().eq_ignore_ascii_case(name));
    protocol.is_none_or(|(_, protocol)| protocol.trim().eq_ignore_ascii_case("PLAINTEXT"))
}
