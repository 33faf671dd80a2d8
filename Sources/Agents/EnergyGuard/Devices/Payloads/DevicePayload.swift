import EnergyGuardRules
import JSON
import Settings

/// An MQTT message, split up for the decoders of the device families.
struct DevicePayload {
    /// The levels of the topic; none if the topic is not known.
    let levels: [Substring]
    /// The payload if it is a JSON object, and otherwise its text as a string.
    let body: JSONValue

    /// Throws for a payload that begins as a JSON object and is none.
    init(topic: String, bytes: [UInt8]) throws(PayloadError) {
        levels = topic.split(separator: "/")
        guard bytes.first(where: { $0 > UInt8(ascii: " ") }) == UInt8(ascii: "{") else {
            body = .string(Text.trimmed(String(decoding: bytes, as: UTF8.self)))
            return
        }
        do { body = try JSONValue(parsing: bytes) } catch { throw PayloadError(description: "invalid JSON: \(error)") }
    }

    /// The payload of a topic that carries a single value. An empty payload only clears a retained message.
    var text: String? { if case .string(let text) = body, !text.isEmpty { text } else { nil } }
}

extension JSONValue {
    /// The members of an object; none of any other value.
    var deviceFields: [JSONObject.Member] { if case .object(let object) = self { object.members } else { [] } }

    /// A finite number, which devices may also send as a decimal text.
    var measurement: Double? {
        let number: Double? =
            switch self {
            case .number(let number): number.double
            case .string(let text): text.contains { "xX".contains($0) } ? nil : Double(text)
            default: nil
            }
        return number?.isFinite == true ? number : nil
    }
}

extension MeterMessage.Time {
    /// Reads ISO 8601 with or without an offset, or seconds or milliseconds since 1970. Returns nil for anything else, and for
    /// a time before 2000, which a device shows until it has set its clock.
    init?(_ json: JSONValue?) {
        let earliestMs = ReadingLimits().earliestMs
        if let number = json?.measurement {
            let ms = number < 1e11 ? number * 1_000 : number
            guard (Double(earliestMs)..<1e14).contains(ms) else { return nil }
            self = .instant(Int64(ms.rounded()))
            return
        }
        guard case .string(let shown)? = json else { return nil }
        var text = String(shown.map { $0 == " " ? "T" : $0 })
        if text.count > 19, "+-".contains(text[text.index(text.endIndex, offsetBy: -5)]) {
            text.insert(":", at: text.index(text.endIndex, offsetBy: -2))
        }
        if let ms = EnergyTime.milliseconds(text), ms >= earliestMs {
            self = .instant(ms)
        } else if let ms = EnergyTime.milliseconds(text + "Z"), ms >= earliestMs {
            self = .local(ms)
        } else {
            return nil
        }
    }
}
