// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Shows frames of the node as they pass. The first request of a connection begins the tap; it ends with the
/// connection, or when nothing is asked for a minute.
package struct TapRequest: Hashable, Sendable {
    /// What to show; none to go on as before.
    package var filter: TapFilter?
    /// How long to wait for a frame, in milliseconds, up to 60,000.
    package var waitMs: UInt32

    package init(filter: TapFilter?, waitMs: UInt32) {
        self.filter = filter
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(filter) { $1.encode(into: &$0) }
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        filter = try reader.optional("filter") { reader throws(WireError) in
            try TapFilter(from: &reader)
        }
        waitMs = try reader.integer("wait ms", min: 0, max: 60_000)
    }
}

/// Which frames a tap shows: those that fit every part that is given.
package struct TapFilter: Hashable, Sendable {
    /// Numbers of messages; empty for all.
    package var types: [UInt16]
    /// Name or address of the other side; empty for anybody.
    package var peer: String
    /// The key, in which an asterisk stands for any bytes; empty for any frame.
    package var key: [UInt8]
    /// The topic; 0 for any frame.
    package var topic: TopicID
    /// The same topic's name, for requests that name it.
    package var topicName: String
    /// The smallest frame, in bytes.
    package var bytesMin: UInt32
    /// Only requests whose answer took at least this long, with the answer, in microseconds.
    package var slowerUs: UInt32
    /// How much of each frame is sent, in bytes.
    package var snapBytes: UInt32

    package init(
        types: [UInt16] = [], peer: String = "", key: [UInt8] = [], topic: TopicID = TopicID(0),
        topicName: String = "", bytesMin: UInt32 = 0, slowerUs: UInt32 = 0, snapBytes: UInt32 = snapBytesMax
    ) {
        self.types = types
        self.peer = peer
        self.key = key
        self.topic = topic
        self.topicName = topicName
        self.bytesMin = bytesMin
        self.slowerUs = slowerUs
        self.snapBytes = snapBytes
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(types) { $0.integer($1) }
        writer.text(peer)
        writer.keyPrefix(key)
        writer.integer(topic.rawValue)
        writer.text(topicName)
        writer.integer(bytesMin)
        writer.integer(slowerUs)
        writer.integer(snapBytes)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        types = try reader.list("types", max: 256, minBytes: 2) { reader throws(WireError) in
            try reader.integer("types")
        }
        peer = try reader.text("peer", max: 255)
        key = try reader.keyPrefix("key")
        topic = TopicID(try reader.integer("topic"))
        topicName = try reader.text("topic name", max: 255)
        bytesMin = try reader.integer("bytes min")
        slowerUs = try reader.integer("slower us")
        snapBytes = try reader.integer("snap bytes", max: 16_777_248)
    }
}

/// Frames that have passed.
package struct Tapped: Hashable, Sendable {
    /// In the order of their passing.
    package var frames: [Frame]
    /// Frames that were not looked at since the last answer, to spare the node.
    package var skipped: UInt64
    /// Fitting frames that were not kept since the last answer, as too many waited.
    package var dropped: UInt64

    package init(frames: [Frame], skipped: UInt64, dropped: UInt64) {
        self.frames = frames
        self.skipped = skipped
        self.dropped = dropped
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(frames) { $1.encode(into: &$0) }
        writer.integer(skipped)
        writer.integer(dropped)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        frames = try reader.list("frames", max: 1_000, minBytes: 26) { reader throws(WireError) in
            try Tapped.Frame(from: &reader)
        }
        skipped = try reader.integer("skipped")
        dropped = try reader.integer("dropped")
    }
}

extension Tapped {
    /// A frame as it passed.
    package struct Frame: Hashable, Sendable {
        /// When, in microseconds since 1970.
        package var timeUs: UInt64
        /// As the tapped node sees it.
        package var direction: Direction
        /// The same for all frames of one connection.
        package var connection: UInt32
        /// Name of the other side.
        package var peer: String
        /// Its end of the socket.
        package var address: String
        /// Of an answer: microseconds since its request. None when that was not seen.
        package var latencyUs: UInt32?
        /// Bytes of the whole frame.
        package var byteCount: UInt32
        /// The frame as on the wire, perhaps cut.
        package var bytes: [UInt8]

        package init(
            timeUs: UInt64, direction: Direction, connection: UInt32, peer: String, address: String, latencyUs: UInt32?,
            byteCount: UInt32, bytes: [UInt8]
        ) {
            self.timeUs = timeUs
            self.direction = direction
            self.connection = connection
            self.peer = peer
            self.address = address
            self.latencyUs = latencyUs
            self.byteCount = byteCount
            self.bytes = bytes
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(timeUs)
            writer.integer(direction.rawValue)
            writer.integer(connection)
            writer.text(peer)
            writer.text(address)
            writer.optional(latencyUs) { $0.integer($1) }
            writer.integer(byteCount)
            writer.blob(bytes)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            timeUs = try reader.integer("time us")
            direction = try reader.raw("direction", Tapped.Direction.self)
            connection = try reader.integer("connection")
            peer = try reader.text("peer", max: 255)
            address = try reader.text("address", max: 255)
            latencyUs = try reader.optional("latency us") { reader throws(WireError) in
                try reader.integer("latency us")
            }
            byteCount = try reader.integer("bytes")
            bytes = try reader.blob("frame", max: 16_777_248)
        }
    }
}

/// Counts what passes: by message type, peer, key and topic. The first request of a connection begins it.
package struct CountRequest: Hashable, Sendable {
    /// Entries wanted of each kind, up to 1,000.
    package var entries: UInt32

    package init(entries: UInt32) {
        self.entries = entries
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(entries)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        entries = try reader.integer("entries", max: 1_000)
    }
}

/// What has passed since the last answer, by message type, peer, key and topic.
package struct Counts: Hashable, Sendable {
    /// Milliseconds since the last answer.
    package var elapsedMs: UInt64
    /// Frames that were not looked at, to spare the node.
    package var skipped: UInt64
    /// Since the last answer, the greatest first.
    package var counts: [Count]

    package init(elapsedMs: UInt64, skipped: UInt64, counts: [Count]) {
        self.elapsedMs = elapsedMs
        self.skipped = skipped
        self.counts = counts
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(elapsedMs)
        writer.integer(skipped)
        writer.list(counts) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        elapsedMs = try reader.integer("elapsed ms")
        skipped = try reader.integer("skipped")
        counts = try reader.list("counts", max: 65_536, minBytes: 27) { reader throws(WireError) in
            try Counts.Count(from: &reader)
        }
    }
}

extension Counts {
    /// The frames that have one thing in common.
    package struct Count: Hashable, Sendable {
        package var kind: Kind
        /// The number of a message, the name of a peer, a key, or the id of a topic, as text.
        package var name: [UInt8]
        package var frames: UInt64
        package var bytes: UInt64
        /// By how many frames it may be too high: rare keys share their places.
        package var error: UInt64

        package init(kind: Kind, name: [UInt8], frames: UInt64, bytes: UInt64, error: UInt64) {
            self.kind = kind
            self.name = name
            self.frames = frames
            self.bytes = bytes
            self.error = error
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(kind.rawValue)
            writer.keyPrefix(name)
            writer.integer(frames)
            writer.integer(bytes)
            writer.integer(error)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            kind = try reader.raw("what", Counts.Kind.self)
            name = try reader.keyPrefix("name")
            frames = try reader.integer("frames")
            bytes = try reader.integer("bytes")
            error = try reader.integer("error")
        }
    }
}
