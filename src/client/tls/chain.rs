//! Finds and validates a path from a server's certificate to the trust store (RFC 5280, section 6), as Java does.
//!
//! A path is found by names and signatures alone, and validated when it is complete. So a refusal names the fault of a
//! path that does lead to the trust store. `tests/golden/tls/java.tsv` has Java's answers.

use jiff::Timestamp;
use tokio_rustls::rustls::pki_types::{SignatureVerificationAlgorithm, alg_id};

use super::name_constraints::check_names;
use super::policies::check_policies;
use crate::client::keystore::certificate::Certificate;

/// The most certificates of a path, without the trusted one. Java has the same limit.
const MAX_PATH_LEN: usize = 10;
/// The most issuers that are tried. Certificates that sign each other give a huge number of paths.
const MAX_TRIES: u32 = 100;
/// The length of an RSA modulus of 2048 bits, in bytes.
const MIN_RSA_KEY_LEN: usize = 256;

type Algorithm = &'static dyn SignatureVerificationAlgorithm;

/// Checks that authorities among `sent`, in any order, lead from `server` to one of `trusted`.
pub(in crate::client) fn check_chain(
    server: &Certificate<'_>,
    sent: &[Certificate<'_>],
    trusted: &[Certificate<'_>],
    algorithms: &[Algorithm],
    now: Timestamp,
) -> Result<(), String> {
    let mut search = Search { sent, trusted, algorithms, now, tries: 0, first_fault: None };
    if search.completes(&[server]) {
        return check_server(server);
    }
    Err(search.first_fault.unwrap_or_else(|| {
        format!(
            "the certificate of {} is not trusted: no valid chain leads from its issuer ({}) to the trust store",
            server.subject, server.issuer
        )
    }))
}

struct Search<'a> {
    sent: &'a [Certificate<'a>],
    trusted: &'a [Certificate<'a>],
    algorithms: &'a [Algorithm],
    now: Timestamp,
    tries: u32,
    first_fault: Option<String>,
}

impl<'a> Search<'a> {
    /// Returns whether `path`, which starts with the server's certificate, is the start of a valid one.
    fn completes(&mut self, path: &[&'a Certificate<'a>]) -> bool {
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
            path.iter().all(|certificate| certificate.signed != issuer.signed)
                && self.may_have_signed(issuer, last)
                && self.completes(&[path, &[issuer]].concat())
        })
    }

    /// Returns whether the signature is valid, or cannot be checked. [`Self::validate`] refuses the second case.
    fn may_have_signed(&mut self, issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> bool {
        if self.tries == MAX_TRIES || issuer.subject != certificate.issuer {
            return false;
        }
        self.tries += 1;
        let signed = certificate.signed;
        let signature = certificate.signature;
        is_signed_by(issuer, self.algorithms_of(certificate), signed, signature)
            || self.check_algorithm(issuer, certificate).is_err()
    }

    fn algorithms_of(&self, certificate: &Certificate<'_>) -> impl Iterator<Item = Algorithm> {
        let all = self.algorithms.iter().copied();
        all.filter(|algorithm| algorithm.signature_alg_id().as_ref() == certificate.signature_algorithm)
    }

    /// Checks that krescue can verify the signature of `issuer` on `certificate`.
    fn check_algorithm(&self, issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
        let is_known_key = |algorithm: &Algorithm| algorithm.public_key_alg_id().as_ref() == issuer.key_algorithm;
        let is_rsa = issuer.key_algorithm == alg_id::RSA_ENCRYPTION.as_ref();
        let means = if certificate.signature_algorithm == alg_id::ECDSA_SHA512.as_ref() {
            "ECDSA and SHA-512"
        } else if self.algorithms_of(certificate).next().is_none() {
            "an algorithm such as SHA-1, SHA-224, DSA, Ed448 or a rare variant of RSA-PSS"
        } else if !self.algorithms.iter().any(is_known_key) {
            "a key other than RSA, P-256, P-384 and Ed25519"
        } else if is_rsa && issuer.key.len() < MIN_RSA_KEY_LEN {
            "an RSA key below 2048 bits"
        } else {
            return Ok(());
        };
        Err(format!(
            "the certificate of {} is signed with {means}, which krescue does not support. \
             Add this certificate itself to the trust store",
            certificate.subject
        ))
    }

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
            check_limits(certificate, &below)?;
            // The certificate for an authority's new key does not lengthen the path, and needs no permitted name.
            if below.is_empty() || !certificate.is_self_issued() {
                below.push(certificate);
            }
        }
        // Java ignores all limits of a trusted certificate. But its name constraints are why it may be trusted at all.
        path.first().map_or(Ok(()), |server| check_names(root, server))?;
        check_policies(path)
    }
}

pub(super) fn is_signed_by(
    signer: &Certificate<'_>,
    algorithms: impl Iterator<Item = Algorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    algorithms
        .filter(|algorithm| algorithm.public_key_alg_id().as_ref() == signer.key_algorithm)
        .any(|algorithm| algorithm.verify_signature(signer.key, message, signature).is_ok())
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

fn check_server(server: &Certificate<'_>) -> Result<(), String> {
    // In every key exchange of rustls, the server signs.
    if !server.extensions.may_sign_handshakes() {
        fault(server, "is not for TLS: its key usage lacks digitalSignature")
    } else if !server.extensions.has_server_type() {
        fault(server, "is not for servers: its Netscape certificate type lacks server")
    } else {
        Ok(())
    }
}

fn check_issuer(issuer: &Certificate<'_>, certificate: &Certificate<'_>) -> Result<(), String> {
    let problem = if !issuer.is_version_3 || issuer.extensions.authority.is_none() {
        "is not a certificate authority"
    } else if !issuer.extensions.may_sign_certificates() {
        "has a key usage without keyCertSign"
    } else {
        return Ok(());
    };
    fault(certificate, &format!("is not trusted: its issuer ({}) {problem}", issuer.subject))
}

fn check_extensions(certificate: &Certificate<'_>) -> Result<(), String> {
    if let Some(id) = &certificate.extensions.unevaluated {
        let problem = format!("has the extension {id}, which krescue can neither check nor ignore");
        fault(certificate, &problem)
    } else if certificate.extensions.may_serve_tls() {
        Ok(())
    } else {
        // Unlike in Java, this holds for authorities too, so one that issues client certificates cannot vouch for a broker.
        fault(certificate, "is not for servers: its extended key usage lacks serverAuth")
    }
}

/// Checks the path length and the name constraints of `authority`. `below` starts with the server's certificate.
fn check_limits(authority: &Certificate<'_>, below: &[&Certificate<'_>]) -> Result<(), String> {
    let count = u32::try_from(below.len().saturating_sub(1)).unwrap_or(u32::MAX);
    if let Some(limit) = authority.extensions.authority.filter(|limit| count > *limit) {
        let problem = format!("has a path length of {limit}, but the number of authorities below it is {count}");
        return fault(authority, &problem);
    }
    below.iter().try_for_each(|certificate| check_names(authority, certificate))
}
