import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

/// A detector's writes for one partition: states of floors, observations for their baselines, and the checkpoint. They do not depend
/// on each other.
struct DetectorWrites: Sendable {
    /// A floor's state, to be stored when the one before is still there.
    struct State: Sendable {
        let floor: Int
        let value: [UInt8]
        let condition: Condition
    }

    /// What a floor's baseline has still to learn, oldest first.
    struct Lesson: Sendable {
        let floor: Int
        let observations: [Observation]
        /// Weekdays of which it is to be given back what is usual; empty when that is known.
        let weekdays: Set<Int>
        /// The time of the last one, in ms since 1970.
        var untilMs: Int64 { observations.last?.timestampMs ?? .min }
    }

    /// What became of a state.
    struct Stored: Sendable {
        let floor: Int
        /// False when another detector has changed it.
        let isStored: Bool
        /// Absent when it has been written again since.
        let version: Ballot?
    }

    /// What became of a lesson.
    struct Learned: Sendable {
        let floor: Int
        /// False when another detector has changed the baseline.
        let isLearned: Bool
        /// The baseline with the lesson, when it was asked for.
        let present: LearnedBaseline?
        /// How many observations it had.
        let count: Int
        /// The time of the last one, in ms since 1970.
        let untilMs: Int64
    }

    /// What became of all of them.
    struct Done: Sendable {
        var states: [Stored] = []
        var lessons: [Learned] = []
    }

    /// The position behind the last reading that they follow from.
    let end: RecordPosition
    /// Requests in flight at once.
    let inFlightMax: Int
    var states: [State] = []
    var lessons: [Lesson] = []
    /// Where a detector that takes over has to begin to read again; nil to leave it as it is.
    var checkpoint: UInt64?

    init(end: RecordPosition, inFlightMax: Int) {
        self.end = end
        self.inFlightMax = inFlightMax
    }

    var isEmpty: Bool { states.isEmpty && lessons.isEmpty && checkpoint == nil }

    /// Writes them. After a failure it is unknown which of them are stored.
    func run(on store: EnergyStore) async -> Result<Done, ClientError> {
        do throws(ClientError) {
            var done = Done()
            done.states = try await pipelined(states, inFlightMax: inFlightMax) { state throws(ClientError) in
                let answer = try await store.client.compareAndSet(
                    EnergyKeys.detector(floor: state.floor), state.value, if: state.condition)
                return Stored(floor: state.floor, isStored: answer.applied, version: answer.version)
            }
            done.lessons = try await pipelined(lessons, inFlightMax: inFlightMax) { lesson throws(ClientError) in
                let answer = try await store.learn(
                    lesson.observations, floor: lesson.floor, weekdays: lesson.weekdays, partition: end.partition,
                    offset: end.offset)
                return Learned(
                    floor: lesson.floor, isLearned: answer.isLearned,
                    present: lesson.weekdays.isEmpty ? nil : answer.present,
                    count: lesson.observations.count, untilMs: lesson.untilMs)
            }
            if let checkpoint, let value = store.bytes(of: DetectorCheckpoint(offset: checkpoint)) {
                try await store.client.put(EnergyKeys.detectorCheckpoint(partition: end.partition), value)
            }
            return .success(done)
        } catch {
            return .failure(error)
        }
    }
}
