//! Verifies a server's certificate, its host name and the handshake's signature, as Java does.
//!
//! The verifier of rustls is made for public websites. It refuses much that is common on brokers and that Java accepts,
//! and it ignores key usage. So this module takes its place. `tests/golden/tls/java.tsv` has Java's answers.
//!
//! - The host must match the certificate by the rules of Java's HTTPS check.
//! - A path must lead from the certificate to the trust store (RFC 5280, section 6). It is found by names and
//!   signatures alone, and validated when it is complete. So a refusal names the fault of a path that does lead to the
//!   trust store.
//! - The names of a certificate must meet the name constraints of each authority above it (section 4.2.1.10).
//! - Like Java, krescue asks for no particular certificate policy (section 6.1). So it only matters whether any policy
//!   holds for the whole chain, and the lowest level of the RFC's policy tree is enough to know that.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use jiff::Timestamp;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime, alg_id,
};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, SignatureScheme};

use crate::client::keystore::certificate::Certificate;
use crate::client::keystore::extensions::{ANY_POLICY, GeneralName, ip_address};

/// The most certificates of a path, without the trusted one. Java has the same limit.
const MAX_PATH_LEN: usize = 10;
/// The most issuers that are tried. Certificates that sign each other give a huge number of paths.
const MAX_TRIES: u32 = 100;
/// The length of an RSA modulus of 2048 bits, in bytes.
const MIN_RSA_KEY_LEN: usize = 256;

/// The reason why a server's certificate is refused, as a sentence for the user.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refusal(String);

fn refusal_error(text: String) -> Error {
    CertificateError::Other(OtherError(Arc::new(Refusal(text)))).into()
}

#[derive(Debug)]
pub(super) struct ServerVerifier {
    trusted: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    check_name: bool,
}

impl ServerVerifier {
    /// Returns a verifier that trusts the readable ones of `trusted`, or `None` if there are none.
    pub(super) fn new(
        trusted: Vec<CertificateDer<'static>>,
        algorithms: WebPkiSupportedAlgorithms,
        check_name: bool,
    ) -> Option<Self> {
        (!parse_readable(&trusted).is_empty()).then_some(Self { trusted, algorithms, check_name })
    }
}

fn parse_readable<'a>(list: &'a [CertificateDer<'_>]) -> Vec<Certificate<'a>> {
    list.iter().filter_map(|bytes| Certificate::parse(bytes)).collect()
}

fn parse<'a>(bytes: &'a CertificateDer<'_>) -> Result<Certificate<'a>, Error> {
    Certificate::parse(bytes).ok_or_else(|| CertificateError::BadEncoding.into())
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let server = parse(end_entity)?;
        let seconds = i64::try_from(now.as_secs()).ok();
        let time = seconds.and_then(|seconds| Timestamp::from_second(seconds).ok());
        let time = time.ok_or(Error::FailedToGetCurrentTime)?;
        check_dates(&server, time).map_err(refusal_error)?;
        // As in Java, a certificate that is itself in the trust store needs no chain, and may have any purpose.
        if !self.trusted.contains(end_entity) {
            let trusted = parse_readable(&self.trusted);
            let sent = parse_readable(intermediates);
            check_chain(&server, &sent, &trusted, self.algorithms.all, time).map_err(refusal_error)?;
        }
        if self.check_name {
            check_host(&server, &server_name.to_str()).map_err(refusal_error)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let offered = self.algorithms.mapping.iter();
        let algorithms = offered
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, algorithms)| algorithms.iter().copied());
        if is_signed_by(&parse(certificate)?, algorithms, message, signed.signature()) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = SubjectPublicKeyInfoDer::from(parse(certificate)?.key_info);
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Checks that the certificate is for `host`.
///
/// An IP address must be among the alternative names. The common name counts only if none of them is a DNS name.
fn check_host(certificate: &Certificate<'_>, host: &str) -> Result<(), String> {
    let mut names = Vec::new();
    let mut addresses = Vec::new();
    for name in &certificate.extensions.alternative_names {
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
        Err(_) => names.iter().any(|name| matches_host(name, host)),
    };
    if is_match {
        return Ok(());
    }
    names.extend(addresses.iter().map(|address| format!("IP address {address}")));
    let names = if names.is_empty() { "no host".to_owned() } else { names.join(", ") };
    Err(format!("the certificate is for {names}, not for {host}"))
}

fn normalize_dns_name(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

/// Returns whether `pattern` covers `host`. A `*` stands for any part of the first label.
fn matches_host(pattern: &str, host: &str) -> bool {
    let pattern = normalize_dns_name(pattern);
    let host = normalize_dns_name(host);
    let (Some((first, domain)), Some((label, host_domain))) = (pattern.split_once('.'), host.split_once('.')) else {
        return pattern == host;
    };
    let Some((prefix, suffix)) = first.split_once('*') else {
        return pattern == host;
    };
    let rest = label.strip_prefix(prefix);
    domain == host_domain && rest.is_some_and(|rest| rest.ends_with(suffix))
}

type Algorithm = &'static dyn SignatureVerificationAlgorithm;

/// Checks that authorities among `sent`, in any order, lead from `server` to one of `trusted`.
pub(in crate::client) fn check_chain(
    server: &Certificate<'_>,
    sent: &[Certificate<'_>],
    trusted: &[Certificate<'_>],
    algorithms: &[Algorithm],
    now: Timestamp,
) -> Result<(), String> {
    let mut search = PathSearch { sent, trusted, algorithms, now, tries: 0, first_fault: None };
    if search.extends_to_trusted_root(&[server]) {
        return check_server_key_usage(server);
    }
    Err(search.first_fault.unwrap_or_else(|| {
        format!(
            "the certificate of {} is not trusted: no valid chain leads from its issuer ({}) to the trust store",
            server.subject, server.issuer
        )
    }))
}

/// A depth-first search for a path from the server's certificate to the trust store.
struct PathSearch<'a> {
    /// The other certificates that the server has sent.
    sent: &'a [Certificate<'a>],
    trusted: &'a [Certificate<'a>],
    algorithms: &'a [Algorithm],
    now: Timestamp,
    tries: u32,
    first_fault: Option<String>,
}

impl<'a> PathSearch<'a> {
    /// Returns whether `path`, which starts with the server's certificate, can be extended to a valid one.
    fn extends_to_trusted_root(&mut self, path: &[&'a Certificate<'a>]) -> bool {
        if path.len() > MAX_PATH_LEN {
            return false;
        }
        let Some(last) = path.last() else {
            return false;
        };
        for root in self.trusted {
            if self.may_have_signed(root, last) {
                match self.validate(path, root) {
                    Ok(()) => return true,
                    Err(fault) => drop(self.first_fault.get_or_insert(fault)),
                }
            }
        }
        self.sent.iter().any(|issuer| {
            path.iter().all(|certificate| certificate.signed_bytes != issuer.signed_bytes)
                && self.may_have_signed(issuer, last)
                && self.extends_to_trusted_root(&[path, &[issuer]].concat())
        })
    }

    /// Returns whether the signature is valid, or cannot be checked. [`Self::validate`] refuses the second case.
    fn may_have_signed(&mut self, issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> bool {
        if self.tries == MAX_TRIES || issuer.subject != certificate.issuer {
            return false;
        }
        self.tries += 1;
        is_signed_by(issuer, self.matching_algorithms(certificate), certificate.signed_bytes, certificate.signature)
            || self.check_algorithm(issuer, certificate).is_err()
    }

    fn matching_algorithms(&self, certificate: &Certificate<'_>) -> impl Iterator<Item = Algorithm> {
        let all = self.algorithms.iter().copied();
        all.filter(|algorithm| algorithm.signature_alg_id().as_ref() == certificate.signature_algorithm)
    }

    /// Checks that krescue can verify the signature of `issuer` on `certificate`.
    fn check_algorithm(&self, issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
        let is_known_key = |algorithm: &Algorithm| algorithm.public_key_alg_id().as_ref() == issuer.key_algorithm;
        let is_rsa = issuer.key_algorithm == alg_id::RSA_ENCRYPTION.as_ref();
        let unsupported = if certificate.signature_algorithm == alg_id::ECDSA_SHA512.as_ref() {
            "ECDSA and SHA-512"
        } else if self.matching_algorithms(certificate).next().is_none() {
            "an algorithm such as SHA-1, SHA-224, DSA, Ed448 or a rare variant of RSA-PSS"
        } else if !self.algorithms.iter().any(is_known_key) {
            "a key other than RSA, P-256, P-384 and Ed25519"
        } else if is_rsa && issuer.public_key.len() < MIN_RSA_KEY_LEN {
            "an RSA key below 2048 bits"
        } else {
            return Ok(());
        };
        Err(format!(
            "the certificate of {} is signed with {unsupported}, which krescue does not support. \
             Add this certificate itself to the trust store",
            certificate.subject
        ))
    }

    /// Checks a complete `path`, whose last certificate `root` has signed.
    fn validate(&self, path: &[&Certificate<'_>], root: &Certificate<'_>) -> Result<(), String> {
        let issuers = path.iter().copied().skip(1).chain([root]);
        for (certificate, issuer) in path.iter().zip(issuers) {
            self.check_algorithm(issuer, certificate)?;
            // A root of version 1 cannot say that it is an authority.
            if issuer.is_version_3 || !std::ptr::eq(issuer, root) {
                check_issuer(issuer, certificate)?;
            }
            check_dates(certificate, self.now)?;
            check_extensions(certificate)?;
        }
        let mut below: Vec<&Certificate<'_>> = Vec::new();
        for certificate in path {
            check_authority_limits(certificate, &below)?;
            // The certificate for an authority's new key does not lengthen the path, and needs no permitted name.
            if below.is_empty() || !certificate.is_self_issued() {
                below.push(certificate);
            }
        }
        // Java ignores all limits of a trusted certificate. But its name constraints are why it may be trusted at all.
        path.first().map_or(Ok(()), |server| check_name_constraints(root, server))?;
        check_policies(path)
    }
}

fn is_signed_by(
    signer: &Certificate<'_>,
    algorithms: impl Iterator<Item = Algorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    algorithms
        .filter(|algorithm| algorithm.public_key_alg_id().as_ref() == signer.key_algorithm)
        .any(|algorithm| algorithm.verify_signature(signer.public_key, message, signature).is_ok())
}

fn fault(certificate: &Certificate<'_>, problem: &str) -> Result<(), String> {
    Err(format!("the certificate of {} {problem}", certificate.subject))
}

pub(in crate::client) fn check_dates(certificate: &Certificate<'_>, now: Timestamp) -> Result<(), String> {
    if now > certificate.not_after {
        fault(certificate, &format!("expired at {}", certificate.not_after))
    } else if now < certificate.not_before {
        fault(certificate, &format!("is not valid before {}", certificate.not_before))
    } else {
        Ok(())
    }
}

fn check_server_key_usage(server: &Certificate<'_>) -> Result<(), String> {
    // In every key exchange of rustls, the server signs.
    if !server.extensions.may_sign_handshakes() {
        fault(server, "is not for TLS: its key usage lacks digitalSignature")
    } else if !server.extensions.netscape_type_permits_server() {
        fault(server, "is not for servers: its Netscape certificate type lacks server")
    } else {
        Ok(())
    }
}

fn check_issuer(issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
    let problem = if !issuer.is_version_3 || issuer.extensions.authority_path_limit.is_none() {
        "is not a certificate authority"
    } else if !issuer.extensions.may_sign_certificates() {
        "has a key usage without keyCertSign"
    } else {
        return Ok(());
    };
    fault(certificate, &format!("is not trusted: its issuer ({}) {problem}", issuer.subject))
}

fn check_extensions(certificate: &Certificate<'_>) -> Result<(), String> {
    if let Some(id) = &certificate.extensions.unchecked_extension_id {
        let problem = format!("has the extension {id}, which krescue can neither check nor ignore");
        fault(certificate, &problem)
    } else if certificate.extensions.may_serve_tls() {
        Ok(())
    } else {
        // Unlike in Java, this holds for authorities too, so one that issues client certificates cannot vouch for a
        // broker.
        fault(certificate, "is not for servers: its extended key usage lacks serverAuth")
    }
}

/// Checks the path length and the name constraints of `authority`. `below` starts with the server's certificate.
fn check_authority_limits(authority: &Certificate<'_>, below: &[&Certificate<'_>]) -> Result<(), String> {
    let count = u32::try_from(below.len().saturating_sub(1)).unwrap_or(u32::MAX);
    if let Some(limit) = authority.extensions.authority_path_limit.filter(|limit| count > *limit) {
        let problem = format!("has a path length of {limit}, but the number of authorities below it is {count}");
        return fault(authority, &problem);
    }
    below.iter().try_for_each(|certificate| check_name_constraints(authority, certificate))
}

fn check_name_constraints(authority: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
    for name in constrained_names(certificate) {
        let compare = |bases: &[GeneralName], constraint| -> Option<Vec<bool>> {
            let bases = bases.iter().filter(|base| base.form() == name.form());
            bases.map(|base| is_within(&name, base, constraint)).collect()
        };
        let permitted = compare(&authority.extensions.permitted_names, NameConstraint::Permitted);
        let excluded = compare(&authority.extensions.excluded_names, NameConstraint::Excluded);
        let subject = &certificate.subject;
        let owner = &authority.subject;
        let Some((permitted, excluded)) = permitted.zip(excluded) else {
            return Err(format!(
                "the certificate of {subject} has {name}, which krescue cannot check against the name constraints of \
                 {owner}. Add the server's own certificate to the trust store"
            ));
        };
        let is_permitted = permitted.is_empty() || permitted.contains(&true);
        if !is_permitted || excluded.contains(&true) {
            return Err(format!(
                "the certificate of {subject} has {name}, which the name constraints (2.5.29.30) of {owner} do not permit"
            ));
        }
    }
    Ok(())
}

/// Returns the names that constraints apply to. As in Java, a common name that may be a host counts as one, unless an
/// alternative name has that form.
fn constrained_names(certificate: &Certificate<'_>) -> Vec<GeneralName> {
    let subject = &certificate.subject;
    let mut names = certificate.extensions.alternative_names.clone();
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

#[derive(Clone, Copy, PartialEq, Eq)]
enum NameConstraint {
    Permitted,
    Excluded,
}

/// Returns whether `name` is in the subtree of `base`, or `None` if that is unknown.
///
/// A wildcard is permitted if all of its hosts are, and excluded if one of them is.
fn is_within(name: &GeneralName, base: &GeneralName, constraint: NameConstraint) -> Option<bool> {
    use GeneralName::{Address, Directory, Dns, Email};
    Some(match (name, base) {
        (Directory(name), Directory(base)) => name.starts_with(base),
        (Dns(name), Dns(base)) => {
            is_in_domain(name, base, '.') || (constraint == NameConstraint::Excluded && matches_host(name, base))
        }
        (Email(name), Email(base)) => is_in_domain(name, base, '@'),
        // The base is an IPv4 or IPv6 address, followed by its mask.
        (Address(name), Address(base)) if matches!(base.len(), 8 | 32) => {
            let (network, mask) = base.split_at(base.len() / 2);
            let mut bytes = name.iter().zip(network).zip(mask);
            name.len() == network.len() && bytes.all(|((one, two), mask)| (one ^ two) & mask == 0)
        }
        _ => return None,
    })
}

/// Returns whether `name` is `base`, or ends in `separator` and `base`. A leading dot in `base` is its own separator.
fn is_in_domain(name: &str, base: &str, separator: char) -> bool {
    let name = normalize_dns_name(name);
    let base = normalize_dns_name(base);
    let needs_no_separator = base.is_empty() || base.starts_with('.');
    name.strip_suffix(&base).is_some_and(|rest| needs_no_separator || rest.is_empty() || rest.ends_with(separator))
}

/// Checks the policies of `path`, which leads from the server's certificate to the last one below the trust store.
fn check_policies(path: &[&Certificate<'_>]) -> Result<(), String> {
    // The policies that hold for all certificates so far, from the top down.
    let mut valid_ids = BTreeSet::from([ANY_POLICY]);
    // The certificates that may follow until a policy is required, mappings end, and `anyPolicy` ends.
    let [mut until_required, mut until_no_mapping, mut until_no_any] = [u32::MAX; 3];
    for (depth, certificate) in path.iter().enumerate().rev() {
        let policies = &certificate.extensions.policies;
        let subject = &certificate.subject;
        if policies.has_critical_qualifier && !valid_ids.is_empty() {
            return Err(format!(
                "the certificate of {subject} has a critical policy with a qualifier, which Java refuses too"
            ));
        }
        let is_counted = depth == 0 || !certificate.is_self_issued();
        let mut own_ids: BTreeSet<&str> = policies.ids.iter().map(String::as_str).collect();
        let inherits_all = own_ids.remove(ANY_POLICY) && (until_no_any > 0 || !is_counted);
        own_ids.retain(|id| valid_ids.contains(id) || valid_ids.contains(ANY_POLICY));
        if inherits_all {
            own_ids.append(&mut valid_ids);
        }
        valid_ids = own_ids;
        if depth > 0 {
            let mappings = policies.mappings.iter();
            let mapped: Vec<&str> = mappings
                .filter(|(from, _)| until_no_mapping > 0 && valid_ids.contains(from.as_str()))
                .map(|(_, to)| to.as_str())
                .collect();
            valid_ids.retain(|id| policies.mappings.iter().all(|(from, _)| from != id));
            valid_ids.extend(mapped);
        }
        for (countdown, limit) in [
            (&mut until_required, policies.require_explicit),
            (&mut until_no_mapping, policies.inhibit_mapping),
            (&mut until_no_any, policies.inhibit_any),
        ] {
            *countdown = countdown.saturating_sub(is_counted.into()).min(limit.unwrap_or(u32::MAX));
        }
        if until_required == 0 && valid_ids.is_empty() {
            return Err(format!(
                "the chain requires a certificate policy, but none holds for the certificate of {subject}"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_covers_one_label() {
        for pattern in ["Kafka-1.example.com", "*.example.com", "kafka-*.example.com"] {
            assert!(matches_host(pattern, "kafka-1.example.com."), "{pattern}");
            for host in ["example.com", "a.kafka-1.example.com", "kafka-1.example.org"] {
                assert!(!matches_host(pattern, host), "{pattern} {host}");
            }
        }
        assert!(!matches_host("*", "localhost"));
        assert!(!matches_host("ab*ba.example.com", "aba.example.com"));
        assert!(!matches_host("kafka.*.com", "kafka.example.com"));
    }
}
