//! Turns many similar items into one line.

use std::collections::HashMap;
use std::fmt::Display;
use std::hash::Hash;

use super::options::verbose;
use crate::present::loss::fitting_names;
use crate::present::text::count;

/// Groups items by a key. Groups and their items keep the order in which they first appear.
pub(crate) fn group_by<T, K: Eq + Hash + Clone>(
    items: impl IntoIterator<Item = T>,
    key_of: impl Fn(&T) -> K,
) -> Vec<(K, Vec<T>)> {
    let mut indexes = HashMap::new();
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for item in items {
        let key = key_of(&item);
        let index = *indexes.entry(key.clone()).or_insert(groups.len());
        match groups.get_mut(index) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

/// Lists the first `max` names and counts the rest: "a-0, a-1 and 7 more". With `--verbose`, lists all of them.
pub(crate) fn name_some(names: impl IntoIterator<Item = impl Display>, max: usize) -> String {
    let mut shown: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    let fitting = if verbose() { shown.len() } else { fitting_names(&shown, max) };
    match shown.drain(fitting..).count() {
        0 => shown.join(", "),
        rest => format!("{} and {} more", shown.join(", "), count(rest as u64)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_keep_their_order() {
        let groups = group_by([3, 2, 5, 4], |number| number % 2);
        assert_eq!(groups, [(1, vec![3, 5]), (0, vec![2, 4])]);
    }

    #[test]
    fn a_long_list_counts_the_rest() {
        assert_eq!(name_some(["a", "b"], 2), "a, b");
        assert_eq!(name_some(["a", "b", "c", "d"], 2), "a, b and 2 more");
    }
}
