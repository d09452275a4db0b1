//! Asks the controllers about their quorum, and samples a dedicated controller.

mod sampler;
mod voters;

pub(crate) use self::sampler::{ControllerSampler, MetadataView};
pub(crate) use self::voters::VoterClients;
