import Wire

extension RouterEngine {
    private static let topicChangeAttemptsMax = 3

    /// Creates, alters or deletes a topic. Such a request can be repeated, but only once a lost one can no longer take effect: a node
    /// that wakes would otherwise undo what the caller has done since.
    func change(_ request: Message) async throws(ClientError) -> Message {
        var doubt: ClientError?
        var attempts = 0
        while true {
            let beganAt = ContinuousClock.now
            do throws(ClientError) { return try await send(request, to: .anyNode, safety: .once) } catch {
                attempts += 1
                switch error {
                case .outcomeUnknown: doubt = error
                // The next node may not be cut off.
                case .noQuorum: break
                // An earlier attempt may have deleted it.
                case .refused(.unknownTopic, _) where request.type == .deleteTopic: throw error
                default: throw doubt ?? error
                }
                guard attempts < Self.topicChangeAttemptsMax else { throw doubt ?? error }
                guard error.isOutcomeUnknown else { continue }
                let settledAt = beganAt + .milliseconds(configuration.writeLifetimeMs)
                guard attempts == 1, (try? await Task.sleep(until: settledAt)) != nil else { throw error }
            }
        }
    }
}
