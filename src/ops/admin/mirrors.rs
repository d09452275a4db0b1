//! Finds the MirrorMaker 2 flows that have not copied the records that a plan deletes.

use super::loss::DeletedRanges;
use crate::client::{Client, ClientError};
use crate::mirror::{ClusterFacts, CopiedTo, copied_to, hidden_mirrors, may_be_mirrored, unread_syncs};
use crate::observe::mirror::read_copied;
use crate::ops::clock;
use crate::plan::{LiveMirrors, MirrorBelow};

/// Returns the mirrors that are not known to have copied everything that `cuts` delete from `topic`.
///
/// This includes mirrors that keep their offset syncs on another cluster. `cuts` is `None` if the deleted range is
/// unknown.
///
/// # Errors
///
/// No broker answers.
pub(crate) async fn mirrors_below(
    client: &Client,
    topic: &str,
    cuts: Option<&DeletedRanges>,
) -> Result<LiveMirrors, ClientError> {
    if cuts.is_some_and(|cuts| cuts.values().all(|(start, cut)| cut <= start)) {
        return Ok(LiveMirrors::default());
    }
    Ok(Mirrors::read(client, may_be_mirrored(topic)).await?.below(topic, cuts))
}

/// What the cluster shows about its mirrors.
pub(super) struct Mirrors {
    facts: ClusterFacts,
    copied: Vec<CopiedTo>,
    may_be_hidden: bool,
}

impl Mirrors {
    /// Checks the ACLs only if `may_be_mirrored` holds for a topic in question.
    pub(super) async fn read(client: &Client, may_be_mirrored: bool) -> Result<Self, ClientError> {
        let facts = read_copied(client, clock::now()).await?;
        let may_be_hidden = may_be_mirrored && !client.sees_all_topics().await?;
        Ok(Self { copied: copied_to(&facts), facts, may_be_hidden })
    }

    /// Works like [`mirrors_below`].
    pub(super) fn below(&self, topic: &str, cuts: Option<&DeletedRanges>) -> LiveMirrors {
        let mirrors = self.copied.iter().filter(|mirror| mirror.partitions.contains_key(topic));
        let mut unread = unread(&self.facts, topic);
        if may_be_mirrored(topic) && self.may_be_hidden {
            let text = "ACLs may hide MirrorMaker 2's topics: this client may not describe every topic";
            unread.push(text.to_owned());
        }
        let Some(cuts) = cuts else {
            unread.extend(mirrors.map(|mirror| {
                let mirror = &mirror.mirror;
                format!(
                    "the mirror to {mirror} copies {topic}, but it is unknown which records will be deleted and \
                     whether they were copied"
                )
            }));
            return LiveMirrors { below: Vec::new(), unread };
        };
        let mut below = Vec::new();
        for mirror in mirrors {
            for (partition, (start, cut)) in cuts {
                let copied = mirror.copied(partition).flatten();
                let first = copied.map_or(*start, |copied| copied.plus(1).max(*start));
                let uncopied = u64::try_from(cut.0 - first.0).unwrap_or(0);
                if uncopied > 0 {
                    below.push(MirrorBelow {
                        mirror: mirror.mirror.clone(),
                        partition: partition.clone(),
                        copied,
                        uncopied,
                        last_sync: mirror.last_sync,
                    });
                }
            }
        }
        below.sort();
        LiveMirrors { below, unread }
    }
}

/// Describes the mirrors that may copy `topic` but whose offset syncs are unreadable or on another cluster.
fn unread(facts: &ClusterFacts, topic: &str) -> Vec<String> {
    if !may_be_mirrored(topic) {
        return Vec::new();
    }
    let missing = unread_syncs(facts).into_iter();
    let missing =
        missing.map(|partition| format!("no leader of {}-{} responded", partition.topic, partition.partition));
    let findings = facts.findings.iter();
    let findings = findings.map(|finding| format!("{}: {}", finding.place, finding.text));
    let hidden = hidden_mirrors(facts).into_iter();
    let hidden = hidden
        .filter(|mirror| mirror.may_copy(topic))
        .map(|hidden| format!("unknown whether {} has all of these records: {hidden}", hidden.mirror));
    findings.chain(missing).chain(hidden).collect()
}
