//! Applies a *balance*, the moves that even out the log dirs of a running broker. It sets Kafka's throttle, makes the
//! moves, and removes the throttle again. This file also follows the progress of a single move.
//!
//! The moves run a few at a time, because Kafka pauses retention and compaction for each moving partition.
//!
//! Kafka keeps the throttle across restarts, and it would slow every later move. So the balance removes it when it ends
//! or fails. A *guard* process waits on a pipe from the balance, and so removes it even after SIGKILL. If the host went
//! down, `status` asks for `balance --remove-throttle` while the saved throttle exists.

use std::collections::VecDeque;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use super::apply::{ApplyResult, MoveWait};
use super::plan::log_dirs::replicas_by_dir;
use crate::client::{AlterMode, Client, ClientError, ConfigChange, ConfigOrigin, ConfigResource, LogDirReport};
use crate::context::{clock, dir_list};
use crate::engine::{AuditAction, BalanceLock, Confirmed, SavedThrottle, audit_cluster_change};
use crate::host::chosen_node;
use crate::observe::cluster::DirMoveMeter;
use crate::ops::cluster::connection::bootstrap_list;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminChange, MOVE_THROTTLE, ReplicaMove, ReplicaMoves};
use crate::present::admin::ResultLine;
use crate::present::text::{plural, rate};
use crate::terms::{CommandLine, TopicPartition};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A move counts as abandoned after this many consecutive polls that show neither the copy nor the moved replica.
const MAX_MISSING_POLLS: u32 = 5;

/// How long the broker may take to apply the throttle, and the time between two checks.
const APPLY_TIMEOUT: Duration = Duration::from_secs(15);
const APPLY_POLL: Duration = Duration::from_millis(100);

/// The first pause after a move has started. It doubles up to [`POLL_INTERVAL`], so that small partitions do not wait.
const FIRST_PAUSE: Duration = Duration::from_millis(125);

/// A balance that may start.
pub(super) struct Balancing {
    lock: BalanceLock,
    /// The throttle to set, and the process that removes it if this one cannot.
    throttle: Option<(SavedThrottle, Child)>,
}

impl Balancing {
    /// Locks the broker, saves its throttle and starts the guard. It changes nothing in the cluster.
    pub(super) async fn prepare(
        context: &Context,
        client: &Client,
        plan: &AdminChange,
        planned: &ReplicaMoves,
    ) -> Result<Self, OpError> {
        let broker = planned.broker;
        let lock = lock_broker(context, plan.cluster_id.as_deref(), broker)?;
        let Some(bytes_per_s) = planned.throttle else {
            return Ok(Self { lock, throttle: None });
        };
        let before = match (own_throttle(client, broker).await?, lock.saved_throttle()?) {
            // The broker still has the throttle of a killed balance. The operator's value is the one saved before that.
            (Some(value), Some(saved)) if value == saved.bytes_per_s.to_string() => saved.before,
            (value, _) => value,
        };
        let guard = start_guard(context, client, broker)?;
        let saved = SavedThrottle { plan: plan.clone(), broker, bytes_per_s, before };
        lock.save_throttle(&saved)?;
        Ok(Self { lock, throttle: Some((saved, guard)) })
    }

    /// Sets the throttle, makes the moves, and removes the throttle even if a move has failed.
    pub(super) async fn run(
        self,
        client: &Client,
        planned: &ReplicaMoves,
        wait: MoveWait<'_>,
    ) -> Result<ApplyResult, ClientError> {
        let Self { lock, throttle } = self;
        let Some((saved, mut guard)) = throttle else {
            return move_all(client, planned, wait).await;
        };
        let move_result = match alter_throttle(client, saved.broker, Some(saved.bytes_per_s.to_string())).await {
            Ok(()) => move_all(client, planned, wait).await,
            Err(error) => Err(error),
        };
        let removal = remove_throttle(client, &lock, &saved).await;
        // The guard needs the lock, and begins its removal when its handle is dropped, which closes the pipe.
        drop(lock);
        if removal.is_ok() {
            let _ = guard.kill().and_then(|()| guard.wait());
        }
        let mut done = move_result?;
        match removal {
            Ok(text) => done.lines.push(ResultLine::Done(text)),
            Err(error) => done.unfinished.push(format!(
                "the throttle is still set: {}. krescue keeps trying to remove it, and {} shows it until then",
                error.in_one_line(),
                CommandLine::status()
            )),
        }
        Ok(done)
    }
}

/// Removes the throttle that an interrupted balance left on `broker`. Returns what was done, or `None` if none is saved.
pub(crate) async fn remove_saved_throttle(
    context: &Context,
    client: &Client,
    broker: i32,
) -> Result<Option<String>, OpError> {
    if let Some(why) = context.read_only_reason() {
        return Err(OpError::refused(why).code(ErrorCode::ReadOnly));
    }
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    let lock = lock_broker(context, cluster_id.as_deref(), broker)?;
    let Some(saved) = lock.saved_throttle()? else {
        return Ok(None);
    };
    let text = remove_throttle(client, &lock, &saved).await?;
    // The removal is the last step of the plan that the operator confirmed. It loses nothing, hence the `None` below.
    let action = AuditAction::Live {
        cluster_id: saved.plan.cluster_id.clone(),
        what: saved.plan.description(),
        line: removal_command(context, broker),
        outcome: format!("interrupted; {text}"),
    };
    audit_cluster_change(
        &context.state_dir()?.value,
        (&context.audit_identity(), clock::now()),
        (&saved.plan.hash(), saved.plan.restores.clone(), None),
        (Confirmed::ByHash, client.broker_login()),
        action,
    )?;
    Ok(Some(text))
}

/// Returns a sentence for each throttle that a balance from this host has set and not removed.
pub(crate) fn reminders(context: &Context) -> Vec<String> {
    let saved = context.admin_store().map_or_default(|store| store.saved_throttles());
    let reminder = saved.into_iter().map(|saved| match saved {
        Ok(saved) => format!(
            "A balance has throttled the moves on broker {} to {}. If it no longer runs: {}",
            saved.broker,
            rate(saved.bytes_per_s),
            removal_command(context, saved.broker)
        ),
        Err(error) => format!(
            "A broker may still have {MOVE_THROTTLE} from a balance: {}. Check it with kafka-configs.sh, then delete that file",
            error.sentence()
        ),
    });
    reminder.collect()
}

fn removal_command(context: &Context, broker: i32) -> String {
    CommandLine::balance().broker(broker).remove_throttle().with(&planning_options(context)).to_string()
}

fn lock_broker(context: &Context, cluster_id: Option<&str>, broker: i32) -> Result<BalanceLock, OpError> {
    BalanceLock::take(&context.state_dir()?.value, cluster_id, broker)?.ok_or_else(|| {
        OpError::refused(format!("another krescue is balancing broker {broker}"))
            .hint("Wait for it, or end it. Its throttle is removed either way.")
    })
}

/// Starts the process that removes the throttle when its input ends. Its own process group spares it from Ctrl-C.
fn start_guard(context: &Context, client: &Client, broker: i32) -> Result<Child, OpError> {
    // This path still works if the binary was replaced in the meantime.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("krescue");
    command.arg("--state-dir").arg(&context.state_dir()?.value);
    command.arg("--bootstrap").arg(bootstrap_list(client));
    if let Some(config) = &context.settings.config_file {
        command.arg("--config").arg(&config.value);
    }
    if let Some(node) = chosen_node() {
        command.arg(format!("--node={node}"));
    }
    if let Some(dirs) = &context.settings.log_dirs {
        command.arg("--log-dirs").arg(dir_list(&dirs.value));
    }
    if let Some(file) = &context.command_config {
        command.arg("--command-config").arg(file);
    }
    if client.broker_login().is_some() {
        command.arg("--broker-login");
    }
    command.args(["balance", "--remove-throttle", "--as-guard"]);
    command.arg(format!("--broker={broker}"));
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    command.process_group(0).spawn().map_err(|error| {
        OpError::failed("cannot start the process that removes the throttle after a kill").because(&error)
    })
}

async fn own_throttle(client: &Client, broker: i32) -> Result<Option<String>, ClientError> {
    let mut entries = client.resource_configs(ConfigResource::Broker(broker), &[MOVE_THROTTLE]).await?;
    let own = entries.remove(MOVE_THROTTLE).filter(|setting| setting.origin == ConfigOrigin::Broker);
    Ok(own.and_then(|entry| entry.value))
}

/// Changes the throttle, and waits until the broker reports it. The controller has stored it even if that times out.
async fn alter_throttle(client: &Client, broker: i32, value: Option<String>) -> Result<(), ClientError> {
    let change = ConfigChange { key: MOVE_THROTTLE.to_owned(), value };
    client.alter_configs(&ConfigResource::Broker(broker), std::slice::from_ref(&change), AlterMode::Commit).await?;
    let begin = Instant::now();
    while own_throttle(client, broker).await? != change.value && begin.elapsed() < APPLY_TIMEOUT {
        tokio::time::sleep(APPLY_POLL).await;
    }
    Ok(())
}

/// Sets the earlier value again, unless someone has set a third one, and forgets the throttle.
async fn remove_throttle(client: &Client, lock: &BalanceLock, saved: &SavedThrottle) -> Result<String, OpError> {
    let broker = saved.broker;
    let current = own_throttle(client, broker).await?;
    let is_foreign = |value: &String| *value != saved.bytes_per_s.to_string() && Some(value) != saved.before.as_ref();
    let text = if let Some(value) = current.filter(is_foreign) {
        format!("the throttle of broker {broker} stays at {value} B/s, because someone else has set that")
    } else {
        // The broker may not report a change that was sent just before a kill, so the old value is always sent.
        alter_throttle(client, broker, saved.before.clone()).await?;
        saved.before.as_ref().map_or_else(
            || format!("the throttle of broker {broker} was removed"),
            |value| format!("the throttle of broker {broker} is {value} B/s again"),
        )
    };
    lock.forget_throttle()?;
    Ok(text)
}

/// Polls until the replica is in `to`, or the move is abandoned.
pub(super) async fn follow_move(
    client: &Client,
    broker: i32,
    partition: &TopicPartition,
    to: &str,
    on_progress: &mut dyn FnMut(i64, Option<u64>),
) -> Result<ApplyResult, ClientError> {
    let mut reported_lag = None;
    let mut missing_polls = 0;
    let mut meter = DirMoveMeter::default();
    loop {
        let dirs = client.log_dirs_with_replicas(broker, Some(std::slice::from_ref(partition))).await?;
        let replicas = dirs.iter().filter(|dir| dir.path == Path::new(to)).flat_map(|dir| &dir.replicas);
        let copies: Vec<_> = replicas.filter(|replica| replica.partition == *partition).collect();
        if copies.iter().any(|copy| !copy.is_future) {
            let done = format!("{partition} is now in {to}; Kafka deletes the old copy after 60 s");
            return Ok(ApplyResult::complete(vec![done]));
        }
        let lag = copies.first().map(|copy| copy.offset_lag);
        // While the copy replaces the replica, the broker may briefly report neither.
        missing_polls = if lag.is_some() { 0 } else { missing_polls + 1 };
        if missing_polls == MAX_MISSING_POLLS {
            let text = format!(
                "{partition} was not moved to {to}: broker {broker} stopped copying it because the move was canceled \
                 or the log dir failed"
            );
            return Ok(ApplyResult::new(Vec::new(), vec![text]));
        }
        if let Some(lag) = lag {
            meter.add_sample(clock::now(), lag);
            if reported_lag.replace(lag) != Some(lag) {
                on_progress(lag, meter.seconds_left());
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Makes all moves, and returns when the last one has ended.
async fn move_all(client: &Client, planned: &ReplicaMoves, mut wait: MoveWait<'_>) -> Result<ApplyResult, ClientError> {
    let waiting = planned.moves.iter().collect();
    let mut queue = MoveQueue { planned, waiting, copying: Vec::new(), moved: 0, failures: Vec::new() };
    let mut meter = DirMoveMeter::default();
    let mut pause = FIRST_PAUSE;
    let mut reported_at: Option<Instant> = None;
    loop {
        let dirs = client.log_dirs(planned.broker).await?;
        let (records_left, bytes_left) = queue.collect_finished(&dirs);
        if let (Some(records_left), MoveWait::UntilDone(on_progress)) = (records_left, &mut wait)
            && reported_at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL)
        {
            meter.add_sample(clock::now(), i64::try_from(bytes_left).unwrap_or(i64::MAX));
            on_progress(records_left, meter.seconds_left());
            reported_at = Some(Instant::now());
        }
        while queue.copying.len() < planned.at_once()
            && let Some(next) = queue.waiting.pop_front()
        {
            queue.start(client, &dirs, next).await?;
            pause = FIRST_PAUSE;
        }
        if queue.copying.is_empty() {
            let done = format!(
                "broker {} has moved {}; Kafka deletes the old copies after 60 s",
                planned.broker,
                plural(queue.moved, "partition", "partitions")
            );
            return Ok(ApplyResult::new(vec![done], queue.failures));
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(POLL_INTERVAL);
    }
}

struct MoveQueue<'a> {
    planned: &'a ReplicaMoves,
    waiting: VecDeque<&'a ReplicaMove>,
    /// Each move with the time at which the broker last reported its copy.
    copying: Vec<(&'a ReplicaMove, Instant)>,
    moved: u64,
    /// A phrase for each move that was given up.
    failures: Vec<String>,
}

impl<'a> MoveQueue<'a> {
    /// Ends the moves that have arrived or vanished. Returns the records that the running moves have yet to copy, if
    /// any runs, and the bytes that all moves have yet to copy.
    fn collect_finished(&mut self, dirs: &[LogDirReport]) -> (Option<i64>, u64) {
        let replicas = replicas_by_dir(dirs);
        let mut records = None;
        let mut bytes: u64 = self.waiting.iter().map(|replica_move| replica_move.bytes).sum();
        for (replica_move, last_reported) in std::mem::take(&mut self.copying) {
            match replicas.get(&(Path::new(&replica_move.to), &replica_move.partition)) {
                Some(copy) if copy.is_future => {
                    records = Some(records.unwrap_or(0) + copy.offset_lag.max(0));
                    let source = replicas.get(&(Path::new(&replica_move.from), &replica_move.partition));
                    let size = source.map_or(replica_move.bytes, |source| source.bytes);
                    bytes += size.saturating_sub(copy.bytes);
                    self.copying.push((replica_move, Instant::now()));
                }
                Some(_) => self.moved += 1,
                // While a copy replaces its replica, the broker may briefly report neither.
                None if last_reported.elapsed() < POLL_INTERVAL * MAX_MISSING_POLLS => {
                    self.copying.push((replica_move, last_reported));
                }
                None => self.give_up(replica_move, "the move was canceled or the log dir failed"),
            }
        }
        (records, bytes)
    }

    /// Starts a move if it still fits. Only the failure of the very first one is an error.
    async fn start(
        &mut self,
        client: &Client,
        dirs: &[LogDirReport],
        replica_move: &'a ReplicaMove,
    ) -> Result<(), ClientError> {
        let replicas = replicas_by_dir(dirs);
        let to = Path::new(&replica_move.to);
        // An earlier apply of this plan has started or finished the move.
        if replicas.contains_key(&(to, &replica_move.partition)) {
            self.copying.push((replica_move, Instant::now()));
            return Ok(());
        }
        let size = |copy: &ReplicaMove, dir: &str| {
            replicas.get(&(Path::new(dir), &copy.partition)).map_or(0, |replica| replica.bytes)
        };
        // The free space must also hold the rest of the copies that are on their way to the same log dir.
        let arriving = self.copying.iter().map(|(other, _)| *other).chain([replica_move]);
        let arriving = arriving.filter(|other| other.to == replica_move.to);
        let needed: u64 = arriving.map(|copy| size(copy, &copy.from).saturating_sub(size(copy, &copy.to))).sum();
        let free = dirs.iter().find(|dir| dir.path == to).and_then(|dir| dir.usable_bytes);
        if free.is_some_and(|free| free < needed) {
            self.give_up(replica_move, "it no longer fits");
            return Ok(());
        }
        match client.move_replica(self.planned.broker, &replica_move.partition, to).await {
            Ok(()) => self.copying.push((replica_move, Instant::now())),
            Err(error) if self.moved == 0 && self.copying.is_empty() => return Err(error),
            Err(error) => self.failures.push(error.in_one_line()),
        }
        Ok(())
    }

    fn give_up(&mut self, replica_move: &ReplicaMove, why: &str) {
        let text = format!("{} was not moved to {}, because {why}", replica_move.partition, replica_move.to);
        self.failures.push(text);
    }
}
