//! One key has one meaning, and paging skips no text.

use crossterm::event::KeyCode;
use krescue::app::command::{COMMANDS, complete, parse};
use krescue::app::{Action, PaneId};
use krescue::tui::theme::Theme;
use ratatui::style::Color;

use super::session::Session;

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
        assert_eq!(action(KeyCode::Char('d')), Action::Choose('d'), "{pane:?}");
        assert_eq!(action(KeyCode::Char('c')), Action::OpenLines, "{pane:?}");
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
            assert!(
                seen.contains(&format!("{prefix}{} ", command.name)),
                "{}",
                command.name
            );
        }
    }
}

#[test]
fn released_names_work_but_are_not_listed() {
    let state = Session::new().state;
    for (old, new) in [
        ("mend", "preflight --fix"),
        ("arm", "write"),
        ("acts", "actions"),
        ("cleanup leftovers", "cleanup --stale-files"),
    ] {
        assert_eq!(parse(old, &state).unwrap(), parse(new, &state).unwrap());
        assert!(!complete(old, &state).contains(&old.to_owned()));
    }
    assert_eq!(parse("kafkas-way", &state), parse("like-kafka", &state));
}

/// The contrast is that of WCAG 2, which asks for 3:1 for parts of an interface.
#[test]
fn the_default_colors_are_legible_on_black_and_on_white() {
    let theme = Theme::named("default").unwrap();
    for style in [
        theme.dim,
        theme.key,
        theme.good,
        theme.busy,
        theme.warn,
        theme.danger,
        theme.marked,
        theme.bar,
    ] {
        let rgb = match style.fg {
            Some(Color::Indexed(gray @ 232..)) => [8 + 10 * (gray - 232); 3],
            Some(Color::Indexed(cube @ 16..)) => [36, 6, 1]
                .map(|step| [0, 95, 135, 175, 215, 255][usize::from((cube - 16) / step % 6)]),
            other => panic!("{other:?} depends on the terminal"),
        };
        let [r, g, b] = rgb.map(|it| ((f64::from(it) / 255.0 + 0.055) / 1.055).powf(2.4));
        let luminance = 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
        assert!(
            luminance / 0.05 >= 3.0 && 1.05 / luminance >= 3.0,
            "{style:?}"
        );
    }
}
