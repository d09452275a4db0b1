//! The released paths of items that have moved or were renamed.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub(crate) mod startup {
    pub mod crash_loop {
        pub use crate::check::crash_loop::*;
    }
}

mod methods {
    use crate::present::facts::Presence;
    use crate::present::mirror::MirrorFlow;
    use crate::terms::Timestamp;

    #[doc(hidden)]
    impl MirrorFlow {
        pub fn state_words(&self) -> &'static str {
            Self::state_text(self)
        }

        pub fn partition_words(&self, topic: &str, partition: i32, now: Timestamp) -> String {
            Self::partition_text(self, topic, partition, now)
        }

        pub fn position_words(&self, group: &str, topic: &str, partition: i32) -> String {
            Self::position_text(self, group, topic, partition)
        }
    }

    #[doc(hidden)]
    impl Presence {
        pub fn refuses(&self) -> Option<String> {
            Self::refusal(self)
        }
    }
}
