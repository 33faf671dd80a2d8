extension Events {
    /// How much an operator should care.
    public enum Level: UInt8, Sendable, Hashable, CaseIterable {
        /// Normal, worth a line.
        case info = 1
        /// Works, but something is wrong.
        case warning = 2
        /// Something does not work.
        case error = 3
        /// Somebody has looked into the node's traffic, or has changed something.
        case audit = 4
    }
}

extension History {
    /// Names of series in one message, at most.
    public static let seriesMax = 256
}

extension Tapped {
    /// Which way a frame went, as the tapped node sees it.
    package enum Direction: UInt8, Sendable, Hashable, CaseIterable {
        /// To the node.
        case received = 1
        /// From the node.
        case sent = 2
    }
}

extension Counts {
    /// What frames are counted by.
    package enum Kind: UInt8, Sendable, Hashable, CaseIterable {
        case type = 1
        case peer = 2
        case key = 3
        case topic = 4
    }
}

extension TapFilter {
    /// Message types in one filter, at most.
    package static let typesMax = 256
    /// A whole frame, in bytes: the largest body with its header.
    package static let snapBytesMax: UInt32 = 16_777_248

    /// What it asks for, as an addition to a sentence.
    package var words: String {
        var parts: [String] = []
        if !types.isEmpty {
            parts.append(types.map { MessageType(rawValue: $0).map { "\($0)" } ?? "\($0)" }.joined(separator: ", "))
        }
        if !peer.isEmpty { parts.append("of \(peer)") }
        if !key.isEmpty { parts.append("key \(Key(key))") }
        if !topicName.isEmpty { parts.append("topic \(topicName)") }
        if bytesMin > 0 { parts.append("of at least \(bytesMin) bytes") }
        if slowerUs > 0 { parts.append("slower than \(slowerUs / 1_000) ms") }
        return parts.isEmpty ? "" : ": " + parts.joined(separator: ", ")
    }
}
