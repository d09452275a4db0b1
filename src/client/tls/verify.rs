//! Verifies a server's certificate, its host name and the handshake's signature.
//!
//! The verifier of rustls is made for public websites. It refuses much that is common on brokers and that Java accepts,
//! and it ignores key usage. So [`super::chain`] takes its place.

use std::sync::Arc;

use jiff::Timestamp;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, SignatureScheme};

use super::chain::{check_chain, check_dates, is_signed_by};
use super::host_name::check_host;
use crate::client::keystore::certificate::Certificate;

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
        (!readable(&trusted).is_empty()).then_some(Self { trusted, algorithms, check_name })
    }
}

fn readable<'a>(list: &'a [CertificateDer<'_>]) -> Vec<Certificate<'a>> {
    list.iter().filter_map(|bytes| Certificate::parse(bytes)).collect()
}

fn parse<'a>(bytes: &'a CertificateDer<'_>) -> Result<Certificate<'a>, Error> {
    Certificate::parse(bytes).ok_or_else(|| CertificateError::BadEncoding.into())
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
        check_dates(&server, time).map_err(refused)?;
        // As in Java, a certificate that is itself in the trust store needs no chain, and may have any purpose.
        if !self.trusted.contains(end_entity) {
            let trusted = readable(&self.trusted);
            let sent = readable(intermediates);
            check_chain(&server, &sent, &trusted, self.algorithms.all, time).map_err(refused)?;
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
