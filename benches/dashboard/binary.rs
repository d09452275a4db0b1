//! Measures the real binary in a pseudo-terminal: first frame, time to the verdict, keys, idle load and memory.
//!
//! The broker is named by its log dirs alone, so the dashboard opens no connection and has no replicas to show.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use test_support::terminal::{TIMEOUT, Terminal};

use crate::{against, frame_times, percentile};

const LAUNCHES: usize = 7;
const KEYS: usize = 300;
const FIRST_FRAME_TARGET: Duration = Duration::from_millis(200);
const IDLE_TARGET_PERCENT: f64 = 2.0;
const MEMORY_TARGET_MIB: f64 = 200.0;
/// Long enough to include the reads that the dashboard repeats once a minute.
const IDLE: Duration = Duration::from_mins(2);
/// The program counts as settled after a period of this length in which it used less than a tenth of a core.
const SETTLE: Duration = Duration::from_secs(1);

pub(crate) fn run(folder: &Path, dirs: &[PathBuf]) {
    let first_frames: Vec<Duration> = (0..LAUNCHES)
        .map(|_| {
            let (mut terminal, launched) = launch(folder, dirs);
            terminal.see("Quit");
            let took = launched.elapsed();
            terminal.quit_with("q");
            took
        })
        .collect();
    println!(
        "first frame, {LAUNCHES} launches: median {}, max {:.1?}",
        against(percentile(&first_frames, 50), FIRST_FRAME_TARGET),
        percentile(&first_frames, 100)
    );
    let (mut terminal, launched) = launch(folder, dirs);
    let pid = terminal.child.process_id().unwrap();
    terminal.see("STOPPED (crashed)");
    println!("log dirs listed: {:.1?} after launch", launched.elapsed());
    terminal.wait_for("verdict", |screen| {
        screen.contains("START WITH CARE") || screen.contains("DO NOT START") && !screen.contains("Still checking")
    });
    println!("verdict: {:.1?} after launch", launched.elapsed());
    print_idle_load(&mut terminal);
    for (pane, key) in crate::frames::PANES {
        terminal.type_keys(key);
        core_percent(&mut terminal, pid, SETTLE);
        let times: Vec<Duration> = (0..KEYS).map(|_| key_to_output(&mut terminal)).collect();
        println!("{pane} 200x50, key to terminal output: {}", frame_times(&times));
    }
    let peak = peak_memory_mib(pid);
    println!("peak memory: {peak:.0} MiB ({:.2} of {MEMORY_TARGET_MIB} MiB)", peak / MEMORY_TARGET_MIB);
    terminal.quit_with("q");
}

pub(crate) fn print_idle_load(terminal: &mut Terminal) {
    let pid = terminal.child.process_id().unwrap();
    let deadline = Instant::now() + TIMEOUT;
    while core_percent(terminal, pid, SETTLE) > 10.0 && Instant::now() < deadline {}
    let idle = core_percent(terminal, pid, IDLE);
    println!(
        "idle for {IDLE:?} on the overview: {idle:.2} % of a core ({:.2} of {IDLE_TARGET_PERCENT} %)",
        idle / IDLE_TARGET_PERCENT
    );
}

fn launch(folder: &Path, dirs: &[PathBuf]) -> (Terminal, Instant) {
    let dirs: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
    let launched = Instant::now();
    (open(folder, ["--log-dirs", &dirs.join(",")]), launched)
}

/// Opens the dashboard of `KRESCUE_BINARY`, or else of this build, on the broker that the option names.
pub(crate) fn open(folder: &Path, broker: [&str; 2]) -> Terminal {
    let binary = std::env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = portable_pty::CommandBuilder::new(std::path::absolute(binary).unwrap());
    command.args(broker);
    command.args(["--kafka-version", "4.4.0", "--state-dir"]);
    command.arg(folder.join("state"));
    command.env("TMPDIR", folder);
    command.env("HOME", folder);
    Terminal::open(command, (200, 50))
}

/// Presses a key and waits for the first output of its frame, which is written after the frame is computed.
fn key_to_output(terminal: &mut Terminal) -> Duration {
    read_for(terminal, Duration::from_millis(10));
    let pressed = Instant::now();
    terminal.type_keys("j");
    let output = terminal.output.recv_timeout(TIMEOUT).unwrap();
    let took = pressed.elapsed();
    terminal.screen.process(&output);
    took
}

pub(crate) fn read_for(terminal: &mut Terminal, period: Duration) {
    let end = Instant::now() + period;
    while let Some(left) = end.checked_duration_since(Instant::now())
        && let Ok(output) = terminal.output.recv_timeout(left)
    {
        terminal.screen.process(&output);
    }
}

/// Returns the share of one core that all threads of the process use during `period`.
fn core_percent(terminal: &mut Terminal, pid: u32, period: Duration) -> f64 {
    let before = processor_seconds(pid);
    read_for(terminal, period);
    (processor_seconds(pid) - before) / period.as_secs_f64() * 100.0
}

/// Returns `utime` plus `stime`, which Linux reports in hundredths of a second.
fn processor_seconds(pid: u32) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
    let ticks = fields.skip(11).take(2).map(|ticks| ticks.parse::<f64>().unwrap());
    ticks.sum::<f64>() / 100.0
}

pub(crate) fn peak_memory_mib(pid: u32) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<f64>().unwrap() / 1024.0
}
