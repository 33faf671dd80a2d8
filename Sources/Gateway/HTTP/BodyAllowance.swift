/// Decides how much body one request may send. A body over the usual limit occupies one of the gateway's few places for large bodies,
/// which bounds the memory that they take together.
struct BodyAllowance {
    private let bytesMax: Int
    private let usualBytesMax: Int
    private let largeBodiesMax: Int
    private let largeBodies: WatcherCount
    private var holdsPlace = false

    init(for operation: Operation?, limits: GatewayLimits, largeBodies: WatcherCount) {
        bytesMax = operation?.bodyBytesMax(limits) ?? limits.bodyBytesMax
        usualBytesMax = limits.bodyBytesMax
        largeBodiesMax = limits.largeBodiesMax
        self.largeBodies = largeBodies
    }

    /// Admits a body of at least `count` bytes. Throws 413 over the limit, and 503 when all places for large bodies are taken.
    mutating func admit(_ count: Int) throws(Problem) {
        guard count <= bytesMax else { throw .bodyTooLarge("at most \(bytesMax) bytes are taken") }
        guard count > usualBytesMax, !holdsPlace else { return }
        guard largeBodies.enter(most: largeBodiesMax) else {
            throw .overloaded("\(largeBodiesMax) requests with a body over \(usualBytesMax) bytes are in progress")
        }
        holdsPlace = true
    }

    /// Frees the place. Call it once, when the request has been handled.
    func release() { if holdsPlace { largeBodies.leave() } }
}
