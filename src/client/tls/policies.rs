//! Checks the certificate policies of a chain (RFC 5280, section 6.1).
//!
//! Like Java, krescue asks for no particular policy. So it only matters whether any policy holds for the whole chain, and
//! the lowest level of the RFC's policy tree is enough to know that.

use std::collections::BTreeSet;

use crate::client::keystore::certificate::Certificate;
use crate::client::keystore::extensions::ANY_POLICY;

/// Checks `path`, which leads from the server's certificate to the last one below the trust store.
pub(super) fn check_policies(path: &[&Certificate<'_>]) -> Result<(), String> {
    let mut valid = BTreeSet::from([ANY_POLICY]);
    // The certificates that may follow until a policy is required, mappings end, and `anyPolicy` ends.
    let [mut until_required, mut until_no_mapping, mut until_no_any] = [u32::MAX; 3];
    for (depth, certificate) in path.iter().enumerate().rev() {
        let policies = &certificate.extensions.policies;
        let subject = &certificate.subject;
        if policies.has_critical_qualifier && !valid.is_empty() {
            return Err(format!(
                "the certificate of {subject} has a critical policy with a qualifier, which Java refuses too"
            ));
        }
        let is_counted = depth == 0 || !certificate.is_self_issued();
        let mut own: BTreeSet<&str> = policies.ids.iter().map(String::as_str).collect();
        let keeps_all = own.remove(ANY_POLICY) && (until_no_any > 0 || !is_counted);
        own.retain(|id| valid.contains(id) || valid.contains(ANY_POLICY));
        if keeps_all {
            own.append(&mut valid);
        }
        valid = own;
        if depth > 0 {
            let mappings = policies.mappings.iter();
            let mapped: Vec<&str> = mappings
                .filter(|(from, _)| until_no_mapping > 0 && valid.contains(from.as_str()))
                .map(|(_, to)| to.as_str())
                .collect();
            valid.retain(|id| policies.mappings.iter().all(|(from, _)| from != id));
            valid.extend(mapped);
        }
        for (left, limit) in [
            (&mut until_required, policies.require_explicit),
            (&mut until_no_mapping, policies.inhibit_mapping),
            (&mut until_no_any, policies.inhibit_any),
        ] {
            *left = left.saturating_sub(is_counted.into()).min(limit.unwrap_or(u32::MAX));
        }
        if until_required == 0 && valid.is_empty() {
            return Err(format!(
                "the chain requires a certificate policy, but none holds for the certificate of {subject}"
            ));
        }
    }
    Ok(())
}
