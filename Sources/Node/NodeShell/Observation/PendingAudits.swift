import NodeCore
import Wire
import WireTransport

/// Administrative requests that wait for their response. Each one yields exactly one line of the audit log, with its outcome.
struct PendingAudits {
    /// A request with the client that sent it.
    struct Entry {
        /// Name and address.
        let client: String
        let request: AdministrativeRequest

        /// The line for the process's log before the outcome is known.
        var announcement: String { "\(client) asks to \(request.verb) \(request.object)" }

        /// The audit line for a response.
        func line(for response: Message) -> String {
            switch response {
            case .error(let error) where error.code == .outcomeUnknown || error.code == .internalError:
                line(unknownBecause: error.detail)
            case .error(let error): attempt("refused (\(error.detail))")
            case .writeAnswer(let answer) where !answer.applied: attempt("refused (the condition did not hold)")
            default: "\(client) \(request.verb)s \(request.object)"
            }
        }

        func line(unknownBecause reason: String) -> String { attempt("outcome unknown (\(reason))") }

        private func attempt(_ outcome: String) -> String {
            "\(client) asked to \(request.verb) \(request.object): \(outcome)"
        }
    }

    /// Requests that can wait at once.
    static let countMax = 4_096

    private var entries: [RequestTracker.Key: Entry] = [:]
    /// The announcements of recent requests that recur.
    private var announced: Set<String> = []

    /// False for a recurring request that its connection has made before. Forgetting one only repeats its line.
    mutating func isNews(_ entry: Entry) -> Bool {
        guard entry.request.recurs else { return true }
        if announced.count >= Self.countMax { announced.removeAll() }
        return announced.insert(entry.announcement).inserted
    }

    /// Waits for the response to a request. Returns its line at once if the response cannot be followed.
    mutating func add(_ entry: Entry, as key: RequestTracker.Key) -> String? {
        guard key.request != .oneWay, entries[key] == nil, entries.count < Self.countMax else {
            return entry.line(unknownBecause: "its response is not followed")
        }
        entries[key] = entry
        return nil
    }

    /// Returns the line for a response; nil if its request was not administrative.
    mutating func finish(_ key: RequestTracker.Key, with response: Message) -> String? {
        entries.isEmpty ? nil : entries.removeValue(forKey: key)?.line(for: response)
    }

    /// Returns the lines for the requests of a connection that has closed.
    mutating func abandon(_ channel: ChannelID) -> [String] {
        entries.keys.filter { $0.channel == channel }.sorted { $0.request.rawValue < $1.request.rawValue }.compactMap {
            entries.removeValue(forKey: $0)?.line(unknownBecause: "the client disconnected before the response")
        }
    }
}

extension Connection {
    /// The name that the other side gives itself, its address, and the certificate that it has proved.
    var auditName: String { "\(peer.name) at \(remoteAddress)" + (certificate.map { " with \($0)" } ?? "") }
}
