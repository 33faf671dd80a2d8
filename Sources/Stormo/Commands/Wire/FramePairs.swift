import Wire
import WireProbe

/// Brings answers together with the requests that they belong to.
struct FramePairs {
    /// What an answer does not say itself.
    struct Request {
        /// When it was seen, in microseconds since 1970.
        let timeUs: UInt64
        /// What it was about.
        let subject: String?
    }

    private struct Key: Hashable {
        let source: String
        let destination: String
        let request: UInt32
    }

    /// Requests that wait for their answer; beyond it the oldest half is forgotten.
    private static let requestsMax = 100_000
    private var requests: [Key: Request] = [:]

    /// Takes a frame in. Returns its request when it is an answer to one that was seen.
    mutating func request(
        of decoded: DecodedFrame, from source: String, to destination: String, timeUs: UInt64
    ) -> Request? {
        guard decoded.requestID != 0 else { return nil }
        guard decoded.isAnswer else {
            if requests.count >= Self.requestsMax {
                let middle = requests.values.map(\.timeUs).sorted()[requests.count / 2]
                requests = requests.filter { $0.value.timeUs > middle }
            }
            requests[Key(source: source, destination: destination, request: decoded.requestID)] = Request(
                timeUs: timeUs, subject: decoded.subject)
            return nil
        }
        return requests.removeValue(forKey: Key(source: destination, destination: source, request: decoded.requestID))
    }
}

extension DecodedFrame {
    /// What the message is about: its key, name or error; nil when it does not say.
    var subject: String? {
        for ending in ["stormo.error.detail", ".key", ".prefix", ".name", ".topic"] {
            guard let field = fields.first(where: { $0.path.hasSuffix(ending) && $0.isLeaf }) else { continue }
            let text = field.text
            return text.isEmpty ? nil : text
        }
        return nil
    }
}
