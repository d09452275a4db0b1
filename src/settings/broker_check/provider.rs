//! Resolves config providers as a starting broker does, as far as krescue can know their values.

use crate::settings::provider::{self, OnHost, Providers, replace};

/// Why a value with a placeholder has no result.
#[derive(Debug)]
pub(super) enum Unresolved {
    /// Only the broker can know the value: it comes from its environment, a plug-in or a file that krescue cannot read.
    Unknown,
    /// The file does not exist, which ends the startup.
    MissingFile(String),
}

/// Returns `value` with its placeholders replaced. `setting` returns the other settings of the configuration.
///
/// As in Kafka, a placeholder stays as it is if its provider is not declared or does not have the key.
pub(super) fn resolve<'a>(
    value: &str,
    setting: &dyn Fn(&str) -> Option<&'a str>,
    on_host: OnHost<'_>,
) -> Result<String, Unresolved> {
    let providers = Providers {
        setting: &|key| setting(key).map(str::to_owned),
        variable: &|_| None,
        cwd: None,
        read: &|path| provider::read(&on_host(path)),
    };
    replace(value, |name, address| match providers.look_up(name, address) {
        Ok(found) => Ok(Some(found)),
        Err(provider::Unresolved::Undeclared | provider::Unresolved::MissingKey { .. }) => Ok(None),
        Err(provider::Unresolved::MissingFile(path)) => Err(Unresolved::MissingFile(path)),
        Err(provider::Unresolved::Plugin(_) | provider::Unresolved::OutOfReach(_)) => Err(Unresolved::Unknown),
    })
}
