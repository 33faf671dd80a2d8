import Settings
import StormoClient
import Wire
import WireProbe

/// The requests of clients in a capture.
struct ReplayedRequests: Sendable {
    /// One request.
    struct Request: Sendable {
        let message: Message
        /// When it was sent, in microseconds since 1970; 0 when the capture has no times.
        let timeUs: UInt64
        /// For publishes and fetches: the topic.
        var topic: String?
    }

    /// In their order.
    private(set) var requests: [Request] = []
    /// What is left out, by reason.
    private(set) var skipped: [String: Int] = [:]
    /// How long the captured cluster took, in microseconds.
    private(set) var latenciesUs: [UInt64] = []
    /// The capture's last remark, which says why it has no frames if it has none.
    private(set) var lastNote: String?
    private var names = TopicNames()

    /// Requests of one replay: they are kept in memory.
    private static let requestsMax = 2_000_000

    /// What is left out, in words.
    var skippedWords: String {
        skipped.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { "\($0.value) \($0.key)" }.joined(
            separator: ", ")
    }

    /// Reads a capture. Throws when it cannot be read, or has too many requests.
    static func read(_ path: String, withWrites: Bool) throws -> ReplayedRequests {
        let input = try FileInput(path)
        var found = ReplayedRequests()
        var capture = Capture()
        var pairs = FramePairs()
        let inspector = FrameInspector()
        var isOver = false
        while !isOver {
            let bytes = try input.next()
            isOver = bytes.isEmpty
            // What waited for a lost packet comes at the end.
            for part in isOver ? capture.finish() : try capture.feed(bytes) {
                if case .note(let note) = part { found.lastNote = note }
                guard case .frame(let frame) = part else { continue }
                let decoded = frame.bytes.withUnsafeBytes { inspector.decode($0) }
                if let timeUs = frame.timeUs,
                    let request = pairs.request(of: decoded, from: frame.source, to: frame.destination, timeUs: timeUs)
                {
                    found.latenciesUs.append(timeUs - min(timeUs, request.timeUs))
                }
                found.take(frame, withWrites: withWrites)
                guard found.requests.count <= requestsMax else {
                    throw MessageError("\(path) has more than \(requestsMax) requests: split it (editcap -c)")
                }
            }
        }
        found.nameTopics()
        return found
    }

    private mutating func take(_ captured: CapturedFrame, withWrites: Bool) {
        let step = captured.bytes.withUnsafeBytes { try? FrameDecoder.next($0) }
        guard case .frame(let frame, _)? = step else {
            skipped["damaged frames", default: 0] += 1
            return
        }
        names.learn(from: frame.message)
        guard !frame.header.flags.contains(.answer), frame.header.requestID != .oneWay,
            !frame.message.type.isBetweenNodes
        else { return }
        guard let isWrite = frame.message.isReplayedWrite else {
            skipped["requests that are not replayed (\(frame.message.type))", default: 0] += 1
            return
        }
        guard withWrites || !isWrite else {
            skipped["writes (--writes sends them)", default: 0] += 1
            return
        }
        requests.append(Request(message: frame.message, timeUs: captured.timeUs ?? 0))
    }

    /// Frames name topics by ids that another cluster does not have.
    private mutating func nameTopics() {
        for index in requests.indices {
            guard let partition = requests[index].message.replayedPartition else { continue }
            requests[index].topic = names[partition.topic]
        }
        leaveOut("requests about topics whose names the capture does not have") {
            $0.message.replayedPartition != nil && $0.topic == nil
        }
    }

    /// Leaves out what is about topics that the cluster does not have.
    mutating func rename(_ topics: [TopicInfo]) {
        let known = Set(topics.map(\.name))
        let missing = Set(requests.compactMap(\.topic)).subtracting(known).sorted()
        guard !missing.isEmpty else { return }
        leaveOut("requests about topics that this cluster does not have (\(missing.joined(separator: ", ")))") {
            $0.topic.map { !known.contains($0) } ?? false
        }
    }

    private mutating func leaveOut(_ reason: String, _ isOut: (Request) -> Bool) {
        let before = requests.count
        requests.removeAll(where: isOut)
        if requests.count < before { skipped[reason, default: 0] += before - requests.count }
    }
}

extension Message {
    /// Whether a replay changes something by it; nil for what is not replayed.
    fileprivate var isReplayedWrite: Bool? {
        switch self {
        case .readRequest, .scanRequest, .fetch, .describeTopics: false
        case .writeRequest, .namedWrite, .produce: true
        default: nil
        }
    }

    /// The partition of a publish or fetch.
    fileprivate var replayedPartition: PartitionID? {
        switch self {
        case .produce(let produce): produce.partition
        case .fetch(let fetch): fetch.partition
        default: nil
        }
    }
}
