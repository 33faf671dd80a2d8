import NodeCore
import Wire

extension TransactionDrill {
    /// Buyers of one key at distant sites meet a stall. The rate must return, and a refused purchase must not count.
    func recoverFromBacklog() -> String? {
        let scene = TransactionCluster(seed: seed)
        let cluster = scene.cluster
        var dice = Dice(seed: seed, 0)
        let delayMs: UInt64 = dice.pick(50...80)
        cluster.weather.delayMs = delayMs...delayMs
        var buyers: [(request: Int?, nextMs: UInt64)] = Array(repeating: (nil, 0), count: 32)
        var (bought, unknown, purchases) = (0, 0, 0)
        var (responses, seen) = ([Int: Message](), 0)

        func buy(forMs ms: UInt64, begins: Bool = true) -> Int {
            let (endMs, before) = (cluster.nowMs + ms, bought)
            while cluster.nowMs < endMs {
                cluster.run(forMs: 20)
                for answer in cluster.answers[seen...] { responses[answer.client] = answer.message }
                seen = cluster.answers.count
                for index in buyers.indices {
                    if let response = buyers[index].request.flatMap({ responses[$0] }) {
                        if response.transacted != nil { bought += 1 }
                        if case .error(let error) = response, error.code == .outcomeUnknown { unknown += 1 }
                        buyers[index] = (nil, cluster.nowMs + dice.pick(0...1_000))
                    }
                    guard begins, buyers[index].request == nil, cluster.nowMs >= buyers[index].nextMs else { continue }
                    purchases += 1
                    var purchase = scene.increment([keys[0]], publishing: true)
                    purchase.idempotency = .init(key: SystemKeys.outcome.key("/\(purchases)"), digest: 1)
                    buyers[index].request = scene.send(.transact(purchase))
                }
            }
            return bought - before
        }

        _ = buy(forMs: 2_000)
        let usual = buy(forMs: 8_000)
        let stallMs: UInt64 = dice.pick(600...2_200)
        for node in 1...2 { cluster.pause(node, forMs: stallMs) }
        _ = buy(forMs: stallMs + 10_000)
        let recovered = buy(forMs: 8_000)
        _ = buy(forMs: 4_000, begins: false)
        guard let count = scene.number(of: keys[0]), (bought...bought + unknown).contains(Int(count)) else {
            return "the key does not count \(bought) purchases and up to \(unknown) unknown ones"
        }
        return recovered * 5 >= usual * 4 ? nil : "\(recovered) purchases after a stall, \(usual) before it"
    }
}
