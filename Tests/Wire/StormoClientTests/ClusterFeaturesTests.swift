import StormoClient
import Testing
import Wire

@Suite struct ClusterFeaturesTests {
    private let old: ProtocolFeatures = [.traceContext, .observation]
    private let members = (1...3).map {
        RingMember(id: NodeID(UInt64($0)), name: "n\($0)", address: "n\($0):1", zone: "", virtualNodes: 1)
    }

    private func node(_ number: UInt64, _ features: ProtocolFeatures) -> FeatureReport.Process {
        .init(role: .node, id: NodeID(number), name: "n\(number)", host: "", features: features.rawValue)
    }

    private func client(_ role: Role, _ name: String, _ features: ProtocolFeatures) -> FeatureReport.Process {
        .init(role: role, id: .none, name: name, host: "10.0.0.7", features: features.rawValue)
    }

    @Test func aFormatIsRefusedWithTheProcessesThatReadItAndAreTooOld() {
        let clients = [
            client(.gateway, "g1", old), client(.gateway, "g2", .known), client(.agent, "detector-1", old),
            client(.agent, "shop@web1", old), client(.tool, "bench", old),
        ]
        let features = ClusterFeatures(
            members: members,
            reports: [NodeID(1): FeatureReport(processes: clients), NodeID(2): FeatureReport(processes: clients)])
        let limits = StoredFormat("limits", feature: .secondRelease, roles: [.gateway], agents: ["detector"])
        #expect(
            features.refusal(of: limits)
                == .refused(
                    .upgradeRequired,
                    "limits cannot be stored yet: upgrade gateway 'g1' at 10.0.0.7, agent 'detector-1' at 10.0.0.7 first"
                ))
        #expect(features.refusal(of: StoredFormat("traces", feature: .traceContext, roles: [.gateway])) == nil)
    }

    @Test func aNodeIsJudgedByItsOwnReportAndBlocksWhileItIsUnknown() {
        let format = StoredFormat("runs", feature: .featureReports, roles: [.node])
        var reports = [NodeID(1): FeatureReport(processes: [node(1, .known), node(2, old)])]
        #expect(
            ClusterFeatures(members: members, reports: reports).refusal(of: format)
                == .refused(.upgradeRequired, "runs cannot be stored yet: upgrade node 'n2', node 'n3' first"))
        reports[NodeID(2)] = FeatureReport(processes: [node(2, .known), node(3, .known)])
        #expect(ClusterFeatures(members: members, reports: reports).refusal(of: format) == nil)
    }
}
