//! Collects krescue's JSON from the output of a command that ran on many hosts, and names the hosts that gave none.
//!
//! | Tool | How it names a host |
//! |---|---|
//! | `ansible` | `kafka-1 \| FAILED \| rc=3 >>`, `kafka-1 \| UNREACHABLE! => {` |
//! | `ansible-playbook` | `ok: [kafka-1] => {`, or the `hosts` of its JSON callback. The output is in a string. |
//! | `pdsh`, `clush` | `kafka-1: ` before each line, `pdsh@admin: kafka-1: ssh exited ...` |
//! | `pssh` | `[1] 07:51:11 [FAILURE] kafka-1 Exited ...` |
//! | `ssh` | Only in its errors: `ssh: connect to host kafka-1 port 22: ...` |

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use super::json::{OutputPart, compact_json, host_label, split_into_parts};

/// The characters that are kept of a host's error.
const MAX_REASON_CHARS: usize = 200;
/// Parts of lines, in lower case, that may stand for the missing output of a host.
const ERROR_WORDS: [&str; 16] = [
    "error",
    "denied",
    "not found",
    "refused",
    "timed out",
    "timeout",
    "fail",
    "no such",
    "killed",
    "closed by",
    "reset by",
    "cannot",
    "sudo:",
    "unreachable",
    "segmentation",
    "\"",
];
/// The words before a colon that are no host.
const PROGRAMS: [&str; 8] = ["ssh", "sudo", "bash", "sh", "Warning", "warning", "Error", "error"];
/// The starts of lines that the tools print about themselves.
const TOOL_LINE_STARTS: [&str; 7] = [
    "PLAY ",
    "TASK ",
    "[WARNING]",
    "[DEPRECATION",
    "...ignoring",
    "Warning: Permanently added",
    "Pseudo-terminal will not",
];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostOutput {
    /// The objects of the wanted kind, each once and on one line.
    pub objects: Vec<String>,
    /// The hosts that gave no such object, each with its first message or an empty text.
    pub silent: BTreeMap<String, String>,
    /// The numbers of the lines that belong to no host and look like an error or like broken JSON.
    pub error_lines: Vec<usize>,
    /// The numbers of the other lines that belong to no host, such as a login banner.
    pub other_lines: Vec<usize>,
}

/// Finds the JSON objects whose field `kind` has this value.
pub fn host_output(text: &str, kind: &str) -> HostOutput {
    let parts = split_into_parts(text);
    let has_labels = parts.iter().any(|part| {
        let has_label = !part.text.is_empty() && host_label(part.text) == part.text;
        (part.object.is_some() && has_label) || tool_message(part.text).is_some()
    });
    let mut collector = Collector { kind, has_labels, ..Collector::default() };
    for part in &parts {
        collector.add_part(part);
    }
    let mut output = collector.output;
    output.silent.retain(|host, _| !collector.answered.contains(host));
    output.error_lines.dedup();
    output.other_lines.dedup();
    // Ansible repeats the output in `stdout_lines`, so only the first copy of an object is kept.
    let mut distinct = BTreeSet::new();
    let is_new: Vec<bool> = output.objects.iter().map(|json| distinct.insert(json.as_str())).collect();
    let objects = std::mem::take(&mut output.objects).into_iter().zip(is_new);
    output.objects = objects.filter_map(|(json, is_new)| is_new.then_some(json)).collect();
    output
}

#[derive(Default)]
struct Collector<'a> {
    kind: &'a str,
    /// Whether each line starts with `HOST: `.
    has_labels: bool,
    /// The host that the last heading named. The following lines belong to it.
    heading_host: Option<&'a str>,
    last_line_and_host: Option<(usize, &'a str)>,
    answered: BTreeSet<String>,
    output: HostOutput,
}

impl<'a> Collector<'a> {
    fn add_part(&mut self, part: &OutputPart<'a>) {
        let text = part.text.trim();
        if TOOL_LINE_STARTS.iter().any(|start| text.starts_with(start)) || is_closing_line(text) {
            return;
        }
        let (host, message) = self.host_of(part.line, part.text);
        if let Some(host) = host {
            self.last_line_and_host = Some((part.line, host));
            self.note_host(host, message);
        }
        let is_recognized = part.object.as_deref().map(|json| self.add_object(json, host));
        let is_error = is_recognized == Some(false) || {
            let lower = text.to_lowercase();
            ERROR_WORDS.iter().any(|word| lower.contains(word)) || text == "{"
        };
        match host {
            Some(_) => {}
            None if is_error => self.output.error_lines.push(part.line),
            // Brackets and commas are left of an array of objects.
            None if is_recognized == Some(true) || !text.contains(char::is_alphanumeric) => {}
            None => self.output.other_lines.push(part.line),
        }
    }

    /// Returns the host that a text belongs to, and the text without the host.
    fn host_of(&mut self, line: usize, text: &'a str) -> (Option<&'a str>, &'a str) {
        if let Some((_, host)) = self.last_line_and_host.filter(|(last, _)| *last == line) {
            return (Some(host), text);
        }
        if let Some((host, message)) = heading(text) {
            self.heading_host = Some(host);
            return (self.heading_host, message);
        }
        let prefix = host_label(text);
        let labeled_host = prefix.strip_suffix(": ").filter(|host| self.has_labels && !PROGRAMS.contains(host));
        let by_label = labeled_host.map(|host| (host, text.get(prefix.len()..).unwrap_or_default()));
        let by_heading = self.heading_host.map(|host| (host, text));
        match tool_message(text).or(by_label).or(by_heading).or_else(|| ssh_error(text)) {
            Some((host, message)) => (Some(host), message),
            None => (None, text),
        }
    }

    /// Lists a host as silent, with its first message. The hosts that answered are taken off that list at the end.
    fn note_host(&mut self, host: &str, message: &str) {
        let reason = self.output.silent.entry(host.to_owned()).or_default();
        if reason.is_empty() {
            let line = message.trim().lines().next().unwrap_or_default();
            *reason = line.chars().take(MAX_REASON_CHARS).collect();
        }
    }

    /// Collects an object of the right kind, or those in it. Returns whether it was one, or a report about hosts.
    fn add_object(&mut self, json: &str, host: Option<&str>) -> bool {
        #[derive(Deserialize)]
        struct Head {
            kind: String,
        }
        if serde_json::from_str::<Head>(json).is_ok_and(|head| head.kind == self.kind) {
            self.output.objects.push(compact_json(json));
            self.answered.extend(host.map(str::to_owned));
            return true;
        }
        serde_json::from_str(json).is_ok_and(|value| self.search_report(&value, host))
    }

    /// Collects the objects and hosts in the JSON report of a tool such as Ansible. Returns whether it found any.
    fn search_report(&mut self, value: &Value, host: Option<&str>) -> bool {
        let mut is_recognized = false;
        match value {
            Value::String(text) if text.contains(self.kind) => {
                for json in split_into_parts(text).iter().filter_map(|part| part.object.as_deref()) {
                    is_recognized |= self.add_object(json, host);
                }
            }
            Value::Array(items) => {
                for item in items {
                    is_recognized |= self.search_report(item, host);
                }
            }
            Value::Object(fields) if fields.get("kind").is_some_and(|kind| kind == self.kind) => {
                is_recognized = self.add_object(&value.to_string(), host);
            }
            Value::Object(fields) => {
                if let Some(host) = host {
                    for text in ["stderr", "msg"].iter().filter_map(|key| fields.get(*key)?.as_str()) {
                        self.note_host(host, text);
                    }
                }
                for (key, value) in fields {
                    if key == "hosts"
                        && let Some(hosts) = value.as_object()
                    {
                        is_recognized = true;
                        for (host, result) in hosts {
                            self.note_host(host, "");
                            self.search_report(result, Some(host));
                        }
                    } else {
                        is_recognized |= self.search_report(value, host);
                    }
                }
            }
            _ => {}
        }
        is_recognized
    }
}

/// Parses the line with which Ansible or `pssh` starts the output of a host.
fn heading(text: &str) -> Option<(&str, &str)> {
    const STATES: [&str; 5] = ["SUCCESS", "CHANGED", "FAILED", "UNREACHABLE", "SKIPPED"];
    if let Some((host, rest)) = text.split_once(" | ")
        && let Some(rest) = STATES.iter().find_map(|state| rest.strip_prefix(state))
    {
        let message = match rest.split_once("(stdout)") {
            Some((_, output)) => output.trim_start().trim_start_matches("(stderr)"),
            None => rest.strip_prefix("!: ").unwrap_or_default(),
        };
        return Some((host.trim(), message));
    }
    let tasks = ["ok: [", "changed: [", "fatal: [", "failed: [", "skipping: ["];
    if let Some(rest) = tasks.iter().find_map(|start| text.strip_prefix(start)) {
        return Some((rest.split([']', ' ']).next()?, ""));
    }
    let (_, rest) = text.split_once(" [SUCCESS] ").or(text.split_once(" [FAILURE] "))?;
    Some(rest.split_once(' ').unwrap_or((rest, "")))
}

/// Parses a message of `pdsh` or `clush` about a host.
fn tool_message(text: &str) -> Option<(&str, &str)> {
    let (tool, rest) = text.split_once(": ")?;
    if tool == "clush" || tool.starts_with("pdsh@") { rest.split_once(": ") } else { None }
}

/// Returns the host that an error of `ssh` names, and the error.
fn ssh_error(text: &str) -> Option<(&str, &str)> {
    const STARTS: [&str; 4] =
        ["ssh: connect to host ", "ssh: Could not resolve hostname ", "Connection closed by ", "Connection reset by "];
    let named = STARTS.iter().find_map(|start| text.strip_prefix(start));
    let denied = || Some(text.split_once(": Permission denied (")?.0.split_once('@')?.1);
    let host = named.and_then(|rest| rest.split(' ').next()).or_else(denied)?;
    Some((host.trim_end_matches(':'), text))
}

/// Returns whether a line ends a successful `ssh -t`, or is a row of a playbook's recap.
fn is_closing_line(text: &str) -> bool {
    (text.contains("onnection to ") && text.ends_with(" closed.") && !text.contains(" | "))
        || (text.contains(" : ok=") && text.contains(" unreachable="))
        || text == "non-zero return code"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn status(host: &str) -> String {
        json!({"host": host, "kind": "status", "situation": "a \"b\" {c} error"}).to_string()
    }

    /// Checks that hosts `a` and `b` answered, and that only `c` is named, with its error.
    #[track_caller]
    fn check(text: &str) {
        let output = host_output(text, "status");
        assert_eq!(output.objects, [status("a"), status("b")]);
        assert_eq!(output.silent.keys().collect::<Vec<_>>(), ["c"]);
        assert!(output.silent["c"].contains("refused"), "{output:?}");
        assert_eq!((output.error_lines, output.other_lines), (vec![], vec![]));
    }

    #[test]
    fn a_skipped_host_is_named_and_a_warning_is_no_host() {
        let a = status("a");
        for (text, silent) in [
            (format!("a | CHANGED | rc=0 >>\n{a}\nb | SKIPPED\n"), &["b"][..]),
            (format!("ok: [a] => {a}\nskipping: [b]\n"), &["b"]),
            (format!("Warning: an old key\na: {a}\n"), &[]),
        ] {
            let output = host_output(&text, "status");
            assert_eq!(output.silent.keys().collect::<Vec<_>>(), silent, "{text}");
        }
    }

    #[test]
    fn ansible_output_is_read() {
        let a = status("a");
        let b = status("b");
        check(&format!(
            "[WARNING]: x\na | CHANGED | rc=0 | (stdout) {a}\nb | FAILED | rc=3 | (stdout) {b}non-zero return code\n\
             c | UNREACHABLE!: Failed to connect to the host via ssh: Connection refused\n"
        ));
        check(&format!(
            "a | CHANGED | rc=0 >>\n{a}\nc | UNREACHABLE! => {{\n    \"msg\": \"refused\",\n    \"unreachable\": true\n}}\n\
             b | FAILED | rc=3 >>\n{b}Warning: xnon-zero return code\n"
        ));
        check(&format!(
            "a | CHANGED | rc=0 >>\n{a}\nc | FAILED | rc=1 >>\nerror: refused\nb | CHANGED | rc=0 >>\n{b}\n"
        ));
    }

    #[test]
    fn playbook_output_is_read() {
        let result = |host| json!({"rc": 3, "stdout": status(host), "stdout_lines": [status(host)]});
        let a = result("a");
        let b = result("b");
        let c = json!({"msg": "refused", "unreachable": true});
        check(&format!(
            "PLAY [kafka] ***\n\nTASK [status] ***\nchanged: [a] => {a:#}\nfatal: [b]: FAILED! => {b}\n...ignoring\n\
             fatal: [c]: UNREACHABLE! => {c}\nPLAY RECAP ***\na   : ok=1 changed=1 unreachable=0 failed=0\n"
        ));
        check(&format!("{:#}", json!({"plays": [{"tasks": [{"hosts": {"a": a, "b": b, "c": c}}]}]})));
    }

    #[test]
    fn pdsh_pssh_and_ssh_output_is_read() {
        let a = status("a");
        let b = status("b");
        let refused = "ssh: connect to host c port 22: Connection refused";
        check(&format!(
            "a: Welcome\na: {a}\nc: {refused}\nb: {b}\npdsh@admin: b: ssh exited with exit code 3\n\
             pdsh@admin: c: ssh exited with exit code 255\n"
        ));
        check(&format!(
            "[1] 07:51:11 [SUCCESS] a\n{a}\n[2] 07:51:11 [FAILURE] b Exited with error code 3\n{b}\n[3] 07:51:11 [FAILURE] c refused\n"
        ));
        check(&format!("{a}\nConnection to a closed.\n{refused}\n{b}\n"));
    }

    #[test]
    fn lines_of_no_host_are_counted() {
        let text = format!("Welcome\n{}\nbash: krescue: command not found\n{{\"kind\":\"status\",\n", status("a"));
        let output = host_output(&text, "status");
        assert_eq!((output.other_lines, output.error_lines), (vec![1], vec![3, 4]));
    }

    proptest::proptest! {
        #[test]
        fn every_host_has_answered_or_is_named(hosts in proptest::collection::btree_map("k[a-z0-9.-]{0,9}", 0..4_u8, 0..6)) {
            let block = |(host, how): (&String, &u8)| match how {
                0 => format!("{host} | CHANGED | rc=0 >>\n{}\n", status(host)),
                1 => format!("{host} | FAILED | rc=3 | (stdout) {}non-zero return code\n", status(host)),
                2 => format!("{host} | FAILED | rc=137 >>\n{}\n", &status(host)[..20]),
                _ => format!("{host} | UNREACHABLE! => {{\n  \"unreachable\": true\n}}\n"),
            };
            let output = host_output(&hosts.iter().map(block).collect::<String>(), "status");
            let (answered, silent): (Vec<&String>, Vec<&String>) = hosts.keys().partition(|host| hosts[*host] < 2);
            proptest::prop_assert_eq!(&output.objects, &answered.iter().map(|host| status(host)).collect::<Vec<_>>());
            proptest::prop_assert_eq!(output.silent.keys().collect::<Vec<_>>(), silent);
        }
    }
}
