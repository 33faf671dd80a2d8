import EnergyGuardRules
import Tables

/// Reads captured messages of meters with the decoders of the MQTT agent.
struct CaptureRecorder {
    private var recording = Recording()
    /// By device and by the name of a value.
    private var channels: [[String]: Int] = [:]
    private var formats: Set<String> = []
    private var untimed: [String: Int] = [:]

    /// Whether one of the first lines is a message of a known device, or with `orScript` of any Tasmota script.
    static func recognizes(_ lines: TextLines, orScript: Bool) -> Bool {
        var isKnown = false
        try? lines.scan(progress: { _ in }) { line in
            isKnown =
                MeterCapture.recognizes(line.bytes)
                || orScript && !MeterCapture.unknownScriptFields(in: line.bytes).isEmpty
            return !isKnown && line.number < 50
        }
        return isKnown
    }

    /// Returns nil if a device has several readings without a time, which cannot all be of this moment.
    static func record(
        _ lines: TextLines, floor: Int, options: MeterFileOptions, nowMs: Int64, progress: ByteSource.Progress
    )
        throws -> Recording?
    {
        var recorder = Self()
        var capture = MeterCapture(zone: options.zone, nowMs: nowMs)
        let fields = try unknownFields(in: lines)
        let guessed = options.namesColumns ? nil : FieldMapping(guessingFrom: fields)
        capture.mapping = FieldMapping(options) ?? guessed
        if let paths = guessed?.paths {
            let pairs = paths.sorted { $0.key < $1.key }.map { "\($1.cited) as \($0)" }.joined(separator: ", ")
            recorder.recording.findings.warnings.append(
                "The script's fields are taken by their names: \(pairs). Without a unit they are in kWh and W; --energy, --export and --power say otherwise."
            )
        }
        var last = 0
        try lines.scan(progress: progress) { line in
            last = line.number
            do {
                for reading in try capture.readings(line: line.bytes) {
                    try recorder.add(reading, floor: floor, line: line.number)
                }
            } catch let error as PayloadError {
                guard line.isTerminated else {
                    throw FileProblem.truncated("line \(line.number) ends inside a message")
                }
                recorder.recording.findings.skip(line: line.number, error.description)
            }
            return true
        }
        for reading in capture.finish() { try recorder.add(reading, floor: floor, line: last) }
        guard !recorder.channels.isEmpty || fields.isEmpty else {
            throw MeterFileRefusal(
                "the file has messages of a Tasmota script, and nothing shows which field is the register",
                fields.map { .init(.energy, $0) })
        }
        guard
            !options.namesColumns
                || capture.mapping != nil && recorder.formats.isSubset(of: [DeviceFormat.tasmota.title])
        else {
            throw MeterFileRefusal("the file's format defines its fields: name no columns")
        }
        guard recorder.untimed.values.allSatisfy({ $0 == 1 }) else { return nil }
        recorder.recording.findings.understood.append(
            "The file has messages of \(recorder.formats.sorted().joined(separator: " and ")).")
        if capture.hasLocalTimes { try options.requireZone() }
        if !recorder.untimed.isEmpty {
            recorder.recording.findings.warnings.append("The messages have no time, and count as one reading now.")
        }
        for (index, channel) in recorder.recording.channels.enumerated() {
            let isExport = channel.meaning.direction == .exported
            let target = FieldMapping.targets.first {
                $0.unit.quantity == channel.meaning.quantity && ($0.flag == .export) == isExport
            }
            if let flag = target?.flag, options.column(flag) != nil {
                recorder.recording.channels[index].flag = (flag, nil)
            }
        }
        recorder.recording.finish()
        return recorder.recording
    }

    /// The fields of a script, if the capture begins with its messages and none of them has a known register.
    private static func unknownFields(in lines: TextLines) throws -> [String] {
        var (fields, isKnown) = (Set<String>(), false)
        try lines.scan(progress: { _ in }) { line in
            let unknown = MeterCapture.unknownScriptFields(in: line.bytes)
            isKnown = unknown.isEmpty && MeterCapture.recognizes(line.bytes)
            fields.formUnion(unknown)
            return !isKnown && line.number < 50
        }
        return isKnown ? [] : fields.sorted()
    }

    private mutating func add(_ decoded: DeviceReading, floor: Int, line: Int) throws {
        let reading = decoded.reading
        formats.insert(decoded.format.title)
        if !decoded.hasOwnTime { untimed[decoded.device, default: 0] += 1 }
        func append(_ value: Double?, _ quantity: MeterUnit.Quantity, phase: Int? = nil, isExport: Bool = false) throws
        {
            guard let value else { return }
            let name = (isExport ? "exported " : "") + quantity.rawValue + (phase.map { " L\($0 + 1)" } ?? "")
            let channel =
                try channels[[decoded.device, name]]
                ?? recording.add(
                    Channel(
                        labels: [name], meter: decoded.device,
                        meaning: ChannelMeaning(
                            quantity: quantity, unit: quantity.baseUnit, direction: isExport ? .exported : nil,
                            form: quantity == .energy ? .register : .instantPower, isFormDefined: true, phase: phase,
                            isTotal: phase == nil)))
            channels[[decoded.device, name]] = channel
            try recording.append(value, channel: channel, floor: floor, ms: reading.timestampMs, line: line)
        }
        try append(reading.kwh, .energy)
        try append(reading.exportedKwh, .energy, isExport: true)
        let totals = Reading.Phase(kw: reading.kw, amp: reading.amp, volt: reading.volt)
        for (index, values) in ([totals] + reading.phases).enumerated() {
            let phase = index == 0 ? nil : index - 1
            try append(values.kw, .power, phase: phase)
            try append(values.amp, .current, phase: phase)
            try append(values.volt, .voltage, phase: phase)
        }
    }
}
