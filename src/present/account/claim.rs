//! The words for what may be claimed about a plan's loss.

use super::unchecked_text;
use crate::plan::loss::LossClaim;
use crate::present::confirm::class_word;
use crate::present::plan_line::{PlanLine, Tone, line};

pub(crate) const UNRECOGNIZED_FILE: &str = "krescue does not recognize a selected file. Another program may need it.";
pub(crate) const DELETED_BACKUP: &str = "A backup is deleted, with any records that only it holds.";

pub(crate) fn label(claim: &LossClaim) -> &'static str {
    match claim {
        LossClaim::NoLoss | LossClaim::Risk(_) => class_word(Some(claim.class())),
        LossClaim::NotChecked(_) | LossClaim::OtherLoss => "Adds no loss",
        LossClaim::DeletesBackup => "Ends an undo",
        LossClaim::DeletesUnrecognized => "POSSIBLE DATA LOSS",
    }
}

/// Returns the line that names the missing evidence, if only that prevents the all-clear.
pub(crate) fn not_checked_line(claim: &LossClaim) -> Option<PlanLine> {
    let LossClaim::NotChecked(missing) = claim else {
        return None;
    };
    let texts: Vec<String> = missing.iter().copied().map(unchecked_text).collect();
    Some(line("Not checked", Tone::Warn, texts.join(" ")))
}
