//! Reads the KRaft metadata of a node: its own log, and that of the controllers.

pub(crate) mod controllers;
mod image;
mod node;

pub(super) use self::image::image_if_lost;
pub(crate) use self::image::{committed_image, has_other_controllers};
pub(crate) use self::node::{read_node, unreadable};
