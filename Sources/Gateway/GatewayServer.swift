import Logging
import NIOCore
import ServiceLifecycle
import StormoClient
import Wire
import WireTransport

/// The cluster as HTTP: a service that listens, answers the calls of the HTTP contract by way of the client, and ends
/// gracefully: first `/ready` says no, then streams end and the listening does, then requests in flight finish.
///
/// The client must be running; it is the caller's.
package struct GatewayServer: Service {
    private let services: GatewayServices
    private let pipeline: CurrentPipeline
    private let copiedKeys: [CopiedKey]
    private let onListening: @Sendable (_ port: Int) -> Void
    private let onWaiting: @Sendable () -> Void

    /// A gateway; nothing is opened before `run`.
    /// - Parameters:
    ///   - extensions: what applications add to it.
    ///   - onListening: called once it listens, with the port (the one it took when 0 was configured).
    ///   - onWaiting: called while it cannot listen yet, because others could connect and it knows of no user.
    ///   - accounts: reads the cluster's users; asks the cluster by default.
    ///   - monotonicMs: a monotonic clock, in milliseconds, by which attempts to sign in are counted.
    /// - Throws: ``GatewayError`` for settings with which it must not start.
    package init(
        _ context: GatewayContext, extensions: [GatewayExtension] = [],
        onListening: @escaping @Sendable (_ port: Int) -> Void = { _ in },
        onWaiting: @escaping @Sendable () -> Void = {},
        accounts: (@Sendable () async throws -> Accounts)? = nil,
        monotonicMs: @escaping @Sendable () -> Int64 = { Int64(SystemClock.monotonicMs) }
    ) throws(GatewayError) {
        try context.configuration.validate()
        let (client, storedAccounts) = (context.client, CopiedKey(Accounts.key))
        copiedKeys = [storedAccounts] + SigningKey.copiedKeys()
        services = GatewayServices(
            context, extensions: extensions,
            accounts: accounts ?? { try Accounts(stored: await storedAccounts.value(in: client)) },
            monotonicMs: monotonicMs)
        pipeline = CurrentPipeline(services)
        self.onListening = onListening
        self.onWaiting = onWaiting
    }

    /// Takes over from a new configuration who may call and how much (see ``GatewayConfiguration/reloaded(from:)``), with the next request.
    /// What callers have used up of a rate that changes is forgotten.
    /// - Throws: ``GatewayError`` for settings with which a gateway must not run.
    package func reload(_ configuration: GatewayConfiguration) throws(GatewayError) {
        try configuration.validate()
        pipeline.reload(configuration)
    }

    /// Listens until the task is cancelled or a graceful shutdown is asked for.
    /// - Throws: ``GatewayError`` when it cannot listen.
    package func run() async throws {
        let configuration = services.configuration
        let logger = services.logger
        if !configuration.isLoopback, configuration.users.isEmpty, try await !waitForUsers() { return }
        var isOpen = configuration.isOpen
        // While the cluster is away it is not known whether there are users; then it is said as well.
        if isOpen, !configuration.trustsHost, !configuration.trustsOwnUser,
            (try? await services.accounts.isEmpty()) == false
        {
            isOpen = false
        }
        if isOpen {
            let trusted =
                configuration.trustsHost
                ? "everyone on this host"
                : (configuration.trustsOwnUser ? "" : "while the cluster has no users (stormo user add), ")
                    + "the system user who runs this gateway"
            logger.notice(
                "\(trusted) has the rights of an operator",
                metadata: ["admin": "\(configuration.adminToken == nil ? "nobody" : "by ADMIN_TOKEN")"])
        }
        // Without the cluster it answers that there is none.
        if configuration.limits.startMs > 0 {
            try? await services.client.waitUntilReady(timeoutMs: configuration.limits.startMs)
        }
        let listener: HTTPListener
        do { listener = try await HTTPListener(pipeline, clientLoop: services.client.eventLoop) } catch {
            throw Self.gatewayError(error, "\(configuration.host):\(configuration.port)")
        }
        await withTaskCancellationOrGracefulShutdownHandler {
            onListening(listener.port ?? configuration.port)
            await withTaskGroup(of: Void.self) { tasks in
                tasks.addTask { await services.context.attendance.run() }
                tasks.addTask { await services.queueHistories.run(services.client) }
                tasks.addTask { await services.client.sweepQueuesRegularly() }
                if let audit = services.audit { tasks.addTask { await audit.run() } }
                for work in services.extensions.flatMap(\.background) { tasks.addTask { await work() } }
                if configuration.servesSQS { tasks.addTask { await services.sqsMoves.run() } }
                tasks.addTask {
                    await prepareTokens()
                    await keepCopiesCurrent()
                }
                tasks.addTask { await services.accounts.storeUses(in: services.client) }
                tasks.addTask { await services.accounts.noticeSplits() }
                tasks.addTask { await abandonRequestsWithoutNodes(of: listener) }
                await listener.waitUntilDrained(graceMs: configuration.shutdownMs)
                tasks.cancelAll()
            }
        } onCancelOrGracefulShutdown: {
            services.drain()
            Task.detached {
                try? await Task.sleep(for: .milliseconds(configuration.drainMs))
                services.context.feeds.close()
                listener.stopAccepting()
            }
        }
    }

    /// A gateway that stops together with all nodes cannot finish its requests, and its successor may be waiting for its end. The requests
    /// get a moment to fail with their own errors. Clients treat the rest as after a gateway's death.
    private func abandonRequestsWithoutNodes(of listener: HTTPListener) async {
        await listener.waitUntilStopped()
        services.client.stopWaitingForNodes()
        while (try? await Task.sleep(for: .milliseconds(services.configuration.limits.abandonMs))) != nil {
            if await !services.client.hasConnectedNode() { return listener.closeConnections() }
        }
    }

    /// Waits until the cluster answers and has users: without any, others must not be let in. False when the gateway is to end
    /// before.
    private func waitForUsers() async throws -> Bool {
        var isReported = false
        while let isEmpty = try await answer(
            .notice, "waiting for the cluster, to know its users",
            {
                do { return try await services.accounts.isEmpty() } catch {
                    onWaiting()
                    throw error
                }
            })
        {
            guard isEmpty else { return true }
            if !isReported {
                services.logger.warning(
                    "waiting for the first user (stormo user add NAME --role admin): others can connect to \(services.configuration.host)"
                )
            }
            isReported = true
            onWaiting()
            try? await cancelWhenGracefulShutdown { try await Task.sleep(for: .seconds(1)) }
        }
        return false
    }

    /// Fetches the key that signs tokens as soon as the cluster answers, so that the first request need not wait for
    /// it.
    private func prepareTokens() async {
        _ = try? await answer(.debug, "the signing key is not there yet") { try await services.tokens.prepare() }
    }

    /// Follows changes of the ring, and changes of the keys by programs that keep no copies.
    private func keepCopiesCurrent() async {
        repeat {
            for key in copiedKeys { try? await key.updateCopies(in: services.client) }
        } while (try? await Task.sleep(for: .seconds(5))) != nil
    }

    /// Asks the cluster until it answers; nil when the gateway is to end before. Logs once that it waits.
    private func answer<Value>(
        _ level: Logger.Level, _ waiting: String, _ ask: () async throws -> Value
    ) async throws -> Value? {
        var pause = Backoff(pauseMs: 200...5_000)
        var isReported = false
        while !Task.isCancelled, !Task.isShuttingDownGracefully {
            do { return try await ask() } catch let error as ClientError {
                if !isReported { services.logger.log(level: level, "\(waiting): \(error)") }
                isReported = true
            }
            try? await Task.sleep(for: .milliseconds(pause.nextMs()))
        }
        return nil
    }

    /// Why listening failed, in our words.
    private static func gatewayError(_ error: any Error, _ address: String) -> any Error {
        switch error {
        case let error as IOError:
            switch error.errnoCode {
            case ListeningErrno.addressInUse: GatewayError.portInUse(address)
            case ListeningErrno.notPermitted: GatewayError.notPermitted(address)
            case ListeningErrno.noSuchAddress: GatewayError.noSuchAddress(address)
            default: GatewayError.cannotListen(address, reason: "\(error)")
            }
        case is SocketAddressError: GatewayError.noSuchAddress(address)
        default: error
        }
    }
}
