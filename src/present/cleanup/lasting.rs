//! Says how long freed space lasts, and what slows its use.

use crate::plan::cleanup::Inflow;
use crate::present::pressure::rough_duration;
use crate::present::text::bytes;

/// Recent growth says nothing about a longer time than this, in seconds.
const MAX_SECONDS: u64 = 86_400;

/// Returns how long the volume lasts once it has gained `freed` bytes: `lasts about 40 min`.
pub(crate) fn lasts_text(inflow: &Inflow, freed: u64) -> Option<String> {
    Some(match inflow.lasts(freed)? {
        0..60 => "lasts less than a minute".to_owned(),
        MAX_SECONDS.. => "lasts more than a day".to_owned(),
        seconds => format!("lasts about {}", rough_duration(seconds)),
    })
}

/// Returns the same as a sentence, with the rate.
pub(crate) fn lasts_sentence(inflow: &Inflow, freed: u64) -> Option<String> {
    let (rate, lasts) = (bytes(inflow.bytes_per_second), lasts_text(inflow, freed)?);
    let topic = inflow.growing_topic().map(|it| format!(", and topic {it} grew most"));
    let then = if freed > 0 { " then" } else { "" };
    Some(format!(
        "Producers last wrote {rate}/s{}. At that rate the free space{then} {lasts}.",
        topic.unwrap_or_default()
    ))
}

/// Names the producers that fill the volume.
pub(crate) fn producers(inflow: &Inflow) -> String {
    let topic = inflow.growing_topic().map(|it| format!(" of topic {it}"));
    format!("the producers{}", topic.unwrap_or_default())
}
