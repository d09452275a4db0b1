//! The released paths of items that have moved or were renamed.

mod methods {
    use crate::log::GapSearch;
    use crate::log::OffsetGap;
    use crate::log::UsageKind;

    #[doc(hidden)]
    impl GapSearch {
        pub fn unread_words(&self) -> Option<String> {
            Self::unread_text(self)
        }
    }

    #[doc(hidden)]
    impl OffsetGap {
        pub fn words(self) -> String {
            Self::message(self)
        }
    }

    #[doc(hidden)]
    impl UsageKind {
        pub fn word(self) -> &'static str {
            Self::label(self)
        }
    }
}
