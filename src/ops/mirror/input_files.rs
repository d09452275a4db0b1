//! Reads the files of `--mm2` and `--facts`.

use std::error::Error;
use std::io;
use std::path::Path;

use serde::Deserialize;

use crate::format::properties::Properties;
use crate::format::text::{decode, host_output};
use crate::mirror::{ConnectFile, FACTS_SCHEMA, FactFinding, Facts, MirrorProperties};
use crate::ops::{ErrorCode, OpError};
use crate::settings::SettingsError;
use crate::settings::input::{read_input, read_input_text};
use crate::terms::{CommandLine, KafkaVersion, limits};

/// A MirrorMaker 2 configuration.
pub(super) struct Mm2File {
    /// The properties, with their secrets.
    pub(super) settings: Properties,
    /// The same without secrets.
    pub(super) masked: MirrorProperties,
    /// The Kafka version, if the file names it.
    pub(super) version: Option<KafkaVersion>,
}

/// Reads `mm2.properties`, Connect's connector JSON or a Strimzi resource.
pub(super) fn mm2_file(path: &Path) -> Result<Mm2File, OpError> {
    let unreadable = |source| SettingsError::Read { path: path.to_owned(), source };
    let bytes = read_input(path, limits::MM2_CONFIG.len()).map_err(unreadable)?;
    let text = decode(&bytes, limits::MM2_CONFIG.len()).map_err(|error| unreadable(io::Error::other(error)))?;
    let connect = ConnectFile::parse(&text).map_err(|error| {
        OpError::usage(format!("{} {error}", path.display()))
            .code(ErrorCode::MirrorInput)
            .hint("Pass mm2.properties, a KafkaMirrorMaker2 resource, or the output of Connect's /connectors?expand=info&expand=status.")
    })?;
    let (settings, raw, version) = if let Some(file) = connect {
        (file.properties, Vec::new(), file.version)
    } else {
        // The bytes are read as Java reads them.
        let parsed = Properties::parse(&bytes)
            .map_err(|error| SettingsError::Properties { path: path.to_owned(), cause: error.to_string() });
        (parsed?, bytes, None)
    };
    Ok(Mm2File { masked: MirrorProperties::new(path.display().to_string(), &settings, &raw), settings, version })
}

/// Returns a warning for each connector that the file of `--mm2` shows as not running.
pub(crate) fn halted_connectors(path: &Path) -> Vec<String> {
    // The command itself reports a file that cannot be read.
    let text = read_input_text(path, limits::MM2_CONFIG.len()).unwrap_or_default();
    let file = ConnectFile::parse(&text).ok().flatten();
    let warning = |(line, state)| {
        format!(
            "{} line {line}: this connector is {state}, but krescue reads its settings as if it ran.",
            path.display()
        )
    };
    file.into_iter().flat_map(|file| file.halted).map(warning).collect()
}

/// Reads the output of `mirror facts` from one host or from many. A host that gave none becomes a finding of each cluster.
pub(super) fn facts_files(path: &Path) -> Result<Vec<Facts>, OpError> {
    #[derive(Deserialize)]
    struct Head {
        schema: u32,
    }
    #[derive(Deserialize)]
    struct Body {
        facts: Facts,
    }
    let message = format!("cannot read the facts file {}", path.display());
    let hint = format!("Pass the complete output of `{}`.", CommandLine::mirror_facts());
    let failed =
        |error: &dyn Error| OpError::failed(&message).code(ErrorCode::FileUnreadable).because(error).hint(&hint);
    let text = read_input_text(path, limits::MIRROR_FACTS.len()).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => OpError::usage(&message).code(ErrorCode::FileInvalid).because(&error).hint(&hint),
        _ => failed(&error),
    })?;
    let output = host_output(&text, "mirror_facts");
    let mut all = Vec::new();
    for json in &output.objects {
        let Head { schema } = serde_json::from_str(json).map_err(|error| failed(&error))?;
        if schema != FACTS_SCHEMA {
            return Err(OpError::failed(format!(
                "{} has the format mirror_facts version {schema}, but this krescue reads version {FACTS_SCHEMA}",
                path.display()
            ))
            .code(ErrorCode::FileInvalid)
            .hint(format!("Create the file again with `{}` of this release.", CommandLine::mirror_facts())));
        }
        let Body { facts } = serde_json::from_str(json).map_err(|error| failed(&error))?;
        all.push(facts);
    }
    let silent = output.silent.iter().map(|(host, reason)| FactFinding {
        place: host.clone(),
        text: format!("this host gave no facts{}{reason}", if reason.is_empty() { "" } else { ": " }),
    });
    let broken = output.error_lines.first().map(|line| FactFinding {
        place: format!("{} line {line}", path.display()),
        text: "the line is an error or incomplete JSON, so the facts of a host may be missing".to_owned(),
    });
    let findings: Vec<FactFinding> = silent.chain(broken).collect();
    if all.is_empty() {
        let cause = findings.first().map_or_else(
            || "it has no JSON object of the kind mirror_facts".to_owned(),
            |finding| format!("{}: {}", finding.place, finding.text),
        );
        return Err(failed(&io::Error::other(cause)));
    }
    let mut named = std::collections::BTreeSet::new();
    for (alias, cluster) in all.iter_mut().flat_map(|facts| &mut facts.clusters) {
        if named.insert(alias.clone()) {
            cluster.findings.extend(findings.iter().cloned());
        }
    }
    Ok(all)
}
