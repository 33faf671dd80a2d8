import Wire

/// A running suspicion of a member (Lifeguard's "LHA-Suspicion"): it starts long and every independent accuser shortens
/// it, so that a node which is itself in trouble does not declare healthy ones dead on its own.
struct Suspicion: Sendable {
    let id: NodeID
    /// When the member is declared dead unless it refutes.
    var deadlineMs: UInt64 { min(silenceEndMs, lengthMaxMs.map { startMs + $0 } ?? .max) }
    /// Bounds the suspicion for as long as there is evidence that the member has stopped.
    var lengthMaxMs: UInt64?
    /// When the suspect is asked again; never when the suspicion is hearsay.
    var remindAtMs = UInt64.max
    /// When all members hear of it again; never in a large cluster.
    var repeatAtMs: UInt64
    private var startMs: UInt64
    /// The deadline of a member that is only silent.
    private var silenceEndMs: UInt64
    private let minMs: UInt64
    private let maxMs: UInt64
    private let needed: Int
    /// The accusers in the order in which they were heard of; the first does not count as a confirmation.
    private(set) var accusers: [NodeID]

    init(of id: NodeID, by accuser: NodeID, members: Int, configuration: MembershipConfiguration, nowMs: UInt64) {
        self.id = id
        startMs = nowMs
        repeatAtMs = members <= configuration.repeatingMembersMax ? nowMs + configuration.probeTimeoutMs : .max
        needed = configuration.confirmationsNeeded(members: members)
        minMs = configuration.suspicionMinMs(members: members)
        maxMs = configuration.suspicionMaxMs(members: members)
        accusers = [accuser]
        silenceEndMs = nowMs + maxMs
    }

    var nextMs: UInt64 { min(deadlineMs, remindAtMs, repeatAtMs) }

    /// Counts an accuser.
    ///
    /// - Returns: whether this is news that others should hear.
    mutating func confirm(by accuser: NodeID) -> Bool {
        guard accusers.count <= needed, !accusers.contains(accuser) else { return false }
        accusers.append(accuser)
        let confirmations = accusers.count - 1
        let shortened = (maxMs - minMs) * binaryLogarithm(confirmations + 1) / binaryLogarithm(needed + 1)
        silenceEndMs = startMs + max(minMs, maxMs - shortened)
        return true
    }

    /// Leaves out a time in which this node did not run.
    mutating func postpone(byMs pauseMs: UInt64) {
        startMs += pauseMs
        silenceEndMs += pauseMs
        if remindAtMs != .max { remindAtMs += pauseMs }
    }
}

/// Lifeguard's local health multiplier: how much this node doubts itself. Lost answers raise it, good ones lower it;
/// a high score slows the node's accusations down.
struct LocalHealth: Sendable {
    private(set) var score = 0
    let max: Int

    /// What the probe times are multiplied by.
    var factor: UInt64 { UInt64(score + 1) }

    mutating func better() { score = Swift.max(0, score - 1) }
    mutating func worse(by amount: Int = 1) { score = Swift.min(max, score + amount) }
}
