//! The part of `segments` that explains an unexpected verdict, as text and as JSON.

use std::io::{self, Write};

use serde::Serialize;

use crate::cli::output;
use crate::ops::Context;
use crate::ops::admin::workflow::kafka_options;
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::plan::retention::{LogRetention, RetainedLog};
use crate::present::retention::advice::Advice;

/// The cause of an unexpected verdict or of a compacted partition's size, and the steps that change it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Explanation {
    cause: &'static str,
    /// The bytes that the cause keeps, if it is about the size.
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<u64>,
    text: String,
    steps: Vec<ExplainedStep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct ExplainedStep {
    text: String,
    /// A shell command, if the step has one.
    command: Option<String>,
}

impl Explanation {
    /// Returns the explanation of a partition that was judged by its own limits, if it needs one.
    pub(crate) fn of(context: &Context, read: &HostLogs, log: &RetainedLog, judged: &LogRetention) -> Option<Self> {
        Some(Self::new(context, Advice::of(log, judged, &read.settings, read.host.now)?))
    }

    pub(super) fn new(context: &Context, advice: Advice) -> Self {
        let options = planning_options(context);
        let client = kafka_options(context, context.bootstrap.as_deref().unwrap_or("HOST:PORT"));
        let steps = advice
            .steps
            .into_iter()
            .map(|step| ExplainedStep { command: step.command(&options, &client), text: step.text });
        Self { cause: advice.name, bytes: advice.bytes, text: advice.cause, steps: steps.collect() }
    }

    pub(super) fn write_body(&self, out: &mut dyn Write) -> io::Result<()> {
        output::paragraph(out, 2, &self.text)?;
        for step in &self.steps {
            output::hanging(out, "  - ", &step.text)?;
            if let Some(command) = &step.command {
                writeln!(out, "      {}", output::command(command))?;
            }
        }
        Ok(())
    }
}
