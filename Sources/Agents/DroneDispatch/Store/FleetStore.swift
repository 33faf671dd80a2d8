package import ApplicationKit
package import DroneDispatchRules
package import JSON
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
    /// How long flights are cleared while the stored city cannot be read, in ms: longer than the failover of a node.
    package var cityTrustedMs: Int64 = 10_000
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
    case invalid([FieldError])
    /// The same order was invalid when it first came with this idempotency key.
    case refusedEarlier([FieldError])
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

    /// One line for people.
    package var description: String {
        switch self {
        case .notFound(let key): "there is no \(key.split(separator: ":", maxSplits: 1).joined(separator: " "))"
        case .invalid(let fields): fields.summary
        case .refusedEarlier(let fields): fields.summary + IdempotencyClaim.storedRefusalNote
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
/// Every write is conditional on the version that was read. A delivery changes in one transaction with its events and with the
/// drones that gain or lose it. A drone alone changes by compare-and-set.
package final class FleetStore<Cluster: ApplicationCluster>: Sendable {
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
        nowMs: @escaping @Sendable () -> Int64 = { Int64(ApplicationClock.nowMs) },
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

    /// Waits for the city and the fleet's topics, and returns the city.
    func waitUntilReady(pausesMs: ClosedRange<UInt64>, onFailure: () -> Void) async throws -> City {
        try await untilReachable(pausesMs: pausesMs, logger, onFailure: onFailure) {
            await airspaceProblem(reportsOnly: true)
            let city = try await zones()
            try await cluster.ensureFleetTopics()
            return city
        }
    }

    /// Passes each new record of a topic to `handle`, except those of this store's publisher, until the task is cancelled.
    func follow(
        _ topic: String, from mark: TopicMark? = nil, pausesMs: ClosedRange<UInt64>,
        _ handle: @escaping @Sendable (Record) -> Void
    ) async {
        try? await untilReachable(pausesMs: pausesMs, logger) {
            try await cluster.follow(topic, from: mark, logger: logger) { records in
                for entry in records
                where FleetEvent.header(FleetEvent.publisherHeader, of: entry.record) != self.publisher {
                    handle(entry.record)
                }
            }
        }
    }

    // MARK: Registers

    func get(_ key: Key) async throws(FleetStoreError) -> VersionedValue? {
        do { return try await documents.value(at: key) } catch { throw .cluster(error) }
    }

    /// Returns a drone or a delivery; nil if the key is absent.
    func read<Value: FleetDocument>(_ key: Key) async throws(FleetStoreError) -> Versioned<Value>? {
        guard let stored = try await get(key) else { return nil }
        do { return try Versioned(stored, at: key) } catch {
            documents.unreadable.record(key, isReadable: Value.readability(at: key))
            throw .damaged(error)
        }
    }

    /// Parses a listed document; nil, with a warning, if it cannot be read.
    func readable<Value: FleetDocument>(_ stored: VersionedValue?, at key: Key) -> Versioned<Value>? {
        guard let stored else { return nil }
        do { return try Versioned(stored, at: key) } catch {
            documents.unreadable.record(key, isReadable: Value.readability(at: key))
            warn(error)
            return nil
        }
    }

    /// Passes the readable drones or deliveries after a key to `body`, in the order of their ids, until it returns false.
    /// - Parameter isPaced: reads small pages with pauses between them: a large fleet read at once delays orders.
    func forEach<Value: FleetDocument>(
        _ type: Value.Type, after: [UInt8] = [], isPaced: Bool, _ body: (Versioned<Value>) -> Bool
    ) async throws(FleetStoreError) {
        var pages = KeyPages(cluster, prefix: Value.keyPrefix, after: after)
        while pages.resumeAfter != nil {
            let begunMs = SystemClock.monotonicMs
            let limit = isPaced ? settings.pacedScanItems : WireLimits.scanItemsMax
            for item in try await next(of: &pages, limit: limit) ?? [] {
                guard let document: Versioned<Value> = readable(VersionedValue(item.cell), at: item.key) else {
                    continue
                }
                guard body(document) else { return }
            }
            if isPaced, pages.resumeAfter != nil { try await pause(afterPageBegunAtMs: begunMs) }
        }
    }

    /// Keeps a paced scan to its share of the time.
    func pause(afterPageBegunAtMs begunMs: UInt64) async throws(FleetStoreError) {
        let pauseMs = Double(SystemClock.monotonicMs - begunMs) * (1 / settings.scanShare - 1)
        do { try await Task.sleep(for: .milliseconds(pauseMs)) } catch { throw .cluster(.closed) }
    }

    func next(of pages: inout KeyPages, limit: Int) async throws(FleetStoreError) -> [ScanItem]? {
        do { return try await pages.next(limit: limit) } catch { throw .cluster(error) }
    }

    /// Stores a document, whatever the key holds.
    func put(_ key: Key, _ document: some StoredDocument) async throws(FleetStoreError) {
        do { try await documents.overwrite(key, with: document) } catch { throw .cluster(error) }
    }

    /// Stores `value`, encoded as `bytes`, if its key is absent or has the version that was read.
    func write<Value: FleetDocument>(
        _ value: Value, as bytes: [UInt8], if condition: Condition
    ) async throws(FleetStoreError) -> Replacement<Value> {
        let key = value.key
        do {
            let answer = try await documents.write(bytes, at: key, if: condition)
            guard answer.applied else {
                return .refused(try VersionedValue(answer.current).map { try Versioned($0, at: key) })
            }
            return try await versioned(value, by: answer).map(Replacement.applied) ?? .refused(nil)
        } catch {
            throw Self.storeError(error)
        }
    }

    /// See ``DocumentStore/transact(assuming:_:)``.
    func transact<Result>(
        assuming assumed: [(Key, VersionedValue?)], _ body: (inout DocumentChange) async throws -> Result
    ) async throws(FleetStoreError) -> (result: Result, written: [Key: Ballot]) {
        try await documents.transact(assuming: Dictionary(assumed) { $1 }) { attempt throws(FleetStoreError) in
            do { return try await body(&attempt) } catch { throw Self.storeError(error) }
        }
    }

    /// Returns a value that has been written with its version, or the key's present document if it has been replaced already.
    func versioned<Value: FleetDocument>(
        _ value: Value, by answer: WriteAnswer
    ) async throws(FleetStoreError) -> Versioned<Value>? {
        guard let version = answer.version else { return try await read(value.key) }
        return Versioned(value, version: version)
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
}
