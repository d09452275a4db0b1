//! Names the consumer groups that notice a loss.

use std::collections::BTreeSet;

use super::weighed;
use crate::format::quantity::short_list;
use crate::plan::loss::{AffectedGroup, Copies, GroupEffect, LossAccount, LossEntry};
use crate::present::loss::MAX_NAMES;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::terms::CommandLine;

pub(super) fn groups_line(account: &LossAccount) -> Option<PlanLine> {
    let entries: Vec<_> = weighed(account).filter(|entry| entry.other_copies != Copies::Proved).collect();
    entries.first()?;
    let is_complete = entries.iter().all(|entry| entry.groups_complete);
    let (tone, text) = match (groups_text(&entries), is_complete) {
        (Some(text), true) => (Tone::Warn, text),
        (Some(text), false) => (Tone::Warn, format!("{text} Other groups are unknown.")),
        (None, true) => (Tone::Plain, "No consumer group is affected.".to_owned()),
        (None, false) => (Tone::Plain, "It is unknown which groups are affected.".to_owned()),
    };
    Some(line("Groups", tone, text))
}

pub(super) fn groups_text(entries: &[&LossEntry]) -> Option<String> {
    let groups = |effect, is_certain: bool| {
        let of_entries = entries.iter().flat_map(|entry| {
            // A group may have read all of a range whose end is unknown.
            let is_in_doubt = move |group: &AffectedGroup| {
                let has_begun = entry.first_offset.is_some_and(|first| group.committed > first);
                effect == GroupEffect::Unread && entry.last_offset.is_none() && has_begun
            };
            let groups = entry.groups.iter();
            groups.filter(move |group| group.effect == effect && is_in_doubt(group) != is_certain)
        });
        (of_entries.map(|group| group.group.as_str())).collect::<BTreeSet<_>>()
    };
    let names = |groups: BTreeSet<&str>| (!groups.is_empty()).then(|| short_list(groups, MAX_NAMES));
    let unread = groups(GroupEffect::Unread, true);
    let in_doubt =
        names(&groups(GroupEffect::Unread, false) - &unread).map(|names| format!("Possibly not read yet by {names}."));
    let unread = names(unread).map(|names| format!("Not read yet by {names}."));
    let beyond = names(groups(GroupEffect::BeyondEnd, true)).map(|names| {
        format!(
            "Committed beyond the new end, and can skip new records: {names}. Once the partition has a leader, run {}.",
            CommandLine::groups().reset()
        )
    });
    let sentences: Vec<_> = [unread, in_doubt, beyond].into_iter().flatten().collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::loss::{Cause, RecordState};
    use crate::terms::Offset;

    #[test]
    fn a_group_inside_a_range_without_an_end_may_have_read_all_of_it() {
        let text = |end: Option<i64>| {
            let range = (Some(Offset(10)), end.map(Offset));
            let mut entry = LossEntry::new("t-0", range, Cause::Plan, RecordState::Valid);
            for (group, committed) in [("before", 10), ("inside", 11)] {
                entry.groups.push(AffectedGroup {
                    group: group.to_owned(),
                    committed: Offset(committed),
                    effect: GroupEffect::Unread,
                });
            }
            groups_text(&[&entry]).unwrap()
        };
        assert_eq!(text(Some(20)), "Not read yet by before, inside.");
        assert_eq!(text(None), "Not read yet by before. Possibly not read yet by inside.");
    }
}
