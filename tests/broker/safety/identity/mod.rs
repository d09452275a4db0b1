//! krescue acts only on the cluster that the log dirs belong to.
