//! The part of the mock brokers that elects leaders, reassigns `t-0`, and coordinates groups and transactions.

mod elections;

use super::scripted::{Script, body, int, list, long, of_t, short, text};

const FETCH: i16 = 1;
const OFFSET_COMMIT: i16 = 8;
const FIND_COORDINATOR: i16 = 10;
const ELECT: i16 = 43;
const REASSIGN: i16 = 45;
const REASSIGNMENTS: i16 = 46;
pub(super) const QUORUM: i16 = 55;
const PRODUCERS: i16 = 61;
const DESCRIBE_TRANSACTIONS: i16 = 65;
const LIST_TRANSACTIONS: i16 = 66;
/// The only supported version of each API. Offering `DescribeQuorum` in any version shows KRaft mode.
pub(super) const SPOKEN: [(i16, i16); 10] = [
    (FETCH, 12),
    (OFFSET_COMMIT, 8),
    (FIND_COORDINATOR, 3),
    (ELECT, 2),
    (REASSIGN, 0),
    (REASSIGNMENTS, 0),
    (QUORUM, 99),
    (PRODUCERS, 0),
    (DESCRIBE_TRANSACTIONS, 0),
    (LIST_TRANSACTIONS, 0),
];

const OFFSET_OUT_OF_RANGE: i16 = 1;
const ID_DENIED: i16 = 53;
const ID_NOT_FOUND: i16 = 105;

#[derive(Debug, Default)]
pub(super) struct Controller {
    pub(super) uses_zookeeper: bool,
    /// The leader epochs of brokers 2 and 3, each with its first offset.
    pub(super) epochs: [Vec<(i32, i64)>; 2],
    pub(super) fetch_error: i16,
    /// The batch that every fetch returns. It is shorter than 127 bytes.
    pub(super) batch: Option<Vec<u8>>,
    /// The first offset of a transaction that is open on both brokers.
    pub(super) open_transaction: Option<i64>,
    /// The epoch in which that producer has last ended a transaction. Its coordinator always has epoch 0.
    pub(super) ended_epoch: Option<i32>,
    /// The state of its producer on the coordinator, if that knows it.
    pub(super) transaction_state: Option<&'static str>,
    /// The coordinator's answer about an id that it does not know. If it is set, `__transaction_state` exists.
    pub(super) coordinator_error: Option<i16>,
    pub(super) producers_error: i16,
    /// The brokers that a running reassignment adds.
    pub(super) adding: Vec<i32>,
    /// The name in the only ACL on transactional ids, and whether it hides that id.
    pub(super) acl: Option<(&'static str, bool)>,
}

pub(super) fn answer(script: &mut Script, id: i32, key: i16, request: &[u8]) -> Vec<u8> {
    let tail = |len: usize| &request[request.len() - len..];
    let number = |bytes: &[u8]| i32::from_be_bytes(*bytes.first_chunk().unwrap());
    let result = |code| of_t(fields![int(0), short(code), [0]]);
    let controller = script.controller.as_ref().unwrap();
    match key {
        FETCH if let Some(batch) = &controller.batch => {
            let records = list(batch.iter().map(|byte| vec![*byte]));
            [short(0), int(0), of_t(fields![int(0), short(0), [0; 25], int(-1), records])].concat()
        }
        FETCH => {
            let index = usize::from(id == 3);
            let epochs = &controller.epochs[index];
            let asked = number(tail(21));
            let floor = epochs.iter().rfind(|start| start.0 <= asked);
            let next = epochs.iter().find(|start| start.0 > asked).map(|start| start.1);
            let end = next.or(floor.filter(|start| start.0 == asked).map(|_| script.ends[index]));
            let code = match controller.fetch_error {
                0 if end.is_none() => OFFSET_OUT_OF_RANGE,
                code => code,
            };
            let diverging = end.filter(|_| code == 0).map_or(vec![0], |end| {
                let epoch = floor.map_or(asked, |start| start.0);
                fields![[1, 0, 13], int(epoch), long(end)]
            });
            let offsets = [long(0), long(0), long(0)].concat();
            let partition = [int(0), short(code), offsets, vec![0], int(-1), vec![0], diverging];
            [short(0), int(0), of_t(partition.concat())].concat()
        }
        REASSIGNMENTS => {
            let ids = |all: &[i32]| list(all.iter().copied().map(int));
            let partition = fields![int(0), ids(&script.replicas), ids(&controller.adding), list([])];
            let running = (!controller.adding.is_empty()).then(|| of_t(partition));
            [short(0), vec![0], running.unwrap_or_else(|| list([]))].concat()
        }
        REASSIGN => {
            let target = &body(request)[12..];
            let code = script.change(id);
            let adding = &mut script.controller.as_mut().unwrap().adding;
            match target[0].checked_sub(1) {
                _ if code != 0 => {}
                Some(count) => {
                    let ids = target[1..].chunks(4).take(count.into());
                    script.replicas = ids.map(number).collect();
                }
                None => {
                    script.replicas.retain(|id| !adding.contains(id));
                    adding.clear();
                }
            }
            [short(0), vec![0], result(code)].concat()
        }
        ELECT => {
            let code = script.change(id);
            if code == 0 {
                script.leader = *script.replicas.iter().find(|id| **id != 1).unwrap();
                script.isr = vec![script.leader];
            }
            [short(0), result(code)].concat()
        }
        FIND_COORDINATOR => [short(0), vec![0], int(2), text(""), int(0)].concat(),
        OFFSET_COMMIT => {
            let mut commits = script.commits.iter_mut();
            let commit = commits.find(|commit| body(request).starts_with(&text(commit.0)));
            commit.unwrap().1 = i64::from_be_bytes(*tail(16).first_chunk().unwrap());
            script.commit_epoch = number(tail(8));
            of_t(fields![int(0), short(script.change(id))])
        }
        PRODUCERS => {
            // Producer 7 dates its records 1970.
            let start = long(controller.open_transaction.unwrap_or(-1));
            let (epoch, coordinator_epoch) = controller.ended_epoch.map_or((0, -1), |epoch| (epoch, 0));
            let producer = fields![long(7), int(epoch), int(0), long(1), int(coordinator_epoch), start];
            let code = short(controller.producers_error);
            of_t(fields![int(0), code, [0], list([producer])])
        }
        _ => answer_coordinator(controller, key, request),
    }
}

fn answer_coordinator(controller: &Controller, key: i16, request: &[u8]) -> Vec<u8> {
    let id = text("billing");
    match key {
        LIST_TRANSACTIONS if let Some(state) = controller.transaction_state.map(text) => {
            [short(0), list([]), list([fields![id, long(7), state]])].concat()
        }
        DESCRIBE_TRANSACTIONS if let Some(state) = controller.transaction_state.map(text) => {
            let numbers = [int(0), long(1), long(7), short(0)].concat();
            list([fields![short(0), id, state, numbers, list([])]])
        }
        LIST_TRANSACTIONS => [short(0), list([]), list([])].concat(),
        DESCRIBE_TRANSACTIONS => {
            let is_named = |name: &str| request.windows(name.len()).any(|window| window == name.as_bytes());
            let is_denied = (controller.acl).is_some_and(|(name, hides)| hides && is_named(name));
            let unknown = controller.coordinator_error.unwrap_or(ID_NOT_FOUND);
            let code = short(if is_denied { ID_DENIED } else { unknown });
            let numbers = [int(0), long(0), long(0), short(0)].concat();
            list([fields![code, text("any"), text(""), numbers, list([])]])
        }
        _ => panic!("API {key} was not offered"),
    }
}
