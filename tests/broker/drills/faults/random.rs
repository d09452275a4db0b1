//! Mixes faults that leave files which Kafka loads without an error.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use nix::sys::signal::Signal;
use test_support::real_kafka::kafka::run;

use super::files::filled_segments;
use super::{Damage, Scene};
use crate::drills::copies::krescue_on;
use crate::drills::moments::truth::Cause;
use crate::drills::prescan::{await_pass, start_service};

/// How many kinds of fault one run has.
const KINDS: usize = 3;
const KEY_STORE_PASSWORD: &str = "right-password";

/// What can happen to the only broker, in the order in which the faults are made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    SavedRecords,
    OfflineCompaction,
    RemovedDir,
    RemovedNewDir,
    EmptiedSegment,
    RemovedTransactionIndex,
    FlippedBit,
    LostEnd,
    LostTransactionState,
    LostMetadataEnd,
    LostMetadataLog,
    WrongKeyStorePassword,
    DisabledCleaner,
    HiddenTopics,
    FullVolume,
    GrowingFile,
}

impl Scene {
    pub(in crate::drills) fn damage_only_broker_at_random(&mut self) {
        let signal = *self.random.pick(&[Signal::SIGKILL, Signal::SIGKILL, Signal::SIGTERM]);
        let mut faults = vec![
            Fault::SavedRecords,
            Fault::OfflineCompaction,
            Fault::RemovedDir,
            Fault::RemovedNewDir,
            Fault::EmptiedSegment,
            Fault::RemovedTransactionIndex,
            Fault::LostEnd,
            Fault::LostTransactionState,
            *self.random.pick(&[Fault::LostMetadataEnd, Fault::LostMetadataLog]),
            Fault::WrongKeyStorePassword,
            Fault::DisabledCleaner,
            Fault::HiddenTopics,
            Fault::FullVolume,
            Fault::GrowingFile,
        ];
        if signal == Signal::SIGKILL {
            faults.push(Fault::FlippedBit);
        }
        let mut faults = BTreeSet::from_iter(self.choose_some(faults));
        // A new topic that loses its dir and its metadata too may leave no trace.
        let loses_metadata = faults.contains(&Fault::LostMetadataEnd) || faults.contains(&Fault::LostMetadataLog);
        if loses_metadata && faults.remove(&Fault::RemovedNewDir) {
            faults.insert(Fault::RemovedDir);
        }
        if faults.contains(&Fault::FullVolume) || faults.contains(&Fault::GrowingFile) {
            self.use_one_volume(1);
        }
        if faults.contains(&Fault::FullVolume) {
            // To find what a compaction would free, each check of a full volume reads the keys of these partitions.
            let compacted = ["profiles-0", "profiles-1", "__transaction_state-0"];
            self.damaged.extend(compacted.map(|name| (1, name.to_owned())));
        }
        if faults.contains(&Fault::HiddenTopics) {
            self.use_authorizer();
        }
        // The cleaner first runs after the operator's start. So does retention, unless a fault needs it.
        if faults.contains(&Fault::SavedRecords) {
            self.cluster.start_with(&["log.segment.delete.delay.ms=60000", "log.cleaner.backoff.ms=3600000"]);
            self.cluster.client().run("retention-runs");
            self.delete_and_save();
        } else {
            self.cluster.start_with(&["log.initial.task.delay.ms=3600000", "log.cleaner.backoff.ms=3600000"]);
        }
        if faults.contains(&Fault::HiddenTopics) && self.random.one_in(2) {
            self.deny_one_topic();
        }
        self.write("orders audit payments profiles");
        let client = self.cluster.client();
        // A commit without a leader epoch does not let the consumer notice a cut.
        client.run("commit legacy 100 without-epoch orders audit");
        if faults.contains(&Fault::RemovedNewDir) {
            client.run("create fresh 1 retention.ms=-1");
            client.run("write 3 0 fresh");
        }
        client.run("stop");
        if self.random.one_in(3) {
            self.save_a_scan();
        }
        self.cluster.node(1).stop(signal);
        self.damaged.insert((1, "orders-0".to_owned()));
        for fault in faults {
            self.make(fault);
        }
        if self.random.one_in(3) {
            self.rotate_server_log();
        }
        self.has_recovery_unit = self.random.one_in(4);
    }

    /// The faults that follow make the scan outdated.
    fn save_a_scan(&mut self) {
        start_service(self);
        await_pass(self);
        self.prescan.take().unwrap().stop(Signal::SIGTERM);
        self.faults.push("node 1: a scan is saved".to_owned());
    }

    fn rotate_server_log(&mut self) {
        let log = self.cluster.node(1).folder.join("logs/server.log");
        fs::rename(&log, log.with_extension("log.2026-01-01-00")).unwrap();
        fs::File::create(log).unwrap();
        self.faults.push("node 1: the server log is rotated".to_owned());
    }

    fn make(&mut self, fault: Fault) {
        match fault {
            // This one needs the running broker.
            Fault::SavedRecords => {}
            Fault::OfflineCompaction => self.compact_offline("profiles-0"),
            Fault::RemovedDir => self.remove_dirs(1, "orders audit"),
            Fault::RemovedNewDir => self.remove_dirs(1, "fresh"),
            Fault::EmptiedSegment => self.empty_closed_segment(),
            Fault::RemovedTransactionIndex => self.remove_transaction_index(),
            Fault::FlippedBit => self.damage(Damage::FlippedBit, 1, "audit payments"),
            Fault::LostEnd if self.random.one_in(2) => self.tear_end_of("orders-0"),
            Fault::LostEnd => self.lose_end_of("orders-0"),
            Fault::LostTransactionState => self.lose_transaction_state(),
            Fault::LostMetadataEnd => {
                self.lose_end_of("__cluster_metadata-0");
                self.allow_missing_dirs("repair");
            }
            Fault::LostMetadataLog => {
                self.lose_metadata();
                self.allow_missing_dirs("rebuild");
            }
            Fault::WrongKeyStorePassword => self.add_listener_with_wrong_password(),
            Fault::DisabledCleaner => self.disable_cleaner(),
            Fault::HiddenTopics => self.log_in_as_guest(),
            Fault::FullVolume => self.dump_heap(),
            Fault::GrowingFile => self.after_start = Some(Self::grow_a_file),
        }
    }

    pub(in crate::drills) fn damage_a_replica_at_random(&mut self) {
        self.cluster.start();
        self.write("orders audit payments");
        let killed: &[u32] = if self.random.one_in(2) { &[1, 2, 3, 4] } else { &[2] };
        self.kill(killed);
        self.rebalances_leaders = true;
        let faults: Vec<fn(&mut Self)> = vec![
            |scene| scene.remove_dirs(1, "orders"),
            |scene| scene.empty_inner_segments(1, "orders"),
            |scene| scene.damage(Damage::LostTail, 1, "orders"),
            Self::remove_transaction_index,
        ];
        for fault in self.choose_some(faults) {
            fault(self);
        }
    }

    fn choose_some<T>(&mut self, mut faults: Vec<T>) -> Vec<T> {
        (0..KINDS).map(|_| faults.remove(self.random.below(faults.len()))).collect()
    }

    /// Empties the first segment of a partition, or any other but the last.
    fn empty_closed_segment(&mut self) {
        let topic = *self.random.pick(&["orders", "audit", "payments"]);
        let partition = self.choose_partitions(1, topic, |_| true).remove(0);
        let files = filled_segments(&self.cluster.node(1).partition_dir(&partition).unwrap());
        let number = if self.random.one_in(3) { 0 } else { self.random.below(files.len() - 1) };
        fs::File::create(&files[number]).unwrap();
        self.record(1, Cause::LostWrites, &format!("{partition}: segment {number} of {} is empty", files.len()));
    }

    /// krescue asks whether another node has the dirs that this one lacks. The operator knows that there is none.
    fn allow_missing_dirs(&mut self, repair: &'static str) {
        self.on_advice(&["metadata_incomplete"], move |scene| {
            krescue_on(&mut scene.cluster, 1, &["metadata", repair, "--allow-missing", "--apply", "--yes-to-all"]);
        });
    }

    fn compact_offline(&mut self, partition: &str) {
        let dir = self.cluster.node(1).partition_dir(partition).unwrap();
        let row = format!("compact:{partition}");
        let log_dir = dir.parent().unwrap().display().to_string();
        let words = ["cleanup", "--select", &row, "--on", &log_dir, "--apply", "--yes-to-all"];
        assert_eq!(krescue_on(&mut self.cluster, 1, &words).exit, 0);
        self.faults.push(format!("node 1: {partition} is compacted offline"));
    }

    fn add_listener_with_wrong_password(&mut self) {
        let node = self.cluster.node(1);
        let store = node.folder.join("config/broker.p12");
        let mut keytool = Command::new("keytool");
        keytool.args(["-genkeypair", "-keyalg", "EC", "-dname", "CN=localhost", "-storepass", KEY_STORE_PASSWORD]);
        run(keytool.arg("-keystore").arg(&store), "making a key store");
        node.add_listener("SSL", 9191);
        node.set("ssl.keystore.type", "PKCS12");
        node.set("ssl.keystore.location", &store.display().to_string());
        node.set("ssl.keystore.password", "wrong-password");
        self.faults.push("node 1: the password of a key store is wrong".to_owned());
        self.on_advice(&["config_invalid"], |scene| {
            scene.cluster.node(1).set("ssl.keystore.password", KEY_STORE_PASSWORD);
        });
    }

    fn disable_cleaner(&mut self) {
        self.cluster.node(1).set("log.cleaner.enable", "false");
        self.faults.push("node 1: the log cleaner is disabled".to_owned());
        self.goals.required_advice.push("cleaner_off");
        self.on_advice(&["cleaner_off"], |scene| {
            let node = scene.cluster.node(1);
            node.set("log.cleaner.enable", "true");
            node.stop(Signal::SIGTERM);
        });
    }

    fn lose_transaction_state(&mut self) {
        self.lose_end_of("__transaction_state-0");
        self.on_advice(&["producer_epoch_lost"], |scene| {
            scene.cluster.client().run("new-transactional-id");
        });
    }

    /// Removes the transaction index of one segment of `payments`.
    fn remove_transaction_index(&mut self) {
        let partition = self.choose_partitions(1, "payments", |_| true).remove(0);
        let dir = self.cluster.node(self.victim).partition_dir(&partition).unwrap();
        let mut indexes = crate::drills::intact::entries(&dir);
        indexes.retain(|file| file.extension().is_some_and(|ending| ending == "txnindex"));
        indexes.sort();
        let index = self.random.pick(&indexes).clone();
        fs::remove_file(&index).unwrap();
        self.record(
            self.victim,
            Cause::Damage,
            &format!("{partition}/{}: deleted", index.file_name().unwrap().display()),
        );
    }
}
