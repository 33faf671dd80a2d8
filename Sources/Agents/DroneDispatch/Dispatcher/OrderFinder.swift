import ApplicationKit
import DroneDispatchRules
import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Keeps the ``OrderCheckpoint`` during one dispatcher's term, and finds the orders that its events did not bring.
///
/// An order that was stored without an event, as by an import of keys, is found among the newest deliveries, or by one slow scan
/// of the history in each term. Without a valid checkpoint that scan runs at full speed.
struct OrderFinder<Cluster: ApplicationCluster> {
    private let dispatcher: Dispatcher<Cluster>
    private var history: KeyPages
    /// The end of the orders' topic when a scan for a new checkpoint began.
    private var rebuildMark: TopicMark?
    /// A checkpoint that is newer than the stored one.
    private var unsaved: OrderCheckpoint?
    private var newest = NewestIDs(capacity: FleetStore<Cluster>.indexedDeliveriesMax)
    private var dueMs: UInt64 = 0

    private var store: FleetStore<Cluster> { dispatcher.store }

    init(_ dispatcher: Dispatcher<Cluster>) {
        self.dispatcher = dispatcher
        history = dispatcher.store.newestFirst
    }

    /// Does the work that is due. After a failure, the next call continues it.
    mutating func step() async throws(FleetStoreError) {
        try await dispatcher.loadPage(of: &history)
        if rebuildMark == nil {
            guard SystemClock.monotonicMs >= dueMs else { return }
            dueMs = SystemClock.monotonicMs + dispatcher.configuration.rescanMs
            try await loadNewest()
            try await updateCheckpoint()
        }
        guard let mark = rebuildMark else { return }
        while history.resumeAfter != nil {
            guard dispatcher.isLeading, !Task.isCancelled else { return }
            try await dispatcher.loadPage(of: &history)
        }
        rebuildMark = nil
        try await save(at: mark, over: nil)
    }

    private mutating func loadNewest() async throws(FleetStoreError) {
        var pages = store.newestFirst
        for id in try await dispatcher.loadPage(of: &pages) { newest.insert(id) }
        if let ids = newest.takeIfChanged() { try await store.writeDeliveriesIndex(ids) }
    }

    private mutating func updateCheckpoint() async throws(FleetStoreError) {
        let stored = try await store.storedCheckpoint()
        guard let checkpoint = try await store.caughtUp(unsaved ?? stored) else {
            rebuildMark = try await store.endOfOrders()
            history = store.newestFirst
            return dispatcher.logger.info("reading all deliveries to find the open ones")
        }
        try await dispatcher.load(Set(checkpoint.ids).subtracting(dispatcher.openDeliveryIDs), isPaced: true)
        try await save(at: checkpoint.mark, over: stored)
    }

    /// The dispatcher must have loaded every open order before the mark.
    private mutating func save(at mark: TopicMark, over stored: OrderCheckpoint?) async throws(FleetStoreError) {
        let checkpoint = OrderCheckpoint(mark: mark, ids: Set(dispatcher.openDeliveryIDs))
        let wasSaved = unsaved == nil
        unsaved = checkpoint
        let isSaved = checkpoint == stored ? true : try await store.save(checkpoint)
        if isSaved {
            unsaved = nil
        } else if wasSaved {
            dispatcher.logger.warning(
                "too many orders are open for a checkpoint, so lists and takeovers will be slower",
                metadata: ["open": "\(checkpoint.ids.count)"])
        }
    }
}

extension Dispatcher {
    /// Runs an ``OrderFinder`` for each term in which this dispatcher leads.
    func findOrders() async {
        var (term, finder) = (token, OrderFinder(self))
        await every(ms: configuration.housekeepingMs) {
            guard let token else { return }
            if token != term { (term, finder) = (token, OrderFinder(self)) }
            do { try await finder.step() } catch {
                counters.add(.clusterErrors)
                logger.warning("cannot look for open orders", metadata: ["reason": "\(error)"])
            }
        }
    }

    /// Loads the orders with which a term begins. Without a valid checkpoint, older ones follow while it leads.
    func loadOpenOrders() async throws(FleetStoreError) {
        let stored = try await store.storedCheckpoint()
        let current = try? await store.caughtUp(stored)
        try await load(Set((current ?? stored)?.ids ?? []).union(openDeliveryIDs), isPaced: false)
        guard current == nil else { return }
        var pages = store.newestFirst
        try await loadPage(of: &pages)
    }

    /// Reads deliveries into the state, and removes those that are absent or unreadable.
    func load(_ ids: Set<String>, isPaced: Bool) async throws(FleetStoreError) {
        var unpublished: [Versioned<Delivery>] = []
        try await store.forEachDelivery(withIDs: ids.sorted(), isPaced: isPaced) { id, found in
            if let found { feed(scanned: found) } else { feed(.deliveryGone(id)) }
            if let found, !found.value.events.isEmpty { unpublished.append(found) }
            return true
        }
        try await publishLeftEvents(of: unpublished)
    }

    /// Reads the open deliveries of a page into the state, and returns all its ids, oldest first.
    @discardableResult
    fileprivate func loadPage(of pages: inout KeyPages) async throws(FleetStoreError) -> [String] {
        let page = Array((try await store.nextDeliveries(of: &pages) ?? []).reversed())
        for delivery in page where !delivery.value.status.isClosed { feed(scanned: delivery) }
        try await publishLeftEvents(of: page)
        return page.map(\.value.id)
    }

    /// Only an order's event carries its trace, and a scan can see a new order first.
    private func feed(scanned delivery: Versioned<Delivery>) {
        let order = delivery.value
        if order.status == .pending, store.nowMs() < order.timestampMs + Int64(OrderTraces.eventWaitMs),
            !knows(delivery: order.id)
        {
            traces.withLock { $0.expectEvent(of: order.id, nowMs: SystemClock.monotonicMs) }
        }
        feed(.delivery(delivery))
    }

    /// Releases up to 0.2.0 left events in the documents. Any write publishes them.
    private func publishLeftEvents(of deliveries: [Versioned<Delivery>]) async throws(FleetStoreError) {
        for delivery in deliveries where !delivery.value.events.isEmpty {
            feed(.delivery(try await store.update(delivery, with: []) { _, _ in }.delivery))
        }
    }
}

extension FleetStore {
    fileprivate var newestFirst: KeyPages { KeyPages(cluster, prefix: FleetNames.deliveryPrefix, isDescending: true) }
}
