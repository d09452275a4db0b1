//! Makes the keys that sentences on screen mention clickable, as in "Press F to free space".

use crossterm::event::KeyCode;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use crate::dashboard::kit::view::cells;
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};

/// The word before a key, in lower case.
const PRESS: [char; 5] = ['p', 'r', 'e', 's', 's'];

pub(super) fn first_mentioned_key(text: &str) -> Option<KeyCode> {
    let letters: Vec<char> = text.chars().collect();
    (0..letters.len()).find_map(|at| Some(mention_at(&letters, at)?.0))
}

/// Makes each "press KEY" that was drawn in `area` clickable.
pub(crate) fn make_clickable(area: Rect, buf: &Buffer) {
    let letter = |cell: Option<&Cell>| cell?.symbol().chars().next();
    for row in area.rows() {
        let letters: Vec<char> = row.positions().map(|at| letter(buf.cell(at)).unwrap_or(' ')).collect();
        for (at, letter) in letters.iter().enumerate() {
            if matches!(letter, 'p' | 'P')
                && let Some((key, width)) = mention_at(&letters, at)
            {
                let target = Rect::new(row.x + cells(at), row.y, cells(width), 1);
                mark_clickable(target, ClickTarget::Key(key));
            }
        }
    }
}

/// Returns the key of the mention that starts at `at`, and the length of that mention.
fn mention_at(letters: &[char], at: usize) -> Option<(KeyCode, usize)> {
    let (before, rest) = letters.split_at_checked(at)?;
    let (word, rest) = rest.split_at_checked(PRESS.len())?;
    let is_press = word.iter().map(char::to_ascii_lowercase).eq(PRESS);
    if !is_press || before.last().is_some_and(|letter| *letter != ' ') {
        return None;
    }
    let name = rest.strip_prefix(&[' '])?;
    let name = name.split(|letter| matches!(letter, ' ' | '.' | ',' | ';')).next()?;
    let key = match name {
        ['E', 'n', 't', 'e', 'r'] => KeyCode::Enter,
        ['E', 's', 'c'] => KeyCode::Esc,
        [letter] => KeyCode::Char(*letter),
        _ => return None,
    };
    Some((key, PRESS.len() + 1 + name.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_word_and_a_whole_key_are_a_mention() {
        assert_eq!(first_mentioned_key("Done. Press U."), Some(KeyCode::Char('U')));
        assert_eq!(first_mentioned_key("or press Enter, then"), Some(KeyCode::Enter));
        for text in ["compress R", "press Rx", "pressed R", "press"] {
            assert_eq!(first_mentioned_key(text), None, "{text}");
        }
    }
}
