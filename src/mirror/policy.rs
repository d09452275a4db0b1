//! The names of *remote topics*, MirrorMaker 2's copies on a target, under Kafka's two `ReplicationPolicy` classes. By
//! default, topic `orders` of cluster `a` becomes `a.orders`.

use crate::terms::KafkaVersion;

pub(crate) const HEARTBEATS_TOPIC: &str = "heartbeats";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicationPolicy {
    pub class: PolicyClass,
    /// The text between the alias and the topic.
    pub separator: String,
    /// The separator in the names of internal topics. It defaults to [`ReplicationPolicy::separator`].
    pub internal_separator: String,
    /// The release whose rules for internal names apply.
    pub version: KafkaVersion,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicyClass {
    /// `DefaultReplicationPolicy`: alias, separator, topic.
    Default,
    /// `IdentityReplicationPolicy`: the same name, except for heartbeats. `source` counts as the source of every topic.
    Identity { source: Option<String> },
    /// A custom class, whose topic names cannot be predicted.
    Custom(String),
}

impl ReplicationPolicy {
    pub fn default_for_version(version: KafkaVersion) -> Self {
        Self { class: PolicyClass::Default, separator: ".".to_owned(), internal_separator: ".".to_owned(), version }
    }

    /// Returns whether a copy has the name of its source topic.
    pub(super) fn keeps_topic_names(&self) -> bool {
        matches!(self.class, PolicyClass::Identity { .. })
    }

    /// Returns the name that `topic` of cluster `alias` has on a target; `None` where the class is not known.
    pub fn remote_topic(&self, alias: &str, topic: &str) -> Option<String> {
        match &self.class {
            PolicyClass::Custom(_) => None,
            PolicyClass::Identity { .. } if !topic.ends_with(HEARTBEATS_TOPIC) => Some(topic.to_owned()),
            _ => Some(format!("{alias}{}{topic}", self.separator)),
        }
    }

    /// Returns the cluster that `topic` was copied from, according to its name.
    pub fn source_alias<'a>(&'a self, topic: &'a str) -> Option<&'a str> {
        match &self.class {
            PolicyClass::Custom(_) => None,
            PolicyClass::Identity { source } if !topic.ends_with(HEARTBEATS_TOPIC) => source.as_deref(),
            _ => self.alias_prefix(topic),
        }
    }

    /// Returns the name that `topic` has on the cluster that it was copied from.
    pub(crate) fn upstream_topic<'a>(&'a self, topic: &'a str) -> Option<&'a str> {
        match &self.class {
            PolicyClass::Custom(_) => None,
            PolicyClass::Identity { .. } if !topic.ends_with(HEARTBEATS_TOPIC) => Some(topic),
            _ => {
                let prefix = self.alias_prefix(topic)?;
                topic.get(prefix.len() + self.separator.len()..)
            }
        }
    }

    /// Returns the name that `topic` has on the cluster where it was created.
    pub(crate) fn original_topic<'a>(&'a self, topic: &'a str) -> &'a str {
        self.earlier_names(topic).last().unwrap_or(topic)
    }

    /// Returns `topic`, and then its name on each cluster that it was copied from.
    fn earlier_names<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a str> {
        std::iter::successors(Some(topic), |&name| self.upstream_topic(name).filter(|upstream| *upstream != name))
    }

    /// Returns the text before the first separator. Like Java's `String.split`, it ignores separators at the end, and
    /// takes an empty separator to split after the first character.
    fn alias_prefix<'a>(&self, topic: &'a str) -> Option<&'a str> {
        if self.separator.is_empty() {
            let mut starts = topic.char_indices().skip(1);
            return starts.next().and_then(|(second, _)| topic.get(..second));
        }
        let (prefix, rest) = topic.split_once(&self.separator)?;
        (!rest.trim_start_matches(&self.separator).is_empty()).then_some(prefix)
    }

    /// Returns whether a flow to `target` would copy `topic` back to a cluster that it came from.
    pub fn is_cycle(&self, topic: &str, target: &str) -> bool {
        self.earlier_names(topic).map_while(|name| self.source_alias(name)).any(|source| source == target)
    }

    /// Returns whether the name is that of an internal topic, which is never copied.
    pub(crate) fn is_internal(&self, topic: &str) -> bool {
        let suffix = format!("{}internal", self.internal_separator);
        if topic.starts_with("__") || topic.starts_with('.') {
            return true;
        }
        // Since Kafka 4.0, a user topic may end in "internal" (KIP-1074).
        if self.version >= KafkaVersion::new(4, 0, 0) {
            return (topic.starts_with("mm2") && topic.ends_with(&suffix)) || self.is_checkpoints(topic);
        }
        topic.ends_with("-internal") || topic.ends_with(".internal") || topic.ends_with(&suffix)
    }

    /// Returns whether the topic holds heartbeats, according to its original name.
    pub(crate) fn is_heartbeats(&self, topic: &str) -> bool {
        self.original_topic(topic) == HEARTBEATS_TOPIC
    }

    pub(crate) fn is_checkpoints(&self, topic: &str) -> bool {
        let separator = &self.internal_separator;
        topic.ends_with(&format!("{separator}checkpoints{separator}internal"))
    }

    /// Returns the name of a flow's offset syncs topic. `alias` is the cluster that does not store it.
    pub fn offset_syncs_topic(&self, alias: &str) -> String {
        let separator = &self.internal_separator;
        format!("mm2-offset-syncs{separator}{alias}{separator}internal")
    }

    /// Returns the name of a flow's checkpoints topic, which is on the target.
    pub fn checkpoints_topic(&self, source: &str) -> String {
        let separator = &self.internal_separator;
        format!("{source}{separator}checkpoints{separator}internal")
    }

    /// Returns the name on the target of a topic that a group reads on the source. A topic that was copied from the
    /// target has its original name there.
    pub(crate) fn checkpoint_topic_name(&self, source: &str, target: &str, topic: &str) -> Option<String> {
        if self.source_alias(topic) == Some(target) {
            return Some(self.original_topic(topic).to_owned());
        }
        self.remote_topic(source, topic)
    }

    /// Returns the number of hops from cluster `alias` to the heartbeats topic `topic`, as `MirrorClient` counts them.
    pub(crate) fn hops_from(&self, topic: &str, alias: &str) -> Option<u32> {
        let mut path = vec![];
        let mut name = topic;
        loop {
            let source = self.source_alias(name)?;
            if path.contains(&source) {
                return None;
            }
            path.push(source);
            if source == alias {
                return u32::try_from(path.len()).ok();
            }
            name = self.upstream_topic(name)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: KafkaVersion = KafkaVersion::new(3, 9, 1);
    const NEW: KafkaVersion = KafkaVersion::new(4, 3, 1);

    fn policy(separator: &str) -> ReplicationPolicy {
        ReplicationPolicy {
            separator: separator.to_owned(),
            internal_separator: separator.to_owned(),
            ..ReplicationPolicy::default_for_version(NEW)
        }
    }

    fn identity() -> ReplicationPolicy {
        ReplicationPolicy { class: PolicyClass::Identity { source: Some("primary".to_owned()) }, ..policy(".") }
    }

    #[test]
    fn names_are_made_and_taken_apart() {
        let dot = policy(".");
        assert_eq!(dot.remote_topic("primary", "sensor-suhu").as_deref(), Some("primary.sensor-suhu"));
        let topic = "us-west.us-east.topic1";
        assert_eq!(dot.source_alias(topic), Some("us-west"));
        assert_eq!(dot.upstream_topic(topic), Some("us-east.topic1"));
        assert_eq!(dot.original_topic(topic), "topic1");
        assert_eq!(dot.original_topic("a.b.c.d"), "d");
        for local in ["foo.", "secondary.", "secondary", "..", ""] {
            assert_eq!(dot.source_alias(local), None, "{local}");
        }
        assert_eq!(dot.source_alias("foo..bar"), Some("foo"));
        assert_eq!(dot.upstream_topic("foo..bar"), Some(".bar"));
        assert_eq!(dot.original_topic("foo..bar"), "bar");
        assert_eq!(dot.source_alias(".foo"), Some(""));
        assert_eq!(policy("__").source_alias("primary__t"), Some("primary"));
        assert_eq!(policy("_").source_alias("a_b"), Some("a"));
        assert_eq!(policy("").source_alias("ab"), Some("a"));
    }

    #[test]
    fn own_topics_follow_the_internal_separator() {
        let own = policy("_");
        assert_eq!(own.offset_syncs_topic("secondary"), "mm2-offset-syncs_secondary_internal");
        assert_eq!(own.checkpoints_topic("primary"), "primary_checkpoints_internal");
        let dotted = ReplicationPolicy { internal_separator: ".".to_owned(), ..own };
        assert_eq!(dotted.offset_syncs_topic("secondary"), "mm2-offset-syncs.secondary.internal");
        assert_eq!(dotted.checkpoints_topic("primary"), "primary.checkpoints.internal");
    }

    #[test]
    fn identity_keeps_names_but_those_of_heartbeats() {
        for (topic, remote) in
            [("t", "t"), ("heartbeats", "primary.heartbeats"), ("my-heartbeats", "primary.my-heartbeats")]
        {
            assert_eq!(identity().remote_topic("primary", topic).as_deref(), Some(remote));
        }
        assert!(!identity().is_cycle("secondary.t", "secondary"));
        assert!(identity().is_cycle("source.secondary.heartbeats", "secondary"));
    }

    #[test]
    fn a_name_with_the_target_as_a_prefix_is_a_cycle() {
        for (topic, cycle) in [
            ("secondary.t", true),
            ("a.secondary.t", true),
            ("foo.secondary", false),
            ("Secondary.t", false),
            ("primary.t", false),
        ] {
            assert_eq!(policy(".").is_cycle(topic, "secondary"), cycle, "{topic}");
        }
        // An alias with the separator in it is never found again.
        assert!(!policy(".").is_cycle("us.east.t", "us.east"));
        assert_eq!(policy(".").source_alias("us.east.t"), Some("us"));
    }

    #[test]
    fn internal_names_are_fewer_since_4_0() {
        let old = ReplicationPolicy::default_for_version(OLD);
        for (topic, was, is) in [
            ("app-internal", true, false),
            ("app.internal", true, false),
            ("primary.checkpoints.internal", true, true),
            ("__x", true, true),
            (".foo", true, true),
            ("..", true, true),
            ("mm2stuff.internal", true, true),
            ("mm2x-internal", true, false),
            ("xcheckpoints.internal", true, false),
            ("orders", false, false),
        ] {
            assert_eq!(old.is_internal(topic), was, "{topic}");
            assert_eq!(policy(".").is_internal(topic), is, "{topic}");
        }
    }

    #[test]
    fn heartbeats_are_recognized_by_the_original_name() {
        for (topic, is) in
            [("heartbeats", true), ("us-west.heartbeats", true), ("orders.heartbeats", true), ("my-heartbeats", false)]
        {
            assert_eq!(policy(".").is_heartbeats(topic), is, "{topic}");
        }
    }

    #[test]
    fn checkpoints_name_the_topic_as_the_target_does() {
        for (topic, name) in
            [("topic3", "source1.topic3"), ("target2.topic3", "topic3"), ("source6.topic7", "source1.source6.topic7")]
        {
            assert_eq!(policy(".").checkpoint_topic_name("source1", "target2", topic).as_deref(), Some(name));
        }
    }

    #[test]
    fn hops_are_counted_along_the_name() {
        let topics = ["heartbeats", "B.heartbeats", "B.A.heartbeats"];
        let hops = |alias| topics.iter().filter_map(|topic| policy(".").hops_from(topic, alias)).min();
        assert_eq!((hops("A"), hops("B"), hops("Q")), (Some(2), Some(1), None));
        let topic = "secondary.primary.heartbeats";
        assert_eq!(policy(".").hops_from(topic, "primary"), Some(2));
        assert_eq!(policy(".").hops_from(topic, "tertiary"), None);
    }
}
