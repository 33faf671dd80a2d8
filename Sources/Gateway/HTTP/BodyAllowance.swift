/// Decides how much body one request may send. A body over the usual limit occupies one of the gateway's few slots for large bodies,
/// which bounds the memory that they take together.
struct BodyAllowance {
    private let bytesMax: Int
    private let usualBytesMax: Int
    private let largeBodies: ClientSlots
    private let client: String
    private var slot: ClientSlots.Slot?

    init(for operation: Operation?, client: String, limits: GatewayLimits, largeBodies: ClientSlots) {
        bytesMax = operation?.bodyBytesMax(limits) ?? limits.bodyBytesMax
        usualBytesMax = limits.bodyBytesMax
        self.largeBodies = largeBodies
        self.client = client
    }

    /// Admits a body of at least `count` bytes. Throws 413 over the limit, and 503 when the client gets no slot for a large body.
    mutating func admit(_ count: Int) throws(Problem) {
        guard count <= bytesMax else { throw .bodyTooLarge("at most \(bytesMax) bytes are taken") }
        guard count > usualBytesMax, slot == nil else { return }
        slot = try largeBodies.acquire(for: client)
    }

    /// Frees the slot. Call it once, when the request has been handled.
    func release() { slot?.release() }
}
