//! Sets Kafka's throttle for the moves of a balance, and removes it again.
//!
//! Kafka keeps the throttle across restarts, and it would slow every later move. Three things remove it:
//!
//! 1. The balance, when it ends or fails.
//! 2. A guard process, which waits on a pipe from the balance and so notices even SIGKILL.
//! 3. `balance --remove-throttle`, if the host went down. `status` asks for it while the saved throttle exists.

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use super::apply::{ApplyResult, MoveEnd};
use super::turns;
use crate::client::{Alter, Client, ClientError, ConfigChange, ConfigOrigin, ConfigResource, KafkaError, Recipient};
use crate::engine::{AuditAction, BalanceLock, Confirmed, SavedThrottle, audit_change, saved_throttles};
use crate::ops::cluster::connection::bootstrap_list;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::{LivePlan, MOVE_THROTTLE, ReplicaMoves};
use crate::present::admin::ResultLine;
use crate::present::text::rate;
use crate::terms::CommandLine;

/// How long the broker may take to apply the throttle, and the time between two checks.
const APPLY_TIMEOUT: Duration = Duration::from_secs(15);
const APPLY_POLL: Duration = Duration::from_millis(100);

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
        plan: &LivePlan,
        planned: &ReplicaMoves,
    ) -> Result<Self, OpError> {
        let broker = planned.broker;
        let lock = lock(context, plan.cluster_id.as_deref(), broker)?;
        let Some(bytes_per_s) = planned.throttle else {
            return Ok(Self { lock, throttle: None });
        };
        let before = match (own_throttle(client, broker).await?, lock.saved()?) {
            // That is the throttle of a balance that was killed, not the operator's.
            (Some(value), Some(saved)) if value == saved.bytes_per_s.to_string() => saved.before,
            (value, _) => value,
        };
        let guard = start_guard(context, client, broker)?;
        let saved = SavedThrottle { plan: plan.clone(), broker, bytes_per_s, before };
        lock.save(&saved)?;
        Ok(Self { lock, throttle: Some((saved, guard)) })
    }

    /// Makes the moves under the throttle.
    pub(super) async fn run(
        self,
        client: &Client,
        planned: &ReplicaMoves,
        end: MoveEnd<'_>,
    ) -> Result<ApplyResult, ClientError> {
        let Self { lock, throttle } = self;
        let Some((saved, mut guard)) = throttle else {
            return turns::run(client, planned, end).await;
        };
        let moved = match set(client, &saved).await {
            Ok(()) => turns::run(client, planned, end).await,
            Err(error) => Err(error),
        };
        let removed = remove(client, &lock, &saved).await;
        // The guard needs the lock, and starts when its handle is dropped.
        drop(lock);
        if removed.is_ok() {
            let _ = guard.kill().and_then(|()| guard.wait());
        }
        let mut done = moved?;
        match removed {
            Ok(text) => done.lines.push(ResultLine::Done(text)),
            Err(error) => done.left.push(format!(
                "the throttle is still set: {}. krescue keeps trying to remove it, and {} shows it until then",
                error.in_one_line(),
                CommandLine::status()
            )),
        }
        Ok(done)
    }
}

/// Removes the throttle that an interrupted balance left on `broker`. Returns what was done, or `None` if none is saved.
pub(crate) async fn remove_saved(context: &Context, client: &Client, broker: i32) -> Result<Option<String>, OpError> {
    if let Some(why) = context.forbidden() {
        return Err(OpError::refused(why).code(ErrorCode::ReadOnly));
    }
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    let lock = lock(context, cluster_id.as_deref(), broker)?;
    let Some(saved) = lock.saved()? else {
        return Ok(None);
    };
    let text = remove(client, &lock, &saved).await?;
    // The removal is the last step of the plan that the operator confirmed.
    let action = AuditAction::Live {
        cluster_id: saved.plan.cluster_id.clone(),
        what: saved.plan.description(),
        line: removal_command(context, broker),
        outcome: format!("interrupted; {text}"),
    };
    audit_change(
        &context.state_dir()?.value,
        (&context.who(), clock::now()),
        (&saved.plan.hash(), saved.plan.restores.clone(), None),
        (Confirmed::ByHash, client.broker_login()),
        action,
    )?;
    Ok(Some(text))
}

/// Returns a sentence for each throttle that a balance from this host has set and not removed.
pub(crate) fn reminders(context: &Context) -> Vec<String> {
    let dirs = context.settings.state_dir.iter();
    let saved = dirs.flat_map(|dir| saved_throttles(&dir.value));
    let reminder = saved.map(|saved| match saved {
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

fn lock(context: &Context, cluster_id: Option<&str>, broker: i32) -> Result<BalanceLock, OpError> {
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
    if let Some(config) = &context.settings.config {
        command.arg("--config").arg(&config.value);
    }
    if let Some(node) = crate::host::chosen_node() {
        command.arg(format!("--node={node}"));
    }
    if let Some(dirs) = &context.settings.log_dirs {
        let dirs: Vec<_> = dirs.value.iter().map(|dir| dir.to_string_lossy()).collect();
        command.arg("--log-dirs").arg(dirs.join(","));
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

/// Returns the throttle that is set on the broker itself.
async fn own_throttle(client: &Client, broker: i32) -> Result<Option<String>, ClientError> {
    let resource = ConfigResource::Broker(broker);
    let one = std::slice::from_ref(&resource);
    let mut found = client.configs(Recipient::Broker(broker), one, &[MOVE_THROTTLE]).await?;
    let entries = found.remove(&resource).unwrap_or(Err(KafkaError::UNKNOWN_TOPIC_OR_PARTITION));
    let mut entries = entries.map_err(|code| ClientError::Refused {
        what: format!("the settings of {resource}"),
        code,
        message: None,
    })?;
    let own = entries.remove(MOVE_THROTTLE).filter(|setting| setting.origin == ConfigOrigin::Broker);
    Ok(own.and_then(|entry| entry.value))
}

/// Changes the throttle, and waits until the broker reports it. The controller has stored it even if that times out.
async fn alter(client: &Client, broker: i32, value: Option<String>) -> Result<(), ClientError> {
    let change = ConfigChange { key: MOVE_THROTTLE.to_owned(), value };
    let resource = ConfigResource::Broker(broker);
    let changes = std::slice::from_ref(&change);
    client.alter_configs(&resource, changes, Alter::Commit).await?;
    let begin = Instant::now();
    while own_throttle(client, broker).await? != change.value && begin.elapsed() < APPLY_TIMEOUT {
        tokio::time::sleep(APPLY_POLL).await;
    }
    Ok(())
}

async fn set(client: &Client, saved: &SavedThrottle) -> Result<(), ClientError> {
    alter(client, saved.broker, Some(saved.bytes_per_s.to_string())).await
}

/// Sets the earlier value again, unless someone has set a third one, and forgets the throttle.
async fn remove(client: &Client, lock: &BalanceLock, saved: &SavedThrottle) -> Result<String, OpError> {
    let broker = saved.broker;
    let now = own_throttle(client, broker).await?;
    let is_foreign = |value: &String| *value != saved.bytes_per_s.to_string() && Some(value) != saved.before.as_ref();
    let text = if let Some(value) = now.filter(is_foreign) {
        format!("the throttle of broker {broker} stays at {value} B/s, because someone else has set that")
    } else {
        // The broker may not report a change that was sent just before a kill, so the old value is always sent.
        alter(client, broker, saved.before.clone()).await?;
        saved.before.as_ref().map_or_else(
            || format!("the throttle of broker {broker} was removed"),
            |value| format!("the throttle of broker {broker} is {value} B/s again"),
        )
    };
    lock.forget()?;
    Ok(text)
}
