//! Finds text on a screen.

/// Checks whether `screen` shows all of `text`, on one line or wrapped over consecutive lines of one frame.
pub fn shows_whole(screen: &str, text: &str) -> bool {
    fn squeeze(text: &str) -> String {
        text.split_whitespace().collect()
    }
    fn continues(rows: &[Vec<String>], rest: &str) -> bool {
        let Some((row, below)) = rows.split_first() else {
            return false;
        };
        row.iter().filter(|part| !part.is_empty()).any(|part| {
            let next = rest.strip_prefix(part.as_str());
            part.starts_with(rest) || next.is_some_and(|rest| continues(below, rest))
        })
    }
    let text = squeeze(text);
    let parts = |line: &str| line.split(['│', '┃']).map(squeeze).collect();
    let rows: Vec<Vec<String>> = screen.lines().map(parts).collect();
    rows.iter().enumerate().any(|(y, row)| {
        row.iter().any(|part| {
            let mut rests = part.char_indices().filter_map(|(at, _)| text.strip_prefix(&part[at..]));
            part.contains(&text) || rests.any(|rest| continues(&rows[y + 1..], rest))
        })
    })
}
