import Glibc
import Tables

/// Reads Green Button XML (NAESB ESPI). Entries may come in any order, so a first pass links each block of intervals to its reading type.
struct GreenButtonRecorder {
    private struct Entry {
        var own = ""
        var related: [String] = []
        /// The fields of a `ReadingType`.
        var type: [String: Int]?
        var blocks = 0
    }

    private static let typeFields: Set = [
        "uom", "powerOfTenMultiplier", "flowDirection", "accumulationBehaviour", "commodity", "intervalLength",
    ]
    private static let bothDirections = 20
    private static let entriesMax = 200_000

    private var types: [Entry] = []
    private var meterReadings: [Entry] = []
    /// For each `IntervalBlock`, its address and the number of reading types before it.
    private var blocks: [(address: String, typesBefore: Int)] = []

    static func record(_ source: ByteSource, floor: Int, progress: ByteSource.Progress) throws -> Recording {
        var recorder = Self()
        try recorder.readEntries(source) { try progress($0 / 2) }
        guard !recorder.blocks.isEmpty else {
            throw MeterFileRefusal("the file is XML, but not Green Button data: it has no IntervalBlock")
        }
        var recording = Recording()
        var known: [[String]: Int] = [:]
        var (block, channel, fields): (Int, Int, [String: String]) = (0, 0, [:])
        // A reading without a `timePeriod` follows the one before it, from the start of its block. Both are in seconds.
        var (nextStart, usualLength): (Int64?, Int64?)
        func seconds(_ name: String) -> Int64? { fields[name].flatMap { UInt32($0) }.map(Int64.init) }
        try XMLReader.read(source, progress: { try progress(0.5 + $0 / 2) }) { event, line in
            switch event {
            case .start("IntervalBlock", _) where block < recorder.blocks.count:
                let (found, type) = try recorder.channel(ofBlock: block)
                (nextStart, usualLength, fields) = (
                    nil, type["intervalLength"].flatMap { UInt32(exactly: $0) }.map(Int64.init), [:]
                )
                channel = try known[found.labels + [found.meter]] ?? recording.add(found)
                (known[found.labels + [found.meter]], block) = (channel, block + 1)
            case .end("interval", _): nextStart = seconds("start")
            case .start("IntervalReading", _): fields = [:]
            case .end("IntervalReading", _) where block > 0:
                let length = seconds("duration") ?? usualLength
                let start = fields["start"] == nil && length != nil ? nextStart : seconds("start")
                nextStart = start.map { min($0 + (length ?? 0), Int64(UInt32.max)) }
                guard let start,
                    let value = fields["value"].flatMap({ Double($0) }), value.isFinite
                else {
                    recording.findings.skip(line: line, "an IntervalReading needs a start and a value")
                    break
                }
                let lengthMs = length.map { $0 * 1_000 }
                try recording.append(
                    value, channel: channel, floor: floor, ms: start * 1_000, lengthMs: lengthMs, line: line)
            case .end(let name, let text) where ["start", "duration", "value"].contains(name):
                fields[name] = text.filter { !$0.isWhitespace }
            default: break
            }
            return true
        }
        if recorder.types.contains(where: { $0.type?["flowDirection"] == Self.bothDirections }),
            !recording.channels.contains(where: \.meaning.mayBeLoad)
        {
            throw MeterFileRefusal(
                "the Green Button file has flow direction 20, which adds import and export: ask for them separately")
        }
        recording.stamps = .start
        recording.findings.understood.append("The file is Green Button XML. Its times are in UTC.")
        recording.finish()
        return recording
    }

    private mutating func readEntries(_ source: ByteSource, progress: ByteSource.Progress) throws {
        var (entry, isInType, isMeterReading) = (Entry(), false, false)
        try XMLReader.read(source, progress: progress) { event, _ in
            switch event {
            case .start("entry", _): (entry, isMeterReading) = (Entry(), false)
            case .start("link", let attributes):
                let address = String((attributes["href"] ?? "").suffix(500))
                if attributes["rel"] == "related", entry.related.count < 20 { entry.related.append(address) }
                if attributes["rel"] == "self" || attributes["rel"] == "up" && entry.own.isEmpty { entry.own = address }
            case .start("MeterReading", _): isMeterReading = true
            case .start("IntervalBlock", _): entry.blocks += 1
            case .start("ReadingType", _): (entry.type, isInType) = ([:], true)
            case .end("ReadingType", _): isInType = false
            case .end("entry", _):
                if entry.type != nil { types.append(entry) }
                if isMeterReading { meterReadings.append(entry) }
                blocks += repeatElement(
                    (address: entry.own, typesBefore: types.count), count: min(entry.blocks, Self.entriesMax + 1))
            case .end(let name, let text) where isInType && Self.typeFields.contains(name):
                entry.type?[name] = Int(text.filter { !$0.isWhitespace })
            default: break
            }
            guard blocks.count <= Self.entriesMax, types.count + meterReadings.count <= 1_000 else {
                throw MeterFileRefusal(
                    "the file has more than \(Self.entriesMax) blocks or 1000 series: download a shorter period")
            }
            return true
        }
    }

    /// A block belongs to the `MeterReading` whose address begins its own. Without links, it follows its reading type.
    private func channel(ofBlock index: Int) throws -> (Channel, type: [String: Int]) {
        let (address, typesBefore) = blocks[index]
        let owner = meterReadings.first { reading in
            ([reading.own] + reading.related).contains { !$0.isEmpty && (address == $0 || address.hasPrefix($0 + "/")) }
        }
        let number = types.firstIndex { owner?.related.contains($0.own) == true } ?? max(0, typesBefore - 1)
        guard number < types.count, let type = types[number].type else {
            throw MeterFileRefusal("the file has no ReadingType, which gives the unit of its values")
        }
        let exponent = Double(max(-12, min(12, type["powerOfTenMultiplier"] ?? 0)))
        let base: MeterUnit? = [72: .wattHour, 38: .watt][type["uom"] ?? 0]
        let unit = base.map {
            MeterUnit(
                exponent == 0 ? $0.symbol : "10^\(Int(exponent)) \($0.symbol)", $0.quantity,
                $0.divisor / pow(10, exponent))
        }
        // Some utilities call intervals cumulative, so only `deltaData` is trusted.
        let meaning = ChannelMeaning(
            quantity: unit?.quantity, unit: unit,
            direction: [19: .exported, 4: .net][type["flowDirection"] ?? 1] ?? .imported,
            form: unit?.quantity == .power ? .meanPower : .usage,
            isFormDefined: type["accumulationBehaviour"] ?? 4 == 4,
            isForeign: unit == nil || type["commodity"] ?? 0 > 2 || type["flowDirection"] == Self.bothDirections)
        let path = address.split(separator: "/")
        let meter = path.firstIndex(of: "UsagePoint").flatMap { path.dropFirst($0 + 1).first }.map {
            "UsagePoint \($0)"
        }
        return (Channel(labels: ["ReadingType \(number + 1)"], meter: meter ?? "", meaning: meaning), type)
    }
}
