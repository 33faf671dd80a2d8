/// Decides when writes stop waiting for a node whose connection is open but silent.
///
/// Both the client and gossip must miss the node. One that is only slow or distant responds to the ping, or is not suspected.
struct SilenceWatch {
    enum Step {
        case wait
        /// Send the node a request that needs no disk.
        case ping
        /// Ask another node for the members.
        case askOthers
        case giveUp
    }

    private var frames: UInt64?
    private var dueMs: UInt64 = 0
    private var pingedMs: UInt64?

    /// Called regularly while writes wait. `framesIn` counts the frames that the connection has received.
    mutating func step(framesIn: UInt64, isSuspected: Bool, nowMs: UInt64) -> Step {
        if exchange(&frames, with: framesIn) != framesIn { (dueMs, pingedMs) = (nowMs + ClientLimits.silenceMs, nil) }
        if let pingedMs, isSuspected, nowMs >= pingedMs + ClientLimits.silenceMs { return .giveUp }
        guard nowMs >= dueMs else { return .wait }
        guard pingedMs == nil else {
            dueMs = nowMs + ClientLimits.suspicionPollMs
            return .askOthers
        }
        (dueMs, pingedMs) = (nowMs + ClientLimits.silenceMs, nowMs)
        return .ping
    }
}
