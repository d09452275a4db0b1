//! A YAML or JSON document as a tree that keeps the line of each value.
//!
//! The tree is built from the parser's events. A connector can be at any depth, so serde would have no type to read it
//! into, and would turn the text `3.10` into the number 3.1.

use std::collections::BTreeMap;
use std::rc::Rc;

use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

use super::ConnectFileError;
use crate::terms::limits;

const MAX_DEPTH: usize = 64;
const NODE_OVERHEAD_BYTES: usize = 16;

/// A value and its line, from 1.
#[derive(Debug)]
pub(super) struct DocumentNode {
    pub(super) line: usize,
    /// The size with all YAML aliases expanded. It is limited, because a few nested aliases can stand for gigabytes.
    expanded_bytes: usize,
    value: Value,
}

#[derive(Debug)]
enum Value {
    Null,
    Text(String),
    List(Vec<Rc<DocumentNode>>),
    Map(BTreeMap<String, Rc<DocumentNode>>),
}

impl DocumentNode {
    /// Returns the value of `key`, unless it is null.
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        let Value::Map(map) = &self.value else {
            return None;
        };
        map.get(key).map(Rc::as_ref).filter(|node| !matches!(node.value, Value::Null))
    }

    pub(super) fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    pub(super) fn text_of(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }

    /// Returns the keys and values of a mapping.
    pub(super) fn entries(&self) -> Vec<(&str, &Self)> {
        match &self.value {
            Value::Map(map) => map.iter().map(|(key, node)| (key.as_str(), node.as_ref())).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the items of a list, or the values of a mapping.
    pub(super) fn children(&self) -> Vec<&Self> {
        match &self.value {
            Value::List(items) => items.iter().map(Rc::as_ref).collect(),
            _ => self.entries().into_iter().map(|(_, node)| node).collect(),
        }
    }
}

/// A list or mapping whose end has not been read yet.
struct OpenCollection {
    line: usize,
    /// The parser's id of its YAML anchor (`&name`), or 0 if it has none.
    anchor: usize,
    items: Vec<Rc<DocumentNode>>,
}

/// Parses all documents of `text`, which starts on line `first_line`.
pub(super) fn parse(text: &str, first_line: usize) -> Result<Vec<Rc<DocumentNode>>, ConnectFileError> {
    let mut parser = Parser::new_from_str(text);
    let mut documents = Vec::new();
    let mut open = Vec::<OpenCollection>::new();
    let mut anchors: BTreeMap<usize, Rc<DocumentNode>> = BTreeMap::new();
    let mut total_bytes = 0;
    loop {
        let (event, marker) = parser.next_token().map_err(|error| {
            let cause = format!("the text is not valid YAML or JSON: {}", error.info());
            ConnectFileError::new(error.marker().line() + first_line - 1, cause)
        })?;
        let line = marker.line() + first_line - 1;
        let error_here = |cause: &str| ConnectFileError::new(line, cause);
        let (node, anchor) = match event {
            Event::StreamEnd => return Ok(documents),
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                if open.len() == MAX_DEPTH {
                    return Err(error_here("the values are nested more than 64 levels deep"));
                }
                open.push(OpenCollection { line, anchor, items: Vec::new() });
                continue;
            }
            Event::Scalar(text, style, anchor, _) => {
                let is_null = style == TScalarStyle::Plain && matches!(text.as_str(), "" | "~" | "null");
                let expanded_bytes = NODE_OVERHEAD_BYTES + text.len();
                total_bytes += expanded_bytes;
                let value = if is_null { Value::Null } else { Value::Text(text) };
                (Rc::new(DocumentNode { line, expanded_bytes, value }), anchor)
            }
            Event::Alias(anchor) => {
                let node = anchors.get(&anchor).ok_or_else(|| error_here("an alias refers to itself"))?;
                total_bytes += node.expanded_bytes;
                (Rc::clone(node), 0)
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let OpenCollection { line, anchor, items } = open.pop().ok_or_else(|| error_here("unexpected end"))?;
                let expanded_bytes = NODE_OVERHEAD_BYTES + items.iter().map(|item| item.expanded_bytes).sum::<usize>();
                total_bytes += NODE_OVERHEAD_BYTES;
                let value = if event == Event::MappingEnd { build_mapping(&items) } else { Value::List(items) };
                (Rc::new(DocumentNode { line, expanded_bytes, value }), anchor)
            }
            _ => continue,
        };
        if total_bytes > limits::MM2_EXPANDED.len() {
            return Err(error_here(&format!(
                "the values are larger than the limit of {}, with their aliases expanded",
                limits::MM2_EXPANDED
            )));
        }
        if anchor > 0 {
            anchors.insert(anchor, Rc::clone(&node));
        }
        open.last_mut().map_or(&mut documents, |open| &mut open.items).push(node);
    }
}

/// Pairs keys with values, and applies the merge key `<<`.
fn build_mapping(items: &[Rc<DocumentNode>]) -> Value {
    let mut map = BTreeMap::new();
    for [key, node] in items.as_chunks::<2>().0 {
        if key.text() != Some("<<") {
            map.insert(key.text().unwrap_or_default().to_owned(), Rc::clone(node));
            continue;
        }
        let merged = match &node.value {
            Value::List(items) => items.as_slice(),
            _ => std::slice::from_ref(node),
        };
        for other in merged {
            if let Value::Map(other) = &other.value {
                for (key, node) in other {
                    map.entry(key.clone()).or_insert_with(|| Rc::clone(node));
                }
            }
        }
    }
    Value::Map(map)
}
