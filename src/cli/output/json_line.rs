//! Writes a value as one line of JSON.

use std::io::{self, Write};

use serde::Serialize;

pub(in crate::cli) fn write_json_line(out: &mut dyn Write, line: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    out.write_all(b"\n")
}
