//! `replay`: plays a file of `--record` in the dashboard, or prints it if there is no terminal. It needs no broker.

use std::io::{self, Write};
use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::args::GlobalArgs;
use crate::cli::output;
use crate::cli::report::startup::{StartupPrinter, write_labelled};
use crate::dashboard::run::FirstScreen;
use crate::observe::cluster::HiddenTopics;
use crate::ops::recording::Recording;
use crate::ops::startup::follow::Update;
use crate::ops::{Exit, OpError};
use crate::present::recording::{Fact, Recorded, describe, headline};
use crate::present::startup::progress;
use crate::present::text::{clock, sentence};

pub(super) const HELP: &str = "\
== replay
On a terminal, plays the recording in the dashboard at its original speed.
Otherwise prints it as lines.

Examples:
  krescue replay startup.rec
  krescue replay startup.rec --speed 10
";

#[derive(Debug, ClapArgs)]
pub(crate) struct ReplayArgs {
    /// The recording, made with --record or the dashboard's :record
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Play this many times faster
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub speed: u32,
}

pub(in crate::cli) fn replay(args: &ReplayArgs, global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let recording = Recording::open(&args.file)?;
    if super::dashboard::has_terminal() {
        return super::dashboard::open_recording(recording, args.speed, FirstScreen::default(), global);
    }
    print_recording(&recording, out)?;
    Ok(Exit::Ok)
}

fn print_recording(recording: &Recording, out: &mut dyn Write) -> io::Result<()> {
    let zone = jiff::tz::TimeZone::system();
    for line in headline(&recording.header, &recording.facts, &zone) {
        writeln!(out, "{}", output::heading(line))?;
    }
    writeln!(out)?;
    let mut hidden_topics = HiddenTopics::default();
    let mut startup = StartupPrinter::new();
    let mut last_end = None;
    for Recorded { at, fact } in &recording.facts {
        let mut lines = describe(fact, &hidden_topics);
        match fact {
            Fact::Boot(report) => {
                startup.print_update(out, Update::Polled(report))?;
                startup.print_update(out, Update::Progress(report))?;
                // Each sample repeats how the startup ended, so only a change is printed.
                if report.end != last_end {
                    last_end.clone_from(&report.end);
                    let kill = report.kernel_kill.as_ref();
                    lines.extend(last_end.iter().map(|end| sentence(&progress::end_text_with_kill(end, kill))));
                }
            }
            Fact::HiddenTopics(topics) => hidden_topics.clone_from(topics),
            _ => {}
        }
        for line in lines {
            write_labelled(out, output::dim(clock(*at, &zone)), line)?;
        }
    }
    if let Some(text) = recording.skipped_note() {
        write_labelled(out, output::warning("Warning"), sentence(&text))?;
    }
    if recording.is_torn {
        let text = "The last line of the recording is incomplete and was skipped.";
        write_labelled(out, output::warning("Warning"), text)?;
    }
    Ok(())
}
