//! The released paths of items that have moved or were renamed.

pub use crate::mirror::{
    CopyInspectionRequest as CopyLook, DetailRequest as SecondLook, FilterResult as Taken, MirrorEvidence as HiddenWhy,
    SkippedLint as SilentLint, TranslationReason as Why, copy_inspection_requests as copy_looks,
    detail_requests as second_look, records_copy_progress as tells_what_is_copied,
};

mod methods {
    use crate::mirror::RetainedBy;

    #[doc(hidden)]
    impl RetainedBy {
        pub fn word(self) -> &'static str {
            Self::label(self)
        }
    }
}
