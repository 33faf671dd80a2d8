import Testing
import Wire

@testable import StormoClient

@Suite struct BusyKeysTests {
    private func routes(_ writes: (Int) -> [Transact.Write]) -> [Key?] {
        var keys = BusyKeys()
        return (0..<2_000).map { keys.routingKey(of: Transact(writes: writes($0))) }
    }

    private func put(_ name: String) -> Transact.Write { .init(key: Key(name), kind: .put) }

    private func increment(_ name: String) -> Transact.Write { .init(key: Key(name), kind: .increment, amount: 1) }

    @Test func `the shop goes to its counter from the first order on`() {
        #expect(Set(routes { [put("order/\($0)"), increment("stock")] }) == [Key("stock")])
    }

    @Test func `any other busy key is learned`() {
        #expect(Set(routes { [increment("spent/\($0 % 32)"), put("latest")] }.dropFirst(8)) == [Key("latest")])
    }

    @Test func `equally busy keys and independent ones keep the first`() {
        #expect(Set(routes { _ in [put("a"), put("b")] }) == [Key("a")])
        #expect(routes { [put("a\($0)"), put("b\($0)")] } == (0..<2_000).map { Key("a\($0)") })
    }
}
