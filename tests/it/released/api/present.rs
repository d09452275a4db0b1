//! The public items of `krescue::present` at commit `b715774f`. Generated: do not edit.

use krescue::present::mirror::failover::{ChecklistRequest};
use std::fmt::{Debug};

use crate::released::pins::Auto;

items!(krescue: present);
items!(krescue::present: admin, audit, cleanup, command_line, confirm, facts, metadata, mirror, recording, recovery,
    replicas, retention, start_verdict, startup, text, urgency, volumes);
items!(krescue::present::admin: OutcomeKind, class_text, freed_line, freed_so_far, freeing, loss, loss_phrase,
    next_check_countdown, next_check_text, outcome_lines, plan_lines, read_back, reminder, restore_arguments,
    what_if_arguments);
items!(krescue::present::admin::freeing: Freeing);
items!(krescue::present::audit: audit_sentence);
items!(krescue::present::cleanup: command_arguments, groups, letter, loses, offer, parse_target, request, short_dir,
    size, startup_effect, startup_needs, way);
items!(krescue::present::cleanup::offer: CleanupCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover, free_lines);
items!(krescue::present::cleanup::request: CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten);
items!(krescue::present::command_line: hand_over_word, quote, short_hash, truncation_option);
items!(krescue::present::confirm: Phrase, PlanSummary, class_word, class_words);
items!(krescue::present::facts: BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts, PartitionFacts, Presence,
    Supervisor);
items!(krescue::present::metadata: features, lines);
items!(krescue::present::mirror: MirrorFlow, MirrorRead, MirrorState, failover);
items!(krescue::present::mirror::failover: ChecklistRequest, FailoverAction, FailoverRequest);
items!(krescue::present::recording: Fact, Header, Recorded, Verified);
items!(krescue::present::recovery: ask_reason, code, finding, hand_over, kept, loss, mend, owner, severity, step, stop);
items!(krescue::present::replicas: Advice, advice, bytes_rate, cause, cluster_line, facts, ids, in_sync_in, lag_bytes,
    lag_records, lag_time, missing_fact, move_left, note, quorum, remedy, sentence, state, state_text, title,
    truncation_note, truncation_summary);
items!(krescue::present::replicas::facts: ClusterFacts, ClusterTotals, ReplicaForecast);
items!(krescue::present::retention: backlog, budget, day, largest, leftover, limits, policy, reason, segment, setting,
    source, sources, verdict, why);
items!(krescue::present::start_verdict: do_not_start);
items!(krescue::present::startup: crash_loop, kill_risks, remedy, status);
items!(krescue::present::startup::crash_loop: Basis, Forecast, ForecastInput, Kill, forecast, forecast_report,
    while_down);
items!(krescue::present::startup::kill_risks: kill_risks);
items!(krescue::present::startup::remedy: after, remedy);
items!(krescue::present::startup::status: TroubleText, catch_up, end, ended, ended_by, first_pass, phase, sentence,
    situation, source_state, sources, spread, stale);
items!(krescue::present::text: UNKNOWN, age, bytes, bytes_of, clock, count, date_time, duration, offset, percent,
    plural, rate, until);
items!(krescue::present::urgency: Urgency);
items!(krescue::present::volumes: CAVEAT, TITLES, VolumesFacts, cells, known);

implements!(ChecklistRequest: Auto + Clone + Debug + Eq + PartialEq);
