//! Matches a host against a certificate, by the rules of Java's HTTPS check.

use crate::client::keystore::certificate::Certificate;
use crate::client::keystore::extensions::{GeneralName, ip_address};

/// Checks that the certificate is for `host`.
///
/// An IP address must be among the alternative names. The common name counts only if none of them is a DNS name.
pub(super) fn check_host(certificate: &Certificate<'_>, host: &str) -> Result<(), String> {
    let mut names = Vec::new();
    let mut addresses = Vec::new();
    for name in &certificate.extensions.names {
        match name {
            GeneralName::Dns(name) => names.push(name.clone()),
            GeneralName::Address(bytes) => addresses.extend(ip_address(bytes)),
            _ => {}
        }
    }
    if names.is_empty() {
        names.extend(certificate.subject.common_name().map(str::to_owned));
    }
    let is_match = match host.parse() {
        Ok(address) => addresses.contains(&address),
        Err(_) => names.iter().any(|name| covers(name, host)),
    };
    if is_match {
        return Ok(());
    }
    names.extend(addresses.iter().map(|address| format!("IP address {address}")));
    let names = if names.is_empty() { "no host".to_owned() } else { names.join(", ") };
    Err(format!("the certificate is for {names}, not for {host}"))
}

/// Returns the form in which DNS names are compared.
pub(super) fn normal(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

/// Returns whether `pattern` covers `host`. A `*` stands for any part of the first label.
pub(super) fn covers(pattern: &str, host: &str) -> bool {
    let pattern = normal(pattern);
    let host = normal(host);
    let (Some((first, domain)), Some((label, host_domain))) = (pattern.split_once('.'), host.split_once('.')) else {
        return pattern == host;
    };
    let Some((prefix, suffix)) = first.split_once('*') else {
        return pattern == host;
    };
    let rest = label.strip_prefix(prefix);
    domain == host_domain && rest.is_some_and(|rest| rest.ends_with(suffix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_covers_one_label() {
        for pattern in ["Kafka-1.example.com", "*.example.com", "kafka-*.example.com"] {
            assert!(covers(pattern, "kafka-1.example.com."), "{pattern}");
            for host in ["example.com", "a.kafka-1.example.com", "kafka-1.example.org"] {
                assert!(!covers(pattern, host), "{pattern} {host}");
            }
        }
        assert!(!covers("*", "localhost"));
        assert!(!covers("ab*ba.example.com", "aba.example.com"));
        assert!(!covers("kafka.*.com", "kafka.example.com"));
    }
}
