/// Release 0.4.0 knows no negative lead and no history, and lets its lead shrink by a millisecond per second.
extension ClockReading {
    /// The form for such a peer. The lead is raised by what the peer will take off.
    package init(_ reading: TimeReading) {
        let leadMs = UInt64(clamping: reading.leads.leadMs)
        self.init(
            hostMs: reading.hostMs, timeMs: reading.timeMs, decidedMs: reading.decidedMs, decidedLeadMs: 0,
            floorMs: reading.floorMs, isFloorAgreed: reading.isFloorAgreed)
        if leadMs > 0, timeMs != nil { decidedLeadMs = leadMs + shrunkMs }
    }

    fileprivate var shrunkMs: UInt64 { (max(timeMs ?? 0, decidedMs) - decidedMs) / 1_000 }
}

extension TimeReading {
    /// What such a peer has reported. Its history yields to any that this release has changed.
    package init(_ reading: ClockReading) {
        let leadMs = min(reading.decidedMs, reading.decidedLeadMs - min(reading.decidedLeadMs, reading.shrunkMs))
        let periods = leadMs == 0 ? [] : [Period(fromMs: reading.decidedMs, dayMs: reading.decidedMs - leadMs)]
        self.init(
            hostMs: reading.hostMs, timeMs: reading.timeMs, decidedMs: reading.decidedMs, floorMs: reading.floorMs,
            isFloorAgreed: reading.isFloorAgreed, leads: Leads(changedMs: 0, settlesMs: 0, periods: periods))
    }

    /// The reading in a response of either form.
    package init?(_ message: Message) {
        switch message {
        case .timeReading(let reading): self = reading
        case .clockReading(let reading): self.init(reading)
        default: return nil
        }
    }
}

extension ProtocolFeatures {
    /// How a node with these features is asked for its clocks; nil if it has no time of the cluster.
    package var timeRequest: Message? {
        contains(.fifthRelease) ? .timeRequest : contains(.fourthRelease) ? .clockRequest : nil
    }
}
