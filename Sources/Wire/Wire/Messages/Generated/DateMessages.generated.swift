// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// A node's clocks, with a time of day that may lie before or after the cluster's time.
package struct TimeReading: Hashable, Sendable {
    /// The clock of the node's host.
    package var hostMs: UInt64
    /// The cluster's time; 0 (nil in Swift) while the node does not know it.
    package var timeMs: UInt64?
    /// The cluster's time at its latest start or change of the lead; 0 while the node does not know it.
    package var decidedMs: UInt64
    /// A time that an earlier run of the node has reached.
    package var floorMs: UInt64
    /// Whether that run had its time from a majority.
    package var isFloorAgreed: Bool
    /// Those of that run while the node does not know the time.
    package var leads: Leads

    package init(
        hostMs: UInt64, timeMs: UInt64?, decidedMs: UInt64, floorMs: UInt64, isFloorAgreed: Bool, leads: Leads
    ) {
        self.hostMs = hostMs
        self.timeMs = timeMs
        self.decidedMs = decidedMs
        self.floorMs = floorMs
        self.isFloorAgreed = isFloorAgreed
        self.leads = leads
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(hostMs)
        writer.integer(timeMs ?? 0)
        writer.integer(decidedMs)
        writer.integer(floorMs)
        writer.bool(isFloorAgreed)
        leads.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        hostMs = try reader.integer("host ms")
        timeMs = try reader.nonzeroInteger("time ms")
        decidedMs = try reader.integer("decided ms")
        floorMs = try reader.integer("floor ms")
        isFloorAgreed = try reader.bool("is floor agreed")
        leads = try TimeReading.Leads(from: &reader)
    }
}

extension TimeReading {
    /// How the cluster's time has related to the time of day. The two were equal before the first period.
    package struct Leads: Hashable, Sendable {
        /// The cluster's time at the last change; the later of two histories holds.
        package var changedMs: UInt64
        /// Until this time of the cluster, dated timers go by the period before the last if its time of day is earlier.
        package var settlesMs: UInt64
        /// Oldest first.
        package var periods: [Period]

        package init(changedMs: UInt64, settlesMs: UInt64, periods: [Period]) {
            self.changedMs = changedMs
            self.settlesMs = settlesMs
            self.periods = periods
        }

        /// Appends the fields in the protocol's encoding.
        package func encode(into writer: inout ByteWriter) {
            writer.integer(changedMs)
            writer.integer(settlesMs)
            writer.list(periods) { $1.encode(into: &$0) }
        }

        /// Reads the fields, and throws for one that is out of bounds.
        package init(from reader: inout ByteReader) throws(WireError) {
            changedMs = try reader.integer("changed ms")
            settlesMs = try reader.integer("settles ms")
            periods = try reader.list("periods", max: 64, minBytes: 16) { reader throws(WireError) in
                try TimeReading.Period(from: &reader)
            }
        }
    }
}

extension TimeReading {
    /// A span in which the time of day advances with the cluster's time.
    package struct Period: Hashable, Sendable {
        /// The cluster's time at its beginning.
        package var fromMs: UInt64
        /// The time of day then.
        package var dayMs: UInt64

        package init(fromMs: UInt64, dayMs: UInt64) {
            self.fromMs = fromMs
            self.dayMs = dayMs
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(fromMs)
            writer.integer(dayMs)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            fromMs = try reader.integer("from ms")
            dayMs = try reader.integer("day ms")
        }
    }
}

/// Precedes each `timeReading` at version 2, as an answer with the id 0, once the time has stepped. The steps
/// postpone the expiries of older cells, which other messages carry as they are stored.
package struct TimeSteps: Hashable, Sendable {
    /// The cluster's time at the last change; the later of two lists holds.
    package var changedMs: UInt64
    /// Oldest first.
    package var steps: [Step]

    package init(changedMs: UInt64, steps: [Step]) {
        self.changedMs = changedMs
        self.steps = steps
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(changedMs)
        writer.list(steps) { $1.encode(into: &$0) }
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        changedMs = try reader.integer("changed ms")
        steps = try reader.list("steps", max: 8, minBytes: 32) { reader throws(WireError) in
            try TimeSteps.Step(from: &reader)
        }
    }
}

extension TimeSteps {
    /// A span that the cluster's time has skipped on the word of the hosts' clocks.
    package struct Step: Hashable, Sendable {
        /// The cluster's time before it.
        package var startMs: UInt64
        package var lengthMs: UInt64
        /// The part that the clocks have taken back, which never counts.
        package var takenBackMs: UInt64
        /// The cluster's time from which the rest counts.
        package var settlesMs: UInt64

        package init(startMs: UInt64, lengthMs: UInt64, takenBackMs: UInt64, settlesMs: UInt64) {
            self.startMs = startMs
            self.lengthMs = lengthMs
            self.takenBackMs = takenBackMs
            self.settlesMs = settlesMs
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(startMs)
            writer.integer(lengthMs)
            writer.integer(takenBackMs)
            writer.integer(settlesMs)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            startMs = try reader.integer("start ms")
            lengthMs = try reader.integer("length ms")
            takenBackMs = try reader.integer("taken back ms")
            settlesMs = try reader.integer("settles ms")
        }
    }
}
