import EnergyGuardRules
import Testing
import Wire

@testable import EnergyGuard

/// What detectors learn together when they die or take each other's floor over in the middle of a batch.
@Suite struct LearningTests {
    /// Registers of one floor, with versions.
    private struct Registers {
        /// The parts of a baseline: weekdays, and the rest under nil.
        typealias Versions = [Int?: Ballot]

        private(set) var detector: (value: [UInt8], version: Ballot)?
        private var baseline: [Int?: (value: [UInt8], version: Ballot)] = [:]
        private var next: UInt64 = 1

        var baselineVersions: Versions { baseline.mapValues(\.version) }

        private mutating func version() -> Ballot {
            defer { next += 1 }
            return Ballot(time: HybridTime(next), node: NodeID(1))
        }

        mutating func setDetector(_ value: [UInt8], if condition: Condition) -> Ballot? {
            let holds: Condition = detector.map { .version($0.version) } ?? .absent
            guard holds == condition else { return nil }
            let version = version()
            detector = (value, version)
            return version
        }

        /// Stores the weekdays that have changed, then the rest, unless the detector dies before that.
        mutating func set(
            _ learned: LearnedBaseline, since stored: LearnedBaseline?, if known: Versions, isWhole: Bool
        ) throws {
            for day in learned.days(changedSince: stored) {
                try set(day.weekday, EnergyJSON.encode(day), if: known)
            }
            if isWhole { try set(nil, EnergyJSON.encode(learned), if: known) }
        }

        private mutating func set(_ part: Int?, _ value: [UInt8], if known: Versions) throws {
            guard baseline[part]?.version == known[part] else { throw Overtaken() }
            baseline[part] = (value, version())
        }

        func learned() throws -> LearnedBaseline? {
            LearnedBaseline.joined(
                try baseline[nil].map { try EnergyJSON.decode(LearnedBaseline.self, $0.value) },
                try (0..<7).compactMap { baseline[$0] }.map { try EnergyJSON.decode(LearnedDay.self, $0.value) })
        }
    }

    /// The steps of a batch, in their order; a detector may die after any of them.
    private enum Step: Int, CaseIterable {
        case judged, learnedDaysEarly, learnedEarly, kept, learnedDays, learned
    }

    private struct Overtaken: Error {}

    /// A detector of one floor as `Detector` goes about it.
    private struct Worker {
        var memory: DetectorMemory
        let settings: EnergyAgentSettings
        private var learning: (observations: [Observation], stored: LearnedBaseline?, versions: Registers.Versions)?

        init(_ settings: EnergyAgentSettings) {
            self.settings = settings
            memory = DetectorMemory(settings: settings)
        }

        mutating func judge(_ readings: ArraySlice<Reading>, _ registers: Registers) throws {
            if !memory.unknownFloors(in: readings.map(\.piano)).isEmpty {
                let document = try registers.detector.map { try EnergyJSON.decode(DetectorDocument.self, $0.value) }
                memory.load(
                    floor: 1, state: document?.state, waiting: document?.waiting?.observations ?? [],
                    version: registers.detector?.version)
            }
            for reading in readings {
                _ = memory.handle(
                    reading, receivedMs: reading.timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000)
            }
        }

        mutating func learn(
            _ floors: [Int], offset: Int, isWhole: Bool, _ registers: inout Registers
        ) throws {
            guard !floors.isEmpty else { return }
            try beginLearning(registers)
            try endLearning(offset: offset, isWhole: isWhole, &registers)
        }

        /// Reads the baseline; the write comes later.
        mutating func beginLearning(_ registers: Registers) throws {
            learning = (memory.waiting(floor: 1), try registers.learned(), registers.baselineVersions)
        }

        mutating func endLearning(offset: Int, isWhole: Bool = true, _ registers: inout Registers) throws {
            guard let learning else { return }
            let learned = LearnedBaseline.learning(
                learning.observations, stored: learning.stored, partition: 0, offset: UInt64(offset),
                settings: settings.rules)
            if let learned {
                try registers.set(learned, since: learning.stored, if: learning.versions, isWhole: isWhole)
            }
            memory.learned(floor: 1)
        }

        /// The floor's state as it is to be stored; nil before the first reading.
        func document(offset: Int) throws -> [UInt8]? {
            guard let state = memory.engine.state(floor: 1) else { return nil }
            let document = DetectorDocument(
                partition: 0, offset: UInt64(offset), state: state, alerts: nil,
                waiting: ObservationList(memory.waiting(floor: 1)))
            return try EnergyJSON.encode(document)
        }

        mutating func keep(offset: Int, _ registers: inout Registers) throws {
            guard let value = try document(offset: offset) else { return }
            guard let version = registers.setDetector(value, if: memory.condition(floor: 1)) else { throw Overtaken() }
            memory.stored(floor: 1, version: version)
        }

        /// A whole batch, up to and including `last`.
        mutating func run(
            _ readings: [Reading], _ range: Range<Int>, until last: Step = .learned, _ registers: inout Registers
        ) throws {
            func isReached(_ step: Step) -> Bool { last.rawValue >= step.rawValue }
            try judge(readings[range], registers)
            if isReached(.learnedDaysEarly) {
                try learn(
                    memory.floorsOverfull(of: [1]), offset: range.upperBound, isWhole: isReached(.learnedEarly),
                    &registers)
            }
            if isReached(.kept) { try keep(offset: range.upperBound, &registers) }
            if isReached(.learnedDays) {
                try learn(
                    memory.floorsToLearn(of: [1]), offset: range.upperBound, isWhole: isReached(.learned), &registers)
            }
        }
    }

    private let settings = {
        var settings = EnergyAgentSettings()
        settings.baselineEvery = 5
        settings.baselineWaitingMax = 8
        return settings
    }()

    private let readings: [Reading] = (0..<60).map { index in
        // From Monday evening to Tuesday morning, ten minutes apart, the register exchanged once, every ninth reading a duplicate of the one before.
        let place = Int64(index - index / 9)
        return Reading(
            piano: 1, kwh: index < 30 ? Double(index) / 7 : Double(index - 30) / 3,
            kw: 5 + Double(index * index % 17) / 13, amp: 10 + Double(index % 5) / 3, volt: 230.1,
            timestampMs: 1_715_630_400_000 + place * 600_000)
    }

    /// One pass over all readings, in time order.
    private var expected: Baseline {
        var engine = AlertEngine()
        var baseline = Baseline()
        for reading in readings {
            let observation = engine.handle(
                reading, receivedMs: reading.timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000
            ).observation
            if let observation { baseline.learn(observation) }
        }
        return baseline
    }

    /// What readers of the registers see.
    private func answer(_ registers: Registers) throws -> Baseline? {
        let judged = try registers.detector.map { try EnergyJSON.decode(DetectorDocument.self, $0.value) }
        let stored = try registers.learned()
        let learned = LearnedBaseline.learning(
            judged?.waiting?.observations ?? [], stored: stored, partition: 0, offset: 0, settings: settings.rules)
        return (learned ?? stored)?.baseline
    }

    /// The detector judges by the limits that it knows, and again when they turn out to have changed.
    @Test func readingsThatAreJudgedTwiceCountOnce() {
        var strict = BuildingRules()
        strict.thresholds.standard.kw = 6
        var (twice, once) = (DetectorMemory(settings: settings), DetectorMemory(settings: settings))
        func judge(_ readings: ArraySlice<Reading>, by rules: BuildingRules, _ memory: inout DetectorMemory) -> [Alert]
        {
            readings.flatMap { reading in
                memory.handle(reading, receivedMs: reading.timestampMs, rules: rules, nowMs: 1_800_000_000_000).alerts
            }
        }
        for batch in [0..<20, 20..<33] {
            let snapshot = twice.snapshot(of: [1])
            let unfounded = judge(readings[batch], by: BuildingRules(), &twice)
            twice.rollBack(to: snapshot)
            let alerts = judge(readings[batch], by: strict, &twice)
            #expect(alerts == judge(readings[batch], by: strict, &once) && alerts != unfounded)
        }
        #expect(twice.engine.state(floor: 1) == once.engine.state(floor: 1))
        #expect(twice.engine.counters == once.engine.counters)
        #expect(twice.waiting(floor: 1) == once.waiting(floor: 1) && !once.waiting(floor: 1).isEmpty)
    }

    @Test(arguments: [1, 3, 7, 20, 60])
    func theBatchesDoNotMatter(size: Int) throws {
        var registers = Registers()
        var worker = Worker(settings)
        for start in stride(from: 0, to: readings.count, by: size) {
            try worker.run(readings, start..<min(readings.count, start + size), &registers)
        }
        #expect(try answer(registers) == expected)
        let stored = try #require(try registers.learned())
        #expect(stored.offset > 50 && stored.offset <= 60)
    }

    /// A detector dies after any step of any batch, and the next one reads again from any earlier batch.
    @Test func whoeverDiesAndWheneverNothingIsLearnedTwiceOrMissed() throws {
        for size in [4, 13] {
            let batches = stride(from: 0, to: readings.count, by: size).map { $0..<min(readings.count, $0 + size) }
            for death in batches.indices {
                for step in Step.allCases {
                    for again in 0...death {
                        var registers = Registers()
                        var first = Worker(settings)
                        for batch in batches[..<death] { try first.run(readings, batch, &registers) }
                        try first.run(readings, batches[death], until: step, &registers)
                        var second = Worker(settings)
                        for batch in batches[again...] { try second.run(readings, batch, &registers) }
                        #expect(try answer(registers) == expected, "\(size) \(death) \(step) \(again)")
                    }
                }
            }
        }
    }

    /// A detector writes states, baselines and checkpoints while it evaluates further batches, and dies before or after any of
    /// its steps. The next one begins where the checkpoint says.
    @Test func whatIsWrittenBesideTheEvaluationIsLearnedOnce() throws {
        for size in [2, 5] {
            let steps = readings.count / size * 3
            for death in 0...steps {
                var registers = Registers()
                var (done, checkpoint) = (0, 0)
                for stepsLeft in [death, .max] {
                    var worker = BesideWorker(settings, next: checkpoint, size: size)
                    done = 0
                    while done < stepsLeft, try worker.step(readings, &registers, &checkpoint) { done += 1 }
                }
                #expect(try answer(registers) == expected, "\(size) \(death)")
            }
        }
    }

    /// A detector of one floor that writes as with many floors.
    private struct BesideWorker {
        private enum Next { case evaluate, begin, end }

        private var worker: Worker
        private var next: Int
        private let size: Int
        private var step = Next.evaluate
        private var state: [UInt8]?
        private var lesson: [Observation] = []
        private var checkpoint: UInt64?
        private var nowMs: Int64 = 0

        init(_ settings: EnergyAgentSettings, next: Int, size: Int) {
            var settings = settings
            settings.statesStoredAtOnceMax = 0
            settings.statePauseMs = 1
            settings.checkpointEveryMs = 0
            worker = Worker(settings)
            self.next = next
            self.size = size
        }

        /// Goes on by one step; false when everything is evaluated and written.
        mutating func step(
            _ readings: [Reading], _ registers: inout Registers, _ stored: inout Int
        ) throws -> Bool {
            nowMs += 10
            switch step {
            case .evaluate:
                if next < readings.count {
                    let batch = next..<min(readings.count, next + size)
                    try worker.judge(readings[batch], registers)
                    worker.memory.noteUnsaved([1], from: UInt64(next))
                    worker.memory.noteReady([1])
                    next = batch.upperBound
                } else if !worker.memory.isWriting(anyOf: nil), worker.memory.unsavedFloors.isEmpty {
                    return false
                }
                step = worker.memory.isWriting(anyOf: nil) ? .end : .begin
            case .begin:
                let due = worker.memory.floorsToStore(nowMs: nowMs)
                state = due.isEmpty ? nil : try worker.document(offset: next)
                worker.memory.beginStoring(due)
                lesson = worker.memory.beginLearning(most: 1).flatMap { worker.memory.waiting(floor: $0) }
                checkpoint = worker.memory.checkpointToStore(end: UInt64(next), nowMs: 1)
                step = .evaluate
            case .end:
                if let state {
                    let answer = registers.setDetector(state, if: worker.memory.condition(floor: 1))
                    worker.memory.endStoring(floor: 1, version: try #require(answer))
                }
                if let last = lesson.last {
                    let known = try registers.learned()
                    let learned = LearnedBaseline.learning(
                        lesson, stored: known, partition: 0, offset: 0, settings: worker.settings.rules)
                    if let learned {
                        try registers.set(learned, since: known, if: registers.baselineVersions, isWhole: true)
                    }
                    worker.memory.learned(floor: 1, untilMs: last.timestampMs)
                }
                if let checkpoint {
                    stored = Int(checkpoint)
                    worker.memory.checkpoint = (checkpoint, 0)
                }
                step = .begin
            }
            return true
        }
    }

    /// A detector stops between reading and writing a baseline, another takes over and goes on, then the first writes.
    @Test func whoHasLostTheFloorChangesNothing() throws {
        for stop in [8, 16, 24] {
            for ahead in [0, 4, 12, 20] {
                var registers = Registers()
                var stale = Worker(settings)
                for start in stride(from: 0, to: stop, by: 4) {
                    try stale.run(readings, start..<start + 4, until: .kept, &registers)
                }
                // Goes on to a batch that it does not own any more.
                try stale.judge(readings[stop..<stop + 4], registers)
                try stale.beginLearning(registers)
                let versions = registers.baselineVersions
                var owner = Worker(settings)
                for start in stride(from: stop, to: stop + ahead, by: 4) {
                    try owner.run(readings, start..<start + 4, &registers)
                }
                let hasMoved = registers.baselineVersions != versions
                do {
                    try stale.endLearning(offset: stop + 4, &registers)
                    #expect(!hasMoved)
                } catch is Overtaken {
                    #expect(hasMoved)
                }
                if ahead > 0 {
                    #expect(throws: Overtaken.self) { try stale.keep(offset: stop + 4, &registers) }
                }
                for start in stride(from: stop + ahead, to: readings.count, by: 4) {
                    try owner.run(readings, start..<start + 4, &registers)
                }
                #expect(try answer(registers) == expected, "\(stop) \(ahead)")
            }
        }
    }

    @Test func baselinesAreNotWrittenForEveryReadingNorAllAtOnce() {
        var memory = DetectorMemory(settings: EnergyAgentSettings())
        var learnedAt: [Int: Int] = [:]
        let floors = Array(0..<200)
        for floor in floors { memory.load(floor: floor, state: nil, version: nil) }
        for minute in 1...120 {
            for floor in floors {
                let reading = Reading(
                    piano: floor, kwh: 1, kw: 1, amp: 1, volt: 230,
                    timestampMs: 1_715_558_400_000 + Int64(minute) * 60_000)
                _ = memory.handle(
                    reading, receivedMs: reading.timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000)
            }
            for floor in memory.floorsToLearn(of: floors) where learnedAt[floor] == nil {
                learnedAt[floor] = minute
                #expect(memory.waiting(floor: floor).count == minute)
                memory.learned(floor: floor)
                #expect(memory.waiting(floor: floor) == [])
            }
        }
        #expect(learnedAt.count == 200)
        #expect(learnedAt.values.min() == 60 && learnedAt.values.max() == 120)
        let most = Dictionary(grouping: learnedAt.values, by: { $0 }).values.map(\.count).max() ?? 0
        #expect(most <= 4)
    }

    @Test func moreMayNotWaitThanIsStoredWithAState() {
        var memory = DetectorMemory(settings: settings)
        memory.load(floor: 1, state: nil, version: nil)
        for (count, reading) in readings[..<8].enumerated() {
            #expect(memory.waiting(floor: 1).count == count)
            _ = memory.handle(
                reading, receivedMs: reading.timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000)
        }
        #expect(memory.floorsOverfull(of: [1, 2]) == [])
        for reading in readings[8..<11] {
            _ = memory.handle(
                reading, receivedMs: reading.timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000)
        }
        #expect(memory.floorsOverfull(of: [1, 2]) == [1])
        // What changes nothing does not wait either.
        let before = memory.waiting(floor: 1)
        _ = memory.handle(
            readings[0], receivedMs: readings[0].timestampMs, rules: BuildingRules(), nowMs: 1_800_000_000_000)
        #expect(memory.waiting(floor: 1) == before)
        memory.load(floor: 1, state: nil, waiting: Array(before[..<2]), version: nil)
        #expect(memory.waiting(floor: 1) == Array(before[..<2]))
    }
}
