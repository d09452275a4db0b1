//! Accepted losses that only the server log shows, and a loss account that names a split transaction.

use std::fs;

use super::{
    apply_as_shown, archives_since, assert_done, assert_history, assert_log_dirs, folder, inside_offline, on_host,
};

#[test]
fn the_plan_that_accepts_a_logged_loss_is_applied() {
    if inside_offline() {
        for archive in archives_since("4f241081", "accept-logged-loss") {
            archive.restore("planned");
            apply_as_shown(&archive, "planned", "accept-loss");
            assert_log_dirs(&archive, "planned", "planned-applied");
        }
    }
}

#[test]
fn a_logged_loss_stays_accepted() {
    if inside_offline() {
        for archive in archives_since("4f241081", "accept-logged-loss") {
            archive.restore("applied");
            on_host("applied", "accept-loss").exits(0);

            let file = folder("applied").join("data1/.krescue-accepted-losses");
            let accepted = fs::read_to_string(&file).unwrap();
            let others: String = accepted.split_inclusive('\n').filter(|line| !line.starts_with("logged ")).collect();
            fs::write(file, others).unwrap();
            on_host("applied", "accept-loss").exits(3);
        }
    }
}

#[test]
fn the_acceptance_of_a_logged_loss_is_undone() {
    if inside_offline() {
        for archive in archives_since("4f241081", "accept-logged-loss") {
            archive.restore("applied");
            assert_history(&archive, "applied");
            let [applied, undo] = ["applied-plan", "undo-plan"].map(|name| archive.plan_hash(name));
            assert_done("applied", &on_host("applied", &format!("undo {applied} --apply --yes {undo}")));
            assert_log_dirs(&archive, "applied", "applied-undone");
        }
    }
}

#[test]
fn a_cleanup_that_splits_a_transaction_is_applied_and_listed() {
    if inside_offline() {
        for archive in archives_since("4f241081", "cleanup-split-transaction") {
            let audit = archive.text("expected/applied-audit.jsonl");
            assert!(audit.contains("\"split_transaction\":{") && audit.contains("\"split_transactions\""), "{audit}");
            archive.restore("planned");
            apply_as_shown(&archive, "planned", archive.text("expected/command.txt"));
            assert_log_dirs(&archive, "planned", "planned-applied");
            archive.restore("applied");
            assert_history(&archive, "applied");
        }
    }
}
