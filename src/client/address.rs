//! Parses and displays broker addresses of the form `HOST:PORT`.

use std::fmt;

#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Address {
    /// A host name or an IP address. An IPv6 address has no brackets.
    pub host: String,
    /// The TCP port. Parsing rejects 0.
    pub port: u16,
}

impl Address {
    /// Parses `HOST:PORT` or `[IPV6]:PORT`, with an optional `PROTOCOL://` prefix.
    pub fn parse(text: &str) -> Result<Self, String> {
        let error = || format!("\"{text}\" is not of the form HOST:PORT");
        let trimmed = text.trim();
        let host_and_port = trimmed.split_once("://").map_or(trimmed, |(_, rest)| rest);
        let (host, port) = host_and_port.rsplit_once(':').ok_or_else(error)?;
        let in_brackets = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let host = in_brackets.unwrap_or(host);
        let port: u16 = port.parse().map_err(|_| error())?;
        let is_valid_host = !host.is_empty() && !host.contains(|c: char| c.is_whitespace() || c == '/');
        let is_ipv6_without_brackets = in_brackets.is_none() && host.contains(':');
        if !is_valid_host || is_ipv6_without_brackets || port == 0 {
            return Err(error());
        }
        Ok(Self { host: host.to_owned(), port })
    }

    /// Parses a comma-separated list of addresses.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        let entries = text.split(',').map(str::trim);
        let list: Vec<_> = entries.filter(|entry| !entry.is_empty()).map(Self::parse).collect::<Result<_, _>>()?;
        if list.is_empty() {
            return Err("the list is empty: expected at least one HOST:PORT".to_owned());
        }
        Ok(list)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            return write!(f, "[{}]:{}", self.host, self.port);
        }
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_kafka_writes_them() {
        for text in ["kafka-1:9092", "[::1]:9092", "10.0.0.1:1"] {
            assert_eq!(Address::parse(text).unwrap().to_string(), text);
        }
        assert_eq!(Address::parse("SASL_SSL://b:9093").unwrap().to_string(), "b:9093");
        for text in ["", "host", "host:", ":9092", "host:0", "host:70000", "::1:9092", "a b:1"] {
            assert!(Address::parse(text).is_err(), "{text}");
        }
        assert_eq!(Address::parse_list("a:1, b:2,").unwrap().len(), 2);
        assert!(Address::parse_list(" , ").is_err());
    }
}
