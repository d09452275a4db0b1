//! Chooses a topic or a partition by a part of its name. Every form and the command line use it.

use std::sync::Arc;

use super::cursor;
use super::fold::is_internal;
use super::sort::natural;
use crate::terms::Order;

/// Returns the names that contain `typed`, in any case. The exact name comes first, then those that start with it.
/// Kafka's own topics come last.
pub(crate) fn matching<'a>(typed: &str, names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let part = typed.to_lowercase();
    let mut names: Vec<&str> = names.filter(|name| name.to_lowercase().contains(&part)).collect();
    let rank = |name: &str| (name != typed, !name.starts_with(typed), is_internal(name));
    names.order_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| natural(a, b)));
    names.dedup();
    names
}

/// The list below a field that takes a name.
#[derive(Debug, Clone, Default)]
pub(crate) struct NameChoice {
    pub(crate) matches: Arc<[String]>,
    /// The index of the name that Tab and Enter take.
    pub(crate) selected: usize,
}

impl NameChoice {
    pub(crate) fn new<'a>(typed: &str, names: impl Iterator<Item = &'a str>) -> Self {
        Self { matches: matching(typed, names).into_iter().map(str::to_owned).collect(), selected: 0 }
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.matches.get(self.selected).map(String::as_str)
    }

    /// Moves the selection. Returns `false` for a step down from the last name, because the next field is below it.
    pub(crate) fn move_by(&mut self, rows: isize) -> bool {
        if rows == 1 && self.selected + 1 >= self.matches.len() {
            return false;
        }
        self.selected = cursor::moved(self.selected, rows, self.matches.len());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_part_finds_a_name_and_the_likeliest_comes_first() {
        let names = ["__orders", "eu.Orders", "orders-10", "orders-9", "orders", "clicks", "orders"];
        assert_eq!(matching("orders", names.into_iter()), ["orders", "orders-9", "orders-10", "eu.Orders", "__orders"]);
    }
}
