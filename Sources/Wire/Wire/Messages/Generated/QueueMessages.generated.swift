// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Changes what a node signals to a session. A subject is a topic's id, the XXH64 of a topic's register key, or
/// that of the prefix of a queue's registers. Adding a topic's id signals the ends of the partitions that the
/// node leads.
package struct ChangeInterests: Hashable, Sendable {
    /// Chosen at random by the client.
    package var session: UInt64
    /// The session's earlier changes; 0 opens it, and a wrong number is `invalid`.
    package var sequence: UInt64
    package var added: [UInt64]
    package var removed: [UInt64]

    package init(session: UInt64, sequence: UInt64, added: [UInt64], removed: [UInt64]) {
        self.session = session
        self.sequence = sequence
        self.added = added
        self.removed = removed
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(session)
        writer.integer(sequence)
        writer.list(added) { $0.integer($1) }
        writer.list(removed) { $0.integer($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        session = try reader.integer("session")
        sequence = try reader.integer("sequence")
        added = try reader.list("added", max: 65_536, minBytes: 8) { reader throws(WireError) in
            try reader.integer("added")
        }
        removed = try reader.list("removed", max: 65_536, minBytes: 8) { reader throws(WireError) in
            try reader.integer("removed")
        }
    }
}

/// Waits for the signals of a session. After any failure the client opens another session, and reads what it
/// may have missed.
package struct SignalRequest: Hashable, Sendable {
    package var session: UInt64
    /// The session's earlier requests for signals; a wrong number is `invalid`.
    package var sequence: UInt64
    /// How long the response may wait for a signal, in milliseconds, up to 30,000.
    package var waitMs: UInt32

    package init(session: UInt64, sequence: UInt64, waitMs: UInt32) {
        self.session = session
        self.sequence = sequence
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(session)
        writer.integer(sequence)
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        session = try reader.integer("session")
        sequence = try reader.integer("sequence")
        waitMs = try reader.integer("wait ms", max: 30_000)
    }
}

/// What has changed since the session's previous response.
package struct Signals: Hashable, Sendable {
    package var ends: [LogEnd]
    package var versions: [KeyVersion]

    package init(ends: [LogEnd] = [], versions: [KeyVersion] = []) {
        self.ends = ends
        self.versions = versions
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(ends) { $1.encode(into: &$0) }
        writer.list(versions) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        ends = try reader.list("ends", max: 1_000, minBytes: 20) { reader throws(WireError) in
            try Signals.LogEnd(from: &reader)
        }
        versions = try reader.list("versions", max: 1_000, minBytes: 19) { reader throws(WireError) in
            try Signals.KeyVersion(from: &reader)
        }
    }
}

extension Signals {
    /// How far a partition can be read.
    package struct LogEnd: Hashable, Sendable {
        package var partition: PartitionID
        package var highWatermark: Offset

        package init(partition: PartitionID, highWatermark: Offset) {
            self.partition = partition
            self.highWatermark = highWatermark
        }

        func encode(into writer: inout ByteWriter) {
            partition.encode(into: &writer)
            writer.integer(highWatermark)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            partition = try PartitionID(from: &reader)
            highWatermark = try reader.integer("high watermark")
        }
    }
}

extension Signals {
    /// A version that one replica has accepted, and that a quorum may never hold.
    package struct KeyVersion: Hashable, Sendable {
        package var key: Key
        package var version: Ballot

        package init(key: Key, version: Ballot) {
            self.key = key
            self.version = version
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.ballot(version)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            version = try reader.ballot("version")
        }
    }
}

/// Deletes the topic with this id, or its remaining partitions, and never a later topic of the same name.
package struct DeleteIncarnation: Hashable, Sendable {
    package var name: String
    package var id: TopicID

    package init(name: String, id: TopicID) {
        self.name = name
        self.id = id
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(name)
        writer.integer(id.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        name = try reader.text("name", max: 255)
        id = TopicID(try reader.integer("id"))
    }
}
