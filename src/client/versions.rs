//! Negotiates the version of each API.

use std::collections::BTreeMap;

use kafka_protocol::messages::ApiVersionsResponse;

use super::api::Api;

/// The API versions that a broker supports, and the finalized features of its cluster.
#[derive(Debug, Clone, Default)]
pub struct Versions {
    apis: BTreeMap<i16, (i16, i16)>,
    features: BTreeMap<String, i16>,
}

impl Versions {
    pub(super) fn of(response: &ApiVersionsResponse) -> Self {
        let apis = response.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version)));
        let features =
            response.finalized_features.iter().map(|feature| (feature.name.to_string(), feature.max_version_level));
        Self { apis: apis.collect(), features: features.collect() }
    }

    /// Logs a summary at debug level and every version range at trace level.
    pub(super) fn log(&self) {
        tracing::debug!(apis = self.apis.len(), features = ?self.features, "received API versions");
        tracing::trace!(ranges_by_key = ?self.apis, "supported API versions");
    }

    /// Returns the highest version that both sides support, or `None` if there is none.
    pub(crate) fn highest<A: Api>(&self) -> Option<i16> {
        let (min, max) = self.of_api::<A>()?;
        let version = max.min(A::MOST);
        (version >= min.max(A::VERSIONS.min)).then_some(version)
    }

    /// Returns the broker's lowest and highest version; `None` if it lacks the API.
    pub(crate) fn of_api<A: Api>(&self) -> Option<(i16, i16)> {
        self.apis.get(&A::KEY).copied()
    }

    /// Returns the levels of the features that the cluster has finalized, as they were when the connection was made.
    pub(crate) fn features(&self) -> &BTreeMap<String, i16> {
        &self.features
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::api_versions_response::ApiVersion;
    use kafka_protocol::messages::{DescribeTopicPartitionsRequest, ListOffsetsRequest, OffsetFetchRequest};

    #[test]
    fn the_highest_common_version_is_taken() {
        let api = |key, min, max| ApiVersion::default().with_api_key(key).with_min_version(min).with_max_version(max);
        let versions = |list| Versions::of(&ApiVersionsResponse::default().with_api_keys(list));
        // Kafka 2.8, a newer broker, and a broker that has dropped all versions that krescue supports.
        assert_eq!(versions(vec![api(2, 0, 6)]).highest::<ListOffsetsRequest>(), Some(6));
        assert_eq!(versions(vec![api(2, 1, 99)]).highest::<ListOffsetsRequest>(), Some(10));
        assert_eq!(versions(vec![api(2, 50, 99)]).highest::<ListOffsetsRequest>(), None);
        // From version 10, the response has no topic names.
        assert_eq!(versions(vec![api(9, 1, 10)]).highest::<OffsetFetchRequest>(), Some(9));
        assert_eq!(versions(vec![]).highest::<DescribeTopicPartitionsRequest>(), None);
    }
}
