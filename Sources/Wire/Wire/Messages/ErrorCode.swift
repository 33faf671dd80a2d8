/// Why a request was refused, as a number that never changes its meaning. Made from `proto-spec/messages.json`.
public enum ErrorCode: UInt16, Sendable, Hashable, CaseIterable {
    // generated: errors
    /// A field is outside its range; nothing was done.
    case invalid = 1
    /// Too few replicas answered; nothing was done, or what was done will not be taken for done.
    case noQuorum = 2
    /// The write may or may not have been done, now or later.
    case outcomeUnknown = 3
    /// The sender's ring is older than the receiver's: ask for the cluster's state.
    case staleEpoch = 4
    /// The frame was sent longer ago than an operation may take, by the receiver's clock; nothing was done: ask
    /// another one.
    case tooOld = 5
    /// The sender's clock is further ahead of the receiver's than is permitted; nothing was done: ask another one,
    /// since nobody can report whose clock is wrong.
    case clockDrift = 6
    /// A queue is full; try again after a pause.
    case overloaded = 7
    /// The cluster has not been bootstrapped yet.
    case noRing = 8
    /// No topic of this name or id.
    case unknownTopic = 9
    /// The topic has fewer partitions.
    case partitionOutOfRange = 10
    /// This node is not the partition's primary: ask for the topic again.
    case notPrimary = 11
    /// The offset lies before the first one left, or beyond the end.
    case offsetOutOfRange = 12
    /// The primary has not yet committed what it inherited; try again.
    case notReady = 13
    /// The node takes no writes: its disk is full or has failed.
    case readOnly = 14
    /// The node is shutting down: ask another one. Sent one-way to every client when it begins: a client then asks
    /// nothing new, and closes when all is answered.
    case draining = 15
    /// The batch is damaged or lies about its content.
    case corruptBatch = 16
    /// The producer's sequence is not the next one.
    case sequenceGap = 17
    /// The node failed in a way it did not expect; its log says more.
    case internalError = 18
    /// Another change of the ring is under way.
    case ringBusy = 19
    /// The change of the ring cannot be done safely, or makes no sense; nothing was changed.
    case ringRefused = 20
    /// The replica's copy is damaged or lost and is being repaired; ask another one.
    case recovering = 21
    /// The replica may lack records that were acknowledged: it becomes primary only when their loss is accepted.
    case notInSync = 22
    /// A bounded write could not get a version within its bound; it was not done and never will be: send it again
    /// without the bound.
    case boundPassed = 23
    /// Reserved; nodes do not send it.
    case upgradeRequired = 24
    /// Other writers kept changing or holding a transaction's keys; nothing was done.
    case contended = 25
    /// A transaction exceeds a limit; nothing was done.
    case transactionTooLarge = 26
    /// A different transaction has used this idempotency key; nothing was done.
    case idempotencyKeyReused = 27
    /// The node cannot serve this part of a pinned state; read it from another node, or pin again.
    case pinLost = 28
    /// The cluster has another name or id (handshake).
    case wrongCluster = 32
    /// No common protocol version (handshake).
    case wrongVersion = 33
    /// The proof does not fit the cluster secret (handshake).
    case wrongSecret = 34
    /// A node of this id or name is a member already (handshake).
    case duplicateNode = 35
    /// A message that has no place here.
    case protocolViolation = 36
    /// The listener has as many connections as it takes.
    case tooManyConnections = 37
    /// One side speaks TLS and the other does not (handshake).
    case tlsRequired = 38
    /// The peer's certificate is not accepted (handshake).
    case badCertificate = 39
    // end of generated
}

extension ErrorCode {
    /// Whether a refusal stays until somebody has changed a setting: another secret, certificate, cluster or version.
    package var isPermanent: Bool {
        switch self {
        case .wrongSecret, .wrongCluster, .wrongVersion, .tlsRequired, .badCertificate: true
        default: false
        }
    }
}
