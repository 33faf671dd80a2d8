import Wire

/// Admits the frames that one sender has sent together, and refuses the requests among them that the node cannot take.
///
/// Only `Node.settle` can change the ring or the node's standing, so equal headers of a batch share one admission. A value must
/// not outlive its batch.
struct FrameAdmission {
    private let sender: NodeID
    /// The last header that has passed every check.
    private var admitted: FrameHeader?

    /// `sender` is `.none` for a client.
    init(from sender: NodeID) { self.sender = sender }

    /// The header by which a parked request is checked: its own, unless a mutation replaces a field.
    static func header(ofParked header: FrameHeader, _ context: NodeContext) -> FrameHeader {
        var header = header
        if Mutation.parkedRequestIgnoresEpoch.isOn { header.epoch = context.epoch }
        if Mutation.parkedRequestIgnoresAge.isOn { header.time = HybridTime(milliseconds: context.wallMs) }
        return header
    }

    // MARK: Single frames

    /// Returns false after refusing the request.
    func admitRequest(
        _ message: Message, _ header: FrameHeader, on channel: ChannelID, _ rollback: borrowing RollbackDetector,
        _ rings: inout RingManager, _ context: inout NodeContext
    ) -> Bool {
        var refusal = context.refusal(of: message, header, from: sender)
        if refusal == nil {
            rings.compareEpochs(header, with: sender, &context)
            refusal = context.presentRefusal(of: message, header, from: sender, rollback)
        }
        guard let refusal else { return true }
        context.refuse(channel, header.requestID, refusal.code, refusal.detail)
        return false
    }

    func admitAnswer(_ header: FrameHeader, _ rings: inout RingManager, _ context: inout NodeContext) -> Bool {
        guard context.time.standing.isKnown else { return false }
        guard context.witness(header.time) else {
            context.counters[.clockDriftRefused] += 1
            return false
        }
        rings.compareEpochs(header, with: sender, &context)
        return true
    }

    // MARK: Frames of a batch

    /// Returns false after refusing the request.
    @inline(__always)
    mutating func admitNextRequest(
        _ frame: Frame, on channel: ChannelID, _ rollback: borrowing RollbackDetector, _ rings: inout RingManager,
        _ context: inout NodeContext
    ) -> Bool {
        if sharesAdmission(frame.header), !frame.message.needsOwnAdmission { return true }
        guard admitRequest(frame.message, frame.header, on: channel, rollback, &rings, &context) else { return false }
        admitted = frame.message.needsOwnAdmission ? nil : frame.header
        return true
    }

    /// The answer of a sender whose marks are not checked yet is not used, but its time and epoch are.
    @inline(__always)
    mutating func admitNextAnswer(
        _ frame: Frame, isSenderChecked: Bool, _ rings: inout RingManager, _ context: inout NodeContext
    ) -> Bool {
        guard sharesAdmission(frame.header) || admitAnswer(frame.header, &rings, &context), isSenderChecked else {
            return false
        }
        admitted = frame.header
        return true
    }

    /// Whether every check of the header has the result that it had for `admitted`.
    private func sharesAdmission(_ header: FrameHeader) -> Bool {
        guard let admitted else { return false }
        return header.type == admitted.type
            && (header.time == admitted.time && header.epoch == admitted.epoch
                || Mutation.batchChecksFirstFrameOnly.isOn)
    }
}
