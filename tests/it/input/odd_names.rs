//! Valid names that look like an option, a partition, an error or an ordinary word.

use std::fs;
use std::process::Command;

use krescue::testing::cli::{grammar, normalized};
use krescue::testing::plan::AdminRequest;
use test_support::fixture::{Tree, file_name};
use test_support::program::{RunOutput, run};
use test_support::volumes::fast_tempdir;

const TOPICS: [&str; 6] = ["-x", "--apply", "-", "-x-1", "a-1", "a"];

fn broker() -> Tree {
    let tree = Tree::t4();
    let mut settings = vec!["t retention.ms=-1\n".to_owned()];
    for topic in TOPICS {
        tree.add_partition("d1", &format!("{topic}-1"), 3);
        settings.push(format!("{topic} cleanup.policy=delete,retention.ms=1\n"));
    }
    tree.write("topics", settings.concat());
    let ends = TOPICS.map(|topic| format!("{topic} 1 3000\n")).concat();
    for kind in ["recovery-point", "replication"] {
        let file = format!("d1/{kind}-offset-checkpoint");
        tree.write(&file, format!("0\n7\nt 0 4000\n{ends}"));
    }
    tree.write("d1/.kafka_cleanshutdown", "");
    tree
}

fn krescue(tree: &Tree, words: &[&str]) -> RunOutput {
    let global = ["--log-dirs=d1", "--topic-config=topics", "--kafka-version=4.4.0"];
    run(&tree.path("."), &[&global, words].concat())
}

/// Runs the last printed command of krescue with `more` arguments, as a shell splits it.
#[track_caller]
fn follow(tree: &Tree, ran: &RunOutput, more: &str) -> RunOutput {
    let printed = ran.out.rsplit_once("krescue --");
    let (_, rest) = printed.unwrap_or_else(|| panic!("{ran:?}"));
    let script = format!("printf '%s\\n' --{} {more}", rest.lines().next().unwrap());
    let words = Command::new("sh").args(["-c", &script]).output().unwrap();
    let words = String::from_utf8(words.stdout).unwrap();
    run(&tree.path("."), &words.lines().collect::<Vec<_>>())
}

/// Returns the topics that have lost their first segment.
fn shortened(tree: &Tree) -> Vec<&'static str> {
    let first = |topic: &str| tree.path(&format!("d1/{topic}-1/{}", file_name(0, "log")));
    TOPICS.into_iter().filter(|topic| !first(topic).exists()).collect()
}

#[test]
#[ignore = "slow"]
fn the_printed_cleanup_deletes_from_exactly_the_named_topic_or_partition() {
    for (typed, topic) in [
        (&["--past-retention=-x"][..], "-x"),
        (&["--past-retention=--apply"], "--apply"),
        (&["--past-retention", "-:"], "-"),
        (&["--past-retention", "-x-1"], "-x-1"),
        (&["--past-retention", "-x:1"], "-x"),
        (&["--past-retention", "a-1"], "a-1"),
        (&["--past-retention", "a:1"], "a"),
        (&["--past-retention", "d1/a-1"], "a"),
    ] {
        let tree = broker();
        let plan = krescue(&tree, &[&["cleanup"], typed, &["--quarantine=none"]].concat());
        follow(&tree, &plan, "").exits(0);
        assert_eq!(shortened(&tree), [topic], "{typed:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_next_steps_of_a_partition_stay_with_that_partition() {
    for topic in TOPICS {
        let tree = broker();
        let listed = krescue(&tree, &["segments", &format!("{topic}-1")]);
        let plan = follow(&tree, &listed, "--quarantine=none");
        follow(&tree, &plan, "").exits(0);
        assert_eq!(shortened(&tree), [topic]);
    }
}

#[test]
fn a_request_for_the_cluster_never_has_a_topic_that_reads_as_an_option() {
    let home = fast_tempdir();
    for topic in TOPICS {
        let command = AdminRequest::Restore { topic: topic.to_owned() }.command_text();
        let words: Vec<&str> = command.split(' ').collect();
        let words = normalized(["krescue"].iter().chain(&words).map(Into::into).collect()).unwrap();
        let parsed = grammar().try_get_matches_from(words).unwrap();
        let retention = parsed.subcommand_matches("retention").expect(&command);
        assert_eq!(retention.get_one::<String>("topic").unwrap(), topic);
    }
    // A mistyped option is still an error.
    assert!(run(home.path(), &["segments", "--jsno"]).exits(2).err.contains("--json"));
}

#[test]
fn a_name_at_the_start_of_a_finding_gets_no_capital() {
    let home = fast_tempdir();
    let config = "clusters=east,west\neast.bootstrap.servers=127.0.0.1:1\nwest.bootstrap.servers=127.0.0.1:1\n\
                  east->west.enabled=true\nclicks=1\nclicks=2\ntopics=a\ntopics=b\n";
    fs::write(home.path().join("mm2.properties"), config).unwrap();
    fs::create_dir(home.path().join("data")).unwrap();
    let lint = "--log-dirs data mirror lint --verbose --mm2 mm2.properties --cluster east=data --cluster west=data";
    let ran = run(home.path(), &lint.split(' ').collect::<Vec<_>>());
    for (right, wrong) in [("clicks is also set", "Clicks"), ("topics is also set", "Topics is")] {
        assert!(ran.out.contains(right) && !ran.out.contains(wrong), "{ran:?}");
    }
}

#[test]
fn a_folder_or_file_that_is_named_like_an_error_changes_no_verdict() {
    if !test_support::namespace::needs_root() {
        return;
    }
    let check = |name: &str| {
        let tree = Tree::t4();
        fs::create_dir(tree.path(&format!("d1/{name}"))).unwrap();
        tree.write(&format!("d1/t-0/{name}.log"), "");
        // A denied read is excused only if the broker has another user.
        let mut chown = Command::new("chown");
        chown.args(["-R", "65534:65534"]).arg(tree.path("d1"));
        assert!(chown.status().unwrap().success());
        let words = ["--log-dirs=d1", "--kafka-version=4.4.0", "preflight", "--json"];
        let ran = run(&tree.path("."), &words);
        assert_eq!(ran.summary()["verdict"], "do_not_start", "{name}");
        (ran.exit, ran.codes())
    };
    let plain = check("x");
    for name in [
        "x (os error 13)",
        "x (os error 5)",
        "cannot list x: Permission denied (os error 13). x",
        "cannot read x: Input error (os error 5)",
        "cannot read x: the disk hangs (no answer within 7 s)",
    ] {
        assert_eq!(check(name), plain, "{name}");
    }
}
