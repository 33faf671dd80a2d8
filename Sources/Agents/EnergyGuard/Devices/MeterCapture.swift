package import EnergyGuardRules
import JSON

/// A reading that was joined from a device's messages.
package struct DeviceReading: Equatable, Sendable {
    /// The device's id, such as `shelly:shellyem-0:1`.
    package var device: String
    package var format: DeviceFormat
    /// False if the reading has only the time at which its messages were read.
    package var hasOwnTime: Bool
    /// The reading, of floor 0.
    package var reading: Reading
}

/// Reads recorded MQTT messages, one per line: a payload alone, `topic payload` with or without a time before it, or the JSON
/// that `mosquitto_sub -F %j` prints.
package struct MeterCapture: Sendable {
    private struct Line {
        var topic = ""
        var payload: [UInt8]
        var time: MeterMessage.Time?

        init(_ bytes: [UInt8]) {
            let unmarked = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? bytes.dropFirst(3) : bytes[...]
            payload = Array(unmarked.drop { $0 <= UInt8(ascii: " ") })
            while let last = payload.last, last <= UInt8(ascii: " ") { payload.removeLast() }
            if payload.first == UInt8(ascii: "{") { unwrapEnvelope() } else { splitOffTopic() }
        }

        private mutating func unwrapEnvelope() {
            guard case .object(let envelope)? = try? JSONValue(parsing: payload),
                case .string(let name)? = envelope["topic"],
                let member = envelope.member("payload")
            else { return }
            (topic, time) = (name, MeterMessage.Time(envelope["tst"]))
            if case .string(let text) = member.value {
                payload = Array(text.utf8)
            } else {
                payload = Array(payload[member.range])
            }
        }

        /// A topic may contain spaces, so the payload begins at the first brace, or else after the last space.
        private mutating func splitOffTopic() {
            let afterSpace = payload.lastIndex { $0 <= UInt8(ascii: " ") }.map { $0 + 1 }
            guard let start = payload.firstIndex(of: UInt8(ascii: "{")) ?? afterSpace else { return }
            var words = String(decoding: payload[..<start], as: UTF8.self).split(whereSeparator: \.isWhitespace)
            payload.removeFirst(start)
            for count in [2, 1] where time == nil && words.count >= count {
                time = MeterMessage.Time(.string(words.prefix(count).joined(separator: " ")))
                if time != nil { words.removeFirst(count) }
            }
            // Tasmota's console prints `12:00:00 MQT: topic = payload`.
            topic = words.last == "=" ? String(words.dropLast().last ?? "") : words.joined(separator: " ")
        }
    }

    /// The most devices in one capture.
    private static let devicesMax = 1_000

    private let zone: CivilZone
    private let nowMs: Int64
    /// The mapping of every Tasmota device in the capture.
    var mapping: FieldMapping?
    /// Whether `zone` has placed a reading that nothing else could.
    private(set) var hasLocalTimes = false
    private var states: [String: DeviceState] = [:]
    private var checksum = TelegramChecksum()
    /// The time that the recorder gave the last line that had one, ms since 1970.
    private var recordedMs: Int64?

    /// Creates a reader. `zone` is that of times without an offset, and `nowMs` the time of messages without any.
    package init(zone: CivilZone, nowMs: Int64) { (self.zone, self.nowMs) = (zone, nowMs) }

    /// Whether a line is a message with values of a meter.
    package static func recognizes(_ line: [UInt8]) -> Bool {
        let line = Line(line)
        return (try? MeterMessage.decode(topic: line.topic, payload: line.payload))?.contains { !$0.values.isEmpty }
            ?? false
    }

    /// The paths of the numbers in a line of a Tasmota script, if none of them is known as a register.
    static func unknownScriptFields(in line: [UInt8]) -> [String] {
        let line = Line(line)
        guard let message = try? MeterMessage.decode(topic: line.topic, payload: line.payload).first,
            !message.values.contains(where: \.quantity.isRegister)
        else { return [] }
        return message.scriptFields?.keys.sorted() ?? []
    }

    /// Returns the readings that a line completes. A line that is refused changes no device, unless it ends a damaged telegram.
    /// - Parameter receivedMs: when a line of a live feed arrived, ms since 1970.
    package mutating func readings(line bytes: [UInt8], receivedMs: Int64? = nil) throws(PayloadError)
        -> [DeviceReading]
    {
        guard checksum.add(line: bytes) else {
            // Lines without a topic belong to the device that is named after their format.
            states[DeviceFormat.dsmr.rawValue] = nil
            throw PayloadError(description: TelegramChecksum.problem)
        }
        let line = Line(bytes)
        switch line.time {
        case .instant(let ms): recordedMs = ms
        case .local(let ms):
            recordedMs = zone.moment(localMs: ms, after: recordedMs.map { $0 - 1 }) ?? recordedMs
            hasLocalTimes = true
        case nil: break
        }
        var changed: [String: DeviceState] = [:]
        var readings: [DeviceReading] = []
        for message in try MeterMessage.decode(
            topic: line.topic, payload: line.payload, mapping: { [mapping] _ in mapping }) where !message.isUnmapped
        {
            if recordedMs == nil, case .local? = message.time { hasLocalTimes = true }
            var state = changed[message.device] ?? states[message.device] ?? DeviceState(message.format)
            let joined = state.add(
                message, receivedMs: recordedMs ?? receivedMs ?? nowMs, isLive: recordedMs == nil && receivedMs != nil,
                zone: zone)
            if let problem = state.problem { throw PayloadError(description: problem) }
            readings += named(joined, message.device, message.format)
            changed[message.device] = state
        }
        guard states.count + changed.keys.count(where: { states[$0] == nil }) <= Self.devicesMax else {
            throw PayloadError(description: "a capture may have at most \(Self.devicesMax) devices")
        }
        states.merge(changed) { _, new in new }
        return readings
    }

    /// Returns the open readings of a live feed that no further message can join at `nowMs`.
    package mutating func readings(dueAtMs nowMs: Int64) -> [DeviceReading] { close { $0.isDue(nowMs: nowMs) } }

    /// Returns the open readings at the end of the input.
    package mutating func finish() -> [DeviceReading] { close { _ in true } }

    private mutating func close(where isDue: (DeviceState) -> Bool) -> [DeviceReading] {
        var readings: [DeviceReading] = []
        for (device, var state) in states.sorted(by: { $0.key < $1.key }) where isDue(state) {
            readings += named(state.close(), device, state.format)
            states[device] = state
        }
        return readings
    }

    private func named(_ joined: [DeviceState.Joined], _ device: String, _ format: DeviceFormat) -> [DeviceReading] {
        joined.map {
            DeviceReading(
                device: device, format: format, hasOwnTime: $0.hasOwnTime || recordedMs != nil, reading: $0.reading)
        }
    }
}
