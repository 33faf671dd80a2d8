package import Wire

/// What one client is shown of a node's frames. It decides which fit its filter, pairs answers with requests, and keeps them
/// until the client asks.
package struct FrameTap {
    /// A request in flight: its connection, who has asked, and its number.
    private struct RequestKey: Hashable {
        let connection: UInt32
        let isReceived: Bool
        let request: UInt32
    }

    private struct Request {
        let atUs: UInt64
        /// Shown together with its answer, if that comes late enough.
        let frame: Tapped.Frame?
    }

    /// A frame as it passes.
    package struct Passing {
        package let bytes: UnsafeRawBufferPointer
        package let message: Message
        /// The direction, as the tapped node sees it.
        package let isReceived: Bool
        let connection: UInt32
        package let peer: String
        let address: String
        let atUs: UInt64
        /// Whether the other side is a node.
        package let isToNode: Bool

        package init(
            bytes: UnsafeRawBufferPointer, message: Message, isReceived: Bool, connection: UInt32, peer: String,
            address: String, atUs: UInt64, isToNode: Bool = false
        ) {
            self.bytes = bytes
            self.message = message
            self.isReceived = isReceived
            self.connection = connection
            self.peer = peer
            self.address = address
            self.atUs = atUs
            self.isToNode = isToNode
        }

        fileprivate var isAnswer: Bool { bytes[10] & 1 == 1 }
        fileprivate var request: UInt32 {
            UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 12, as: UInt32.self))
        }
    }

    /// Requests that wait for their answer, at most.
    private static let requestsMax = 16_384
    /// Bytes that wait for the client, at most: they go into one frame.
    private let bytesMax: Int

    var filter: TapFilter
    private var requests: [RequestKey: Request] = [:]
    private var frames: [Tapped.Frame] = []
    private var bytes = 0
    /// Fitting frames that found no place.
    private var dropped: UInt64 = 0

    package init(filter: TapFilter, bytesMax: Int = 8 << 20) {
        self.filter = filter
        self.bytesMax = bytesMax
    }

    /// Whether there is something to show.
    package var isEmpty: Bool { frames.isEmpty }

    /// Looks at a frame.
    package mutating func look(at passing: Passing) {
        let number = passing.request
        guard number != 0 else {
            if filter.slowerUs == 0, FrameSubject(passing.message).fits(filter) { show(passing, latencyUs: nil) }
            return
        }
        guard passing.isAnswer else {
            guard FrameSubject(passing.message).fits(filter) else { return }
            // Who waits for news is answered late, and is not served slowly.
            guard filter.slowerUs == 0 || !filter.types.isEmpty || !passing.message.waitsForNews else { return }
            let key = RequestKey(connection: passing.connection, isReceived: passing.isReceived, request: number)
            let isHeld = filter.slowerUs > 0
            if requests.count >= Self.requestsMax { forgetOldest() }
            requests[key] = Request(
                atUs: passing.atUs, frame: isHeld && fits(passing) ? frame(passing, latencyUs: nil) : nil)
            if !isHeld { show(passing, latencyUs: nil) }
            return
        }
        // The answer goes the other way.
        let key = RequestKey(connection: passing.connection, isReceived: !passing.isReceived, request: number)
        let request = requests.removeValue(forKey: key)
        let latencyUs = request.map { UInt32(clamping: passing.atUs - min(passing.atUs, $0.atUs)) }
        if filter.slowerUs > 0 {
            guard let latencyUs, latencyUs >= filter.slowerUs else { return }
            // A slow request is shown with its answer, whichever of the two was asked for.
            if let frame = request?.frame {
                keep(frame)
                return keep(self.frame(passing, latencyUs: latencyUs))
            }
        } else if request == nil, !filter.key.isEmpty || filter.topic.rawValue != 0 || !filter.topicName.isEmpty {
            return
        }
        show(passing, latencyUs: latencyUs)
    }

    /// Requests whose answer never came must not fill the table.
    private mutating func forgetOldest() {
        let oldest = requests.values.map(\.atUs).sorted()[requests.count / 2]
        requests = requests.filter { $0.value.atUs > oldest }
    }

    private func fits(_ passing: Passing) -> Bool {
        let type = UInt16(littleEndian: passing.bytes.loadUnaligned(fromByteOffset: 8, as: UInt16.self))
        return (filter.types.isEmpty || filter.types.contains(type)) && passing.bytes.count >= filter.bytesMin
            && (filter.peer.isEmpty || filter.peer == passing.peer || filter.peer == passing.address
                || passing.address.hasPrefix(filter.peer + ":"))
    }

    private mutating func show(_ passing: Passing, latencyUs: UInt32?) {
        if fits(passing) { keep(frame(passing, latencyUs: latencyUs)) }
    }

    private func frame(_ passing: Passing, latencyUs: UInt32?) -> Tapped.Frame {
        Tapped.Frame(
            timeUs: passing.atUs, direction: passing.isReceived ? .received : .sent, connection: passing.connection,
            peer: passing.peer, address: passing.address, latencyUs: latencyUs, byteCount: UInt32(passing.bytes.count),
            bytes: Array(passing.bytes.prefix(Int(filter.snapBytes))))
    }

    private mutating func keep(_ frame: Tapped.Frame) {
        guard frames.count < WireLimits.tappedFramesMax, bytes + frame.bytes.count <= bytesMax else {
            dropped += 1
            return
        }
        frames.append(frame)
        bytes += frame.bytes.count
    }

    /// Hands over what has accumulated.
    package mutating func take(skipped: UInt64) -> Tapped {
        defer {
            frames.removeAll(keepingCapacity: true)
            bytes = 0
            dropped = 0
        }
        return Tapped(frames: frames, skipped: skipped, dropped: dropped)
    }
}

extension Message {
    /// Whether it is a question that is answered when there is something new.
    fileprivate var waitsForNews: Bool {
        switch self {
        case .fetch(let fetch): fetch.waitMs > 0
        case .watchRequest(let watch): watch.waitMs > 0
        case .signalRequest, .keySetRequest: true
        default: false
        }
    }
}
