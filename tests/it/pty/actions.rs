//! Plans, confirmations and jobs.

use krescue::testing::disk::{LockState, lock_state};

use super::*;

/// Returns the hash in the details of a plan.
fn plan_hash(terminal: &mut Terminal) -> String {
    terminal.see("c Show command");
    terminal.type_keys("dG");
    let screen = terminal.see(" for broker 3 on ");
    let before = screen.split_once(" for broker 3 on ").unwrap().0;
    before.rsplit(' ').next().unwrap().to_owned()
}

#[test]
#[ignore = "slow"]
fn the_demo_is_recovered_with_one_choice_and_one_plan() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (120, 32));
    terminal.see("DO NOT START");
    terminal.open_step();
    let screen = terminal.see("Enter Review the plan");
    let kafka = screen.lines().find(|line| line.contains("Do what Kafka would"));
    assert!(kafka.unwrap().contains(" 781  Deletes 80.2 KiB"), "{screen}");
    let gap = screen.lines().find(|line| line.contains("Truncate only the"));
    assert!(gap.unwrap().contains(" 123 "), "{screen}");
    let best = screen.lines().find(|line| line.contains("› Salvage the damaged batches (best)"));
    assert!(best.unwrap().contains(" 0 "), "{screen}");
    terminal.type_keys("\r");
    terminal.see("Kafka skips recovery");
    for startup in ["Kafka repeats the whole recovery", "Kafka rereads ", "Kafka skips recovery"] {
        terminal.type_keys("A");
        terminal.see(startup);
    }
    terminal.type_keys("\r");
    terminal.see("This session is read-only. Press w to enable changes.");
    confirm(&mut terminal);
    let screen = terminal.see("SAFE TO START");
    assert!(screen.contains("READ-ONLY"), "{screen}");
    assert!(screen.contains("┌ 4 Volumes"), "the overview stays\n{screen}");
    terminal.type_keys("U");
    let screen = terminal.see("Enter Review the undo");
    let row = screen.lines().find(|line| line.contains("› Recover the broker"));
    assert!(row.unwrap().contains(" KiB"), "indexes do not count\n{screen}");
    terminal.press_escape();
    terminal.wait_for("the overview", |screen| !screen.contains("Review the undo"));
    terminal.wait_for("a recovered broker", |screen| {
        screen.contains("SAFE TO START") && screen.contains("STOPPED (recovered)")
    });
    terminal.type_keys("7");
    terminal.see_wrapped("as shut down cleanly");
    terminal.type_keys("q");
    assert!(terminal.end());
    let left: Vec<_> = std::fs::read_dir(temp.path()).unwrap().collect();
    assert!(left.is_empty(), "the demo leaves nothing behind: {left:?}");
}

/// The plan of `R` reuses the scan. Its hash covers every step, so it must equal that of a plan that reads everything.
#[test]
#[ignore = "slow"]
fn the_plan_with_choices_equals_the_plan_of_the_command_line() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path().join("broker");
    let state = temp.path().join("state");
    std::fs::create_dir(&home).unwrap();
    let demo = test_support::demo::write_only_copy(&home);
    let config = demo.config.to_str().unwrap();
    let words = ["--config", config, "--state-dir", state.to_str().unwrap()];
    let words = [&words[..], &["--kafka-version", "4.4.0"]].concat();
    let mut terminal = open_terminal(&words, temp.path(), (120, 32));
    terminal.see("DO NOT START");
    terminal.open_step();
    terminal.see("Repair payments-1");
    terminal.type_keys("j");
    terminal.see("› Truncate only the damaged segment");
    terminal.type_keys("\r");
    let hash = plan_hash(&mut terminal);
    terminal.type_keys("c");
    terminal.see_wrapped(&format!("--decide payments-1=cut-here --apply --yes {hash}"));
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
    let recover = ["recover", "--hand-over", "clean", "--decide", "payments-1=cut-here"];
    let output = run(temp.path(), &[&words[..], &recover].concat()).out;
    assert!(output.contains(&format!("--yes {hash}")), "{hash}\n{output}");
}

#[test]
fn a_truncation_is_previewed_applied_and_undone() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (120, 32));
    terminal.see("DO NOT START");
    terminal.type_keys("Torders-1\t1001");
    terminal.see_wrapped(
        "Offset 1,001 is inside a batch, and Kafka deletes whole batches, so the deletion starts at offset 1,000.",
    );
    terminal.see(" records of orders-1 (offsets 1,000 to ");
    terminal.resize(80, 24);
    terminal.see("1001▏");
    terminal.type_keys("\r");
    terminal.see("Truncate orders-1 at offset 1,001");
    confirm(&mut terminal);
    terminal.see("Truncated orders-1");
    terminal.type_keys("U");
    let screen = terminal.see("Enter Review the undo");
    let row = screen.lines().find(|line| line.contains("› Truncate orders-1"));
    // The backup has preallocated indexes of 10 MiB each, but the whole broker holds only 3 MiB.
    assert!(row.unwrap().contains(" KiB"), "{screen}");
    terminal.type_keys("\r");
    terminal.see("Undo: Truncate orders-1 at offset 1,001");
    confirm(&mut terminal);
    terminal.see("Undid the plan");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn an_undo_restores_the_files_of_a_recovery() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(100_000));
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3000\n");
    let dir = tree.path("d1");
    let before = contents(&dir);
    let dir = dir.to_str().unwrap();
    let state = tree.path("state");
    let words = ["--kafka-version", "4.4.0", "--log-dirs", dir, "--state-dir"];
    let words = [&words[..], &[state.to_str().unwrap()]].concat();
    let mut terminal = open_terminal(&words, &tree.path("."), (120, 32));
    terminal.see("STOPPED (crashed)");
    terminal.type_keys(":recover\r");
    terminal.see("Same as Kafka would delete");
    confirm(&mut terminal);
    terminal.see_wrapped("Press U to undo.");
    assert_ne!(contents(&tree.path("d1")), before);
    terminal.type_keys(":undo\r");
    terminal.see("› Recover the broker");
    terminal.type_keys("\r");
    terminal.see("Undo: Recover the broker");
    confirm(&mut terminal);
    terminal.see("Undid the plan");
    let jobs = list_jobs(&state).unwrap();
    assert!(matches!(jobs[1].state, JobState::Ended(_)));
    assert!(contents(&tree.path("d1")) == before);
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
fn a_read_only_dashboard_plans_and_opens_nothing_for_writing() {
    if !alone() {
        return;
    }
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(1000));
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3000\n");
    let dir = tree.path("d1");
    let watch = Watch::over(&dir);
    let state = tree.path("state");
    let words = ["--read-only", "--state-dir", state.to_str().unwrap()];
    let words = [&words[..], &["--log-dirs", dir.to_str().unwrap()]].concat();
    let mut terminal = open_terminal(&words, &tree.path("."), (120, 32));
    terminal.see("STOPPED (crashed)");
    terminal.type_keys(":recover\r");
    terminal.see("Same as Kafka would delete");
    terminal.type_keys(":write\r");
    terminal.see("Changes cannot be enabled");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
    assert_eq!(watch.changes(), Vec::<String>::new());
}

/// Returns the arguments and the state dir of a damaged broker that is large enough to halt a job in time.
fn large_demo(temp: &Path) -> (Vec<String>, PathBuf) {
    let tree = temp.join("tree");
    std::fs::create_dir(&tree).unwrap();
    let cancel = std::sync::atomic::AtomicBool::new(false);
    let spec = krescue::testing::demo::LargeSpec { size: 16 << 20, cancel: &cancel };
    let demo = krescue::testing::demo::write_large(&tree, spec, &mut |_, _| {}).unwrap();
    let state = temp.join("state");
    let words = vec![
        "--config".to_owned(),
        demo.config.display().to_string(),
        "--kafka-version".to_owned(),
        demo.kafka_version.to_string(),
        "--state-dir".to_owned(),
        state.display().to_string(),
        "--command-config".to_owned(),
        test_support::fake_broker::unreachable_cluster(temp),
    ];
    (words, state)
}

/// Opens the dashboard and starts a recovery, whose job is halted where it is.
fn halted(temp: &Path) -> (Vec<String>, PathBuf, Terminal, StartedJob) {
    let (words, state) = large_demo(temp);
    let mut terminal = open_terminal(&as_str(&words), temp, (120, 32));
    terminal.see("STOPPED (crashed)");
    terminal.type_keys(":recover\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    let job = halt_job(&state);
    terminal.see("krescue is recovering partitions");
    (words, state, terminal, job)
}

fn as_str(words: &[String]) -> Vec<&str> {
    words.iter().map(String::as_str).collect()
}

fn leave_it_running(mut terminal: Terminal) {
    terminal.type_keys("q");
    terminal.see("Leave it running and quit");
    terminal.type_keys("l");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn the_job_of_another_krescue_is_not_a_broker() {
    let temp = tempfile::tempdir().unwrap();
    let (mut words, state, terminal, job) = halted(temp.path());
    leave_it_running(terminal);
    // The job may have been halted before it took the locks.
    let config = Path::new(&words[1]).to_owned();
    let deadline = Instant::now() + TIMEOUT;
    while matches!(lock_state(&config.with_file_name("data1")).unwrap(), LockState::Free) {
        assert!(Instant::now() < deadline, "the job took no lock");
        job.signal(Signal::SIGCONT);
        std::thread::sleep(Duration::from_micros(200));
        job.signal(Signal::SIGSTOP);
    }
    let own = words.iter_mut().find(|word| Path::new(word) == state).unwrap();
    own.push_str("-of-another-user");
    let mut terminal = open_terminal(&as_str(&words), temp.path(), (120, 32));
    let screen = terminal.see("Another krescue (process");
    assert!(!screen.contains("RUNNING"), "{screen}");
    job.signal(Signal::SIGCONT);
    terminal.see("Kafka would");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn a_job_outlives_a_hang_up_and_is_shown_again() {
    let temp = tempfile::tempdir().unwrap();
    let (words, _, terminal, job) = halted(temp.path());
    let group = nix::unistd::Pid::from_raw(terminal.child.process_id().unwrap().cast_signed());
    nix::sys::signal::killpg(group, Signal::SIGHUP).unwrap();
    assert!(terminal.end());
    // Another krescue finds it, with its lock held, and shows it to its end.
    let mut terminal = open_terminal(&as_str(&words), temp.path(), (120, 32));
    terminal.see("krescue is recovering partitions");
    terminal.see("STOPPED");
    job.signal(Signal::SIGCONT);
    terminal.see_wrapped("5 partitions were skipped");
    terminal.see("5 need a decision");
    terminal.see("DO NOT START");
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn a_killed_job_is_in_the_verdict_until_it_is_finished() {
    let temp = tempfile::tempdir().unwrap();
    let (words, _, terminal, job) = halted(temp.path());
    leave_it_running(terminal);
    job.kill();
    let mut terminal = open_terminal(&as_str(&words), temp.path(), (120, 32));
    let screen = terminal.see("A recovery was killed before it finished.");
    let verdict = screen.lines().nth(1).unwrap();
    assert!(verdict.contains("DO NOT START"), "{screen}");
    // The job may have been killed before its first backup.
    let list = [&as_str(&words)[..], &["quarantine", "ls", "--json"]].concat();
    let has_backup = run(temp.path(), &list).out.contains("\"plan\":");
    terminal.type_keys("U");
    if has_backup {
        terminal.see("› Recover the broker");
        terminal.press_escape();
        terminal.wait_for("the overview", |screen| !screen.contains("Undo an applied plan"));
    } else {
        terminal.see("Nothing to undo");
    }
    terminal.type_keys(":recover\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    let screen = terminal.see_wrapped("5 partitions were skipped");
    assert!(!screen.contains("was killed"), "{screen}");
    terminal.see("5 need a decision");
    terminal.see("DO NOT START");
    terminal.type_keys("q");
    assert!(terminal.end());
}

/// A lost connection ends the dashboard. The job runs in a session of its own.
#[test]
#[ignore = "slow"]
fn a_job_finishes_when_the_terminal_is_lost() {
    let temp = tempfile::tempdir().unwrap();
    let (words, _, terminal, job) = halted(temp.path());
    let Terminal { master, keys, mut child, output, .. } = terminal;
    drop((master, keys, output));
    let end = Instant::now() + TIMEOUT;
    while child.try_wait().unwrap().is_none() {
        assert!(Instant::now() < end, "the screen outlives its terminal");
        std::thread::sleep(Duration::from_millis(1));
    }
    let jobs = || {
        let jobs = [&as_str(&words)[..], &["jobs", "--json"]].concat();
        run(temp.path(), &jobs).exits(0).kind("job").remove(0)
    };
    assert_eq!(jobs()["state"], "running");
    job.signal(Signal::SIGCONT);
    let mut last = jobs();
    while last["state"] == "running" {
        assert!(Instant::now() < end, "{last}");
        last = jobs();
    }
    assert_eq!(last["state"], "done_but_left", "{last}");
}
