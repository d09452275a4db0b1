//! The subcommands and flags that krescue prints. To print another one, add it to the table at the end.

#![expect(clippy::wrong_self_convention, reason = "a method has the name of its flag, such as `--to-epoch`")]

use std::marker::PhantomData;

use super::{Builder, CommandLine, CommandWord, GlobalOptions};

/// Defines the method that adds a flag, an option with its value, or a positional argument.
macro_rules! method {
    ($method:ident $flag:literal) => {
        pub(crate) fn $method(self) -> Self {
            self.followed_by([CommandWord::flag($flag)])
        }
    };
    ($method:ident $flag:literal [$example:literal]) => {
        pub(crate) fn $method(self, value: impl Into<CommandWord>) -> Self {
            self.followed_by(CommandWord::option($flag, value.into()))
        }
    };
    ($method:ident [$example:literal]) => {
        pub(crate) fn $method(self, value: impl Into<CommandWord>) -> Self {
            self.followed_by([value.into()])
        }
    };
}

/// Defines [`Subcommand`], and the constructors and methods of every builder.
///
/// A row names a builder, the subcommands that share it, and its arguments. An argument is a method, then the flag
/// unless it is positional, then an example in brackets if it has a value.
macro_rules! grammar {
    (
        global { $($global:ident $global_flag:literal [$global_example:literal],)* }
        $($builder:ident ($($variant:ident $constructor:ident $name:literal),+ $(,)?) $arguments:tt)*
    ) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Subcommand {
            $($($variant,)+)*
        }

        impl Subcommand {
            #[cfg(test)]
            pub(crate) const ALL: &[Self] = &[$($(Self::$variant,)+)*];

            pub(crate) fn name(self) -> &'static str {
                match self {
                    $($(Self::$variant => $name,)+)*
                }
            }

            /// Returns one command for each argument that this subcommand is printed with.
            #[cfg(test)]
            pub(crate) fn examples(self) -> Vec<CommandLine> {
                match self {
                    $($(Self::$variant)|+ => $builder::examples(self),)*
                }
            }
        }

        impl CommandLine {
            $($(pub(crate) fn $constructor() -> Builder<$builder> {
                Builder(Subcommand::$variant.into(), PhantomData)
            })+)*
        }

        impl GlobalOptions {
            $(method!($global $global_flag [$global_example]);)*

            /// Returns every option, with an example of its value.
            #[cfg(test)]
            pub(crate) fn example() -> Self {
                Self::default()$(.$global($global_example))*
            }
        }

        $(builder!($builder $arguments);)*
    };
}

macro_rules! builder {
    ($builder:ident { $($method:ident $($flag:literal)? $([$example:literal])?),* $(,)? }) => {
        #[derive(Debug)]
        pub(crate) enum $builder {}

        impl Builder<$builder> {
            $(method!($method $($flag)? $([$example])?);)*
        }

        #[cfg(test)]
        impl $builder {
            fn examples(subcommand: Subcommand) -> Vec<CommandLine> {
                let bare = || Builder::<Self>(subcommand.into(), PhantomData);
                vec![bare().build(), $(bare().$method($($example)?).build()),*]
            }
        }
    };
}

impl Subcommand {
    /// Checks whether it takes `--apply` and `--yes`.
    pub(crate) fn makes_plan(self) -> bool {
        self.takes_quarantine()
            || matches!(
                self,
                Self::Balance
                    | Self::Cordon
                    | Self::DeleteRecords
                    | Self::Elect
                    | Self::Groups
                    | Self::MirrorFailover
                    | Self::Move
                    | Self::Quota
                    | Self::Replicas
                    | Self::Retention
                    | Self::Transactions
                    | Self::Undo
            )
    }

    pub(crate) fn takes_quarantine(self) -> bool {
        matches!(
            self,
            Self::AcceptLoss
                | Self::Cleanup
                | Self::Evacuate
                | Self::MetadataQuorum
                | Self::MetadataRebuild
                | Self::MetadataRepair
                | Self::Preflight
                | Self::Recover
                | Self::Salvage
                | Self::Truncate
                | Self::Verify
        )
    }
}

impl GlobalOptions {
    // The table has only the options that can all be given together.
    method!(broker_login "--broker-login");
}

impl Builder<MetadataPlan> {
    /// Adds the one flag that only `metadata repair` has among the subcommands of this builder.
    pub(crate) fn refetch(self) -> Self {
        debug_assert_eq!(self.0.subcommand, Subcommand::MetadataRepair);
        self.followed_by([CommandWord::flag("--refetch")])
    }
}

grammar! {
    global {
        config "--config" ["/etc/kafka/server.properties"],
        node "--node" ["kafka-1"],
        state_dir "--state-dir" ["/var/lib/krescue"],
        log_dirs "--log-dirs" ["/data1,/data2"],
        kafka_version "--kafka-version" ["4.1.0"],
        topic_config "--topic-config" ["topics.txt"],
        bootstrap "--bootstrap" ["kafka-1:9092"],
        command_config "--command-config" ["client.properties"],
    }
    Bare(
        Dashboard dashboard "",
        AcceptLoss accept_loss "accept-loss",
        Audit audit "audit",
        Jobs jobs "jobs",
        MetadataCheck metadata_check "metadata check",
        MetadataExport metadata_export "metadata export",
        MirrorFlows mirror_flows "mirror flows",
        MirrorLint mirror_lint "mirror lint",
        Prescan prescan "prescan",
        QuarantineList quarantine_list "quarantine ls",
        Volumes volumes "volumes",
    ) {}
    Balance(Balance balance "balance") {
        broker "--broker" ["1"],
        tolerance "--tolerance" ["5"],
        remove_throttle "--remove-throttle",
    }
    Cleanup(Cleanup cleanup "cleanup") {
        name ["orders"],
        stale_files "--stale-files",
        strays "--strays",
        past_retention "--past-retention",
        what_if "--what-if" ["retention.ms=1000"],
        free "--free" ["20GiB"],
        on "--on" ["/data1"],
        quarantine "--quarantine" ["none"],
        and_free "--and-free" ["20GiB:/data2"],
        also "--also" ["backups,moves,replicas"],
        lossless "--lossless",
        from_topic "--from-topic" ["orders"],
        except_topic "--except-topic" ["audit"],
        select "--select" ["stale:orders-7"],
        while_running "--while-running",
    }
    Cordon(Cordon cordon "cordon") { dir ["/data1"], broker "--broker" ["1"], lift "--lift" }
    DeleteRecords(DeleteRecords delete_records "delete-records") {
        partition ["orders-7"],
        delete_before "--delete-before" ["100"],
        delete_before_time "--delete-before-time" ["1700000000000"],
        free "--free" ["1024"],
        consumed "--consumed",
    }
    Demo(Demo demo "demo") { scenario ["large"], size "--size" ["8GiB"] }
    Dump(Dump dump "dump") { file ["00000000000000000000.log"] }
    Elect(Elect elect "elect") { partition ["orders-7"], broker "--broker" ["1"] }
    Evacuate(Evacuate evacuate "evacuate") {
        dir ["/data1"],
        to "--to" ["/data2"],
        from "--from" ["/copy"],
        no_other_copy "--no-other-copy",
    }
    Explain(Explain explain "explain") { code ["torn_tail"] }
    Export(Export export "export") {
        target ["orders-7"],
        from "--from" ["/copy"],
        from_offset "--from-offset" ["100"],
        isolation_level "--isolation-level" ["read_uncommitted"],
        keep_ambiguous "--keep-ambiguous",
    }
    Groups(Groups groups "groups") { name ["orders"], group "--group" ["billing"], reset "--reset" }
    MetadataPlan(
        MetadataQuorum metadata_quorum "metadata quorum",
        MetadataRebuild metadata_rebuild "metadata rebuild",
        MetadataRepair metadata_repair "metadata repair",
    ) {
        from "--from" ["/copy"],
        facts "--facts" ["facts.json"],
        backup "--backup" ["metadata.backup"],
        feature "--feature" ["metadata.version=20"],
        allow_missing "--allow-missing",
        assume_stopped "--assume-stopped",
        trust_settings "--trust-settings",
    }
    Mirror(Mirror mirror "mirror", MirrorFacts mirror_facts "mirror facts") { cluster "--cluster" ["primary=/data1"] }
    MirrorFailover(MirrorFailover mirror_failover "mirror failover") {
        flow ["primary->secondary"],
        csv "--csv" ["positions"],
        restore "--restore",
        cluster "--cluster" ["secondary=kafka-1:9092"],
    }
    Move(Move move_replica "move") {
        partition ["orders-7"],
        to "--to" ["/data2"],
        cancel "--cancel",
        broker "--broker" ["1"],
    }
    Preflight(Preflight preflight "preflight") { fix "--fix", stop "--stop" }
    QuarantinePurge(QuarantinePurge quarantine_purge "quarantine purge") { plan "--plan" ["7f3a91c2"] }
    QuarantineSave(QuarantineSave quarantine_save "quarantine save") { topic ["orders"] }
    Quota(Quota quota "quota") {
        producer_rate "--producer-rate" ["1024"],
        client_id "--client-id" ["billing"],
        none "--none",
        restore "--restore",
        keep "--keep",
    }
    Recover(Recover recover "recover") {
        name ["orders"],
        partition "--partition" ["orders-7"],
        distrust_marker "--distrust-marker",
        hand_over "--hand-over" ["clean"],
        like_kafka "--like-kafka",
        from "--from" ["/copy"],
        decide "--decide" ["orders-7=set-aside"],
    }
    Replicas(Replicas replicas "replicas") {
        all "--all",
        broker "--broker" ["1"],
        wait_in_sync "--wait-in-sync" ["30s"],
        cancel_reassignment "--cancel-reassignment" ["orders-7"],
    }
    Retention(Retention retention "retention") {
        topic ["orders"],
        set "--set" ["retention.ms=1000"],
        reset "--reset" ["retention.ms"],
        restore "--restore",
        keep "--keep",
        after_start "--after-start",
    }
    Salvage(Salvage salvage "salvage") {
        partition ["orders-7"],
        from "--from" ["/copy"],
        no_other_copy "--no-other-copy",
        accept_large_correction "--accept-large-correction",
        keep_ambiguous "--keep-ambiguous",
        drop_ambiguous "--drop-ambiguous",
        transaction "--transaction" ["100=commit"],
    }
    Scan(Scan scan "scan") { read_batches "--read-batches" }
    Segments(Segments segments "segments") { partition ["orders-7"], what_if "--what-if" ["retention.ms=1000"] }
    Status(Status status "status") { json "--json", merge "--merge" ["hosts.jsonl"] }
    Stop(Stop stop "stop") { job ["20270101-060000-1"] }
    Transactions(Transactions transactions "transactions") {
        abort "--abort" ["orders-7"],
        start_offset "--start-offset" ["100"],
    }
    Truncate(Truncate truncate "truncate") {
        partition ["orders-7"],
        delete_from "--delete-from" ["100"],
        to_epoch "--to-epoch" ["3"],
        to_high_watermark "--to-high-watermark",
        to_last_stable "--to-last-stable",
        hand_over "--hand-over" ["clean"],
    }
    Undo(Undo undo "undo") { plan ["7f3a91c2"] }
    Verify(Verify verify "verify") {
        name ["orders"],
        partition "--partition" ["orders-7"],
        fix "--fix",
        quarantine "--quarantine" ["none"],
        resume "--resume",
        skipped "--skipped",
    }
    Watch(Watch watch "watch") { log "--log" ["server.log"], record "--record" ["startup.jsonl"] }
}
