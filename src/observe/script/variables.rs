//! The variables of a script. A value with `DOUBT` in it is a guess.

use std::collections::{BTreeMap, BTreeSet};

use super::syntax::is_in;
use crate::observe::start_command::{DOUBT, UNKNOWN};

/// Stands for every name.
const ANY: &str = "*";

#[derive(Clone, Default)]
pub(super) struct Variables {
    pub(super) values: BTreeMap<String, String>,
    pub(super) exported: BTreeSet<String>,
    pub(super) exports_all: bool,
    /// Every assignment so far, in order.
    pub(super) history: Vec<(String, String)>,
    /// The assignments that may happen at any time, such as those in a function.
    pub(super) unordered: BTreeSet<(String, String)>,
}

impl Variables {
    pub(super) fn get(&self, name: &str) -> Option<String> {
        let value = self.values.get(name);
        let mut others = self.unordered.iter();
        match others.find(|other| other.0 == ANY || other.0 == name && Some(&other.1) != value) {
            Some((_, other)) => Some(format!("{}{DOUBT}", value.unwrap_or(other))),
            None if value.is_none() && is_in("HOME HOSTNAME USER UID", name) => Some(UNKNOWN.into()),
            None => value.or(self.values.get(ANY)).cloned(),
        }
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.into(), value.into());
        self.history.push((name.into(), value.into()));
        self.exported.extend(self.exports_all.then(|| name.into()));
    }

    /// Sets `$@` and `$1` to `$9`. `None` makes them unknown.
    pub(super) fn set_arguments(&mut self, arguments: Option<&[String]>) {
        let unknown = vec![UNKNOWN.to_string(); 9];
        let arguments = arguments.unwrap_or(&unknown);
        self.values.retain(|name, _| !matches!(name.parse(), Ok(1_u8..)));
        self.values.insert("@".into(), arguments.join(" "));
        self.values.extend((1..10).map(|number| number.to_string()).zip(arguments.to_vec()));
    }

    /// Makes a guess of every variable, set or not.
    pub(super) fn doubt_all(&mut self) {
        self.values.values_mut().for_each(|value| value.push(DOUBT));
        self.set(ANY, &DOUBT.to_string());
    }
}
