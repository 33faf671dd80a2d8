import Wire

/// Which messages a node refuses before any of its parts sees them.
extension NodeContext {
    /// Why a message is not taken from anybody, or not from its sender.
    mutating func refusal(of message: Message, _ header: FrameHeader, from peer: NodeID) -> ErrorMessage? {
        if let refusal = timeRefusal(of: message, header, from: peer) { return refusal }
        guard peer != .none || !message.type.isBetweenNodes else {
            return ErrorMessage(
                code: .invalid,
                detail: "a \(message.type) passes between nodes only: ask a coordinator for the key or topic instead")
        }
        guard message.clientKey?.isLocal != true else {
            return ErrorMessage(code: .invalid, detail: "keys that begin with two bytes of 0 are each node's own")
        }
        return nil
    }

    private mutating func timeRefusal(of message: Message, _ header: FrameHeader, from peer: NodeID) -> ErrorMessage? {
        guard time.standing.isKnown else { return refusalWithoutTime(of: message, from: peer) }
        guard witness(header.time) else {
            counters[.clockDriftRefused] += 1
            let ahead = header.time.milliseconds - wallMs
            return ErrorMessage(
                code: .clockDrift,
                detail:
                    "the sender's clock is \(ahead) ms ahead of \(identity.name)'s, more than \(limits.clockDriftMaxMs) ms: correct the wrong one"
            )
        }
        // A write that its caller has given up must not replace what was written since: a node that hung finds such ones when it wakes.
        let isOfClient = peer == .none && message.type.replacesState
        // No horizon covers the batch of an earlier release's plan, and the log may have deleted its first copy.
        let isTagged = message.type == .publishTagged
        let maxMs = isOfClient || isTagged ? limits.clientWriteAgeMaxMs : limits.operationAgeMaxMs
        return ageRefusal(of: header, maxMs: maxMs)
    }

    /// The host's clock may be wrong, so the node takes nothing that would store its time or act on it.
    private func refusalWithoutTime(of message: Message, from peer: NodeID) -> ErrorMessage? {
        switch message {
        case .clusterRequest, .bootstrapRequest, .bootstrapVote, .ringRequest, .ringState: return nil
        case .readRequest(let read) where read.consistency == .local || read.consistency == .one: return nil
        // Every part refuses these for lack of a ring.
        case _ where ring == nil && peer == .none: return nil
        default:
            return ErrorMessage(
                code: peer != .none ? .recovering : time.standing == .awaited ? .notReady : .noQuorum,
                detail: "\(identity.name) has reached too few nodes since its start to learn the cluster's time")
        }
    }

    /// Why the node cannot take a valid message in its present state.
    mutating func presentRefusal(
        of message: Message, _ header: FrameHeader, from peer: NodeID, _ rollback: borrowing RollbackDetector
    ) -> ErrorMessage? {
        if peer != .none, message.dependsOnDisk, !rollback.hasChecked(peer) {
            let detail = "\(identity.name) has just started and waits for the progress marks of its peers"
            return ErrorMessage(code: .recovering, detail: detail)
        }
        if message.needsSameEpoch, let refusal = epochRefusal(header) { return refusal }
        guard peer == .none, isWithdrawn, message.isRefusedWhenWithdrawn else { return nil }
        return ErrorMessage(code: .notReady, detail: withdrawalReason)
    }

    /// Why a request of this node to its own replica is not taken after it has waited.
    mutating func refusal(ofOwn header: FrameHeader) -> ErrorMessage? {
        ageRefusal(of: header, maxMs: limits.operationAgeMaxMs) ?? epochRefusal(header)
    }

    private mutating func ageRefusal(of header: FrameHeader, maxMs: UInt64) -> ErrorMessage? {
        guard header.time.milliseconds + maxMs < wallMs, !Mutation.noRefusalByAge.isOn else { return nil }
        counters[.tooOldRefused] += 1
        return ErrorMessage(
            code: .tooOld, detail: "the request was sent more than \(maxMs) ms ago by \(identity.name)'s clock")
    }

    /// Why a message that belongs to a ring epoch is not taken: an accept never runs in another epoch than its prepare.
    private mutating func epochRefusal(_ header: FrameHeader) -> ErrorMessage? {
        guard header.epoch != epoch && !Mutation.epochForgotten.isOn || epoch == .none else { return nil }
        counters[.staleEpochRefused] += 1
        return ErrorMessage(
            code: ring == nil ? .noRing : .staleEpoch,
            detail: "the request is of ring epoch \(header.epoch), \(identity.name) is at \(epoch)")
    }
}

extension Message {
    /// Whether its content makes its admission differ from that of others of its type.
    var needsOwnAdmission: Bool {
        if case .readRequest(let read) = self, read.consistency == .local || read.consistency == .one { return true }
        return clientKey?.isLocal == true
    }

    /// Whether it is only taken by a node of its sender's ring epoch.
    fileprivate var needsSameEpoch: Bool {
        switch self {
        case .subscribe: true
        case .rangeRequest: !Mutation.copyBeforeJointEpoch.isOn
        default: isOfEpoch
        }
    }

    /// Whether a node on an older image of its disk would mislead its peer by handling it.
    fileprivate var dependsOnDisk: Bool {
        switch self {
        case .append, .appended, .subscribe: true
        default: isOfEpoch
        }
    }

    /// Whether a client's request would wait for the disk of the node that it is sent to, and any other node can serve it.
    fileprivate var isRefusedWhenWithdrawn: Bool {
        switch self {
        case .readRequest(let read): read.consistency != .local
        case .writeRequest, .namedWrite, .transact, .scanRequest, .watchRequest, .createTopic, .alterTopic,
            .deleteTopic,
            .deleteIncarnation, .changeRing, .changeKeySet, .keySetRequest:
            true
        default: false
        }
    }

    /// The key that a client asks for.
    fileprivate var clientKey: Key? {
        switch self {
        case .readRequest(let read): read.key
        case .writeRequest(let write): write.key
        case .namedWrite(let write): write.key
        case .scanPin(let scan) where scan.prefix != StoredVote.keyPrefix: Key(scan.prefix)
        default: nil
        }
    }
}

extension MessageType {
    /// Whether a late copy of this request could undo a later one.
    fileprivate var replacesState: Bool {
        switch self {
        case .writeRequest, .namedWrite, .transact, .createTopic, .alterTopic, .deleteTopic: true
        default: false
        }
    }
}
