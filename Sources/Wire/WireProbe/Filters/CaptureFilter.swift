package import Wire

/// Selects the frames of a capture by the rules of a tap.
///
/// A tap knows the names of its peers and the id of its topic. Here they are learnt from the capture as it is read.
package struct CaptureFilter {
    private let peer: String
    private var tap: FrameTap
    /// The number of each connection, by its two ends in ascending order.
    private var connections: [[String]: UInt32] = [:]
    /// The name that the process at each end gave in its handshake.
    private var names: [String: String] = [:]

    /// `filter.topicName` may also be the topic's id in hexadecimal. `filter.peer` may be either end of a connection.
    package init(_ filter: TapFilter) {
        peer = filter.peer
        var rest = filter
        rest.peer = ""
        rest.snapBytes = .max
        tap = FrameTap(filter: rest, bytesMax: .max)
    }

    /// The topic of the filter, as long as the capture has not shown its id.
    package var unknownTopic: String? {
        tap.filter.topicName.isEmpty || tap.filter.topic.rawValue != 0 ? nil : tap.filter.topicName
    }

    /// Returns the frames to show: none, this one, or a slow response after its request. A damaged frame is never selected.
    package mutating func select(_ frame: CapturedFrame) -> [CapturedFrame] {
        guard case .frame(let decoded, _)? = frame.bytes.withUnsafeBytes({ try? FrameDecoder.next($0) }) else {
            return []
        }
        learn(from: decoded.message, sentBy: frame.source)
        guard peer.isEmpty || isPeer(frame.source) || isPeer(frame.destination) else { return [] }
        let ends = [frame.source, frame.destination].sorted()
        let connection = connections[ends] ?? UInt32(truncatingIfNeeded: connections.count)
        connections[ends] = connection
        // The tap stands at the higher end. Without addresses, it stands where the requests arrive.
        let isAnswer = decoded.header.flags.contains(.answer)
        let isReceived = frame.source == frame.destination ? !isAnswer : frame.source < frame.destination
        frame.bytes.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            let passing = FrameTap.Passing(
                bytes: bytes, message: decoded.message, isReceived: isReceived, connection: connection, peer: "",
                address: "", atUs: frame.timeUs ?? 0)
            tap.look(at: passing)
        }
        let shown = tap.take(skipped: 0).frames
        guard shown.count > 1 else { return shown.isEmpty ? [] : [frame] }
        let request = CapturedFrame(
            timeUs: shown[0].timeUs, source: frame.destination, destination: frame.source, bytes: shown[0].bytes)
        return [request, frame]
    }

    private func isPeer(_ end: String) -> Bool { end == peer || end.hasPrefix(peer + ":") || names[end] == peer }

    private mutating func learn(from message: Message, sentBy source: String) {
        switch message {
        case .hello(let hello): names[source] = hello.identity.name
        case .challenge(let challenge): names[source] = challenge.identity.name
        case .topics(let list):
            let name = tap.filter.topicName
            if let topic = list.topics.first(where: { $0.name == name }) { tap.filter.topic = topic.id }
        default:
            guard let name = unknownTopic, let id = FrameSubject(message).topic, id.description == name else { return }
            tap.filter.topic = id
        }
    }
}
