package import ApplicationKit
package import DroneDispatchRules
package import Logging
package import StormoClient
package import Wire
import WireTransport

/// Bounds of ``FleetStore``.
package struct FleetStoreSettings: Sendable, Hashable {
    /// Many requests for one vehicle can come at once, so a change gets more attempts than usual.
    package var changes = DocumentStore.Limits(attemptsMax: 48)
    /// How long a closed delivery is kept, in ms: a week, so that the cluster does not grow without end. Nil keeps it.
    package var closedDeliveryTtlMs: UInt64? = 7 * 86_400_000
    /// How long the city is taken as it was read, in ms: so soon a change is in force everywhere.
    package var cityRememberedMs: Int64 = 1_000
    /// The largest JSON of published areas that the city's document holds itself, in bytes. Processes poll that document.
    package var inlineAreasBytesMax = 64 << 10
    /// How long the areas of a replaced city are kept at least, in ms: longer than the history refers to them.
    package var replacedAreasKeptMs: Int64 = 3 * 3_600_000
    /// Most drones one scan reads: ten times the fleet that is asked for.
    package var dronesMax = 100_000
    /// What a paced scan may take of the time, so that it delays nobody.
    package var scanShare = 0.1
    /// Documents that a paced scan reads at once.
    package var pacedScanItems = 250
    /// Most deliveries one page looks at, so that a filter that matches little cannot read everything at once.
    package var deliveriesLookedAtMax = 20_000

    package init() {}
}

/// Why the store could not do what was asked.
package enum FleetStoreError: ChangeFailure, Sendable, Hashable, CustomStringConvertible {
    /// There is no such document.
    case notFound(String)
    /// The input is wrong: each bad field with what is wrong with it.
    case invalid([InvalidField])
    /// The delivery's state does not allow it.
    case refused(DeliveryRefusal)
    /// An area cannot be closed or changed like this.
    case closure(ClosureRefusal)
    /// The idempotency key was used for another order.
    case idempotencyKeyReused(String)
    /// A simulator flies this drone: it takes no reports.
    case notAVehicle(String)
    /// The vehicle has a mission that was given to it as it is.
    case onMission(String)
    /// The vehicle does not have the mission of this delivery, or not any more.
    case missionGone(String)
    /// Others kept changing the document; try again.
    case contended(String)
    /// A stored document cannot be read.
    case damaged(DocumentError)
    /// The cluster did not do it.
    case cluster(ClientError)

    /// A field of the input and what is wrong with it.
    package struct InvalidField: Sendable, Hashable {
        /// The field's name, dotted inside objects.
        package var name: String
        /// What is expected and what was found.
        package var problem: String

        package init(_ name: String, _ problem: String) {
            self.name = name
            self.problem = problem
        }
    }

    /// One line for people.
    package var description: String {
        switch self {
        case .notFound(let key): "there is no \(key.split(separator: ":", maxSplits: 1).joined(separator: " "))"
        case .invalid(let fields): fields.map { "\($0.name): \($0.problem)" }.joined(separator: "; ")
        case .refused(let refusal): refusal.description
        case .closure(let refusal): refusal.description
        case .idempotencyKeyReused(let key): "the idempotency key \(key) was used for another order"
        case .notAVehicle(let id): "drone \(id) is simulated: only vehicles that joined by PUT /drones/{id} report"
        case .onMission(let id):
            "\(id) has a mission: it can leave, or change its class and what it carries, afterwards or once it has refused"
        case .missionGone(let id): "the mission of delivery \(id) is not this vehicle's: ask for its mission"
        case .contended(let key): "others keep changing \(key); try again"
        case .damaged(let error): error.description
        case .cluster(let error): error.description
        }
    }
}

/// The fleet's documents in the cluster: what the gateway and the agents share.
///
/// Every change is a compare-and-set on the version that was read. A change of a delivery carries a mark in the
/// document until its event is published: whoever finds a mark publishes (``publishMarks(of:)``), so an event is reported
/// at least once, and its `event-id` header distinguishes a second copy from a second event.
package struct FleetStore<Cluster: ApplicationCluster>: Sendable {
    /// The cluster the documents are in.
    package let cluster: Cluster
    /// The rules' numbers.
    package let rules: FleetSettings
    /// This store's bounds.
    package let settings: FleetStoreSettings
    /// Who publishes, as the events' `by` header says.
    package let publisher: String
    /// The city that is stored when none is.
    package let defaultCity: City
    /// Milliseconds since 1970.
    package let nowMs: @Sendable () -> Int64

    private let random: @Sendable () -> SplitMix64
    let logger: Logger
    let documents: DocumentStore
    let cityCache = CityCache()

    /// A store over a cluster.
    /// - Parameters:
    ///   - random: gives a freshly seeded generator for each new id; by default seeded from the system.
    package init(
        cluster: Cluster, publisher: String, logger: Logger, rules: FleetSettings = FleetSettings(),
        settings: FleetStoreSettings = FleetStoreSettings(), defaultCity: City = .rome,
        nowMs: @escaping @Sendable () -> Int64 = { Int64(SystemClock.wallMs) },
        random: @escaping @Sendable () -> SplitMix64 = { SplitMix64(seed: .random(in: 0 ... .max)) }
    ) {
        self.cluster = cluster
        self.publisher = publisher
        self.logger = logger
        self.rules = rules
        self.settings = settings
        self.defaultCity = defaultCity
        self.nowMs = nowMs
        self.random = random
        documents = DocumentStore(cluster: cluster, limits: settings.changes, logger: logger)
    }

    /// A new id of a delivery.
    package func makeDeliveryID() -> String {
        var generator = random()
        return DeliveryID.make(timeMs: nowMs(), using: &generator)
    }

    // MARK: Starting and following

    /// Waits until the city can be read and the fleet's topics exist, and returns the city. Every agent starts with it.
    func waitUntilReady(pausesMs: ClosedRange<UInt64>, onFailure: () -> Void) async throws -> City {
        try await untilReachable(pausesMs: pausesMs, logger, onFailure: onFailure) {
            let city = try await zones()
            try await cluster.ensureFleetTopics()
            return city
        }
    }

    /// Passes each new record of a topic to `handle`, except those of this store's publisher, until the task is cancelled.
    func follow(_ topic: String, pausesMs: ClosedRange<UInt64>, _ handle: @escaping @Sendable (Record) -> Void) async {
        try? await untilReachable(pausesMs: pausesMs, logger) {
            try await cluster.follow(topic, logger: logger) { records in
                for entry in records where FleetEvent.header(FleetEvent.publisherHeader, of: entry.record) != publisher
                {
                    handle(entry.record)
                }
            }
        }
    }

    // MARK: Registers

    func get(_ key: Key) async throws(FleetStoreError) -> VersionedValue? {
        do {
            return try await cluster.get(key, consistency: .quorum)
        } catch {
            throw .cluster(error)
        }
    }

    /// Stores a document, whatever the key holds.
    func put(_ key: Key, _ document: some Encodable) async throws(FleetStoreError) {
        do {
            try await cluster.put(key, StoredJSON.encode(document), ttlMs: nil, consistency: .quorum)
        } catch {
            throw .cluster(error)
        }
    }

    /// Replaces a document under the version that was read.
    func replace<Value>(
        _ key: Key, _ old: Condition, with bytes: [UInt8], value: Value,
        read: (VersionedValue) throws(DocumentError) -> Value
    ) async throws(FleetStoreError) -> Replacement<Value> {
        do {
            let answer = try await cluster.replace(
                key, with: bytes, if: old, attemptsMax: settings.changes.unansweredMax)
            if answer.applied {
                if let version = answer.version { return .applied(Versioned(value, version: version)) }
                // Replaced again already: what counts now is what is there.
                guard let current = try await cluster.get(key, consistency: .quorum) else { return .refused(nil) }
                return .applied(try versioned(current, read))
            }
            guard let current = VersionedValue(answer.current) else { return .refused(nil) }
            return .refused(try versioned(current, read))
        } catch {
            throw Self.storeError(error)
        }
    }

    /// Changes a document by compare-and-set, beginning with what was read; when others were first, `change` is asked again
    /// about what is there.
    /// - Parameters:
    ///   - change: the next value with its bytes, or nil to leave the document.
    /// - Returns: the document as it is afterwards.
    func update<Value>(
        _ key: Key, from start: Versioned<Value>, formatVersion: Int,
        read: (VersionedValue) throws(DocumentError) -> Value,
        _ change: (Value) throws(FleetStoreError) -> (value: Value, bytes: [UInt8], ttlMs: UInt64?)?
    ) async throws(FleetStoreError) -> Versioned<Value> {
        var present = start
        let (next, written) = try await documents.change { attempt throws(FleetStoreError) -> Value? in
            do {
                if attempt.isRetry {
                    guard let found = try await attempt.value(at: key) else {
                        throw FleetStoreError.notFound(key.description)
                    }
                    present = try versioned(found, read)
                }
                guard let next = try change(present.value) else { return nil }
                try attempt.set(
                    next.bytes, formatVersion: formatVersion, at: key, if: .version(present.version), ttlMs: next.ttlMs)
                return next.value
            } catch { throw Self.storeError(error) }
        }
        guard let next else { return present }
        if let version = written?.version { return Versioned(next, version: version) }
        // The write was applied, and has been replaced already.
        guard let current = try await get(key) else { throw .notFound(key.description) }
        do throws(DocumentError) { return try versioned(current, read) } catch { throw .damaged(error) }
    }

    private func versioned<Value>(
        _ stored: VersionedValue, _ read: (VersionedValue) throws(DocumentError) -> Value
    ) throws(DocumentError) -> Versioned<Value> {
        Versioned(try read(stored), version: stored.version)
    }

    static func storeError(_ error: any Error) -> FleetStoreError {
        switch error {
        case let error as FleetStoreError: error
        case let error as ClientError: .cluster(error)
        case let error as DocumentError: .damaged(error)
        case let error as DeliveryRefusal: .refused(error)
        default: .contended("\(error)")
        }
    }

    /// Says that a document was skipped because it cannot be read.
    func warn(_ error: DocumentError) {
        logger.warning(
            "skipped an unreadable document", metadata: ["key": "\(error.key)", "problem": "\(error.problem)"])
    }

    /// Says that an event will be published later, by whoever finds its mark.
    func warnUnpublished(_ delivery: Delivery, _ error: FleetStoreError) {
        logger.warning(
            "event not published yet; it stays pending",
            metadata: ["delivery": "\(delivery.id)", "reason": "\(error)"])
    }
}
