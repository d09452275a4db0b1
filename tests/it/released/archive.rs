//! An archive of `tests/golden/released`: files that a released program stored, and what it made of them.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use krescue::testing::ops::recording::Recording;
use serde_json::Value;
use test_support::apply::contents;
use test_support::golden_archive::{Files, unpack};
use test_support::namespace::mount_tmpfs;
use test_support::program::{RunOutput, run};

/// Where the files were written.
pub(super) const ROOT: &str = "/srv";

/// Separates a symbolic link from its target in `stamps.txt`.
const ARROW: &str = " -> ";

/// JSON fields that may differ: text for people, and an age by the wall clock.
const UNSTABLE: [&str; 4] = ["text", "next", "cause", "age_s"];

pub(super) struct Archive {
    name: String,
    files: Files,
}

impl Drop for Archive {
    /// Names the archive in the output of a test that fails on it.
    fn drop(&mut self) {
        if std::thread::panicking() {
            let _ = writeln!(std::io::stderr(), "in the archive {}", self.name);
        }
    }
}

impl Archive {
    pub(super) fn open(name: &str) -> Self {
        let path = format!("{}/tests/golden/released/{name}.tar.zst", env!("CARGO_MANIFEST_DIR"));
        Self { name: name.to_owned(), files: unpack(&fs::read(path).unwrap()) }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.files.contains_key(name)
    }

    pub(super) fn bytes(&self, name: &str) -> &[u8] {
        &self.files[name]
    }

    pub(super) fn text(&self, name: &str) -> &str {
        std::str::from_utf8(&self.files[name]).unwrap()
    }

    pub(super) fn expected_lines(&self, name: &str) -> Vec<Value> {
        let lines = self.text(&format!("expected/{name}.jsonl")).lines();
        lines.map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Returns the hash in the summary of the expected output `name`.
    pub(super) fn plan_hash(&self, name: &str) -> String {
        let summary = self.expected_lines(name).pop().unwrap();
        summary["plan"].as_str().unwrap().to_owned()
    }

    /// Restores the folder of `host` on a new tmpfs, with the inode numbers and modification times that its plan knows.
    pub(super) fn restore(&self, host: &str) {
        let root = Path::new(ROOT);
        mount_tmpfs(root, "mode=0755");
        let stamps = self.text("stamps.txt").lines().map(|line| {
            let [inode, time, name] = *line.splitn(3, ' ').collect::<Vec<_>>() else {
                panic!("stamps.txt: {line}");
            };
            let (seconds, fraction) = time.split_once('.').unwrap();
            let time = Duration::new(seconds.parse().unwrap(), fraction[..9].parse().unwrap());
            (inode.parse::<u64>().unwrap(), UNIX_EPOCH + time, name)
        });
        let stamps = stamps.filter(|(_, _, name)| Path::new(name).starts_with(host));
        let (links, mut stamps): (Vec<_>, Vec<_>) = stamps.partition(|(_, _, name)| name.contains(ARROW));
        // A file may be older than its folder, so all are created side by side and moved afterwards.
        let staged = |inode: u64| root.join(inode.to_string());
        let mut last = fs::metadata(root).unwrap().ino();
        for &(inode, _, name) in &stamps {
            if inode == last {
                // A hard link in the quarantine.
                continue;
            }
            for _ in last + 1..inode {
                File::create(root.join("spare")).unwrap();
                fs::remove_file(root.join("spare")).unwrap();
            }
            match self.files.get(name) {
                Some(bytes) => fs::write(staged(inode), bytes).unwrap(),
                None => fs::create_dir(staged(inode)).unwrap(),
            }
            last = fs::metadata(staged(inode)).unwrap().ino();
            assert_eq!(last, inode, "this tmpfs does not number inodes in order");
        }
        stamps.sort_by_key(|&(_, _, name)| name);
        for &(inode, _, name) in &stamps {
            if self.files.contains_key(name) {
                fs::hard_link(staged(inode), root.join(name)).unwrap();
            } else {
                fs::rename(staged(inode), root.join(name)).unwrap();
            }
        }
        for (name, target) in links.iter().filter_map(|(_, _, link)| link.split_once(ARROW)) {
            symlink(target, root.join(name)).unwrap();
        }
        for &(inode, time, name) in &stamps {
            if staged(inode).exists() {
                fs::remove_file(staged(inode)).unwrap();
            }
            let file = File::open(root.join(name)).unwrap();
            file.set_modified(time).unwrap();
        }
    }

    /// Runs `command` in a new folder with the archive's files whose names start with one of `prefixes`.
    pub(super) fn with_files(&self, prefixes: &[&str], command: &str) -> (tempfile::TempDir, RunOutput) {
        let folder = tempfile::tempdir().unwrap();
        for (name, bytes) in &self.files {
            if prefixes.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with('/') {
                let path = folder.path().join(name);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, bytes).unwrap();
            }
        }
        let ran = run(folder.path(), &command.split(' ').collect::<Vec<_>>());
        (folder, ran)
    }

    /// Fails unless `log_dirs` have the files that the released program left. The checksums name them from `base`.
    pub(super) fn assert_files(&self, base: &Path, log_dirs: &[&str], expected: &str) {
        let mut lines = Vec::new();
        let files = log_dirs.iter().flat_map(|dir| {
            let files = contents(&base.join(dir)).into_iter();
            files.map(move |(path, bytes)| (Path::new(dir).join(path), bytes))
        });
        for (path, bytes) in files {
            if base.join(&path).is_file() && !path.ends_with(".lock") {
                let mut line = String::new();
                for byte in ring::digest::digest(&ring::digest::SHA256, &bytes).as_ref() {
                    write!(line, "{byte:02x}").unwrap();
                }
                lines.push(format!("{line}  {}", path.display()));
            }
        }
        let mut wanted: Vec<_> = self.text(&format!("expected/{expected}.sha256")).lines().collect();
        wanted.sort_unstable();
        lines.sort_unstable();
        assert_eq!(lines, wanted);
    }

    /// Fails unless `ran` printed the released program's lines of `kind`, with the same value in each field that it had.
    pub(super) fn assert_same_lines(&self, ran: &RunOutput, kind: &str, expected: &str) {
        let mut released = self.expected_lines(expected);
        released.retain(|line| line["kind"] == kind);
        let today = ran.kind(kind);
        assert!(!released.is_empty(), "{expected} has no {kind} line");
        assert_eq!(today.len(), released.len(), "{ran:?}");
        for (today, released) in today.iter().zip(&released) {
            for (field, value) in released.as_object().unwrap() {
                let may_differ = UNSTABLE.contains(&field.as_str());
                assert!(may_differ || today[field] == *value, "{field}: {today} was {released}");
            }
        }
    }

    pub(super) fn assert_replayed_whole(&self, name: &str) {
        let recording = Recording::read(&self.files[name][..], name).unwrap();
        assert_eq!((recording.unknown, recording.is_torn), (0, false));
        assert_eq!(recording.facts.len(), self.text(name).lines().count() - 1);
        self.with_files(&[name], &format!("replay {name}")).1.exits(0);
    }
}
