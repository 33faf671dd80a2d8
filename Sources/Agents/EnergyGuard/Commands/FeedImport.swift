import CommandKit
import EnergyGuardRules
import Tables

/// Publishes the messages on standard input as they arrive.
struct FeedImport: Sendable {
    /// What standard input turns out to be.
    enum Input {
        case feed(FeedImport)
        case file(ByteSource)
    }

    /// Input is a file if none of this many first lines is a message of a meter.
    private static let probedLines = 50
    private static let batchMax = 1_000

    private let feed: MeterFeed
    /// The bytes that were read to recognise the feed.
    private let head: [UInt8]

    /// Reads until a line shows a feed, or else copies the input to its end.
    static func open(_ options: MeterFileOptions) async throws -> Input {
        var (head, probed, count): ([UInt8], Int, Int) = ([], 0, 0)
        while count < probedLines, head.count < TableLimits.rowBytes,
            case let chunk = try await StandardInput().arriving(), !chunk.isEmpty
        {
            head += chunk
            while count < probedLines, let end = head[probed...].firstIndex(of: 0x0A) {
                let line = Array(head[probed..<end])
                // The last element of an array looks like a message.
                count += count == 0 && line.first == UInt8(ascii: "[") ? probedLines : 1
                probed = end + 1
                if let feed = try MeterFeed(recognizing: line, options: options, nowMs: EnergyTime.nowMs()) {
                    return .feed(Self(feed: feed, head: head))
                }
            }
        }
        if count < probedLines,
            let feed = try MeterFeed(recognizing: Array(head[probed...]), options: options, nowMs: EnergyTime.nowMs())
        {
            return .feed(Self(feed: feed, head: head))
        }
        let copy = try TemporaryFile()
        try copy.append(head)
        while case let chunk = try await StandardInput().arriving(), !chunk.isEmpty { try copy.append(piped: chunk) }
        return .file(copy.source)
    }

    /// Prints readings as JSON Lines; false if standard output is closed.
    @discardableResult static func print(_ readings: [Reading]) -> Bool {
        Console.bytes(readings.flatMap { ReadingDocument($0).encoded() + [0x0A] })
    }

    /// Runs to the end of the input; without a store it prints the readings. `past` holds the lines that only a file's import can add.
    func run(_ store: EnergyStore?) async throws -> (report: ImportReport, past: ByteSource?) {
        var (feed, report, number, hasEnded) = (feed, ImportReport(), 0, false)
        var input = InputLines(lineBytesMax: TableLimits.rowBytes, after: head)
        var past: TemporaryFile?
        var status = LiveLine(isPatient: true)
        defer { status.clear() }
        while !hasEnded {
            let lines = try await input.next()
            for line in lines ?? [] {
                number += 1
                feed.add(line, line: number, nowMs: EnergyTime.nowMs())
            }
            hasEnded = lines == nil
            if hasEnded { feed.finish(line: number) }
            if let store, case let floors = feed.floorsToBegin, !floors.isEmpty {
                for (floor, newest) in zip(floors, try await store.latest(floors: floors)) {
                    feed.begin(floor, after: newest?.reading)
                }
            }
            let (readings, pastLines) = feed.takeReadings(nowMs: EnergyTime.nowMs())
            for warning in feed.findings.warnings { status.print(warning) }
            feed.findings.warnings = []
            for line in pastLines {
                past = try past ?? TemporaryFile()
                try past?.append(piped: line + [0x0A])
            }
            try await Self.publish(readings, to: store)
            report.published += readings.count
            if store != nil { status.show("\(report.published) readings published", change: nil) }
        }
        if let store, report.published > 0, try await !Self.waitUntilStored(feed.endsMs, in: store) {
            status.print(
                "the readings are safe, but no ingestor has stored them yet: wait for one before the next import")
        }
        (report.skipped, report.withoutRegister) = (feed.findings.skipped, feed.findings.withoutRegister)
        return (report, past?.source)
    }

    private static func publish(_ readings: [Reading], to store: EnergyStore?) async throws {
        guard let store else {
            _ = print(readings)
            return
        }
        for start in stride(from: 0, to: readings.count, by: batchMax) {
            let batch = Array(readings[start...].prefix(batchMax))
            try await store.publishPatiently(batch)
            if batch.count == batchMax { try await store.letDetectorsCatchUp() }
        }
    }

    /// The next run continues a summed register from the floor's newest stored reading.
    private static func waitUntilStored(_ endsMs: [Int: Int64], in store: EnergyStore) async throws -> Bool {
        let floors = endsMs.keys.sorted()
        let deadline = ContinuousClock.now + .milliseconds(store.settings.catchUpMs)
        while !floors.isEmpty {
            let newest = try await store.latest(floors: floors)
            if zip(floors, newest).allSatisfy({ $1?.reading.timestampMs ?? .min >= endsMs[$0] ?? .min }) { break }
            guard ContinuousClock.now < deadline else { return false }
            try await Task.sleep(for: .milliseconds(100))
        }
        return true
    }
}
