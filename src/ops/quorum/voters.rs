//! Asks each voter for the state of the quorum. The active controller answers with it, and the others refuse.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::check::health::controller::NoLeaderView;
use crate::client::{Address, Client, ClientError, KafkaError};
use crate::host::Candidate;
use crate::observe::cluster::Quorum;
use crate::ops::Context;
use crate::ops::cluster::connection::{controller_client, lacks_controller_login, runtime};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// What the voters have answered.
#[derive(Debug)]
pub(crate) struct VoterAnswers {
    pub(crate) leader_view: Result<Quorum, NoLeaderView>,
    /// The voters whose request timed out.
    pub(crate) silent: Vec<i32>,
}

/// The connections to the voters of this host's node. They stay open from one question to the next.
pub(crate) struct VoterClients {
    context: Context,
    candidate: Candidate,
    /// The clients by address. They are declared first, because they must be dropped before their runtime.
    clients: BTreeMap<String, Arc<Client>>,
    runtime: Result<tokio::runtime::Runtime, String>,
}

impl VoterClients {
    pub(crate) fn new(context: &Context, candidate: &Candidate) -> Self {
        Self {
            context: context.clone(),
            candidate: candidate.clone(),
            clients: BTreeMap::new(),
            runtime: runtime().map_err(|error| error.in_one_line()),
        }
    }

    /// Asks all `voters` at once. Each has its id and its address.
    pub(crate) fn ask(&mut self, voters: &[(i32, String)]) -> VoterAnswers {
        let without_answer = |why| VoterAnswers { leader_view: Err(why), silent: Vec::new() };
        if lacks_controller_login(&self.context, &self.candidate) {
            return without_answer(NoLeaderView::NeedsLogin);
        }
        match self.send(voters) {
            Ok(answers) => self.combine(answers),
            Err(cause) => without_answer(NoLeaderView::Failed(cause)),
        }
    }

    fn send(&mut self, voters: &[(i32, String)]) -> Result<Vec<Answer>, String> {
        let mut requests = JoinSet::new();
        for (id, address) in voters.iter().cloned() {
            // A voter without an endpoint cannot lead either.
            let Ok(parsed) = Address::parse(&address) else { continue };
            let client = match self.clients.remove(&address) {
                Some(client) => client,
                None => controller_client(&self.context, &self.candidate, &parsed)
                    .map(Arc::new)
                    .map_err(|error| error.in_one_line())?,
            };
            let request = async move {
                let result = tokio::time::timeout(ANSWER_TIMEOUT, client.quorum()).await.ok();
                Answer { id, address, client, result }
            };
            requests.spawn_on(request, self.runtime.as_ref()?.handle());
        }
        Ok(self.runtime.as_ref()?.block_on(requests.join_all()))
    }

    fn combine(&mut self, answers: Vec<Answer>) -> VoterAnswers {
        let mut views = Vec::new();
        let mut silent = Vec::new();
        let mut has_follower = false;
        let mut failure = None;
        let mut absence = None;
        for Answer { id, address, client, result } in answers {
            match result {
                Some(Ok(quorum)) => views.push(quorum),
                Some(Err(ClientError::Refused { code, .. })) if code == KafkaError::NOT_LEADER_OR_FOLLOWER => {
                    has_follower = true;
                }
                // A connection with an unanswered request is of no further use, so its client is dropped.
                None => {
                    silent.push(id);
                    absence = Some(format!("controller {id} did not answer in {} s", ANSWER_TIMEOUT.as_secs()));
                    continue;
                }
                Some(Err(error)) => {
                    if matches!(error, ClientError::TimedOut { .. }) {
                        silent.push(id);
                    }
                    let text = Some(format!("controller {id}: {}", error.in_one_line()));
                    if matches!(error, ClientError::TimedOut { .. } | ClientError::Connect { .. }) {
                        absence = text;
                    } else {
                        failure = text;
                    }
                    continue;
                }
            }
            self.clients.insert(address, client);
        }
        let leader_view = views.into_iter().max_by_key(|quorum| quorum.epoch).ok_or_else(|| match failure {
            // The controller that has refused krescue may be the leader.
            Some(cause) => NoLeaderView::Failed(cause),
            None if has_follower => NoLeaderView::NoLeader,
            None => NoLeaderView::Failed(absence.unwrap_or_else(|| "the voters are unknown".to_owned())),
        });
        VoterAnswers { leader_view, silent }
    }
}

struct Answer {
    id: i32,
    address: String,
    client: Arc<Client>,
    /// It is `None` after [`ANSWER_TIMEOUT`].
    result: Option<Result<Quorum, ClientError>>,
}
