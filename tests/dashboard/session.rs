//! A session that is driven by keys and events, and drawn into cells.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use test_support::screen_text::shows_whole;
use test_support::sweep;

use super::facts::NOW;
use crate::dashboard::action::Action;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::kit::view::canvas::to_text;
use crate::dashboard::screen::root::{Appearance, Charset, ScreenRoot};
use crate::dashboard::state::{ScreenSource, SessionSetup, State};
use crate::dashboard::update::handle;
use crate::terms::Timestamp;

/// The sizes at which each screen is kept.
pub(super) const SIZES: [(u16, u16); 3] = [(80, 24), (120, 32), (200, 50)];

pub(super) struct Session {
    pub(super) state: State,
    pub(super) root: ScreenRoot,
    /// What was asked for and not yet looked at.
    pub(super) effects: Vec<Effect>,
}

impl Session {
    pub(super) fn new() -> Self {
        Self::with(setup(), look(Charset::Unicode, true))
    }

    pub(super) fn with(setup: SessionSetup, look: Appearance) -> Self {
        Self { state: State::new(setup), root: ScreenRoot::new(look), effects: Vec::new() }
    }

    pub(super) fn event(&mut self, event: Event) {
        self.effects.extend(handle(&mut self.state, event));
    }

    pub(super) fn later(&mut self, milliseconds: i64) {
        let now = Timestamp(self.state.now.0 + milliseconds);
        self.event(Event::Tick(now));
    }

    pub(super) fn press(&mut self, code: KeyCode) {
        self.key(KeyEvent::new(code, KeyModifiers::NONE));
    }

    pub(super) fn key(&mut self, key: KeyEvent) {
        let action: Action = self.root.on_key(&self.state, key);
        let at = self.state.now;
        self.event(Event::Action { action, at });
    }

    /// Presses a key for each character; `\n` is Enter.
    pub(super) fn type_keys(&mut self, text: &str) {
        for c in text.chars() {
            self.press(if c == '\n' { KeyCode::Enter } else { KeyCode::Char(c) });
        }
    }

    pub(super) fn buffer(&mut self, width: u16, height: u16) -> Buffer {
        self.state.refresh_tables();
        let area = Rect::new(0, 0, width, height);
        let mut buffer = Buffer::empty(area);
        self.root.render(&self.state, area, &mut buffer);
        buffer
    }

    pub(super) fn screen(&mut self, width: u16, height: u16) -> String {
        let screen = to_text(&self.buffer(width, height));
        let header = screen.lines().position(|line| line.starts_with(" 1 Overview"));
        assert!((width, height) != (80, 24) || header <= Some(4), "the header has more than four rows:\n{screen}");
        screen
    }

    /// Asserts that all of `text` can be read from 80x24 up. It may wrap, and a dialog may be scrolled.
    #[track_caller]
    pub(super) fn assert_readable(&mut self, text: &str) {
        assert!(!text.trim().is_empty(), "there is no text to look for");
        let [smallest, others @ ..] = READABLE_SIZES;
        for (width, height) in std::iter::once(smallest).chain(sweep::slice(others, 8)) {
            let before = self.state.clone();
            let first = self.screen(width, height);
            let scrolls = if before.view.overlays.is_empty() { 0 } else { 60 };
            let is_readable = shows_whole(&first, text)
                || (0..scrolls).any(|_| {
                    let action = self.root.on_key(&self.state, KeyCode::Down.into());
                    let at = self.state.now;
                    handle(&mut self.state, Event::Action { action, at });
                    shows_whole(&self.screen(width, height), text)
                });
            assert!(is_readable, "cut off at {width}x{height}: {text}\n{first}");
            self.state = before;
        }
    }

    /// Returns the effects so far and forgets them.
    pub(super) fn take(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Returns the effects so far without lines of the log, and forgets them.
    pub(super) fn take_acts(&mut self) -> Vec<Effect> {
        let mut effects = self.take();
        effects.retain(|effect| !matches!(effect, Effect::Log { .. } | Effect::DiscardTypeAhead));
        effects
    }
}

/// Sizes from 80x24 up: the lowest height at the widths around each change of layout, and samples beyond.
const READABLE_SIZES: [(u16, u16); 16] = [
    (80, 24),
    (81, 24),
    (87, 24),
    (99, 24),
    (104, 24),
    (115, 24),
    (116, 24),
    (121, 24),
    (200, 24),
    (80, 25),
    (80, 50),
    (100, 30),
    (116, 28),
    (120, 32),
    (160, 40),
    (200, 50),
];

pub(super) fn setup() -> SessionSetup {
    SessionSetup {
        host_name: "kafka-07".to_owned(),
        zone: jiff::tz::TimeZone::UTC,
        read_only_reason: None,
        source: ScreenSource::Host,
        starts_in_write_mode: false,
        now: NOW,
    }
}

pub(super) fn look(charset: Charset, colours: bool) -> Appearance {
    Appearance { theme: Theme::built_in(colours), charset, shows_event_times: false }
}
