//! Makes the moves of a balance a few at a time, because Kafka pauses retention and compaction for each moving partition.

use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};

use super::apply::{ApplyResult, MoveEnd};
use super::balance::places;
use super::facts::{MAX_MISSING_POLLS, POLL_INTERVAL};
use crate::client::{Client, ClientError, LogDirReport};
use crate::observe::cluster::MoveMeter;
use crate::ops::clock;
use crate::plan::{ReplicaMove, ReplicaMoves};
use crate::present::text::plural;

/// The first pause after a move has started. It doubles up to [`POLL_INTERVAL`], so that small partitions do not wait.
const FIRST_PAUSE: Duration = Duration::from_millis(125);

/// The moves of a plan, by their stage.
struct Turns<'a> {
    planned: &'a ReplicaMoves,
    waiting: VecDeque<&'a ReplicaMove>,
    /// Each move with the time at which the broker last reported its copy.
    copying: Vec<(&'a ReplicaMove, Instant)>,
    moved: u64,
    left: Vec<String>,
}

/// Makes all moves, and returns when the last one has ended.
pub(super) async fn run(
    client: &Client,
    planned: &ReplicaMoves,
    mut end: MoveEnd<'_>,
) -> Result<ApplyResult, ClientError> {
    let mut turns =
        Turns { planned, waiting: planned.moves.iter().collect(), copying: Vec::new(), moved: 0, left: Vec::new() };
    let mut meter = MoveMeter::default();
    let mut pause = FIRST_PAUSE;
    let mut reported: Option<Instant> = None;
    loop {
        let dirs = client.log_dirs(planned.broker).await?;
        let (records, bytes) = turns.update(&dirs);
        if let (Some(records), MoveEnd::Follow(on_progress)) = (records, &mut end)
            && reported.is_none_or(|at| at.elapsed() >= POLL_INTERVAL)
        {
            meter.note(clock::now(), i64::try_from(bytes).unwrap_or(i64::MAX));
            on_progress(records, meter.moved_in());
            reported = Some(Instant::now());
        }
        while turns.copying.len() < planned.at_once()
            && let Some(next) = turns.waiting.pop_front()
        {
            turns.start(client, &dirs, next).await?;
            pause = FIRST_PAUSE;
        }
        if turns.copying.is_empty() {
            let done = format!(
                "broker {} has moved {}; Kafka deletes the old copies after 60 s",
                planned.broker,
                plural(turns.moved, "partition", "partitions")
            );
            return Ok(ApplyResult::new(vec![done], turns.left));
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(POLL_INTERVAL);
    }
}

impl<'a> Turns<'a> {
    /// Ends the moves that have arrived or vanished. Returns the records that the running ones have left, and the bytes that all have left.
    fn update(&mut self, dirs: &[LogDirReport]) -> (Option<i64>, u64) {
        let places = places(dirs);
        let mut records = None;
        let mut bytes: u64 = self.waiting.iter().map(|replica_move| replica_move.bytes).sum();
        for (replica_move, seen) in std::mem::take(&mut self.copying) {
            match places.get(&(Path::new(&replica_move.to), &replica_move.partition)) {
                Some(copy) if copy.is_future => {
                    records = Some(records.unwrap_or(0) + copy.offset_lag.max(0));
                    let source = places.get(&(Path::new(&replica_move.from), &replica_move.partition));
                    let size = source.map_or(replica_move.bytes, |source| source.bytes);
                    bytes += size.saturating_sub(copy.bytes);
                    self.copying.push((replica_move, Instant::now()));
                }
                Some(_) => self.moved += 1,
                // While a copy replaces its replica, the broker may briefly report neither.
                None if seen.elapsed() < POLL_INTERVAL * MAX_MISSING_POLLS => {
                    self.copying.push((replica_move, seen));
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
        let places = places(dirs);
        let to = Path::new(&replica_move.to);
        // An earlier apply of this plan has started or finished the move.
        if places.contains_key(&(to, &replica_move.partition)) {
            self.copying.push((replica_move, Instant::now()));
            return Ok(());
        }
        let size = |copy: &ReplicaMove, dir: &str| {
            let replica = places.get(&(Path::new(dir), &copy.partition));
            replica.map_or(0, |replica| replica.bytes)
        };
        let arriving = self.copying.iter().map(|(other, _)| *other).chain([replica_move]);
        let arriving = arriving.filter(|other| other.to == replica_move.to);
        let needed = arriving.map(|copy| size(copy, &copy.from).saturating_sub(size(copy, &copy.to)));
        let needed: u64 = needed.sum();
        let free = dirs.iter().find(|dir| dir.path == to).and_then(|dir| dir.usable);
        if free.is_some_and(|free| free < needed) {
            self.give_up(replica_move, "it no longer fits");
            return Ok(());
        }
        match client.move_replica(self.planned.broker, &replica_move.partition, to).await {
            Ok(()) => self.copying.push((replica_move, Instant::now())),
            Err(error) if self.moved == 0 && self.copying.is_empty() => return Err(error),
            Err(error) => self.left.push(error.in_one_line()),
        }
        Ok(())
    }

    fn give_up(&mut self, replica_move: &ReplicaMove, why: &str) {
        let text = format!("{} was not moved to {}, because {why}", replica_move.partition, replica_move.to);
        self.left.push(text);
    }
}
