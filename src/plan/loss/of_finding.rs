//! What a single finding says about lost records.

use crate::log::{Finding, FindingCode, Severity};

/// Checks whether a finding says that the log ends below its high watermark, and no leader is proved to have the rest.
pub(crate) fn has_lost_tail(finding: &Finding) -> bool {
    finding.code == FindingCode::EndBelowHighWatermark && finding.lost_records.is_none()
}

impl Finding {
    /// Checks whether this finding cannot be about any record.
    pub(crate) fn is_quiet(&self) -> bool {
        self.severity == Severity::Routine && self.offset.is_none()
    }

    /// Checks whether Kafka's recovery removes the bytes of this finding.
    pub(crate) fn is_cut(&self) -> bool {
        use FindingCode as Code;
        let removes = matches!(
            self.code,
            Code::TornTail
                | Code::ZeroTail
                | Code::CrcMismatch
                | Code::LengthTooSmall
                | Code::LengthPastEnd
                | Code::ControlRecordInvalid
                | Code::OffsetsGoBack
                | Code::OffsetOverflow
                | Code::SegmentDropped
                | Code::LogStartBeyondEnd
                | Code::SwapIncomplete
        );
        removes && self.lost_bytes > 0 && !self.survives_startup()
    }
}
