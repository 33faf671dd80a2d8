package import Wire

/// The handshake of a connection as a value, for both sides: messages come in, actions go out.
///
///     connecting side              listening side
///     hello            ───────►    version, cluster
///                      ◄───────    challenge
///     cluster; proof   ───────►    proof, then admission
///     proof            ◄───────    welcome
///
/// Either side may answer with `error`, which ends the connection. Both prove the cluster secret over both nonces, so
/// neither an eavesdropper nor a replay gets in, and a node does not talk to an impostor.
package struct HandshakeMachine: Sendable {
    /// What this side says of itself.
    package struct Terms: Sendable {
        /// The cluster's name.
        package var clusterName: String
        /// The cluster's id as known here; `none` before bootstrap.
        package var clusterID: ClusterID
        /// The cluster secrets that are accepted; this side proves the first. Never empty.
        package var secrets: [[UInt8]]
        /// Who this side is.
        package var identity: PeerIdentity
        /// Thirty-two fresh random bytes.
        package var nonce: [UInt8]
        /// The lowest version that this side offers when it connects.
        package var versionMin = Handshake.version

        package init(
            clusterName: String, clusterID: ClusterID, secrets: [[UInt8]], identity: PeerIdentity, nonce: [UInt8]
        ) {
            self.clusterName = clusterName
            self.clusterID = clusterID
            self.secrets = secrets
            self.identity = identity
            self.nonce = nonce
        }
    }

    /// What was agreed.
    package struct Agreement: Hashable, Sendable {
        /// The other side.
        package var peer: PeerIdentity
        /// The cluster's id as the other side knows it; `none` before bootstrap.
        package var clusterID: ClusterID
        /// What the connection carries.
        package var purpose: ConnectionPurpose
        /// The protocol version in force.
        package var version = Handshake.version
        /// The bits that the listening side has confirmed.
        package var features: UInt64 = 0
    }

    /// What to do next.
    package enum Action: Hashable, Sendable {
        /// Send this and wait.
        case send(Message)
        /// The peer has proven the secret: ask whether it may come in, then call `admit` or `refuse`.
        case askAdmission(Hello)
        /// The connection is open; send this first when there is something.
        case open(Agreement, Message?)
        /// Send this as an error and close.
        case refuse(ErrorMessage)
        /// The peer refused; close.
        case refusedByPeer(ErrorMessage)
    }

    private enum State {
        case connecting(ConnectionPurpose)
        case awaitingChallenge(Hello)
        case awaitingWelcome(Agreement, expected: [UInt8])
        case awaitingHello
        case awaitingProof(Hello, Challenge)
        /// With the secret that the peer has proved, which is the one to answer with.
        case awaitingAdmission(Hello, Challenge, secret: [UInt8])
        case done
    }

    private let terms: Terms
    private var state: State

    private init(terms: Terms, state: State) {
        precondition(!terms.secrets.isEmpty, "without a secret there is nothing to prove; an empty one will do")
        precondition(terms.nonce.count == Handshake.nonceBytes, "a nonce has \(Handshake.nonceBytes) bytes")
        self.terms = terms
        self.state = state
    }

    /// The side that connects, for a purpose; `start` gives its first message.
    package static func connecting(_ terms: Terms, purpose: ConnectionPurpose) -> HandshakeMachine {
        HandshakeMachine(terms: terms, state: .connecting(purpose))
    }

    /// The side that listens.
    package static func listening(_ terms: Terms) -> HandshakeMachine {
        HandshakeMachine(terms: terms, state: .awaitingHello)
    }

    /// The first message of the connecting side; nil for the listening side.
    package mutating func start() -> Message? {
        guard case .connecting(let purpose) = state else { return nil }
        let hello = Hello(
            versionMin: terms.versionMin, versionMax: Handshake.version, features: Handshake.features, purpose: purpose,
            clusterName: terms.clusterName, clusterID: terms.clusterID, identity: terms.identity, nonce: terms.nonce)
        state = .awaitingChallenge(hello)
        return .hello(hello)
    }

    /// Takes a message of the peer.
    package mutating func receive(_ message: Message) -> Action {
        if case .error(let error) = message {
            state = .done
            return .refusedByPeer(error)
        }
        switch (state, message) {
        case (.awaitingHello, .hello(let hello)): return take(hello)
        case (.awaitingProof(let hello, let challenge), .proof(let proof)): return take(proof, hello, challenge)
        case (.awaitingChallenge(let hello), .challenge(let challenge)): return take(challenge, hello)
        case (.awaitingWelcome(let agreement, let expected), .welcome(let proof)):
            return take(proof, agreement, expected)
        default: return refuse(.protocolViolation, "'\(message.type)' came where the handshake has \(expectation)")
        }
    }

    /// The secret that the peer has proved, while it waits for admission.
    var provedSecret: [UInt8]? { if case .awaitingAdmission(_, _, let secret) = state { secret } else { nil } }

    /// Lets the peer in after `askAdmission`.
    package mutating func admit() -> Action {
        guard case .awaitingAdmission(let hello, let challenge, let secret) = state else {
            preconditionFailure("admission without a proven peer would let anybody in")
        }
        state = .done
        let mac = SecretMAC.code(secret: secret, label: Handshake.listenerLabel, hello: hello, challenge: challenge)
        let agreement = Agreement(
            peer: hello.identity, clusterID: hello.clusterID, purpose: hello.purpose,
            version: challenge.version, features: challenge.features)
        return .open(agreement, .welcome(SecretProof(mac: mac)))
    }

    /// Keeps the peer out.
    package mutating func refuse(_ error: ErrorMessage) -> Action {
        state = .done
        return .refuse(error)
    }

    // MARK: The listening side

    /// Users' programs connect as agents, so only nodes and gateways can be held to this side's version.
    private static func version(for hello: Hello) -> UInt16? {
        let isClient = hello.purpose == .client && [.agent, .tool].contains(hello.identity.role)
        return [Handshake.version, isClient ? Handshake.clientVersion : Handshake.version]
            .first { hello.versionMin <= $0 && $0 <= hello.versionMax }
    }

    private mutating func take(_ hello: Hello) -> Action {
        guard let version = Self.version(for: hello) else {
            return refuse(.wrongVersion, VersionMismatch.text(of: terms.identity.name, refusing: hello))
        }
        guard hello.clusterName == terms.clusterName else {
            return refuse(
                .wrongCluster,
                "\(me) belongs to cluster '\(terms.clusterName)', you were started for '\(hello.clusterName)': "
                    + "correct the cluster name or the seed addresses")
        }
        if let error = mismatch(hello.clusterID) { return refuse(error) }
        let challenge = Challenge(
            version: version, features: hello.features & Handshake.features,
            clusterID: terms.clusterID, identity: terms.identity, nonce: terms.nonce)
        state = .awaitingProof(hello, challenge)
        return .send(.challenge(challenge))
    }

    private mutating func take(_ proof: SecretProof, _ hello: Hello, _ challenge: Challenge) -> Action {
        let proved = terms.secrets.first { secret in
            let expected = SecretMAC.code(
                secret: secret, label: Handshake.connectorLabel, hello: hello, challenge: challenge)
            return ConstantTime.areEqual(expected, proof.mac)
        }
        guard let proved else { return refuseSecret() }
        state = .awaitingAdmission(hello, challenge, secret: proved)
        return .askAdmission(hello)
    }

    // MARK: The connecting side

    private mutating func take(_ challenge: Challenge, _ hello: Hello) -> Action {
        guard (hello.versionMin...hello.versionMax).contains(challenge.version) else {
            return refuse(
                .wrongVersion,
                "\(me) offered protocol versions \(hello.versionMin) to \(hello.versionMax), you chose \(challenge.version)"
            )
        }
        guard challenge.features == hello.features else {
            return refuse(
                .wrongVersion, "'\(challenge.identity.name)' runs a release before 0.8.0: upgrade the cluster")
        }
        if let error = mismatch(challenge.clusterID) { return refuse(error) }
        let secret = terms.secrets[0]
        let mac = SecretMAC.code(
            secret: secret, label: Handshake.connectorLabel, hello: hello, challenge: challenge)
        let expected = SecretMAC.code(
            secret: secret, label: Handshake.listenerLabel, hello: hello, challenge: challenge)
        let agreement = Agreement(
            peer: challenge.identity, clusterID: challenge.clusterID, purpose: hello.purpose,
            version: challenge.version, features: challenge.features)
        state = .awaitingWelcome(agreement, expected: expected)
        return .send(.proof(SecretProof(mac: mac)))
    }

    private mutating func take(_ proof: SecretProof, _ agreement: Agreement, _ expected: [UInt8]) -> Action {
        guard ConstantTime.areEqual(expected, proof.mac) else { return refuseSecret() }
        state = .done
        return .open(agreement, nil)
    }

    // MARK: Both

    private var me: String { "'\(terms.identity.name)'" }

    private var expectation: String {
        switch state {
        case .connecting: "nothing yet, since this side speaks first"
        case .awaitingHello: "'hello'"
        case .awaitingChallenge: "'challenge'"
        case .awaitingProof: "'proof'"
        case .awaitingWelcome: "'welcome'"
        case .awaitingAdmission, .done: "nothing more"
        }
    }

    /// Two ids that were both given at a bootstrap must be the same; a side without one learns it from the other.
    private func mismatch(_ other: ClusterID) -> ErrorMessage? {
        guard other != .none, terms.clusterID != .none, other != terms.clusterID else { return nil }
        return ErrorMessage(
            code: .wrongCluster,
            detail:
                "\(me) belongs to cluster '\(terms.clusterName)' of id \(terms.clusterID), you to one of id \(other): "
                + "two clusters were bootstrapped under one name; a node moves to the other only with an empty data directory"
        )
    }

    private mutating func refuseSecret() -> Action {
        refuse(
            .wrongSecret,
            "your proof does not fit the cluster secret that \(me) was given: configure the same secret for every process "
                + "of cluster '\(terms.clusterName)'")
    }

    private mutating func refuse(_ code: ErrorCode, _ detail: String) -> Action {
        refuse(ErrorMessage(code: code, detail: detail))
    }
}
