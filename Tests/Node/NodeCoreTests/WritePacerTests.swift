import Testing
import Wire

@testable import NodeCore

/// Admission of client writes, against a model of a storage whose flush is behind.
@Suite struct WritePacerTests {
    private static let mebibyte = 1 << 20
    private static let rate = 20 << 20

    /// Clients that each send their next write when the last one has ended, at one of three coordinators.
    private struct Load {
        var pacer = WritePacer<Int>(limits: CoreLimits())
        var pressure = WritePressure(flushBytesPerSecond: rate)
        var nowMs: UInt64 = 1_000
        var refused = 0
        var nextID = 0

        /// Returns the bytes stored in each second. Each write that starts brings two through the other coordinators.
        mutating func run(seconds: Int, clients: Int, bytes: Int) -> [Int] {
            var idle = clients
            return (0..<seconds).map { _ in
                let before = pressure.appliedBytes
                for _ in 0..<100 {
                    nowMs += 10
                    var started: [Int] = []
                    while let (id, admission) = pacer.next(pressure, nowMs: nowMs) {
                        if admission == .start { started.append(id) } else { (refused, idle) = (refused + 1, idle + 1) }
                    }
                    for _ in 0..<idle {
                        nextID += 1
                        if admit(nextID, bytes: bytes) == .start { started.append(nextID) }
                    }
                    for id in started { pacer.finish(id, nowMs: nowMs) }
                    pressure.appliedBytes += UInt64(3 * bytes * started.count)
                    idle = started.count
                }
                return Int(pressure.appliedBytes - before)
            }
        }

        mutating func admit(_ id: Int, bytes: Int) -> WritePacer<Int>.Admission {
            pacer.admit(id, bytes: bytes, refuseAtMs: nowMs + 800, pressure, nowMs: nowMs)
        }

        mutating func next(afterMs: UInt64 = 0) -> [Int: WritePacer<Int>.Admission] {
            nowMs += afterMs
            var ended: [Int: WritePacer<Int>.Admission] = [:]
            while let (id, admission) = pacer.next(pressure, nowMs: nowMs) { ended[id] = admission }
            return ended
        }
    }

    @Test(arguments: [(256, 1 << 10), (16, 64 << 10), (4, 1 << 20)])
    func `every second stores about what the flush can take`(clients: Int, bytes: Int) {
        var load = Load()
        for stored in load.run(seconds: 10, clients: clients, bytes: bytes).dropFirst() {
            #expect(abs(stored - Self.rate) <= Self.rate / 5, "\(stored)")
        }
        #expect(load.refused == 0)
    }

    @Test func `the rate falls with the excess, and is zero below the bound of replicas`() {
        var load = Load()
        load.pressure.excessBytes = 24 << 20
        let stored = load.run(seconds: 5, clients: 16, bytes: 64 << 10).dropFirst().reduce(0, +) / 4
        #expect(abs(stored - Self.rate / 2) <= Self.rate / 20)
        load = Load()
        load.pressure.excessBytes = 48 << 20
        #expect(load.admit(-1, bytes: 64 << 10) == .wait)
        #expect(load.next(afterMs: 790).isEmpty)
        #expect(load.next(afterMs: 10) == [-1: .refuse(.flush)])
    }

    @Test func `a small write passes large ones that wait`() {
        var load = Load()
        #expect(load.admit(1, bytes: Self.mebibyte) == .start)
        #expect(load.admit(2, bytes: Self.mebibyte) == .wait)
        #expect(load.admit(3, bytes: 200) == .start)
        load.pacer.finish(1, nowMs: load.nowMs)
        #expect(load.next().isEmpty)
        load.pressure.flushBytesPerSecond = nil
        #expect(load.next() == [2: .start])
        #expect(load.admit(2, bytes: Self.mebibyte) == .start, "a write that has started is not charged again")
    }

    @Test func `large writes wait for answers and for the journal, in order`() {
        var load = Load(pressure: WritePressure())
        for id in 1...7 { #expect(load.admit(id, bytes: Self.mebibyte / 4) == (id <= 4 ? .start : .wait)) }
        #expect(load.admit(8, bytes: 200) == .start)
        load.pacer.finish(1, nowMs: load.nowMs + 150)
        #expect(load.next() == [5: .start])
        // One that ends while it waits gives up its place.
        load.pacer.finish(6, nowMs: load.nowMs)
        load.pacer.finish(2, nowMs: load.nowMs)
        load.pressure.unsyncedBytes = 4 << 20
        #expect(load.next(afterMs: 10).isEmpty)
        #expect(load.next(afterMs: 790) == [7: .refuse(.journal)])
        #expect(load.pacer.gauges.first { $0.name == "writes_waiting_bytes" }?.value == 0)
    }

    /// All writes of a window go to one disk together.
    @Test(arguments: [(2_000, 256), (10_000, 1_024), (200_000, 4_096)])
    func `the window settles where writes take less than half of a round's timeout`(bytesPerMs: Int, kibibytes: Int) {
        var window = WriteWindow(roundTimeoutMs: 400)
        var writes = 0
        for _ in 0..<20 {
            writes = 0
            while window.isOpen {
                window.start(bytes: 64 << 10)
                writes += 1
            }
            for _ in 0..<writes { window.finish(bytes: 64 << 10, tookMs: UInt64(writes * (64 << 10) / bytesPerMs)) }
        }
        #expect(writes * 64 == kibibytes)
    }

    @Test func `the bytes that wait are bounded`() {
        var load = Load(pressure: WritePressure(unsyncedBytes: 4 << 20))
        for id in 1...64 { #expect(load.admit(id, bytes: Self.mebibyte) == .wait) }
        #expect(load.admit(65, bytes: Self.mebibyte) == .refuse(.journal))
    }

    @Test func `the alarm needs a second of waits and ends after ten without`() {
        var alarm = PacingAlarm()
        for _ in 0..<1_000 {
            alarm.record(.replicas, forMs: 50)
            alarm.record(nil, forMs: 950)
        }
        #expect(alarm.cause == nil)
        alarm.record(.flush, forMs: 600)
        alarm.record(.journal, forMs: 390)
        #expect(alarm.cause == nil)
        alarm.record(.journal, forMs: 400)
        #expect(alarm.cause == .journal)
        alarm.record(.flush, forMs: 900)
        #expect(alarm.cause == .journal)
        alarm.record(.flush, forMs: 100)
        alarm.record(nil, forMs: 9_990)
        #expect(alarm.cause == .flush)
        alarm.record(nil, forMs: 10)
        #expect(alarm.cause == nil)
    }
}
