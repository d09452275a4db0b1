//! Names every public path of the released library (commit `bc17f7b`), so that the build fails if one is lost.
//!
//! Nothing here runs. The lists come from rustdoc's JSON output for that commit and must not shrink: an item that moves
//! or is renamed keeps an alias at its old path.
#![expect(
    dead_code,
    unused_imports,
    clippy::too_many_lines,
    clippy::let_underscore_future,
    clippy::let_unit_value,
    clippy::ignored_unit_patterns,
    reason = "this file only has to compile"
)]

/// Names the modules, types, traits, functions and constants of a module.
macro_rules! items {
    ($($module:ident)::+: $($item:ident),+) => { use $($module)::+::{$($item as _),+}; };
}

/// Names the public fields of a struct.
macro_rules! fields {
    ($type:ty: $($field:tt),+) => { let _ = |value: &$type| { $(let _ = &value.$field;)+ }; };
}

/// Names the variants of an enum, with their fields.
macro_rules! variants {
    ($type:ty: $($variant:ident $({ $($field:tt),+ })?),+) => {
        let _ = |value: &$type| {
            $(let _ = matches!(value, Same::<$type>::$variant { $($($field: _,)+)? .. });)+
        };
    };
}

/// Names the methods and constants of a type. Generic methods are called instead, which fixes their parameters.
macro_rules! methods {
    ($type:ty: $($method:ident),+) => { $(let _ = <$type>::$method;)+ };
}

/// Names the methods and constants of a trait.
macro_rules! trait_members {
    ($trait:path: $($member:ident),+) => {{
        fn members<T: $trait>() { $(let _ = <T as $trait>::$member;)+ }
    }};
}

/// Lets a macro use a type as the start of a pattern.
type Same<T> = T;

fn any<T>() -> T {
    unreachable!("this file is never run")
}

#[rustfmt::skip]
fn app() {
    items!(krescue::app: Action, Effect, Event, Level, PaneId, PlanRequest, Scope, State, Verified, act, action,
        boot_remedy, boot_words, cluster_volumes, command, confirm, crash_loop, effect, event, facts, free_words,
        killers, lines, live_words, metadata_words, mirror_act, plan_text, recording, replica_words, retention_words,
        session, situation, state, text, update, volume_words, words);
    variants!(krescue::app::Action: Nothing, ShowPane { 0 }, BesidePane { 0 }, MoveBy { 0 }, First, Last, Enter, Back,
        JumpTo { 0 }, ToggleMark, SortBeside { 0 }, SortBy { column, direction }, SortReplicas { column, direction },
        SortVolumes { column, direction }, FreeSpace { target, dir }, SortMirror { 0 }, NextScope, ClusterVolumes,
        TurnOrder, SetFilter { 0 }, SetScale { 0 }, OpenWhatIf, OpenSettings, ShowFreed, OpenFilter, OpenCommand,
        OpenHelp, OpenActs, OpenLines, Refresh, Failover, Freeze, SaveScreen, Record { 0 }, Quit, Edit { 0 }, Complete {
        0 }, Choose { 0 }, Do { 0 }, SetHandOver { 0 });
    variants!(krescue::app::PaneId: Overview, Recovery, Segments, Volumes, Replicas, Mirror, Log);
    methods!(krescue::app::PaneId: ALL, digit, name, beside);
    variants!(krescue::app::Effect: OpenBroker { 0 }, List, ReadRetention, ReadVolumes, ListFiles { dir, name },
        OfferFree { dir, target }, Plan { 0 }, ListKept, Preflight, CancelPlan, Apply { plan }, StopJob { job },
        ReadBytes { log, file, position }, WatchCluster { 0 }, AskCluster, PlanLive { 0 }, PlanFailover { 0 }, ApplyLive
        { hash }, ReadMirror, SaveScreen, Record { file, known }, DrainInput, Log { target, level, text }, Quit);
    fields!(krescue::app::PlanRequest: scope, on_loss, hand_over, truncation, undoes, verifies);
    variants!(krescue::app::Scope: All, Logs { 0 }, Mends, Cleanup { 0 });
    variants!(krescue::app::Event: Action { action, at }, Tick { 0 }, Found { 0 }, Opened { 0 }, Present { 0 }, Listed {
        0 }, ListFailed { 0 }, Retention { 0 }, Volumes { 0 }, Files { dir, name, files }, FreeOffer { 0 }, JobFound {
        kind, plan, hash, at }, JobKilled { 0 }, WorkStarted { kind, at }, Work { 0 }, Progress { progress, at },
        Planned { plan, hash, request, unstored, at }, Verified { 0 }, Preflight { 0 }, PlanFailed { 0 }, PlanCancelled,
        ApplyFailed { 0 }, Boot { 0 }, PastBoots { 0 }, Bytes { log, view }, Kept { 0 }, Cluster { 0 }, ClusterLost {
        cause, at }, LivePlanned { plan, hash, line }, LivePlanFailed { 0 }, LiveEnded { hash, result }, Freed { 0 },
        InForce { 0 }, Mirror { 0 }, Notice { level, text });
    variants!(krescue::app::Level: Note, Warn, Error);
    fields!(krescue::app::Verified: logs, bytes, bad);
    fields!(krescue::app::State: setup, now, session, world, frozen, view);
    methods!(krescue::app::State: new, refresh, shown, freeing, selected_log);
    items!(krescue::app::act: Act, ActItem, Target, cleanup_refusal, menu, refusal, scope, selected_volume, tried);
    variants!(krescue::app::act::Target: All, Dir { 0 }, Marked, Log { 0 });
    variants!(krescue::app::act::Act: Scan, Verify { 0 }, Preflight, Mend, Recover { 0 }, Decide { 0, 1 }, Leave { 0 },
        AskTruncate { 0 }, Truncate { 0, 1 }, AskFree, CleanUp { 0 }, ListKept, Undo { 0 }, Live { 0 }, Failover { 0 },
        AskLive { 0 }, ShowPlan, Stop, Arm, Disarm, ReadOnly);
    fields!(krescue::app::act::ActItem: letter, act, text, class, refused);
    items!(krescue::app::action: Action, PaneId);
    items!(krescue::app::boot_remedy: after, remedy);
    items!(krescue::app::boot_words: Told, catch_up, end, ended, ended_by, first_pass, phase, sentence, situation,
        source_state, sources, spread, stale);
    fields!(krescue::app::boot_words::Told: code, dir, partition, text, next);
    methods!(krescue::app::boot_words::Told: of);
    items!(krescue::app::cluster_volumes: CAVEAT, ClusterVolumesView, TITLES, cells, is_in_front, rows);
    items!(krescue::app::command: COMMANDS, CommandHelp, complete, find_log, parse);
    fields!(krescue::app::command::CommandHelp: name, arguments, does);
    items!(krescue::app::confirm: Phrase, PlanSummary, class_word, class_words);
    fields!(krescue::app::confirm::PlanSummary: changed, cut_logs, cut_bytes, removed_segments, written_files,
        quarantine_bytes, freed_bytes, moved_bytes, unchanged, asks, ask_bytes, lost_bytes, lost_records, refused,
        unreadable, boot_reads);
    methods!(krescue::app::confirm::PlanSummary: of, left);
    variants!(krescue::app::confirm::Phrase: Yes, Exactly { 0 });
    methods!(krescue::app::confirm::Phrase: of, accepts);
    items!(krescue::app::crash_loop: Basis, Foresight, Kill, Prospect, foresee, foresee_report, while_down);
    fields!(krescue::app::crash_loop::Prospect<'_>: history, began, now, left, offline);
    variants!(krescue::app::crash_loop::Basis: Measured, BrokerPace, UsualDisk);
    fields!(krescue::app::crash_loop::Foresight: crash_loop, killed, limit, advice);
    fields!(krescue::app::crash_loop::Kill: at, who, raise);
    items!(krescue::app::effect: CleanupAsk, CleanupRequest, Copies, Effect, FreeChoice, FreeWhat, PlanRequest, Scope,
        Shorten, Target);
    variants!(krescue::app::effect::Target: Krescue, Finding, Job, Audit);
    variants!(krescue::app::effect::CleanupAsk: Leftovers, Strays, PastRetention { 0 }, Shorten { 0 }, Free { 0 },
        Marked { 0 });
    fields!(krescue::app::effect::Shorten: names, limits, copies);
    fields!(krescue::app::effect::FreeChoice: log_dir, dir_name, what);
    variants!(krescue::app::effect::FreeWhat: Leftover { 0 }, Segments { 0 });
    fields!(krescue::app::effect::CleanupRequest: ask, on, copies);
    variants!(krescue::app::effect::Copies: Kept, None);
    items!(krescue::app::event: BytesView, Event, Field, Level, Verified);
    fields!(krescue::app::event::BytesView: file, position, from, bytes, file_len, fields, error);
    fields!(krescue::app::event::Field: name, value, wrong);
    items!(krescue::app::facts: BrokerChoice, BrokerFacts, KeptFacts, LogDirFacts, PartitionFacts, Presence,
        Supervisor);
    fields!(krescue::app::facts::BrokerChoice: label, source, log_dirs);
    variants!(krescue::app::facts::Presence: Unknown { why }, Down, Running { pid });
    methods!(krescue::app::facts::Presence: refuses);
    fields!(krescue::app::facts::Supervisor: name, hold, release);
    fields!(krescue::app::facts::BrokerFacts: node_id, cluster_id, version, version_source, config, presence,
        supervisor, flags, metadata, act_refused, at);
    fields!(krescue::app::facts::PartitionFacts: dir_name, segments, bytes, boot_reads, findings);
    fields!(krescue::app::facts::LogDirFacts: path, stop, why, findings, partitions);
    fields!(krescue::app::facts::KeptFacts: plan, at, who, partitions, bytes, why_not);
    items!(krescue::app::free_words: at_boot, boot_needs, command_words, groups, letter, loses, parse_target, short_dir,
        size, way);
    items!(krescue::app::killers: killers);
    items!(krescue::app::lines: hand_over_word, lines, quote, short_hash, truncation_option);
    items!(krescue::app::live_words: Told, class_words, freed_line, freed_so_far, loss, loss_phrase, next_pass,
        next_pass_in, outcome_lines, plan_lines, read_back, reminder, restore_words, what_if_words);
    variants!(krescue::app::live_words::Told: Act, Done, Freed, Stays, Next);
    items!(krescue::app::metadata_words: features, lines);
    items!(krescue::app::mirror_act: FailoverAct, FailoverWish);
    fields!(krescue::app::mirror_act::FailoverWish: flow, act);
    variants!(krescue::app::mirror_act::FailoverAct: Set { 0 }, Restore);
    items!(krescue::app::plan_text: PlanLine, Tone, plan_lines);
    variants!(krescue::app::plan_text::Tone: Plain, Good, Warn, Danger);
    fields!(krescue::app::plan_text::PlanLine: label, text, tone);
    items!(krescue::app::recording: Fact, Header, Recorded, known);
    fields!(krescue::app::recording::Header: krescue, host, at);
    methods!(krescue::app::recording::Header: new, parse);
    variants!(krescue::app::recording::Fact: Broker { 0 }, Listed { 0 }, Boot { 0 }, PastBoots { 0 }, Volumes { 0 },
        Found { log_dir, dir_name, finding }, Verified { 0 }, Cluster { 0 }, ClusterLost { cause });
    methods!(krescue::app::recording::Fact: of);
    fields!(krescue::app::recording::Recorded: at, fact);
    methods!(krescue::app::recording::Recorded: parse, into_event);
    items!(krescue::app::replica_words: Advice, advice, bytes_rate, cause, cluster_line, cut_sentence, ids, in_sync_in,
        lag_bytes, lag_records, lag_time, missing_fact, move_left, next, note, quorum, sentence, state, state_words,
        title, will_cut);
    variants!(krescue::app::replica_words::Advice: Says, Next);
    items!(krescue::app::retention_words: backlog, budget, day, largest, leftover, limits, policy, reason, segment,
        setting, source, sources, verdict, why);
    items!(krescue::app::session: ARMED_IDLE_MS, Mode, Session);
    variants!(krescue::app::session::Mode: Looking, Armed { last_key });
    let _ = <krescue::app::session::Session>::forbid(any(), "");
    methods!(krescue::app::session::Session: new, mode, is_armed, forbidden, arm, disarm, on_key, on_tick);
    items!(krescue::app::situation: Situation, Urgency, do_not_start);
    variants!(krescue::app::situation::Urgency: Fine, Busy, Work, Danger);
    fields!(krescue::app::situation::Situation: urgency, text, offer);
    methods!(krescue::app::situation::Situation: of);
    items!(krescue::app::state: Beside, Boot, BootDir, BootRow, BootTold, Choice, ClusterFacts, ClusterSums,
        ClusterView, CommandLine, Detail, DetailItem, DirRow, Direction, Ended, FilesOfLog, Filter, FreeDialog,
        FreeLine, FreeOffer, FreePiece, FreeStage, Freeing, Frozen, HandOverChoice, HostKey, HostRow, Judged,
        KeptChange, KeptLeftover, KilledJob, LiveDialog, LiveWork, LogColumn, LogId, LogKey, LogRow, LogTable, Logs,
        MapCell, MapScale, MirrorColumn, MirrorFlow, MirrorPage, MirrorRead, MirrorRow, MirrorSort, MirrorView,
        MirrorWorld, NOTICE_MS, Notice, Once, Overlay, PROMPT_DEAF_MS, Pending, Place, PlanDialog, Prompt,
        ReplicaColumn, ReplicaForecast, ReplicaKey, ReplicaScope, ReplicaTable, RetentionFacts, SegmentKey,
        SegmentsView, Setup, ShownPlan, State, Subject, UsageItem, UsageKey, View, VolumeColumn, VolumeSort,
        VolumesFacts, VolumesView, WhatIfEdit, WhatIfField, WhatIfReach, Work, WorkKind, World, free_lines, is_log,
        is_same_dir, log_key, row_of, seconds, segment_keys, shortens);
    fields!(krescue::app::state::Boot: report, seen, troubles, history, once);
    methods!(krescue::app::state::Boot: goes_on, has_logs_to_load, is_up, whole, foresight, dir, works, losses);
    fields!(krescue::app::state::BootDir: path, unclean, offline, logs_done, logs_total, logs_by, failed, progress);
    fields!(krescue::app::state::BootRow: segments, bytes, word, worst);
    methods!(krescue::app::state::BootRow: tell);
    fields!(krescue::app::state::BootTold: log, severity, told);
    fields!(krescue::app::state::Once: finished, troubles);
    fields!(krescue::app::state::FreeDialog: dir, input, stage, lines, cursor, is_changed, copies, error);
    let _ = <krescue::app::state::FreeDialog>::prefer(any(), |_| any());
    methods!(krescue::app::state::FreeDialog: new, offer, freed, lost, class, toggle, mark_by, request);
    fields!(krescue::app::state::FreeLine: log_dir, dir_name, cost, pieces, marked, log_start, elsewhere, groups,
        groups_unasked);
    methods!(krescue::app::state::FreeLine: freed, whole, lost, next_start, groups_below, whole_line);
    fields!(krescue::app::state::FreeOffer: dir, target, space, costless, lines, ways, kept, boot_free, boot_reads,
        boot_rate, copies_here, notes, at);
    methods!(krescue::app::state::FreeOffer: boot_seconds);
    fields!(krescue::app::state::FreePiece: freed, bytes, next_offset);
    variants!(krescue::app::state::FreeStage: Asking, Looking, Ranked { 0 });
    fields!(krescue::app::state::KeptLeftover: dir_name, allocated, why);
    fields!(krescue::app::state::Freeing: hash, plan, done, so_far, stays);
    methods!(krescue::app::state::Freeing: is_of);
    fields!(krescue::app::state::KeptChange: plan, since);
    methods!(krescue::app::state::KeptChange: topic);
    fields!(krescue::app::state::LiveDialog: hash, plan, lines, scroll, prompt, refused, applied, outcome);
    fields!(krescue::app::state::LiveWork: what, since);
    variants!(krescue::app::state::Choice: Open, Leave);
    fields!(krescue::app::state::DirRow: path, label, stop, why, findings, progress, hand_over);
    fields!(krescue::app::state::LogId: 0);
    fields!(krescue::app::state::LogRow: id, dir, dir_name, segments, bytes, boot_reads, state, segments_read,
        bytes_read, verdict, findings, plan, cuts, choice, boot, place);
    methods!(krescue::app::state::LogRow: word, rank, worst, severity, is_decided_only, open_ask);
    fields!(krescue::app::state::Logs: dirs);
    methods!(krescue::app::state::Logs: on_boot_started, on_boot_broken_off, rows, len, longest_name, is_empty, row,
        row_mut, dir_of, dir_at, id, on_listed, on_scan_started, on_apply_started, on_event, on_progress, on_plan);
    variants!(krescue::app::state::Place: Listed, Gone);
    fields!(krescue::app::state::MirrorFlow: name, state, version, status, positions);
    methods!(krescue::app::state::MirrorFlow: state_words, partition_words, position_words);
    fields!(krescue::app::state::MirrorWorld: flows, lints, silent, sources, words, living, read_at, clock);
    methods!(krescue::app::state::MirrorWorld: new, lint_counts, flow);
    variants!(krescue::app::state::MirrorColumn: Flow, State, Topics, Behind, LastSync, Checkpoint, Heartbeat, Tasks,
        Partition, CopiedTo, SourceEnd, Headroom, NewestCopied, Group, OnTarget, Commit, Position, Again, Note);
    methods!(krescue::app::state::MirrorColumn: FLOWS, PARTITIONS, GROUPS, title, descends, parse, word);
    variants!(krescue::app::state::MirrorPage: Flows, Partitions { 0 }, Groups { 0, 1 });
    methods!(krescue::app::state::MirrorPage: columns);
    variants!(krescue::app::state::MirrorRow: Flow { 0 }, Lint { 0, 1, 2 }, Partition { 0, 1 }, Group { 0, 1, 2 });
    fields!(krescue::app::state::MirrorSort: column, direction);
    fields!(krescue::app::state::MirrorView: page, filter, reading);
    methods!(krescue::app::state::MirrorView: touch, order, cursor, selected, sort, sort_by, sort_beside, turn, refresh,
        move_by, enter, back, failover, active_flow);
    fields!(krescue::app::state::CommandLine: input, candidates, picked, error);
    variants!(krescue::app::state::Overlay: Chooser { cursor }, Help { input, scroll }, Command { 0 }, Filter { input,
        before }, Acts { items, cursor, refused }, Kept { items, cursor, refused }, Plan { 0 }, FreeSpace { 0 }, Live {
        0 }, WhatIf, Quit, Lines { title, lines, scroll });
    fields!(krescue::app::state::PlanDialog: hash, lines, scroll, prompt, refused);
    fields!(krescue::app::state::Prompt: phrase, input, opened, wrong);
    methods!(krescue::app::state::Prompt: new, is_deaf);
    fields!(krescue::app::state::ClusterFacts: at, took_ms, requests, found_by, node_id, brokers, rows, forecasts,
        quorum, features, volumes);
    methods!(krescue::app::state::ClusterFacts: forecast, without_volumes, sums);
    fields!(krescue::app::state::ClusterSums: partitions, out_of_sync, under_min_isr, without_leader, only_here,
        in_sync_in);
    fields!(krescue::app::state::ClusterView: facts, lost);
    variants!(krescue::app::state::ReplicaColumn: Partition, Leader, Isr, Replica, LagRecords, LagBytes, Rate, InSyncIn,
        Note);
    methods!(krescue::app::state::ReplicaColumn: ALL, title, descends, parse);
    fields!(krescue::app::state::ReplicaForecast: forecast, is_recovered);
    variants!(krescue::app::state::ReplicaScope: Cluster, Following, Leading);
    methods!(krescue::app::state::ReplicaScope: next);
    fields!(krescue::app::state::ReplicaTable: scope, sort, direction, filter);
    methods!(krescue::app::state::ReplicaTable: touch, order, cursor, refresh, move_by, sort_beside);
    variants!(krescue::app::state::HostKey: Topic { 0 }, Log { 0 });
    variants!(krescue::app::state::HostRow: Topic { 0 }, Log { 0 });
    fields!(krescue::app::state::Judged: logs, topics, totals, followed);
    variants!(krescue::app::state::MapCell: Nothing, Of { 0 }, NextDay);
    variants!(krescue::app::state::MapScale: Bytes, Time);
    fields!(krescue::app::state::RetentionFacts: host, settings_source, settings, sources, notes, at);
    variants!(krescue::app::state::SegmentKey: Segment { 0 }, Leftover { 0, 1 });
    fields!(krescue::app::state::SegmentsView: open, unfolded, host_selected, selected, scale, what_if, is_reading,
        error);
    methods!(krescue::app::state::SegmentsView: touch, refresh, judged, rows, topic, scope, open_log, host_cursor,
        key_of, segment_cursor, map);
    fields!(krescue::app::state::WhatIfEdit: ms, bytes, field, reach);
    methods!(krescue::app::state::WhatIfEdit: input_mut, wish);
    variants!(krescue::app::state::WhatIfField: Ms, Bytes);
    variants!(krescue::app::state::WhatIfReach: Partition, Topic, Host);
    methods!(krescue::app::state::WhatIfReach: beside, word);
    variants!(krescue::app::state::Direction: Natural, Turned);
    methods!(krescue::app::state::Direction: turned);
    let _ = <krescue::app::state::Filter>::lets_pass(any(), std::iter::empty());
    methods!(krescue::app::state::Filter: new, text, error, is_active);
    variants!(krescue::app::state::LogColumn: Partition, Dir, State, Segments, Bytes, Offsets, Finding);
    methods!(krescue::app::state::LogColumn: ALL, title, descends, parse, beside);
    fields!(krescue::app::state::LogTable: sort, direction, filter, marks);
    methods!(krescue::app::state::LogTable: touch, order, selected, cursor, refresh, select, move_by, toggle_mark);
    fields!(krescue::app::state::Detail: log, cursor, bytes, asked);
    methods!(krescue::app::state::Detail: new, items, place);
    variants!(krescue::app::state::DetailItem: Finding { 0 }, Segment { 0 });
    fields!(krescue::app::state::HandOverChoice: 0);
    methods!(krescue::app::state::HandOverChoice: unless_clean);
    fields!(krescue::app::state::Notice: level, text, at);
    variants!(krescue::app::state::Pending: Nothing, ShowPlan, ShowKept, Quit);
    fields!(krescue::app::state::View: pane, table, replicas, detail, segments, volumes, cluster_volumes, overlays,
        mirror, notice, hand_over, pending);
    let _ = <krescue::app::state::View>::tell(any(), any(), "", any());
    methods!(krescue::app::state::View: top, top_mut);
    fields!(krescue::app::state::FilesOfLog: dir, name, files);
    fields!(krescue::app::state::UsageItem: key, usage, logs, segments, written_at, note);
    methods!(krescue::app::state::UsageItem: name);
    variants!(krescue::app::state::UsageKey: Kind { 0 }, Topic { 0 }, Log { 0 }, Entry { 0 }, Segment { 0 }, File { 0
        });
    variants!(krescue::app::state::VolumeColumn: Name, State, Size, Free, Used, Kafka, Foreign, Imbalance, FullIn,
        Bytes, Length, Files, Written);
    methods!(krescue::app::state::VolumeColumn: OF_DIRS, OF_ITEMS, title, descends);
    fields!(krescue::app::state::VolumeSort: column, direction);
    fields!(krescue::app::state::VolumesFacts: report, dirs_done, dirs_total, at);
    fields!(krescue::app::state::VolumesView: open, path, of_dirs, of_items, filter, is_reading, error, files);
    methods!(krescue::app::state::VolumesView: touch, dirs, items, sort, sort_mut, columns, sort_beside, refresh,
        dir_cursor, dir, item_cursor, move_by, enter, back, toggle_mark, is_marked, covers, marked);
    fields!(krescue::app::state::Work: kind, started, progress, at, stopping, outcome);
    methods!(krescue::app::state::Work: new, runs, is_apply, on_progress, dir_rate, rate, mean_rate, dir_left, left);
    variants!(krescue::app::state::WorkKind: Scan, Verify, Preflight, Apply { job, plan });
    variants!(krescue::app::state::Beside: Nobody, LiveBroker);
    fields!(krescue::app::state::Ended: job, outcome, did, hand_over, quarantine, at);
    fields!(krescue::app::state::Frozen: world, since);
    fields!(krescue::app::state::KilledJob: job, act, plan, undoes, at);
    fields!(krescue::app::state::Setup: host, zone, forbidden, armed, now, subject);
    fields!(krescue::app::state::ShownPlan: plan, sum, hash, request, made, unstored, beside, applied);
    methods!(krescue::app::state::ShownPlan: changes_nothing, fate);
    variants!(krescue::app::state::Subject: Host, Recording);
    fields!(krescue::app::state::World: choices, broker, logs, listed, list_error, plan, work, ended, killed, retention,
        volumes, boot, past_boots, cluster, live_work, in_force, freeing, mirror, measured_rate);
    methods!(krescue::app::state::World: failed_boots, presence, planned, booting, running);
    items!(krescue::app::text: UNKNOWN, age, bytes, bytes_of, clock, count, date_time, duration, offset, percent,
        plural, rate, until);
    items!(krescue::app::volume_words: failed, fills, full, full_in, fullest, item_note, known, label, rates,
        state_line, summary, trouble);
    items!(krescue::app::words: ask_reason, code, finding, hand_over, kept, loss, mend, owner, row_finding, row_offsets,
        severity, step, stop);
}

#[rustfmt::skip]
fn cli() {
    items!(krescue::cli: BesideBroker, CliError, Context, Exit, HashPrefix, HostBroker, LiveApply, LiveClient,
        LivingLogs, Look, MoveEnd, Recorder, Recording, Whose, args, audit_words, boot_facts, boot_ports, command,
        forecast_truncations, kafka_options, live_client, make_live_plan, run, target);
    fields!(krescue::cli::Recording: header, facts, is_torn, unknown);
    let _ = <krescue::cli::Recording>::read(std::io::empty(), any());
    methods!(krescue::cli::Recording: left_out, is_of_a_cluster);
    fields!(krescue::cli::Context: settings, now, now_given, whose, host, mirror, bootstrap, command_config);
    methods!(krescue::cli::Context: read, state_dir, quarantine, who, forbidden);
    variants!(krescue::cli::Whose: Broker, Demo);
    fields!(krescue::cli::CliError: exit, message, causes, hints);
    let _ = <krescue::cli::CliError>::new(any(), "");
    let _ = <krescue::cli::CliError>::usage("");
    let _ = <krescue::cli::CliError>::refused("");
    let _ = <krescue::cli::CliError>::failed("");
    let _ = <krescue::cli::CliError>::hint(any(), "");
    methods!(krescue::cli::CliError: in_one_line, because, write);
    variants!(krescue::cli::Exit: Ok, Failed, Usage, Findings, Refused, Stopped);
    methods!(krescue::cli::Exit: code);
    fields!(krescue::cli::HostBroker: node_id, cluster_id, log_dirs);
    fields!(krescue::cli::LiveClient: client, found_by, node_id, host);
    fields!(krescue::cli::LiveApply<'_>: context, client, hash, plan, confirmed, words, line);
    methods!(krescue::cli::LiveApply<'_>: run);
    variants!(krescue::cli::MoveEnd<'_>: Follow { 0 }, LeaveRunning);
    methods!(krescue::cli::LivingLogs: ask_by);
    variants!(krescue::cli::BesideBroker: StructureOnly, ReadBatches);
    fields!(krescue::cli::Look: candidate, identity, log_dirs, guarded, broken, presence, version, topics);
    methods!(krescue::cli::Look: open, of, whatever_is_there, read_metadata, ask_cluster, findings, spec, node_id);
    methods!(krescue::cli::Recorder: create, path, take);
    fields!(krescue::cli::HashPrefix: 0);
    items!(krescue::cli::args: Answers, Args, AuditArgs, CleanupArgs, CleanupWhat, ClusterAt, ClusterPlace, Command,
        CompletionsArgs, CordonArgs, DeleteRecordsArgs, DemoArgs, DumpArgs, FailoverArgs, GlobalArgs, HandOverArg,
        JobArgs, JobsArgs, LsArgs, MirrorArgs, MirrorCommand, MirrorFlowsArgs, MirrorSources, MoveArgs, PreflightArgs,
        PromoteArgs, PurgeArgs, QuarantineArgs, QuarantineCommand, QuotaArgs, RecoverArgs, ReplayArgs, ReplicasArgs,
        RetentionArgs, ScanArgs, Scenario, SegmentsArgs, StatusArgs, StopArgs, TargetArgs, TranslateArgs, TruncateArgs,
        UndoArgs, VerifyArgs, VolumesArgs, WatchArgs);
    fields!(krescue::cli::args::Answers: apply, yes, yes_to_all);
    methods!(krescue::cli::args::Answers: stored);
    variants!(krescue::cli::args::HandOverArg: None, Verify, Clean);
    fields!(krescue::cli::args::AuditArgs: json, plan);
    fields!(krescue::cli::args::CleanupArgs: what, on, beside_broker, what_if, json, answers, quarantine);
    methods!(krescue::cli::args::CleanupArgs: words);
    fields!(krescue::cli::args::CleanupWhat: free, leftovers, past_retention, strays);
    fields!(krescue::cli::args::CompletionsArgs: shell);
    fields!(krescue::cli::args::DemoArgs: scenario, size);
    variants!(krescue::cli::args::Scenario: Crashed, Retention, FullDisk, Mirror, Large, Boot, Cluster);
    fields!(krescue::cli::args::DumpArgs: file, records, json);
    fields!(krescue::cli::args::JobArgs: id);
    fields!(krescue::cli::args::JobsArgs: json);
    fields!(krescue::cli::args::StopArgs: id);
    fields!(krescue::cli::args::CordonArgs: dir, lift, broker, json, answers);
    fields!(krescue::cli::args::DeleteRecordsArgs: partition, to_offset, to_time, free, wait_freed, json, answers);
    fields!(krescue::cli::args::MoveArgs: partition, to, cancel, broker, json, answers);
    fields!(krescue::cli::args::QuotaArgs: producer_rate, none, restore, client_id, json, answers);
    fields!(krescue::cli::args::RetentionArgs: topic, set, reset, restore, wait_freed, json, answers);
    variants!(krescue::cli::args::ClusterAt: LogDirs { 0 }, Live { 0 });
    fields!(krescue::cli::args::ClusterPlace: alias, at);
    fields!(krescue::cli::args::FailoverArgs: flow, csv, group, set, restore, answers);
    fields!(krescue::cli::args::MirrorArgs: sources, json, command);
    variants!(krescue::cli::args::MirrorCommand: Flows { 0 }, Translate { 0 }, Failover { 0 }, Lint, Promote { 0 },
        Facts);
    fields!(krescue::cli::args::MirrorFlowsArgs: partitions);
    fields!(krescue::cli::args::MirrorSources: mm2, cluster, facts, mm2_version);
    methods!(krescue::cli::args::MirrorSources: is_empty, words);
    fields!(krescue::cli::args::PromoteArgs: flow);
    fields!(krescue::cli::args::TranslateArgs: group, all, flow);
    fields!(krescue::cli::args::PreflightArgs: json, structure, stop, grace, failed, fix, answers, quarantine);
    fields!(krescue::cli::args::LsArgs: json);
    fields!(krescue::cli::args::PurgeArgs: older_than, plan, yes_to_all, json);
    fields!(krescue::cli::args::QuarantineArgs: command);
    variants!(krescue::cli::args::QuarantineCommand: Ls { 0 }, Purge { 0 });
    fields!(krescue::cli::args::RecoverArgs: json, answers, hand_over, quarantine, partition, like_kafka,
        distrust_marker, decide);
    fields!(krescue::cli::args::ReplayArgs: file, speed);
    fields!(krescue::cli::args::ReplicasArgs: topic, broker, json, wait_in_sync, all);
    fields!(krescue::cli::args::ScanArgs: json, structure, read_batches, rate, partition);
    fields!(krescue::cli::args::SegmentsArgs: partition, what_if, json);
    fields!(krescue::cli::args::StatusArgs: json, merge, prometheus);
    fields!(krescue::cli::args::TargetArgs: to_offset, to_high_watermark, to_last_stable, to_epoch);
    methods!(krescue::cli::args::TargetArgs: target, words);
    fields!(krescue::cli::args::TruncateArgs: partition, target, json, answers, hand_over, quarantine);
    fields!(krescue::cli::args::Args: global, command);
    variants!(krescue::cli::args::Command: Demo { 0 }, Scan { 0 }, Verify { 0 }, Recover { 0 }, Preflight { 0 },
        Truncate { 0 }, Segments { 0 }, Dump { 0 }, Status { 0 }, Volumes { 0 }, Replicas { 0 }, Cleanup { 0 },
        Retention { 0 }, DeleteRecords { 0 }, Quota { 0 }, Move { 0 }, Cordon { 0 }, Watch { 0 }, Replay { 0 }, Undo { 0
        }, Quarantine { 0 }, Mirror { 0 }, Audit { 0 }, Jobs { 0 }, Stop { 0 }, Completions { 0 }, Man, Job { 0 });
    fields!(krescue::cli::args::GlobalArgs: config, log_dirs, bootstrap, command_config, kafka_version, now,
        topic_config, state_dir, threads, read_only, allow_write, record, ascii);
    fields!(krescue::cli::args::UndoArgs: plan, json, answers);
    fields!(krescue::cli::args::VerifyArgs: json, resume, rate, fix, answers, quarantine, partition);
    fields!(krescue::cli::args::VolumesArgs: json, full_at, log);
    fields!(krescue::cli::args::WatchArgs: log, metrics, until_in_sync, json);
    items!(krescue::cli::audit_words: audit_sentence);
    items!(krescue::cli::boot_facts: Ports, boot_facts, boot_facts_counted, boot_problems);
    variants!(krescue::cli::boot_facts::Ports: Try, Look, Leave);
    items!(krescue::cli::boot_ports: Ports);
    items!(krescue::cli::command: DumpDepth, Recording, dump, failover_client, make_failover_plan, read_mirror);
    variants!(krescue::cli::command::DumpDepth: Batches, Records);
    items!(krescue::cli::target: Candidate, EffectiveConfig, Found, HostLogs, Identity, NOT_DETECTED, Presence,
        TopicSettings, TopicsTold, Unsure, VersionBasis, VersionChoice, choose_version, find_candidates, only_candidate,
        presence_of, read_host_logs, read_living_logs, topic_settings);
    fields!(krescue::cli::target::Candidate: found_by, broker, replaced_log_dirs, pid, unit, jar);
    let _ = <krescue::cli::target::Candidate>::new("", any());
    methods!(krescue::cli::target::Candidate: own_log_dirs, guarded, label);
    let _ = <krescue::cli::target::EffectiveConfig>::findings(any(), std::iter::empty());
    methods!(krescue::cli::target::EffectiveConfig: new, told, of, table, broker_rules, is_sole_in_sync);
    fields!(krescue::cli::target::Identity: node_id, cluster_id);
    methods!(krescue::cli::target::Identity: read);
    variants!(krescue::cli::target::Presence: Down, Running { pid, how, locked }, Unknown { why });
    methods!(krescue::cli::target::Presence: word, pid);
    fields!(krescue::cli::target::HostLogs: host, findings, newest_write, settings_source, unsure, settings, sources);
    fields!(krescue::cli::target::Found: candidates, notes);
    fields!(krescue::cli::target::TopicSettings: named, image, node, is_zookeeper, metadata_version, findings, source);
    methods!(krescue::cli::target::TopicSettings: lookup);
    variants!(krescue::cli::target::Unsure: Presumed, Unknown);
    variants!(krescue::cli::target::VersionBasis: Given, Detected, Assumed);
    fields!(krescue::cli::target::VersionChoice: version, source, basis);
}

#[rustfmt::skip]
fn client() {
    items!(krescue::client: ActiveProducer, Address, Alter, AnsweredOffset, Api, BrokerNode, Client, ClientConfig,
        ClientError, ClusterMetadata, Committed, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, Deleted,
        DirReplica, EpochEnd, EpochQuestion, Fetched, FrameError, FrameReader, KafkaError, ListedGroup, LogDirReport,
        Login, MAX_FRAME, Mechanism, MessageError, PartitionMetadata, Pem, Quorum, QuorumReplica, ResourceConfigs, Sasl,
        Secret, Shape, Special, TlsConfig, TopicAcl, Transport, Versions, Whom, decode_any, decode_response);
    fields!(krescue::client::Address: host, port);
    methods!(krescue::client::Address: parse, parse_list);
    trait_members!(krescue::client::Api: KEY, NAME, MOST, SHAPE);
    fields!(krescue::client::BrokerNode: id, address, rack);
    let _ = <krescue::client::Client>::ask::<kafka_protocol::messages::MetadataRequest>(any(), any(), |_| any());
    let _ = <krescue::client::Client>::insist::<kafka_protocol::messages::MetadataRequest>(any(), any(), any(), |_|
        any(), |_| any());
    methods!(krescue::client::Client: topic_acls, producers, commit, configs, alter_configs, epoch_ends, fetch, groups,
        members, coordinator, commits, log_dirs, metadata, eligible_replicas, move_replica, offsets, newest, quorum,
        producer_quota, set_producer_quota, delete_records, new, only_of, config, requests, brokers, versions);
    variants!(krescue::client::Whom: Any, Controller, Broker { 0 });
    fields!(krescue::client::ClientConfig: bootstrap, client_id, transport, sasl, request_timeout, connect_timeout);
    methods!(krescue::client::ClientConfig: plaintext, of_properties);
    variants!(krescue::client::Mechanism: Plain, ScramSha256, ScramSha512);
    methods!(krescue::client::Mechanism: name);
    variants!(krescue::client::Pem: Text { 0 }, File { 0 });
    fields!(krescue::client::Sasl: mechanism, login);
    fields!(krescue::client::TlsConfig: trust, identity, check_name);
    variants!(krescue::client::Transport: Plain, Tls { 0 });
    variants!(krescue::client::ClientError: Connect { address, source }, Broken { address, source }, TimedOut { address,
        what, limit }, NotKafka { address, source }, Malformed { address, what, cause }, Unsupported { address, what,
        theirs, ours }, Refused { what, code, message }, Login { address, mechanism, cause }, Tls { address, source },
        Config { key, cause }, NoBroker { tried }, OtherCluster { address, theirs, ours }, UnknownBroker { 0 },
        BackingOff { address, ago, cause });
    methods!(krescue::client::ClientError: is_retriable, is_definite, in_one_line);
    fields!(krescue::client::KafkaError: 0);
    methods!(krescue::client::KafkaError: UNKNOWN_SERVER_ERROR, UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE,
        SECURITY_DISABLED, GROUP_ID_NOT_FOUND, of, is_retriable);
    fields!(krescue::client::FrameError: length);
    methods!(krescue::client::FrameReader: new, feed, next_frame, pending);
    fields!(krescue::client::Login: username, password, token);
    variants!(krescue::client::MessageError: Correlation { got, asked }, Layout { 0 }, Value { 0 });
    let _ = <krescue::client::Secret>::new("");
    methods!(krescue::client::Shape: check);
    let _ = <krescue::client::Versions>::highest::<kafka_protocol::messages::MetadataRequest>(any());
    let _ = <krescue::client::Versions>::of_api::<kafka_protocol::messages::MetadataRequest>(any());
    methods!(krescue::client::Versions: features, feature);
    fields!(krescue::client::ActiveProducer: producer_id, last_timestamp);
    fields!(krescue::client::TopicAcl: topic, prefixed, principal, operation, allows);
    variants!(krescue::client::Alter: Validate, Commit);
    fields!(krescue::client::ConfigChange: key, value);
    fields!(krescue::client::ConfigEntry: value, origin, read_only, weaker);
    variants!(krescue::client::ConfigOrigin: Topic, Broker, ClusterDefault, File, Default, Other);
    variants!(krescue::client::ConfigResource: Topic { 0 }, Broker { 0 }, ClusterDefault);
    fields!(krescue::client::EpochEnd: epoch, end);
    fields!(krescue::client::EpochQuestion: partition, epoch);
    fields!(krescue::client::Fetched: records, log_start_offset, last_stable_offset, aborted);
    fields!(krescue::client::Committed: partition, offset, leader_epoch, metadata);
    fields!(krescue::client::ListedGroup: id, protocol_type, state);
    fields!(krescue::client::DirReplica: partition, bytes, offset_lag, is_future);
    fields!(krescue::client::LogDirReport: path, error, total, usable, replicas);
    fields!(krescue::client::ClusterMetadata: cluster_id, brokers, controller, partitions, topic_ids, refused);
    fields!(krescue::client::PartitionMetadata: leader, leader_epoch, replicas, isr, eligible, offline, error);
    variants!(krescue::client::Special: LogEnd, LocalLogStart, LogStart, HighWatermark, Since { 0 }, Newest);
    fields!(krescue::client::Quorum: leader, epoch, high_watermark, voters, observers);
    methods!(krescue::client::Quorum: current_voters, may_fail);
    fields!(krescue::client::QuorumReplica: id, log_end_offset, last_fetch, last_caught_up);
    variants!(krescue::client::Deleted: Everywhere { 0 }, OnLeader { 0 });
}

#[rustfmt::skip]
fn cluster() {
    items!(krescue::cluster: Bootstrap, BrokerImage, CleanupPolicy, ConfigKey, ConfigLevels, ConfigMoment, ConfigSource,
        ConfigUnit, EffectiveSetting, FoldError, FoldFinding, FoldedDir, FollowedDir, ImageFold, InvalidConfig,
        LeveledValue, LogConfig, LogConfigValue, MetadataImage, NodeMetadata, PartitionImage, Partitions, SettingsTable,
        ToldConfig, TopicImage, VotersSource, features, fold_dir, misplaced_broker_keys, misplaced_keys);
    fields!(krescue::cluster::ConfigKey: topic, broker, default);
    methods!(krescue::cluster::ConfigKey: INDEX_INTERVAL_BYTES, SEGMENT_INDEX_BYTES, SEGMENT_BYTES,
        INTERNAL_SEGMENT_BYTES, PREALLOCATE, SEGMENT_MS, SEGMENT_JITTER_MS, RETENTION_MS, RETENTION_BYTES,
        LOCAL_RETENTION_MS, LOCAL_RETENTION_BYTES, FILE_DELETE_DELAY_MS, CLEANUP_POLICY, MIN_INSYNC_REPLICAS,
        DELETE_RETENTION_MS, MIN_COMPACTION_LAG_MS, MAX_COMPACTION_LAG_MS, MIN_CLEANABLE_DIRTY_RATIO,
        REMOTE_STORAGE_ENABLE, REMOTE_LOG_COPY_DISABLE, OTHERS, ALL);
    variants!(krescue::cluster::ConfigUnit: Same, Minutes, Hours);
    methods!(krescue::cluster::ConfigUnit: factor);
    fields!(krescue::cluster::EffectiveSetting: name, in_force, behind);
    fields!(krescue::cluster::LeveledValue: value, source, key);
    methods!(krescue::cluster::SettingsTable: new, of);
    variants!(krescue::cluster::FoldError: TooSmall { position, size }, NoFooter, Corrupt { position });
    variants!(krescue::cluster::FoldFinding: Undecodable { offset, error }, UnknownRecord { offset, kind }, Gap { from,
        to }, Dangling { offset });
    methods!(krescue::cluster::ImageFold: new, up_to, snapshot_batch, end_snapshot, log_batch, findings, deleted_topics,
        quorum, image, finish);
    let _ = <krescue::cluster::FollowedDir>::advance::<std::io::Error>(any(), any(), |_, _, _| any());
    fields!(krescue::cluster::BrokerImage: broker_epoch, incarnation_id, rack, fenced, log_dirs, endpoints);
    fields!(krescue::cluster::MetadataImage: next_offset, epoch, timestamp, voters);
    methods!(krescue::cluster::MetadataImage: topics, topic, topic_name, partition, topic_configs, broker_configs,
        topic_config, broker_config, brokers, broker, feature, features, quotas);
    fields!(krescue::cluster::TopicImage: topic_id, partitions);
    variants!(krescue::cluster::CleanupPolicy: Delete, Compact, CompactDelete, Nothing);
    methods!(krescue::cluster::CleanupPolicy: deletes, compacts);
    fields!(krescue::cluster::ConfigLevels<'_>: told, image, broker_id, named, server_properties, moment);
    variants!(krescue::cluster::ConfigMoment: Boot, Running);
    variants!(krescue::cluster::ConfigSource: Topic, Broker, AllBrokers, Static, Default, WhatIf);
    fields!(krescue::cluster::InvalidConfig: key, value, origin);
    fields!(krescue::cluster::LogConfig: index_interval_bytes, segment_index_bytes, segment_bytes, preallocate,
        segment_ms, segment_jitter_ms, retention_ms, retention_bytes, local_retention_ms, local_retention_bytes,
        file_delete_delay_ms, cleanup_policy, min_insync_replicas, delete_retention_ms, min_compaction_lag_ms,
        max_compaction_lag_ms, min_cleanable_dirty_ratio, remote_storage_enable, remote_log_copy_disable);
    methods!(krescue::cluster::LogConfig: resolve);
    fields!(krescue::cluster::LogConfigValue<i64>: value, source, key);
    fields!(krescue::cluster::ToldConfig: value, source);
    fields!(krescue::cluster::FoldedDir: image, snapshot, deleted_topics, findings, findings_left_out, voters,
        kraft_version, given_up);
    fields!(krescue::cluster::Bootstrap: file, features);
    methods!(krescue::cluster::Bootstrap: parse);
    fields!(krescue::cluster::NodeMetadata: as_of, features, quorum, voters, bootstrap);
    variants!(krescue::cluster::VotersSource: Records, QuorumState, Config);
    methods!(krescue::cluster::VotersSource: words);
    fields!(krescue::cluster::PartitionImage: replicas, isr, leader, leader_epoch, partition_epoch, directories, elr,
        last_known_elr);
    methods!(krescue::cluster::Partitions: get, numbered, values);
}

#[cfg(feature = "tui")]
#[rustfmt::skip]
fn dashboard() {
    items!(krescue::dashboard: Opening, Show, run);
    fields!(krescue::dashboard::Opening: context, candidates, notes, look, remote, show);
    variants!(krescue::dashboard::Show: Host, Mirror, AndRecord { 0 }, Recording { recording, speed });
}

#[rustfmt::skip]
fn demo() {
    items!(krescue::demo: DemoError, DemoMirror, DemoTree, FullDisk, FullVolume, LargeSpec, boot_recording,
        cluster_recording, write_crashed, write_full_disk, write_large, write_mirror, write_retention);
    fields!(krescue::demo::FullDisk: tree, volume);
    variants!(krescue::demo::FullVolume: Own { 0 }, Limited { 0 });
    methods!(krescue::demo::FullVolume: limit, keep);
    fields!(krescue::demo::LargeSpec<'_>: size, cancel);
    fields!(krescue::demo::DemoMirror: tree, mm2, clusters);
    variants!(krescue::demo::DemoError: Unpack { 0 }, Io { path, source }, Missing { 0 }, NoSpace { path, needed, free
        }, Cancelled);
    fields!(krescue::demo::DemoTree: config, log_dirs, kafka_version, now);
}

#[rustfmt::skip]
fn disk() {
    items!(krescue::disk: DiskAction, DiskError, EntryKind, FileStat, HeldFile, Inheritance, LOCK_FILE, Listed,
        LockError, LockState, LogDirListing, LogDirLock, Mount, Ownership, Pace, Piece, ReadAt, ReadManner, RealStorage,
        SegmentBytes, Storage, SubDir, TreeUsage, UnpackError, Volume, VolumeSpace, WINDOW, WindowBuffer, Writer,
        become_idle_reader, changes_forbidden, forbid_changes, held_files, look_at_lock, mount_of, mount_private_tmpfs,
        needless_files, read_mounts, resize_private_tmpfs, tree_usage, unmount_private_tmpfs, unpack, users_in,
        writers_in);
    variants!(krescue::disk::DiskAction: List, Stat, Open, Read, Write, Create, Copy, SetLen, Rename, Link, Remove,
        Sync, SetOwner, SetTime, Lock);
    fields!(krescue::disk::DiskError: action, path, position, source);
    methods!(krescue::disk::DiskError: new, of, at, sentence, is_not_found);
    variants!(krescue::disk::LockError: Held { dir, pid }, Disk { 0 });
    variants!(krescue::disk::LockState: Free, Held { pid });
    methods!(krescue::disk::LogDirLock: acquire);
    fields!(krescue::disk::LogDirListing: path);
    methods!(krescue::disk::LogDirListing: read, has_marker, has_meta_properties, is_empty, entry, file, sub_dirs);
    fields!(krescue::disk::SubDir: name, is_utf8, parsed);
    fields!(krescue::disk::Mount: device, mount_point, fs_type, source, read_only, options);
    fields!(krescue::disk::HeldFile: pid, command, file, allocated, device);
    fields!(krescue::disk::Writer: pid, command, file);
    methods!(krescue::disk::Inheritance: of);
    fields!(krescue::disk::Ownership: uid, gid, mode, attributes);
    methods!(krescue::disk::Ownership: of, apply);
    methods!(krescue::disk::Pace: unlimited, limited, take);
    fields!(krescue::disk::ReadManner<'_>: pace, keeps_cache, counter);
    methods!(krescue::disk::SegmentBytes<'_>: new, growing, window, shrank);
    variants!(krescue::disk::EntryKind: File, Dir, Other);
    fields!(krescue::disk::FileStat: kind, len, allocated, inode, device, mtime_ns, changed_ns, uid, gid, mode);
    fields!(krescue::disk::Listed: name, is_utf8, stat);
    fields!(krescue::disk::Piece: from, len, to);
    trait_members!(krescue::disk::ReadAt: read_at, fill, file_len, opened_len, advise_sequential, next_data, data_end,
        is_cached, drop_cached);
    trait_members!(krescue::disk::Storage: list, list_sparing, stat, open, write_file, copy_range, copy_into, set_owner,
        set_mtime, set_len, rename, link, remove, remove_dir, create_dir, sync_file, sync_dir, sync_volume);
    fields!(krescue::disk::TreeUsage: files, len, allocated, is_partial);
    variants!(krescue::disk::UnpackError: Packed { 0 }, Archive { 0 }, Disk { 0 });
    fields!(krescue::disk::Volume: device, mount_point, fs_type, source, read_only, rotational, options, device_bytes);
    methods!(krescue::disk::Volume: of, missing_mount, identity, counted_errors, device_name, is_network, is_memory);
    fields!(krescue::disk::VolumeSpace: total, free, free_root, free_user, inodes, block, free_inodes);
    methods!(krescue::disk::VolumeSpace: of);
}

#[rustfmt::skip]
fn engine() {
    items!(krescue::engine: AUDIT_FILE, AskGroups, AskPartition, AskProof, AuditAct, AuditEntry, AuditStep, AuditText,
        AuditWho, Beside, BootDirsRead, CleanupSpec, Confirmed, Decisions, DirProgress, EngineError, FactsRequest,
        HeldLog, InForce, JOB_SUBCOMMAND, JobEvent, JobHandle, JobId, JobOutcome, JobSpec, JobState, JobSummary,
        KeptPlan, LiveStore, LogState, MadeCleanup, MadePlan, NodeFiles, ParseJobIdError, Phase, PlanHandle, PlanSpec,
        PlanStore, Progress, Reading, RelocationSpec, Replicas, RetentionReading, RetentionSpec, StoredPlan,
        SurveyEvent, Tail, ToldEvent, TopicConfigs, TruncationSpec, VerifiedLog, VerifyStore, Who, WrongIndex,
        apply_here, audit_live, audit_refusal, follow_metadata_dir, interrupted_clock, is_wrong_index,
        keep_volume_samples, kept_plans, list_jobs, log_files, make_cleanup, make_relocation, plan_here, plan_indexes,
        plan_undo, purge_kept, read_audit, read_boot_dirs, read_cluster_facts, read_copied_facts, read_copies,
        read_follower_logs, read_group_commits, read_metadata_dir, read_node_files, read_retention, read_uncopied,
        request_stop, run_job, start_job, start_plan, survey, survey_all, verify_stamp, volume_facts, volume_samples);
    variants!(krescue::engine::AuditAct: Log { dir, partition, log_start_offset, log_end_offset, steps }, HandOver {
        dir, hand_over }, End { outcome }, Purge { dir, bytes }, Live { cluster_id, what, line, outcome }, Refused {
        what, cause });
    fields!(krescue::engine::AuditEntry: at, who, confirmed, plan, undoes, act);
    fields!(krescue::engine::AuditStep: file, action, before, after, cut_sha256, kept);
    fields!(krescue::engine::AuditText: entries, damaged);
    fields!(krescue::engine::AuditWho: user, terminal, sudo_user, ssh_connection, host);
    variants!(krescue::engine::EngineError: Disk { 0 }, Cancelled, WorkerDied { cause }, ReadOnly { why }, BadPlanHash {
        prefix }, NoSuchPlan { prefix, plans }, AmbiguousPlan { prefix, count }, StateDamaged { path, cause },
        CannotUndo { plan, cause }, Refused { cause }, NoSuchJob { id, jobs }, StateInsideLogDir { state_dir, log_dir
        });
    methods!(krescue::engine::EngineError: sentence);
    fields!(krescue::engine::DirProgress: log_dir, bytes_done, bytes_total, logs_done, logs_total);
    variants!(krescue::engine::JobEvent: Phase { phase }, Log { log_dir, dir_name, state, verdict }, Segment { log_dir,
        dir_name, base_offset, bytes }, Finding { log_dir, dir_name, finding }, Step { log_dir, dir_name, file, reason
        }, Note { text }, Ended { outcome });
    variants!(krescue::engine::JobOutcome: Done, DoneButLeft { left }, Refused { cause }, Stopped, Failed { cause });
    variants!(krescue::engine::LogState: Waiting, Scanning, Planned, Applying, Done, Left);
    variants!(krescue::engine::Phase: Listing, Scanning, Checking, Applying, Syncing, HandingOver, Ended);
    fields!(krescue::engine::Progress: phase, steps_done, steps_total, dirs);
    methods!(krescue::engine::Progress: bytes, logs);
    methods!(krescue::engine::JobHandle: open, id, stderr_path, tail, brief_tail, wait, request_stop, state);
    variants!(krescue::engine::JobState: Running, Ended { 0 }, Killed);
    fields!(krescue::engine::JobSummary: id, spec, state, progress);
    fields!(krescue::engine::Tail<std::io::Error>: events, progress, state);
    fields!(krescue::engine::ToldEvent: event, log_dir, dir_name, state, text);
    variants!(krescue::engine::Confirmed: Typed, ByHash, YesToAll);
    fields!(krescue::engine::JobSpec: plan, also_locked, started_at, who, confirmed, threads, undoes);
    methods!(krescue::engine::JobSpec: of);
    fields!(krescue::engine::Who: user, terminal, sudo_user, ssh_connection, host);
    methods!(krescue::engine::Who: named);
    fields!(krescue::engine::KeptPlan: plan, at, who, dir, bytes, files, partitions, ended, why_not);
    fields!(krescue::engine::FactsRequest<'_>: log_dirs, host, now, thinning, counter);
    fields!(krescue::engine::CleanupSpec: log_dirs, on, wish, only, logs, kafka_version, version_source, now,
        quarantine, beside_broker, replicas, proof, groups);
    fields!(krescue::engine::MadeCleanup: made, chosen, leftovers, logs, boot, groups, partitions);
    fields!(krescue::engine::WrongIndex: log_dir, dir_name, file);
    methods!(krescue::engine::PlanHandle: progress, events, cancel, is_finished, join);
    variants!(krescue::engine::Beside: Nobody, LiveBroker { bytes_per_second });
    fields!(krescue::engine::Decisions: others, by_partition, by_dir);
    fields!(krescue::engine::PlanSpec: log_dirs, selection, reading, beside, kafka_version, version_source, now,
        producer_id_expiration_ms, hand_over, quarantine, decisions, truncation, distrusts_marker, verify,
        topic_configs, replicas, threads, state_dir);
    methods!(krescue::engine::PlanSpec: new);
    variants!(krescue::engine::Reading: Structure, AsBoot, Everything);
    fields!(krescue::engine::TruncationSpec: targets);
    fields!(krescue::engine::RelocationSpec: log_dirs, partition, to, kafka_version, version_source, now, replicas);
    methods!(krescue::engine::BootDirsRead: logs, stop, is_stopped);
    fields!(krescue::engine::HeldLog: log_dir, topic_id, log, is_recovered);
    fields!(krescue::engine::NodeFiles: quorum, bootstrap);
    fields!(krescue::engine::RetentionReading: logs, findings, newest_write, checkpoints);
    fields!(krescue::engine::RetentionSpec: log_dirs, selection, beside, is_sole_in_sync, is_compacted, threads);
    fields!(krescue::engine::InForce: hash, since, who, plan, before);
    methods!(krescue::engine::LiveStore: new, keep, find, keep_old_values, drop_old_values, carried_out, in_force);
    fields!(krescue::engine::MadePlan: plan);
    methods!(krescue::engine::MadePlan: of, hash, content);
    methods!(krescue::engine::PlanStore: new, save, find, hashes, recoveries);
    fields!(krescue::engine::StoredPlan: hash, plan);
    methods!(krescue::engine::StoredPlan: content);
    fields!(krescue::engine::VerifiedLog: log_dir, dir_name, stamp, findings, bytes, segments);
    methods!(krescue::engine::VerifyStore: open, known, add);
    variants!(krescue::engine::SurveyEvent: Begun { dir, usage, logs }, Log { dir, usage }, Failed { dir, cause });
}

#[rustfmt::skip]
fn format() {
    items!(krescue::format: Cursor, FormatError, archive, batch, checkpoint, checksum, clean_shutdown, compact,
        compression, connect_record, control_record, cursor, file_name, group_record, java, leader_epoch_checkpoint,
        legacy_message, meta_properties, metadata_record, mirror_record, offset_checkpoint, offset_index,
        partition_metadata, plain, producer_snapshot, properties, quantity, quorum_state, record, record_batch,
        time_index, transaction_record, txn_index, zeros);
    let _ = <krescue::format::Cursor<'_>>::compact_chunks::<1>(any());
    let _ = <krescue::format::Cursor<'_>>::compact_nullable_chunks::<1>(any());
    let _ = <krescue::format::Cursor<'_>>::compact_array::<()>(any(), |_| any());
    let _ = <krescue::format::Cursor<'_>>::tagged_fields(any(), |_, _| any());
    let _ = <krescue::format::Cursor<'_>>::array::<1>(any());
    methods!(krescue::format::Cursor<'_>: compact_string, compact_nullable_string, uuid, bool, skip_tagged_fields,
        expect_end, new, position, remaining, is_empty, rest, bytes, i8, i16, u16, i32, u32, i64, unsigned_varint,
        unsigned_varlong, varint, varlong, string, nullable_string, sized_bytes, plain_length);
    variants!(krescue::format::FormatError: Torn { needed, available, position }, InvalidVarint { position },
        InvalidLength { length, position }, InvalidUtf8 { position }, UnexpectedNull { position }, UnknownVersion {
        version, position }, TrailingBytes { count, position });
    items!(krescue::format::archive: ArchiveError, Entries, Entry, Node, entries);
    variants!(krescue::format::archive::ArchiveError: Torn { position }, Checksum { position }, Number { position },
        Name { position }, Kind { position, kind });
    fields!(krescue::format::archive::Entry<'_>: path, node, mode, modified);
    variants!(krescue::format::archive::Node<'_>: Directory, File { length, parts });
    items!(krescue::format::batch: Frame, FrameEnd, HEADER_UP_TO_MAGIC, LOG_OVERHEAD, LOG_OVERHEAD_I64, MIN_LENGTH,
        frame);
    fields!(krescue::format::batch::Frame: offset, size, magic);
    methods!(krescue::format::batch::Frame: is_legacy);
    variants!(krescue::format::batch::FrameEnd: EndOfLog, TooSmall { size });
    items!(krescue::format::checkpoint: CheckpointError, CheckpointFailure);
    variants!(krescue::format::checkpoint::CheckpointError: NotUtf8, Version { version }, MalformedLine { number, line
        }, Count { expected, found }, NegativeCount { count }, NotANumber { number, text }, NegativeEpoch { number,
        epoch, start_offset });
    methods!(krescue::format::checkpoint::CheckpointError: failure, kafka_text);
    variants!(krescue::format::checkpoint::CheckpointFailure: Io, IllegalArgument);
    items!(krescue::format::checksum: LANES, crc32, crc32_append, crc32c, crc32c_append, crc32c_each,
        side_by_side_up_to);
    items!(krescue::format::clean_shutdown: encode, parse_broker_epoch);
    items!(krescue::format::compression: Compression, DecompressError, Lz4Header, decompress);
    variants!(krescue::format::compression::Compression: None, Gzip, Snappy, Lz4, Zstd);
    methods!(krescue::format::compression::Compression: from_id, id);
    variants!(krescue::format::compression::DecompressError: Corrupt { codec, detail }, TooLarge { codec, cap });
    variants!(krescue::format::compression::Lz4Header: Checked, Unreliable);
    items!(krescue::format::connect_record: ConnectStatus, SourcePosition, connect_status, connector_config);
    fields!(krescue::format::connect_record::SourcePosition: connector, cluster, topic, partition, offset);
    methods!(krescue::format::connect_record::SourcePosition: parse);
    fields!(krescue::format::connect_record::ConnectStatus: state, trace, worker_id, version);
    items!(krescue::format::control_record: ControlError, ControlType, EndTransactionMarker, FatalControl,
        InvalidControl, decode_end_txn_marker);
    variants!(krescue::format::control_record::ControlType: Abort, Commit, LeaderChange, SnapshotHeader, SnapshotFooter,
        KRaftVersion, KRaftVoters, Unknown { 0 });
    methods!(krescue::format::control_record::ControlType: from_id, id, decode_key, encode_key);
    fields!(krescue::format::control_record::EndTransactionMarker: control_type, coordinator_epoch, timestamp);
    methods!(krescue::format::control_record::EndTransactionMarker: encode_value);
    variants!(krescue::format::control_record::ControlError: Invalid { 0 }, Fatal { 0 });
    variants!(krescue::format::control_record::InvalidControl: Record { 0 }, ShortKey { length }, KeyVersion { version
        }, ShortValue { length }, ValueVersion { version });
    variants!(krescue::format::control_record::FatalControl: NotAMarker { 0 }, UnknownCodec { 0 }, EndlessLength,
        Decompress { 0 }, NullKey, NullValue, ShortBatch);
    items!(krescue::format::cursor: Cursor, FormatError, put_unsigned_varint, put_unsigned_varlong, put_varint,
        put_varlong);
    items!(krescue::format::file_name: CLEANED_SUFFIX, CLEANER_CHECKPOINT, CLEAN_SHUTDOWN_MARKER, DELETED_SUFFIX,
        DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, LOCK, LOG_START_CHECKPOINT,
        METADATA_TOPIC, META_PROPERTIES, PARTITION_METADATA, PartitionFile, QUORUM_STATE, RECOVERY_POINT_CHECKPOINT,
        REMOTE_LOG_INDEX_CACHE, SWAP_SUFFIX, delete_dir_name, leading_offset, metadata_snapshot_name,
        segment_file_name);
    variants!(krescue::format::file_name::DirName: Normal { 0 }, Future { 0 }, Delete { 0 }, Stray { 0 },
        RemoteLogIndexCache, Invalid);
    methods!(krescue::format::file_name::DirName: parse, partition, is_cluster_metadata);
    variants!(krescue::format::file_name::FileKind: Log, Index, TimeIndex, TxnIndex, Snapshot);
    methods!(krescue::format::file_name::FileKind: ALL, suffix, is_index);
    variants!(krescue::format::file_name::PartitionFile: Segment { offset, kind }, Deleted, Cleaned { offset, kind },
        Swap { offset, kind }, LeaderEpochCheckpoint, PartitionMetadata, MetadataSnapshot { end_offset, epoch },
        MetadataSnapshotDeleted, MetadataSnapshotPart, QuorumState, Other, BadNumber);
    methods!(krescue::format::file_name::PartitionFile: is_log, parse);
    items!(krescue::format::group_record: ClassicGroupValue, GroupRecordKey, OffsetCommitValue, partition_of_group);
    variants!(krescue::format::group_record::GroupRecordKey<'_>: Commit { group, topic, partition }, Classic { group },
        Consumer { group }, Member { group, member }, Other { version });
    methods!(krescue::format::group_record::GroupRecordKey<'_>: decode, group);
    fields!(krescue::format::group_record::OffsetCommitValue<'_>: offset, leader_epoch, metadata, commit_timestamp,
        expire_timestamp, topic_id);
    methods!(krescue::format::group_record::OffsetCommitValue<'_>: decode);
    fields!(krescue::format::group_record::ClassicGroupValue<'_>: protocol_type, generation, current_state_timestamp,
        members);
    methods!(krescue::format::group_record::ClassicGroupValue<'_>: decode);
    items!(krescue::format::java: is_whitespace, lines, parse_i32, parse_i64, parse_uuid, split_whitespace);
    items!(krescue::format::leader_epoch_checkpoint: EpochEntry, encode, parse);
    fields!(krescue::format::leader_epoch_checkpoint::EpochEntry: epoch, start_offset);
    items!(krescue::format::legacy_message: LegacyError, LegacyHeader, LegacyMessage, MIN_LEN, NewMessage, base_offset,
        crc_matches, messages);
    fields!(krescue::format::legacy_message::LegacyHeader: offset, size, crc, magic, attributes, timestamp);
    methods!(krescue::format::legacy_message::LegacyHeader: decode, compression, timestamp_type, whole_len);
    variants!(krescue::format::legacy_message::LegacyError: Structure { 0 }, UnknownCodec { 0 }, Wrapper { magic, codec
        }, NullValue, Decompress { 0 }, InnerSize { size }, NoInner, WrapperOffset { wrapper, inner }, InnerCompressed);
    fields!(krescue::format::legacy_message::LegacyMessage: offset, magic, timestamp, key, value);
    fields!(krescue::format::legacy_message::NewMessage<'_>: offset, magic, attributes, timestamp, key, value);
    methods!(krescue::format::legacy_message::NewMessage<'_>: encode);
    items!(krescue::format::meta_properties: MetaProperties, MetaPropertiesError, MetaPropertiesVersion);
    variants!(krescue::format::meta_properties::MetaPropertiesVersion: V0, V1);
    fields!(krescue::format::meta_properties::MetaProperties: version, cluster_id, node_id, directory_id);
    methods!(krescue::format::meta_properties::MetaProperties: parse, encode);
    variants!(krescue::format::meta_properties::MetaPropertiesError: Escape { 0 }, Version { 0 }, Missing { 0 }, NodeId
        { key, value }, DirectoryId { 0 });
    items!(krescue::format::metadata_record: BrokerIds, BrokerRegistrationChange, ClientQuotaRecord, ConfigRecord,
        DirectoryIds, EndPoint, FencingChange, LeaderChange, MetadataRecord, PartitionChangeRecord, PartitionRecord,
        QuotaEntity, RecordType, RegisterBroker, ResourceType, SnapshotHeader, Voter, decode_kraft_version,
        decode_leader_change, decode_snapshot_header, decode_voters, record_type_name);
    fields!(krescue::format::metadata_record::BrokerRegistrationChange: broker_id, broker_epoch, fenced, log_dirs);
    fields!(krescue::format::metadata_record::EndPoint: name, host, port, security_protocol);
    methods!(krescue::format::metadata_record::EndPoint: protocol);
    variants!(krescue::format::metadata_record::FencingChange: Unfence, None, Fence);
    fields!(krescue::format::metadata_record::RegisterBroker: broker_id, incarnation_id, broker_epoch, rack, fenced,
        log_dirs, endpoints);
    fields!(krescue::format::metadata_record::LeaderChange: leader_id);
    fields!(krescue::format::metadata_record::SnapshotHeader: last_contained_log_timestamp);
    fields!(krescue::format::metadata_record::Voter: id, directory_id, endpoints);
    variants!(krescue::format::metadata_record::MetadataRecord: RegisterBroker { 0 }, UnregisterBroker { broker_id },
        Topic { name, topic_id }, Partition { 0 }, Config { 0 }, PartitionChange { 0 }, FenceBroker { broker_id, fenced
        }, RemoveTopic { topic_id }, FeatureLevel { name, level }, ClientQuota { 0 }, ClearElr { topic },
        BrokerRegistrationChange { 0 }, BeginTransaction, EndTransaction, AbortTransaction, Other { 0 });
    methods!(krescue::format::metadata_record::MetadataRecord: decode, decode_type);
    fields!(krescue::format::metadata_record::RecordType: key, version);
    methods!(krescue::format::metadata_record::RecordType: is_unknown);
    fields!(krescue::format::metadata_record::ClientQuotaRecord: entity, key, value);
    fields!(krescue::format::metadata_record::ConfigRecord: resource_type, resource_name, key, value);
    fields!(krescue::format::metadata_record::PartitionChangeRecord: topic_id, partition, isr, leader, replicas,
        directories, elr, last_known_elr);
    fields!(krescue::format::metadata_record::PartitionRecord: topic_id, partition, replicas, isr, leader, leader_epoch,
        partition_epoch, directories, elr, last_known_elr);
    variants!(krescue::format::metadata_record::ResourceType: Topic, Broker, Other { 0 });
    items!(krescue::format::mirror_record: Heartbeat, MirrorCheckpoint, MirrorCheckpointKey, OffsetSync);
    fields!(krescue::format::mirror_record::OffsetSync<'_>: topic, partition, upstream, downstream);
    methods!(krescue::format::mirror_record::OffsetSync<'_>: decode, encode);
    fields!(krescue::format::mirror_record::MirrorCheckpoint<'_>: group, topic, partition, upstream, downstream,
        metadata);
    methods!(krescue::format::mirror_record::MirrorCheckpoint<'_>: decode, encode);
    fields!(krescue::format::mirror_record::Heartbeat<'_>: source, target, timestamp);
    methods!(krescue::format::mirror_record::Heartbeat<'_>: decode, encode);
    items!(krescue::format::offset_checkpoint: OffsetCheckpoint);
    methods!(krescue::format::offset_checkpoint::OffsetCheckpoint: new, entries, into_entries, parse, encode, get);
    items!(krescue::format::offset_index: ENTRY_LEN, OffsetEntry, decode, encode);
    fields!(krescue::format::offset_index::OffsetEntry: relative_offset, position);
    methods!(krescue::format::offset_index::OffsetEntry: encode_into);
    items!(krescue::format::partition_metadata: PartitionMetadata, PartitionMetadataError);
    fields!(krescue::format::partition_metadata::PartitionMetadata: version, topic_id);
    methods!(krescue::format::partition_metadata::PartitionMetadata: parse, encode);
    variants!(krescue::format::partition_metadata::PartitionMetadataError: MissingLine { number }, TopicId { 0 },
        NotUtf8, MalformedLine { number, line }, Version { 0 }, ZeroTopicId);
    methods!(krescue::format::partition_metadata::PartitionMetadataError: is_fatal);
    items!(krescue::format::plain: put_string);
    items!(krescue::format::producer_snapshot: ENTRY_LEN, HEADER_LEN, SnapshotEntry, SnapshotError, VERSION, decode,
        encode);
    fields!(krescue::format::producer_snapshot::SnapshotEntry: producer_id, producer_epoch, last_sequence, last_offset,
        offset_delta, timestamp, coordinator_epoch, current_txn_first_offset);
    variants!(krescue::format::producer_snapshot::SnapshotError: UnknownVersion { version }, Schema { 0 }, Count {
        count, available }, Crc { stored, computed });
    methods!(krescue::format::producer_snapshot::SnapshotError: kafka_text);
    items!(krescue::format::properties: MalformedEscape, Properties, Property);
    fields!(krescue::format::properties::Property: key, value, line);
    fields!(krescue::format::properties::Properties: entries);
    methods!(krescue::format::properties::Properties: parse, get, property, encode);
    fields!(krescue::format::properties::MalformedEscape: line);
    items!(krescue::format::quantity: parse_rate, parse_size, size_text);
    items!(krescue::format::quorum_state: QuorumState, QuorumStateError);
    fields!(krescue::format::quorum_state::QuorumState: data_version, leader_id, leader_epoch, voted_id,
        voted_directory_id, current_voters);
    methods!(krescue::format::quorum_state::QuorumState: parse);
    variants!(krescue::format::quorum_state::QuorumStateError: NotAnObject, DataVersion { 0 }, Field { 0 });
    items!(krescue::format::record: NewRecord, Record, RecordError, Records, plain_records);
    variants!(krescue::format::record::RecordError: UnknownCodec { 0 }, Decompress { 0 }, NegativeCount { count },
        EndlessLength { index }, TornLength { index }, PastEnd { index, length, available }, Structure { index, source
        }, HeaderCount { index, count }, Length { index, length, read }, TrailingBytes { count });
    fields!(krescue::format::record::Record<'_>: attributes, offset, timestamp, sequence, key, value);
    methods!(krescue::format::record::Record<'_>: header_count, headers);
    methods!(krescue::format::record::Records<'_>: new);
    fields!(krescue::format::record::NewRecord<'_>: timestamp_delta, offset_delta, key, value, headers);
    methods!(krescue::format::record::NewRecord<'_>: encode_into);
    items!(krescue::format::record_batch: Attributes, Batch, BatchError, BatchHeader, HEADER_LEN, MAGIC, TimestampType,
        UncheckedBatch, crc_matches, encode_batch, increment_sequence);
    variants!(krescue::format::record_batch::TimestampType: CreateTime, LogAppendTime);
    fields!(krescue::format::record_batch::Attributes: 0);
    methods!(krescue::format::record_batch::Attributes: compression, timestamp_type, is_transactional, is_control,
        has_delete_horizon, with_compression, transactional, control, log_append_time);
    fields!(krescue::format::record_batch::BatchHeader: base_offset, batch_length, partition_leader_epoch, magic, crc,
        attributes, last_offset_delta, base_timestamp, max_timestamp, producer_id, producer_epoch, base_sequence,
        records_count);
    methods!(krescue::format::record_batch::BatchHeader: decode, encode, last_offset, next_offset, last_sequence, size);
    variants!(krescue::format::record_batch::BatchError: Torn { needed, available }, TooSmall { size }, Crc { stored,
        computed });
    methods!(krescue::format::record_batch::UncheckedBatch<'_>: split_first, header, check_crc);
    methods!(krescue::format::record_batch::Batch<'_>: header, bytes, payload);
    items!(krescue::format::time_index: ENTRY_LEN, TimeEntry, decode, encode);
    fields!(krescue::format::time_index::TimeEntry: timestamp, relative_offset);
    methods!(krescue::format::time_index::TimeEntry: encode_into);
    items!(krescue::format::transaction_record: transactional_id);
    items!(krescue::format::txn_index: AbortedTxn, ENTRY_LEN, VERSION, decode, encode);
    fields!(krescue::format::txn_index::AbortedTxn: version, producer_id, first_offset, last_offset,
        last_stable_offset);
    methods!(krescue::format::txn_index::AbortedTxn: version_before_4_4, encode_into);
    items!(krescue::format::zeros: are_zeros, len_before_zeros);
}

#[rustfmt::skip]
fn log() {
    items!(krescue::log: CutFound, CutSearch, DataRun, EpochStart, Feed, Finding, FindingCode, GapSearch, HeaderTimes,
        IndexFault, LeaderEpochs, Lookup, Marker, NextOffsetWalk, OffsetGap, OffsetIndexSearch, OffsetSearch, Piece,
        ProducerEvent, ProducerReplay, ProducerState, RebuiltIndex, Replayed, ScanStop, Searched, SegmentLimits,
        SegmentParser, SegmentScan, SegmentScanner, Severity, Split, SplitIndexing, SplitWalk, TailReport,
        TimeIndexSearch, TimeWalk, Usage, UsageByKind, UsageKind, WalkUntil, Walked, gap_suspects, txn_index_cut);
    fields!(krescue::log::CutFound: position, next_offset, first_cut, largest_timestamp, records_cut, end, fatal);
    methods!(krescue::log::CutSearch: new, finish);
    fields!(krescue::log::Finding: code, severity, file, position, offset, lost_bytes, lost_records, text, next);
    let _ = <krescue::log::Finding>::new(any(), any(), "");
    let _ = <krescue::log::Finding>::file(any(), "");
    let _ = <krescue::log::Finding>::next(any(), "");
    methods!(krescue::log::Finding: at, offset, loses);
    variants!(krescue::log::FindingCode: TornTail, ZeroTail, PreallocatedTail, CrcMismatch, LengthTooSmall,
        LengthPastEnd, ControlRecordInvalid, OffsetsGoBack, OffsetOverflow, SegmentDropped, LogStartBeyondEnd,
        EndBelowHighWatermark, IndexRebuilt, IndexCorrupt, IndexMissing, TimeIndexMissing, TxnIndexCorrupt,
        IndexOrphaned, SnapshotCorrupt, SnapshotRebuilt, LeaderEpochsChanged, CheckpointMalformed, PartitionMetadata,
        SwapIncomplete, Leftover, ForeignName, DuplicatePartition, Unreadable, Refused, DecisionRefused, DecisionTaken,
        ReleaseNotCompared, TopicConfigUnknown, UncleanStop, LogDir, Truncated, WholeBatchCut, NoEffect, LastInSyncCopy,
        OtherReplicas, ClusterNotAsked, LogStartMoves, NotMirrored, GroupsBelowStart, Volume, NoInodes, NoSpace,
        WrongOwner, OpenFilesLimit, MapCountLimit, HeapLimit, ControllerAway, NotAFile, MetaProperties,
        IdentityMismatch, NotMounted, ReadOnlyVolume, LockHeld, PortInUse, MetadataLog, StrayPartition, SegmentTooLarge,
        SegmentEmptied, CleanerGaveUp, SegmentMissing, NotLookedAt, HostAdvice, StopTooSlow, ControlledShutdown,
        BelowMinIsr, CrashCost, BootTime, FailedDisk, FutureTimestamp);
    variants!(krescue::log::Severity: Routine, Warning, Loss, Fatal);
    methods!(krescue::log::NextOffsetWalk: new, finish);
    variants!(krescue::log::WalkUntil: Found, End);
    fields!(krescue::log::Walked: next_offset, end, fatal);
    fields!(krescue::log::IndexFault: entry, text);
    methods!(krescue::log::OffsetIndexSearch: new, lookup, truncate_to);
    methods!(krescue::log::TimeIndexSearch: new, truncate_to, last, append, encode);
    let _ = <krescue::log::LeaderEpochs>::new(any::<Vec<krescue::log::EpochStart>>());
    methods!(krescue::log::LeaderEpochs: to_checkpoint, entries, is_written, latest, on_recovered_batch,
        truncate_from_end, truncate_from_start, end_offset, clear);
    fields!(krescue::log::GapSearch: gaps, unread);
    methods!(krescue::log::GapSearch: unread_words, findings, NEXT);
    fields!(krescue::log::OffsetGap: after, from, to);
    methods!(krescue::log::OffsetGap: offsets, next, finding, words);
    fields!(krescue::log::Lookup: offset, position);
    variants!(krescue::log::OffsetSearch: LastOffset, LastOffsetThenBase, BaseOffset);
    methods!(krescue::log::OffsetSearch: of);
    variants!(krescue::log::Feed: More { needed }, Done);
    fields!(krescue::log::SegmentLimits: index_interval_bytes, segment_index_bytes);
    trait_members!(krescue::log::SegmentParser: position, feed);
    fields!(krescue::log::DataRun: producer_id, producer_epoch, first_base_offset, transactional, last_sequence,
        last_offset, offset_delta, timestamp);
    fields!(krescue::log::EpochStart: epoch, start_offset);
    fields!(krescue::log::Marker: producer_id, producer_epoch, offset, aborts, coordinator_epoch, timestamp);
    variants!(krescue::log::ProducerEvent: Data { 0 }, Marker { 0 }, Emptied { 0 });
    methods!(krescue::log::ProducerEvent: producer_id);
    methods!(krescue::log::ProducerReplay: new, finish);
    fields!(krescue::log::Replayed: events, fatal);
    methods!(krescue::log::ProducerState: clear, load, snapshot, len, is_empty, first_unstable_offset,
        first_undecided_offset, apply, apply_group);
    variants!(krescue::log::RebuiltIndex: Bytes { 0 }, OnDisk { len }, Stored { len, sha256 });
    methods!(krescue::log::RebuiltIndex: len, is_empty);
    variants!(krescue::log::ScanStop: EndOfFile, Torn, LengthTooSmall { size }, BatchTooShort { size }, CrcMismatch {
        stored, computed }, ControlInvalid { cause }, OffsetOverflow { last_offset }, OffsetsGoBack { last_offset },
        Fatal { cause });
    variants!(krescue::log::Searched: Fully, GaveUp);
    fields!(krescue::log::SegmentScan: base_offset, file_len, valid_up_to, stop, next_offset, goes_back, batches,
        records, largest_timestamp, offset_index, time_index, index_fault, epochs, producers, producer_end, wrappers,
        tail);
    fields!(krescue::log::TailReport: bytes, all_zero, resync, good_batches, good_bytes, good_records, searched);
    methods!(krescue::log::TailReport: may_hold_good_batches, countable_records);
    methods!(krescue::log::SegmentScanner: new, check_index, finish);
    fields!(krescue::log::Piece: base_offset, start, len, offset_index, time_index);
    fields!(krescue::log::Split: pieces, fatal);
    variants!(krescue::log::SplitIndexing: Chunk, Batch);
    methods!(krescue::log::SplitIndexing: of);
    methods!(krescue::log::SplitWalk: new, finish);
    fields!(krescue::log::HeaderTimes: first_timestamp, largest_timestamp, next_offset, end);
    methods!(krescue::log::TimeWalk: new, first_batch, finish);
    fields!(krescue::log::Usage: files, len, allocated);
    methods!(krescue::log::Usage: add);
    let _ = <krescue::log::UsageByKind>::sum(any(), |_| any());
    methods!(krescue::log::UsageByKind: add, merge, of, kinds, kafka);
    variants!(krescue::log::UsageKind: Topics, Internal, Metadata, DeleteDirs, StrayDirs, FutureDirs, DeletedFiles,
        CleanedFiles, SwapFiles, OrphanIndexes, IndexCache, Own, Foreign);
    methods!(krescue::log::UsageKind: ALL, of_dir, of_file, is_leftover, word);
}

#[rustfmt::skip]
fn mirror() {
    items!(krescue::mirror: AclFact, Acls, ByGroup, ByPartition, CannotTranslate, CheckpointFact, ClusterFacts,
        ClusterMetadata, CommitFact, CommittedRecords, ConfigOrigin, ConfigValue, Content, CopiedTo, CopyFact, CopyLook,
        CopyProducer, ExcessFact, FACTS_SCHEMA, FactFinding, FactSource, Facts, FailoverPosition, Flow, FlowName,
        FlowState, FlowStatus, Folded, GROUPS_TOPIC, GroupFacts, HEARTBEATS, Headroom, HeartbeatFact, HiddenMirror,
        HiddenWhy, InternalRecord, InternalTopic, Lint, LintReport, LintSeverity, LiveFacts, LogFacts, MirrorProperties,
        MirrorProperty, MissingPartition, NameFilter, NamePattern, PartitionLag, PartitionSyncs, PatternError,
        PolicyClass, PositionFact, PositionNote, PositionSource, ProducerFact, PromoteStep, ReplicationPolicy,
        RetainedBy, SecondLook, SilentLint, StatusFact, SyncEvent, SyncEventKind, SyncPair, SyncStore, SyncsFacts,
        SyncsLocation, Taken, Thinning, TopicMetadata, TopicVerdict, TransactionalIds, Translated, Translation,
        UncopiedFact, UnlikeFact, VersionSource, Why, client_properties, copied_to, copy_looks, default_topics_exclude,
        failover_positions, flow_keys, flow_status, flows_of_connectors, flows_of_file, hidden_mirrors,
        is_consumer_group, known_checkpoint, known_flows, lint, may_be_mirrored, partition_lag, partition_syncs,
        promote_steps, reaches_every_flow, read_again, second_look, shows_a_mirror, split_list, tells_what_is_copied,
        translate, translations, unread_syncs, version_of);
    methods!(krescue::mirror::CommittedRecords: on_disk, of_broker, is_to_abort, reaches, log_end_offset,
        newest_timestamp, dropped, push);
    fields!(krescue::mirror::CheckpointFact: upstream, downstream, highest_upstream, timestamp);
    fields!(krescue::mirror::CommitFact: offset, leader_epoch, metadata, timestamp, record_offset);
    fields!(krescue::mirror::Content: folded, records, undecodable, first_error, newest_timestamp);
    methods!(krescue::mirror::Content: new, push);
    variants!(krescue::mirror::Folded: OffsetSyncs { 0 }, Checkpoints { 0 }, Heartbeats { 0 }, Positions { 0 }, Configs
        { 0 }, Statuses { 0 }, Groups { 0 });
    fields!(krescue::mirror::GroupFacts: protocol_type, members, state, state_timestamp, commits);
    methods!(krescue::mirror::GroupFacts: is_active);
    fields!(krescue::mirror::HeartbeatFact: source, target, timestamp);
    fields!(krescue::mirror::InternalRecord<'_>: offset, timestamp, key, value);
    variants!(krescue::mirror::InternalTopic: OffsetSyncs, Checkpoints, Heartbeats, Positions, Configs, Statuses,
        Groups);
    methods!(krescue::mirror::InternalTopic: of);
    fields!(krescue::mirror::PositionFact: connector, offset, timestamp);
    fields!(krescue::mirror::StatusFact: connector, task, state, cause, worker_id, version, timestamp);
    fields!(krescue::mirror::CopiedTo: mirror, partitions, last_sync);
    methods!(krescue::mirror::CopiedTo: copied);
    fields!(krescue::mirror::CopyFact: from, producers, codecs, excesses, unlike);
    fields!(krescue::mirror::CopyLook: source, target, excesses, comparable);
    fields!(krescue::mirror::CopyProducer: first_offset, last_offset, last_timestamp);
    fields!(krescue::mirror::ExcessFact: markers, copied_again);
    fields!(krescue::mirror::TransactionalIds: by_producer, complete);
    fields!(krescue::mirror::UnlikeFact: compared, unlike, first);
    fields!(krescue::mirror::AclFact: topic, prefixed, principal, operation, allows);
    variants!(krescue::mirror::Acls: NoAuthorizer, Rules { 0 });
    fields!(krescue::mirror::ClusterFacts: cluster_id, sources, metadata, logs, live, live_groups, uncopied, copies,
        transactional_ids, findings);
    let _ = <krescue::mirror::ClusterFacts>::statuses(any(), |_| any());
    methods!(krescue::mirror::ClusterFacts: put, log, topics, partitions, topic, topic_config, topic_setting, content,
        offset_syncs, checkpoints, heartbeats, position, connectors, groups, own_alias, missing);
    fields!(krescue::mirror::ClusterMetadata: timestamp, brokers, hosts, topics);
    fields!(krescue::mirror::FactFinding: place, text);
    fields!(krescue::mirror::FactSource: host, places, node_id, read_at, live);
    fields!(krescue::mirror::Facts: properties, clusters, unreached);
    methods!(krescue::mirror::Facts: merge, merge_cluster);
    fields!(krescue::mirror::LiveFacts: auto_create, acls, offsets_retention_ms, producers);
    fields!(krescue::mirror::LogFacts: host, dir, leader_epoch, log_start_offset, log_end_offset, newest_timestamp,
        content);
    fields!(krescue::mirror::MissingPartition: topic, partition, brokers);
    fields!(krescue::mirror::ProducerFact: producer_id, last_timestamp);
    fields!(krescue::mirror::TopicMetadata: replicas, directories, configs, in_force);
    fields!(krescue::mirror::UncopiedFact: offset, timestamp, bytes_behind);
    fields!(krescue::mirror::FailoverPosition: group, topic, remote_topic, partition, upstream, committed_at,
        target_commit, checkpoint, position, source, read_again, notes);
    methods!(krescue::mirror::FailoverPosition: can_be_set);
    variants!(krescue::mirror::PositionNote: Active, Rewound, TargetAhead, BeyondEnd, BeforeStart, TargetReset,
        FilterUnknown);
    variants!(krescue::mirror::PositionSource: TargetCommit, Checkpoint, Translation, AllSyncs);
    fields!(krescue::mirror::NameFilter: include, exclude);
    methods!(krescue::mirror::NameFilter: parse, takes, error);
    methods!(krescue::mirror::NamePattern: parse, matches, item_that_matches, items);
    fields!(krescue::mirror::PatternError: pattern, detail);
    variants!(krescue::mirror::Taken: Yes, NotIncluded, Excluded { item }, Unknown);
    methods!(krescue::mirror::Taken: known);
    variants!(krescue::mirror::ConfigOrigin: File { 0 }, Connectors { topic }, Defaults);
    fields!(krescue::mirror::Flow: name, state, origin, version, config, topics, groups, policy, syncs_location);
    methods!(krescue::mirror::Flow: new, value, bool, number, filter_topic, filter_group, topic, remote_topic,
        checkpoint_topic_name, offset_syncs_topic, checkpoints_topic);
    fields!(krescue::mirror::FlowName: source, target);
    let _ = <krescue::mirror::FlowName>::new("", "");
    methods!(krescue::mirror::FlowName: parse);
    variants!(krescue::mirror::FlowState: Active, HeartbeatOnly, Off, Invalid);
    variants!(krescue::mirror::SyncsLocation: Source, Target);
    variants!(krescue::mirror::TopicVerdict: Copied, Heartbeats, Internal, Cycle, NotIncluded, Excluded { item },
        Unknown);
    methods!(krescue::mirror::TopicVerdict: is_copied);
    fields!(krescue::mirror::Headroom: by_time, bytes, by_size, by_default);
    methods!(krescue::mirror::Headroom: is_assumed, first);
    variants!(krescue::mirror::RetainedBy: Time, Size);
    methods!(krescue::mirror::RetainedBy: word);
    fields!(krescue::mirror::HiddenMirror: mirror, why);
    methods!(krescue::mirror::HiddenMirror: may_copy);
    variants!(krescue::mirror::HiddenWhy: SyncsOnTarget, HeartbeatsOnly, ConfigsUnknown { 0 });
    variants!(krescue::mirror::VersionSource: Given, Status, StatusWithout, Assumed);
    fields!(krescue::mirror::FlowStatus: topics, partitions, last_sync, last_checkpoint, heartbeat, worker_heartbeat,
        tasks, hops, workers);
    methods!(krescue::mirror::FlowStatus: behind, copied_topics, task_state);
    fields!(krescue::mirror::PartitionLag: topic, partition, remote_topic, source, target, position, last_sync, copied,
        behind, behind_at_most, headroom, retention, newest_copied, newest_written);
    fields!(krescue::mirror::Lint: code, flow, place, text, next);
    methods!(krescue::mirror::Lint: severity);
    fields!(krescue::mirror::LintReport: lints, silent);
    variants!(krescue::mirror::LintSeverity: Error, Warning, Info);
    fields!(krescue::mirror::SilentLint: code, missing);
    variants!(krescue::mirror::PolicyClass: Default, Identity { source }, Other { 0 });
    fields!(krescue::mirror::ReplicationPolicy: class, separator, internal_separator, version);
    methods!(krescue::mirror::ReplicationPolicy: default_of, remote_topic, source, upstream, original, is_cycle,
        is_internal, is_heartbeats, is_checkpoints, offset_syncs_topic, checkpoints_topic, checkpoint_topic_name, hops);
    fields!(krescue::mirror::PromoteStep: title, why, facts, lines);
    fields!(krescue::mirror::ConfigValue: value, line);
    fields!(krescue::mirror::MirrorProperties: file, properties);
    let _ = <krescue::mirror::MirrorProperties>::new("", any(), any());
    methods!(krescue::mirror::MirrorProperties: get, aliases, bootstrap, connector_config, below, is_loosely_true);
    fields!(krescue::mirror::MirrorProperty: key, value, line, earlier_lines, lost_backslash);
    fields!(krescue::mirror::SecondLook: uncopied, copies);
    fields!(krescue::mirror::SyncPair: upstream, downstream);
    methods!(krescue::mirror::SyncPair: new);
    methods!(krescue::mirror::SyncStore: new, push, translate, pairs);
    variants!(krescue::mirror::Thinning: Latest, Neighbour, Cursor);
    methods!(krescue::mirror::Thinning: of);
    variants!(krescue::mirror::Translated: NoSync, TooOld { oldest }, At { downstream, pair });
    methods!(krescue::mirror::Translated: downstream);
    fields!(krescue::mirror::PartitionSyncs: store, history, last, last_timestamp, events);
    methods!(krescue::mirror::PartitionSyncs: last_reset, best_pair, pair_before_downstream);
    fields!(krescue::mirror::SyncEvent: kind, before, after, offset, timestamp);
    variants!(krescue::mirror::SyncEventKind: UpstreamRewind, DownstreamReset, Gap, Excess);
    fields!(krescue::mirror::SyncsFacts: thinning, partitions);
    methods!(krescue::mirror::SyncsFacts: new, push, get, newest);
    variants!(krescue::mirror::CannotTranslate: NoCluster { 0 }, NoGroups { 0 }, Filter { 0 });
    fields!(krescue::mirror::Translation: group, topic, partition, remote_topic, upstream, committed_at, translated,
        checkpoint, downstream, why, read_again);
    variants!(krescue::mirror::Why: Exact, BehindSync { 0 }, CheckpointStays, TooOld, NoSync, SyncsUnknown, NotEmitted,
        TakenOver);
}

#[rustfmt::skip]
fn observe() {
    items!(krescue::observe: AgentKind, Attempt, BootMeter, BootMetrics, BootProgress, BootReport, BootSigns,
        BootSource, BootSources, BootWatch, BrokerProcess, BrokerSearch, BrokerUnit, CatchUp, Cgroup, DeviceErrors,
        DirReport, FirstPass, Heap, History, JarVersion, KernelKill, LoadedDir, LogBytes, LookDistance, MetricsAgent,
        MetricsAnswer, MetricsPoll, NamedMount, Origin, ProcessConfig, ProcessLife, Reads, RecoveryThreads, SETTLE,
        SegmentBytes, SegmentsLeft, SignSources, SourceReport, Span, Supervision, ThreadReads, ToldBy, USUAL_CONFIGS,
        UnitLimits, UnitSetting, WorkReport, agents_of_process, cluster, find_brokers, find_units, heap_of, is_broker,
        is_listening, kernel_io_errors, listening_here, log_file_of, max_map_count, mirror, mount_error, named_mounts,
        open_files_of, open_under, reads_per_byte, seconds_of, server_log, supervision_of, unit_setting, usual_configs,
        version_of_class_path, version_of_jar_dir, version_of_jar_name);
    fields!(krescue::observe::Attempt: began, lasted_ms, logs, end);
    methods!(krescue::observe::Attempt: was_killed, share);
    methods!(krescue::observe::BootMeter: new, measure, progress, dir);
    fields!(krescue::observe::BootProgress: bytes_done, bytes_total, bytes_per_s, left, on_processor);
    fields!(krescue::observe::BootReport: at, phase, dirs, works, finished, segments_done, progress, bytes_by, began,
        history, troubles, refused, catch_up, first_pass, sources, end, kernel_kill);
    methods!(krescue::observe::BootReport: logs, absorb, slowest);
    methods!(krescue::observe::BootSigns: new);
    variants!(krescue::observe::BootSource: Threads, Log, Metrics, Files);
    methods!(krescue::observe::BootSource: name);
    fields!(krescue::observe::BootSources: process, told_by, logs, origin, metrics);
    methods!(krescue::observe::BootWatch: new, take_logs, boots, has_process, lives, is_ours, is_foreign, may_tell_more,
        give_up, is_by_file_alone, no_log, boot, look);
    fields!(krescue::observe::CatchUp: fenced, partitions, not_in_sync, first, as_of);
    methods!(krescue::observe::CatchUp: is_behind);
    fields!(krescue::observe::FirstPass: segments, bytes, topics);
    fields!(krescue::observe::History: failed, supervision);
    methods!(krescue::observe::History: of_unit);
    fields!(krescue::observe::LoadedDir: path, here, is_clean, logs);
    fields!(krescue::observe::LogBytes: dir, name, segments, reads_per_byte);
    methods!(krescue::observe::LogBytes: bytes, work, silent, before, segment);
    methods!(krescue::observe::LookDistance: keep);
    variants!(krescue::observe::Origin: Own, Perhaps);
    fields!(krescue::observe::ProcessLife: pid);
    methods!(krescue::observe::ProcessLife: of, began_ms, began_s, goes_on);
    fields!(krescue::observe::Reads: before, after);
    methods!(krescue::observe::RecoveryThreads: look, mark, alive, reads);
    fields!(krescue::observe::SegmentBytes: base_offset, bytes, passes);
    fields!(krescue::observe::SignSources: life, dirs, ports, no_log);
    fields!(krescue::observe::SourceReport: source, at, trouble, turned);
    fields!(krescue::observe::Span: least_ms, likely_ms, most_ms);
    fields!(krescue::observe::ThreadReads: bytes, cpu_ms, waited_ms);
    variants!(krescue::observe::ToldBy: Log { 0 }, Signs { 0 });
    fields!(krescue::observe::WorkReport: dir, thread, name, base_offset, segments_done, segments, bytes_done,
        bytes_total);
    fields!(krescue::observe::Heap: bytes, source);
    methods!(krescue::observe::Heap: of_session);
    fields!(krescue::observe::NamedMount: mount_point, source, told_by);
    fields!(krescue::observe::JarVersion: version, jar, vendor);
    fields!(krescue::observe::DeviceErrors: count, last);
    variants!(krescue::observe::AgentKind: JmxExporter, Jolokia);
    fields!(krescue::observe::BootMetrics: logs_left, segments_left);
    fields!(krescue::observe::MetricsAgent: kind, host, port, path);
    methods!(krescue::observe::MetricsAgent: parse_url);
    fields!(krescue::observe::MetricsAnswer: number, said);
    methods!(krescue::observe::MetricsPoll: start, answer);
    fields!(krescue::observe::SegmentsLeft: dir, thread, segments);
    fields!(krescue::observe::BrokerProcess: pid, uid, config, cwd, overrides, version, unit);
    fields!(krescue::observe::BrokerSearch: brokers, hidden);
    variants!(krescue::observe::ProcessConfig: Path { 0 }, UnknownDir { named }, Elsewhere { inside }, Unnamed);
    fields!(krescue::observe::Cgroup: path, memory_max, memory_now, oom_kills);
    fields!(krescue::observe::KernelKill: pid, at_s, by_cgroup);
    fields!(krescue::observe::Supervision: unit, cgroup, in_pod, kills, unseen);
    fields!(krescue::observe::UnitLimits: name, kind, start_ms, stop_ms, life_ms, restarts, burst, burst_ms);
    methods!(krescue::observe::UnitLimits: deadline);
    fields!(krescue::observe::BrokerUnit: name, file, config, overrides, cwd, version, server_log);
    fields!(krescue::observe::UnitSetting: value, file, line);
    methods!(krescue::observe::UnitSetting: source);
    items!(krescue::observe::cluster: BrokerSample, BrokerVolume, CATCH_UP_PAUSE, Cause, ClusterSample, Configs,
        DirState, InSyncIn, LOOK_LIMIT, MoveMeter, Quorum, QuorumReplica, ReplicaMeter, ReplicaRow, ReplicaSample,
        Throttle, look_at_cluster, read_configs);
    methods!(krescue::observe::cluster::MoveMeter: note, moved_in);
    methods!(krescue::observe::cluster::ReplicaMeter: new, take);
    variants!(krescue::observe::cluster::Cause: BrokerGone, NoAnswer { failure }, DirOffline { dir }, LeaderSilent,
        NoLeader, UncleanElection, Throttled { rate }, SlowerThanLeader { takes, appends }, StandsStill { seconds },
        AheadOfLeader { records }, NotTakenIn { seconds }, Refused { error });
    variants!(krescue::observe::cluster::InSyncIn: Now, Seconds { 0 }, Never, Unknown);
    fields!(krescue::observe::cluster::ReplicaRow: partition, broker, leader, leader_epoch, replicas, isr, eligible,
        min_isr, offline, log_end, log_end_at, log_start, bytes, dir, moving, moved_in_s, lag_records, lag_records_most,
        lag_bytes, lag_bytes_exact, lag_ms, lag_ms_exact, records_per_s, bytes_per_s, leader_records_per_s, in_sync_in,
        causes);
    methods!(krescue::observe::cluster::ReplicaRow: is_leader, is_in_sync, catches_up, is_eligible, is_under_min_isr,
        is_only_in_sync, needs_attention);
    fields!(krescue::observe::cluster::BrokerSample: log_dirs, failure);
    fields!(krescue::observe::cluster::ClusterSample: at, took_ms, requests, metadata, brokers, replicas,
        high_watermarks, configs);
    methods!(krescue::observe::cluster::ClusterSample: new);
    fields!(krescue::observe::cluster::Configs: at, min_isr, unclean, throttled, throttles);
    fields!(krescue::observe::cluster::ReplicaSample: log_end, log_end_after, log_start, bytes, dir, moving, error);
    fields!(krescue::observe::cluster::Throttle: leader, follower);
    fields!(krescue::observe::cluster::BrokerVolume: broker, dir, state, total, free, used_percent, kafka, replicas,
        moving_here);
    let _ = <krescue::observe::cluster::BrokerVolume>::worst_first(std::iter::empty());
    methods!(krescue::observe::cluster::BrokerVolume: needs_attention);
    variants!(krescue::observe::cluster::DirState: Online, Offline);
    items!(krescue::observe::mirror: LiveRequest, look_again, read_copied, read_live_facts);
    fields!(krescue::observe::mirror::LiveRequest<'_>: address, now, thinning);
    items!(krescue::observe::server_log: Boot, BootDir, BootEnd, BootEvent, BootLog, BootPhase, BootTrouble, Boots,
        CleanerLog, DirFailure, DoneLog, GivenUp, Level, LineTime, LoadedLog, LogLine, LogReader, LogSource,
        RemovedSegment, Tail, TimedEvent, cause, dir_failures);
    fields!(krescue::observe::server_log::Boot: began, last, phase, dirs, working, finished, segments_done, incarnation,
        refused, troubles, loaded_in_ms, version, end);
    methods!(krescue::observe::server_log::Boot: logs, losses);
    fields!(krescue::observe::server_log::BootDir: path, unclean, logs, done, failed, offline);
    variants!(krescue::observe::server_log::BootEnd: Up, Died { cause }, Stopped { signal }, Killed);
    fields!(krescue::observe::server_log::BootLog: dir, base_offset, segments_done, segments, since, lane);
    variants!(krescue::observe::server_log::BootPhase: Starting, Loading, CatchingUp, Opening, Ended);
    methods!(krescue::observe::server_log::Boots: take, last, all);
    fields!(krescue::observe::server_log::DoneLog: dir, name, partition, lane, took_ms);
    fields!(krescue::observe::server_log::CleanerLog: given_up, died);
    methods!(krescue::observe::server_log::CleanerLog: read);
    fields!(krescue::observe::server_log::GivenUp: partition, at, cause);
    fields!(krescue::observe::server_log::DirFailure: dir, at, cause);
    variants!(krescue::observe::server_log::BootEvent: ProcessStarted, LoadingLogs, DirUnclean { dir, logs }, DirClean {
        dir, logs }, DirEmpty { dir }, SegmentBegun { log, dir, base_offset, of }, SnapshotWritten { log, offset },
        LogLoaded { log, dir, done, total }, LogDone { dir, name, done, total }, LogFailed { path, dir, done, total },
        LogsLoaded { logs, took_ms }, Cut { log, dir, base_offset, offset }, InvalidMessages { file, position },
        EmptyTried { log, dir, base_offset }, Emptied { log, dir, base_offset }, SegmentsDeleted { log, dir, segments },
        AllDeleted { log, dir, log_end_offset, log_start_offset }, Stray { from, to }, DirOffline { dir },
        RecreatedEmpty { log }, CleanerDead, MetadataNotApplied { what }, Registering { 0 }, RegistrationRefused { error
        }, Unfenced, Version { 0 }, Started, Signal { 0 }, Fatal { 0 }, Error { 0 }, Cause { 0 });
    methods!(krescue::observe::server_log::BootEvent: parse);
    variants!(krescue::observe::server_log::Level: Trace, Debug, Info, Warn, Error, Fatal);
    fields!(krescue::observe::server_log::LineTime: 0);
    methods!(krescue::observe::server_log::LineTime: parse, zone_of);
    fields!(krescue::observe::server_log::LogLine<'_>: time, level, message, logger);
    methods!(krescue::observe::server_log::LogLine<'_>: parse);
    fields!(krescue::observe::server_log::LoadedLog: path, partition, segments, log_end_offset, took_ms);
    fields!(krescue::observe::server_log::RemovedSegment: base_offset, bytes);
    let _ = <krescue::observe::server_log::LogReader>::feed(any(), any(), |_| any());
    let _ = <krescue::observe::server_log::LogReader>::finish(any(), |_| any());
    methods!(krescue::observe::server_log::LogReader: new, lines, cut_lines, last_time, is_foreign);
    fields!(krescue::observe::server_log::TimedEvent: time, event);
    methods!(krescue::observe::server_log::LogSource: file, input, is_silent, is_foreign, skipped, cut_lines, turned,
        is_gone, quiet_ms, last_time, zone_ms, is_over, is_file, take, finish);
    methods!(krescue::observe::server_log::Tail: open, unread, skipped, turned, is_gone, read, written_at);
    fields!(krescue::observe::server_log::BootTrouble: time, event, cause, cut_bytes);
    methods!(krescue::observe::server_log::BootTrouble: is_loss);
}

#[rustfmt::skip]
fn plan() {
    items!(krescue::plan: Ask, AskReason, Behind, BootPlace, BrokerFreed, CORDONED_LOG_DIRS, Cap, CheckpointEntry,
        Class, Content, CutCause, DirEntry, DirUndo, DownHost, EntryKind, EvidenceSource, FileOwner, FileStamp,
        FollowerLog, FreedSoFar, GroupBelow, GroupPosition, GroupPositions, HandOver, HeldEnd, HostVote, KeptCommit,
        KeptFile, KeyChange, LeaderAnswer, LeaderLog, LiveAct, LiveLoss, LiveMirrors, LivePlan, LiveWish, LogConfig,
        LogDirPlan, LoweredCheckpoints, Mend, MirrorBelow, MovedCheckpoints, NewestLog, OnLoss, PartitionPlan, PlanAct,
        Policy, Quarantine, QuorumOutlook, RecordsTo, RecoveryInputs, RecoveryPlan, ReplicaEvidence, ReplicaSize, Rule,
        SegmentSummary, Step, StepAction, StopState, Truncation, TruncationForecast, TruncationSearch, TruncationTarget,
        UNTOLD_LIMIT_MS, Verdict, WholeCluster, Wish, cleanup, freed_by_broker, parse_rate, parse_size,
        parse_topic_setting, plan_cold_start, preflight, recovery, relocation, retention, size_text, verify_segments,
        volumes);
    fields!(krescue::plan::Content: len, sha256, bytes);
    methods!(krescue::plan::Content: new);
    variants!(krescue::plan::CutCause: Diverged, LeaderEndsBefore, LeaderStartsBehind, HighWatermark);
    fields!(krescue::plan::FollowerLog: log_start, log_end, epochs, high_watermark);
    fields!(krescue::plan::LeaderAnswer: epoch, end);
    fields!(krescue::plan::LeaderLog: log_start, log_end);
    fields!(krescue::plan::TruncationForecast: log_end, cut_to, records, acknowledged, epoch, cause);
    methods!(krescue::plan::TruncationSearch: new, question, answer, forecast);
    variants!(krescue::plan::HandOver: None, Verify, Clean);
    fields!(krescue::plan::LogConfig: index_interval_bytes, segment_index_bytes, segment_bytes, preallocate, compact);
    methods!(krescue::plan::LogConfig: is_compact, limits);
    variants!(krescue::plan::OnLoss: Ask, LikeKafka, CutHere, Leave, SetAside);
    fields!(krescue::plan::RecoveryInputs: topic_partition, version, now, producer_id_expiration_ms, stop,
        recovery_point, log_start_offset, high_watermark, config, on_loss, hand_over, checkpoint_io_error, truncation,
        replicas, quarantine);
    methods!(krescue::plan::RecoveryInputs: is_clean, recovery_point_or_zero, log_start_or_zero);
    fields!(krescue::plan::DirUndo: checkpoints, marker, late, mends);
    fields!(krescue::plan::FileOwner: uid, gid, mode, attributes);
    fields!(krescue::plan::KeptFile: path, len, hole, sha256, mtime_ns, owner);
    fields!(krescue::plan::GroupBelow: group, partition, committed);
    fields!(krescue::plan::KeyChange: key, value, before, in_force);
    variants!(krescue::plan::LiveAct: TopicConfigs { topic, changes }, DeleteRecords { partition, before, log_start,
        found_by }, MoveReplica { partition, broker, from, to }, ProducerQuota { client_id, bytes_per_s, before },
        Cordon { broker, dir, on, value, before }, GroupPositions { 0 });
    fields!(krescue::plan::LiveLoss: bytes, records);
    fields!(krescue::plan::LivePlan: schema, cluster_id, topic_id, made_anew, act, restores, loss, groups,
        groups_unasked, notes, mirrors);
    methods!(krescue::plan::LivePlan: hash, class, loses_nothing, topic, object, can_be_restored, inverse, sentence,
        kafka_line, frees);
    fields!(krescue::plan::BrokerFreed: broker, before, now, records);
    methods!(krescue::plan::BrokerFreed: freed);
    fields!(krescue::plan::FreedSoFar: since, at, every_ms, delay_ms, promised, brokers);
    methods!(krescue::plan::FreedSoFar: due, is_all_freed, is_over);
    fields!(krescue::plan::ReplicaSize: broker, partition, bytes, log_start);
    fields!(krescue::plan::GroupPosition: group, partition, to, before);
    fields!(krescue::plan::GroupPositions: flow, target, changes);
    methods!(krescue::plan::GroupPositions: groups, overwrites, inverse, sentence);
    fields!(krescue::plan::KeptCommit: offset, leader_epoch, metadata);
    fields!(krescue::plan::LiveMirrors: below, unread);
    methods!(krescue::plan::LiveMirrors: is_empty);
    fields!(krescue::plan::MirrorBelow: mirror, partition, copied, uncopied, last_sync);
    variants!(krescue::plan::Cap: Rate { 0 }, None, Restore);
    variants!(krescue::plan::LiveWish: Configs { topic, set, reset }, Restore { topic }, DeleteRecords { partition, to
        }, Move { partition, broker, to }, Quota { client_id, cap }, Cordon { broker, dir, on });
    methods!(krescue::plan::LiveWish: is_met_by, words);
    variants!(krescue::plan::RecordsTo: Offset { 0 }, Time { 0 }, Free { 0 });
    variants!(krescue::plan::Mend: Write { file, text, replaces, reason }, SetOwner { file, from, to, reason },
        RemoveDir { name, owner, reason }, CreateDir { name, owner }, RenameDir { name, to, reason });
    methods!(krescue::plan::Mend: name, reason, backwards);
    fields!(krescue::plan::Policy: broken, read_only, no_yes_to_all, no_like_kafka, no_classes, state_dir, quarantine);
    methods!(krescue::plan::Policy: forbids_acting, forbids_yes_to_all, forbids_like_kafka, forbids);
    fields!(krescue::plan::Rule<i64>: value, place);
    fields!(krescue::plan::Wish<'_>: plan, yes_to_all, state_dir);
    fields!(krescue::plan::CheckpointEntry: topic_partition, offset);
    fields!(krescue::plan::FileStamp: name, inode, len, mtime_ns);
    fields!(krescue::plan::LogDirPlan: path, stop, hand_over, recovery_points, lowered, log_starts, arrival, departure,
        removes_marker, findings, partitions, stamps, mends, undo);
    fields!(krescue::plan::LoweredCheckpoints: recovery_points, high_watermarks, cleaner_offsets);
    fields!(krescue::plan::MovedCheckpoints: recovery_points, log_starts, high_watermarks, cleaner_offsets);
    fields!(krescue::plan::PartitionPlan: dir_name, topic_partition, verdict, findings, steps, segments,
        log_start_offset, log_end_offset, recovery_point, high_watermark, config, scan_bytes, stamps);
    methods!(krescue::plan::PartitionPlan: of);
    variants!(krescue::plan::PlanAct: Recover, Truncate, CleanUp, Mend, Move);
    fields!(krescue::plan::RecoveryPlan: schema, act, kafka_version, version_source, now, hand_over, quarantine, undoes,
        beside_broker, log_dirs);
    methods!(krescue::plan::RecoveryPlan: partitions, class);
    fields!(krescue::plan::SegmentSummary: base_offset, next_offset, bytes, valid_bytes, batches, records,
        largest_timestamp, scanned);
    variants!(krescue::plan::StopState: Clean, Unclean);
    variants!(krescue::plan::EvidenceSource: Disk, Cluster);
    fields!(krescue::plan::ReplicaEvidence: broker, isr, leader, as_of, source, ends);
    methods!(krescue::plan::ReplicaEvidence: others, source, others_in_words, forbids_set_aside, elsewhere, finding);
    variants!(krescue::plan::Quarantine: Regenerable, Keep);
    fields!(krescue::plan::Step: file, action, quarantine, after_sync, reason);
    methods!(krescue::plan::Step: removed_bytes);
    variants!(krescue::plan::StepAction: Remove { len }, SetLen { from, to }, Write { content, replaces }, CopyPart {
        source, start, len, replaces }, Allocate { len, replaces }, RemoveDir, Rename { to }, Restore { kept, replaces
        }, Append { from, to, kept }, CopyOut { to, len, allocated }, MoveDir { from, to }, SetOwner { from, to });
    fields!(krescue::plan::Truncation: asked, offset, end_before, active_base, active_base_before, lost_bytes,
        lost_records, lost_segments);
    variants!(krescue::plan::TruncationTarget: Offset { 0 }, HighWatermark, LastStable, Epoch { 0 });
    methods!(krescue::plan::TruncationTarget: words, is_mark);
    fields!(krescue::plan::Ask: reason, lost_bytes, lost_records, lost_segments, accepted, decided, replicas,
        no_set_aside);
    methods!(krescue::plan::Ask: can_cut_here, can_leave);
    variants!(krescue::plan::AskReason: BatchesBehindCut, LaterSegments, SegmentEmptied, LogStartBeyondEnd,
        SwapIncomplete, SegmentReplaced, NotLoaded);
    variants!(krescue::plan::Class: A, B, C);
    variants!(krescue::plan::Verdict: Nothing, Recover, Mend, TakeBack, Ask { 0 }, Truncate { 0 }, Delete { 0 }, Move {
        0 }, Refused { cause }, Unreadable { cause }, Skipped { why });
    methods!(krescue::plan::Verdict: is_applied, is_left, reaches_end);
    fields!(krescue::plan::DirEntry: kind, stamp);
    variants!(krescue::plan::EntryKind: File, Dir, Other);
    fields!(krescue::plan::Behind: broker, leader_epoch, log_end_offset, records, may_lead);
    fields!(krescue::plan::BootPlace: broker, host, is_voter, newest_of, behind_in, endangers);
    fields!(krescue::plan::DownHost: host, node_id, ends, vote);
    fields!(krescue::plan::HeldEnd: topic, partition, dir, leader_epoch, log_end_offset, recovered_first, isr);
    fields!(krescue::plan::HostVote: voters, voters_source, quorum_epoch, log_epoch, log_end_offset);
    fields!(krescue::plan::NewestLog: topic, partition, leader_epoch, log_end_offset, newest_on, behind, not_told);
    fields!(krescue::plan::QuorumOutlook: voters, voters_source, present, needed, can_form, newest_epoch, newest_end);
    fields!(krescue::plan::WholeCluster: partitions, quorum, order);
    items!(krescue::plan::cleanup: CleanupChoice, CleanupPlan, CleanupWish, Deletion, DeletionCost, FreeableLog,
        FreeableSegment, GroupCommits, Leftover, LeftoverProof, MirrorCopy, OtherWay, PartitionBytes, Room, WayAct,
        freeable, groups_in_words, move_ways, past_retention, plan_cleanup, shorten_ways);
    variants!(krescue::plan::cleanup::CleanupChoice: Leftover { 0 }, Segments { log, count, cost, freed });
    fields!(krescue::plan::cleanup::CleanupPlan: choices, freed, missing);
    methods!(krescue::plan::cleanup::CleanupPlan: segments);
    fields!(krescue::plan::cleanup::Deletion: cost, freed, lost_bytes, lost_offsets, deleted_segments, log_start_before,
        removes_dir, groups);
    variants!(krescue::plan::cleanup::DeletionCost: Leftover { 0 }, Stray, PastRetention, Records);
    methods!(krescue::plan::cleanup::DeletionCost: class, words);
    fields!(krescue::plan::cleanup::GroupCommits: committed, read, partitions, unread, is_unasked);
    methods!(krescue::plan::cleanup::GroupCommits: below, unasked, gaps);
    variants!(krescue::plan::cleanup::CleanupWish: Leftovers, Strays, PastRetention, Free { 0 });
    fields!(krescue::plan::cleanup::FreeableLog: log_dir, dir_name, topic_partition, log_start_offset, log_end_offset,
        segments, mirrors, unknown_mirrors, presumed_past);
    methods!(krescue::plan::cleanup::FreeableLog: doubt_verdicts, mirrored_by);
    fields!(krescue::plan::cleanup::FreeableSegment: base_offset, next_offset, bytes, freed, largest_timestamp,
        past_retention);
    fields!(krescue::plan::cleanup::Leftover: log_dir, dir_name, files, kind, removes_dir, allocated, log_bytes, proof);
    variants!(krescue::plan::cleanup::LeftoverProof: Proved, Missing { 0 });
    fields!(krescue::plan::cleanup::MirrorCopy: mirror, copied, last_sync);
    methods!(krescue::plan::cleanup::MirrorCopy: uncopied);
    fields!(krescue::plan::cleanup::OtherWay: class, freed, act);
    fields!(krescue::plan::cleanup::PartitionBytes: partition, allocated);
    fields!(krescue::plan::cleanup::Room: dir, bytes);
    variants!(krescue::plan::cleanup::WayAct: Shorten { topic, limits }, Move { partition, to });
    items!(krescue::plan::preflight: ASSUMED, Access, AtBoot, BootFacts, BootRates, BootTime, BootUser, CheckpointFacts,
        ConfigFacts, ControllerFacts, DirReads, DirState, EntryFacts, ExpectedMount, Fix, FixInputs, Grace, HostFacts,
        Limit, LockFacts, LogDirFacts, MetadataKept, PartitionFacts, PortFacts, Problem, RULES, Rule, SegmentFacts,
        SmallFile, StopFacts, VolumeFacts, VolumeKept, boot_time, check_boot, check_failed, check_stop, crash_cost,
        dir_reads, failed_verdict, needs_log_epochs, plan_fixes, stop_seconds, stop_verdict);
    fields!(krescue::plan::preflight::BootRates: thread, disk, per_log);
    fields!(krescue::plan::preflight::BootTime: threads, seconds, slowest);
    fields!(krescue::plan::preflight::DirReads: dir, logs, count);
    fields!(krescue::plan::preflight::Access: uid, gid, mode);
    fields!(krescue::plan::preflight::BootFacts: version, now, config, user, dirs, host, image);
    methods!(krescue::plan::preflight::BootFacts: empties_on_io_error, ends_with);
    fields!(krescue::plan::preflight::BootUser: uid, gids, name, source);
    methods!(krescue::plan::preflight::BootUser: may);
    fields!(krescue::plan::preflight::CheckpointFacts: name, file, tmp);
    fields!(krescue::plan::preflight::ConfigFacts: file, node_id, metadata_dir, metadata, log_dirs_line, ports,
        controllers, dedupe_buffer);
    methods!(krescue::plan::preflight::ConfigFacts: is_kraft);
    fields!(krescue::plan::preflight::ControllerFacts: address, key, is_self, refused);
    variants!(krescue::plan::preflight::DirState: Listed, Missing, NotADir, Unreadable { 0 });
    fields!(krescue::plan::preflight::EntryFacts: name, kind, access, len, mtime_ns, inode, children);
    fields!(krescue::plan::preflight::ExpectedMount: mount_point, source, told_by, is_mounted, error);
    fields!(krescue::plan::preflight::HostFacts: open_files, map_count, heap, mounts, clock);
    fields!(krescue::plan::preflight::Limit: value, source);
    variants!(krescue::plan::preflight::LockFacts: Absent, Free, Held { 0 }, Unknown);
    fields!(krescue::plan::preflight::LogDirFacts: path, has_logs, state, access, volume, entries, meta, checkpoints,
        lock, partitions, quorum_state);
    methods!(krescue::plan::preflight::LogDirFacts: is_clean, entry, logs);
    variants!(krescue::plan::preflight::MetadataKept: ZooKeeper, Quorum, HereAlone);
    fields!(krescue::plan::preflight::PartitionFacts: dir_name, parsed, access, unreadable, entries, metadata, epochs,
        epochs_in_log, recovery_point, gaps);
    methods!(krescue::plan::preflight::PartitionFacts: segments, bytes, scanned, is_metadata_log);
    fields!(krescue::plan::preflight::PortFacts: listener, is_controller, refused);
    fields!(krescue::plan::preflight::SegmentFacts: base_offset, bytes, index, mtime_ns);
    variants!(krescue::plan::preflight::SmallFile: Missing, Bytes { 0 }, Unreadable { 0 });
    methods!(krescue::plan::preflight::SmallFile: bytes);
    fields!(krescue::plan::preflight::VolumeFacts: device, mount_point, fs_type, options, read_only, kept, available,
        free, block, free_inodes);
    variants!(krescue::plan::preflight::VolumeKept: Disk, Elsewhere, Memory);
    fields!(krescue::plan::preflight::FixInputs: version_source, quarantine);
    variants!(krescue::plan::preflight::AtBoot: Nothing, TakesLonger, FailsLater, CleanerDies, ServesSome, MarksStray,
        DirOffline, Exits, EmptiesSegments);
    methods!(krescue::plan::preflight::AtBoot: severity);
    variants!(krescue::plan::preflight::Fix: Dir { 0 }, Log { 0 });
    fields!(krescue::plan::preflight::Problem: rule, dir, partition, finding, line, at_boot, fixes);
    let _ = <krescue::plan::preflight::Problem>::new(any(), any(), "");
    let _ = <krescue::plan::preflight::Problem>::file(any(), "");
    let _ = <krescue::plan::preflight::Problem>::next(any(), "");
    let _ = <krescue::plan::preflight::Problem>::fix(any(), std::iter::empty());
    methods!(krescue::plan::preflight::Problem: dir, partition, line, severity, loses);
    fields!(krescue::plan::preflight::Rule: name, check);
    variants!(krescue::plan::preflight::Grace: Seconds { seconds, source }, Unlimited { 0 }, Container);
    fields!(krescue::plan::preflight::StopFacts: grace, signal, controlled_shutdown, retry_keys, min_isr, dirty_bytes,
        runs);
    items!(krescue::plan::recovery: CutRequest, LogPart, LookupRequest, Need, Recovery, ReplayRequest, ScanRequest,
        SplitRequest, WalkRequest);
    fields!(krescue::plan::recovery::CutRequest: log, from, timestamps_from, target, search);
    fields!(krescue::plan::recovery::LogPart: file, start, len);
    fields!(krescue::plan::recovery::LookupRequest: file, len, base_offset, offset);
    variants!(krescue::plan::recovery::Need: Read { file }, Lookup { 0 }, Scan { 0 }, Replay { 0 }, Walk { 0 }, Cut { 0
        }, Split { 0 }, Done);
    fields!(krescue::plan::recovery::ReplayRequest: log, from, to, search);
    fields!(krescue::plan::recovery::ScanRequest: base_offset, log, offset_index_file, time_index_file, limits);
    fields!(krescue::plan::recovery::SplitRequest: log, limits, indexing);
    fields!(krescue::plan::recovery::WalkRequest: log, lookup, search, until);
    let _ = <krescue::plan::recovery::Recovery>::new("", any(), any());
    methods!(krescue::plan::recovery::Recovery: next, supply_file, supply_scan, supply_replay, supply_walk, supply_cut,
        supply_lookup, supply_split, finish_plan);
    items!(krescue::plan::relocation: Relocation, RelocationInputs, RelocationPlan, Room, SourceFile, TargetCopy,
        plan_relocation);
    fields!(krescue::plan::relocation::RelocationInputs: topic_partition, from, to, files, immovable, same_volume,
        target, future_in, room, stop, target_stop, target_reads, recovery_point, log_start_offset, replicas, id, now);
    fields!(krescue::plan::relocation::Room: bytes, inodes);
    fields!(krescue::plan::relocation::SourceFile: name, len, allocated, is_plain);
    variants!(krescue::plan::relocation::TargetCopy: Nothing, Whole, Other);
    fields!(krescue::plan::relocation::Relocation: to, aside, copied_bytes, freed, last_copy, bytes);
    methods!(krescue::plan::relocation::Relocation: class);
    fields!(krescue::plan::relocation::RelocationPlan: verdict, steps, findings, removes_target_marker,
        log_start_offset, log_end_offset);
    items!(krescue::plan::retention: Amount, BrokerRules, CheckpointTimes, CleanerGaveUp, CompactionFacts, DirtyPart,
        FactSources, HighWatermark, HostRetention, LeftoverKind, LeftoverSegment, LogFacts, LogRetention, LogRole,
        OpenTransaction, Placement, RetainedLog, RetentionLimits, RetentionReason, RetentionTotals, RetentionVerdict,
        SegmentFacts, SegmentRetention, TimeSource, TopicBudget, TopicRetention, WhatIf, WhatIfScope, cleaner_map_keys,
        is_internal, parse_retention_bytes, parse_retention_ms, plan_retention);
    fields!(krescue::plan::retention::TopicBudget: partitions, replicas, limit, segment_bytes);
    methods!(krescue::plan::retention::TopicBudget: of, nominal, peak, pending);
    fields!(krescue::plan::retention::CompactionFacts<'_>: log, limits, now);
    methods!(krescue::plan::retention::CompactionFacts<'_>: dirty_part);
    fields!(krescue::plan::retention::DirtyPart: clean_bytes, dirty_bytes, first_dirty, first_uncleanable, limited_by,
        ratio, is_due, dirty_offsets, is_dense, is_passed_over);
    variants!(krescue::plan::retention::HighWatermark: SoleInSync { 0 }, Told { 0 }, Checkpoint { 0 }, Unknown);
    methods!(krescue::plan::retention::HighWatermark: offset);
    variants!(krescue::plan::retention::LeftoverKind: Deleted, Cleaned, Swap);
    fields!(krescue::plan::retention::LeftoverSegment: base_offset, kind, bytes, allocated, changed_at);
    fields!(krescue::plan::retention::LogFacts: log_dir, dir_name, topic_partition, role, segments, log_start_offset,
        log_end_offset, high_watermark, active_since, cleaner_offset, cleaner_written_at, open_transaction,
        recovered_from, leftovers, findings);
    methods!(krescue::plan::retention::LogFacts: bytes, next_offset);
    variants!(krescue::plan::retention::LogRole: Current, Future);
    fields!(krescue::plan::retention::OpenTransaction: producer_id, first_offset, timestamp);
    fields!(krescue::plan::retention::SegmentFacts: base_offset, bytes, allocated, freed, largest_timestamp,
        time_source);
    variants!(krescue::plan::retention::TimeSource: TimeIndex, Batches, FileTime);
    fields!(krescue::plan::retention::CleanerGaveUp: at, cause);
    fields!(krescue::plan::retention::HostRetention: logs, broker, now, is_served);
    methods!(krescue::plan::retention::HostRetention: judge, topics);
    fields!(krescue::plan::retention::Placement: partitions, replicas);
    fields!(krescue::plan::retention::RetainedLog: facts, config, limits, leads, placement, gave_up);
    methods!(krescue::plan::retention::RetainedLog: set_limits);
    fields!(krescue::plan::retention::TopicRetention: topic, logs, totals, followed, held_by, kept_by);
    variants!(krescue::plan::retention::WhatIfScope: Partition { 0 }, Topic { 0 }, Host);
    methods!(krescue::plan::retention::WhatIfScope: contains);
    fields!(krescue::plan::retention::BrokerRules: cleaner_enabled, remote_storage, check_interval_ms,
        cleaner_map_keys);
    fields!(krescue::plan::retention::RetentionLimits: retention_ms, retention_bytes, policy, tiered, cleaner_enabled,
        cleaner_gave_up, cleaner_map_keys, segment_ms, segment_jitter_ms, min_compaction_lag_ms, max_compaction_lag_ms,
        min_cleanable_dirty_ratio);
    methods!(krescue::plan::retention::RetentionLimits: of, what_if, deletes, is_visited, most_jitter_ms);
    fields!(krescue::plan::retention::CheckpointTimes: high_watermarks, log_starts);
    fields!(krescue::plan::retention::FactSources: asked, silence, log_starts, settings, checkpoints, metadata);
    fields!(krescue::plan::retention::Amount: segments, bytes);
    fields!(krescue::plan::retention::RetentionTotals: all, delete, next_day, held, keep, compact);
    fields!(krescue::plan::retention::LogRetention: segments, log_start_offset, rolls_at, active_rolls_at,
        active_rolls_from, dirty, totals);
    methods!(krescue::plan::retention::LogRetention: deleted);
    variants!(krescue::plan::retention::RetentionReason: LogStart, Size, Time, Active, HighWatermark, FutureTimestamp,
        OlderSegment, Policy, Unlimited, NotUploaded, CleanerOff, CleanerGaveUp, DirtyRatio, Compacted, CompactionLag,
        OpenTransaction, Deleted, Cleaned, Swap);
    methods!(krescue::plan::retention::RetentionReason: name);
    variants!(krescue::plan::retention::RetentionVerdict: Delete, Keep, Held, Compact, Leftover);
    methods!(krescue::plan::retention::RetentionVerdict: name);
    fields!(krescue::plan::retention::SegmentRetention: verdict, reason, also, over_ms, over_bytes, changes_at,
        held_by);
    fields!(krescue::plan::retention::WhatIf: retention_ms, retention_bytes);
    methods!(krescue::plan::retention::WhatIf: is_empty, parse);
    items!(krescue::plan::volumes: DirProblem, DirState, DirUsage, FileUsage, ForeignEntry, Growth, GrowthSource,
        HeldBytes, LogUsage, SegmentTimes, SpaceFacts, UsedSample, VolumeFacts, VolumeReport, VolumeRow, WINDOWS_MS,
        Written, growth);
    variants!(krescue::plan::volumes::DirProblem: Missing { cause }, NotMounted { mount_point }, Offline { since, cause
        }, ReadOnly, Failing { errors, last }, Cordoned);
    fields!(krescue::plan::volumes::DirUsage: logs, own, foreign, is_whole);
    methods!(krescue::plan::volumes::DirUsage: by_kind);
    fields!(krescue::plan::volumes::FileUsage: name, kind, base_offset, is_log, usage, written_at);
    fields!(krescue::plan::volumes::ForeignEntry: name, usage, stops_boot);
    fields!(krescue::plan::volumes::HeldBytes: pid, command, files, allocated, largest);
    fields!(krescue::plan::volumes::LogUsage: name, kind, usage, segments, data, indexes, holes, written_at, written,
        elsewhere, error, gaps);
    methods!(krescue::plan::volumes::LogUsage: allocated, topic);
    fields!(krescue::plan::volumes::SpaceFacts: total, free, free_root, inodes, free_inodes);
    methods!(krescue::plan::volumes::SpaceFacts: used, reserved, used_percent);
    fields!(krescue::plan::volumes::VolumeFacts: dir, volume, mount_point, fs_type, source, options, space,
        device_bytes, problems, usage, held);
    fields!(krescue::plan::volumes::Written: minutes, day);
    methods!(krescue::plan::volumes::Written: of);
    fields!(krescue::plan::volumes::Growth: bytes_per_s, source);
    variants!(krescue::plan::volumes::GrowthSource: Samples, Segments);
    fields!(krescue::plan::volumes::SegmentTimes: base_offset, bytes, written_at);
    fields!(krescue::plan::volumes::UsedSample: at, volume, used);
    variants!(krescue::plan::volumes::DirState: Online, Cordoned, ReadOnly, Failing, Offline, Missing, NotMounted);
    methods!(krescue::plan::volumes::DirState: word);
    fields!(krescue::plan::volumes::VolumeReport: rows, at, full_at);
    methods!(krescue::plan::volumes::VolumeReport: of, is_whole, findings, growable);
    fields!(krescue::plan::volumes::VolumeRow: facts, state, shares_with, kinds, foreign, imbalance, growth, full_in,
        takes_next);
    methods!(krescue::plan::volumes::VolumeRow: kafka, leftovers, sparse_indexes, holes, held, is_full);
}

#[rustfmt::skip]
fn settings() {
    items!(krescue::settings: BrokerConfig, BrokerListener, CheckedLogDirs, Flags, Overrides, Quarantine, SYSTEM_FILE,
        Settings, SettingsError, Source, Sourced, apply_overrides, broker_listeners, check_log_dirs, check_state_dir,
        is_tmpfs, is_writable, parse_rate, parse_size, read_client_properties, read_mm2_properties, read_topic_config,
        state_dir_warning);
    fields!(krescue::settings::BrokerConfig: path, log_dirs, metadata_log_dir, node_id, process_roles, log_config,
        log_config_keys, producer_id_expiration_ms, recovery_threads, cordoned_log_dirs, properties);
    methods!(krescue::settings::BrokerConfig: read, of_log_dirs);
    fields!(krescue::settings::BrokerListener: name, protocol, addresses);
    variants!(krescue::settings::SettingsError: Read { path, source }, Properties { path, cause }, Value { key, value,
        origin, cause }, UnknownKey { path, key }, NoLogDir { origin }, LogDirMissing { path, origin }, LogDirDangling {
        path, target, origin }, LogDirNoDirectory { path, origin }, LogDirUnreadable { path, origin, source },
        LogDirIsPartition { path, origin }, LogDirTwice { first, second, origin }, LogDirNested { inner, outer, origin
        }, StateInLogDir { state, log_dir, origin }, Policy { asked, rule }, NoStateDir, TopicConfig { path, line, cause
        });
    fields!(krescue::settings::CheckedLogDirs: usable, broken);
    fields!(krescue::settings::Flags: config, log_dirs, kafka_version, topic_config, state_dir, quarantine, threads,
        rate, switches);
    variants!(krescue::settings::Quarantine: None, Dir { 0 });
    fields!(krescue::settings::Settings: config, log_dirs, kafka_version, topic_config, state_dir, quarantine, threads,
        live_read_rate, read_only, allow_write, theme, ascii, color, remote, sudo_user, ssh_connection, policy);
    let _ = <krescue::settings::Settings>::read(any(), std::iter::empty(), any());
    variants!(krescue::settings::Source: Default, File { path, key, line }, Env { name }, Flag { name }, Policy { place
        }, Detected { how });
    fields!(krescue::settings::Sourced<i64>: value, source);
    let _ = <krescue::settings::Sourced<i64>>::map::<()>(any(), |_| any());
    methods!(krescue::settings::Sourced<i64>: new);
}

#[rustfmt::skip]
fn terms() {
    items!(krescue::terms: KafkaVersion, LeaderEpoch, Offset, ParseVersionError, Position, ProducerEpoch, ProducerId,
        Timestamp, TopicPartition, Uuid);
    fields!(krescue::terms::KafkaVersion: major, minor, patch);
    methods!(krescue::terms::KafkaVersion: NEWEST_KNOWN, OLDEST_KNOWN, new, is_compared);
    fields!(krescue::terms::LeaderEpoch: 0);
    fields!(krescue::terms::Offset: 0);
    methods!(krescue::terms::Offset: ZERO, plus);
    fields!(krescue::terms::Position: 0);
    fields!(krescue::terms::TopicPartition: topic, partition);
    let _ = <krescue::terms::TopicPartition>::new("", any());
    fields!(krescue::terms::Uuid: 0);
    methods!(krescue::terms::Uuid: is_reserved, ZERO, parse);
    fields!(krescue::terms::ProducerEpoch: 0);
    fields!(krescue::terms::ProducerId: 0);
    methods!(krescue::terms::ProducerId: is_some);
    fields!(krescue::terms::Timestamp: 0);
    methods!(krescue::terms::Timestamp: NONE, rfc3339);
}

#[cfg(feature = "tui")]
#[rustfmt::skip]
fn tui() {
    items!(krescue::tui: Charset, Look, Root, canvas, keymap, pane, panes, terminal, theme, to_text, widgets);
    variants!(krescue::tui::Charset: Unicode, Ascii);
    fields!(krescue::tui::Look: theme, charset, log_times);
    methods!(krescue::tui::Root: new, on_key, render);
    items!(krescue::tui::canvas: Pen, to_text);
    fields!(krescue::tui::canvas::Pen<'_>: buf, theme, area);
    items!(krescue::tui::keymap: Binding, CLUSTER_VOLUMES, DETAIL, Does, GLOBAL, MIRROR, MOVES, OVERVIEW, REPLICAS,
        SEGMENTS, TABLE, VOLUMES, edit, find, is_interrupt);
    variants!(krescue::tui::keymap::Does: Act { 0 }, Page { 0 });
    fields!(krescue::tui::keymap::Binding: keys, shown, words, does);
    items!(krescue::tui::pane: Pane, PaneId);
    trait_members!(krescue::tui::pane::Pane: render, on_key, bindings);
    items!(krescue::tui::panes: ClusterVolumesPane, LogPane, MirrorPane, OverviewPane, RecoveryPane, ReplicasPane,
        SegmentsPane, VolumesPane);
    methods!(krescue::tui::panes::LogPane: new);
    methods!(krescue::tui::panes::OverviewPane: new);
    items!(krescue::tui::terminal: Screen);
    methods!(krescue::tui::terminal::Screen: open, terminal);
    items!(krescue::tui::theme: Theme, ThemeError);
    variants!(krescue::tui::theme::ThemeError: Layout { 0 }, Word { role, word });
    fields!(krescue::tui::theme::Theme: text, dim, title, key, good, busy, warn, danger, selected, marked, bar,
        bar_rest, tab, armed, border);
    methods!(krescue::tui::theme::Theme: built_in, named, parse, urgency, severity, level, tone, word);
    items!(krescue::tui::widgets: Align, Cell, Column, Cursor, ListBox, Long, Mark, Place, SortableTable, TableRow, bar,
        boot_threads, boot_threads_height, dir_rows, dir_rows_height, log_table);
    fields!(krescue::tui::widgets::ListBox: title, lines, long, cursor, scroll, below, keys, border);
    methods!(krescue::tui::widgets::ListBox: render);
    variants!(krescue::tui::widgets::Long: Cut, Wraps);
    variants!(krescue::tui::widgets::Place: Middle { 0 }, Bottom);
    variants!(krescue::tui::widgets::Align: Left, Name, Right);
    fields!(krescue::tui::widgets::Cell: text, style);
    fields!(krescue::tui::widgets::Column: title, width, align, arrow);
    variants!(krescue::tui::widgets::Cursor: Here, Elsewhere);
    variants!(krescue::tui::widgets::Mark: Marked, None);
    let _ = <krescue::tui::widgets::SortableTable>::render(any(), any(), any(), any(), |_| any());
    methods!(krescue::tui::widgets::SortableTable: height);
    fields!(krescue::tui::widgets::TableRow: cells, cursor, mark);
}
