//! The command line and the dashboard give the same gate answer, repair options, risk and loss.

use std::fs;

use krescue::demo::write_crashed;
use krescue::testing::demo::write_broker;
use test_support::fake_broker::unreachable_cluster;
use test_support::namespace::mount_tmpfs;
use test_support::program::{program, run_output};
use test_support::release::hide_release;
use test_support::terminal::shows_whole;

use super::*;

/// One state of a host and one request. `{}` stands for the host's folder.
struct Case {
    name: &'static str,
    /// Writes the host, and returns its global options.
    host: fn(&Path) -> &'static str,
    /// The folder of the backup, in the host's folder.
    quarantine: &'static str,
    command: &'static str,
    /// What the operator waits for on the dashboard, and then types.
    keys: &'static [(&'static str, &'static str)],
    risk: &'static str,
    /// A part of the loss account.
    loss: &'static str,
    /// A part of the gate's refusal.
    refusal: Option<&'static str>,
    /// The next step after that refusal, if it is a plan.
    way_on: Option<&'static str>,
    /// The repair options in their order, each with the records that it loses.
    options: &'static [(&'static str, &'static str)],
}

const QUARANTINE: &str = "KRESCUE_QUARANTINE";
const CHECKED: &str = "Next: press R";

const TRUNCATION: Case = Case {
    name: "a truncation of a sole replica",
    host: sole_replicas,
    quarantine: "backup",
    command: "truncate orders-1 --delete-from 100",
    keys: &[("DO NOT START", ":truncate orders-1 to-offset 100\r")],
    risk: "DATA LOSS",
    loss: "165 records of orders-1 (offsets 100 to 264,",
    refusal: None,
    way_on: None,
    options: &[],
};

const CASES: [Case; 7] = [
    TRUNCATION,
    Case {
        name: "a corrupt batch before valid records",
        command: "recover",
        keys: &[(CHECKED, ":recover\r")],
        risk: "Same as Kafka would delete",
        loss: "207 records of payments-1 (offsets 333 to 539,",
        options: &[
            ("salvage", "0"),
            ("cut-here", "72"),
            ("like-kafka", "207"),
            ("leave", "up to 2"),
            ("set-aside", "-"),
        ],
        ..TRUNCATION
    },
    Case {
        name: "an unknown version",
        host: |home| {
            sole_replicas(home);
            hide_release(&home.join("data1"));
            "--log-dirs {}/data1,{}/data2"
        },
        refusal: Some("broker's Kafka version is unknown"),
        ..TRUNCATION
    },
    Case {
        name: "no space for the backup",
        host: |home| {
            let options = sole_replicas(home);
            mount_tmpfs(&home.join("small"), "size=16k");
            options
        },
        quarantine: "small/backup",
        refusal: Some("has 16.0 KiB free but needs"),
        way_on: Some("the same plan, without a backup"),
        ..TRUNCATION
    },
    Case {
        name: "a sole replica with a lost tail",
        host: |home| {
            let options = sole_replicas(home);
            let checkpoint = home.join("data1/replication-offset-checkpoint");
            let text = fs::read_to_string(&checkpoint).unwrap();
            fs::write(checkpoint, text.replace("orders 1 256", "orders 1 300")).unwrap();
            options
        },
        command: "accept-loss",
        keys: &[(CHECKED, ":accept-loss\r")],
        loss: "at least 35 records of orders-1 (from offset 265)",
        ..TRUNCATION
    },
    Case {
        name: "a cleanup of replicated partitions",
        host: |home| {
            write_broker(home).unwrap();
            "--config {}/server.properties --kafka-version 4.4.0"
        },
        command: "cleanup --free 2500KiB --on {}/data1 --also backups,moves,replicas --quarantine none",
        keys: &[(CHECKED, ":free 2500KiB data1\r"), ("Press A to add", "A"), ("of valid records are lost", "\r")],
        loss: "partitions delete the same records.",
        ..TRUNCATION
    },
    // The policy stays in effect, so this case comes last.
    Case {
        name: "a policy that forbids data loss",
        host: |home| {
            mount_tmpfs(Path::new("/etc"), "size=1m");
            fs::create_dir("/etc/krescue").unwrap();
            fs::write("/etc/krescue/policy.toml", "forbid_classes = [\"C\"]\n").unwrap();
            sole_replicas(home)
        },
        refusal: Some("C is forbidden"),
        ..TRUNCATION
    },
];

fn sole_replicas(home: &Path) -> &'static str {
    write_crashed(home).unwrap();
    "--log-dirs {}/data1,{}/data2 --kafka-version 4.4.0"
}

/// Returns the cells of the indented rows after the line that starts with `heading`.
fn table<'a>(printed: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let mut lines: Vec<_> = printed.lines().collect();
    let start = lines.iter().rposition(|line| line.starts_with(heading));
    let rows = lines.split_off(start.map_or(lines.len(), |at| at + 1));
    let cells = |row: &'a str| row.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect();
    rows.into_iter().take_while(|row| row.starts_with("  ")).map(cells).collect()
}

fn label(option: &str) -> &'static str {
    match option {
        "salvage" => "Salvage the damaged batches",
        "cut-here" => "Truncate only the damaged segment",
        "like-kafka" => "Do what Kafka would do",
        "leave" => "Leave the damage in place",
        _ => "Move it away and refetch it",
    }
}

fn assert_same_options(case: &Case, printed: &str, terminal: &mut Terminal) {
    let rows = table(printed, "Repair options for ");
    assert_eq!(rows.len(), case.options.len() + 1, "{printed}");
    terminal.cancel_dialog();
    terminal.open_step();
    let screen = terminal.see("(best)");
    let mut lines = screen.lines();
    for (row, (option, lost)) in rows[1..].iter().zip(case.options) {
        assert_eq!(row[0], *option, "{printed}");
        match *lost {
            "0" => assert_eq!(row[1], "nothing"),
            "-" => assert!(row[1].starts_with("Not available"), "{printed}"),
            lost => assert_eq!(row[1], format!("{lost} records")),
        }
        let line = lines.find(|line| line.contains(label(option)));
        assert!(line.is_some_and(|line| line.contains(&format!("  {lost}  "))), "{option}\n{screen}");
    }
}

fn assert_same(case: &Case) {
    let name = case.name;
    let home = tempfile::tempdir().unwrap();
    let options = (case.host)(home.path());
    let words = |text: &str| -> Vec<String> {
        let text = text.replace("{}", home.path().to_str().unwrap());
        text.split(' ').map(str::to_owned).collect()
    };
    let options = words(&format!("{options} --state-dir {{}}/kept"));
    let mut options: Vec<&str> = options.iter().map(String::as_str).collect();
    let command = words(case.command);
    let quarantine = home.path().join(case.quarantine);
    let mut program = program(home.path());
    program.args(&options).args(command).args(case.options.first().map(|_| "--verbose")).env(QUARANTINE, &quarantine);
    let printed = run_output(program.output().unwrap()).out;

    let client = unreachable_cluster(home.path());
    // The cluster of a demo folder answers from a recording.
    if !options.contains(&"--config") {
        options.extend(["--command-config", &client]);
    }
    let mut dashboard = for_terminal(&test_support::program::program(home.path()));
    dashboard.args(options);

    dashboard.env(QUARANTINE, quarantine);
    let mut terminal = Terminal::open(dashboard, (200, 50));
    for (awaited, keys) in case.keys {
        terminal.see(awaited);
        terminal.type_keys(keys);
    }
    let summary = terminal.see("c Show command");
    terminal.type_keys("d");
    let screen = summary + "\n" + &terminal.see("d Hide");
    let both = format!("{name}\n{printed}\n{screen}");
    let in_both = |text: &str| printed.contains(text) && shows_whole(&screen, text);

    assert!(in_both(case.loss), "{both}");
    let rows = table(&printed, "Plan ");
    for row in rows.iter().filter(|row| !["Risk", "Next startup"].contains(&row[0])) {
        assert!(shows_whole(&screen, &row.join(" ")), "{row:?} of {both}");
    }
    let risk = rows.iter().find(|row| row[0] == "Risk").unwrap();
    assert!(risk[1].starts_with(case.risk), "{both}");
    assert!(screen.lines().any(|line| line.contains('┐') && line.contains(case.risk)), "{both}");

    assert!(case.refusal.into_iter().chain(case.way_on).all(in_both), "{both}");
    assert_eq!(printed.contains("This plan cannot be applied"), case.refusal.is_some(), "{both}");
    assert_eq!(screen.contains("w Enable changes"), case.refusal.is_none(), "{both}");
    if case.way_on.is_some() {
        terminal.open_step();
        let screen = terminal.see("w Enable changes");
        assert!(shows_whole(&screen, case.loss) && screen.contains("cannot be undone"), "{screen}");
    }
    if !case.options.is_empty() {
        assert_same_options(case, &printed, &mut terminal);
    }
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
fn both_front_ends_give_the_same_gate_answer_options_risk_and_loss() {
    if inside() {
        CASES.iter().for_each(assert_same);
    }
}
