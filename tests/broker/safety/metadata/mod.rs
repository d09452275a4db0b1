//! Real nodes confirm the predictions for a damaged metadata log.
