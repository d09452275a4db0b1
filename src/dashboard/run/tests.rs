//! Runs the event loop without a terminal, so that the banner shows real reports.

#[cfg(test)]
mod reports {
    use std::path::Path;

    use tempfile::TempDir;
    use tokio::sync::mpsc::UnboundedReceiver;

    use crate::app::operation::Operation;
    use crate::app::verdict::HostVerdict;
    use crate::app::{Action, Effect, Event};
    use crate::dashboard::inspect::Message;
    use crate::dashboard::run::{Dashboard, Opening, Show};
    use crate::engine::JobEvent;
    use crate::log::{Finding, FindingCode, Severity};
    use crate::ops::broker::find_candidates;
    use crate::ops::{Context, DataOrigin};
    use crate::present::host_report::Stage;
    use crate::settings::{Flags, Settings};
    use crate::tui::theme::Theme;
    use crate::tui::{Appearance, Charset};

    struct Session {
        dashboard: Dashboard,
        messages: UnboundedReceiver<Message>,
        /// Each label that the banner has shown, without repetitions.
        labels: Vec<&'static str>,
        folder: TempDir,
    }

    impl Session {
        /// Opens the log dirs of a crashed sole broker, after `change`. Without its configuration, no socket is opened.
        fn open(change: impl FnOnce(&Path)) -> Self {
            let folder = tempfile::tempdir().unwrap();
            let tree = crate::demo::write_crashed(folder.path()).unwrap();
            std::fs::remove_file(tree.config).unwrap();
            change(folder.path());
            let flags = Flags {
                log_dirs: Some(tree.log_dirs),
                kafka_version: Some(tree.kafka_version),
                state_dir: Some(folder.path().join("state")),
                ..Flags::default()
            };
            let context = Context {
                settings: Settings::read(
                    &folder.path().join("none"),
                    std::env::vars_os().take(0),
                    &flags,
                )
                .unwrap(),
                now: tree.now,
                now_given: true,
                whose: DataOrigin::Broker,
                host: "kafka-07".to_owned(),
                mirror: crate::ops::mirror::MirrorSources::default(),
                bootstrap: None,
                command_config: None,
            };
            let (mut dashboard, messages) = Dashboard::new(&mut Opening {
                candidates: find_candidates(&context).unwrap().candidates,
                context,
                notes: Vec::new(),
                look: Appearance {
                    theme: Theme::built_in(false),
                    charset: Charset::Ascii,
                    log_times: false,
                },
                remote: false,
                show: Show::Host,
            });
            dashboard.state.view.pane = crate::app::PaneId::Recovery;
            dashboard.start(Show::Host);
            Self {
                dashboard,
                messages,
                labels: Vec::new(),
                folder,
            }
        }

        fn banner(&self) -> HostVerdict {
            HostVerdict::of(&self.dashboard.state)
        }

        fn run_until(&mut self, is_done: impl Fn(&crate::app::state::World) -> bool) {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_time()
                .build()
                .unwrap();
            while !is_done(&self.dashboard.state.world) {
                let limit = std::time::Duration::from_mins(2);
                let message = runtime
                    .block_on(async { tokio::time::timeout(limit, self.messages.recv()).await });
                self.dashboard.on_message(message.unwrap().unwrap());
                self.labels.push(self.banner().label);
                self.labels.dedup();
            }
        }

        fn run_to(&mut self, stage: Stage) {
            self.run_until(|world| world.logs.report().is_some_and(|it| it.stage == stage));
        }

        fn act(&mut self, operation: Operation) {
            let (action, at) = (Action::Do(operation), self.dashboard.state.now);
            self.dashboard.update(Event::Action { action, at });
        }
    }

    #[test]
    fn the_verdict_comes_with_the_scan_and_the_step_after_it() {
        let mut session = Session::open(|_| {});
        session.run_to(Stage::Scanned);
        assert_eq!(session.banner().next.key, None);
        session.run_to(Stage::Complete);
        assert_eq!(session.labels, ["CHECKING", "DO NOT START"]);
        assert!(
            session.banner().reason.contains("205 valid"),
            "{:?}",
            session.banner()
        );
        assert_eq!(session.banner().next.key, Some('R'));
    }

    #[test]
    fn a_fatal_rule_forbids_the_start_before_the_scan() {
        let mut session =
            Session::open(|it| std::fs::create_dir(it.join("data1/lost+found")).unwrap());
        session.run_to(Stage::Rules);
        assert_eq!(session.labels, ["CHECKING", "DO NOT START"]);
        assert!(session.dashboard.is_check_scanning());
    }

    #[test]
    fn a_row_never_overrules_a_report() {
        let mut session = Session::open(|_| {});
        for stage in [Stage::Rules, Stage::Complete] {
            session.run_to(stage);
            let before = session.banner();
            session.dashboard.update(Event::Work(JobEvent::Finding {
                log_dir: session.folder.path().join("data1"),
                dir_name: Some("payments-1".to_owned()),
                finding: Finding::new(FindingCode::CrcMismatch, Severity::Fatal, "Broken."),
            }));
            assert_eq!(session.banner(), before);
        }
    }

    #[test]
    fn the_check_the_panes_and_a_plan_list_each_partition_once() {
        use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
        let watch = inotify::init(CreateFlags::NONBLOCK).unwrap();
        let mut listings = std::collections::BTreeMap::new();
        let mut session = Session::open(|folder| {
            let entries = std::fs::read_dir(folder.join("data1"))
                .unwrap()
                .map(|it| it.unwrap().path());
            for dir in entries.filter(|it| it.is_dir() && !it.ends_with("__cluster_metadata-0")) {
                let id = inotify::add_watch(&watch, &dir, WatchFlags::OPEN | WatchFlags::ACCESS);
                listings.insert(id.unwrap(), (dir, 0));
            }
        });
        session.run_to(Stage::Complete);
        session.run_until(|world| {
            world.retention.is_some()
                && world
                    .volumes
                    .as_ref()
                    .is_some_and(|it| it.report.is_whole())
        });
        session.act(Operation::Recover(crate::app::operation::Target::All));
        session.run_until(|world| world.plan.is_some());
        let mut buffer = [std::mem::MaybeUninit::uninit(); 4096];
        let mut reader = inotify::Reader::new(&watch, &mut buffer);
        // A listing is an open of the directory that a read follows.
        let mut opened = std::collections::BTreeSet::new();
        while let Ok(event) = reader.next() {
            if event.file_name().is_some() {
                continue;
            }
            if event.events().contains(ReadFlags::OPEN) {
                opened.insert(event.wd());
            } else if opened.remove(&event.wd()) {
                listings.get_mut(&event.wd()).unwrap().1 += 1;
            }
        }
        assert!(
            listings.len() > 5 && listings.values().all(|it| it.1 == 1),
            "{listings:#?}"
        );
    }

    #[test]
    fn a_stopped_check_gives_no_all_clear() {
        let mut session = Session::open(|_| {});
        session.run_to(Stage::Rules);
        session.dashboard.stop_check();
        let banner = session.banner();
        assert_eq!(
            (banner.label, banner.next.key),
            ("START WITH CARE", Some('r'))
        );
    }

    #[test]
    fn a_new_check_withdraws_the_report_and_reads_the_disk() {
        let mut session = Session::open(|_| {});
        session.run_to(Stage::Complete);
        std::fs::create_dir(session.folder.path().join("data1/lost+found")).unwrap();
        session.act(Operation::Preflight);
        session.run_to(Stage::Rules);
        assert_eq!(session.labels, ["CHECKING", "DO NOT START"].repeat(2));
        assert!(session.banner().reason.contains("lost+found"));
    }

    #[test]
    fn the_banner_waits_for_the_gate_and_its_refusal_starts_a_check() {
        let mut session = Session::open(|_| {});
        session.run_to(Stage::Complete);
        session.act(Operation::Scan);
        session.run_until(|world| world.plan.is_some());
        let dashboard = &mut session.dashboard;
        let flags = Flags {
            switches: vec!["--read-only"],
            ..Flags::default()
        };
        let read_only = Settings::read(
            &session.folder.path().join("none"),
            std::env::vars_os().take(0),
            &flags,
        );
        let Settings {
            policy, read_only, ..
        } = read_only.unwrap();
        let settings = &mut std::sync::Arc::make_mut(&mut dashboard.context).settings;
        (settings.policy, settings.read_only) = (policy, read_only);
        let plan = dashboard.state.world.plan.as_ref().unwrap().hash.clone();
        dashboard.run_effect(Effect::Apply { plan }.into());
        assert_eq!(session.banner().next.key, None);
        session.dashboard.finish_gate();
        assert!(session.dashboard.job.is_none());
        session.run_to(Stage::Rules);
        session.run_to(Stage::Complete);
        assert_eq!(session.banner().next.key, Some('R'));
    }
}
