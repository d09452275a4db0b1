//! Colors by role, read from `assets/themes`.

use ratatui::style::{Color, Modifier, Style};
use serde::Deserialize;

use crate::check::verdict::Urgency;
use crate::dashboard::state::notice::NoticeLevel;
use crate::log::Severity;
use crate::present::plan_line::Tone;

const DEFAULT: &str = include_str!("../../../../assets/themes/default.toml");
const TERMINAL: &str = include_str!("../../../../assets/themes/terminal.toml");
const MONO: &str = include_str!("../../../../assets/themes/mono.toml");

#[derive(Debug, thiserror::Error)]
pub enum ThemeError {
    /// The file is not TOML, or it lacks a role.
    #[error("not a theme: {0}")]
    Layout(#[from] toml::de::Error),
    /// A word is neither a color nor an attribute.
    #[error("{role}: \"{word}\" is not a color or an attribute")]
    Word { role: &'static str, word: String },
}

/// A style for each role on the screen.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Theme {
    pub text: Style,
    /// Labels and decoration.
    pub dim: Style,
    pub title: Style,
    pub key: Style,
    /// Something that is healthy.
    pub good: Style,
    /// Something that is in progress.
    pub busy: Style,
    pub warn: Style,
    /// A failure or a loss of data.
    pub danger: Style,
    /// The row under the cursor.
    pub selected: Style,
    pub marked: Style,
    /// The filled part of a bar.
    pub bar: Style,
    /// The empty part of a bar.
    pub bar_rest: Style,
    pub tab: Style,
    /// The title line while write mode is enabled.
    pub armed: Style,
    /// Lines around boxes.
    pub border: Style,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ThemeFile {
    text: String,
    dim: String,
    title: String,
    key: String,
    good: String,
    busy: String,
    warn: String,
    danger: String,
    selected: String,
    marked: String,
    bar: String,
    bar_rest: String,
    tab: String,
    armed: String,
    border: String,
}

impl Theme {
    /// Returns the theme of the terminal's own colors, or the one without colors.
    pub fn built_in(has_colors: bool) -> Self {
        let text = if has_colors { TERMINAL } else { MONO };
        Self::parse(text).unwrap_or_default()
    }

    pub fn named(name: &str) -> Option<Self> {
        match name {
            "default" => Self::parse(DEFAULT).ok(),
            "terminal" => Some(Self::built_in(true)),
            "mono" => Some(Self::built_in(false)),
            _ => None,
        }
    }

    pub fn parse(text: &str) -> Result<Self, ThemeError> {
        let file: ThemeFile = toml::from_str(text)?;
        Ok(Self {
            text: parse_style("text", &file.text)?,
            dim: parse_style("dim", &file.dim)?,
            title: parse_style("title", &file.title)?,
            key: parse_style("key", &file.key)?,
            good: parse_style("good", &file.good)?,
            busy: parse_style("busy", &file.busy)?,
            warn: parse_style("warn", &file.warn)?,
            danger: parse_style("danger", &file.danger)?,
            selected: parse_style("selected", &file.selected)?,
            marked: parse_style("marked", &file.marked)?,
            bar: parse_style("bar", &file.bar)?,
            bar_rest: parse_style("bar_rest", &file.bar_rest)?,
            tab: parse_style("tab", &file.tab)?,
            armed: parse_style("armed", &file.armed)?,
            border: parse_style("border", &file.border)?,
        })
    }

    pub(crate) fn heading(&self) -> Style {
        self.dim.patch(self.title)
    }

    /// Returns the style of a label that must stand out, such as the verdict: `style` as the background.
    pub(crate) fn badge(style: Style) -> Style {
        style.add_modifier(Modifier::REVERSED | Modifier::BOLD)
    }

    pub(crate) fn urgency(&self, urgency: Urgency) -> Style {
        match urgency {
            Urgency::Fine => self.good,
            Urgency::InProgress => self.busy,
            Urgency::NeedsAction => self.warn,
            Urgency::Danger => self.danger,
        }
    }

    pub(crate) fn severity(&self, severity: Severity) -> Style {
        match severity {
            Severity::Routine => self.dim,
            Severity::Warning => self.warn,
            Severity::Loss | Severity::Fatal => self.danger,
        }
    }

    pub(crate) fn notice_level(&self, level: NoticeLevel) -> Style {
        match level {
            NoticeLevel::Note => self.busy,
            NoticeLevel::Warn => self.warn,
            NoticeLevel::Error => self.danger,
        }
    }

    pub(crate) fn tone(&self, tone: Tone) -> Style {
        match tone {
            Tone::Plain => self.text,
            Tone::Good => self.good,
            Tone::Warn => self.warn,
            Tone::Danger => self.danger,
        }
    }
}

/// Parses a style such as `bold white on red`. A color after `on` is the background.
fn parse_style(role: &'static str, words: &str) -> Result<Style, ThemeError> {
    let mut style = Style::new();
    let mut is_background = false;
    for word in words.split_whitespace() {
        let modifier = match word {
            "on" => {
                is_background = true;
                continue;
            }
            "bold" => Modifier::BOLD,
            "dim" => Modifier::DIM,
            "italic" => Modifier::ITALIC,
            "underline" => Modifier::UNDERLINED,
            "reverse" => Modifier::REVERSED,
            _ => {
                let color: Color = word.parse().map_err(|_| ThemeError::Word { role, word: word.to_owned() })?;
                style = if std::mem::take(&mut is_background) { style.bg(color) } else { style.fg(color) };
                continue;
            }
        };
        style = style.add_modifier(modifier);
    }
    Ok(style)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_built_in_themes_parse() {
        let theme = Theme::parse(TERMINAL).unwrap();
        assert_eq!(theme.armed, Style::new().fg(Color::White).bg(Color::Red).add_modifier(Modifier::BOLD));
        assert!(Theme::parse(MONO).is_ok());
    }

    #[test]
    fn a_theme_without_colours_sets_none() {
        let theme = Theme::built_in(false);
        for style in [theme.danger, theme.armed, theme.selected, theme.bar] {
            assert_eq!((style.fg, style.bg), (None, None));
        }
    }

    #[test]
    fn a_bad_word_names_its_role() {
        let text = MONO.replace("danger = \"bold\"", "danger = \"crimson-ish\"");
        let error = Theme::parse(&text).unwrap_err().to_string();
        assert_eq!(error, "danger: \"crimson-ish\" is not a color or an attribute");
    }
}
