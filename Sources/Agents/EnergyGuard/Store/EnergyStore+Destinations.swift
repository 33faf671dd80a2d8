import ApplicationKit
import StormoClient
import Wire
import WireTransport

extension EnergyKeys {
    /// Precedes the id in the key of a ``ListedDestination``.
    static let destinationsPrefix = "energy:destination:"

    static func destinationTest(id: String) -> Key { Key("energy:destination-test:" + id) }
}

/// A destination of a running detector, without its secrets. It expires unless a detector writes it again.
struct ListedDestination: Equatable, Codable, Sendable {
    static let lifetimeMs: UInt64 = 30_000

    private var version = 1
    let id: String
    let format: Destination.Format
    let address: String
    /// Its place in the detector's settings, which tells two channels of one service apart.
    let position: Int

    init(_ destination: Destination, position: Int) {
        (id, format, address) = (destination.id, destination.format, destination.description)
        self.position = position
    }
}

/// The newest test of a destination. A gateway requests it, and one detector claims it and stores the result.
struct DestinationTest: Equatable, Codable, Sendable {
    enum State: String, CaseIterable, Codable, Sendable {
        case requested, sending, delivered, failed, unknown

        var isRunning: Bool { self == .requested || self == .sending }

        /// A test that no detector claims or finishes expires, so that it is not sent long after it was requested.
        var lifetimeMs: UInt64 {
            switch self {
            case .requested: 10_000
            case .sending: 30_000
            case .delivered, .failed, .unknown: 7 * 86_400_000
            }
        }
    }

    /// How often detectors look for a request, and gateways for its result.
    static let pollMs: UInt64 = 500

    private var version = 1
    let state: State
    /// When it reached this state, in RFC 3339.
    let at: String
    /// The cause of a failure.
    let detail: String?

    init(_ state: State, detail: String? = nil) {
        (self.state, self.detail) = (state, detail)
        at = EnergyTime.text(EnergyTime.nowMs())
    }
}

extension EnergyStore {
    /// Lists a detector's destinations for the next ``ListedDestination/lifetimeMs``.
    func list(_ destinations: [Destination]) async throws(ClientError) {
        for (position, destination) in destinations.enumerated() {
            try await documents.overwrite(
                Key(EnergyKeys.destinationsPrefix + destination.id),
                with: ListedDestination(destination, position: position),
                ttlMs: ListedDestination.lifetimeMs)
        }
    }

    /// Returns the destinations of the running detectors, in the order of their settings.
    func destinations() async throws(ClientError) -> [ListedDestination] {
        var found: [ListedDestination] = []
        try await documents.forEach(
            ListedDestination.self, in: KeyPages(cluster, prefix: EnergyKeys.destinationsPrefix)
        ) {
            found.append($1)
            return true
        }
        return found.sorted { ($0.position, $0.id) < ($1.position, $1.id) }
    }

    func newestTest(of id: String) async throws(ClientError) -> DestinationTest? {
        try await documents.read(DestinationTest.self, at: EnergyKeys.destinationTest(id: id))
    }

    /// Requests a test, or joins the one that is running, and waits for its result.
    func runTest(of id: String) async throws(ClientError) -> DestinationTest {
        try await moveTest(of: id, to: .requested) { $0?.isRunning != true }
        let deadlineMs =
            SystemClock.monotonicMs + DestinationTest.State.requested.lifetimeMs
            + DestinationTest.State.sending.lifetimeMs
        while (try? await Task.sleep(for: .milliseconds(DestinationTest.pollMs))) != nil,
            SystemClock.monotonicMs < deadlineMs, let test = try await newestTest(of: id)
        {
            if !test.state.isRunning { return test }
        }
        return DestinationTest(.unknown, detail: "no detector reported a result; check that one is running")
    }

    /// Returns whether a test was requested and the caller is the one to send it.
    func claimTest(of id: String) async throws(ClientError) -> Bool {
        try await moveTest(of: id, to: .sending) { $0 == .requested }
    }

    func finishTest(of id: String, with result: DestinationTest) async throws(ClientError) {
        try await documents.overwrite(EnergyKeys.destinationTest(id: id), with: result, ttlMs: result.state.lifetimeMs)
    }

    @discardableResult
    private func moveTest(
        of id: String, to state: DestinationTest.State, if isDue: (DestinationTest.State?) -> Bool
    ) async throws(ClientError) -> Bool {
        try await documents.update(
            DestinationTest.self, at: EnergyKeys.destinationTest(id: id), ttlMs: state.lifetimeMs
        ) {
            isDue($0?.state) ? DestinationTest(state) : nil
        }
    }
}
