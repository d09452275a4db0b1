//! Plans the move of a partition to another log dir while the broker is stopped.
//!
//! [`plan_relocation`] decides whether the move is allowed, and orders the steps. On the same file system, the
//! directory is just renamed. Otherwise:
//!
//! 1. The files are copied into a `-delete` directory, under names that Kafka does not load. Kafka removes such a
//!    directory by itself, so an interruption here has no effect.
//! 2. The copy is renamed to the partition's name.
//! 3. The source is renamed to the `-delete` name, and then removed.
//!
//! Each rename is durable before the next step. Between the two, the partition is complete in both log dirs, and Kafka
//! would exit with `Duplicate log directories`. The opposite order would let Kafka create an empty log. A rerun
//! continues from any of these states. So does a new plan, which finds the copy in place.

mod decide;
mod inputs;
mod outcome;

pub(crate) use decide::plan_relocation;
pub(crate) use inputs::{FreeCapacity, RelocationInputs, SourceFile, TargetCopy};
pub(crate) use outcome::{Relocation, RelocationPlan};
