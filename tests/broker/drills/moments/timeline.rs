//! Writes what krescue said beside the truth, and counts the wrong moments.

use std::fmt::Write as _;

use serde::Serialize;

use super::judge::{Judge, Mistake, Mistakes, Moment, Recording};

#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(in crate::drills) struct Count {
    pub(in crate::drills) wrong: usize,
    all: usize,
    /// The wrong moments that are a false DISK FILLING.
    forecasts: usize,
}

#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(in crate::drills) struct Tally {
    pub(in crate::drills) banners: Count,
    pub(in crate::drills) commands: Count,
}

#[derive(Debug, Default)]
pub(super) struct Timeline {
    pub(super) tally: Tally,
    /// The time, the line and the whole screen of each change.
    entries: Vec<(u64, String, String)>,
}

impl Timeline {
    pub(super) fn new(judge: &Judge<'_>, recordings: &[(&str, Recording)]) -> Self {
        let mut timeline = Self::default();
        for period in judge.periods {
            let line = format!("TRUTH: {} (nodes down: {:?})", period.truth.name, period.down);
            timeline.entries.push((period.from, line, String::new()));
        }
        let mut tally = Tally::default();
        for (name, Recording { banners, commands, steps }) in recordings {
            let judged = banners.iter().enumerate().map(|(index, banner)| (banner, judge.banner(&banners[..=index])));
            timeline.add(&format!("{name} banner"), &judged.collect::<Vec<_>>(), &mut tally.banners);
            let judged = commands.iter().map(|command| (command, judge.command(command, banners)));
            let judged = judged.chain(steps.iter().map(|step| (step, judge.step(step))));
            timeline.add(&format!("{name} command"), &judged.collect::<Vec<_>>(), &mut tally.commands);
        }
        timeline.entries.sort_by_key(|entry| entry.0);
        Self { tally, ..timeline }
    }

    /// Adds one entry for each run of moments that differ only in numbers.
    fn add(&mut self, source: &str, judged: &[(&Moment, Mistakes)], count: &mut Count) {
        let words = |moment: &Moment| moment.said.text().replace(|character: char| !character.is_alphabetic(), "");
        for run in judged.chunk_by(|left, right| left.1 == right.1 && words(left.0) == words(right.0)) {
            let (first, mistakes) = &run[0];
            count.all += run.len();
            if mistakes.contains(&Mistake::Forecast) {
                count.forecasts += run.len();
            }
            let mark = if mistakes.is_empty() {
                "ok".to_owned()
            } else {
                count.wrong += run.len();
                format!("WRONG {mistakes:?}")
            };
            let line = format!("  {source} x{} {mark} | {}", run.len(), first.said.text());
            self.entries.push((first.at, line, first.shown.clone()));
        }
    }

    pub(super) fn text(&self, has_screens: bool) -> String {
        let mut text = format!("{:?}\n", self.tally);
        for (at, line, shown) in &self.entries {
            writeln!(text, "{at:4} s {line}").unwrap();
            if has_screens {
                writeln!(text, "{shown}\n").unwrap();
            }
        }
        text
    }
}
