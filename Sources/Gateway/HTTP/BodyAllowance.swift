/// Decides how much body one request may send. A body over the usual limit occupies one of the gateway's few slots for large bodies,
/// which bounds the memory that they take together. Up to that limit a body counts against ``GatewayMemory/bodies``.
struct BodyAllowance {
    private let bytesMax: Int
    private let usualBytesMax: Int
    private let largeBodies: ClientSlots
    private let client: String
    private var slot: ClientSlots.Slot?
    private let memory: ClientSlots
    private var memorySlots: [ClientSlots.Slot] = []
    private var countedBytes = 0

    init(
        for operation: Operation?, bytesMax: Int? = nil, client: String, limits: GatewayLimits,
        largeBodies: ClientSlots, memory: ClientSlots
    ) {
        self.memory = memory
        self.bytesMax = bytesMax ?? operation?.bodyBytesMax(limits) ?? limits.bodyBytesMax
        usualBytesMax = limits.bodyBytesMax
        self.largeBodies = largeBodies
        self.client = client
    }

    /// Admits a body of at least `count` bytes. Throws 413 over the limit, and 503 when the client gets no slot or memory for it.
    mutating func admit(_ count: Int) throws(Problem) {
        guard count <= bytesMax else { throw .bodyTooLarge("at most \(bytesMax) bytes are taken") }
        if count > GatewayMemory.smallBytesMax, countedBytes < min(count, usualBytesMax) {
            // A body of unknown length is counted in a few steps, however small its chunks are.
            let bytes = min(max(count, 2 * countedBytes), usualBytesMax)
            memorySlots.append(try memory.acquire(for: client, count: GatewayMemory.copies * (bytes - countedBytes)))
            countedBytes = bytes
        }
        guard count > usualBytesMax, slot == nil else { return }
        slot = try largeBodies.acquire(for: client)
    }

    /// Frees the slot and the memory. Call it once, when the request has been handled.
    func release() {
        slot?.release()
        for slot in memorySlots { slot.release() }
    }
}
