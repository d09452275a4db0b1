//! Reads and sets producer quotas (`DescribeClientQuotas`, `AlterClientQuotas`).

use std::time::Duration;

use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::{AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest};
use kafka_protocol::protocol::StrBytes;

use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::ClientError;
use crate::format::metadata_record::QuotaEntity;

const CLIENT_ID: &str = "client-id";
const PRODUCER_RATE: &str = "producer_byte_rate";
/// How long a change is retried, for example during a controller failover.
const RETRY_LIMIT: Duration = Duration::from_secs(15);

impl Client {
    /// Returns the producer quota of `client_id` in bytes per second per broker, or `None` if none is set. Without a
    /// `client_id`, returns the default for clients that have no quota of their own.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds or the client is not authorized.
    pub(crate) async fn producer_quota(&self, client_id: Option<&str>) -> Result<Option<u64>, ClientError> {
        let entity = client_entity(client_id);
        Ok(self.producer_quotas().await?.into_iter().find(|quota| quota.0 == entity).map(|quota| quota.1))
    }

    /// Returns the producer quotas of all users and client ids.
    pub(crate) async fn producer_quotas(&self) -> Result<Vec<(QuotaEntity, u64)>, ClientError> {
        let build = |_| DescribeClientQuotasRequest::default().with_strict(false);
        let (response, _) = self.ask(Recipient::Any, build).await?;
        check_error_code(response.error_code, response.error_message.as_deref(), || {
            "reading client quotas".to_owned()
        })?;
        let quotas = response.entries.unwrap_or_default().into_iter().filter_map(|entry| {
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "brokers take whole bytes above 0 only; the cast saturates"
            )]
            let rate = entry.values.iter().find(|value| &*value.key == PRODUCER_RATE)?.value as u64;
            let entity = entry
                .entity
                .iter()
                .map(|part| (part.entity_type.to_string(), part.entity_name.as_deref().map(str::to_owned)));
            Some((entity.collect(), rate))
        });
        Ok(quotas.collect())
    }

    /// Sets the producer quota of `client_id`, or removes it if `bytes_per_s` is `None`.
    ///
    /// # Errors
    ///
    /// Fails if the broker rejects the change or does not respond.
    pub(crate) async fn set_producer_quota(
        &self,
        client_id: Option<&str>,
        bytes_per_s: Option<u64>,
    ) -> Result<(), ClientError> {
        self.set_quota_of(&client_entity(client_id), bytes_per_s).await
    }

    /// Like [`Self::set_producer_quota`], for any level.
    pub(crate) async fn set_quota_of(
        &self,
        entity: &[(String, Option<String>)],
        bytes_per_s: Option<u64>,
    ) -> Result<(), ClientError> {
        let build = |_| {
            let entity = entity.iter().cloned().map(|(kind, name)| {
                EntityData::default()
                    .with_entity_type(StrBytes::from_string(kind))
                    .with_entity_name(name.map(StrBytes::from_string))
            });
            #[expect(clippy::cast_precision_loss, reason = "the protocol has no integer for it")]
            let op = OpData::default()
                .with_key(StrBytes::from_static_str(PRODUCER_RATE))
                .with_value(bytes_per_s.unwrap_or(0) as f64)
                .with_remove(bytes_per_s.is_none());
            let entry = EntryData::default().with_entity(entity.collect()).with_ops(vec![op]);
            AlterClientQuotasRequest::default().with_entries(vec![entry])
        };
        let check = |response: &AlterClientQuotasResponse| {
            response.entries.iter().try_for_each(|entry| {
                let what = || "changing a quota".to_owned();
                check_error_code(entry.error_code, entry.error_message.as_deref(), what)
            })
        };
        self.ask_with_retries(Recipient::Controller, RETRY_LIMIT, build, check).await.map(|_| ())
    }
}

fn client_entity(client_id: Option<&str>) -> QuotaEntity {
    vec![(CLIENT_ID.to_owned(), client_id.map(str::to_owned))]
}
