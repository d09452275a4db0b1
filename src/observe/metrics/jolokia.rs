//! Parses a Jolokia response: one JSON object with a value for each bean.

use serde_json::Value;

use super::error::MetricsError;
use super::object_name::properties;
use super::sample::{BootMetrics, Gauge, count};

/// The request path, appended to the agent's base path.
pub(super) const REQUEST: &str = "/read/kafka.log:type=LogManager,name=remaining*,*/Value";

/// Returns the recovery gauges in a response. The beans exist only during recovery, so the result is otherwise empty.
///
/// # Errors
///
/// Fails if the text is not JSON or Jolokia reports an error.
pub(in crate::observe) fn parse(text: &[u8]) -> Result<BootMetrics, MetricsError> {
    let answer: Value = serde_json::from_slice(text).map_err(MetricsError::NotJolokia)?;
    let mut metrics = BootMetrics::default();
    match answer.get("status").and_then(Value::as_u64) {
        Some(200) => {}
        // No bean matches: no recovery is running.
        Some(404) => return Ok(metrics),
        status => {
            let message = answer.get("error").and_then(Value::as_str).unwrap_or("").to_owned();
            return Err(MetricsError::Jolokia { status, message });
        }
    }
    let beans = answer.get("value").and_then(Value::as_object);
    for (name, bean) in beans.into_iter().flatten() {
        take(name, bean, &mut metrics);
    }
    Ok(metrics)
}

fn take(name: &str, bean: &Value, metrics: &mut BootMetrics) -> Option<()> {
    let found = properties(name);
    let of = |key: &str| found.iter().find(|(k, _)| k == key).map(|(_, v)| v);
    let gauge = Gauge::of(of("name")?)?;
    let value = count(bean.get("Value")?.as_f64()?)?;
    let thread = of("threadNum").and_then(|thread| thread.parse().ok());
    metrics.take(gauge, of("dir")?.clone(), thread, value);
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Responses of Jolokia 2.1.2, recorded during and after a real recovery.
    #[test]
    fn real_answers_are_read() {
        let of_3_9_1 = include_bytes!("../../../tests/golden/metrics/3.9.1-jolokia.json");
        let of_4_4_0 = include_bytes!("../../../tests/golden/metrics/4.4.0-jolokia.json");
        for (text, logs, segments) in
            [(&of_3_9_1[..], [2, 1204], [4, 3, 3, 1]), (&of_4_4_0[..], [7, 1214], [2, 1, 0, 0])]
        {
            let mut parsed = parse(text).unwrap();
            parsed.logs_left.sort();
            let dirs = ["/var/lib/kafka/data1", "/var/lib/kafka/data2"].map(str::to_owned);
            let left: Vec<_> = dirs.into_iter().zip(logs).collect();
            assert_eq!(parsed.logs_left, left);
            parsed.segments_left.sort_by_key(|of| (of.dir.clone(), of.thread));
            let left_segments = parsed.segments_left.iter().map(|of| of.segments);
            assert_eq!(left_segments.collect::<Vec<_>>(), segments);
        }
        let after = include_bytes!("../../../tests/golden/metrics/4.4.0-jolokia-after.json");
        assert_eq!(parse(after).unwrap(), BootMetrics::default());
    }

    #[test]
    fn other_responses_are_empty_or_errors() {
        assert_eq!(parse(br#"{"status":404}"#).unwrap(), BootMetrics::default());
        assert!(parse(b"<html>").unwrap_err().to_string().contains("not a Jolokia response"));
        let refused = br#"{"status":403,"error":"java.lang.SecurityException : no"}"#;
        assert_eq!(
            parse(refused).unwrap_err().to_string(),
            "Jolokia returned status 403 java.lang.SecurityException : no"
        );
        assert_eq!(parse(b"[]").unwrap_err().to_string(), "Jolokia returned no status");
        let odd = br#"{"status":200,"value":{"kafka.log:name=remainingLogsToRecover":{"Value":"x"},"":1}}"#;
        assert_eq!(parse(odd).unwrap(), BootMetrics::default());
    }
}
