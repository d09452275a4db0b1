//! An entry of the catalog, and the parser of the files in `assets/explain`.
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

/// The explanation of one code.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    /// The code, spelled as krescue prints it.
    pub(crate) code: &'static str,
    /// Other names that lead to this entry.
    pub(crate) aliases: Vec<&'static str>,
    pub(crate) title: String,
    pub(crate) meaning: String,
    /// What Kafka does about it.
    pub(crate) kafka: String,
    pub(crate) fix: Vec<Step>,
    pub(crate) details: Vec<String>,
}

/// A part of the section "How to fix it".
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Text(String),
    /// A shell command, which must not be wrapped.
    Command(String),
}

impl Entry {
    /// Returns the code and its aliases.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.code).chain(self.aliases.iter().copied())
    }

    /// Returns the commands of the fix.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &str> {
        self.fix.iter().filter_map(|step| match step {
            Step::Command(line) => Some(line.as_str()),
            Step::Text(_) => None,
        })
    }

    /// Adds one unwrapped line. A line without a known label is kept as text, so that a typo cannot hide it.
    fn add(&mut self, line: &str) {
        match line.split_once(' ') {
            Some(("title:", text)) => text.clone_into(&mut self.title),
            Some(("means:", text)) => text.clone_into(&mut self.meaning),
            Some(("kafka:", text)) => text.clone_into(&mut self.kafka),
            Some(("fix:", text)) => self.fix.push(Step::Text(text.to_owned())),
            Some(("detail:", text)) => self.details.push(text.to_owned()),
            Some(("$", command)) => self.fix.push(Step::Command(command.to_owned())),
            _ => self.fix.push(Step::Text(line.to_owned())),
        }
    }
}

/// Returns the entries of a file.
pub(super) fn parse(file: &'static str) -> Vec<Entry> {
    let blocks = file.strip_prefix("== ").unwrap_or(file).split("\n== ");
    blocks.filter_map(parse_entry).collect()
}

fn parse_entry(block: &'static str) -> Option<Entry> {
    let (header, body) = block.split_once('\n')?;
    let mut names = header.split_whitespace();
    let mut entry = Entry { code: names.next()?, aliases: names.collect(), ..Entry::default() };
    let unwrapped = body.replace("\n  ", " ");
    for line in unwrapped.lines().filter(|line| !line.is_empty()) {
        entry.add(line);
    }
    Some(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapped_lines_are_joined_and_steps_keep_their_order() {
        let file = "== one first\ntitle: T\nmeans: M\n  more.\nkafka: K\nfix: F\n$ ls -l\nfix: G\ndetail: D\n\n\
                    == two\ntitle: U\n";
        let one = Entry {
            code: "one",
            aliases: vec!["first"],
            title: "T".into(),
            meaning: "M more.".into(),
            kafka: "K".into(),
            fix: vec![Step::Text("F".into()), Step::Command("ls -l".into()), Step::Text("G".into())],
            details: vec!["D".into()],
        };
        let two = Entry { code: "two", title: "U".into(), ..Entry::default() };
        assert_eq!(parse(file), [one, two]);
    }
}
