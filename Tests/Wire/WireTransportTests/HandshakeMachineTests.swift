import Testing
import Wire
import WireTransport

/// The handshake as a value, against codes computed by another implementation of HMAC (Python's) from bodies written by
/// hand.
@Suite struct HandshakeMachineTests {
    typealias Terms = HandshakeMachine.Terms

    // Both bodies carry the version 2 and the features 0x1FFD97: a new version changes the codes.
    static let connectorMAC = "e10bd036b376161529e3d264c6ef603180eb38e7c40dade9724488d08632be00"
    static let listenerMAC = "48a2917a044aea7316f826d64083ea097746449a51dd313c81ee0addb57c7c5b"

    func terms(_ name: String, id: UInt64, incarnation: UInt64, nonce: UInt8) -> Terms {
        Terms(
            clusterName: "test", clusterID: .none, secrets: [Array("secret".utf8)],
            identity: PeerIdentity(
                role: .node, id: NodeID(id), name: name, incarnation: incarnation, address: "\(name):1"),
            nonce: Array(repeating: nonce, count: 32))
    }
    var a: Terms { terms("a", id: 1, incarnation: 5, nonce: 0x11) }
    var b: Terms {
        var terms = terms("b", id: 2, incarnation: 6, nonce: 0x22)
        terms.clusterID = ClusterID(high: 3, low: 4)
        return terms
    }

    func first(_ machine: inout HandshakeMachine) throws -> Message {
        let message = machine.start()
        return try #require(message)
    }

    func hex(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Lets two machines talk until one is open or refuses; gives the last action of each side.
    func talk(_ connector: Terms, _ listener: Terms) throws -> (
        connector: HandshakeMachine.Action?, listener: HandshakeMachine.Action?
    ) {
        var left = HandshakeMachine.connecting(connector, purpose: .bulk)
        var right = HandshakeMachine.listening(listener)
        var atLeft: HandshakeMachine.Action?
        var atRight: HandshakeMachine.Action?
        var toRight = left.start()
        var toLeft: Message?
        while toRight != nil || toLeft != nil {
            if let message = toRight {
                toRight = nil
                atRight = right.receive(message)
                if case .askAdmission = atRight { atRight = right.admit() }
                toLeft = reply(atRight)
            } else if let message = toLeft {
                toLeft = nil
                atLeft = left.receive(message)
                toRight = reply(atLeft)
            }
        }
        return (atLeft, atRight)
    }

    func reply(_ action: HandshakeMachine.Action?) -> Message? {
        switch action {
        case .send(let message): message
        case .open(_, let message): message
        case .refuse(let error): .error(error)
        default: nil
        }
    }

    @Test func bothSidesOpenWithTheExpectedProofs() throws {
        var left = HandshakeMachine.connecting(a, purpose: .bulk)
        var right = HandshakeMachine.listening(b)
        let hello = try first(&left)
        guard case .send(let challenge) = right.receive(hello) else { return #expect(Bool(false), "no challenge") }
        guard case .send(.proof(let proof)) = left.receive(challenge) else { return #expect(Bool(false), "no proof") }
        #expect(hex(proof.mac) == Self.connectorMAC)
        guard case .askAdmission(let asked) = right.receive(.proof(proof)) else {
            return #expect(Bool(false), "no admission")
        }
        #expect(asked.identity == a.identity)
        guard case .open(let agreement, .welcome(let welcome)?) = right.admit() else {
            return #expect(Bool(false), "not open")
        }
        #expect(agreement.peer == a.identity && agreement.purpose == .bulk && agreement.clusterID == .none)
        #expect(hex(welcome.mac) == Self.listenerMAC)
        guard case .open(let seen, nil) = left.receive(.welcome(welcome)) else {
            return #expect(Bool(false), "not open")
        }
        #expect(seen.peer == b.identity && seen.purpose == .bulk && seen.clusterID == b.clusterID)
    }

    @Test func aWrongSecretIsRefusedByTheListener() throws {
        var wrong = a
        wrong.secrets = [Array("Secret".utf8)]
        let (connector, listener) = try talk(wrong, b)
        guard case .refuse(let error) = listener, case .refusedByPeer(let heard) = connector else {
            return #expect(Bool(false), "\(String(describing: listener))")
        }
        #expect(error.code == .wrongSecret && heard == error)
        #expect(error.detail.contains("'b'") && !error.detail.contains("ecret\""))
    }

    @Test func anImpostorIsRefusedByTheConnector() throws {
        var left = HandshakeMachine.connecting(a, purpose: .client)
        var right = HandshakeMachine.listening(b)
        guard case .send(let challenge) = right.receive(try first(&left)), case .send = left.receive(challenge) else {
            return #expect(Bool(false))
        }
        guard case .refuse(let error) = left.receive(.welcome(SecretProof(mac: Array(repeating: 0, count: 32)))) else {
            return #expect(Bool(false), "an impostor was taken in")
        }
        #expect(error.code == .wrongSecret)
    }

    @Test func aReflectedProofIsRefused() throws {
        var left = HandshakeMachine.connecting(a, purpose: .client)
        var right = HandshakeMachine.listening(b)
        guard case .send(let challenge) = right.receive(try first(&left)),
            case .send(.proof(let proof)) = left.receive(challenge)
        else { return #expect(Bool(false)) }
        guard case .refuse(let error) = left.receive(.welcome(proof)) else {
            return #expect(Bool(false), "its own proof fooled it")
        }
        #expect(error.code == .wrongSecret)
    }

    @Test func aReplayedProofIsRefused() throws {
        var left = HandshakeMachine.connecting(a, purpose: .client)
        var right = HandshakeMachine.listening(b)
        let hello = try first(&left)
        guard case .send(let challenge) = right.receive(hello), case .send(let proof) = left.receive(challenge) else {
            return #expect(Bool(false))
        }
        var terms = b
        terms.nonce = Array(repeating: 0x23, count: 32)
        var later = HandshakeMachine.listening(terms)
        _ = later.receive(hello)
        guard case .refuse(let error) = later.receive(proof) else {
            return #expect(Bool(false), "a replay was taken in")
        }
        #expect(error.code == .wrongSecret)
    }

    @Test func anotherClusterIsRefusedWithBothNames() throws {
        var other = a
        other.clusterName = "prod"
        let (connector, listener) = try talk(other, b)
        guard case .refuse(let error) = listener, case .refusedByPeer = connector else { return #expect(Bool(false)) }
        #expect(error.code == .wrongCluster && error.detail.contains("'test'") && error.detail.contains("'prod'"))
    }

    @Test func anotherClusterIDIsRefusedByEitherSide() throws {
        var other = a
        other.clusterID = ClusterID(high: 9, low: 9)
        let (connector, listener) = try talk(other, b)
        guard case .refuse(let error) = listener, case .refusedByPeer = connector else { return #expect(Bool(false)) }
        #expect(
            error.code == .wrongCluster && error.detail.contains("\(b.clusterID)")
                && error.detail.contains("\(other.clusterID)"))

        var left = HandshakeMachine.connecting(other, purpose: .client)
        _ = left.start()
        let challenge = Challenge(
            version: 2, features: Handshake.features, clusterID: b.clusterID, identity: b.identity, nonce: b.nonce)
        guard case .refuse(let own) = left.receive(.challenge(challenge)) else { return #expect(Bool(false)) }
        #expect(own.code == .wrongCluster)
    }

    private func reaction(to role: Role, _ purpose: ConnectionPurpose, offering versions: ClosedRange<UInt16>)
        -> HandshakeMachine.Action
    {
        var node = HandshakeMachine.listening(b)
        let identity = PeerIdentity(role: role, id: .none, name: "p", incarnation: 1, address: "")
        return node.receive(
            .hello(
                Hello(
                    versionMin: versions.lowerBound, versionMax: versions.upperBound, features: .max, purpose: purpose,
                    clusterName: "test", clusterID: .none, identity: identity, nonce: a.nonce)))
    }

    @Test(
        arguments: [Role.agent, .tool],
        [(1...1, 1), (1...2, 2), (2...2, 2), (1...9, 2)] as [(ClosedRange<UInt16>, UInt16)])
    func aClientGetsTheHighestCommonVersion(role: Role, offer: (ClosedRange<UInt16>, UInt16)) {
        guard case .send(.challenge(let challenge)) = reaction(to: role, .client, offering: offer.0) else {
            return #expect(Bool(false))
        }
        #expect(challenge.version == offer.1 && challenge.features == 0x1F_FD97)
    }

    @Test(
        arguments: [
            (.node, .bulk, 1), (.node, .control, 3), (.gateway, .client, 1), (.agent, .bulk, 1), (.agent, .client, 3),
        ] as [(Role, ConnectionPurpose, UInt16)])
    func aPartOfTheClusterNeedsTheSameVersion(role: Role, purpose: ConnectionPurpose, version: UInt16) throws {
        guard case .refuse(let error) = reaction(to: role, purpose, offering: version...version) else {
            return #expect(Bool(false))
        }
        let mismatch = try #require(VersionMismatch(in: error.detail))
        #expect(error.code == .wrongVersion && mismatch.own == 2 && mismatch.offered == version)
        #expect(mismatch.isOfGateway == (role == .gateway))
        #expect(error.detail.contains("'b' runs 0.9.0") && error.detail.contains("upgrade the older hosts"))
    }

    @Test(
        arguments: [
            (1, 2, 0x1F_FD97, false), (1, 1, 0x1F_FD97, true), (1, 1, 0xF_FD97, false), (3, 1, 0x1F_FD97, false),
        ] as [(UInt16, UInt16, UInt64, Bool)])
    func theConnectorTakesOnlyWhatItOffered(chosen: UInt16, lowest: UInt16, features: UInt64, isTaken: Bool) {
        var terms = a
        terms.versionMin = lowest
        var left = HandshakeMachine.connecting(terms, purpose: .client)
        _ = left.start()
        let challenge = Challenge(
            version: chosen, features: features, clusterID: .none, identity: b.identity, nonce: b.nonce)
        switch left.receive(.challenge(challenge)) {
        case .refuse(let error): #expect(!isTaken && error.code == .wrongVersion)
        case let action: #expect(isTaken && reply(action)?.type == .proof)
        }
    }

    @Test func messagesOutOfTurnAreRefused() throws {
        var right = HandshakeMachine.listening(b)
        guard case .refuse(let error) = right.receive(.proof(SecretProof(mac: Array(repeating: 1, count: 32)))) else {
            return #expect(Bool(false))
        }
        #expect(
            error.code == .protocolViolation && error.detail.contains("'proof'") && error.detail.contains("'hello'"))
        // Nothing is taken after a refusal.
        guard case .refuse = right.receive(.statsRequest) else { return #expect(Bool(false)) }
    }

    @Test func admissionMayBeRefused() throws {
        var left = HandshakeMachine.connecting(a, purpose: .control)
        var right = HandshakeMachine.listening(b)
        guard case .send(let challenge) = right.receive(try first(&left)),
            case .send(let proof) = left.receive(challenge),
            case .askAdmission = right.receive(proof)
        else { return #expect(Bool(false)) }
        let error = ErrorMessage(code: .duplicateNode, detail: "twice")
        #expect(right.refuse(error) == .refuse(error))
        #expect(left.receive(.error(error)) == .refusedByPeer(error))
    }
}
