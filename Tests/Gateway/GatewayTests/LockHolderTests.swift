import StormoClient
import Testing
import Wire

@Suite struct LockHolderTests {
    @Test func onlyTheSameRequestOfTheSameOwnerIsTheHolder() {
        let first = LockHolder(owner: "host-7", request: 5)
        #expect(first.text == LockHolder(owner: "host-7", request: 5).text)
        #expect(first.text != LockHolder(owner: "host-7", request: 6).text)
        #expect(LockHolder(owner: "host-7", request: nil).text == "host-7")
    }

    @Test func theOwnersWordsAreShown() {
        #expect(LockHolder(LockHolder(owner: "host-7", request: 5).text).owner == "host-7")
        let longest = String(repeating: "a", count: WireLimits.nameBytesMax)
        #expect(LockHolder(owner: longest, request: 5).text == longest)
    }
}
