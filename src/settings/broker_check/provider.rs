//! Replaces the placeholders of config providers, `${NAME:PATH:KEY}` and `${NAME:KEY}`.

use std::io::ErrorKind;
use std::path::Path;

use crate::format::properties::Properties;
use crate::settings::SettingsError;
use crate::settings::properties::read_existing;

const FILE: &str = "org.apache.kafka.common.config.provider.FileConfigProvider";
const DIRECTORY: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";

/// Why a value with a placeholder has no result.
#[derive(Debug)]
pub(super) enum Unresolved {
    /// Only the broker can know the value: it comes from its environment, a plug-in or a file that krescue cannot read.
    Unknown,
    /// The file does not exist, which ends the startup.
    MissingFile(String),
}

/// Returns `value` with its placeholders replaced. `setting` returns the other settings of the configuration.
///
/// As in Kafka, a placeholder stays as it is if its provider is not declared or does not have the key.
pub(super) fn resolve<'a>(
    value: &str,
    setting: &dyn Fn(&str) -> Option<&'a str>,
) -> Result<String, Unresolved> {
    let mut resolved = String::new();
    let mut rest = value;
    while let Some((before, opened)) = rest.split_once("${")
        && let Some((placeholder, after)) = opened.split_once('}')
    {
        let found = look_up(placeholder, setting)?;
        resolved.push_str(before);
        resolved.push_str(&found.unwrap_or_else(|| format!("${{{placeholder}}}")));
        rest = after;
    }
    Ok(resolved + rest)
}

fn look_up<'a>(
    placeholder: &str,
    setting: &dyn Fn(&str) -> Option<&'a str>,
) -> Result<Option<String>, Unresolved> {
    let Some((name, rest)) = placeholder.split_once(':') else {
        return Ok(None);
    };
    // Kafka does not trim the names.
    let mut declared = setting("config.providers").unwrap_or_default().split(',');
    let class = setting(&format!("config.providers.{name}.class"));
    let Some(class) = class.filter(|_| declared.any(|of| of == name)) else {
        return Ok(None);
    };
    let (path, key) = rest.split_once(':').unwrap_or(("", rest));
    let is_restricted = setting(&format!("config.providers.{name}.param.allowed.paths")).is_some();
    if is_restricted || !Path::new(path).is_absolute() {
        return Err(Unresolved::Unknown);
    }
    match class {
        FILE => {
            let bytes =
                read(Path::new(path))?.ok_or_else(|| Unresolved::MissingFile(path.to_owned()))?;
            let properties = Properties::parse(&bytes).map_err(|_| Unresolved::Unknown)?;
            Ok(properties.get(key).map(str::to_owned))
        }
        DIRECTORY => {
            let bytes = read(&Path::new(path).join(key))?;
            Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
        }
        _ => Err(Unresolved::Unknown),
    }
}

/// Reads a regular file; `None` if there is none. A pipe is not opened, because that would block or use up its content.
fn read(path: &Path) -> Result<Option<Vec<u8>>, Unresolved> {
    if path.exists() && !path.is_file() {
        return Err(Unresolved::Unknown);
    }
    match read_existing(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(SettingsError::Read { source, .. }) if source.kind() == ErrorKind::NotFound => Ok(None),
        Err(_) => Err(Unresolved::Unknown),
    }
}
