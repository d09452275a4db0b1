//! The data of the demos that show one broker's disk, and the answers of its cluster.

mod answers;
mod damage;
mod dying_disk;
mod generate;
mod no_leader;
