//! Asks every broker of a running cluster for its log dirs (`DescribeLogDirs`).

use crate::client::ClientError;
use crate::observe::cluster::BrokerVolume;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, OpError};

pub(crate) struct ClusterVolumes {
    /// The log dirs that brokers reported: offline ones first, then the fullest.
    pub(crate) dirs: Vec<BrokerVolume>,
    /// The id of each broker that did not answer, with the error.
    pub(crate) unanswered: Vec<(i32, String)>,
}

impl ClusterVolumes {
    /// Asks the brokers, one after the other.
    pub(crate) fn read(context: &Context) -> Result<Self, OpError> {
        let live = BlockingClient::new(context)?;
        let client = &live.client;
        let answers = live.block_on(async {
            // This request for no topics tells the client which brokers there are.
            client.metadata(Some(&[])).await?;
            let mut answers = Vec::new();
            for broker in client.broker_ids() {
                answers.push((broker, client.log_dirs(broker).await));
            }
            Ok::<_, ClientError>(answers)
        })?;
        let answered = answers.iter().filter_map(|(broker, dirs)| Some((*broker, dirs.as_deref().ok()?)));
        let unanswered =
            answers.iter().filter_map(|(broker, dirs)| Some((*broker, dirs.as_ref().err()?.in_one_line())));
        Ok(Self { dirs: BrokerVolume::worst_first(answered), unanswered: unanswered.collect() })
    }
}
