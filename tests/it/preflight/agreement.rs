//! The commands, the metrics and the banner agree about a broker wherever they have read the same facts.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};

use serde_json::Value;
use test_support::namespace::is_root;
use test_support::program::{RunOutput, run};
use test_support::random::Random;
use test_support::sweep;
use test_support::volumes::fast_tempdir;

/// A fault in one partition. Each shows in its files, so every command can find it.
#[derive(Debug, Clone, Copy)]
enum Fault {
    ReadOnlyEpochs,
    ReadOnlySegment,
    MalformedEpochs,
    Duplicate,
    NoIndex,
    NoSegment,
    FlippedBit,
    TornTail,
}

const FAULTS: [Fault; 8] = [
    Fault::ReadOnlyEpochs,
    Fault::ReadOnlySegment,
    Fault::MalformedEpochs,
    Fault::Duplicate,
    Fault::NoIndex,
    Fault::NoSegment,
    Fault::FlippedBit,
    Fault::TornTail,
];

/// The partitions of the first log dir that have several segments and no damage.
const PARTITIONS: [&str; 3] = ["clicks-1", "orders-1", "metrics-0"];

fn files(dir: &Path) -> Vec<PathBuf> {
    let paths: BTreeSet<_> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.into_iter().collect()
}

impl Fault {
    fn apply(self, dir: &Path, random: &mut Random) {
        let mut segments = files(dir);
        segments.retain(|path| {
            path.extension().is_some_and(|extension| extension == "log") && path.metadata().unwrap().len() > 0
        });
        let segment = &segments[random.below(segments.len())];
        let last = segments.last().unwrap();
        let epochs = dir.join("leader-epoch-checkpoint");
        let read_only = |path: &Path| fs::set_permissions(path, fs::Permissions::from_mode(0o444)).unwrap();
        let open = |path: &Path| fs::File::options().read(true).write(true).open(path).unwrap();
        match self {
            Self::ReadOnlyEpochs => read_only(&epochs),
            Self::ReadOnlySegment => read_only(segment),
            Self::MalformedEpochs => fs::write(epochs, "x").unwrap(),
            Self::Duplicate => {
                let copy = dir.ancestors().nth(2).unwrap().join("data2").join(dir.file_name().unwrap());
                fs::create_dir(&copy).unwrap();
                for file in files(dir) {
                    fs::copy(&file, copy.join(file.file_name().unwrap())).unwrap();
                }
            }
            Self::NoIndex => fs::remove_file(segment.with_extension("index")).unwrap(),
            Self::NoSegment => fs::remove_file(segment).unwrap(),
            Self::FlippedBit => {
                let file = open(segment);
                let mut byte = [0];
                let position = random.below(usize::try_from(file.metadata().unwrap().len()).unwrap()) as u64;
                file.read_exact_at(&mut byte, position).unwrap();
                file.write_all_at(&[byte[0] ^ 1], position).unwrap();
            }
            Self::TornTail => open(last).set_len(last.metadata().unwrap().len() - 7).unwrap(),
        }
    }
}

/// Root may write any file, so the broker must be another user.
fn give_away(path: &Path) {
    chown(path, Some(4711), Some(4711)).unwrap();
    if path.is_dir() {
        for file in files(path) {
            give_away(&file);
        }
    }
}

fn has_fatal(ran: &RunOutput) -> bool {
    ran.kind("finding").iter().any(|finding| finding["severity"] == "fatal")
}

fn verdict(line: &Value) -> String {
    line["verdict"].as_str().unwrap().to_owned()
}

/// Orders the verdicts from the best to the worst.
fn rank(verdict: &str) -> usize {
    ["safe_to_start", "start_with_care", "do_not_start"].iter().position(|known| *known == verdict).unwrap()
}

/// Returns the verdict of `preflight` on the broker of `seed`, and whether its startup fails.
fn compare(seed: u64) -> (String, bool) {
    let home = fast_tempdir();
    let folder = fast_tempdir();
    let mut random = Random::new(seed);
    let tree = krescue::testing::demo::write_broker(folder.path()).unwrap();
    // The demo's own damage would decide every verdict.
    for name in ["payments-1", "orders-2"] {
        fs::remove_dir_all(tree.log_dirs[0].join(name)).unwrap();
    }
    let faults: Vec<_> = PARTITIONS
        .iter()
        .take(random.below(4))
        .map(|partition| (partition, FAULTS[random.below(FAULTS.len())]))
        .collect();
    for (partition, fault) in &faults {
        fault.apply(&tree.log_dirs[0].join(partition), &mut random);
    }
    if is_root() {
        tree.log_dirs.iter().for_each(|dir| give_away(dir));
    }
    let dirs = format!("{},{}", tree.log_dirs[0].display(), tree.log_dirs[1].display());
    let options = ["--log-dirs", &dirs, "--kafka-version", "4.4.0", "--read-only"];
    let json = |words: &[&str]| run(home.path(), &[&options, words, &["--json"]].concat());
    let case = format!("seed {seed}: {faults:?}");

    // These three read names, sizes and small files.
    let metrics = home.path().join("krescue.prom");
    let status =
        run(home.path(), &[&options[..4], &["status", "--json", "--prometheus", metrics.to_str().unwrap()]].concat());
    let status = status.kind("status").remove(0);
    let structure = json(&["preflight", "--structure"]);
    assert_eq!(verdict(&status), verdict(&structure.summary()), "{case}");
    assert_eq!(status["verdict_text"], structure.summary()["verdict_text"], "{case}");
    let label = format!("verdict=\"{}\"}} 1", verdict(&status));
    assert!(fs::read_to_string(&metrics).unwrap().contains(&label), "{case}");

    // These read the batches too.
    let preflight = json(&["preflight"]);
    let verify = json(&["verify"]);
    let full = verdict(&preflight.summary());
    assert!(verdict(&status) != "do_not_start" || full == "do_not_start", "{case}");
    let verified = verdict(&verify.summary());
    assert!(
        rank(&verified) >= rank(&full) && (verified == "do_not_start") == (full == "do_not_start"),
        "{case}: {verified}, {full}"
    );
    let fails = has_fatal(&preflight);
    let others = [
        status["preflight"]["fatal"] != 0,
        has_fatal(&structure),
        has_fatal(&json(&["scan"])),
        has_fatal(&json(&["recover"])),
    ];
    assert_eq!(others, [fails; 4], "{case}: status, preflight --structure, scan, recover");

    {
        let mut terminal = test_support::program::open_terminal(&options, home.path(), (200, 50));
        let text = preflight.summary()["verdict_text"].as_str().unwrap().to_owned();
        let (label, reason) = text.split_once(": ").unwrap();
        terminal.wait_for(&format!("{label} for {case}"), |screen| {
            screen.contains(&format!(" {label} ")) && screen.contains("Next: ") && !screen.contains("Next: wait")
        });
        // The banner gives the first word a capital.
        terminal.see_in_verdict(&reason.split(". ").next().unwrap()[1..]);
    }
    (full, fails)
}

#[test]
fn every_command_the_metrics_and_the_banner_give_one_verdict() {
    let results: BTreeSet<_> = sweep::seeds(0..120, 20).map(compare).collect();
    if sweep::is_exhaustive() {
        for kind in [("start_with_care", false), ("do_not_start", false), ("do_not_start", true)] {
            assert!(results.contains(&(kind.0.to_owned(), kind.1)), "no seed gives {kind:?}");
        }
    }
}

/// Kafka replaces this file by a rename, so it starts although it may not write to it.
#[test]
fn a_read_only_epoch_checkpoint_is_fatal_for_no_command() {
    let home = fast_tempdir();
    let folder = fast_tempdir();
    let tree = krescue::testing::demo::write_broker(folder.path()).unwrap();
    Fault::ReadOnlyEpochs.apply(&tree.log_dirs[0].join("orders-1"), &mut Random::new(0));
    if is_root() {
        tree.log_dirs.iter().for_each(|dir| give_away(dir));
    }
    for command in ["preflight", "scan", "recover"] {
        let ran = run(
            home.path(),
            &["--config", tree.config.to_str().unwrap(), "--kafka-version", "4.4.0", command, "--json"],
        );
        assert!(!ran.kind("finding").is_empty() && !has_fatal(&ran), "{command}: {}", ran.out);
    }
}

#[test]
fn a_plan_names_a_duplicate_partition_once() {
    let home = fast_tempdir();
    let folder = fast_tempdir();
    let tree = krescue::testing::demo::write_broker(folder.path()).unwrap();
    Fault::Duplicate.apply(&tree.log_dirs[0].join("orders-1"), &mut Random::new(0));
    let ran = run(home.path(), &["--config", tree.config.to_str().unwrap(), "--kafka-version", "4.4.0", "recover"]);
    assert!(ran.out.contains("Kafka cannot load orders-1, and"), "{}", ran.out);
}
