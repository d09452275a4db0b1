//! `rescue-pod`: prints the manifest of a pod that mounts a stopped broker's volumes, with the commands as comments.
//! Its hidden `--plugin` option runs the checks of `kubectl krescue` before that stops or restarts Kafka in a pod.

use std::fs::File;
use std::io::{self, IsTerminal as _, Write};
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use serde_json::Value;

use crate::cli::args::GlobalArgs;
use crate::cli::output;
use crate::cli::report::JsonReport;
use crate::ops::rescue_pod::{RescuePod, RescueRequest, RunAs, plugin};
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::settings::SettingFlags;
use crate::terms::KafkaVersion;
use crate::terms::printable::is_unprintable;

pub(super) const HELP: &str = "\
== rescue-pod
Reads the broker's pod and contacts no cluster. The comments of the manifest
have the commands that hold the broker down and bring it back. Pass --log-dirs
and --kafka-version if the pod does not show them.

Examples:
  krescue rescue-pod pod.json > rescue-pod.yaml
  krescue rescue-pod pod.json --image registry.example.com/krescue --user 0

Exit codes:
  0  The manifest and the commands are complete
  1  The file cannot be read
  2  Usage error, or the input is not one pod
  3  Something is unknown, and a warning says what
  4  Deleting the broker's pod would delete its data
";

#[derive(Debug, ClapArgs)]
pub(crate) struct RescuePodArgs {
    /// The output of kubectl get pod NAME -o json [default: standard input]
    #[arg(value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// An image that has krescue [default: copy krescue into the broker's image]
    #[arg(long, value_name = "IMAGE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) image: Option<String>,
    /// The broker's container, if it is not recognized
    #[arg(long, value_name = "NAME")]
    pub(crate) container: Option<String>,
    /// Run as this user instead of the broker's, such as 0 for root
    #[arg(long, value_name = "UID[:GID]", value_parser = parse_user)]
    pub(crate) user: Option<RunAs>,
    /// Print the manifest and the commands as one JSON line
    #[arg(long)]
    pub(crate) json: bool,
    /// Answer the kubectl plugin
    #[arg(long, hide = true, value_name = "STEP")]
    pub(crate) plugin: Option<PluginStep>,
}

/// The moments at which the kubectl plugin asks krescue.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum PluginStep {
    Check,
    Hold,
    Release,
}

fn parse_user(text: &str) -> Result<RunAs, String> {
    // Kubernetes accepts ids up to the largest `i32`.
    let id = |text: &str| {
        let id = text.parse::<i32>().ok().and_then(|id| u64::try_from(id).ok());
        id.ok_or_else(|| "expected numeric ids, such as 1001 or 1001:0".to_owned())
    };
    let (user, group) = text.split_once(':').map_or((text, None), |(user, group)| (user, Some(group)));
    Ok(RunAs { user: id(user)?, group: group.map(id).transpose()? })
}

pub(in crate::cli) fn rescue_pod(
    args: &RescuePodArgs,
    global: &GlobalArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    if let Some(step) = args.plugin {
        return answer_plugin(&Context::read(global, SettingFlags::default())?, step, out);
    }
    let request = RescueRequest {
        image: args.image.clone(),
        container: args.container.clone(),
        run_as: args.user,
        // This host's settings describe another broker, so only the command line counts.
        log_dirs: global.log_dirs.clone(),
        kafka_version: global.kafka_version.map(KafkaVersion::of_tag),
    };
    let rescue = read_pod(args.file.as_deref(), &request)?;
    let instructions = instructions(&rescue);
    let manifest = yaml_lines(&rescue.manifest);
    // A line break in a value would end a comment, and add to the manifest.
    if instructions.iter().chain(&manifest).any(|line| line.contains(is_unprintable)) {
        return Err(OpError::usage("a name or a path in the pod contains a control character")
            .code(ErrorCode::FileInvalid)
            .hint("Use the unchanged output of: kubectl get pod NAME -o json"));
    }
    if args.json {
        JsonReport::new(out).write_line_of_kind("rescue_pod", &rescue)?;
        return Ok(rescue.exit());
    }
    for line in &instructions {
        writeln!(out, "{}", format!("# {line}").trim_end())?;
    }
    for line in &manifest {
        writeln!(out, "{line}")?;
    }
    // If the manifest goes to a file, the operator still sees the instructions, on standard error.
    if !io::stdout().is_terminal() {
        output::note(output::join_lines(&instructions));
    }
    Ok(rescue.exit())
}

/// Answers the kubectl plugin, which *holds* a broker down while its pod stays up. `Check` comes before the hold,
/// `Hold` then allows offline plans, and `Release` ends them.
fn answer_plugin(context: &Context, step: PluginStep, out: &mut dyn Write) -> Result<Exit, OpError> {
    match step {
        PluginStep::Check => plugin::check_hold(context)?.iter().try_for_each(|line| writeln!(out, "{line}"))?,
        PluginStep::Hold => plugin::confirm_hold()?,
        PluginStep::Release => plugin::release(context)?.into_iter().for_each(output::warn),
    }
    Ok(Exit::Ok)
}

fn read_pod(file: Option<&Path>, request: &RescueRequest) -> Result<RescuePod, OpError> {
    match file.filter(|path| *path != Path::new("-")) {
        Some(path) => {
            let mut file = File::open(path).map_err(|error| {
                OpError::failed(format!("cannot read {}", path.display()))
                    .code(ErrorCode::FileUnreadable)
                    .because(&error)
                    .hint("Name a file with the output of: kubectl get pod NAME -o json")
            })?;
            RescuePod::make(&mut file, &path.display().to_string(), request)
        }
        None if io::stdin().is_terminal() => Err(OpError::usage("rescue-pod needs the broker's pod as JSON")
            .hint("Run: kubectl get pod NAME -o json | krescue rescue-pod > rescue-pod.yaml")),
        None => RescuePod::make(&mut io::stdin().lock(), "standard input", request),
    }
}

/// Returns the warnings and the numbered steps, line by line.
fn instructions(rescue: &RescuePod) -> Vec<String> {
    let mut lines = vec![format!("A rescue pod for the broker in {}.", rescue.pod)];
    lines.extend(rescue.warnings.iter().map(|text| format!("Warning: {text}")));
    for (number, step) in (1..).zip(&rescue.steps) {
        lines.extend([String::new(), format!("{number}. {}", step.text)]);
        lines.extend(step.commands.iter().map(|command| format!("     {command}")));
    }
    lines
}

fn yaml_lines(value: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (key, field) in fields {
                let key = yaml_string(key);
                let inner = yaml_lines(field);
                let is_block = field.as_object().is_some_and(|fields| !fields.is_empty())
                    || field.as_array().is_some_and(|items| !items.is_empty());
                if is_block {
                    lines.push(format!("{key}:"));
                    lines.extend(inner.iter().map(|line| format!("  {line}")));
                } else {
                    lines.push(format!("{key}: {}", inner.concat()));
                }
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                let prefixes = std::iter::once('-').chain(std::iter::repeat(' '));
                lines.extend(prefixes.zip(yaml_lines(item)).map(|(prefix, line)| format!("{prefix} {line}")));
            }
        }
        Value::String(text) => lines.push(yaml_string(text)),
        // JSON is a subset of YAML.
        other => lines.push(other.to_string()),
    }
    lines
}

/// Quotes `text` unless it is a plain word. `kubectl` reads YAML 1.1, where `1_000`, `0b1` and `no` are not text.
fn yaml_string(text: &str) -> String {
    const KEYWORDS: [&str; 12] =
        ["y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan", "inf", "infinity"];
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !KEYWORDS.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain { text.to_owned() } else { Value::from(text).to_string() }
}
