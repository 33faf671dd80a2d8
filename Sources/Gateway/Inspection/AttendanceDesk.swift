import StormoClient
import Synchronization
import Wire

/// Keeps an ``AttendanceBook`` for each queue and lock in use, and reports them to the cluster. No delivery depends on it.
final class AttendanceDesk: Sendable {
    /// How long a worker stays listed after its last request, in milliseconds.
    private static let workerLingerMs: UInt64 = 30_000
    /// How long a report outlives its gateway, in milliseconds.
    private static let reportTTLMs = AttendanceBook.reportMs * 5 / 2
    private static let booksMax = 16_384
    private static let reportsAtOnceMax = 8

    private let client: StormoClient
    private let gateway: String
    /// Names this process in the keys of its reports.
    private let reporter = UInt64.random(in: .min ... .max)
    private let books = Mutex<[Attendance.Subject: AttendanceBook]>([:])
    private let isFailing = Atomic(false)

    init(client: StormoClient, gateway: String) { (self.client, self.gateway) = (client, gateway) }

    /// False while this gateway cannot store its reports. Those of the others are then probably missing too.
    var isComplete: Bool { !isFailing.load(ordering: .relaxed) }

    // MARK: Listing requests

    /// A request that is listed until its end.
    struct Visit {
        fileprivate let desk: AttendanceDesk
        fileprivate let visitor: AttendanceBook.Visitor
        fileprivate let subjects: [Attendance.Subject]

        /// Call it exactly once, with the messages that the client has got.
        func end(holding messages: [QueueMessage] = [], of queue: String = "") {
            let nowMs = desk.client.timeOfDayMs
            let holdings = messages.map { Attendance.Holding(position: $0.position, attempt: $0.attempt) }
            desk.books.withLock { books in
                for subject in subjects {
                    books[subject]?.end(visitor, holding: subject == .queue(queue) ? holdings : [], nowMs: nowMs)
                }
            }
        }
    }

    /// Lists a request under the name of its account, or under a lock's owner.
    func begin(_ call: Call, at subjects: [Attendance.Subject], as owner: String? = nil) -> Visit {
        let visitor = AttendanceBook.Visitor(
            name: owner ?? call.identity.name, address: call.record.address(by: call.channel))
        let (nowMs, lingerMs) = (client.timeOfDayMs, owner == nil ? Self.workerLingerMs : 0)
        let listed = books.withLock { books in
            var listed: [Attendance.Subject] = []
            for subject in subjects where books.count < Self.booksMax || books[subject] != nil {
                if books[subject, default: AttendanceBook(lingerMs: lingerMs, nowMs: nowMs)].begin(
                    visitor, nowMs: nowMs)
                {
                    listed.append(subject)
                }
            }
            return listed
        }
        return Visit(desk: self, visitor: visitor, subjects: listed)
    }

    /// Forgets the holders of messages that are being settled.
    func release(_ receipts: [QueueReceipt], in queue: String) {
        books.withLock { $0[.queue(queue)]?.release(receipts.lazy.map(\.position)) }
    }

    // MARK: Reading

    /// Returns the reports on a subject among the stored ones, with this gateway's own as it is now.
    func reports(on subject: Attendance.Subject, among stored: [(Key, Attendance)]) -> [Attendance] {
        let (own, prefix) = (subject.key(reporter: reporter), Array(subject.prefix.utf8))
        return [report(on: subject)] + stored.filter { $0.0 != own && $0.0.bytes.starts(with: prefix) }.map(\.1)
    }

    private func report(on subject: Attendance.Subject) -> Attendance {
        let book = books.withLock { $0[subject] }
        return Attendance(gateway: gateway, clients: book?.clients(nowMs: client.timeOfDayMs) ?? [])
    }

    // MARK: Reporting

    /// Stores the reports that are due, until the task is cancelled.
    func run() async {
        while (try? await Task.sleep(for: .milliseconds(AttendanceBook.firstReportMs))) != nil {
            let due = dueSubjects()
            guard !due.isEmpty else { continue }
            let stored: [Bool] = await pipelined(due, inFlightMax: Self.reportsAtOnceMax) { await self.store($0) }
            isFailing.store(stored.contains(false), ordering: .relaxed)
        }
    }

    /// Closes the books that have become empty. Their reports are due too, to be deleted.
    private func dueSubjects() -> [Attendance.Subject] {
        let nowMs = client.timeOfDayMs
        return books.withLock { books in
            var due: [Attendance.Subject] = []
            for subject in Array(books.keys) {
                if books[subject]?.expire(nowMs: nowMs) == true {
                    if books[subject]?.beginReport(nowMs: nowMs) == true { due.append(subject) }
                } else if books.removeValue(forKey: subject)?.isReported == true {
                    due.append(subject)
                }
            }
            return due
        }
    }

    /// Returns false if the cluster has refused the report.
    private func store(_ subject: Attendance.Subject) async -> Bool {
        if case .queue(let name) = subject { await releaseEndedHoldings(in: name) }
        let (report, key) = (report(on: subject), subject.key(reporter: reporter))
        guard !report.clients.isEmpty else { return (try? await client.delete(key)) != nil }
        return (try? await client.put(key, report.encoded, ttlMs: Self.reportTTLMs)) != nil
    }

    /// A message may have been settled at another gateway or in a transaction, or have missed its deadline.
    private func releaseEndedHoldings(in queue: String) async {
        let holdings = report(on: .queue(queue)).clients.flatMap(\.holdings)
        guard !holdings.isEmpty,
            let leases = try? await client.leases(
                in: queue, partitions: Set(holdings.map(\.position.partition)).sorted())
        else { return }
        books.withLock { $0[.queue(queue)]?.release(ended: holdings.filter { !leases.contains($0) }) }
    }
}
