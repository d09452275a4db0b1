//! One key has one meaning, and paging skips no text.

use crossterm::event::KeyCode;
use ratatui::style::Color;

use super::fixtures::{broker, kept, listed, listing, plan, plan_like_kafka, plan_of_indexes, with_plan};
use super::session::Session;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::command::help::COMMANDS;
use crate::dashboard::forms::command::parse::parse;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::input::PROMPT_GUARD_MS;
use crate::dashboard::kit::view::Theme;
use crate::plan::StopState;
use crate::present::facts::BrokerRunState;

#[test]
fn the_keys_of_levels_and_commands_are_the_same_in_every_pane() {
    let mut session = Session::new();
    for pane in PaneId::ALL {
        session.state.view.pane = pane;
        let action = |code: KeyCode| session.root.on_key(&session.state, code.into());
        for code in [KeyCode::Enter, KeyCode::Right, KeyCode::Char('l')] {
            assert_eq!(action(code), Action::Enter, "{pane:?}");
        }
        for code in [KeyCode::Esc, KeyCode::Left, KeyCode::Char('h')] {
            assert_eq!(action(code), Action::Back, "{pane:?}");
        }
        assert_eq!(action(KeyCode::Char('d')), Action::Letter('d'), "{pane:?}");
        assert_eq!(action(KeyCode::Char('c')), Action::OpenShellCommands, "{pane:?}");
    }
}

#[test]
fn paging_shows_every_command_in_the_help_and_in_the_list() {
    for (opens, prefix) in [("?", "  :"), (":", " ")] {
        let mut session = Session::new();
        session.type_keys(opens);
        let mut seen = String::new();
        for _ in 0..40 {
            seen += &session.screen(80, 24);
            session.press(KeyCode::PageDown);
        }
        for command in COMMANDS {
            assert!(seen.contains(&format!("{prefix}{} ", command.name)), "{}", command.name);
        }
    }
}

#[test]
fn a_command_takes_the_options_of_the_command_line() {
    let state = Session::new().state;
    for (short, with_option) in [("fix", "preflight --fix"), ("cleanup stale-files", "cleanup --stale-files")] {
        assert_eq!(parse(short, &state).unwrap(), parse(with_option, &state).unwrap());
    }
}

#[test]
fn the_rows_of_the_menu_do_what_their_commands_do() {
    for (row, command) in [
        ("1xC", "groups"),
        ("1xH", "transactions"),
        ("1xA", "audit"),
        ("1xJ", "jobs"),
        ("1xB", "quarantine"),
        ("1xb", "preflight --stop"),
        (":audit-0\nxV", "records audit-0"),
        (":audit-0\nxE", "export audit-0"),
    ] {
        let after = |keys: &str| {
            let mut session = listed();
            session.take();
            session.type_keys(keys);
            session.take_acts()
        };
        let typed = after(&format!("{}:{command}\n", &row[..row.len() - 2]));
        assert!(typed.iter().any(|effect| matches!(effect, Effect::Query(_))), "{command}");
        assert_eq!(after(row), typed, "{command}");
    }
}

/// The contrast is that of WCAG 2, which asks for 3:1 for parts of an interface.
#[test]
fn the_default_colors_are_legible_on_black_and_on_white() {
    let theme = Theme::named("default").unwrap();
    for style in [theme.dim, theme.key, theme.good, theme.busy, theme.warn, theme.danger, theme.marked, theme.bar] {
        let rgb = match style.fg {
            Some(Color::Indexed(gray @ 232..)) => [8 + 10 * (gray - 232); 3],
            Some(Color::Indexed(cube @ 16..)) => {
                [36, 6, 1].map(|step| [0, 95, 135, 175, 215, 255][usize::from((cube - 16) / step % 6)])
            }
            other => panic!("{other:?} depends on the terminal"),
        };
        let [r, g, b] = rgb.map(|channel| ((f64::from(channel) / 255.0 + 0.055) / 1.055).powf(2.4));
        let luminance = 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
        assert!(luminance / 0.05 >= 3.0 && 1.05 / luminance >= 3.0, "{style:?}");
    }
}

#[test]
fn the_common_keys_are_the_same_in_every_dialog() {
    use KeyCode::{Char, Down, Esc, Up};
    let forms = ["x", "c", "?", "R", "T", "Torders-2\n", "W", "Wk", "Wjj", "F", "Fk", "U", "B", ":plan\n"];
    let prompts = [plan_of_indexes(), plan_like_kafka()].map(|plan| (plan, ":plan\nw"));
    for (plan, opens) in forms.map(|keys| (plan(), keys)).into_iter().chain(prompts) {
        let mut session = with_plan(plan);
        // The name of the host confirms some plans, so its first letter is text.
        "node-07".clone_into(&mut session.state.setup.host_name);
        session.type_keys(opens);
        session.event(Event::AppliedPlansListed(kept()));
        assert!(session.state.view.top_overlay().is_some(), "{opens:?}");
        let action = |code: KeyCode| session.root.on_key(&session.state, code.into());
        for (code, step) in [(Down, 1), (Char('j'), 1), (Up, -1), (Char('k'), -1)] {
            assert_eq!(action(code), Action::MoveBy(step), "{code} after {opens:?}");
        }
        assert_eq!(action(Char('q')), action(Esc), "{opens:?}");
        // The help has no details, so there the letter starts a search.
        assert_eq!(action(Char('d')) == Action::Letter('d'), opens != "?", "{opens:?}");
        let dialogs = session.state.view.overlays.len();
        session.type_keys(if opens == "?" { "" } else { "y" });
        assert_eq!(session.state.view.overlays.len(), dialogs, "y after {opens:?}");
        session.type_keys(if opens.ends_with('w') { "qq" } else { "q" });
        assert!(session.state.view.top_overlay().is_none(), "q after {opens:?}");
    }
}

#[test]
fn y_on_a_plan_leads_to_its_confirmation_and_never_skips_it() {
    let mut session = with_plan(plan_of_indexes());
    session.type_keys(":plan\ny");
    session.assert_readable("Press w to enable changes.");
    session.type_keys(":write\n");
    session.take();
    session.type_keys("yyy");
    session.later(PROMPT_GUARD_MS);
    session.type_keys("jd");
    assert!(matches!(session.state.view.top_overlay(), Some(Overlay::Plan(dialog)) if dialog.prompt.is_some()));
    assert!(!session.state.world.plan.as_ref().unwrap().is_applied);
    session.type_keys("y");
    assert!(session.state.world.plan.as_ref().unwrap().is_applied);
}

#[test]
fn actions_that_cannot_apply_are_hidden() {
    for broker_state in [BrokerRunState::Down, BrokerRunState::Running { pid: Some(7) }] {
        let is_stopped = broker_state == BrokerRunState::Down;
        let mut session = listed();
        let mut broker = broker();
        broker.broker_state = broker_state;
        session.event(Event::BrokerOpened(Box::new(broker)));
        let mut screens = session.screen(200, 50);
        session.type_keys("x");
        screens += &session.screen(200, 50);
        for (text, is_shown) in [
            ("R Recover", is_stopped),
            ("T Truncate", is_stopped),
            ("Recover all log dirs", is_stopped),
            ("safe to stop", !is_stopped),
            ("U Undo", false),
            ("Show the newest plan", false),
        ] {
            assert_eq!(screens.contains(text), is_shown, "{text}\n{screens}");
        }
    }
}

#[test]
fn the_mirror_tab_needs_a_mirror_but_its_key_always_works() {
    for (partition, next) in [("connect-offsets-0", PaneId::Log), ("a.checkpoints.internal-0", PaneId::Mirror)] {
        let mut session = listed();
        let mut dirs = listing(StopState::Unclean);
        partition.clone_into(&mut dirs[0].partitions[0].dir_name);
        session.event(Event::LogDirsListed(dirs));
        assert_eq!(session.screen(80, 24).contains("6 Mirror"), next == PaneId::Mirror);
        session.type_keys("5");
        session.press(KeyCode::Tab);
        assert_eq!(session.state.view.pane, next);
        session.type_keys("6");
        assert!(session.screen(80, 24).contains("6 Mirror  7 Log"));
    }
}

#[test]
fn q_quits_once_the_work_has_finished() {
    let mut session = listed();
    session.state.view.overlays.push(Overlay::QuitQuestion);
    session.assert_readable("The work has finished.");
    session.type_keys("q");
    assert!(session.take().contains(&Effect::Quit));
}

#[test]
fn d_shows_the_details_during_a_confirmation() {
    let mut session = with_plan(plan_of_indexes());
    session.type_keys(":plan\nwd");
    let screen = session.screen(120, 50);
    assert!(screen.contains("▾ ") && screen.contains("y/N"), "{screen}");
}

#[test]
fn the_menu_shows_the_keys_of_the_panes_and_takes_its_own_letters_too() {
    for (opens, row, keys) in [
        ("1x", "S    Scan", "s"),
        ("1x", "I    Verify", "v"),
        ("1x", "R    Recover", "jjj\n"),
        ("1x", "U    Undo", "u"),
        ("2x", "T    Truncate", "t"),
    ] {
        let after = |key: &str| {
            let mut session = with_plan(plan());
            session.type_keys(opens);
            session.assert_readable(row);
            session.take();
            session.type_keys(key);
            (session.screen(80, 24), session.take_acts().len())
        };
        assert_eq!(after(&row[..1]), after(keys), "{row}");
    }
}

#[test]
fn the_details_of_a_plan_give_a_loss_once() {
    let mut session = with_plan(plan_like_kafka());
    session.type_keys(":plan\ndg");
    let screen = session.screen(200, 100);
    assert_eq!(screen.matches("│ Deletes ").count(), 1, "{screen}");
}
