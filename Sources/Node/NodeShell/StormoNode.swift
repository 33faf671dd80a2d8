package import Logging
import Membership
import NIOCore
import NIOPosix
import NodeCore
import NodeStorage
import ServiceLifecycle
import Synchronization
package import Wire
import WireTransport

/// A node as a service: opens its storage, listens, and works until it is asked to stop; then it takes leave, answers
/// what is in flight and closes the storage.
package final class StormoNode: ServiceLifecycle.Service {
    private let configuration: NodeConfiguration
    private let logger: Logger
    private let running = Mutex<(driver: NodeDriver, eventLoop: any EventLoop)?>(nil)

    /// A node that rests until `run`.
    package init(configuration: NodeConfiguration, logger: Logger) {
        self.configuration = configuration
        self.logger = logger
    }

    /// What the node has counted; nil while it does not run.
    package func statistics() async -> NodeStatistics? {
        guard let running = running.withLock({ $0 }) else { return nil }
        return try? await running.eventLoop.submit { running.driver.statistics }.get()
    }

    /// Runs until graceful shutdown or cancellation. Throws `NodeError` when it cannot start, or the cluster will not
    /// have it.
    package func run() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let result: Result<Void, any Error>
        do {
            try await runRepaired(on: group.next())
            result = .success(())
        } catch { result = .failure(error) }
        try await group.shutdownGracefully()
        try result.get()
    }

    /// Runs, and runs once more over a fresh database when the one at hand turns out to be damaged.
    private func runRepaired(on eventLoop: any EventLoop) async throws {
        do { try await run(on: eventLoop, salvage: false) } catch let error as NodeError {
            guard case .storage(.corrupt(let what)) = error else { throw error }
            logger.error(
                "\(configuration.name)'s stored data is damaged: \(what); the damaged data is kept aside, and its content is recovered from the other replicas before this node serves it again"
            )
            try await run(on: eventLoop, salvage: true)
        }
    }

    private func run(on eventLoop: any EventLoop, salvage: Bool) async throws {
        let listen: HostPort
        do throws(TransportError) { listen = try HostPort(configuration.listen) } catch {
            throw NodeError.transport("\(error)")
        }
        let relay = DurableRelay(eventLoop: eventLoop)
        let setup = try await eventLoop.submit {
            try self.prepare(on: eventLoop, relay: relay, salvage: salvage)
        }.get()
        let driver = setup.driver
        let listener: Listener
        do throws(TransportError) {
            listener = try await Listener.bind(
                host: listen.host, port: listen.port, configuration: setup.transport, delegate: driver,
                eventLoop: eventLoop)
        } catch {
            try? await eventLoop.submit { try setup.storage.close() }.get()
            throw NodeError.transport("\(error)")
        }
        logger.info(
            "\(configuration.name) listens on \(configuration.listen) for cluster \(configuration.clusterName), data in \(configuration.storage.directory)"
        )

        let failure = FailureBox()
        try await eventLoop.submit {
            driver.listener = listener
            driver.onFailure = { failure.fail($0) }
            relay.attach(driver)
            driver.start()
        }.get()
        running.withLock { $0 = (driver, eventLoop) }
        await watch(setup, on: eventLoop, failure)
        running.withLock { $0 = nil }

        logger.info("\(configuration.name) stops")
        try? await eventLoop.submit { driver.leave() }.get()
        await drain(driver, on: eventLoop)
        await listener.close()
        try await eventLoop.submit {
            driver.stop()
            relay.detach()
            try setup.storage.close()
        }.get()
        if let error = failure.error { throw error }
        logger.info("\(configuration.name) has stopped, everything is on disk")
    }

    private struct Setup: @unchecked Sendable {
        let driver: NodeDriver
        let storage: StorageEngine
        let transport: TransportConfiguration
    }

    /// On the event loop: opens the storage and makes the driver.
    private func prepare(on eventLoop: any EventLoop, relay: DurableRelay, salvage: Bool) throws -> Setup {
        do throws(StorageOpenError) {
            let storage = try StorageEngine.open(configuration: configuration.storage, salvage: salvage) { percent in
                logger.info("\(configuration.name) converts the keys of an earlier release: \(percent) % done")
            } onDurable: {
                relay.durable($0)
            }
            if let version = StoredProtocolVersion.advance(in: storage) {
                try? storage.close()
                throw .unknownVersion(
                    file: "the protocol of \(configuration.storage.directory)", found: UInt64(version),
                    known: UInt64(Handshake.version))
            }
            var random = SystemRandomNumberGenerator()
            let identity = try NodeIdentity.start(
                in: configuration.storage.directory, name: configuration.name, clusterName: configuration.clusterName,
                newNodeID: NodeID(random.next() | 1))
            // The number of the start in the upper bits: every run is above all refutations of the run before, whatever
            // the clock says.
            let peer = PeerIdentity(
                role: .node, id: identity.nodeID, name: configuration.name, incarnation: identity.incarnation << 20,
                address: configuration.advertise ?? configuration.listen, zone: configuration.zone)
            var transport = TransportConfiguration(
                clusterName: configuration.clusterName, credentials: configuration.credentials, identity: peer)
            transport.acknowledgementTimeoutMs = configuration.membership.acknowledgementTimeoutMs
            transport.connectionsMax = configuration.connectionsMax
            transport.connectionsKeptForNodes = configuration.connectionsKeptForNodes
            transport.handshakesMax = configuration.handshakesMax
            let known = KnownPeers.decode(storage.fact(.peers) ?? [])
            let driver = NodeDriver(
                eventLoop: eventLoop, configuration: configuration, transport: transport, identity: identity,
                storage: storage,
                knownPeers: known, logger: logger)
            return Setup(driver: driver, storage: storage, transport: transport)
        } catch { throw NodeError.storage(error) }
    }

    /// Returns when the node should stop: it was asked to, it failed, or nobody in the cluster takes it.
    private func watch(_ setup: Setup, on eventLoop: any EventLoop, _ failure: FailureBox) async {
        await withGracefulShutdownHandler {
            await withDiscardingTaskGroup { group in
                group.addTask {
                    var sweeper = QuarantineSweeper(
                        directory: self.configuration.storage.directory, logger: self.logger)
                    repeat {
                        await sweeper.sweep { ends in
                            (try? await eventLoop.submit { setup.storage.hasRecovered(ends) }.get()) ?? false
                        }
                    } while (try? await Task.sleep(for: QuarantineSweeper.interval)) != nil
                }
                await failure.waitUntilStopped()
                group.cancelAll()
            }
        } onGracefulShutdown: {
            failure.stop()
        }
    }

    /// Waits until what is in flight has been answered and the clients have closed: a connection that ends with a
    /// request on its way leaves its caller in doubt about it.
    private func drain(_ driver: NodeDriver, on eventLoop: any EventLoop) async {
        let start = SystemClock.monotonicMs
        let until = start + configuration.drainTimeoutMs
        while SystemClock.monotonicMs < until {
            let isEarly = SystemClock.monotonicMs < start + configuration.clientsLeaveMs
            // When all nodes stop together, the last ones can neither finish requests nor hand partitions over.
            let waits = try? await eventLoop.submit {
                isEarly ? driver.isBusy || driver.hasClients : driver.isBusy && driver.reachesMajority
            }.get()
            guard waits == true else { return }
            try? await Task.sleep(for: .milliseconds(10))
        }
    }
}

/// Carries the journal's progress from its thread to the event loop: one hop for all that happened meanwhile.
private final class DurableRelay: Sendable {
    private struct State {
        var latest = JournalSequence.start
        var isScheduled = false
    }

    private let eventLoop: any EventLoop
    private let state = Mutex(State())
    private let driver: NIOLoopBoundBox<NodeDriver?>

    init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
        driver = NIOLoopBoundBox.makeEmptyBox(eventLoop: eventLoop)
    }

    func attach(_ driver: NodeDriver) {
        self.driver.value = driver
        deliver()
    }

    func detach() { driver.value = nil }

    func durable(_ sequence: JournalSequence) {
        let mustSchedule = state.withLock { state in
            state.latest = max(state.latest, sequence)
            defer { state.isScheduled = true }
            return !state.isScheduled
        }
        if mustSchedule { eventLoop.execute { self.deliver() } }
    }

    private func deliver() {
        let latest = state.withLock { state in
            state.isScheduled = false
            return state.latest
        }
        driver.value?.durable(latest)
    }
}

/// Whether and why a node is to stop.
private final class FailureBox: Sendable {
    private let first = Mutex<NodeError?>(nil)
    private let stops = AsyncStream<Never>.makeStream()

    var error: NodeError? { first.withLock { $0 } }

    /// Returns after `stop` or `fail`, or when the task is cancelled.
    func waitUntilStopped() async { for await _ in stops.stream {} }

    func stop() { stops.continuation.finish() }

    func fail(_ error: NodeError) {
        first.withLock { $0 = $0 ?? error }
        stop()
    }
}
