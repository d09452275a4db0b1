//! Reads the `sasl.*` keys and finds the JAAS configuration.

use std::path::Path;

use super::Authenticator;
use super::kerberos::Kerberos;
use super::oauth::OAuth;
use crate::client::config::{Mechanism, Sasl};
use crate::client::error::ClientError;
use crate::client::jaas::{Login, LoginModule};
use crate::client::keys::{Keys, SettingsOwner, shown};

const MECHANISM: &str = "sasl.mechanism";
const INLINE: &str = "sasl.jaas.config";
const FILE: &str = "-Djava.security.auth.login.config";
/// The next step for a login that only a Java plug-in can perform.
pub(super) const USE_KAFKAS_TOOLS: &str = "Use another listener, or Kafka's own tools with the same file: \
     kafka-topics.sh --bootstrap-server HOST:PORT --command-config FILE --describe --under-replicated-partitions";

/// The client's login module, and the setting that it comes from.
pub(super) struct Jaas<'a> {
    pub(super) module: LoginModule,
    keys: Keys<'a>,
    /// The JAAS file, unless the module is in `sasl.jaas.config`.
    file: Option<&'a str>,
}

impl<'a> Jaas<'a> {
    /// Finds the module of the mechanism whose class contains `class`.
    fn find(keys: Keys<'a>, class: &str) -> Result<Self, ClientError> {
        if let Some(text) = keys.text(INLINE) {
            let module = LoginModule::parse(text).map_err(|cause| keys.invalid(INLINE, cause))?;
            let file = None;
            return Ok(Self { module, keys, file });
        }
        let Some(file) = keys.text(FILE) else {
            let missing = if keys.1.is_broker() {
                "is not set for this listener and mechanism, and no JAAS file of the broker is known. Name it"
            } else {
                "is not set. Add it, or name a JAAS file"
            };
            let cause = format!("{missing}: export KAFKA_OPTS={FILE}=FILE");
            return Err(keys.invalid(INLINE, cause));
        };
        // A second `=` tells Java to use only this file, and the path may be a URL.
        let file = file.trim_start_matches('=').trim_start_matches("file:");
        let bytes = keys.1.read_file(Path::new(file)).map_err(|cause| keys.invalid(FILE, cause))?;
        let read = || {
            let mut module = module_in_file(&String::from_utf8_lossy(&bytes), class, keys.1)?;
            module.expand(|name| keys.text(&format!("-D{name}")))?;
            Ok::<_, String>(module)
        };
        let file = Some(file);
        let module = read().map_err(|cause| invalid(keys, file, &cause))?;
        Ok(Self { module, keys, file })
    }

    pub(super) fn options(&self) -> Keys<'_> {
        Keys(&self.module.options, self.keys.1)
    }

    pub(super) fn invalid(&self, cause: &str) -> ClientError {
        invalid(self.keys, self.file, cause)
    }
}

/// Chooses among the sections and modules of a JAAS file.
fn module_in_file(text: &str, class: &str, owner: &SettingsOwner) -> Result<LoginModule, String> {
    let mut modules = match owner {
        SettingsOwner::Operator => LoginModule::parse_file(text, &["KafkaClient"])?,
        SettingsOwner::Broker { listener, .. } => {
            let own = format!("{}.KafkaServer", listener.to_ascii_lowercase());
            LoginModule::parse_file(text, &[&own, "KafkaServer"])?
        }
    };
    // A broker's section has a module for each mechanism. It sends the first user name, whichever module has it.
    let takes_first_user = owner.is_broker() && matches!(class, "Plain" | "Scram");
    let index = modules.iter().position(|module| {
        if takes_first_user { module.options.get("username").is_some() } else { module.class.contains(class) }
    });
    Ok(modules.swap_remove(index.unwrap_or(0)))
}

fn invalid(keys: Keys<'_>, file: Option<&str>, cause: &str) -> ClientError {
    match file {
        Some(file) => keys.invalid(&format!("JAAS file {}", shown(file)), cause),
        None => keys.invalid(INLINE, cause),
    }
}

impl Authenticator {
    /// Reads the SASL settings among `keys`.
    pub(in crate::client) fn read(keys: Keys<'_>) -> Result<Self, ClientError> {
        let (mechanism, class) = match keys.text(MECHANISM).unwrap_or("GSSAPI") {
            "PLAIN" => (Mechanism::Plain, "Plain"),
            "SCRAM-SHA-256" => (Mechanism::ScramSha256, "Scram"),
            "SCRAM-SHA-512" => (Mechanism::ScramSha512, "Scram"),
            "GSSAPI" => {
                return Kerberos::read(keys, &Jaas::find(keys, "Krb5")?).map(Self::Kerberos);
            }
            "OAUTHBEARER" => {
                let oauth = OAuth::read(keys, &Jaas::find(keys, "OAuth")?)?;
                return Ok(Self::OAuth(Box::new(oauth)));
            }
            _ => {
                let expected =
                    format!("PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI. {USE_KAFKAS_TOOLS}");
                return Err(keys.unexpected(MECHANISM, &expected));
            }
        };
        let jaas = Jaas::find(keys, class)?;
        let login = Login::of(&jaas.module).map_err(|cause| jaas.invalid(&cause))?;
        Ok(Self::Password(Sasl { mechanism, login }))
    }
}
