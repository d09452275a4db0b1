//! Every command that changes files, against a link at each kind of path.

use test_support::namespace::needs_root;
use test_support::sweep;

use super::host::{DELETED, INDEX, LOG, METADATA, SECRET, apply, link, owned_by_user, sh};

/// Returns sets of names that become links together. A name that does not exist leads to a file of root's.
fn link_sets() -> Vec<Vec<String>> {
    let of = |names: &[&str]| names.iter().map(|name| format!("kafka/{name}")).collect();
    let checkpoint = |kind| format!("kafka/data1/{kind}-offset-checkpoint");
    let checkpoints = ["recovery-point", "replication", "log-start", "cleaner"].map(checkpoint);
    let written = [LOG, INDEX, "kafka/data1/.krescue-accepted-losses", "kafka/data1/orders-0/leader-epoch-checkpoint"];
    let written = checkpoints.iter().map(String::as_str).chain(written);
    vec![
        of(&["data1"]),
        of(&["data2", "out"]),
        of(&["data1/orders-0", "data1/orders-2"]),
        vec![METADATA.into(), DELETED.into()],
        vec![LOG.into()],
        vec![INDEX.into(), format!("{METADATA}/quorum-state")],
        of(&["data1/orders-0/00000000000000000099.log", "data1/orders-2/note.deleted"]),
        of(&["data1/.lock", "data2/.lock"]),
        of(&["data1/.kafka_cleanshutdown", "data1/bootstrap.checkpoint"]),
        checkpoints.to_vec(),
        written.map(|path| format!("{path}.krescue.tmp")).collect(),
        of(&["state"]),
        of(&["state/audit.jsonl", "out/file"]),
        of(&["quarantine"]),
    ]
}

/// Checks a command, in which `PLAN` stands for the hash of an applied recovery, after the shell commands of `damage`.
fn check(command: &str, damage: &str) {
    if !needs_root() {
        return;
    }
    let host = owned_by_user();
    sh(&host, "mkdir pristine; cp -a kafka disk2 vault server.properties pristine");
    let prepare = |on_disk2: &[&str]| {
        sh(&host, "rm -r kafka disk2 vault; cp -a pristine/* .");
        for name in on_disk2 {
            link(&host, &format!("kafka/{name}"), &format!("disk2/{name}"));
        }
        sh(&host, &format!("LOG={LOG} INDEX={INDEX} METADATA={METADATA}; {damage}"));
        let mut command = command.to_owned();
        if command.contains("PLAN") {
            let summary = apply(&host, "recover --quarantine kafka/quarantine").summary();
            command = command.replace("PLAN", summary["plan"].as_str().unwrap());
        }
        command
    };
    let apply = |command: &str| command.replace("APPLY", "--apply --yes-to-all");

    // An operator's links must not get in the way. This also shows that the command changes something.
    let line = prepare(&["data1", "data2", "quarantine", "out"]);
    let before = host.fingerprint("disk2");
    let ran = host.run(&apply(&line));
    assert!(matches!(ran.exit, 0 | 3) && host.fingerprint("disk2") != before, "{}{}", ran.out, ran.err);

    for names in sweep::slice(link_sets(), 14) {
        let line = prepare(&[]);
        // A moved file keeps its inode and time, so this plan still matches after the swap.
        let stored = line.contains("APPLY").then(|| {
            let summary = host.run(&line.replace("APPLY", "--json")).summary();
            line.replace("APPLY", &format!("--apply --yes {}", summary["plan"].as_str().unwrap()))
        });
        for (number, name) in names.iter().enumerate() {
            let path = host.path(name);
            if path.exists() {
                link(&host, name, &format!("vault/{number}"));
            } else if path.parent().unwrap().exists() {
                link(&host, name, "vault/note");
            }
        }
        let before = host.fingerprint("vault");
        for line in stored.into_iter().chain([apply(&line)]) {
            let ran = host.run(&line);
            assert!((0..=5).contains(&ran.exit), "{names:?}: {}", ran.err);
            assert_eq!(host.fingerprint("vault"), before, "{line}: {names:?}");
        }
        let copies = sh(&host, &format!("find kafka -type f -size -99k -exec grep -l '{SECRET}' {{}} + || true"));
        assert_eq!(copies, "", "{names:?}");
    }
}

macro_rules! commands {
    ($($name:ident: $command:expr, $damage:expr;)*) => {
        $(#[test]
        fn $name() {
            check($command, $damage);
        })*
    };
}

const TORN: &str = "printf torn >>$LOG";

commands! {
    recover: "recover --like-kafka --hand-over clean --quarantine kafka/quarantine APPLY", TORN;
    truncate: "truncate orders-0 --to-offset 0 --quarantine kafka/quarantine APPLY", "";
    salvage: "salvage orders-0 --no-other-copy APPLY", "printf damage | dd of=$LOG bs=1 seek=100 conv=notrunc";
    verify_fix: "verify --fix APPLY", r"printf '\0\0\0\5\0\0\0\7' >$INDEX; touch kafka/data1/.kafka_cleanshutdown";
    preflight_fix: "preflight --fix APPLY", "echo bad >kafka/data1/cleaner-offset-checkpoint; chmod 0 $LOG $INDEX";
    accept_loss: "accept-loss APPLY", "sed -i 's/^orders 0 .*/orders 0 99/' kafka/data1/replication-*";
    cleanup: "cleanup --stale-files APPLY", "";
    move_replica: "move orders-0 --to kafka/data2 APPLY", "";
    balance: "balance APPLY", "";
    evacuate: "evacuate kafka/data1 --to kafka/out/new APPLY", "";
    metadata_repair: "metadata repair APPLY", "truncate -s 2017 $METADATA/*193-*.checkpoint";
    metadata_rebuild: "metadata rebuild --allow-missing APPLY", "rm $METADATA/0*";
    metadata_quorum: "metadata quorum --allow-missing APPLY", "echo controller.quorum.voters=1@127.0.0.1:0,2@127.0.0.2:0,3@127.0.0.3:0 >>server.properties";
    metadata_backup: "metadata backup --to kafka/out/backups", "";
    undo: "undo PLAN APPLY", TORN;
    purge: "quarantine purge --plan PLAN --yes-to-all", TORN;
    metrics: "status --prometheus kafka/out/file", "";
    log_file: "volumes --log-file kafka/out/file", "";
}
