//! The released paths of items that have moved or were renamed.

pub use crate::cluster::{ConfigPhase as ConfigMoment, ReportedConfig as ToldConfig};

mod methods {
    use crate::cluster::VotersSource;

    #[doc(hidden)]
    impl VotersSource {
        pub fn words(self) -> &'static str {
            Self::label(self)
        }
    }
}
