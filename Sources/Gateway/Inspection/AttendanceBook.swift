import StormoClient
import Wire

/// The clients that use one queue or wait for one lock through this gateway. Times are times of day, in milliseconds.
struct AttendanceBook: Sendable {
    /// The requests with one name and one address count as one client.
    struct Visitor: Hashable, Sendable {
        let name: String
        let address: String
    }

    /// How often a report is renewed. The first one waits a moment, so that a short wait for a lock costs no write.
    static let reportMs: UInt64 = 10_000
    static let firstReportMs: UInt64 = 1_000

    /// How long a client stays listed after its last request.
    private let lingerMs: UInt64
    private var visitors: [Visitor: (waiting: Int, seenMs: UInt64)] = [:]
    private var holdings: [RecordPosition: (visitor: Visitor, attempt: Int)] = [:]
    private var nextReportMs: UInt64
    /// Whether the cluster may have a report of this book.
    private(set) var isReported = false

    init(lingerMs: UInt64, nowMs: UInt64) { (self.lingerMs, nextReportMs) = (lingerMs, nowMs + Self.firstReportMs) }

    /// Returns false if the book is full, and the request is then not listed.
    mutating func begin(_ visitor: Visitor, nowMs: UInt64) -> Bool {
        guard visitors[visitor] != nil || visitors.count < Attendance.clientsMax else { return false }
        visitors[visitor] = ((visitors[visitor]?.waiting ?? 0) + 1, nowMs)
        return true
    }

    /// Ends a request that `begin` has listed. Holdings beyond the bound stay unknown.
    mutating func end(_ visitor: Visitor, holding received: [Attendance.Holding], nowMs: UInt64) {
        guard let waiting = visitors[visitor]?.waiting else { return }
        visitors[visitor] = (waiting - 1, nowMs)
        for holding in received where holdings.count < Attendance.holdingsMax || holdings[holding.position] != nil {
            holdings[holding.position] = (visitor, holding.attempt)
        }
    }

    mutating func release(_ positions: some Sequence<RecordPosition>) {
        for position in positions { holdings[position] = nil }
    }

    /// Drops holdings that have ended elsewhere, unless their message was received again meanwhile.
    mutating func release(ended: [Attendance.Holding]) {
        for holding in ended where holdings[holding.position]?.attempt == holding.attempt {
            holdings[holding.position] = nil
        }
    }

    /// Forgets the clients that have left, and returns whether any remains.
    mutating func expire(nowMs: UInt64) -> Bool {
        let holders = Set(holdings.values.map(\.visitor))
        visitors = visitors.filter {
            $0.value.waiting > 0 || $0.value.seenMs + lingerMs > nowMs || holders.contains($0.key)
        }
        return !visitors.isEmpty
    }

    /// Returns whether a report is due, and counts it as written.
    mutating func beginReport(nowMs: UInt64) -> Bool {
        // The clock may have been set back.
        guard nowMs >= nextReportMs || nextReportMs > nowMs + Self.reportMs else { return false }
        (nextReportMs, isReported) = (nowMs + Self.reportMs, true)
        return true
    }

    func clients(nowMs: UInt64) -> [Attendance.Client] {
        let held = Dictionary(grouping: holdings, by: \.value.visitor)
        return visitors.compactMap { visitor, visit in
            var client = Attendance.Client(name: visitor.name, address: visitor.address)
            (client.waiting, client.seenMs) = (visit.waiting, visit.waiting > 0 ? nowMs : visit.seenMs)
            client.holdings = (held[visitor] ?? []).map { .init(position: $0.key, attempt: $0.value.attempt) }
            let hasLeft = visit.waiting == 0 && visit.seenMs + lingerMs <= nowMs && client.holdings.isEmpty
            return hasLeft ? nil : client
        }
    }
}
