import NodeCore
import Testing
import Wire

@Suite struct StoredFactTests {
    private let features: [UInt8] = [1, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0]

    @Test func `version 1 of the members' features and of an outage stays readable`() {
        #expect(MemberFeatures(stored: features).features == [NodeID(2): .sixthRelease])
        #expect(MemberFeatures(stored: [2] + features.dropFirst()).features.isEmpty)
        let outage: [UInt8] = [1, 0, 1, 0, 0, 0, 0, 0, 0]
        #expect(DoubtedOutage.decode(outage) == 256 && DoubtedOutage.encode(256) == outage)
    }

    @Test(arguments: [nil, ProtocolFeatures.fifthRelease])
    func `no features are stored during an upgrade, and none of an older or unknown member`(other: ProtocolFeatures?) {
        func renewed(_ stored: [UInt8]?, _ members: UInt64...) -> [UInt8]? {
            MemberFeatures.renewed(stored, members: members.map { NodeID($0) }) {
                $0 == NodeID(2) ? .sixthRelease : other
            }
        }
        #expect(renewed(nil, 2, 3) == nil && renewed(nil, 2) == features)
        #expect(renewed(features, 2, 3) == nil && renewed(features, 3) == [1])
    }
}
