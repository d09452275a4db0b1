//! Live reads and changes go to the cluster that the log dirs belong to.
