//! Reads a pod's JSON: finds the broker's container in it, and what the container's command does to a setting.
//!
//! A command can be any program. It is understood only if it sets variables and then runs the image's own start script.
//!
//! The command's arguments are joined first, so its quotes need not pair up. A shell parser such as `brush-parser`
//! would reject it, with the settings that come before the open quote.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

use serde_json::Value;

use crate::context::{ErrorCode, OpError};
use crate::terms::limits;

/// The longest name of a pod that is also a valid host name.
const MAX_POD_NAME_LEN: usize = 63;
const SAVE_POD_HINT: &str = "Save the broker's pod first: kubectl get pod NAME -o json > pod.json";

/// The label that Confluent for Kubernetes gives its pods. Its value is the kind of the custom resource.
pub(crate) const CONFLUENT_TYPE_LABEL: &str = "platform.confluent.io/type";
pub(crate) const STRIMZI_CLUSTER_LABEL: &str = "strimzi.io/cluster";

/// The start scripts and init processes of the images. They take the settings from the variables.
const START_SCRIPTS: [&str; 8] = [
    "/etc/confluent/docker/run",
    "/etc/kafka/docker/run",
    "/__cacert_entrypoint.sh",
    "/mnt/config/kafka/bin/run",
    "/opt/bitnami/scripts/kafka/entrypoint.sh",
    "/opt/bitnami/scripts/kafka/run.sh",
    "/entrypoint.sh",
    "/run.sh",
];
/// The words that run the rest of a statement, or set the variables in it.
const WRAPPERS: [&str; 6] = ["sh", "bash", "env", "exec", "export", "tini"];

/// How to keep a Kubernetes operator from replacing a pod: by setting `annotation` on the `resource` called `name`.
pub(crate) struct OperatorPause<'a> {
    pub(crate) resource: String,
    pub(crate) name: &'a str,
    pub(crate) annotation: &'static str,
    /// The condition by which the operator confirms the pause.
    pub(crate) condition: Option<&'static str>,
}

fn invalid_pod(message: String) -> OpError {
    OpError::usage(message).code(ErrorCode::FileInvalid).hint(SAVE_POD_HINT)
}

/// Reads one pod. A list with exactly one item counts as that item.
pub(crate) fn read_pod_json(input: &mut dyn Read, source: &str) -> Result<Value, OpError> {
    let mut bytes = Vec::new();
    input.take(limits::POD.bytes() + 1).read_to_end(&mut bytes).map_err(|error| {
        OpError::failed(format!("cannot read {source}")).code(ErrorCode::FileUnreadable).because(&error)
    })?;
    if bytes.len() > limits::POD.len() {
        return Err(invalid_pod(format!("{source} is larger than the limit of {}", limits::POD)));
    }
    let plain = crate::format::text::decode(&bytes, limits::POD.len())
        .map_err(|error| invalid_pod(format!("cannot read {source}")).because(&error))?;
    // kubectl prints its warnings before the JSON.
    let parts = crate::format::text::split_into_parts(&plain);
    let objects: Vec<&str> = parts.iter().filter_map(|part| part.object.as_deref()).collect();
    let parsed = serde_json::from_str(&plain).or_else(|error| match objects.as_slice() {
        [only] if !plain.trim_start().starts_with('{') => serde_json::from_str(only).map_err(|_| error),
        _ => Err(error),
    });
    let json: Value = parsed.map_err(|error| invalid_pod(format!("{source} is not JSON")).because(&error))?;
    let pod = match json.get("items").and_then(Value::as_array).map(Vec::as_slice) {
        None => json,
        Some([only]) => only.clone(),
        Some(items) => return Err(invalid_pod(format!("{source} lists {} objects instead of one pod", items.len()))),
    };
    match text_at(&pod, "/kind") {
        Some("Pod") => Ok(pod),
        Some(kind) => Err(invalid_pod(format!("{source} is a {kind}, not a Pod"))),
        None => Err(invalid_pod(format!("{source} is not a Kubernetes object"))),
    }
}

pub(crate) fn text_at<'a>(json: &'a Value, pointer: &str) -> Option<&'a str> {
    json.pointer(pointer)?.as_str()
}

/// Returns the array at a JSON pointer. A missing array is empty.
pub(crate) fn items_at<'a>(json: &'a Value, pointer: &str) -> &'a [Value] {
    let array = json.pointer(pointer).and_then(Value::as_array);
    array.map_or_default(Vec::as_slice)
}

pub(crate) fn mount_path(mount: &Value) -> &Path {
    Path::new(text_at(mount, "/mountPath").unwrap_or_default())
}

/// Checks whether a volume keeps its files when the pod is deleted.
pub(crate) fn is_persistent(volume: &Value) -> bool {
    volume.get("persistentVolumeClaim").or(volume.get("hostPath")).is_some()
}

/// A broker's pod, and the container that runs Kafka.
pub(crate) struct BrokerPod<'a> {
    pub(crate) json: &'a Value,
    pub(crate) container: &'a Value,
    pub(crate) name: &'a str,
    pub(crate) namespace: Option<&'a str>,
    pub(crate) image: &'a str,
    /// The container's variables, as far as the pod itself gives their values.
    environment: BTreeMap<&'a str, String>,
}

impl<'a> BrokerPod<'a> {
    /// Takes the `container` with this name as the broker's, or else finds the one that runs Kafka.
    pub(crate) fn from_json(json: &'a Value, container: Option<&str>) -> Result<Self, OpError> {
        let name = text_at(json, "/metadata/name").filter(|name| is_object_name(name));
        let name = name.ok_or_else(|| invalid_pod("the pod has no valid name".to_owned()))?;
        let container = broker_container(json, container)?;
        let mut pod = Self {
            json,
            container,
            name,
            namespace: text_at(json, "/metadata/namespace"),
            image: text_at(container, "/image").unwrap_or_default(),
            environment: BTreeMap::new(),
        };
        for variable in items_at(container, "/env") {
            let value = match text_at(variable, "/valueFrom/fieldRef/fieldPath") {
                Some(field) => pod.field(field).map(str::to_owned),
                None => text_at(variable, "/value").and_then(|value| pod.expand_variables(value)),
            };
            pod.environment.extend(text_at(variable, "/name").zip(value));
        }
        Ok(pod)
    }

    /// Returns the pod with its original image. `kubectl krescue --hold` replaces that to keep the broker down.
    pub(crate) fn without_hold(self) -> Self {
        match self.annotation("krescue/image") {
            Some(image) if self.image == super::HELD_IMAGE => Self { image, ..self },
            _ => self,
        }
    }

    /// Returns the value of a field path such as `metadata.name` or `metadata.labels['app']`.
    fn field(&self, path: &str) -> Option<&'a str> {
        let (path, key) = path.split_once("['").unwrap_or((path, ""));
        let value = self.json.pointer(&format!("/{}", path.replace('.', "/")))?;
        match key.strip_suffix("']") {
            Some(key) => value.get(key)?.as_str(),
            None => value.as_str(),
        }
    }

    pub(crate) fn label(&self, key: &str) -> Option<&'a str> {
        self.field(&format!("metadata.labels['{key}']"))
    }

    pub(crate) fn annotation(&self, key: &str) -> Option<&'a str> {
        self.field(&format!("metadata.annotations['{key}']"))
    }

    /// Returns the value of a variable, if it is set and the pod gives the value.
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.environment.get(name).map(String::as_str)
    }

    /// Checks whether the pod sets a variable, even to a value that it does not show.
    fn sets_variable(&self, name: &str) -> bool {
        items_at(self.container, "/env").iter().any(|variable| text_at(variable, "/name") == Some(name))
    }

    /// Replaces each `$(NAME)` as Kubernetes does. Returns `None` if a value is unknown or the result is too long.
    pub(crate) fn expand_variables(&self, template: &str) -> Option<String> {
        const MAX_LEN: usize = 64 << 10;
        let mut expanded = String::new();
        let mut rest = template;
        while let Some((before, after)) = rest.split_once("$(") {
            let (name, after) = after.split_once(')')?;
            expanded.extend([before, self.variable(name)?]);
            if expanded.len() > MAX_LEN {
                return None;
            }
            rest = after;
        }
        Some(expanded + rest)
    }

    /// Returns the kind and the name of the object that recreates the pod.
    pub(crate) fn owner(&self) -> Option<(&'a str, &'a str)> {
        let owners = items_at(self.json, "/metadata/ownerReferences");
        let is_controller = |owner: &&Value| owner.get("controller") == Some(&Value::Bool(true));
        let owner = owners.iter().find(is_controller).or(owners.first())?;
        text_at(owner, "/kind").zip(text_at(owner, "/name"))
    }

    /// Returns how to pause the pod's operator, if krescue knows it.
    pub(crate) fn operator_pause(&self) -> Option<OperatorPause<'a>> {
        match (self.owner()?, self.label(STRIMZI_CLUSTER_LABEL), self.label(CONFLUENT_TYPE_LABEL)) {
            (("StrimziPodSet" | "StatefulSet", _), Some(name), _) => Some(OperatorPause {
                resource: "kafkas.kafka.strimzi.io".to_owned(),
                name,
                annotation: "strimzi.io/pause-reconciliation",
                condition: Some("ReconciliationPaused"),
            }),
            (("StatefulSet", name), _, Some(kind)) => Some(OperatorPause {
                resource: format!("{kind}s.platform.confluent.io"),
                name,
                annotation: "platform.confluent.io/block-reconcile",
                condition: None,
            }),
            _ => None,
        }
    }

    pub(crate) fn container_status(&self) -> Option<&'a Value> {
        items_at(self.json, "/status/containerStatuses")
            .iter()
            .find(|status| status.get("name") == self.container.get("name"))
    }

    pub(crate) fn volume_of(&self, mount: &Value) -> Option<&'a Value> {
        items_at(self.json, "/spec/volumes").iter().find(|volume| volume.get("name") == mount.get("name"))
    }

    /// Returns the container's command and arguments. Without any, the image's own command runs.
    pub(crate) fn command(&self) -> Vec<String> {
        let parts = items_at(self.container, "/command").iter().chain(items_at(self.container, "/args"));
        parts
            .filter_map(Value::as_str)
            .map(|part| self.expand_variables(part).unwrap_or_else(|| part.to_owned()))
            .collect()
    }

    /// Returns the name of the rescue pod. A long name is shortened at its start, because its end has the node id.
    pub(crate) fn rescue_pod_name(&self) -> String {
        const PREFIX: &str = "krescue-";
        let start = (self.name.len() + PREFIX.len()).saturating_sub(MAX_POD_NAME_LEN);
        let end = self.name.get(start..).unwrap_or_default();
        format!("{PREFIX}{}", end.replace('.', "-"))
    }
}

fn is_object_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
    name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_allowed)
}

/// Returns the container that is named, or else the only one that can be the broker.
fn broker_container<'a>(pod: &'a Value, named: Option<&str>) -> Result<&'a Value, OpError> {
    let containers = items_at(pod, "/spec/containers");
    let name = |container: &'a Value| text_at(container, "/name").unwrap_or_default();
    let by_name = |wanted: &str| containers.iter().find(|container| name(container) == wanted);
    let runs_kafka = |container: &&Value| {
        let image = text_at(container, "/image").unwrap_or_default();
        (image.contains("kafka") || image.contains("cp-server")) && !image.contains("exporter")
    };
    let likely: Vec<&Value> = containers.iter().filter(runs_kafka).collect();
    if containers.is_empty() {
        return Err(invalid_pod("the pod has no containers".to_owned()));
    }
    let found = match (named, containers, likely.as_slice()) {
        (Some(named), ..) => by_name(named),
        (None, [only], _) => Some(only),
        (None, _, [only]) => by_name("kafka").or(Some(*only)),
        (None, ..) => by_name("kafka"),
    };
    found.ok_or_else(|| {
        let choices: Vec<&str> = containers.iter().map(name).collect();
        let message = match named {
            Some(named) => format!("the pod has no container named {named}"),
            None => "cannot tell which container runs the broker".to_owned(),
        };
        OpError::usage(message).hint(format!("Pass --container with one of: {}", choices.join(", ")))
    })
}

/// A setting of the broker, and the variables that set it in the images of Confluent, Apache and Bitnami.
pub(crate) struct ImageSetting {
    pub(crate) key: &'static str,
    pub(crate) variables: &'static [&'static str],
}

/// What a pod shows about a setting.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PodValue {
    /// Nothing in the pod sets it.
    Unset,
    Value(String),
    /// The pod has this value, but its command may replace or ignore it.
    MaybeOverridden(String),
    /// The command may set it.
    MaybeSetByCommand,
    /// It is set to a value that is computed, or that comes from outside the pod.
    Hidden,
}

impl ImageSetting {
    /// Returns what `pod` shows about this setting. An `--override` wins over an assignment in the command, which wins
    /// over the container's variables.
    pub(crate) fn value_in_pod(&self, pod: &BrokerPod<'_>) -> PodValue {
        let statements = statements(&pod.command().join(" "));
        let words = || statements.iter().flatten().map(String::as_str);
        let classify = |value: &str, if_literal: fn(String) -> PodValue| {
            if is_computed(value) { PodValue::Hidden } else { if_literal(value.to_owned()) }
        };

        // An override beats every file and variable. Of several different ones, a script may run any.
        let mut overrides: Vec<&str> = (words().zip(words().skip(1)))
            .filter_map(|(previous, word)| match previous {
                "--override" => Some(word),
                _ => word.strip_prefix("--override="),
            })
            .chain(words().take(1).filter_map(|word| word.strip_prefix("--override=")))
            .filter_map(|setting| assigned_value(setting, self.key))
            .collect();
        overrides.dedup();
        match overrides.as_slice() {
            [] => {}
            [only] => return classify(only, PodValue::Value),
            [.., last] => return classify(last, PodValue::MaybeOverridden),
        }

        let is_understood = statements.iter().all(|statement| is_understood(statement, self.variables));
        let if_literal = if is_understood { PodValue::Value } else { PodValue::MaybeOverridden };
        let names = || self.variables.iter().chain([&self.key]);
        let mut assigned = words().filter_map(|word| names().find_map(|name| assigned_value(word, name)));
        if let Some(value) = assigned.next_back() {
            return classify(value, if_literal);
        }
        match self.variables.iter().find(|name| pod.sets_variable(name)) {
            Some(name) => pod.variable(name).map_or(PodValue::Hidden, |value| classify(value, if_literal)),
            None if is_understood => PodValue::Unset,
            None => PodValue::MaybeSetByCommand,
        }
    }
}

/// Checks whether `command` runs the start script of a known image.
pub(crate) fn has_start_script(command: &[String]) -> bool {
    statements(&command.join(" ")).iter().flatten().any(|word| START_SCRIPTS.contains(&word.as_str()))
}

/// Returns the variables that the image's start script gets, if `command` is understood. A computed value is `None`.
pub(crate) fn variables_after_command(
    command: &[String],
    variables: &BTreeMap<String, String>,
) -> Option<BTreeMap<String, Option<String>>> {
    let mut values: BTreeMap<_, _> =
        variables.iter().map(|(name, value)| (name.clone(), Some(value.clone()))).collect();
    for statement in statements(&command.join(" ")) {
        if !is_understood(&statement, &[]) {
            return None;
        }
        if statement.first().is_some_and(|word| word == "unset") {
            values.retain(|name, _| !statement.contains(name));
        }
        for (name, value) in statement.iter().filter_map(|word| word.split_once('=')) {
            values.insert(name.to_owned(), (!is_computed(value)).then(|| value.to_owned()));
        }
    }
    Some(values)
}

/// Checks that `statement` only sets variables or runs the start script, and removes none of the `needed` variables.
fn is_understood(statement: &[String], needed: &[&str]) -> bool {
    let mut words = statement.iter().map(String::as_str);
    match statement.first().map(String::as_str) {
        Some("set") => true,
        Some("unset") => !words.any(|word| needed.contains(&word)),
        _ => words.all(|word| {
            let program = word.rsplit('/').next().unwrap_or(word);
            // The letters of `sh -exc`. `env -i` and `env -u` remove variables.
            let is_flag = word.strip_prefix('-').is_some_and(|flags| flags.chars().all(|flag| "-cex".contains(flag)));
            // Bash runs the file that `BASH_ENV` names.
            let is_safe_assignment = is_assignment(word) && assigned_value(word, "BASH_ENV").is_none();
            is_flag || is_safe_assignment || WRAPPERS.contains(&program) || START_SCRIPTS.contains(&word)
        }),
    }
}

/// Checks whether the shell would expand a variable or run a command in `value`.
fn is_computed(value: &str) -> bool {
    value.contains(['$', '`'])
}

fn assigned_value<'a>(word: &'a str, name: &str) -> Option<&'a str> {
    word.strip_prefix(name)?.strip_prefix('=')
}

fn is_assignment(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
}

/// Splits a script into statements and words, and removes the quotes. A substitution stays a part of its word.
fn statements(script: &str) -> Vec<Vec<String>> {
    let mut statements = Vec::new();
    let mut words = Vec::new();
    let mut word = String::new();
    let mut open_quote = None;
    let mut substitution_depth = 0_usize;
    let mut is_comment = false;
    for c in script.replace("\\\n", " ").chars() {
        match c {
            _ if is_comment && c != '\n' => {}
            _ if open_quote == Some(c) => open_quote = None,
            _ if open_quote.is_some() => word.push(c),
            '"' | '\'' => open_quote = Some(c),
            '#' if word.is_empty() => is_comment = true,
            ' ' | '\t' | '\n' | ';' | '&' | '|' if substitution_depth == 0 => {
                words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
                is_comment = false;
                if !matches!(c, ' ' | '\t') {
                    statements.push(std::mem::take(&mut words));
                }
            }
            _ => {
                match c {
                    '(' | '{' if substitution_depth > 0 || word.ends_with('$') => substitution_depth += 1,
                    ')' | '}' => substitution_depth = substitution_depth.saturating_sub(1),
                    _ => {}
                }
                word.push(c);
            }
        }
    }
    // An open quote hides the rest of the script, so that word must not pass for an assignment.
    if open_quote.is_some() || substitution_depth > 0 {
        word.insert(0, '$');
    }
    words.extend((!word.is_empty()).then_some(word));
    statements.push(words);
    statements
}
