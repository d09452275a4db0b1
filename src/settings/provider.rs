//! Kafka's config providers, which replace `${NAME:PATH:KEY}` and `${NAME:KEY}` in a value.

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

use super::input::read_required_file;
use super::{SettingSource, SettingsError};
use crate::format::properties::Properties;

const FILE_PROVIDER: &str = "org.apache.kafka.common.config.provider.FileConfigProvider";
const DIRECTORY_PROVIDER: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
const ENVIRONMENT_PROVIDERS: [&str; 2] =
    ["org.apache.kafka.common.config.provider.EnvVarConfigProvider", "io.strimzi.kafka.EnvVarConfigProvider"];

/// Why a placeholder has no value. Each message follows the words `the config provider "NAME"`.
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
    Unavailable(String),
}

/// Translates a path that a broker names into this host's path. They differ for a broker in a container.
pub(crate) type HostPathFn<'a> = &'a dyn Fn(&Path) -> PathBuf;

/// Reads a file by the path that a configuration has for it. Returns `None` if there is no such file.
type ReadFile<'a> = &'a dyn Fn(&Path) -> Result<Option<Vec<u8>>, PlaceholderError>;

/// The providers of one configuration.
#[derive(Clone, Copy)]
pub(super) struct ConfigProviders<'a> {
    /// Returns another setting of the configuration.
    pub(super) get_setting: &'a dyn Fn(&str) -> Option<String>,
    pub(super) get_variable: &'a dyn Fn(&str) -> Option<String>,
    /// The directory that relative paths start from, if it is known.
    pub(super) cwd: Option<&'a Path>,
    pub(super) read_file: ReadFile<'a>,
}

pub(crate) fn own_env_variable(name: &str) -> Option<String> {
    std::env::vars_os().find(|(key, _)| key == name)?.1.into_string().ok()
}

/// Replaces each placeholder by what `look_up` returns for its provider's name and the rest. With `None` it stays.
pub(super) fn replace_placeholders<E>(
    value: &str,
    look_up: impl Fn(&str, &str) -> Result<Option<String>, E>,
) -> Result<String, E> {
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

impl ConfigProviders<'_> {
    /// Returns `value`, which `origin` gives to `key`, with all placeholders replaced.
    ///
    /// Kafka keeps a placeholder that has no value. Here that is an error, so that it is never used as a password.
    pub(super) fn resolve(self, key: &str, value: &str, origin: &SettingSource) -> Result<String, SettingsError> {
        let is_name = |name: &str| {
            !name.is_empty()
                && name.chars().all(|character| character.is_ascii_alphanumeric() || "._-".contains(character))
        };
        replace_placeholders(value, |name, address| match self.look_up(name, address) {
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
        let provider_setting = |suffix: &str| (self.get_setting)(&format!("config.providers.{name}.{suffix}"));
        // Kafka does not trim the names.
        let declared = (self.get_setting)("config.providers").unwrap_or_default();
        let class = provider_setting("class").ok_or(PlaceholderError::Undeclared)?;
        if !declared.split(',').any(|provider| provider == name) {
            return Err(PlaceholderError::Undeclared);
        }
        let class = class.trim();
        if ENVIRONMENT_PROVIDERS.contains(&class) {
            return self.look_up_variable(address, provider_setting("param.allowlist.pattern"));
        }
        if ![FILE_PROVIDER, DIRECTORY_PROVIDER].contains(&class) {
            return Err(PlaceholderError::Plugin(class.to_owned()));
        }
        // The file provider reads `KEY` from the properties file `PATH`. The directory provider reads `PATH/KEY`.
        let (path_text, key) = address.split_once(':').unwrap_or(("", address));
        let path = Path::new(path_text);
        if provider_setting("param.allowed.paths").is_some_and(|list| !is_allowed(path, &list)) {
            let cause = format!("may not read {path_text}, which is not in its allowed.paths");
            return Err(PlaceholderError::Unavailable(cause));
        }
        if path_text.is_empty() {
            return Err(PlaceholderError::Unavailable("needs PATH:KEY".to_owned()));
        }
        let cwd_unknown = || PlaceholderError::Unavailable(format!("has the relative path {path_text}"));
        let path = if path.is_absolute() { path.to_owned() } else { self.cwd.ok_or_else(cwd_unknown)?.join(path) };
        let found = if class == FILE_PROVIDER {
            let bytes = (self.read_file)(&path)?.ok_or_else(|| PlaceholderError::MissingFile(path_text.to_owned()))?;
            let properties = parse_utf8(&bytes).ok_or_else(|| {
                PlaceholderError::Unavailable(format!("cannot read {path_text}, which is not a valid properties file"))
            })?;
            properties.get(key).map(str::to_owned)
        } else if key.contains('/') {
            None
        } else {
            (self.read_file)(&path.join(key))?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        };
        found.ok_or_else(|| PlaceholderError::MissingKey { path: path_text.to_owned(), key: key.to_owned() })
    }

    fn look_up_variable(self, name: &str, allowlist: Option<String>) -> Result<String, PlaceholderError> {
        let allows = |pattern: String| {
            let regex = crate::format::java::whole_match_regex(&pattern);
            regex.is_ok_and(|regex| regex.is_match(name).unwrap_or(false))
        };
        // What follows a second colon is not a name. It may be a default password.
        let cause = if name.contains(':') {
            "takes only the name of a variable, without a path or a default".to_owned()
        } else if !allowlist.is_none_or(allows) {
            format!("may not read {name}, which its allowlist.pattern excludes")
        } else if let Some(value) = (self.get_variable)(name) {
            return Ok(value);
        } else {
            format!("needs the environment variable {name}, which is not set")
        };
        Err(PlaceholderError::Unavailable(cause))
    }
}

fn is_allowed(path: &Path, allowed_paths: &str) -> bool {
    let mut allowed = allowed_paths.split(',').map(str::trim).filter(|dir| !dir.is_empty());
    let has_parent_step = path.components().any(|part| part == Component::ParentDir);
    allowed_paths.is_empty() || !has_parent_step && allowed.any(|root| path.starts_with(root))
}

/// Parses the file of a provider. Kafka reads it as UTF-8, so it is first rewritten as Latin-1 with `\u` escapes.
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
pub(super) fn read_regular_file(path: &Path) -> Result<Option<Vec<u8>>, PlaceholderError> {
    let cause = if path.exists() && !path.is_file() {
        "not a regular file".to_owned()
    } else {
        match read_required_file(path) {
            Ok(bytes) => return Ok(Some(bytes)),
            Err(SettingsError::Read { source, .. }) if source.kind() == ErrorKind::NotFound => return Ok(None),
            Err(SettingsError::Read { source, .. }) => source.to_string(),
            Err(error) => error.to_string(),
        }
    };
    Err(PlaceholderError::Unavailable(format!("cannot read {}: {cause}", path.display())))
}
