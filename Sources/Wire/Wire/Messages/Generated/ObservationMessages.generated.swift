// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Lets the node ping all others.
package struct ReachRequest: Hashable, Sendable {
    /// How long to wait for the slowest answer, in milliseconds, up to 60,000.
    package var waitMs: UInt32

    package init(waitMs: UInt32) {
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        waitMs = try reader.integer("wait ms", min: 0, max: 60_000)
    }
}

/// How long the other nodes took to answer a ping.
public struct Reach: Hashable, Sendable {
    /// In the order of their ids.
    public var peers: [Peer]

    public init(peers: [Peer]) {
        self.peers = peers
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(peers) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        peers = try reader.list("peers", max: 65_536, minBytes: 10) { reader throws(WireError) in
            try Reach.Peer(from: &reader)
        }
    }
}

extension Reach {
    /// How another node answered a ping.
    public struct Peer: Hashable, Sendable {
        public var node: NodeID
        /// Microseconds from the ping to the answer; none when there was none in time.
        public var roundTripUs: UInt32?
        /// Why it is not reached; none when a ping could be sent.
        public var failure: String?

        /// Cuts texts to the length that a peer accepts.
        public init(node: NodeID, roundTripUs: UInt32?, failure: String?) {
            self.node = node
            self.roundTripUs = roundTripUs
            self.failure = failure.map { String($0.cut(toBytes: 1_024)) }
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(node.rawValue)
            writer.optional(roundTripUs) { $0.integer($1) }
            writer.optional(failure) { $0.text($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            node = NodeID(try reader.integer("node"))
            roundTripUs = try reader.optional("round trip us") { reader throws(WireError) in
                try reader.integer("round trip us")
            }
            failure = try reader.optional("failure") { reader throws(WireError) in
                try reader.text("failure", max: 1_024)
            }
        }
    }
}

/// What runs on a node.
public struct About: Hashable, Sendable {
    /// The program's version.
    public var version: String
    /// When it was started, in milliseconds since 1970 by its host's clock.
    public var startedMs: UInt64
    /// Without secrets.
    public var settings: [Setting]

    public init(version: String, startedMs: UInt64, settings: [Setting]) {
        self.version = version
        self.startedMs = startedMs
        self.settings = settings
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(version)
        writer.integer(startedMs)
        writer.list(settings) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        version = try reader.text("version", max: 255)
        startedMs = try reader.integer("started ms")
        settings = try reader.list("settings", max: 1_000, minBytes: 4) { reader throws(WireError) in
            try About.Setting(from: &reader)
        }
    }
}

extension About {
    /// A setting that is in force.
    public struct Setting: Hashable, Sendable {
        /// Its name in the configuration reference.
        public var name: String
        /// Its value; secrets are left out.
        public var value: String

        /// Cuts texts to the length that a peer accepts.
        public init(name: String, value: String) {
            self.name = name
            self.value = String(value.cut(toBytes: 1_024))
        }

        func encode(into writer: inout ByteWriter) {
            writer.text(name)
            writer.text(value)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            name = try reader.text("name", max: 255)
            value = try reader.text("value", max: 1_024)
        }
    }
}

/// Asks for the latest events, as the log has them from `info` on.
package struct EventsRequest: Hashable, Sendable {
    /// The number of the last event known; 0 for all that the node keeps.
    package var after: UInt64

    package init(after: UInt64) {
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.integer("after")
    }
}

/// What a node's log says that operators should read.
public struct Events: Hashable, Sendable {
    public var events: [Event]

    public init(events: [Event]) {
        self.events = events
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(events) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        events = try reader.list("events", max: 65_536, minBytes: 19) { reader throws(WireError) in
            try Events.Event(from: &reader)
        }
    }
}

extension Events {
    /// A line of the log.
    public struct Event: Hashable, Sendable {
        /// Counts on from 1 in each run of the node.
        public var number: UInt64
        /// When it happened, in milliseconds since 1970.
        public var timeMs: UInt64
        /// How much an operator should care.
        public var level: Level
        public var text: String

        /// Cuts texts to the length that a peer accepts.
        public init(number: UInt64, timeMs: UInt64, level: Level, text: String) {
            self.number = number
            self.timeMs = timeMs
            self.level = level
            self.text = String(text.cut(toBytes: 1_024))
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(number)
            writer.integer(timeMs)
            writer.integer(level.rawValue)
            writer.text(text)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            number = try reader.integer("number")
            timeMs = try reader.integer("time ms")
            level = try reader.raw("level", Events.Level.self)
            text = try reader.text("text", max: 1_024)
        }
    }
}

/// Asks for the statistics of the last hour.
package struct HistoryRequest: Hashable, Sendable {
    /// The time of the last sample known, in milliseconds since 1970; 0 for all that the node keeps.
    package var afterMs: UInt64

    package init(afterMs: UInt64) {
        self.afterMs = afterMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(afterMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        afterMs = try reader.integer("after ms")
    }
}

/// Statistics of a node, sampled regularly.
public struct History: Hashable, Sendable {
    /// Milliseconds between two samples.
    public var intervalMs: UInt32
    /// The names of the values.
    public var series: [String]
    public var samples: [Sample]

    public init(intervalMs: UInt32, series: [String], samples: [Sample]) {
        self.intervalMs = intervalMs
        self.series = series
        self.samples = samples
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(intervalMs)
        writer.list(series) { $0.text($1) }
        writer.list(samples) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        intervalMs = try reader.integer("interval ms")
        series = try reader.list("series", max: 256, minBytes: 2) { reader throws(WireError) in
            try reader.text("series", max: 255)
        }
        samples = try reader.list("samples", max: 65_536, minBytes: 12) { reader throws(WireError) in
            try History.Sample(from: &reader)
        }
    }
}

extension History {
    /// The statistics of one interval.
    public struct Sample: Hashable, Sendable {
        /// The end of the interval, in milliseconds since 1970.
        public var timeMs: UInt64
        /// One value for each series.
        public var values: [UInt64]

        public init(timeMs: UInt64, values: [UInt64]) {
            self.timeMs = timeMs
            self.values = values
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(timeMs)
            writer.list(values) { $0.integer($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            timeMs = try reader.integer("time ms")
            values = try reader.list("values", max: 256, minBytes: 8) { reader throws(WireError) in
                try reader.integer("values")
            }
        }
    }
}

/// Asks for what the node has recorded of a trace.
package struct TraceRequest: Hashable, Sendable {
    /// Zero for the slowest requests of late, one span each.
    package var trace: TraceID

    package init(trace: TraceID) {
        self.trace = trace
    }

    func encode(into writer: inout ByteWriter) {
        trace.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        trace = try TraceID(from: &reader)
    }
}

extension TraceID {
    func encode(into writer: inout ByteWriter) {
        writer.integer(high)
        writer.integer(low)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        high = try reader.integer("high")
        low = try reader.integer("low")
    }
}

/// Recorded parts of traces. Also one-way, from a client that has a part in the trace: the node keeps it.
package struct Spans: Hashable, Sendable {
    package var spans: [Span]

    package init(spans: [Span]) {
        self.spans = spans
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(spans) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        spans = try reader.list("spans", max: 10_000, minBytes: 54) { reader throws(WireError) in
            try Span(from: &reader)
        }
    }
}

/// A piece of work that belongs to a trace.
public struct Span: Hashable, Sendable {
    public var trace: TraceID
    /// Its own id, unique in the trace.
    public var id: UInt64
    /// The span that caused it; 0 for the first one.
    public var parent: UInt64
    /// When it began, in microseconds since 1970 by the clock of the host that did it.
    public var startUs: UInt64
    /// How long it took, in microseconds.
    public var durationUs: UInt64
    /// The process that did it.
    public var place: String
    /// What was done.
    public var name: String
    /// Key, topic, outcome.
    public var detail: String

    /// Cuts texts to the length that a peer accepts.
    public init(
        trace: TraceID, id: UInt64, parent: UInt64, startUs: UInt64, durationUs: UInt64, place: String,
        name: String, detail: String
    ) {
        self.trace = trace
        self.id = id
        self.parent = parent
        self.startUs = startUs
        self.durationUs = durationUs
        self.place = String(place.cut(toBytes: 255))
        self.name = String(name.cut(toBytes: 255))
        self.detail = String(detail.cut(toBytes: 1_024))
    }

    func encode(into writer: inout ByteWriter) {
        trace.encode(into: &writer)
        writer.integer(id)
        writer.integer(parent)
        writer.integer(startUs)
        writer.integer(durationUs)
        writer.text(place)
        writer.text(name)
        writer.text(detail)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        trace = try TraceID(from: &reader)
        id = try reader.integer("id")
        parent = try reader.integer("parent")
        startUs = try reader.integer("start us")
        durationUs = try reader.integer("duration us")
        place = try reader.text("place", max: 255)
        name = try reader.text("name", max: 255)
        detail = try reader.text("detail", max: 1_024)
    }
}
