//! Verifies a server's certificate, and accepts the forms that Java accepts.
//!
//! rustls checks the chain of an ordinary certificate. It rejects four forms that are common on brokers:
//!
//! | Form | Check |
//! |---|---|
//! | The certificate itself is in the trust store | Its dates and its purpose |
//! | X.509 version 1, marked as an authority, or with the host only in its common name | [`Verifier::check_chain`] |
//!
//! The host name and the handshake's signature are checked for all forms.

use std::sync::Arc;

use jiff::Timestamp;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::verify_server_cert_signed_by_trust_anchor;
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key,
};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
};

use super::host_name::check_host;
use crate::client::keystore::certificate::Certificate;

/// The most authorities between a server's certificate and a trusted one.
const MAX_INTERMEDIATES: u32 = 6;

/// The reason why a server's certificate is refused, as a sentence for the user.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refusal(String);

fn refused(text: String) -> Error {
    CertificateError::Other(OtherError(Arc::new(Refusal(text)))).into()
}

#[derive(Debug)]
pub(super) struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    check_name: bool,
}

impl Verifier {
    /// Returns a verifier that trusts the readable ones of `trusted`, or `None` if there are none.
    pub(super) fn new(
        trusted: Vec<CertificateDer<'static>>,
        algorithms: WebPkiSupportedAlgorithms,
        check_name: bool,
    ) -> Option<Self> {
        // rustls lets every root sign, so a broker's own certificate must not become one.
        let is_authority = |it: &&CertificateDer<'_>| {
            Certificate::parse(it).is_some_and(|it| {
                let extensions = &it.extensions;
                !it.is_version_3
                    || extensions.authority.is_some() && extensions.may_sign_certificates()
            })
        };
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().filter(is_authority).cloned());
        (!readable(&trusted).is_empty()).then_some(Self {
            trusted,
            roots,
            algorithms,
            check_name,
        })
    }

    /// Checks that authorities among `sent` lead from `server` to a trusted certificate.
    ///
    /// A chain with name constraints or an unknown critical extension is refused, because these are not evaluated.
    fn check_chain(
        &self,
        server: &Certificate<'_>,
        sent: &[CertificateDer<'_>],
        now: Timestamp,
    ) -> Result<(), String> {
        let (trusted, sent) = (readable(&self.trusted), readable(sent));
        let mut current = server;
        for depth in 0..=MAX_INTERMEDIATES {
            check_extensions(current)?;
            let has_signed = |issuer: &&Certificate<'_>| {
                let usable = self.algorithms.all.iter().copied();
                let usable = usable
                    .filter(|it| it.signature_alg_id().as_ref() == current.signature_algorithm);
                issuer.subject == current.issuer
                    && is_signed_by(issuer, usable, current.signed, current.signature)
            };
            let may_issue = |issuer: &&Certificate<'_>| {
                let limit = issuer.extensions.authority;
                limit.is_some_and(|limit| depth <= limit)
                    && issuer.extensions.may_sign_certificates()
            };
            // A root of version 1 cannot say that it is an authority.
            let mut roots = trusted
                .iter()
                .filter(|it| may_issue(it) || !it.is_version_3);
            if let Some(root) = roots.find(has_signed) {
                return check_extensions(root);
            }
            let Some(issuer) = sent.iter().filter(may_issue).find(has_signed) else {
                break;
            };
            check_use(issuer, now)?;
            current = issuer;
        }
        Err(untrusted(server))
    }

    fn check_with_rustls(
        &self,
        server: &CertificateDer<'_>,
        sent: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let server = ParsedCertificate::try_from(server)?;
        verify_server_cert_signed_by_trust_anchor(
            &server,
            &self.roots,
            sent,
            now,
            self.algorithms.all,
        )
    }

    /// Checks that `server` can be checked at all. Otherwise a signature with SHA-1 would look like an unknown issuer.
    fn check_algorithm(&self, server: &Certificate<'_>) -> Result<(), String> {
        let mut all = self.algorithms.all.iter();
        if all.any(|it| it.signature_alg_id().as_ref() == server.signature_algorithm) {
            return Ok(());
        }
        Err(format!(
            "the certificate of {} is signed with an algorithm that krescue does not accept, such as SHA-1 or DSA. \
             Add this certificate itself to the trust store",
            server.subject
        ))
    }
}

fn readable<'a>(list: &'a [CertificateDer<'_>]) -> Vec<Certificate<'a>> {
    list.iter()
        .filter_map(|it| Certificate::parse(it))
        .collect()
}

fn parse<'a>(bytes: &'a CertificateDer<'_>) -> Result<Certificate<'a>, Error> {
    Certificate::parse(bytes).ok_or_else(|| CertificateError::BadEncoding.into())
}

fn is_signed_by(
    signer: &Certificate<'_>,
    algorithms: impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    algorithms
        .filter(|it| it.public_key_alg_id().as_ref() == signer.key_algorithm)
        .any(|it| it.verify_signature(signer.key, message, signature).is_ok())
}

fn untrusted(server: &Certificate<'_>) -> String {
    format!(
        "the certificate of {} is not trusted: no valid chain leads from its issuer ({}) to the trust store",
        server.subject, server.issuer
    )
}

/// Checks the dates and the purpose of a certificate.
fn check_use(certificate: &Certificate<'_>, now: Timestamp) -> Result<(), String> {
    let problem = if now > certificate.not_after {
        format!("expired at {}", certificate.not_after)
    } else if now < certificate.not_before {
        format!("is not valid before {}", certificate.not_before)
    } else if certificate.extensions.may_serve_tls() {
        return Ok(());
    } else {
        "is not for servers: its extended key usage lacks serverAuth".to_owned()
    };
    Err(format!(
        "the certificate of {} {problem}",
        certificate.subject
    ))
}

fn check_extensions(certificate: &Certificate<'_>) -> Result<(), String> {
    certificate.extensions.unevaluated.as_ref().map_or(Ok(()), |id| {
        Err(format!(
            "the certificate of {} has the extension {id}, which krescue cannot check for this chain. \
             Add the server's own certificate to the trust store",
            certificate.subject
        ))
    })
}

impl ServerCertVerifier for Verifier {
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
        check_use(&server, time).map_err(refused)?;
        if !self
            .trusted
            .iter()
            .any(|it| it.as_ref() == end_entity.as_ref())
        {
            self.check_algorithm(&server).map_err(refused)?;
            // rustls applies name constraints only to alternative names, so it must not vouch for a common name.
            let uses_common_name = self.check_name
                && matches!(server_name, ServerName::DnsName(_))
                && server.extensions.dns_names.is_empty();
            if uses_common_name || !server.is_version_3 || server.extensions.authority.is_some() {
                self.check_chain(&server, intermediates, time)
                    .map_err(refused)?;
            } else {
                let checked = self.check_with_rustls(end_entity, intermediates, now);
                checked.map_err(|error| match error {
                    Error::InvalidCertificate(
                        CertificateError::UnknownIssuer | CertificateError::BadSignature,
                    ) => refused(untrusted(&server)),
                    other => self
                        .check_chain(&server, intermediates, time)
                        .err()
                        .map_or(other, refused),
                })?;
            }
        }
        if self.check_name {
            check_host(&server, &server_name.to_str()).map_err(refused)?;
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
        if is_signed_by(
            &parse(certificate)?,
            algorithms,
            message,
            signed.signature(),
        ) {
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
