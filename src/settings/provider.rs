//! Kafka's config providers, which replace `${NAME:PATH:KEY}` and `${NAME:KEY}` in a value.

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

use super::input::read_existing;
use super::{SettingSource, SettingsError};
use crate::format::properties::Properties;

const FILE: &str = "org.apache.kafka.common.config.provider.FileConfigProvider";
const DIRECTORY: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
const ENVIRONMENT: [&str; 2] =
    ["org.apache.kafka.common.config.provider.EnvVarConfigProvider", "io.strimzi.kafka.EnvVarConfigProvider"];

#[derive(Debug, thiserror::Error)]
pub(super) enum PlaceholderError {
    #[error("is not declared. List it in config.providers, and set its class")]
    Undeclared,
    #[error("is of the Java class {0}, which krescue cannot run")]
    Plugin(String),
    #[error("cannot read {0}, which does not exist")]
    MissingFile(String),
    #[error("has no key {key} in {path}")]
    MissingKey { path: String, key: String },
    /// The value exists or may exist, but not for krescue.
    #[error("{0}")]
    OutOfReach(String),
}

/// Returns this host's path of a path that a broker names. They differ for a broker in a container.
pub(crate) type OnHost<'a> = &'a dyn Fn(&Path) -> PathBuf;

/// Reads a file by the path that a configuration has for it. Returns `None` if there is no such file.
type ReadFile<'a> = &'a dyn Fn(&Path) -> Result<Option<Vec<u8>>, PlaceholderError>;

/// The providers of one configuration.
#[derive(Clone, Copy)]
pub(super) struct Providers<'a> {
    /// Returns another setting of the configuration.
    pub(super) setting: &'a dyn Fn(&str) -> Option<String>,
    pub(super) variable: &'a dyn Fn(&str) -> Option<String>,
    /// The directory that relative paths start from, if it is known.
    pub(super) cwd: Option<&'a Path>,
    pub(super) read: ReadFile<'a>,
}

/// Returns a variable of krescue's own environment.
pub(crate) fn own_variable(name: &str) -> Option<String> {
    std::env::vars_os().find(|(key, _)| key == name)?.1.into_string().ok()
}

/// Replaces each placeholder by what `look_up` returns for its provider's name and the rest. With `None` it stays.
pub(super) fn replace<E>(value: &str, look_up: impl Fn(&str, &str) -> Result<Option<String>, E>) -> Result<String, E> {
    let mut resolved = String::new();
    let mut rest = value;
    while let Some((before, opened)) = rest.split_once("${")
        && let Some((placeholder, after)) = opened.split_once('}')
    {
        let found = match placeholder.split_once(':') {
            Some((name, address)) => look_up(name, address)?,
            None => None,
        };
        resolved.push_str(before);
        resolved.push_str(&found.unwrap_or_else(|| format!("${{{placeholder}}}")));
        rest = after;
    }
    Ok(resolved + rest)
}

impl Providers<'_> {
    /// Returns `value`, which `origin` gives to `key`, with all placeholders replaced.
    ///
    /// Kafka keeps a placeholder that has no value. Here that is an error, so that it is never used as a password.
    pub(super) fn resolve(self, key: &str, value: &str, origin: &SettingSource) -> Result<String, SettingsError> {
        let is_name = |name: &str| {
            !name.is_empty()
                && name.chars().all(|character| character.is_ascii_alphanumeric() || "._-".contains(character))
        };
        replace(value, |name, address| match self.look_up(name, address) {
            Ok(found) => Ok(Some(found)),
            // A password may contain such characters by chance.
            Err(PlaceholderError::Undeclared) if !is_name(name) => Ok(None),
            Err(cause) => Err(SettingsError::Value {
                key: key.to_owned(),
                value: format!("${{{name}:...}}"),
                origin: Box::new(origin.clone()),
                cause: format!("the config provider \"{name}\" {cause}"),
            }),
        })
    }

    /// Asks the provider `name` for `address`, which is `PATH:KEY` or `KEY`.
    pub(super) fn look_up(self, name: &str, address: &str) -> Result<String, PlaceholderError> {
        let own = |suffix: &str| (self.setting)(&format!("config.providers.{name}.{suffix}"));
        // Kafka does not trim the names.
        let declared = (self.setting)("config.providers").unwrap_or_default();
        let class = own("class").ok_or(PlaceholderError::Undeclared)?;
        if !declared.split(',').any(|provider| provider == name) {
            return Err(PlaceholderError::Undeclared);
        }
        let class = class.trim();
        if ENVIRONMENT.contains(&class) {
            return self.variable(address, own("param.allowlist.pattern"));
        }
        if ![FILE, DIRECTORY].contains(&class) {
            return Err(PlaceholderError::Plugin(class.to_owned()));
        }
        let (written, key) = address.split_once(':').unwrap_or(("", address));
        let path = Path::new(written);
        if own("param.allowed.paths").is_some_and(|list| !is_allowed(path, &list)) {
            let cause = format!("may not read {written}, which is not in its allowed.paths");
            return Err(PlaceholderError::OutOfReach(cause));
        }
        let path = match self.cwd {
            _ if written.is_empty() => return Err(PlaceholderError::OutOfReach("needs PATH:KEY".to_owned())),
            _ if path.is_absolute() => path.to_owned(),
            Some(cwd) => cwd.join(path),
            None => return Err(PlaceholderError::OutOfReach(format!("has the relative path {written}"))),
        };
        let found = if class == FILE {
            let bytes = (self.read)(&path)?.ok_or_else(|| PlaceholderError::MissingFile(written.to_owned()))?;
            let properties = parse_utf8(&bytes).ok_or_else(|| {
                PlaceholderError::OutOfReach(format!("cannot read {written}, which is not a valid properties file"))
            })?;
            properties.get(key).map(str::to_owned)
        } else if key.contains('/') {
            None
        } else {
            (self.read)(&path.join(key))?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        };
        found.ok_or_else(|| PlaceholderError::MissingKey { path: written.to_owned(), key: key.to_owned() })
    }

    fn variable(self, name: &str, allowlist: Option<String>) -> Result<String, PlaceholderError> {
        let allows = |pattern: String| {
            let whole = crate::format::java::whole_match(&pattern);
            whole.is_ok_and(|whole| whole.is_match(name).unwrap_or(false))
        };
        // What follows a second colon is not a name. It may be a default password.
        let cause = if name.contains(':') {
            "takes only the name of a variable, without a path or a default".to_owned()
        } else if !allowlist.is_none_or(allows) {
            format!("may not read {name}, which its allowlist.pattern excludes")
        } else if let Some(value) = (self.variable)(name) {
            return Ok(value);
        } else {
            format!("needs the environment variable {name}, which is not set")
        };
        Err(PlaceholderError::OutOfReach(cause))
    }
}

fn is_allowed(path: &Path, list: &str) -> bool {
    let mut allowed = list.split(',').map(str::trim).filter(|dir| !dir.is_empty());
    let climbs = path.components().any(|part| part == Component::ParentDir);
    list.is_empty() || !climbs && allowed.any(|root| path.starts_with(root))
}

/// Parses the file of a provider. Kafka reads it as UTF-8, unlike the configuration itself.
fn parse_utf8(bytes: &[u8]) -> Option<Properties> {
    let mut escaped = Vec::new();
    for unit in std::str::from_utf8(bytes).ok()?.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) => escaped.push(byte),
            Err(_) => escaped.extend(format!("\\u{unit:04x}").bytes()),
        }
    }
    Properties::parse(&escaped).ok()
}

/// Reads a regular file; `None` if there is none. A pipe is not opened, because that would block or use up its content.
pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>, PlaceholderError> {
    let cause = if path.exists() && !path.is_file() {
        "not a regular file".to_owned()
    } else {
        match read_existing(path) {
            Ok(bytes) => return Ok(Some(bytes)),
            Err(SettingsError::Read { source, .. }) if source.kind() == ErrorKind::NotFound => return Ok(None),
            Err(SettingsError::Read { source, .. }) => source.to_string(),
            Err(error) => error.to_string(),
        }
    };
    Err(PlaceholderError::OutOfReach(format!("cannot read {}: {cause}", path.display())))
}
