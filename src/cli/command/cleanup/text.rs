//! The text that `cleanup` prints before its plan.

use std::io::{self, Write};

use crate::cli::output::{self, Align, Fold, Style, Table};
use crate::cli::report::{Report as _, TextReport};
use crate::engine::CleanupDraft;
use crate::log::Finding;
use crate::plan::Class;
use crate::plan::cleanup::DeletionCost;
use crate::plan::loss::LossEvidence;
use crate::present::cleanup::list::List;
use crate::present::cleanup::offer::FreeOffer;
use crate::present::cleanup::request::CleanupAsk;
use crate::present::cleanup::summary::{CleanupSummary, DeletionGroup, empty_headline, headline, record_class};
use crate::present::cleanup::{self, short_dir};
use crate::present::confirm::class_word;
use crate::present::text::{bytes, finding_sentence, sentence};
use crate::terms::{Order, shell};

/// How many partitions of a group are named without `--verbose`.
const MAX_NAMES: usize = 4;

/// A cleanup as it is shown to people.
pub(crate) struct CleanupText<'a> {
    pub(crate) ask: &'a CleanupAsk,
    /// The first line of a plan that frees nothing of the requested amount.
    pub(crate) why_empty: Option<&'a str>,
    pub(crate) made: &'a CleanupDraft,
    pub(crate) offer: &'a FreeOffer,
    pub(crate) list: List<'a>,
    pub(crate) findings: &'a [&'a Finding],
    /// The lowest risk that the text may name.
    pub(crate) least_risk: Class,
}

impl CleanupText<'_> {
    /// Writes the answer, what is deleted and kept, the alternatives, and the warnings.
    pub(crate) fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let made = self.made;
        let offer = self.offer;
        let summary = CleanupSummary::of(&made.chosen, &made.leftovers, &made.logs);
        let has_warnings = !self.findings.is_empty() || !offer.notes.is_empty();
        if made.chosen.choices.is_empty() && !self.list.ways.iter().any(|way| way.is_marked) {
            let is_about_segments = !matches!(self.ask, CleanupAsk::Leftovers | CleanupAsk::Strays);
            let has_exceptions = (is_about_segments && has_warnings) || !offer.kept.is_empty();
            let answer = self.why_empty.unwrap_or_else(|| empty_headline(self.ask, has_exceptions));
            output::verdict::write(out, Style::Heading, answer)?;
        } else {
            let class = record_class(&made.chosen, &made.leftovers).max(self.least_risk);
            let claim = LossEvidence::of_selection(class, self.list.ways.iter().filter(|way| way.is_marked)).claim();
            output::verdict::write(out, risk_style(claim.class()), headline(made.chosen.freed, &claim))?;
        }
        if let CleanupAsk::Free(_) | CleanupAsk::Marked(_) = self.ask {
            write_list(out, &self.list)?;
            self.write_alternatives(out)?;
        } else {
            write_groups(out, "Will be deleted", &summary.selected, self.least_risk)?;
        }
        write_kept(out, offer)?;
        if has_warnings {
            writeln!(out)?;
        }
        for finding in self.findings {
            TextReport::new(out).finding(None, None, finding)?;
        }
        for (index, note) in offer.notes.iter().enumerate() {
            let note = finding_sentence(note);
            let label = format!("{} ", output::warning("Warning:"));
            Fold::Item(index / 4).write(out, |out| output::hanging(out, label, note))?;
        }
        output::detail(out, format!("The next startup {}.", cleanup::startup_needs(offer)))
    }

    fn write_alternatives(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.offer.costless.is_empty() {
            return Ok(());
        }
        Fold::Detail(0).write(out, |out| {
            writeln!(out, "\n{}", output::heading("Other ways to free space"))?;
            for way in &self.offer.costless {
                output::paragraph(out, 2, sentence(&way.text))?;
                writeln!(out, "    {}", output::command(&way.next))?;
            }
            Ok(())
        })
    }
}

pub(super) fn risk_style(class: Class) -> Style {
    match class {
        Class::A => Style::Good,
        Class::B => Style::Warning,
        Class::C => Style::Danger,
    }
}

/// Writes groups under a title, with a subtitle for each risk.
fn write_groups(out: &mut dyn Write, title: &str, groups: &[DeletionGroup<'_>], least_risk: Class) -> io::Result<()> {
    if !groups.is_empty() {
        writeln!(out, "\n{}", output::heading(title))?;
    }
    for (class, groups) in output::group_by(groups, |group| group.cost.class().max(least_risk)) {
        writeln!(out, "  {}", risk_style(class).paint(class_word(Some(class))))?;
        for (index, group) in groups.into_iter().enumerate() {
            let mut text = group.text();
            let is_harmless = matches!(group.cost, DeletionCost::Leftover(_));
            let is_named = group.dirs.len() == 1 && group.cost != DeletionCost::Stray;
            if output::verbose() || !(is_harmless || is_named) {
                let names = output::name_some(group.dirs.iter().map(|dir| short_dir(dir)), MAX_NAMES);
                text = output::lines([text, output::dim(names).to_string()]);
            }
            let size = format!("{:>12}  ", bytes(group.freed));
            Fold::Item(index).write(out, |out| output::hanging(out, size, text))?;
        }
    }
    Ok(())
}

/// Writes everything that frees space, least loss first. `--verbose` adds the hidden rows and the details of each one.
fn write_list(out: &mut dyn Write, list: &List<'_>) -> io::Result<()> {
    let rows = list.rows();
    let name_of = list.names();
    if rows.is_empty() {
        return Ok(());
    }
    let title = "Ways to free space, least loss first";
    writeln!(out)?;
    output::paragraph(out, 0, output::heading(title))?;
    let left = Align::Left;
    let right = Align::Right;
    let columns = [("", left), ("FREES", right), ("RISK", left), ("WHAT", left), ("ROW", left)];
    let mut table = Table::new(&columns);
    for group in rows.chunk_by(|a, b| a.group() == b.group()) {
        let mut group = group.to_vec();
        group.order_by_key(|row| !row.is_marked());
        for (index, row) in group.iter().enumerate() {
            let (risk, class) = row.risk();
            let name = shell::quote(name_of(*row));
            table.row(vec![
                if row.is_marked() { "[x]" } else { "[ ]" }.to_owned(),
                bytes(row.freed()),
                risk_style(class).paint(risk).to_string(),
                row.what(),
                list.remark(*row).map_or(name.clone(), |remark| format!("{name} ({remark})")),
            ]);
            table.fold(Fold::Item(match (row.is_marked(), class) {
                (true, Class::C) => index / 4,
                (true, _) => 2 * index,
                (false, Class::C) => 6 + 14 * index,
                (false, _) => 2 + 6 * index,
            }));
            for (label, text) in output::verbose().then(|| list.details(*row)).into_iter().flatten() {
                table.under(format!("     {label}: {text}"));
            }
        }
    }
    table.write(out)?;
    let legend = "[x] is in this plan. Add another row with --select ROW.";
    output::paragraph(out, 0, output::dim(legend))
}

/// Writes the stale dirs that are not deleted, grouped by the reason.
fn write_kept(out: &mut dyn Write, offer: &FreeOffer) -> io::Result<()> {
    if offer.kept.is_empty() {
        return Ok(());
    }
    Fold::Detail(3).write(out, |out| {
        writeln!(out, "\n{}", output::heading("Not deleted"))?;
        let groups = output::group_by(&offer.kept, |kept| kept.why.clone());
        for (index, (why, kept)) in groups.into_iter().enumerate() {
            let size = bytes(kept.iter().map(|kept| kept.allocated).sum());
            let names = output::name_some(kept.iter().map(|kept| short_dir(&kept.dir_name)), MAX_NAMES);
            let text = output::lines([names, crate::present::text::capitalized(&why)]);
            let write = |out: &mut dyn Write| output::hanging(out, format!("{size:>12}  "), text);
            // The first group is shown whenever the heading is.
            if index == 0 {
                write(out)?;
            } else {
                Fold::Item(0).write(out, write)?;
            }
        }
        Ok(())
    })
}
