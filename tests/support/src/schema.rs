//! Checks JSON lines against `docs/schema.json`.
//!
//! The schema allows unknown fields, so that scripts survive a new release. This check is stricter and rejects them.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;

static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/schema.json");
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
});

/// Fails unless the schema describes all fields of each line, at any depth, and their values.
#[track_caller]
pub fn assert_described<'a>(lines: impl IntoIterator<Item = &'a Value>) {
    for line in lines {
        if let Err(problems) = check_line(line) {
            panic!("docs/schema.json does not describe {line}: {problems:#?}");
        }
    }
}

/// Looks for a definition that fits the line. The error has a problem for each definition of its kind.
pub fn check_line(line: &Value) -> Result<(), Vec<String>> {
    let mut problems = Vec::new();
    for schema in list(&SCHEMA["anyOf"]) {
        if schema["properties"]["kind"]["const"] != line["kind"] {
            continue;
        }
        match check(schema, line) {
            Ok(()) => return Ok(()),
            Err(problem) => problems.push(format!("{}: {problem}", schema["title"])),
        }
    }
    Err(problems)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn check(schema: &Value, value: &Value) -> Result<(), String> {
    if *schema == true || schema.as_object().is_some_and(|keywords| keywords.keys().all(|key| key == "description")) {
        return Ok(());
    }
    let described = described_fields(schema, value)?;
    let mut names = value.as_object().into_iter().flat_map(|object| object.keys());
    match names.find(|name| !described.contains(name.as_str())) {
        Some(name) => Err(format!("{name} is not described")),
        None => Ok(()),
    }
}

/// Validates `value`, and returns those of its fields that `schema` describes.
fn described_fields<'a>(schema: &Value, value: &'a Value) -> Result<BTreeSet<&'a str>, String> {
    check_type(schema, value)?;
    for (index, item) in list(value).iter().enumerate() {
        if let Some(item_schema) = schema["prefixItems"].get(index).or(schema.get("items")) {
            check(item_schema, item)?;
        }
    }
    for name in list(&schema["required"]).iter().filter_map(Value::as_str) {
        if value.is_object() && value.get(name).is_none() {
            return Err(format!("{name} is missing"));
        }
    }

    let mut described = BTreeSet::new();
    for (name, field) in value.as_object().into_iter().flatten() {
        if let Some(field_schema) = schema["properties"].get(name).or(schema.get("additionalProperties")) {
            check(field_schema, field).map_err(|problem| format!("{name}: {problem}"))?;
            described.insert(name.as_str());
        }
    }
    let base = schema["$ref"].as_str().map(|path| SCHEMA.pointer(path.trim_start_matches('#')).unwrap());
    for part in base.into_iter().chain(list(&schema["allOf"])) {
        described.extend(described_fields(part, value)?);
    }
    for keyword in ["oneOf", "anyOf"] {
        let results: Vec<_> = list(&schema[keyword]).iter().map(|variant| described_fields(variant, value)).collect();
        let fitting = results.iter().flatten().count();
        let is_ambiguous = keyword == "oneOf" && fitting > 1;
        if is_ambiguous || (fitting == 0 && !results.is_empty()) {
            return Err(format!("{fitting} variants fit: {results:?}"));
        }
        described.extend(results.into_iter().flatten().flatten());
    }
    Ok(described)
}

fn check_type(schema: &Value, value: &Value) -> Result<(), String> {
    let is_of_type = |name: &Value| match name.as_str().unwrap() {
        "null" => value.is_null(),
        "boolean" => value.is_boolean(),
        "integer" => value.is_i64() || value.is_u64(),
        "number" => value.is_number(),
        "string" => value.is_string(),
        "array" => value.is_array(),
        _ => value.is_object(),
    };
    let fits = |keyword: &str, rule: &Value| match keyword {
        "type" if rule.is_array() => list(rule).iter().any(is_of_type),
        "type" => is_of_type(rule),
        "const" => rule == value,
        "enum" => list(rule).contains(value),
        "minimum" => !value.is_number() || value.as_f64() >= rule.as_f64(),
        "maximum" => !value.is_number() || value.as_f64() <= rule.as_f64(),
        _ => true,
    };
    match schema.as_object().into_iter().flatten().find(|(keyword, rule)| !fits(keyword, rule)) {
        Some((keyword, rule)) => Err(format!("{value} does not fit {keyword} {rule}")),
        None if *schema == false => Err(format!("{value} is not allowed")),
        None => Ok(()),
    }
}
