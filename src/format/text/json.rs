//! Finds the JSON objects in the output of `ssh`, `pdsh`, Ansible, `curl` and the like.
//!
//! An object may have text before and after it. It may span lines, each with the prefix of its first line. Lines with
//! other prefixes may come in between.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::terms::Order;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutputPart<'a> {
    /// The line on which the part begins, from 1.
    pub line: usize,
    /// The text before the object on its line, or a whole line without an object.
    pub text: &'a str,
    /// Text with balanced braces that starts like a JSON object. It is not validated.
    pub object: Option<Cow<'a, str>>,
}

/// Counts the open braces of JSON text, line by line. A JSON string never spans lines.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct JsonNesting(usize);

impl JsonNesting {
    /// Reads a line, and returns the position after the brace that closes the outermost object.
    pub(crate) fn find_object_end(&mut self, line: &str) -> Option<usize> {
        let mut bytes = line.bytes().enumerate();
        let mut is_string = false;
        while let Some((at, byte)) = bytes.next() {
            match byte {
                b'\\' => _ = bytes.next(),
                b'"' => is_string = !is_string,
                b'{' if !is_string => self.0 += 1,
                b'}' if !is_string => {
                    self.0 = self.0.saturating_sub(1);
                    if self.0 == 0 {
                        return Some(at + 1);
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// Returns the position of the first brace in `line` that can start an object with a member.
    pub(crate) fn find_object_start(line: &str) -> Option<usize> {
        let mut braces = line.match_indices('{').map(|(at, _)| at);
        braces.find(|at| {
            let rest = line.get(at + 1..).unwrap_or_default().trim_start();
            rest.is_empty() || rest.starts_with('"')
        })
    }

    /// Returns whether `line` can be a further line of a pretty-printed object.
    pub(crate) fn can_continue(line: &str) -> bool {
        let rest = line.trim_start_matches([' ', '\t', '{', '}', '[', ']', ',']);
        let scalar = rest.trim_end_matches([' ', '\t', ']', '}', ',']);
        let is_number = |byte: u8| byte.is_ascii_digit() || b"+-.eE, ".contains(&byte);
        rest.starts_with('"') || matches!(scalar, "null" | "true" | "false") || scalar.bytes().all(is_number)
    }
}

/// An object whose end has not been read yet.
struct PartialJson<'a> {
    line: usize,
    first_line: &'a str,
    /// The text before the object on its first line.
    prefix: &'a str,
    json: String,
    nesting: JsonNesting,
}

impl<'a> PartialJson<'a> {
    /// Returns the first line as text, for an object that never ends.
    fn into_text_part(self) -> OutputPart<'a> {
        OutputPart { line: self.line, text: self.first_line, object: None }
    }
}

/// Splits `text` into objects and other lines, in the order of their first lines. Blank lines are left out.
pub(crate) fn split_into_parts(text: &str) -> Vec<OutputPart<'_>> {
    let mut parts = Vec::new();
    // The key is the `HOST: ` label that the lines of the object start with.
    let mut open_objects: BTreeMap<&str, PartialJson<'_>> = BTreeMap::new();
    // The label of the newest object. Lines without a label continue it, as after Ansible's `ok: [HOST] => {`.
    let mut newest_label = "";
    for (number, line_text) in (1..).zip(text.lines()) {
        let line_label = host_label(line_text);
        let key = if line_label.is_empty() { newest_label } else { line_label };
        let mut rest = line_text;
        // First continue the object that is open for this host.
        if let Some(mut object) = open_objects.remove(key) {
            let body = line_text.get(line_label.len()..).unwrap_or_default();
            // A brace that is not indented starts another object, so the open one was cut off.
            if body.starts_with('{') {
                parts.push(object.into_text_part());
            } else if !JsonNesting::can_continue(body) {
                open_objects.insert(key, object);
            } else if let Some(end) = object.nesting.find_object_end(body) {
                let (last, after) = body.split_at(end);
                parts.push(OutputPart {
                    line: object.line,
                    text: object.prefix,
                    object: Some(Cow::Owned(object.json + last)),
                });
                rest = after;
            } else {
                object.json.push_str(body);
                object.json.push('\n');
                open_objects.insert(key, object);
                continue;
            }
        }
        // Then look for new objects in what is left of the line.
        while let Some(start) = JsonNesting::find_object_start(rest) {
            let (prefix, json) = rest.split_at(start);
            let mut nesting = JsonNesting::default();
            let Some(end) = nesting.find_object_end(json) else {
                let object = PartialJson { line: number, first_line: rest, prefix, json: format!("{json}\n"), nesting };
                parts.extend(open_objects.insert(line_label, object).map(PartialJson::into_text_part));
                newest_label = line_label;
                rest = "";
                break;
            };
            let (json, after) = json.split_at(end);
            parts.push(OutputPart { line: number, text: prefix, object: Some(Cow::Borrowed(json)) });
            rest = after;
        }
        if !rest.trim().is_empty() {
            parts.push(OutputPart { line: number, text: rest, object: None });
        }
    }
    parts.extend(open_objects.into_values().map(PartialJson::into_text_part));
    parts.order_by_key(|part| part.line);
    parts
}

/// Returns the `HOST: ` that `pdsh` and `clush` put before each line, or an empty text.
pub(super) fn host_label(line: &str) -> &str {
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-@".contains(byte);
    let len = line.bytes().take_while(is_name).count();
    let has_label = len > 0 && line.get(len..len + 2) == Some(": ");
    if has_label { line.get(..len + 2).unwrap_or_default() } else { "" }
}

/// Returns valid JSON without the white space between its values.
pub(super) fn compact_json(json: &str) -> String {
    let mut is_string = false;
    let mut is_escaped = false;
    let mut compact = json.to_owned();
    compact.retain(|c| {
        is_string ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        is_string || !c.is_ascii_whitespace()
    });
    compact
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn objects(text: &str) -> Vec<Value> {
        let objects = split_into_parts(text).into_iter().filter_map(|part| part.object);
        objects.map(|json| serde_json::from_str(&json).unwrap()).collect()
    }

    #[test]
    fn text_around_an_object_is_kept() {
        let found = split_into_parts("{motd}\n\nh | {\"a\":\"}\"}rc 3\n");
        let texts: Vec<_> = found.iter().map(|part| (part.line, part.text, part.object.as_deref())).collect();
        assert_eq!(texts, [(1, "{motd}", None), (3, "h | ", Some("{\"a\":\"}\"}")), (3, "rc 3", None)]);
    }

    #[test]
    fn an_object_that_is_cut_off_does_not_hide_the_next() {
        for torn in ["{\"a\":[1,", "{\"a\":\"x", "{\n  \"a\": 1,", "h: {\"a\":", "{\"a\":", "{\"a\":[{\"c\":1},"] {
            let text = format!("{torn}\nConnection closed.\n{{\"b\":2}}\n");
            assert_eq!(objects(&text), [json!({"b": 2})], "{torn}");
        }
    }

    proptest::proptest! {
        #[test]
        fn interleaved_pretty_objects_are_found(key in "\\PC{0,8}", value in "\\PC{0,20}", number: i64) {
            let values = [json!({key.clone(): [value, {"n": number}, null]}), json!({key: {"x": [[], {}, true]}})];
            let pretty = values.clone().map(|value| serde_json::to_string_pretty(&value).unwrap());
            let mut lines: Vec<(usize, String)> = Vec::new();
            for (host, text) in pretty.iter().enumerate() {
                lines.extend(text.lines().map(|line| format!("kafka-{host}: {line}\n")).enumerate());
            }
            lines.sort();
            let text: String = lines.into_iter().map(|(_, line)| line).collect();
            proptest::prop_assert_eq!(objects(&text), values.clone());
            proptest::prop_assert_eq!(objects(&format!("Welcome\n{}\n{}", pretty[0], pretty[1])), values);
        }
    }
}
