//! The GSSAPI mechanism (RFC 4752), with the options of Java's `Krb5LoginModule`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use super::gssapi::{GssContext, Keytab, TicketSource};
use super::service_principal::service_principal;
use super::{JaasEntry, SaslExchange, USE_KAFKAS_TOOLS};
use crate::client::error::ClientError;
use crate::client::keys::{ClientSettings, safe_excerpt};

const SERVICE_NAME: &str = "sasl.kerberos.service.name";
/// The client's choice after authentication: no security layer, and therefore no buffer size.
const NO_SECURITY_LAYER: [u8; 4] = [1, 0, 0, 0];
/// The shortest wait for the KDC. The library tries the next KDC or TCP only after several seconds.
const MIN_KDC_TIMEOUT: Duration = Duration::from_secs(10);

/// The library's messages for a key that the KDC does not accept.
const WRONG_KEY_MESSAGES: [&str; 2] = ["Preauthentication failed", "Password incorrect"];

/// A principal, the path of its keytab, and the time of that file's last change.
type KeytabVersion = (String, String, SystemTime);

/// The keytabs that the KDC has rejected, with its message. They are not tried again, because a KDC may lock an account
/// after a few failures.
static REJECTED_KEYTABS: Mutex<BTreeMap<KeytabVersion, String>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
pub(in crate::client) struct Kerberos {
    service: String,
    principal: Option<String>,
    /// The places that may give a ticket, in the order in which Java tries them.
    sources: Vec<TicketSource>,
}

impl Kerberos {
    /// Reads the options. `settings.owner` is the operator, or a broker whose own login krescue uses. A broker's keytab
    /// is kept open, because the GSSAPI library would open its path with krescue's rights and outside its container.
    pub(super) fn read(settings: ClientSettings<'_>, jaas: &JaasEntry<'_>) -> Result<Self, ClientError> {
        if !jaas.module.class.ends_with("Krb5LoginModule") {
            return Err(jaas.config_error(&format!(
                "GSSAPI, the default of sasl.mechanism, needs the Krb5LoginModule. Set sasl.mechanism to match this \
                 login module. {USE_KAFKAS_TOOLS}"
            )));
        }
        let options = jaas.options();
        let service = options.text("serviceName").or_else(|| settings.text(SERVICE_NAME));
        let hint = "is not set. Set it to the first part of the brokers' principal, such as kafka";
        let service = service.ok_or_else(|| settings.config_error(SERVICE_NAME, hint))?;
        let file = |option| options.text(option).map(|path| path.trim_start_matches("file:").to_owned());
        let mut sources = Vec::new();
        // A broker's ticket cache is skipped: the library would find the tickets of the user who runs krescue.
        if options.is_true("useTicketCache") && !settings.owner.is_broker() {
            sources.push(TicketSource::Cache(file("ticketCache")));
        }
        let principal = options.text("principal").map(str::to_owned);
        if options.is_true("useKeyTab") {
            if principal.is_none() {
                return Err(jaas.config_error("useKeyTab=true needs the principal option"));
            }
            let keytab = file("keyTab").unwrap_or_else(|| "/etc/krb5.keytab".to_owned());
            let open_file = match settings.owner.open_file(Path::new(&keytab)) {
                Err(cause) if sources.is_empty() => return Err(jaas.config_error(&format!("keyTab: {cause}"))),
                Ok(file) if settings.owner.is_broker() => Some(Arc::new(file)),
                _ => None,
            };
            sources.push(TicketSource::Keytab(Keytab { configured_path: keytab, open_file }));
        }
        if sources.is_empty() && settings.owner.is_broker() {
            return Err(
                jaas.config_error("the broker has no keytab, and krescue does not use another user's ticket cache")
            );
        }
        if sources.is_empty() {
            return Err(jaas.config_error("set useKeyTab=true, or run kinit and set useTicketCache=true"));
        }
        Ok(Self { service: service.to_owned(), principal, sources })
    }

    pub(super) fn user(&self) -> &str {
        self.principal.as_deref().unwrap_or("the principal of the ticket cache")
    }

    pub(super) async fn log_in(&self, exchange: &mut SaslExchange<'_>) -> Result<(), ClientError> {
        let host = exchange.connection.address.host.clone();
        let limit = exchange.connection.timeout.max(MIN_KDC_TIMEOUT);
        let started = self.clone().get_ticket_in_thread(host, limit).await;
        let (mut context, mut token) = started.map_err(|cause| exchange.login_error(cause))?;
        while !context.is_established() {
            let answer = exchange.send(token).await?;
            token = context.next_token(&answer).map_err(|cause| exchange.login_error(cause))?;
        }
        let offer = exchange.send(token).await?;
        let offer = context.verify(&offer).map_err(|cause| exchange.login_error(cause))?;
        // The offer is a bit mask of security layers, in which 1 stands for none, and a buffer size of three bytes.
        if !matches!(offer.as_slice(), [layers, _, _, _] if layers & 1 != 0) {
            return Err(exchange.login_error("the broker requires a SASL security layer"));
        }
        let choice = context.sign(&NO_SECURITY_LAYER);
        let choice = choice.map_err(|cause| exchange.login_error(cause))?;
        exchange.send(choice).await.map(drop)
    }

    /// Runs [`Self::get_ticket`] on a thread of its own, because the library blocks while it waits for the KDC. A
    /// runtime would wait for one of its own blocking tasks when it is dropped.
    async fn get_ticket_in_thread(self, host: String, limit: Duration) -> Result<(GssContext, Vec<u8>), String> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        std::thread::Builder::new()
            .name("kerberos".to_owned())
            .spawn(move || drop(sender.send(self.get_ticket(&host))))
            .map_err(|error| format!("cannot start a thread: {error}"))?;
        let answer = tokio::time::timeout(limit, receiver).await;
        let answer = answer.map_err(|_| format!("the KDC did not answer within {} s", limit.as_secs()))?;
        answer.map_err(|_| "the Kerberos thread ended without a result".to_owned())?
    }

    /// Identifies the present content of `source`, if it is a keytab.
    fn keytab_version(&self, source: &TicketSource) -> Option<KeytabVersion> {
        let TicketSource::Keytab(keytab) = source else {
            return None;
        };
        let modified = Path::new(&keytab.path()).metadata().ok()?.modified().ok()?;
        Some((self.principal.clone()?, keytab.configured_path.clone(), modified))
    }

    /// Gets a ticket for the broker on `host`, and returns the context with its first token.
    fn get_ticket(&self, host: &str) -> Result<(GssContext, Vec<u8>), String> {
        let target = service_principal(&self.service, host)?;
        // Logins to several brokers share one ticket cache, which only one of them may initialize. So they take turns.
        let mut rejected = REJECTED_KEYTABS.lock().unwrap_or_else(PoisonError::into_inner);
        let mut causes = Vec::new();
        for source in &self.sources {
            let version = self.keytab_version(source);
            let started = match version.as_ref().and_then(|version| rejected.get(version)) {
                Some(cause) => Err(cause.clone()),
                None => GssContext::new(source, self.principal.as_deref(), &target)
                    .and_then(|mut context| context.next_token(&[]).map(|token| (context, token))),
            };
            if let (Some(version), Err(cause)) = (version, &started)
                && WRONG_KEY_MESSAGES.iter().any(|message| cause.contains(message))
            {
                rejected.insert(version, cause.clone());
            }
            let origin = match source {
                TicketSource::Cache(_) => "the ticket cache".to_owned(),
                TicketSource::Keytab(keytab) => format!("the keytab {}", safe_excerpt(&keytab.configured_path)),
            };
            match started {
                Ok(started) => return Ok(started),
                // The library speaks of a cache when it finds no key to fill one.
                Err(cause) if matches!(source, TicketSource::Keytab(_)) && cause.contains("cache") => {
                    causes.push(format!("with {origin}: the file has no key of this principal ({cause})"));
                }
                Err(cause) => causes.push(format!("with {origin}: {cause}")),
            }
        }
        let user = self.principal.as_deref().map(safe_excerpt);
        let user = user.map_or_default(|name| format!(" as {name}"));
        Err(format!("cannot get a ticket for {}{user} {}", safe_excerpt(&target), causes.join("; ")))
    }
}
