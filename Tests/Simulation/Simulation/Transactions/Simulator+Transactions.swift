import NodeCore
import Wire

enum TransactionClientStep {
    case send(client: Int)
    case giveUp(call: Int)
    case outage(MessageType, isOn: Bool)
}

/// Clients mix transactions with operations on single keys, and the whole history must have one serial order.
extension Simulator {
    func startTransactions() {
        guard let script = scenario.transactions else { return }
        transactions = TransactionClients(script, seed: scenario.seed)
        for client in 0..<script.clients { plan(.transaction(.send(client: client)), inMs: UInt64(client)) }
        cluster.stall = { [unowned self] from, _, request, _ in
            var random = SplitMix64(seed: scenario.seed << 40 ^ UInt64(from) << 32 ^ UInt64(request.rawValue))
            guard isStormy, request != .oneWay, random.next() % 100 < script.stallPercent else { return 0 }
            return random.next() % script.stallMaxMs
        }
        for outage in script.outages {
            plan(.transaction(.outage(outage.type, isOn: true)), inMs: outage.atMs)
            plan(.transaction(.outage(outage.type, isOn: false)), inMs: outage.atMs + outage.forMs)
        }
    }

    var transactionsAreDone: Bool { transactions.calls.count >= scenario.transactions?.operations ?? 0 }

    func go(_ step: TransactionClientStep) {
        guard isStormy else { return }
        switch step {
        case .outage(let type, true): cluster.weather.lostTypes.insert(type)
        case .outage(let type, false): cluster.weather.lostTypes.remove(type)
        case .giveUp(let index): freeClient(of: index)
        case .send(let client):
            guard !transactionsAreDone else { return }
            var call = transactions.draw(partitions: logs.partitions.count)
            let repeatable = transactions.calls.suffix(transactions.dice.pick(1...12)).first(
                where: \.model.isIdempotent)
            if let repeatable, transactions.dice.chance(repeatable.model.result == nil ? 0.4 : 0.15) {
                call = repeatable
            }
            call.client = client
            let timeoutMs = scenario.limits.operationTimeoutMs
            let patienceMs =
                scenario.kinds.contains(.impatience) ? transactions.dice.pick(5...timeoutMs) : timeoutMs + 50
            plan(.transaction(.giveUp(call: send(call))), inMs: patienceMs)
        }
    }

    /// Each try gets records of its own, so that the log shows which one took effect.
    private func send(_ planned: TransactionClients.Call) -> Int {
        var call = planned
        (call.invoked, call.returned, call.hasFailed, call.model.result) = (stamp(), .max, false, nil)
        if case .transact(var body) = call.message {
            body.batches = []
            for (place, (partition, _)) in call.batches.enumerated() {
                let number = logs.batches.count
                logs.batches.append(
                    PublishedBatch(number: number, producer: 0, partition: partition, count: 1, floor: 0))
                call.batches[place].number = number
                let record = Record(key: nil, value: RecordLabel(batch: number, place: 0).bytes, timestampMs: 1)
                if let batch = try? RecordBatch(records: [record]) {
                    body.batches.append(Transact.Batch(partition: logs.partitions[partition], batch: batch))
                }
            }
            call.message = .transact(body)
        }
        let index = transactions.calls.count
        let firstWeight = scenario.transactions?.firstNodeWeight ?? 1
        let living = cluster.virtualNodes.indices.map {
            ($0, weight: cluster.virtualNodes[$0].isUp ? ($0 == 0 ? firstWeight : 1) : 0)
        }
        let node = transactions.dice.pick(living)
        call.hasFailed = node == nil
        transactions.calls.append(call)
        if let node {
            let stampMs = cluster.wallMs - scenario.limits.clockDriftMaxMs / 2
            cluster.request(TransactionClients.numbers.lowerBound + index, to: node, call.message, stampMs: stampMs)
        }
        return index
    }

    private func freeClient(of index: Int) {
        guard let client = transactions.calls[index].client.take(), let script = scenario.transactions else { return }
        let pauseMs = transactions.dice.pick(0...script.thinkMaxMs) + (transactions.calls[index].hasFailed ? 20 : 0)
        plan(.transaction(.send(client: client)), inMs: pauseMs)
    }

    /// Returns whether the response was to a client of transactions. Those to consumers show when records became visible.
    func recordTransactionResponse(_ answer: VirtualCluster.Answer) -> Bool {
        guard scenario.transactions != nil else { return false }
        if case .fetched(let fetched) = answer.message {
            for record in fetched.batches.flatMap({ (try? $0.records()) ?? [] }) {
                guard let label = RecordLabel(record.value), transactions.seenAt[label.batch] == nil else { continue }
                transactions.seenAt[label.batch] = stamp()
            }
        }
        guard TransactionClients.numbers.contains(answer.client) else { return false }
        let index = answer.client - TransactionClients.numbers.lowerBound
        transactions.record(answer.message, of: index, at: stamp())
        switch answer.message {
        case .transacted(let outcome):
            let kind =
                outcome.isReplayed
                ? "replayed" : outcome.isPending ? "pending" : outcome.failures.isEmpty ? "committed" : "refused"
            statistics.add(.outcomes, "transactions \(kind)")
            changeAnswered()
        case .error(let error): statistics.add(.outcomes, "\(transactions.calls[index].message.type) \(error.code)")
        case .readAnswer(let read):
            guard let cell = read.cell, cell.intent != nil || cell.version == .zero else { break }
            fail("intents", "c\(answer.client) saw the trace of an attempt")
        default: break
        }
        freeClient(of: index)
        return true
    }

    // MARK: After the faults

    /// Plans are finished although no client asks, and then every key takes transactions again.
    func finalTransactions() {
        guard scenario.transactions != nil else { return }
        let deadlineMs = cluster.nowMs + 3 * patienceMs
        func awaitLastVote() {
            while failures.isEmpty, cluster.hasVotes {
                guard cluster.nowMs < deadlineMs else { return fail("sweep", "a vote is never finished") }
                cluster.run(forMs: 50)
            }
        }
        func insist(on call: () -> TransactionClients.Call) {
            while failures.isEmpty {
                let index = send(call())
                cluster.run(forMs: scenario.limits.operationTimeoutMs + 50) {
                    transactions.calls[index].model.result != nil
                }
                if transactions.calls[index].model.result != nil { return }
                if cluster.nowMs >= deadlineMs { fail("liveness", "\(transactions.calls[index].model) never succeeds") }
            }
        }
        awaitLastVote()
        for key in transactions.keys.indices { insist { transactions.get(key) } }
        insist {
            let steps = transactions.dataKeys.map {
                SerialModel.Step(key: $0, reads: true, effect: .add(transactions.newValue()))
            }
            return transactions.transaction(steps)
        }
        awaitLastVote()
    }

    func checkTransactions() {
        guard scenario.transactions != nil else { return }
        checkSerialOrder()
        checkVersions()
        if let drill = TransactionDrill(seed: scenario.seed), let problem = drill.run() {
            fail("\(drill.kind)", problem)
        }
        if let drill = VoteDrill(seed: scenario.seed), let problem = drill.run() { fail("\(drill.kind)", problem) }
    }

    private func checkSerialOrder() {
        var offsets: [Int: Offset] = [:]
        for (offset, label) in logs.histories.flatMap(\.known) { offsets[label.batch] = offset }
        var history: [TimedOperation<SerialModel.Operation>] = []
        for (index, var call) in transactions.calls.enumerated() {
            for (partition, number) in call.batches {
                call.model.offsets[partition] = .some(offsets[number])
                call.returned = min(call.returned, transactions.seenAt[number] ?? .max)
            }
            if call.hasFailed, call.returned != .max { fail("refused", "request \(index) failed, and has its record") }
            if !call.hasFailed { history += operations(of: call) }
        }
        statistics.add(.checked, "operations in histories", history.count)
        let model = SerialModel(keys: transactions.keys.count, history: history.map(\.operation))
        switch Linearizability.check(model, history, statesMax: 100_000) {
        case .holds: break
        case .undecided: statistics.add(.checked, "serial orders undecided")
        case .violated(let at):
            for step in history {
                note(
                    "    \(step.invoked >> 20)–\(step.returned == .max ? "?" : "\(step.returned >> 20)") \(step.operation)"
                )
            }
            fail("serial order", "no order explains \(history[at].operation), sent at \(history[at].invoked >> 20)")
        }
    }

    /// A scan reads each key at a moment of its own. A value may expire from the time at which any clock says so.
    private func operations(of call: TransactionClients.Call) -> [TimedOperation<SerialModel.Operation>] {
        var requests = [call.model]
        if call.message.type == .scanRequest {
            requests = zip(call.model.steps, call.model.result?.reads ?? []).map {
                .init(steps: [$0], result: .init(reads: [$1]))
            }
        }
        let expiry = call.invoked + Self.time(call.ttlMs) - Self.time(2 * UInt64(scenario.skewMaxMs) + 2)
        return requests.map { TimedOperation(.request($0), invoked: call.invoked, returned: call.returned) }
            + call.model.steps.compactMap { step in
                guard case .put(_, true)? = step.effect else { return nil }
                return TimedOperation(.expire(key: step.key, writer: call.model.id), invoked: expiry, returned: .max)
            }
    }

    /// Comparisons and watches rely on values and versions identifying each other, and on versions growing.
    private func checkVersions() {
        for a in transactions.sightings {
            for b in transactions.sightings where a.key == b.key && a.version >= b.version {
                let hasGoneBack = a.version > b.version && a.during.upperBound < b.during.lowerBound
                guard (a.value == b.value) != (a.version == b.version) || hasGoneBack else { continue }
                return fail(
                    "seen versions",
                    "\(transactions.keys[a.key]) had \(a.value) at \(Trace.ballot(a.version)), and \(b.value) at \(Trace.ballot(b.version))"
                )
            }
        }
    }
}

extension VirtualCluster {
    /// Whether any node still stores a vote.
    var hasVotes: Bool { stores.contains { $0.registers.keys.contains { StoredVote.number(of: $0) != nil } } }
}
