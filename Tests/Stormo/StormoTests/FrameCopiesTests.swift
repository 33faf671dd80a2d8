import Testing
import Wire

@testable import Commands

@Suite struct FrameCopiesTests {
    /// Returns which of the reports are second copies. In a report, n1 or n2 has seen a frame that n1 sent to n2.
    private func seconds(_ reports: [(node: String, content: UInt8)], framesMax: Int = 100) -> [Bool] {
        var copies = FrameCopies(framesMax: framesMax)
        return reports.map { node, content in
            let frame = Tapped.Frame(
                timeUs: 0, direction: node == "n1" ? .sent : .received, connection: 1, peer: node == "n1" ? "n2" : "n1",
                address: "", latencyUs: nil, byteCount: 1, bytes: [content])
            return copies.isSecond(frame, at: node)
        }
    }

    @Test func `a frame is shown by the tap that reports it first`() {
        #expect(seconds([("n1", 1), ("n2", 2), ("n2", 1), ("n1", 2)]) == [false, false, true, true])
    }

    @Test func `equal frames are each shown, also if only one tap reports them`() {
        #expect(seconds([("n1", 1), ("n1", 1), ("n2", 1), ("n2", 1), ("n2", 1)]) == [false, false, true, true, false])
    }

    @Test func `only the latest frames are remembered`() {
        let sent = (1...5).map { (node: "n1", content: UInt8($0)) }
        #expect(seconds(sent + [("n2", 4), ("n2", 1)], framesMax: 2).suffix(2) == [true, false])
    }
}
