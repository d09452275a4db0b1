//! `evacuate`: copies a log dir off a failing disk, and then salvages the copies that lack bytes.
//!
//! These are two plans, because only the copy shows what is unreadable, and a loss is shown before it is confirmed.

use std::io::Write;

use super::plan_run::PlanRun;
use crate::cli::args::{Answers, EvacuateArgs};
use crate::host::presence::wait_for_job_exit;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::request::Request;
use crate::ops::{Context, Exit, OpError};

pub(in crate::cli) fn evacuate(context: &Context, args: &EvacuateArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if let Some(from) = args.from.as_ref().filter(|it| !it.join("meta.properties").is_file()) {
        let text = format!("--from {}: this is not a log dir", from.display());
        return Err(OpError::usage(text).hint("Name the directory that has the other broker's meta.properties."));
    }
    let request = EvacuationRequest {
        from: args.from.clone(),
        no_other_copy: args.no_other_copy,
        ..EvacuationRequest::new(args.source.clone(), args.to.clone())
    };
    let request = Request::Evacuate(request);
    let mut copy = PlanRun::new(context, request.clone(), (&args.answers, args.json), out);
    let exit = copy.run_in_place()?;
    let Some((context, candidate)) = copy.sequel.take() else {
        return Ok(exit);
    };
    wait_for_job_exit(&candidate);
    // A hash names the first plan only.
    let answers = match args.answers.yes {
        Some(_) => Answers::default(),
        None => args.answers.clone(),
    };
    let mut salvage = PlanRun::new(&context, request, (&answers, args.json), out);
    salvage.unfixed_problems = usize::from(exit != Exit::Ok);
    salvage.run()
}
