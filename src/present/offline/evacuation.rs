//! Describes the plan of an evacuation.

use crate::plan::Verdict;
use crate::plan::evacuation::Evacuation;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::text::{bytes, plural};

/// Returns what is copied, as the object of a sentence.
pub(super) fn object(plan: Evacuation<'_>) -> String {
    let count = plural(plan.copies().count() as u64, "partition", "partitions");
    format!("{count} off {}", plan.source.path.display())
}

pub(super) fn effect(plan: Evacuation<'_>) -> Vec<PlanLine> {
    let moves = || {
        plan.copies().filter_map(|(log, _)| match &log.verdict {
            Verdict::Move(relocation) => Some(relocation),
            _ => None,
        })
    };
    let mut sentences = Vec::new();
    for target in plan.targets() {
        let here = || moves().filter(|moved| moved.to == target);
        let count = here().count() as u64;
        let size = here().map(|moved| moved.bytes).sum();
        let count = (count > 0).then(|| plural(count, "partition", "partitions"));
        sentences.extend(count.map(|count| format!("{count} ({}) to {}.", bytes(size), target.display())));
    }
    let sole = moves().filter(|moved| moved.last_copy).count();
    if sole > 0 && sole < moves().count() {
        sentences.push(format!("The {sole} without another in-sync replica come first."));
    }
    let salvage = "If bytes of a segment cannot be read, a second plan salvages the copy and shows what is lost.";
    let mut lines =
        vec![line("Copies", Tone::Plain, sentences.join(" ")), line("Bad sectors", Tone::Plain, salvage.to_owned())];
    let emptied = plan.others.iter().flat_map(|dir| &dir.mends);
    let emptied = emptied.filter(|repair| matches!(repair, crate::plan::Repair::RenameDir { .. }));
    if let count @ 1.. = emptied.count() as u64 {
        let copies = plural(count, "empty partition", "empty partitions");
        let text = format!("{copies} that Kafka created when the disk failed.");
        lines.push(line("Replaces", Tone::Plain, text));
    }
    lines.push(line("Afterwards", Tone::Warn, plan.config.to_owned()));
    lines
}
