import CommandKit
import Glibc
import Testing
import Wire

@testable import Commands

@Suite struct GuardTests {
    /// Ticks exactly when the core asks for it, and records when it first signals all processes.
    private struct Run {
        var core: GuardCore
        var nowMs: UInt64 = 0
        var terminations: [(ms: UInt64, sparesGroup: Bool)] = []
        var killedMs: UInt64?
        var warnings = 0

        mutating func feed(_ input: GuardCore.Input) {
            for output in core.handle(input, nowMs: nowMs) {
                switch output {
                case .signalGroup: break
                case .terminateAll(let sparesGroup): terminations.append((nowMs, sparesGroup))
                case .killAll: killedMs = killedMs ?? nowMs
                case .warnOfSurvivors: warnings += 1
                }
            }
        }

        mutating func advance(toMs endMs: UInt64) {
            while core.nextTickMs <= endMs {
                nowMs = max(nowMs, core.nextTickMs)
                feed(.tick)
            }
            nowMs = endMs
        }
    }

    @Test(arguments: UInt64(1)...20)
    func `processes get one SIGTERM and their whole grace, and never outlive the deadline`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        for _ in 0..<50 {
            var deadlineMs = UInt64.random(in: 100...20_000, using: &random)
            var run = Run(core: GuardCore(deadlineMs: deadlineMs))
            var stops: [(atMs: UInt64, graceMs: UInt64)] = []
            for _ in 0..<Int.random(in: 0...6, using: &random) {
                run.advance(toMs: run.nowMs + .random(in: 1...2_000, using: &random))
                guard run.killedMs == nil else { break }
                switch Int.random(in: 0..<4, using: &random) {
                case 0:
                    deadlineMs += .random(in: 0...5_000, using: &random)
                    run.feed(.order(.deadline(ms: deadlineMs)))
                case 1:
                    let graceMs = UInt64.random(in: 1...5_000, using: &random)
                    stops.append((run.nowMs, graceMs))
                    run.feed(.order(.stop(graceMs: graceMs)))
                case 2:
                    stops.append((run.nowMs, 5_000))
                    run.feed(.ownerDied)
                default:
                    guard run.core.end == nil else { continue }
                    stops.append((run.nowMs + 500, 5_000))
                    run.feed(.commandEnded(.code(0)))
                    #expect(run.core.end?.cause == (run.terminations.isEmpty ? .itself : .stopped))
                }
            }
            run.advance(toMs: 70_000)
            let killMs = stops.reduce(deadlineMs) { min($0, $1.atMs + $1.graceMs) }
            #expect(run.killedMs == killMs && run.warnings == 1)
            #expect(run.terminations.map(\.ms) == stops.map(\.atMs).sorted().prefix(1).filter { $0 < killMs })
        }
    }

    @Test(
        arguments: [(SIGTERM, 100, true), (SIGTERM, 60_000, false), (SIGUSR1, 100, false)] as [(Int32, UInt64, Bool)])
    func `a group that has just had SIGTERM gets no second one`(signal: Int32, laterMs: UInt64, isSpared: Bool) {
        var run = Run(core: GuardCore(deadlineMs: .max))
        #expect(run.core.handle(.order(.signal(signal)), nowMs: 0) == [.signalGroup(signal)])
        run.advance(toMs: laterMs)
        run.feed(.commandEnded(.code(0)))
        run.advance(toMs: laterMs + 1_000)
        #expect(run.terminations.map(\.sparesGroup) == [isSpared])
    }

    @Test func `descendants are signalled by group, unless a stranger shares it`() {
        // Id, parent, group, session and whether it is a zombie. The guard is 10, and 9 is its owner.
        let rows: [(pid_t, pid_t, pid_t, pid_t, Bool)] = [
            (9, 1, 9, 5, false), (10, 9, 10, 5, false),
            (11, 10, 11, 5, false), (12, 11, 11, 5, false), (13, 11, 13, 5, false), (14, 10, 13, 5, true),
            // It has joined the owner's group.
            (15, 11, 9, 5, false),
            // A daemon, with two children from before its `setsid` and one from after it.
            (20, 10, 20, 20, false), (21, 20, 21, 5, false), (22, 20, 22, 5, true), (23, 20, 20, 20, false),
            // Another guard, and a circle of reused ids.
            (30, 9, 30, 5, false), (31, 30, 31, 5, false), (40, 41, 40, 5, false), (41, 40, 40, 5, false),
        ]
        func find(of root: pid_t, sparing spared: Set<pid_t>) -> Descendants {
            Descendants(of: root, among: rows.filter { $0.3 == 5 }.map(\.0), sparing: spared) { id in
                rows.first { $0.0 == id }.map { .init(parent: $0.1, group: $0.2, session: $0.3, isZombie: $0.4) }
            }
        }
        let found = find(of: 10, sparing: [])
        #expect(found.ids == [11, 12, 13, 14, 15, 21])
        #expect(found.killArguments() == [15, -11, -13, -21])
        #expect(found.killArguments(outside: 11) == [15, -13, -21])
        #expect(find(of: 9, sparing: [10]).ids == [30, 31])
    }

    @Test func `orders and reports arrive as they were sent`() throws {
        let (owner, guardian) = try GuardChannel.pair()
        defer { close(owner.descriptor) }
        let orders: [GuardOrder] = [
            .start(arguments: ["sh", "", "ü\n", ""], deadlineMs: .max), .deadline(ms: 7), .signal(SIGHUP),
            .stop(graceMs: 0),
        ]
        for order in orders { owner.send(order) }
        #expect(orders.map { _ in guardian.receiveOrder() } == orders)
        let reports: [GuardReport] = [
            .ended(CommandEnd(exit: .code(255), leftoverCount: 10_000)),
            .ended(CommandEnd(exit: .signal(SIGKILL), cause: .stopped)), .notStarted(errorNumber: ENOENT),
        ]
        for report in reports { guardian.send(report) }
        close(guardian.descriptor)
        #expect(reports.map { _ in owner.receiveReport() } == reports)
        #expect(owner.receiveReport() == nil && !owner.isOpen)
    }
}
