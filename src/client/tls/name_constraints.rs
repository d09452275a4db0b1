//! Checks the names of a certificate against the name constraints of an authority above it (RFC 5280, section 4.2.1.10).

use std::net::IpAddr;

use super::host_name::{covers, normal};
use crate::client::keystore::certificate::Certificate;
use crate::client::keystore::extensions::GeneralName;

/// Checks that `authority` permits every name of `certificate`.
pub(super) fn check_names(authority: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
    for name in names_of(certificate) {
        let compare = |bases: &[GeneralName], is_exclusion| -> Option<Vec<bool>> {
            let bases = bases.iter().filter(|base| base.form() == name.form());
            bases.map(|base| is_within(&name, base, is_exclusion)).collect()
        };
        let permitted = compare(&authority.extensions.permitted, false);
        let excluded = compare(&authority.extensions.excluded, true);
        let subject = &certificate.subject;
        let owner = &authority.subject;
        let Some((permitted, excluded)) = permitted.zip(excluded) else {
            return Err(format!(
                "the certificate of {subject} has {name}, which krescue cannot check against the name constraints of \
                 {owner}. Add the server's own certificate to the trust store"
            ));
        };
        if excluded.contains(&true) || !permitted.is_empty() && !permitted.contains(&true) {
            return Err(format!(
                "the certificate of {subject} has {name}, which the name constraints (2.5.29.30) of {owner} do not permit"
            ));
        }
    }
    Ok(())
}

/// Returns the names that constraints apply to. As in Java, a common name that may be a host counts as one, unless an
/// alternative name has that form.
fn names_of(certificate: &Certificate<'_>) -> Vec<GeneralName> {
    let subject = &certificate.subject;
    let mut names = certificate.extensions.names.clone();
    if names.is_empty() {
        names.extend(subject.email_addresses().map(|address| GeneralName::Email(address.to_owned())));
    }
    let host = subject.common_name().and_then(|name| match name.parse() {
        Ok(IpAddr::V4(address)) => Some(GeneralName::Address(address.octets().into())),
        Ok(IpAddr::V6(address)) => Some(GeneralName::Address(address.octets().into())),
        Err(_) => {
            let is_host = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._*".contains(&byte));
            is_host.then(|| GeneralName::Dns(name.to_owned()))
        }
    });
    let host = host.filter(|host| names.iter().all(|name| name.form() != host.form()));
    names.extend(host);
    if !subject.is_empty() {
        names.push(GeneralName::Directory(subject.clone()));
    }
    names
}

/// Returns whether `name` is in the subtree of `base`, or `None` if that is unknown.
///
/// A wildcard is permitted if all of its hosts are, and excluded if one of them is.
fn is_within(name: &GeneralName, base: &GeneralName, is_exclusion: bool) -> Option<bool> {
    use GeneralName::{Address, Directory, Dns, Email};
    Some(match (name, base) {
        (Directory(name), Directory(base)) => name.starts_with(base),
        (Dns(name), Dns(base)) => {
            let name = normal(name);
            let base = normal(base);
            let is_below = name
                .strip_suffix(&base)
                .is_some_and(|rest| base.is_empty() || base.starts_with('.') || rest.is_empty() || rest.ends_with('.'));
            is_below || is_exclusion && covers(&name, &base)
        }
        (Email(name), Email(base)) => {
            let name = normal(name);
            let base = normal(base);
            name.strip_suffix(&base)
                .is_some_and(|rest| base.is_empty() || base.starts_with('.') || rest.is_empty() || rest.ends_with('@'))
        }
        (Address(name), Address(base)) if matches!(base.len(), 8 | 32) => {
            let (network, mask) = base.split_at(base.len() / 2);
            let mut bytes = name.iter().zip(network).zip(mask);
            name.len() == network.len() && bytes.all(|((one, two), mask)| (one ^ two) & mask == 0)
        }
        _ => return None,
    })
}
