//! Gives the mock brokers several topics with their own retention, and quotas of every level.
//!
//! Each topic has one partition, which has received one record of 1 MiB an hour for a week.

use std::collections::BTreeMap;

use super::scripted::{ALTER_CONFIGS, ALTER_QUOTAS, CONFIGS, LIST_OFFSETS, LOG_DIRS, QUOTAS, Script};
use super::scripted::{body, int, list, long, short, text};

const HOUR: i64 = 3_600_000;
const RECORDS: i64 = 168;

pub(super) struct Settings {
    /// The `retention.ms` of each topic.
    pub(super) topics: BTreeMap<String, String>,
    /// The producer quotas, by levels such as `user=alice` or `user,client-id=loud`.
    pub(super) quotas: BTreeMap<String, f64>,
}

struct Reader<'a>(&'a [u8]);

impl Reader<'_> {
    fn take<const N: usize>(&mut self) -> [u8; N] {
        self.0.split_off(..N).unwrap().try_into().unwrap()
    }

    fn count(&mut self) -> usize {
        usize::from(self.take::<1>()[0].saturating_sub(1))
    }

    fn text(&mut self) -> String {
        let len = self.count();
        String::from_utf8(self.0.split_off(..len).unwrap().to_vec()).unwrap()
    }
}

pub(super) fn answer(script: &mut Script, id: i32, key: i16, request: &[u8]) -> Option<Vec<u8>> {
    let settings = script.several.as_ref()?;
    let mut request = Reader(body(request));
    Some(match key {
        CONFIGS if request.0[1] == 2 => list((0..request.count()).map(|_| {
            let _ = request.take::<1>();
            let topic = request.text();
            for _ in 0..request.count() {
                request.text();
            }
            request.take::<1>();
            let values =
                [("retention.ms", &*settings.topics[&topic]), ("retention.bytes", "-1"), ("cleanup.policy", "delete")];
            let values = values.map(|(key, value)| fields![text(key), text(value), [0, 1, 0], list([]), [0, 0]]);
            fields![short(0), [0, 2], text(&topic), list(values)]
        })),
        ALTER_CONFIGS => {
            let _ = request.take::<2>();
            let topic = request.text();
            let (.., value) = (request.count(), request.text(), request.take::<1>(), request.text());
            let code = (!request.0.ends_with(&[1, 0])).then(|| script.change(id));
            if code == Some(0) {
                script.several.as_mut()?.topics.insert(topic.clone(), value);
            }
            list([fields![short(code.unwrap_or(0)), [0, 2], text(&topic)]])
        }
        LIST_OFFSETS => {
            let _ = request.take::<6>();
            let topic = request.text();
            let _ = request.take::<9>();
            let first = jiff::Timestamp::now().as_millisecond() - RECORDS * HOUR;
            let offset = match i64::from_be_bytes(request.take()) {
                -1 => RECORDS,
                since => ((since - first + HOUR / 2) / HOUR).max(0),
            };
            list([fields![
                text(&topic),
                list([fields![int(0), short(0), long(first + offset * HOUR), long(offset), int(1)]])
            ]])
        }
        LOG_DIRS => {
            let replica =
                |topic: &String| fields![text(topic), list([fields![int(0), long(RECORDS << 20), long(0), [0]]])];
            list([fields![short(0), text("/d1"), list(settings.topics.keys().map(replica))]])
        }
        QUOTAS => {
            let entries = settings.quotas.iter().map(|(level, rate)| {
                fields![entity(level), list([fields![text("producer_byte_rate"), rate.to_be_bytes()]])]
            });
            [short(0), vec![0], list(entries)].concat()
        }
        ALTER_QUOTAS => {
            request.count();
            let parts = (0..request.count()).map(|_| {
                let kind = request.text();
                let name = request.text();
                let _ = request.take::<1>();
                if name.is_empty() { kind } else { format!("{kind}={name}") }
            });
            let level = parts.collect::<Vec<_>>().join(",");
            let (.., rate) = (request.count(), request.text(), f64::from_be_bytes(request.take()));
            let code = script.change(id);
            let quotas = &mut script.several.as_mut()?.quotas;
            match (code, request.take::<1>()) {
                (0, [0]) => quotas.insert(level.clone(), rate),
                (0, _) => quotas.remove(&level),
                _ => None,
            };
            list([fields![short(code), [0], entity(&level)]])
        }
        _ => return None,
    })
}

fn entity(level: &str) -> Vec<u8> {
    list(level.split(',').map(|part| match part.split_once('=') {
        Some((kind, name)) => fields![text(kind), text(name)],
        None => fields![text(part), [0]],
    }))
}
