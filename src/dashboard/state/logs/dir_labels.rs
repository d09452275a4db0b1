//! Gives the log dirs short names that tell them apart.

use std::path::PathBuf;

/// Returns the shortest unique end of each path, without the last parts that all of them share: `disk1` for `/disk1/kafka`.
pub(super) fn labels(paths: &[PathBuf]) -> Vec<String> {
    let mut all: Vec<Vec<_>> =
        paths.iter().map(|path| path.iter().map(|part| part.to_string_lossy()).collect()).collect();
    // Each keeps a part besides the root.
    while all.len() > 1
        && all.iter().all(|parts| parts.len() > 2 && parts.last() == all.first().and_then(|first| first.last()))
    {
        for parts in &mut all {
            parts.pop();
        }
    }
    let label = |parts: &Vec<_>| {
        let mut ends = (0..parts.len()).rev().filter_map(|start| parts.get(start..));
        let unique = ends.find(|end| all.iter().filter(|other| other.ends_with(end)).count() == 1);
        unique.unwrap_or(parts).join("/").replace("//", "/")
    };
    all.iter().map(label).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_the_part_that_differs() {
        let of = |paths: &[&str]| labels(&paths.iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(of(&["/var/lib/kafka/data"]), ["data"]);
        assert_eq!(of(&["/srv/data1", "/srv/data2"]), ["data1", "data2"]);
        assert_eq!(of(&["/mnt/disk1/vol/kafka-logs", "/mnt/disk2/vol/kafka-logs"]), ["disk1", "disk2"]);
        assert_eq!(of(&["/a/kafka", "/b/kafka", "/b/meta"]), ["a/kafka", "b/kafka", "meta"]);
        assert_eq!(of(&["/kafka", "/b/kafka"]), ["/kafka", "b/kafka"]);
    }
}
