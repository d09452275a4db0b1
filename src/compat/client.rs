//! The released paths of items that have moved or were renamed.

pub use crate::client::{
    EpochRequest as EpochQuestion, OffsetResult as AnsweredOffset, OffsetSpec as Special, Recipient as Whom,
};

mod methods {
    use crate::client::Api;
    use crate::client::Client;
    use crate::client::ClientError;
    use crate::client::Recipient;
    use std::time::Duration;

    #[doc(hidden)]
    impl Client {
        pub async fn insist<A: Api>(
            &self,
            whom: Recipient,
            limit: Duration,
            build: impl Fn(i16) -> A,
            check: impl Fn(&A::Response) -> Result<(), ClientError>,
        ) -> Result<(A::Response, i16), ClientError> {
            Self::ask_with_retries(self, whom, limit, build, check).await
        }

        #[must_use]
        pub fn only_of(self, cluster_id: String) -> Self {
            Self::restricted_to(self, cluster_id)
        }
    }
}
