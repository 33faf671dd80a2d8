import EnergyGuardRules
import JSON

/// The families of devices whose messages are understood. The raw values are stored, and begin the ids of devices.
package enum DeviceFormat: String, CaseIterable, Codable, Sendable {
    case tasmota, shelly, zigbee2mqtt, dsmr
    /// Any other device that describes itself; see ``AnnouncedSensors``.
    case announced

    /// The name that its makers use.
    package var title: String {
        switch self {
        case .tasmota: "Tasmota"
        case .shelly: "Shelly"
        case .zigbee2mqtt: "Zigbee2MQTT"
        case .dsmr: "DSMR"
        case .announced: "MQTT discovery"
        }
    }
}

/// Why a message cannot be read.
package struct PayloadError: Error, Equatable, CustomStringConvertible {
    package let description: String
}

/// The values that one MQTT message holds of one meter, in kWh, kW, A and V.
struct MeterMessage: Equatable, Sendable {
    /// What a value measures. The raw values are stored.
    enum Quantity: String, Codable, Sendable {
        case imported, exported
        /// A register that counts imported and exported energy together.
        case gross
        case power
        /// Exported power as a positive number, where `power` is only the imported part.
        case returnedPower = "returned_power"
        case current, voltage

        var isRegister: Bool { self == .imported || self == .exported || self == .gross }

        fileprivate var title: String {
            switch self {
            case .imported, .gross: "energy"
            case .exported: "exported energy"
            case .returnedPower: "exported power"
            case .power, .current, .voltage: rawValue
            }
        }

        fileprivate func range(_ limits: ReadingLimits) -> (values: ClosedRange<Double>, unit: String) {
            switch self {
            case .imported, .exported, .gross: (limits.kwh, "kWh")
            case .power, .returnedPower: (limits.kw, "kW")
            case .current: (limits.amp, "A")
            case .voltage: (limits.volt, "V")
            }
        }
    }

    /// One number.
    struct Value: Equatable, Sendable {
        var quantity: Quantity
        /// 0 for the whole meter; otherwise the phase, or a register's tariff, from 1 on.
        var part: Int
        var number: Double
    }

    /// The time that a device gives.
    enum Time: Equatable, Sendable {
        /// Milliseconds since 1970.
        case instant(Int64)
        /// A time without an offset, in milliseconds since 1970 as if it were UTC.
        case local(Int64)
    }

    /// The longest payload that is read. The largest of a meter, a Shelly's full status, has about 4 KiB.
    static let payloadBytesMax = 65_536
    /// The longest id of a device.
    static let idBytesMax = 200

    let format: DeviceFormat
    /// The device's id, such as `tasmota:kitchen`.
    let device: String
    var time: Time?
    private(set) var values: [Value] = []
    /// What is wrong with a value that was left out.
    var problem: String?
    /// The numbers of a Tasmota script by their paths, from which a ``FieldMapping`` chooses.
    var scriptFields: [String: Double]?
    /// Whether none of these fields is known or mapped. The sender may be a sensor that is no meter.
    var isUnmapped = false
    /// Whether the device sends all values of a moment together, so that no further message completes this one.
    var isWhole = false
    /// The number of phases whose powers make the total.
    var phaseCount = 0
    /// The number of parts that make a register.
    var registerCount = 0
    /// Whether three channels are taken for phases on a guess, which holds only once the third has reported.
    var isGuess = false

    /// Creates a message without values. A capture without topics gives no `name`.
    init(_ format: DeviceFormat, name: some Sequence<Substring>, channel: Substring? = nil) {
        self.format = format
        let parts = [format.rawValue, name.joined(separator: "/"), String(channel ?? "")]
        device = parts.filter { !$0.isEmpty }.joined(separator: ":")
    }

    /// The messages in a payload: none if it is not a meter's, and several if the device has several channels.
    /// - Parameter topic: empty if it is not known.
    static func decode(
        topic: String, payload bytes: [UInt8], mapping: @escaping (_ device: String) -> FieldMapping? = { _ in nil }
    ) throws(PayloadError) -> [MeterMessage] {
        guard bytes.count <= payloadBytesMax else {
            throw PayloadError(description: "expected at most \(payloadBytesMax) bytes, found \(bytes.count)")
        }
        let payload = try DevicePayload(topic: topic, bytes: bytes)
        let decoders: [(DevicePayload) -> [MeterMessage]] = [
            ShellyPayload.messages, { TasmotaPayload.messages(in: $0, mapping: mapping) }, DSMRPayload.messages,
            Zigbee2MQTTPayload.messages,
        ]
        for decode in decoders {
            let messages = decode(payload)
            guard !messages.isEmpty else { continue }
            guard messages.allSatisfy({ isID($0.device) }) else {
                throw PayloadError(
                    description: "a device's id has at most \(idBytesMax) bytes and no control characters")
            }
            return messages
        }
        return []
    }

    /// Whether a text can be a device's id.
    static func isID(_ text: String) -> Bool {
        text.utf8.count <= idBytesMax && DeviceFormat.allCases.contains { text.prefix { $0 != ":" } == $0.rawValue }
            && !text.unicodeScalars.contains { $0.properties.generalCategory == .control }
    }

    /// Drops each current that would need a power factor below 0.05. Some devices send milliamperes under the name of amperes.
    mutating func dropImplausibleCurrents() {
        let all = values
        values.removeAll { current in
            func number(_ quantity: Quantity) -> Double? {
                all.first { $0.quantity == quantity && $0.part == current.part }?.number
            }
            guard current.quantity == .current, let kw = number(.power) else { return false }
            return abs(current.number) * (number(.voltage) ?? 230) / 1_000 > 20 * abs(kw) + 1
        }
    }

    /// Whether the message has a value, or had one that is invalid.
    var isOfMeter: Bool { !values.isEmpty || problem != nil }

    /// Adds a number, or a text that is one, after dividing it by `divisor`. Null and a missing member add nothing.
    mutating func add(_ quantity: Quantity, part: Int = 0, _ json: JSONValue?, per divisor: Double = 1) {
        guard let json, json != .null else { return }
        guard let number = json.measurement else {
            problem = "\(quantity.title): expected a number, found \(json.kind)"
            return
        }
        add(quantity, part: part, number: number / divisor)
    }

    /// Adds a number in the quantity's unit. One that no meter can measure becomes the ``problem``.
    mutating func add(_ quantity: Quantity, part: Int = 0, number: Double) {
        let (range, unit) = quantity.range(ReadingLimits())
        guard range.contains(number) else {
            problem =
                "\(quantity.title): expected \(range.lowerBound) to \(range.upperBound) \(unit), found \(number)"
            return
        }
        values.append(Value(quantity: quantity, part: part, number: number))
    }
}
