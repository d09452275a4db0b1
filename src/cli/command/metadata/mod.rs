//! `metadata`: checks, shows, saves, repairs and rebuilds the KRaft metadata log.

pub(crate) mod args;
mod backup;
mod check;
mod show;

use std::io::Write;

use self::args::{MetadataArgs, MetadataCommand};
use crate::cli::output::write_json_line;
use crate::cli::plan_run::PlanRun;
use crate::ops::metadata::{Sources, export};
use crate::ops::offline::request::{MetadataAction, Request};
use crate::ops::{Context, Exit, OpError};
use crate::terms::{CommandLine, Placeholder};

pub(in crate::cli) fn metadata(context: &Context, args: &MetadataArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let json = args.json;
    let (action, plan) = match &args.command {
        MetadataCommand::Check => return check::check(context, json, out),
        MetadataCommand::Show => return show::show(context, json, out),
        MetadataCommand::Export => {
            write_json_line(out, &export(context)?)?;
            return Ok(Exit::Ok);
        }
        MetadataCommand::Backup { to, keep, verify } => {
            return match (to, verify) {
                (Some(dir), _) => backup::save(context, (dir, *keep), json, out),
                (None, Some(file)) => backup::verify(file, json, out),
                (None, None) => Err(OpError::usage("name a directory with --to, or a backup with --verify")),
            };
        }
        MetadataCommand::Repair { refetch, plan } => (MetadataAction::Repair { refetch: *refetch }, plan),
        MetadataCommand::Rebuild(plan) => (MetadataAction::Rebuild, plan),
        MetadataCommand::Quorum(plan) => (MetadataAction::SingleVoter, plan),
    };
    if plan.backup.is_some() && action != MetadataAction::Rebuild {
        return Err(OpError::usage("only a rebuild restores a backup")
            .hint(format!("Run: {}", CommandLine::metadata_rebuild().backup(Placeholder::File))));
    }
    let sources = Sources {
        from: plan.from.clone(),
        facts: plan.facts.clone(),
        backup: plan.backup.clone(),
        features: plan.feature.iter().cloned().collect(),
        allow_missing: plan.allow_missing,
        assume_stopped: plan.assume_stopped,
        trust_settings: plan.trust_settings,
    };
    PlanRun::new(context, Request::Metadata(action, sources), (&plan.answers, json), out).run()
}
