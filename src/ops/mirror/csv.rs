//! Writes resume offsets in the format of `kafka-consumer-groups.sh --reset-offsets --from-file`.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write as _;
use std::ops::RangeFrom;
use std::path::{Path, PathBuf};

use crate::disk::files;
use crate::mirror::FailoverPosition;
use crate::ops::{ErrorCode, OpError};
use crate::terms::printable::{is_unprintable, printable};

/// The maximum length of a file name's stem, in bytes. It leaves room for a number and `.csv` within Linux's 255.
const MAX_STEM: usize = 240;

/// Writes one file into `dir` for each group whose offsets can be set. Returns the files by group.
pub(crate) fn write_csv<'a>(
    dir: &Path,
    positions: &'a [FailoverPosition],
) -> Result<BTreeMap<&'a str, PathBuf>, OpError> {
    let failed = |path: &Path, error: &std::io::Error| {
        OpError::failed(format!("cannot write {}", path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(error)
            .hint("Pass a writable directory: --csv DIR.")
    };
    files::create_dir_all(dir, 0o777).map_err(|error| failed(dir, &error))?;
    let contents = contents(positions);
    let names = file_names(contents.keys().copied());
    let mut files = BTreeMap::new();
    for ((group, name), lines) in names.into_iter().zip(contents.values()) {
        let path = dir.join(name);
        files::write(&path, lines).map_err(|error| failed(&path, &error))?;
        files.insert(group, path);
    }
    Ok(files)
}

/// Returns the `topic,partition,offset` lines of each group whose offsets can be set.
fn contents(positions: &[FailoverPosition]) -> BTreeMap<&str, String> {
    let mut files: BTreeMap<&str, String> = BTreeMap::new();
    for row in positions.iter().filter(|row| row.can_be_set()) {
        if let Some(position) = row.position {
            let file = files.entry(&row.group).or_default();
            // Writing to a `String` cannot fail.
            let _ = writeln!(file, "{},{},{position}", field(&row.remote_topic), row.partition);
        }
    }
    files
}

/// Returns a topic name as one field on one line. A name that Kafka allows is unchanged.
fn field(topic: &str) -> String {
    let topic = printable(topic);
    if topic.contains([',', '"']) { format!("\"{}\"", topic.replace('"', "\"\"")) } else { topic.into_owned() }
}

/// Returns a distinct file name for each group.
fn file_names<'a>(groups: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, String> {
    let mut names: BTreeMap<&str, String> = BTreeMap::new();
    let mut taken = BTreeSet::new();
    let mut numbers: HashMap<String, RangeFrom<u64>> = HashMap::new();
    for group in groups {
        let plain = file_name(group);
        let stem = plain.trim_end_matches(".csv");
        let numbered = numbers.entry(stem.to_owned()).or_insert(2..).map(|number| format!("{stem}~{number}.csv"));
        let mut free = std::iter::once(plain.clone()).chain(numbered);
        if let Some(name) = free.find(|name| taken.insert(name.clone())) {
            names.insert(group, name);
        }
    }
    names
}

/// Returns the name of a group's file. Slashes and control characters become `_`, and a long name is shortened.
fn file_name(group: &str) -> String {
    let name: String =
        group.chars().map(|letter| if letter == '/' || is_unprintable(letter) { '_' } else { letter }).collect();
    let name = name.trim_start_matches('.');
    let name = name.split_at(name.floor_char_boundary(MAX_STEM)).0;
    format!("{}.csv", if name.is_empty() { "_" } else { name })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_are_shortened_and_stay_distinct() {
        let groups = ["a", "b"].map(|end| format!("x{}{end}", "é".repeat(200)));
        let names = file_names(groups.iter().map(String::as_str));
        let lengths: Vec<usize> = names.values().map(String::len).collect();
        assert_eq!(lengths, [243, 245]);
    }

    #[test]
    fn a_topic_name_is_one_field() {
        assert_eq!(field("a.b-c_d"), "a.b-c_d");
        assert_eq!(field("a,0,\"1\nb"), r#""a,0,""1\nb""#);
    }

    #[test]
    fn groups_with_similar_names_get_separate_files() {
        let names = file_names(["a/b", "a_b", "a_b~2", "..", ".hidden"].into_iter());
        let names: Vec<&str> = names.values().map(String::as_str).collect();
        assert_eq!(names, ["_.csv", "hidden.csv", "a_b.csv", "a_b~2.csv", "a_b~2~2.csv"]);
    }
}
