//! The catalog of `krescue explain`: what each code means, what Kafka does about it and how to fix it.
//!
//! The text is in `assets/explain`, one file for each group. An entry has this format:
//!
//! ```text
//! == CODE [ALIAS...]
//! title: One line without a full stop
//! means: What it means. An indented line
//!   continues the line before it.
//! kafka: What Kafka does.
//! fix: How to fix it. Further fix lines and commands may follow in any order.
//! $ krescue verify --partition PARTITION
//! detail: A rare rule or a limit. There may be several.
//! ```
//!
//! A word in capitals in a command stands for a value that the user fills in.

use std::sync::LazyLock;

use crate::terms::Order;

const MAX_SUGGESTIONS: usize = 5;
/// The similarity, from 0 to 1, from which a code counts as a misspelling of another.
const MIN_SIMILARITY: f64 = 0.7;
/// A shorter input is part of too many codes to suggest them.
const MIN_PART_LEN: usize = 3;

/// The entries of one file.
#[derive(Debug)]
pub(crate) struct CatalogGroup {
    /// The file's name without its suffix. JSON output uses it.
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    pub(crate) entries: Vec<CatalogEntry>,
}

impl CatalogGroup {
    /// Returns the program whose behavior [`CatalogEntry::kafka`] describes.
    pub(crate) fn program(&self) -> &'static str {
        match self.name {
            "lints" => "MirrorMaker 2",
            _ => "Kafka",
        }
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct CatalogEntry {
    /// The code, spelled as krescue prints it.
    pub(crate) code: &'static str,
    pub(crate) aliases: Vec<&'static str>,
    pub(crate) title: String,
    pub(crate) meaning: String,
    pub(crate) kafka: String,
    pub(crate) fix: Vec<FixStep>,
    pub(crate) details: Vec<String>,
}

impl CatalogEntry {
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.code).chain(self.aliases.iter().copied())
    }

    pub(crate) fn commands(&self) -> impl Iterator<Item = &str> {
        self.fix.iter().filter_map(|step| match step {
            FixStep::Command(line) => Some(line.as_str()),
            FixStep::Text(_) => None,
        })
    }

    /// Adds one unwrapped line. A line without a known label is kept as text, so that a typo cannot hide it.
    fn add(&mut self, line: &str) {
        match line.split_once(' ') {
            Some(("title:", text)) => text.clone_into(&mut self.title),
            Some(("means:", text)) => text.clone_into(&mut self.meaning),
            Some(("kafka:", text)) => text.clone_into(&mut self.kafka),
            Some(("fix:", text)) => self.fix.push(FixStep::Text(text.to_owned())),
            Some(("detail:", text)) => self.details.push(text.to_owned()),
            Some(("$", command)) => self.fix.push(FixStep::Command(command.to_owned())),
            _ => self.fix.push(FixStep::Text(line.to_owned())),
        }
    }
}

/// A part of the section "How to fix it".
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum FixStep {
    Text(String),
    /// A shell command, which must not be wrapped.
    Command(String),
}

macro_rules! group {
    ($name:literal, $title:literal) => {
        CatalogGroup {
            name: $name,
            title: $title,
            entries: parse(include_str!(concat!("../../assets/explain/", $name, ".txt"))),
        }
    };
}

static CATALOG: LazyLock<Vec<CatalogGroup>> = LazyLock::new(|| {
    vec![
        group!("verdicts", "Verdicts"),
        group!("terms", "Risk classes, repairs and other terms"),
        group!("partitions", "Damage in a partition"),
        group!("files", "Indexes, checkpoints and metadata"),
        group!("host", "Log dirs, volumes and the host"),
        group!("plans", "Effects of a plan, and missing information"),
        group!("startup", "Events during startup (watch)"),
        group!("dump", "Problems in a single file (dump)"),
        group!("mirror", "MirrorMaker 2 failover and translation"),
        group!("lints", "MirrorMaker 2 lints (E error, W warning, I info)"),
        group!("errors", "Errors of krescue"),
    ]
});

/// Returns the groups in the order in which they are listed.
pub(crate) fn groups() -> &'static [CatalogGroup] {
    &CATALOG
}

pub(crate) fn entries() -> impl Iterator<Item = (&'static CatalogGroup, &'static CatalogEntry)> {
    groups().iter().flat_map(|group| group.entries.iter().map(move |entry| (group, entry)))
}

/// Returns the entry with this code or alias. Case, the separator between words and surrounding brackets are ignored.
pub(crate) fn find(code: &str) -> Option<(&'static CatalogGroup, &'static CatalogEntry)> {
    let query = normalize(code);
    entries().find(|(_, entry)| entry.names().any(|name| normalize(name) == query))
}

/// Returns the codes that resemble or contain `code`, the closest first.
pub(crate) fn suggestions(code: &str) -> Vec<&'static str> {
    let query = normalize(code);
    let mut candidates: Vec<(f64, &'static str)> = entries()
        .filter_map(|(_, entry)| {
            let name = normalize(entry.code);
            let similarity = strsim::normalized_damerau_levenshtein(&query, &name);
            let is_part = query.len() >= MIN_PART_LEN && name.contains(&query);
            (is_part || similarity >= MIN_SIMILARITY).then_some((similarity, entry.code))
        })
        .collect();
    candidates.order_by(|a, b| b.0.total_cmp(&a.0));
    candidates.truncate(MAX_SUGGESTIONS);
    candidates.into_iter().map(|(_, code)| code).collect()
}

/// Returns the letters and digits of `code` in lower case, with `_` between its words.
fn normalize(code: &str) -> String {
    let words: Vec<&str> = code.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    words.join("_").to_lowercase()
}

fn parse(file: &'static str) -> Vec<CatalogEntry> {
    file.strip_prefix("== ").unwrap_or(file).split("\n== ").filter_map(parse_entry).collect()
}

fn parse_entry(block: &'static str) -> Option<CatalogEntry> {
    let (header, body) = block.split_once('\n')?;
    let mut names = header.split_whitespace();
    let mut entry = CatalogEntry { code: names.next()?, aliases: names.collect(), ..CatalogEntry::default() };
    let unwrapped = body.replace("\n  ", " ");
    for line in unwrapped.lines().filter(|line| !line.is_empty()) {
        entry.add(line);
    }
    Some(entry)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_entry_has_all_sections() {
        for (_, entry) in entries() {
            let texts = [&entry.title, &entry.meaning, &entry.kafka];
            assert!(texts.iter().all(|text| !text.is_empty()), "{entry:?}");
            assert!(matches!(entry.fix.first(), Some(FixStep::Text(_))), "{entry:?}");
        }
    }

    #[test]
    fn no_name_is_used_twice() {
        let mut seen = BTreeSet::new();
        for name in entries().flat_map(|(_, entry)| entry.names()) {
            assert!(seen.insert(normalize(name)), "{name}");
        }
    }

    #[test]
    fn references_to_other_entries_resolve() {
        let reference = regex::Regex::new(r"\bsee (\w+[-_][\w-]+)").unwrap();
        let catalog = format!("{:?}", groups());
        assert!(reference.is_match(&catalog));
        for found in reference.captures_iter(&catalog) {
            assert!(find(&found[1]).is_some(), "{}", &found[0]);
        }
    }

    #[test]
    fn spelling_variants_find_the_same_entry() {
        for (input, code) in [
            ("CRC-Mismatch", "crc_mismatch"),
            (" [crc_mismatch]: ", "crc_mismatch"),
            ("e_flow_off", "E-FLOW-OFF"),
            ("class C", "class-c"),
            ("C", "class-c"),
            ("set_aside", "set-aside"),
            ("--hand-over=clean", "hand-over-clean"),
        ] {
            assert_eq!(find(input).map(|(_, entry)| entry.code), Some(code));
        }
        assert!(find("").is_none());
        assert!(find("crc").is_none());
    }

    #[test]
    fn typos_and_parts_of_codes_get_suggestions() {
        assert_eq!(suggestions("crc_mismach").first(), Some(&"crc_mismatch"));
        assert!(suggestions("tail").contains(&"torn_tail"));
        assert_eq!(suggestions("index").len(), MAX_SUGGESTIONS);
        assert!(suggestions("frobnicate").is_empty());
        assert!(suggestions("[]").is_empty());
    }

    #[test]
    fn wrapped_lines_are_joined_and_steps_keep_their_order() {
        let file = "== one first\ntitle: T\nmeans: M\n  more.\nkafka: K\nfix: F\n$ ls -l\nfix: G\ndetail: D\n\n\
                    == two\ntitle: U\n";
        let one = CatalogEntry {
            code: "one",
            aliases: vec!["first"],
            title: "T".into(),
            meaning: "M more.".into(),
            kafka: "K".into(),
            fix: vec![FixStep::Text("F".into()), FixStep::Command("ls -l".into()), FixStep::Text("G".into())],
            details: vec!["D".into()],
        };
        let two = CatalogEntry { code: "two", title: "U".into(), ..CatalogEntry::default() };
        assert_eq!(parse(file), [one, two]);
    }
}
