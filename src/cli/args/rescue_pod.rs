//! Arguments of `rescue-pod`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::ops::rescue_pod::RunAs;

/// Arguments of `rescue-pod`.
#[derive(Debug, ClapArgs)]
pub struct RescuePodArgs {
    /// The output of kubectl get pod NAME -o json [default: standard input]
    #[arg(value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// An image that has krescue [default: copy krescue into the broker's image]
    #[arg(long, value_name = "IMAGE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) image: Option<String>,
    /// The broker's container, if it is not recognized
    #[arg(long, value_name = "NAME")]
    pub(crate) container: Option<String>,
    /// Run as this user instead of the broker's, such as 0 for root
    #[arg(long, value_name = "UID[:GID]", value_parser = parse_user)]
    pub(crate) user: Option<RunAs>,
    /// Print the manifest and the commands as one JSON line
    #[arg(long)]
    pub(crate) json: bool,
    /// Answer the kubectl plugin
    #[arg(long, hide = true, value_name = "STEP")]
    pub(crate) plugin: Option<PluginStep>,
}

/// The moments at which the kubectl plugin asks krescue.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum PluginStep {
    Check,
    Hold,
    Release,
}

fn parse_user(text: &str) -> Result<RunAs, String> {
    // Kubernetes accepts ids up to the largest `i32`.
    let id = |text: &str| {
        let id = text.parse::<i32>().ok().and_then(|id| u64::try_from(id).ok());
        id.ok_or_else(|| "expected numeric ids, such as 1001 or 1001:0".to_owned())
    };
    let (user, group) = text.split_once(':').map_or((text, None), |(user, group)| (user, Some(group)));
    Ok(RunAs { user: id(user)?, group: group.map(id).transpose()? })
}
