import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct TransactionGroupTests {
    private let stock = Key("stock")
    private let scene = TransactionCluster()

    init() { scene.publishSteadily(forMs: 1) }

    private func purchase(_ number: UInt8) -> Transact {
        var request = scene.increment([stock, Key("order/\(number)")], publishing: number)
        request.writes[0].amount = UInt64(bitPattern: -1)
        request.writes[0].minimum = 0
        request.batches[0].versions = [.init(record: 0, write: 0)]
        request.idempotency = .init(key: SystemKeys.outcome.key("/\(number)"), digest: 1)
        return request
    }

    private func run(_ requests: [Transact]) -> [Message?] {
        requests.map { scene.send(.transact($0)) }.map(scene.response)
    }

    @Test func `forty buyers of thirty items share turns, and each has its own outcome`() throws {
        _ = scene.ask(.put(30, to: stock))
        let beganMs = scene.cluster.nowMs
        let outcomes = try run((0..<40).map(purchase)).map { try #require($0?.transacted) }
        #expect(scene.cluster.nowMs - beganMs < 200)
        let sales = outcomes.compactMap(\.writes.first).sorted { $0.version < $1.version }
        #expect(sales.compactMap(\.number) == Array((0..<30).reversed()))
        #expect(Set(sales.map(\.version)).count == 30)
        let headers = try #require(scene.log()).records.flatMap(\.headers)
        #expect(headers.map(\.value) == sales.map { Array("\($0.version)".utf8) })
        #expect(
            scene.ask(.transact(Transact(reads: [stock])))?.transacted?.reads[0].cell?.version == sales.last?.version)
        #expect((0..<40).map { scene.number(of: Key("order/\($0)")) != nil } == outcomes.map(\.failures.isEmpty))
        let replays = run((0..<40).map(purchase)).compactMap { $0?.transacted }
        #expect(replays.map(\.writes) == outcomes.map(\.writes))
        #expect(replays.count(where: \.isReplayed) == 40)
    }

    @Test func `retries that wait beside their first try act once`() {
        _ = scene.ask(.put(9, to: stock))
        #expect(run([1, 2, 2, 3, 2, 1].map(purchase)).count { $0?.transacted?.isReplayed == true } == 3)
        #expect(scene.number(of: stock) == 6)
    }

    @Test func `members whose outcomes exceed a vote together commit one by one`() {
        let large = Transact.Write(key: Key("large"), kind: .put, value: Array(repeating: 1, count: 400_000))
        _ = scene.ask(.transact(Transact(writes: [large, .init(key: stock, kind: .increment, amount: 9)])))
        var requests = (0..<6).map(purchase)
        for index in requests.indices { requests[index].reads = [large.key] }
        #expect(run(requests).allSatisfy { $0?.transacted?.writes.count == 2 })
        #expect(scene.number(of: stock) == 3)
    }

    @Test func `a member whose other key keeps changing fails alone`() {
        _ = scene.ask(.put(9, to: stock))
        var requests = (0..<6).map(purchase)
        requests[3].reads = [Key("restless")]
        let clients = requests.map { scene.send(.transact($0)) }
        for number in 0..<500 {
            _ = scene.send(.put(number, to: Key("restless")), to: number % 3)
            scene.cluster.run(forMs: 4)
        }
        #expect([0, 1, 2, 4, 5].allSatisfy { scene.response(to: clients[$0])?.transacted != nil })
    }

    @Test func `every member of an unpublished batch is pending, and published once`() throws {
        _ = scene.ask(.put(9, to: stock))
        let clients = (0..<5).map { scene.send(.transact(purchase($0))) }
        scene.cluster.run(forMs: 500) { clients.contains { scene.cluster.answer(of: $0) != nil } }
        scene.cluster.weather.lostTypes = [.append]
        #expect(clients.count { scene.response(to: $0)?.transacted?.isPending == true } == 4)
        scene.cluster.weather = Weather()
        scene.cluster.run(forMs: 5_000)
        #expect(try #require(scene.log()).records.dropFirst().flatMap(\.value).sorted() == [0, 1, 2, 3, 4])
    }
}
